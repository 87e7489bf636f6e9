/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells the control plane what a node's memory is used for, and how much room is left. */
#ifndef DATAPLANE_INSPECT_INSPECT_MEMORY_H
#define DATAPLANE_INSPECT_INSPECT_MEMORY_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/index/room.h"

struct dataplane;

/* This is a node's use of memory, in bytes. 'data', 'overhead' and 'free' add up to the memory for
 * items.
 */
struct dataplane_memory {
	/* Keys and values take so many bytes. */
	uint64_t data;
	/* Item headers, rounding and blocks that await reuse take so many bytes. */
	uint64_t overhead;
	/* So many bytes of the memory for items are in free slabs. */
	uint64_t free;
	/* So many bytes of the free slabs are resident in RAM. */
	uint64_t ready;
	/* So many bytes of the index's tables and slots are resident in RAM. */
	uint64_t index;
	/* So many bytes of packet buffers are resident in RAM. */
	uint64_t packets;
	/* So many bytes of the resident packet buffers are in DPDK's memory. */
	uint64_t packets_in_dpdk;
};

/* Fills in 'memory'. Workers go on meanwhile, so the numbers may differ in age. Any thread may ask.
 */
void dataplane_memory(const struct dataplane *dataplane, struct dataplane_memory *memory);

/* Returns whether a worker is still freeing the items of an old copy. Any thread may ask. */
bool dataplane_sweeps_shelves(const struct dataplane *dataplane);

/* Pass this to dataplane_room() to ask about the whole node instead of one partition. */
#define DATAPLANE_ANY_PARTITION UINT32_MAX

/* Fills 'room' with the node's remaining capacity for items. If a partition is named, the numbers
 * about the index are those of its worker. Any thread may ask.
 */
void dataplane_room(const struct dataplane *dataplane, uint32_t partition, struct room *room);
/* Returns the memory and index space that a copy of the partition would need. Any thread may ask.
 */
struct room_need dataplane_room_needed(const struct dataplane *dataplane, uint32_t partition);
/* Returns the capacity limit that makes a worker refuse writes now or soon, or ROOM_NO_LIMIT. Any
 * thread may ask.
 */
enum room_limit dataplane_find_limit(const struct dataplane *dataplane);

/* Returns the limit of the whole process that the node is nearest to. Its size is 0 if none is known. */
struct memory_limit dataplane_memory_limit(const struct dataplane *dataplane);

/* Returns the gauge of these limits, which lives as long as the data plane, or NULL if none is known. */
struct memory_gauge *dataplane_memory_gauge(const struct dataplane *dataplane);

/* Measures whether the node is close to such a limit. Any thread but a worker may ask. */
bool dataplane_is_memory_short(const struct dataplane *dataplane);

#endif
