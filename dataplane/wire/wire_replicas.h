/* SPDX-License-Identifier: BSD-3-Clause */
/* Encodes the question by which WAIT asks a worker how many replicas have its writes. It is a KEYS
 * that leaves out both types. The functions touch only their arguments, so any thread may call them.
 *
 * Request: 'slot' is a filter of partitions. The prefix is a turn of the worker as u64; 0 stands for
 *          its present turn, and makes it ask its replicas for an acknowledgement.
 * OK:      The version is that turn. The page covers the filter's partitions that the worker owns.
 *          'count' is the fewest replicas of any of them that have acknowledged the turn,
 *          'next_slot' counts the replicas that have not, and 'epoch' is the sum of their digests.
 */
#ifndef DATAPLANE_WIRE_WIRE_REPLICAS_H
#define DATAPLANE_WIRE_WIRE_REPLICAS_H

#include "dataplane/wire/wire_keys.h"
#include "dataplane/wire/wire_partition.h"

#define WIRE_REPLICAS_LEFT_OUT (WIRE_KEYS_STRINGS | WIRE_KEYS_HASHES)
#define WIRE_FILTER_ALL UINT32_MAX

/* Returns the filter of one partition: its number, and above that its complement. The bitwise OR of
 * filters has all their partitions, and perhaps others. That of 0 and 3 also has 1 and 2.
 */
static inline uint32_t wire_filter_of(uint32_t partition)
{
	return ~partition << 16 | partition;
}

static inline bool wire_filter_has(uint32_t filter, uint32_t partition)
{
	return (wire_filter_of(partition) & ~filter) == 0;
}

/* Equal sums of these digests show that two nodes mean the same partitions in the same epochs. */
static inline uint32_t wire_replicas_digest(uint32_t partition, uint32_t epoch)
{
	uint8_t bytes[sizeof(uint64_t)];

	wire_put_u64(bytes, (uint64_t)epoch << 32 | partition);
	return wire_key_hash(bytes, sizeof(bytes));
}

#endif
