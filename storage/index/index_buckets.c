/* SPDX-License-Identifier: BSD-3-Clause */
/* Where rte_hash has its buckets, and the search that a guess spares most keys. */
#include "storage/index/index_buckets.h"

#include <assert.h>
#include <rte_hash.h>

static_assert(sizeof(struct index_bucket) == RTE_CACHE_LINE_SIZE, "a cache line");

/* Keys of one bucket, more than it holds: some go to their other one. */
#define PROBES (INDEX_BUCKET_KEYS + 4u)

static int32_t search_one(const struct index_buckets *buckets, uint32_t bucket, uint64_t digest)
{
	const struct index_bucket *at = &buckets->first[bucket];

	for (uint32_t equal = index_equal_tags(at, digest) & 0x5555; equal; equal &= equal - 1) {
		int32_t position = index_first_position(at, equal);

		if (position >= 0 && index_entry_fits(buckets->entries[position], digest))
			return position;
	}
	return -1;
}

int32_t index_buckets_search(const struct index_buckets *buckets, uint64_t digest)
{
	int32_t position = search_one(buckets, index_primary(buckets, digest), digest);

	return position >= 0 ? position
			     : search_one(buckets, index_secondary(buckets, digest), digest);
}

/* ---- where they are ---- */

/* A guess fetches the entry at position -1 if a key has the tag of an empty place. */
struct index_buckets index_buckets_unknown(void)
{
	static const struct index_bucket empty;
	static const uint64_t entries[2];

	return (struct index_buckets){ .first = &empty, .entries = &entries[1] };
}

/* Signatures that differ above what chooses the primary bucket. */
static uint64_t probe_digest(uint32_t mask, uint32_t i)
{
	uint32_t shift = 32 - (uint32_t)__builtin_clz(mask);

	return (uint64_t)(i + 1) << (shift > 16 ? shift : 16) | 1;
}

/* Whether this can be a bucket: it names no place that does not exist. */
static bool is_sane(const struct index_buckets *buckets, uint32_t bucket)
{
	for (uint32_t i = 0; i < INDEX_BUCKET_KEYS; i++) {
		if (buckets->first[bucket].places[i] / INDEX_BUCKET_KEYS > buckets->mask)
			return false;
	}
	return true;
}

/* Whether each probe is found where rte_hash finds it. */
static bool agree(const struct index_buckets *buckets, const int32_t *positions)
{
	for (uint32_t i = 0; i < PROBES; i++) {
		uint64_t digest = probe_digest(buckets->mask, i);

		if (!is_sane(buckets, index_primary(buckets, digest)) ||
		    !is_sane(buckets, index_secondary(buckets, digest)) ||
		    index_buckets_search(buckets, digest) != positions[i])
			return false;
	}
	return true;
}

/* Tries what looks like a pointer to the buckets in the hash itself. */
static void try_pointers(struct index_buckets *buckets, const struct rte_hash *hash,
			 const struct index_memory *memory, const int32_t *positions)
{
	const struct index_bucket *const *words = (const void *)hash;
	size_t size = ((size_t)buckets->mask + 1) * sizeof(struct index_bucket);

	for (uint32_t i = 0; i < INDEX_HASH_WORDS; i++) {
		buckets->first = words[i];
		if ((uintptr_t)words[i] % sizeof(struct index_bucket) == 0 &&
		    index_memory_has(memory, words[i], size) && agree(buckets, positions))
			return;
	}
	*buckets = index_buckets_unknown();
}

void index_buckets_find(struct index_buckets *buckets, struct rte_hash *hash,
			const uint64_t *entries, const struct index_memory *memory,
			uint32_t bucket_count)
{
	int32_t positions[PROBES];
	uint32_t added = 0;

	*buckets = (struct index_buckets){ .entries = entries, .mask = bucket_count - 1 };
	for (; added < PROBES; added++) {
		const struct index_key key = index_key_of(probe_digest(bucket_count - 1, added));
		hash_sig_t signature = key_digest_signature(key.digest);

		rte_hash_add_key_with_hash_data(hash, &key.digest, signature, (void *)key.entry);
		positions[added] = rte_hash_lookup_with_hash(hash, &key.digest, signature);
		if (positions[added] < 0)
			break;
	}
	if (added == PROBES)
		try_pointers(buckets, hash, memory, positions);
	else
		*buckets = index_buckets_unknown();
	while (added-- > 0) {
		const struct index_key key = index_key_of(probe_digest(bucket_count - 1, added));

		rte_hash_del_key_with_hash(hash, &key.digest, key_digest_signature(key.digest));
		rte_hash_free_key_with_position(hash, positions[added]);
	}
}
