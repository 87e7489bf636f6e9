/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells the control plane what a node's memory is used for, and how much room is left. */
#ifndef DATAPLANE_INSPECT_INSPECT_MEMORY_H
#define DATAPLANE_INSPECT_INSPECT_MEMORY_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/room.h"

struct dataplane;

/* All fields are bytes. The first three add up to the memory for items. */
struct dataplane_memory {
	/* Keys and values take so much. */
	uint64_t data;
	/* Headers, rounding and blocks that await reuse take so much. */
	uint64_t overhead;
	/* So much is left of the limit. */
	uint64_t free;
	/* So much of 'free' is resident. */
	uint64_t ready;
	/* So much of the tables and slots is resident. */
	uint64_t index;
	/* So much of the packet buffers is resident. */
	uint64_t packets;
	/* So much of 'packets' is in DPDK's memory. */
	uint64_t packets_in_dpdk;
};

/* Fills in 'memory'. Workers go on meanwhile, so the numbers may differ in age. Any thread may ask.
 */
void dataplane_memory(const struct dataplane *dataplane, struct dataplane_memory *memory);

/* Whether a worker is still freeing the items of an old copy. Any thread may ask. */
bool dataplane_sweeps_shelves(const struct dataplane *dataplane);

/* For dataplane_room(): no partition in particular. */
#define DATAPLANE_ANY_PARTITION UINT32_MAX

/* The room of the node. For a partition, the numbers of the index are those of its worker. Any
 * thread.
 */
void dataplane_room(const struct dataplane *dataplane, uint32_t partition, struct room *room);
/* What a copy of this node's items of the partition would take. Any thread. */
struct room_need dataplane_room_needed(const struct dataplane *dataplane, uint32_t partition);
/* The limit for which a worker refuses writes now, or soon will. Any thread. */
enum room_limit dataplane_find_limit(const struct dataplane *dataplane);

#endif
