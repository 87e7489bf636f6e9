/* SPDX-License-Identifier: BSD-3-Clause */
/* Key -> partition, the same on every client and node. */
#ifndef DATAPLANE_WIRE_WIRE_PARTITION_H
#define DATAPLANE_WIRE_WIRE_PARTITION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dataplane/wire/wire_slot.h"

/* The low bits of XXH3-64 (seed 0) of the key; 'partition_count' is a power of two. Public, so that clients can route. */
uint32_t wire_partition_of(const void *key, size_t key_size, uint32_t partition_count);

/* The low 32 bits of that hash. */
uint32_t wire_key_hash(const void *key, size_t key_size);

/* Returns the key's partition in a cluster of either kind. */
static inline uint32_t wire_place_key(const void *key, size_t key_size, uint32_t partition_count,
				      bool has_slots)
{
	return has_slots ? wire_slot_partition_of(key, key_size, partition_count)
			 : wire_partition_of(key, key_size, partition_count);
}

/* Finds a key for each partition, for who has to name all of them, as with FLUSH: keys[p] is in partition p. */
#define WIRE_PARTITION_KEY_SIZE 4u
void wire_partition_keys(uint8_t (*keys)[WIRE_PARTITION_KEY_SIZE], uint32_t partition_count,
			 bool has_slots);

#endif
