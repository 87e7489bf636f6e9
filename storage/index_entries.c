/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds two sizes in a struct rte_hash, and changes them. */
#include "storage/index_entries.h"

#include <rte_version.h>
#include <string.h>

#include "storage/key.h"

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

/* A key that is added for a moment. Its data differs from its digest. */
struct probe {
	struct index_key key;
	int32_t position;
};

static bool add_probe(struct rte_hash *hash, struct probe *probe, uint64_t number)
{
	uint64_t entry = number << INDEX_ENTRY_ITEM_BITS;
	hash_sig_t signature = key_digest_signature(entry | number);

	probe->key = (struct index_key){ entry, entry | number };
	rte_hash_add_key_with_hash_data(hash, &probe->key.digest, signature, (void *)entry);
	probe->position = rte_hash_lookup_with_hash(hash, &probe->key.digest, signature);
	return probe->position >= 0;
}

static void remove_probe(struct rte_hash *hash, const struct probe *probe)
{
	rte_hash_del_key_with_hash(hash, &probe->key.digest,
				   key_digest_signature(probe->key.digest));
	rte_hash_free_key_with_position(hash, probe->position);
}

/* Where the store of keys begins, if each key has its data before it. */
static uint64_t *find_store(struct rte_hash *hash)
{
	struct index_key *store = NULL;
	struct probe probe;
	void *key;

	if (!add_probe(hash, &probe, 1))
		return NULL;
	if (rte_hash_get_key_with_position(hash, probe.position, &key) == 0 &&
	    entry_before(key) == probe.key.entry)
		store = (struct index_key *)((uint64_t *)key - 1) - (probe.position + 1);
	remove_probe(hash, &probe);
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

/* Whether a new key writes its data to its entry, and leaves the next one alone. */
static bool is_packed(struct rte_hash *hash, const uint64_t *entries)
{
	struct probe probe;
	bool is_right;

	if (!add_probe(hash, &probe, 2))
		return false;
	is_right = entries[probe.position] == probe.key.entry &&
		   entries[probe.position + 1] != probe.key.digest;
	remove_probe(hash, &probe);
	return is_right;
}

/* The probes in this file find a changed layout, but no changed behaviour. Add a release here only after all tests have passed with it. */
static bool is_dpdk_tested(void)
{
	unsigned year = rte_version_year();

	return rte_version_month() == 11 && (year == 22 || year == 24);
}

uint64_t *index_entries_pack(struct rte_hash *hash, const struct rte_hash_parameters *params,
			     const struct index_memory *memory)
{
	struct layout layout;

	rte_hash_set_cmp_func(hash, compare_digests);
	if (!is_dpdk_tested() ||
	    !index_memory_has(memory, hash, INDEX_HASH_WORDS * sizeof(uint64_t)) ||
	    !find_layout(&layout, hash, params))
		return NULL;
	*layout.key_size = 0;
	*layout.entry_size = sizeof(uint64_t);
	rte_hash_set_cmp_func(hash, compare_entries);
	if (is_packed(hash, layout.store + 1))
		return layout.store + 1;
	*layout.key_size = params->key_len;
	*layout.entry_size = INDEX_ENTRY_RESERVED_SIZE;
	rte_hash_set_cmp_func(hash, compare_digests);
	return NULL;
}
