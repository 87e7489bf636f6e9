/* SPDX-License-Identifier: BSD-3-Clause */
/* Computes Redis' hash slot of a key, as every client of a Redis cluster does. It is pure. */
#ifndef DATAPLANE_WIRE_WIRE_SLOT_H
#define DATAPLANE_WIRE_WIRE_SLOT_H

#include <stddef.h>
#include <stdint.h>

#define WIRE_SLOT_COUNT 16384u

/* A hash tag is what stands between a key's first '{' and the next '}', if that is not empty.
 * Returns the tag and sets '*size' to its size. A key without a tag is returned whole.
 */
const uint8_t *wire_slot_tag(const uint8_t *key, size_t *size);

/* Returns the CRC-16/XMODEM of what wire_slot_tag() returns, modulo WIRE_SLOT_COUNT. */
uint32_t wire_slot_of(const uint8_t *key, size_t size);

/* Returns a hash slot's partition. Partitions are equally long, ascending ranges of slots. */
static inline uint32_t wire_slot_partition(uint32_t slot, uint32_t partition_count)
{
	return slot * partition_count / WIRE_SLOT_COUNT;
}

/* Returns a stored key's hash slot. A key that begins with 0xff names its database in its first two
 * bytes. Clients do not hash those, so they are skipped.
 */
uint32_t wire_slot_of_stored(const void *key, size_t size);

/* Returns a stored key's partition in a cluster with hash slots. */
uint32_t wire_slot_partition_of(const void *key, size_t size, uint32_t partition_count);

#endif
