/* SPDX-License-Identifier: BSD-3-Clause */
/* Key -> partition, the same on every client and node. */
#ifndef DATAPLANE_WIRE_WIRE_PARTITION_H
#define DATAPLANE_WIRE_WIRE_PARTITION_H

#include <endian.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* The low bits of XXH3-64 (seed 0) of the key; 'partition_count' is a power of two. Public, so that clients can route. */
uint32_t wire_partition_of(const void *key, size_t key_size, uint32_t partition_count);

#ifdef __SIZEOF_INT128__
/* The same for the request path: XXH3's way for keys of 9 to 16 bytes is written out, and takes half the instructions without its calls. */
static inline uint32_t wire_partition_inline(const uint8_t *key, size_t key_size,
					     uint32_t partition_count)
{
	uint64_t first, last, hash;
	__uint128_t product;

	if (__builtin_expect(key_size < 9 || key_size > 16, 0))
		return wire_partition_of(key, key_size, partition_count);
	memcpy(&first, key, sizeof(first));
	memcpy(&last, key + key_size - sizeof(last), sizeof(last));
	first = le64toh(first) ^ UINT64_C(0x6782737bea4239b9);
	last = le64toh(last) ^ UINT64_C(0xaf56bc3b0996523a);
	product = (__uint128_t)first * last;
	hash = key_size + __builtin_bswap64(first) + last +
	       ((uint64_t)product ^ (uint64_t)(product >> 64));
	hash = (hash ^ hash >> 37) * UINT64_C(0x165667919e3779f9);
	return (uint32_t)(hash ^ hash >> 32) & (partition_count - 1);
}
#endif

/* Finds a key for each partition, for who has to name all of them, as with FLUSH: keys[p] is in partition p. */
#define WIRE_PARTITION_KEY_SIZE 4u
void wire_partition_keys(uint8_t (*keys)[WIRE_PARTITION_KEY_SIZE], uint32_t partition_count);

#endif
