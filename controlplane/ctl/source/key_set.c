/* SPDX-License-Identifier: BSD-3-Clause */
/* A hash table with linear probing, which doubles when it is three quarters full. */
#include "controlplane/ctl/source/key_set.h"

#include <stdlib.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#define CAPACITY_MIN 1024u

static struct key_note *find_place(const struct key_set *set, const struct key_note *like)
{
	for (size_t at = like->digest >> 1;; at++) {
		struct key_note *note = &set->notes[at & (set->capacity - 1)];

		if (note->digest == 0 ||
		    (note->digest == like->digest && note->more_digest == like->more_digest))
			return note;
	}
}

static bool grow(struct key_set *set)
{
	struct key_set larger = { .count = set->count,
				  .capacity = set->capacity ? 2 * set->capacity : CAPACITY_MIN };

	larger.notes = calloc(larger.capacity, sizeof(*larger.notes));
	if (!larger.notes)
		return false;
	for (size_t i = 0; i < set->capacity; i++) {
		if (set->notes[i].digest != 0)
			*find_place(&larger, &set->notes[i]) = set->notes[i];
	}
	free(set->notes);
	*set = larger;
	return true;
}

struct key_note *key_set_note(struct key_set *set, uint32_t space, const void *key, size_t size)
{
	const XXH128_hash_t hash = XXH3_128bits(key ?: "", size);
	const struct key_note blank = { .digest = hash.low64 | 1,
					.more_digest = (uint32_t)hash.high64 + space };
	struct key_note *note;

	if (set->count >= set->capacity / 4 * 3 && !grow(set))
		return NULL;
	note = find_place(set, &blank);
	if (note->digest == 0) {
		*note = blank;
		set->count++;
	}
	return note;
}

void key_set_forget_sources(struct key_set *set)
{
	for (size_t i = 0; i < set->capacity; i++) {
		set->notes[i].source = 0;
		set->notes[i].is_copied = false;
	}
}
