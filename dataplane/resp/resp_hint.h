/* SPDX-License-Identifier: BSD-3-Clause */
/* Remembers recently added items and busy keys, to save an update a round trip. A wrong hint costs
 * an attempt, and never changes a result.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_HINT_H
#define DATAPLANE_RESP_RESP_HINT_H

#include "dataplane/front/front_dialect.h"
#include "dataplane/resp/resp_parser.h"

/* A remembered value has at most so many bytes. Lock libraries use tokens of 16 to 44 bytes. */
#define RESP_GUESS_SIZE_MAX 47u
#define RESP_GUESSES 280u
#define RESP_BUSY_KEYS 128u
/* For so long after a write conflict on a key, or a reserved write of a large value, updates reserve
 * the key at its owner when they first read it.
 */
#define RESP_BUSY_MS 500u

/* A guess is a copy of an item that this thread has added, probably a lock, so that the script
 * which releases it can skip its read. The key's secret digest identifies it, because anybody can
 * make a key with the same hash. Its version is unique while the map stays the same.
 */
struct resp_guess {
	/* This is the remembered item's version, or 0 if the entry is empty. */
	uint64_t version;
	struct key_digest digest;
	uint32_t map_version;
	uint8_t size;
	uint8_t value[RESP_GUESS_SIZE_MAX];
};

/* These tables remember recently added items, and keys with recent write conflicts. A key's hash
 * chooses one cell in each table, and a newer key overwrites it.
 */
struct resp_hints {
	struct resp_guess guesses[RESP_GUESSES];
	struct resp_busy_key {
		uint32_t hash;
		uint64_t until_ms;
	} busy[RESP_BUSY_KEYS];
};

/* Remembers an item without client flags, if its value is short. */
void resp_hint_item(struct resp_hints *hints, const struct front_host *host, uint32_t hash,
		    struct resp_word key, struct resp_word value, uint64_t version);

/* Moves the item that is remembered for 'key' to '*taken', so that it is used only once. Returns
 * false if there is none.
 */
bool resp_hint_take(struct resp_hints *hints, const struct front_host *host, uint32_t hash,
		    struct resp_word key, struct resp_guess *taken);

static inline void resp_hint_busy(struct resp_hints *hints, uint32_t hash, uint64_t until_ms)
{
	hints->busy[front_hash_bucket(hash, RESP_BUSY_KEYS)] =
		(struct resp_busy_key){ hash, until_ms };
}

static inline bool resp_hint_is_busy(const struct resp_hints *hints, uint32_t hash, uint64_t now_ms)
{
	const struct resp_busy_key *key = &hints->busy[front_hash_bucket(hash, RESP_BUSY_KEYS)];

	return key->hash == hash && now_ms < key->until_ms;
}

#endif
