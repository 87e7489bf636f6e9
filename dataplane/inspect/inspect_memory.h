/* SPDX-License-Identifier: BSD-3-Clause */
/* What a node's memory is used for. */
#ifndef DATAPLANE_INSPECT_INSPECT_MEMORY_H
#define DATAPLANE_INSPECT_INSPECT_MEMORY_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/room.h"

struct dataplane;

/* Bytes. The first three make the memory for items. */
struct dataplane_memory {
	uint64_t data; /* keys and values */
	uint64_t
		overhead; /* what items take beside these: headers, rounding, blocks that wait to be used again */
	uint64_t free;            /* left of the limit */
	uint64_t ready;           /* the part of that which is resident */
	uint64_t index;           /* tables and slots, as far as they are resident */
	uint64_t packets;         /* buffers, likewise */
	uint64_t packets_in_dpdk; /* those of them that are among DPDK's memory */
};

/* Numbers of about one moment. Any thread. */
void dataplane_memory(const struct dataplane *dataplane, struct dataplane_memory *memory);

/* Whether a worker is still freeing the items of an old copy. Any thread may ask. */
bool dataplane_sweeps_shelves(const struct dataplane *dataplane);

/* For dataplane_room(): no partition in particular. */
#define DATAPLANE_ANY_PARTITION UINT32_MAX

/* The room of the node. For a partition, the numbers of the index are those of its worker. Any thread. */
void dataplane_room(const struct dataplane *dataplane, uint32_t partition, struct room *room);
/* What a copy of this node's items of the partition would take. Any thread. */
struct room_need dataplane_room_needed(const struct dataplane *dataplane, uint32_t partition);
/* The limit for which a worker refuses writes now, or soon will. Any thread. */
enum room_limit dataplane_find_limit(const struct dataplane *dataplane);

#endif
