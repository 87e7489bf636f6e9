/* SPDX-License-Identifier: BSD-3-Clause */
/* Lookups in the index, by any reader and in stages by the owner. */
#include <rte_branch_prediction.h>
#include <rte_prefetch.h>

#include "storage/index/index_state.h"

#define LINE_SIZE 64u

/* So many bytes of an item are fetched ahead of a read. The processor follows a longer copy by itself. */
#define FETCHED_SIZE_MAX (8 * LINE_SIZE)

static inline const struct index_view *view_of(const struct index *index, const struct key_ref *key)
{
	return rcu_dereference(index_section_of(index, key->digest)->view);
}

static inline bool is_item_of(const struct item *item, const struct key_ref *key)
{
	return key_bytes_equal(item->bytes, item->key_size, key->bytes, key->size);
}

/* Previous before current, because an entry moves from the one to the other: a reader who asked the
 * other way round could miss it in both.
 */
struct item *index_find(const struct index_view *view, uint64_t half)
{
	struct item *item = NULL;

	if (view->previous)
		item = index_table_find(view->previous, half);
	return item ? item : index_table_find(view->current, half);
}

/* What the key maps to under 'half', where 'found' was found. While the owner moves entries, a reader can meet the tag of one key with
 * the entry of another, which passes for the key's once in a million times. So another key's item counts only when it is found twice.
 */
static struct item *confirm(const struct index *index, const struct key_ref *key, uint64_t half,
			    struct item *found)
{
	if (found && !is_item_of(found, key))
		found = index_find(view_of(index, key), half);
	return found && is_item_of(found, key) ? found : NULL;
}

static __attribute__((noinline)) struct item *
find_otherwise(const struct index *index, const struct key_ref *key, struct item *candidate)
{
	struct item *item = confirm(index, key, key->digest.low, candidate);

	/* An entry that moves to its high half is counted before it leaves the previous table. */
	__atomic_thread_fence(__ATOMIC_ACQUIRE);
	if (item || !index_may_be_alternate(index, key->digest))
		return item;
	return confirm(index, key, key->digest.high,
		       index_find(view_of(index, key), key->digest.high));
}

/* Fetches an item from its second LINE_SIZE bytes up to byte 'size_max', and its end, where the expiry is. */
static inline void fetch_rest(const struct item *item, uint32_t size_max)
{
	uint32_t last = ITEM_HEADER_SIZE + item_payload_size(item) + ITEM_EXPIRY_SIZE - 1;

	for (uint32_t at = 2 * LINE_SIZE - 1; at < RTE_MIN(last, size_max); at += LINE_SIZE)
		rte_prefetch0(RTE_PTR_ADD(item, at));
	rte_prefetch0(RTE_PTR_ADD(item, last));
}

/* Makes what the keys map to of what is under the low halves of their digests. 'size_max' is for fetch_rest(). */
static __rte_always_inline void compare_keys(const struct index *index, const struct key_ref *keys,
					     uint32_t count, struct item **items, uint32_t size_max)
{
	for (const struct key_ref *key = keys; key < keys + count; key++, items++) {
		if (likely(*items && is_item_of(*items, key))) {
			if (item_may_exceed(*items, LINE_SIZE))
				fetch_rest(*items, size_max);
		} else if (*items || counter_read(&index->alternates) > 0) {
			*items = find_otherwise(index, key, *items);
		}
	}
}

/* Looks keys[i] up in indexes[i * stride]. It tries a key's likeliest entry first, which touches fewer cache lines than rte_hash does. */
static __rte_always_inline void look_up(const struct index *const *indexes, size_t stride,
					const struct key_ref *keys, uint32_t count,
					struct item **items)
{
	const struct index_buckets *buckets[SHARD_BATCH_MAX];
	int32_t guesses[SHARD_BATCH_MAX];

	for (uint32_t i = 0; i < count; i++) {
		buckets[i] = &view_of(indexes[i * stride], &keys[i])->current->buckets;
		index_buckets_prefetch(buckets[i], keys[i].digest.low);
	}
	for (uint32_t i = 0; i < count; i++)
		guesses[i] = index_buckets_guess(buckets[i], keys[i].digest.low);
	for (uint32_t i = 0; i < count; i++) {
		items[i] = index_buckets_guessed(buckets[i], keys[i].digest.low, guesses[i]);
		NOTE_ITEM_FOUND(items[i]);
		if (!items[i])
			items[i] = index_find(view_of(indexes[i * stride], &keys[i]),
					      keys[i].digest.low);
		item_prefetch(items[i]);
	}
	for (uint32_t i = 0; i < count; i++)
		compare_keys(indexes[i * stride], &keys[i], 1, &items[i], FETCHED_SIZE_MAX);
}

/* The compiler removes the loops for a single key. */
void index_lookup(const struct index *index, const struct key_ref *keys, uint32_t count,
		  struct item **items)
{
	if (count == 1)
		look_up(&index, 0, keys, 1, items);
	else
		look_up(&index, 0, keys, count, items);
}

void index_lookup_across(const struct index *const *indexes, const struct key_ref *keys,
			 uint32_t count, struct item **items)
{
	look_up(indexes, 1, keys, count, items);
}

/* --- Lookup by the owner --- */

/* The keys that 'step' takes to 'stage': those from 'first' on, before 'end'. */
struct group {
	size_t first;
	size_t end;
};

static struct group group_at(uint32_t step, uint32_t stage, uint32_t count)
{
	uint32_t first = step < stage ? count : (step - stage) * INDEX_GROUP_KEYS;
	uint32_t end = first + INDEX_GROUP_KEYS;

	return (struct group){ first, end < count ? end : count };
}

/* Stage 2 of a key whose guess was wrong. Nothing is fetched ahead in a table that is being replaced, because that does not last. */
static __rte_noinline struct item *search(const struct index_section *section, uint64_t half,
					  int32_t *position)
{
	if (!index_is_simple(section)) {
		*position = -1;
		return index_find(section->view, half);
	}
	*position = index_buckets_search(&section->buckets, half);
	return index_buckets_guessed(&section->buckets, half, *position);
}

/* Each stage is a short loop of its own: a processor looks for the pages of several fetches at once only if they follow closely. */
void index_lookup_step(struct index *index, const struct key_ref *keys, uint32_t count,
		       uint32_t step, struct item **items, int32_t *positions, bool reads_values)
{
	const uint64_t mask = index->offset_mask;
	struct group group = group_at(step, INDEX_LAST_STAGE, count);

	if (group.first < group.end)
		compare_keys(index, keys + group.first, (uint32_t)(group.end - group.first),
			     items + group.first, reads_values ? FETCHED_SIZE_MAX : 3 * LINE_SIZE);
	group = group_at(step, 2, count);
	for (size_t i = group.first; i < group.end; i++) {
		const uint64_t low = keys[i].digest.low;
		const struct index_section *section = index_section_at(index, mask, low);
		struct item *item = index_buckets_guessed(&section->buckets, low, positions[i]);

		if (unlikely(!item))
			item = search(section, low, &positions[i]);
		items[i] = item;
		item_prefetch(item);
	}
	group = group_at(step, 1, count);
	for (size_t i = group.first; i < group.end; i++) {
		const uint64_t low = keys[i].digest.low;

		positions[i] =
			index_buckets_guess(&index_section_at(index, mask, low)->buckets, low);
	}
	group = group_at(step, 0, count);
	for (size_t i = group.first; i < group.end; i++) {
		const uint64_t low = keys[i].digest.low;

		index_buckets_prefetch(&index_section_at(index, mask, low)->buckets, low);
	}
}

/* An insert reads both buckets of the key. A removal mostly finds the key in the first. */
void index_prefetch(const struct index *index, struct key_digest digest, bool inserts)
{
	const struct index_buckets *buckets = &index_section_of(index, digest)->buckets;

	if (inserts)
		index_buckets_prefetch_both(buckets, digest.low);
	else
		index_buckets_prefetch(buckets, digest.low);
}

struct item *index_lookup_new(const struct index *index, const struct key_ref *key,
			      int32_t *position)
{
	const bool is_taken =
		index_has_entry(index_section_of(index, key->digest), key->digest.low);
	struct item *item = NULL;

	*position = is_taken ? -1 : INDEX_VACANT;
	if (is_taken || index_may_be_alternate(index, key->digest))
		index_lookup(index, key, 1, &item);
	return item;
}
