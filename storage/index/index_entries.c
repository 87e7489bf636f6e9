/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds two sizes in a struct rte_hash, changes them, and tries whether the table still works. */
#include "storage/index/index_entries.h"

#include <string.h>

#include "storage/base/key.h"

/* The numbers in a struct rte_hash, and what they tell of. */
struct layout {
	uint32_t *key_size;
	uint32_t *entry_size;
	uint64_t *store; /* begins with an entry that has no position */
};

static int compare_digests(const void *a, const void *b, size_t size)
{
	(void)size;
	return *(const uint64_t *)a != *(const uint64_t *)b;
}

/* The owner may be pointing the entry to another item. */
static uint64_t entry_before(const void *key)
{
	return __atomic_load_n((const uint64_t *)key - 1, __ATOMIC_RELAXED);
}

/* When rte_hash looks for a key to update, it also compares the empty places of a bucket, whose entry is 0. If that fitted, it would
 * look no further and add the key a second time.
 */
static int compare_entries(const void *a, const void *b, size_t size)
{
	uint64_t x = entry_before(a), y = entry_before(b);

	(void)size;
	return !index_entry_fits(x, y) || x == 0 || y == 0;
}

/* Returns where the store of keys begins, if each key has its data before it. It adds a key for a moment. */
static uint64_t *find_store(struct rte_hash *hash)
{
	const struct index_key probe = index_key_of(UINT64_C(1) << INDEX_ENTRY_ITEM_BITS);
	const hash_sig_t signature = key_digest_signature(probe.digest);
	struct index_key *store = NULL;
	int32_t position;
	void *key;

	rte_hash_add_key_with_hash_data(hash, &probe.digest, signature, (void *)probe.entry);
	position = rte_hash_lookup_with_hash(hash, &probe.digest, signature);
	if (position < 0)
		return NULL;
	if (rte_hash_get_key_with_position(hash, position, &key) == 0 &&
	    entry_before(key) == probe.entry)
		store = (struct index_key *)((uint64_t *)key - 1) - (position + 1);
	rte_hash_del_key_with_hash(hash, &probe.digest, signature);
	rte_hash_free_key_with_position(hash, position);
	return (uint64_t *)store;
}

/* The size of a key lies two words before the hash function, and that of an entry just before the pointer to the store. */
static bool find_layout(struct layout *layout, struct rte_hash *hash,
			const struct rte_hash_parameters *params)
{
	uint32_t *numbers = (void *)hash;

	*layout = (struct layout){ .store = find_store(hash) };
	for (size_t i = 4; layout->store && i < 2 * INDEX_HASH_WORDS; i += 2) {
		uintptr_t word;

		memcpy(&word, &numbers[i], sizeof(word));
		if (word == (uintptr_t)params->hash_func && numbers[i - 4] == params->key_len)
			layout->key_size = &numbers[i - 4];
		if (word == (uintptr_t)layout->store && numbers[i - 1] == INDEX_ENTRY_RESERVED_SIZE)
			layout->entry_size = &numbers[i - 1];
	}
	return layout->key_size && layout->entry_size;
}

/* ---- the trial of a packed table ---- */

/* All keys but the first have one signature, and fill both of its buckets. In a small table they
 * push the first key out of its bucket.
 */
#define TRIAL_KEYS 17u

struct trial {
	struct index_key keys[TRIAL_KEYS];
	const void *digests[TRIAL_KEYS];
	hash_sig_t signatures[TRIAL_KEYS];
	int32_t positions[TRIAL_KEYS];
};

/* Adds the keys as index_table_add() does. rte_hash must clear each key's entry, and leave its neighbours alone. */
static bool adds_keys(struct trial *trial, struct rte_hash *hash, uint64_t *entries)
{
	for (uint64_t i = 0; i < TRIAL_KEYS; i++) {
		int32_t position;

		trial->signatures[i] = i == 0 ? 0x20001 : 0x10001;
		trial->keys[i] =
			index_key_of((i + 1) << INDEX_ENTRY_ITEM_BITS | trial->signatures[i]);
		trial->digests[i] = &trial->keys[i].digest;
		position =
			rte_hash_add_key_with_hash(hash, trial->digests[i], trial->signatures[i]);
		if (position < 0 || entries[position] != 0 ||
		    entries[position + 1] == trial->keys[i].digest)
			return false;
		entries[position] = trial->keys[i].entry;
		trial->positions[i] = position;
	}
	return true;
}

/* Whether single and bulk lookups return the entries of the keys from 'first' on, and miss the others. */
static bool finds_keys(struct trial *trial, const struct rte_hash *hash, uint32_t first)
{
	void *found[TRIAL_KEYS] = { NULL };
	uint64_t hits;

	rte_hash_lookup_with_hash_bulk_data(hash, trial->digests, trial->signatures, TRIAL_KEYS,
					    &hits, found);
	for (uint32_t i = 0; i < TRIAL_KEYS; i++) {
		void *entry = NULL;

		rte_hash_lookup_with_hash_data(hash, trial->digests[i], trial->signatures[i],
					       &entry);
		if (entry != found[i] || (uintptr_t)entry != (i < first ? 0 : trial->keys[i].entry))
			return false;
	}
	return true;
}

/* Tries each operation that the index uses on a packed table. A deleted key must keep its entry and
 * its position, because readers may still be there. After a success the table is empty again.
 */
static bool passes_trial(struct rte_hash *hash, uint64_t *entries)
{
	struct trial trial;

	memset(entries, 0, 2 * INDEX_ENTRY_RESERVED_SIZE); /* The key of find_store() was there. */
	if (!adds_keys(&trial, hash, entries))
		return false;
	for (uint32_t i = 0; i < TRIAL_KEYS; i++) {
		const int32_t position = trial.positions[i];

		if (!finds_keys(&trial, hash, i) ||
		    rte_hash_del_key_with_hash(hash, trial.digests[i], trial.signatures[i]) !=
			    position ||
		    entries[position] != trial.keys[i].entry ||
		    rte_hash_count(hash) != (int32_t)(TRIAL_KEYS - i))
			return false;
		rte_hash_free_key_with_position(hash, position);
		entries[position] = 0;
	}
	return rte_hash_count(hash) == 0;
}

uint64_t *index_entries_pack(struct rte_hash *hash, const struct rte_hash_parameters *params,
			     const struct index_memory *memory)
{
	struct layout layout;

	rte_hash_set_cmp_func(hash, compare_digests);
	if (!index_memory_has(memory, hash, INDEX_HASH_WORDS * sizeof(uint64_t)) ||
	    !find_layout(&layout, hash, params))
		return NULL;
	*layout.key_size = 0;
	*layout.entry_size = sizeof(uint64_t);
	rte_hash_set_cmp_func(hash, compare_entries);
	if (passes_trial(hash, layout.store + 1))
		return layout.store + 1;
	*layout.key_size = params->key_len;
	*layout.entry_size = INDEX_ENTRY_RESERVED_SIZE;
	rte_hash_set_cmp_func(hash, compare_digests);
	rte_hash_reset(hash);
	return NULL;
}
