/* SPDX-License-Identifier: BSD-3-Clause */
/* An entry of the index in one word, and an rte_hash that keeps no more than that. */
#ifndef STORAGE_INDEX_ENTRIES_H
#define STORAGE_INDEX_ENTRIES_H

#include <assert.h>
#include <rte_hash.h>
#include <stdbool.h>
#include <stdint.h>

#include "storage/index/index_memory.h"
#include "storage/memory/item.h"

/* What rte_hash calls the data of a key. An item's address has 47 bits, of which the last 3 are zero:
 *
 *      63                        44 43                    0
 *      +---------------------------+----------------------+
 *      | the same bits of a digest | item's address / 8   |
 *      +---------------------------+----------------------+
 *
 * With the 32 bits of the signature, which choose bucket and tag, these tell keys apart well enough: the item has the whole key.
 * On aarch64 an address has 48 bits, and the digest one less.
 */
#ifdef __x86_64__
#define INDEX_ENTRY_ITEM_BITS 44u
#else
#define INDEX_ENTRY_ITEM_BITS 45u
#endif
#define INDEX_ENTRY_ITEM_MASK ((UINT64_C(1) << INDEX_ENTRY_ITEM_BITS) - 1)

/* 'digest' may be another entry of the same key. */
static inline uint64_t index_entry_make(uint64_t digest, const struct item *item)
{
	assert(((uintptr_t)item & ~(INDEX_ENTRY_ITEM_MASK << 3)) == 0);
	return (digest & ~INDEX_ENTRY_ITEM_MASK) | (uintptr_t)item >> 3;
}

static inline struct item *index_entry_item(uint64_t entry)
{
	return (struct item *)(uintptr_t)((entry & INDEX_ENTRY_ITEM_MASK) << 3);
}

static inline bool index_entry_fits(uint64_t entry, uint64_t digest)
{
	return (entry ^ digest) >> INDEX_ENTRY_ITEM_BITS == 0;
}

/* How a digest is given to rte_hash: &key.digest. rte_hash keeps a key's data before the key, and shows both sides of a comparison
 * by their keys. So the word before a key has what is compared. It is never 0: that is the entry of an empty place.
 */
struct index_key {
	uint64_t entry;
	uint64_t digest;
};

static inline struct index_key index_key_of(uint64_t digest)
{
	return (struct index_key){ digest | 1, digest };
}

/* Bytes that rte_hash reserves for the data and the key of a position. */
#define INDEX_ENTRY_RESERVED_SIZE sizeof(struct index_key)

/* Bytes of a struct rte_hash, about, in words: its sizes and pointers are among them. */
#define INDEX_HASH_WORDS 32u

/* rte_hash_create() takes no key of less than a byte, and rounds key and data up to 16. So a new 'hash', which has no key yet, is told
 * afterwards that its keys have no bytes and that its positions are a word apart. Both numbers are its own affair: they are looked
 * for, and keys are added for a moment to see that it obeys.
 *
 * Returns the entries by position; the second half of what is reserved stays unused. NULL when
 * anything is not as expected: then the hash keeps whole digests as keys, and works as well. 'params' are those of its creation; it lies in 'memory'.
 */
uint64_t *index_entries_pack(struct rte_hash *hash, const struct rte_hash_parameters *params,
			     const struct index_memory *memory);

#endif
