/* SPDX-License-Identifier: BSD-3-Clause */
/* What a core remembers about keys to save a step a round trip. A wrong hint costs an attempt, and never changes a result. */
#ifndef DATAPLANE_RESP_RESP_HINT_H
#define DATAPLANE_RESP_RESP_HINT_H

#include "dataplane/core/core_state.h"
#include "dataplane/resp/resp_parser.h"

/* Lock libraries use tokens of 16 to 44 bytes. */
#define RESP_GUESS_SIZE_MAX 47u
#define RESP_GUESSES 352u
#define RESP_BUSY_KEYS 128u
/* Steps reserve a key at once for so long after a conflict. */
#define RESP_BUSY_MS 500u

/* An item that this core has added. It is likely to be a lock, and still the same when its script releases it.
 * Keys with the same hash are in one partition, where no two items have the same version while the map stays the same.
 */
struct resp_guess {
	uint64_t version; /* 0: there is no guess */
	uint32_t hash;
	uint32_t map_version;
	uint8_t size;
	uint8_t value[RESP_GUESS_SIZE_MAX];
};

/* Each key has one place in each table, by its hash. Thread safety: the core's own. */
struct resp_hints {
	struct resp_guess guesses[RESP_GUESSES];
	struct resp_busy_key {
		uint32_t hash;
		uint64_t until_ms;
	} busy[RESP_BUSY_KEYS];
};

/* Remembers an item without client flags, if its value is short. */
static inline void resp_hint_item(struct resp_hints *hints, const struct core *core, uint32_t hash,
				  struct resp_word value, uint64_t version)
{
	struct resp_guess *guess = &hints->guesses[hash % RESP_GUESSES];

	if (value.size > RESP_GUESS_SIZE_MAX)
		return;
	guess->version = version;
	guess->hash = hash;
	guess->map_version = core->route->map_version;
	guess->size = (uint8_t)value.size;
	memcpy(guess->value, value.at, value.size);
}

/* Moves the key's guess to 'taken', so that it is tried once. False: there is none. */
static inline bool resp_hint_take(struct resp_hints *hints, const struct core *core, uint32_t hash,
				  struct resp_guess *taken)
{
	struct resp_guess *guess = &hints->guesses[hash % RESP_GUESSES];

	if (guess->hash != hash || guess->version == 0 ||
	    guess->map_version != core->route->map_version)
		return false;
	*taken = *guess;
	guess->version = 0;
	return true;
}

static inline void resp_hint_busy(struct resp_hints *hints, uint32_t hash, uint64_t until_ms)
{
	hints->busy[hash % RESP_BUSY_KEYS] = (struct resp_busy_key){ hash, until_ms };
}

static inline bool resp_hint_is_busy(const struct resp_hints *hints, uint32_t hash, uint64_t now_ms)
{
	const struct resp_busy_key *key = &hints->busy[hash % RESP_BUSY_KEYS];

	return key->hash == hash && now_ms < key->until_ms;
}

#endif
