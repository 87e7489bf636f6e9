/* SPDX-License-Identifier: BSD-3-Clause */
/* Lookups in an rte_hash in steps, none of which waits for memory. */
#ifndef STORAGE_INDEX_BUCKETS_H
#define STORAGE_INDEX_BUCKETS_H

#include <rte_branch_prediction.h>
#include <rte_common.h>
#include <rte_prefetch.h>
#include <stdbool.h>
#include <stdint.h>

#include "storage/index/index_entries.h"
#include "storage/index/index_memory.h"
#include "storage/memory/item.h"
#include "storage/base/key.h"

#define INDEX_BUCKET_KEYS 8u

/* A bucket of rte_hash. The declaration is its own affair: index_buckets_find() looks whether this one is right. */
struct index_bucket {
	uint16_t tags[INDEX_BUCKET_KEYS];   /* the upper halves of the keys' signatures */
	uint32_t places[INDEX_BUCKET_KEYS]; /* position + 1; 0 = none */
	uint8_t reserved[INDEX_BUCKET_KEYS + 8];
} __attribute__((aligned(RTE_CACHE_LINE_SIZE)));

#define INDEX_BUCKET_BYTES_PER_PLACE (sizeof(struct index_bucket) / INDEX_BUCKET_KEYS)

/* rte_hash's own lookup has to expect that a writer moves keys from bucket to bucket meanwhile. The writer himself need not, and can
 * look first where most keys are: one bucket and one entry, where rte_hash fetches two buckets.
 *
 *      index_buckets_prefetch()   fetches the bucket
 *      index_buckets_guess()      reads it, and fetches the entry that is likely the key's
 *      index_buckets_guessed()    reads that; if it is another key's, index_buckets_search() looks further
 *
 * Each step is done for a whole batch before the next one.
 *
 * Thread safety: the writer of the hash alone, but for these three. Any RCU reader may call them: what it
 * finds is as good as what rte_hash finds, and when it finds nothing it has to ask rte_hash.
 */
struct index_buckets {
	const struct index_bucket *first;
	const uint64_t *entries;
	uint32_t mask;
};

/* Returns one empty bucket, which stands for those that are not where they are looked for. Every guess fails in it. */
struct index_buckets index_buckets_unknown(void);

static inline bool index_buckets_are_known(const struct index_buckets *buckets)
{
	return buckets->mask != 0;
}

/* Looks for the buckets of 'hash', which has no key yet. 'entries' are its entries by position, all in 'memory'. They
 * stay unknown when they are not as declared above.
 */
void index_buckets_find(struct index_buckets *buckets, struct rte_hash *hash,
			const uint64_t *entries, const struct index_memory *memory,
			uint32_t bucket_count);

/* The position of 'digest', or -1: asks both buckets. */
int32_t index_buckets_search(const struct index_buckets *buckets, uint64_t digest);

static inline uint16_t index_tag(uint64_t digest)
{
	return (uint16_t)(key_digest_signature(digest) >> 16);
}

/* The bucket where a key is unless that was full. */
static inline uint32_t index_primary(const struct index_buckets *buckets, uint64_t digest)
{
	return key_digest_signature(digest) & buckets->mask;
}

static inline uint32_t index_secondary(const struct index_buckets *buckets, uint64_t digest)
{
	return (key_digest_signature(digest) ^ index_tag(digest)) & buckets->mask;
}

static inline void index_buckets_prefetch(const struct index_buckets *buckets, uint64_t digest)
{
	rte_prefetch0(&buckets->first[index_primary(buckets, digest)]);
}

static inline void index_buckets_prefetch_both(const struct index_buckets *buckets, uint64_t digest)
{
	index_buckets_prefetch(buckets, digest);
	rte_prefetch0(&buckets->first[index_secondary(buckets, digest)]);
}

/* Two bits for each place of the bucket that has the tag of 'digest'. One comparison: a branch on where the tag is cannot be predicted. */
static inline uint32_t index_equal_tags(const struct index_bucket *bucket, uint64_t digest)
{
#ifdef __x86_64__
	__m128i equal = _mm_cmpeq_epi16(_mm_load_si128((const __m128i *)bucket->tags),
					_mm_set1_epi16((int16_t)index_tag(digest)));

	return (uint32_t)_mm_movemask_epi8(equal);
#else
	const uint16x8_t bits = { 0x3, 0xc, 0x30, 0xc0, 0x300, 0xc00, 0x3000, 0xc000 };
	uint16x8_t equal = vceqq_u16(vld1q_u16(bucket->tags), vdupq_n_u16(index_tag(digest)));

	return vaddvq_u16(vandq_u16(equal, bits));
#endif
}

/* False if neither bucket of 'digest' has its tag, as for nearly all new keys. */
static inline bool index_buckets_may_have(const struct index_buckets *buckets, uint64_t digest)
{
	return (index_equal_tags(&buckets->first[index_primary(buckets, digest)], digest) |
		index_equal_tags(&buckets->first[index_secondary(buckets, digest)], digest)) != 0;
}

/* The position in the first place of 'equal', or -1. rte_hash writes an entry before the place that names it. */
static inline int32_t index_first_position(const struct index_bucket *bucket, uint32_t equal)
{
	const uint32_t *place = &bucket->places[(uint32_t)__builtin_ctz(equal) / 2];

	return (int32_t)__atomic_load_n(place, __ATOMIC_ACQUIRE) - 1;
}

/* The position of the first key in its bucket with the same tag, or -1. Not with __builtin_prefetch(): gcc takes a call whose result nobody
 * uses for one without effect, and removes it.
 */
static inline int32_t index_buckets_guess(const struct index_buckets *buckets, uint64_t digest)
{
	const struct index_bucket *bucket = &buckets->first[index_primary(buckets, digest)];
	uint32_t equal = index_equal_tags(bucket, digest);
	int32_t position;

	if (unlikely(equal == 0)) {
		rte_prefetch0(&buckets->first[index_secondary(buckets, digest)]);
		return -1;
	}
	position = index_first_position(bucket, equal);
	rte_prefetch0(&buckets->entries[position]);
	return position;
}

/* The item at 'guess' if that entry is the key's; else NULL. */
static inline struct item *index_buckets_guessed(const struct index_buckets *buckets,
						 uint64_t digest, int32_t guess)
{
	uint64_t entry;

	if (unlikely(guess < 0))
		return NULL;
	entry = __atomic_load_n(&buckets->entries[guess], __ATOMIC_ACQUIRE);
	return likely(index_entry_fits(entry, digest)) ? index_entry_item(entry) : NULL;
}

#endif
