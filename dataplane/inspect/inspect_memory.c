/* SPDX-License-Identifier: BSD-3-Clause */
/* Sums up the memory and the room of all shards and packet buffers. */
#include "dataplane/inspect/inspect_memory.h"

#include "dataplane/dataplane_state.h"
#include "dataplane/net/socket/port_buffers.h"
#include "storage/shard_shelf.h"

void dataplane_memory(const struct dataplane *dp, struct dataplane_memory *memory)
{
	struct item_memory_stats items;
	uint64_t lent;

	item_memory_stats(dp->memory, &items);
	lent = (uint64_t)(items.slab_count - RTE_MIN(items.slabs_free, items.slab_count)) *
	       items.slab_size_bytes;
	*memory = (struct dataplane_memory){
		.free = (uint64_t)items.slabs_free * items.slab_size_bytes,
		.ready = items.resident_bytes > lent ? items.resident_bytes - lent : 0,
		.packets = port_buffers_resident_bytes(dp->port->pool) +
			   port_bypass_bytes(dp->port->bypass),
	};
	if (!port_buffers_are_lazy(dp->port->kind))
		memory->packets_in_dpdk = memory->packets;
	if (dp->long_buffers.pool)
		memory->packets += port_buffers_resident_bytes(dp->long_buffers.pool);
	for (uint32_t i = 0; i < dp->options.worker_count; i++) {
		struct shard_stats stats;

		shard_stats(dp->workers[i].shard, &stats);
		memory->data += stats.item_bytes;
		memory->index += stats.index_bytes;
	}
	memory->overhead = lent > memory->data ? lent - memory->data : 0;
}

bool dataplane_sweeps_shelves(const struct dataplane *dp)
{
	for (uint32_t i = 0; i < dp->options.worker_count; i++) {
		if (shard_sweeps_shelves(dp->workers[i].shard))
			return true;
	}
	return false;
}

struct memory_limit dataplane_memory_limit(const struct dataplane *dp)
{
	return dp->gauge ? memory_gauge_limit(dp->gauge) : (struct memory_limit){ 0 };
}

struct memory_gauge *dataplane_memory_gauge(const struct dataplane *dp)
{
	return dp->gauge;
}

bool dataplane_is_memory_short(const struct dataplane *dp)
{
	return dp->gauge && memory_gauge_measure(dp->gauge).room_bytes < 0;
}

static enum room_limit process_limit(const struct dataplane *dp)
{
	static const enum room_limit limits[] = { [LIMIT_OF_PROCESS] = ROOM_PROCESS,
						  [LIMIT_OF_GROUP] = ROOM_GROUP,
						  [LIMIT_OF_MACHINE] = ROOM_MACHINE };

	return limits[dataplane_memory_limit(dp).kind];
}

void dataplane_room(const struct dataplane *dp, uint32_t partition, struct room *room)
{
	struct shard *shards[WORKER_COUNT_MAX];

	for (uint32_t i = 0; i < dp->options.worker_count; i++)
		shards[i] = dp->workers[i].shard;
	shard_room(shards, dp->options.worker_count,
		   partition == DATAPLANE_ANY_PARTITION ? NULL
							: shards[dp->shared->worker_of[partition]],
		   room);
	room->process_limit = process_limit(dp);
}

struct room_need dataplane_room_needed(const struct dataplane *dp, uint32_t partition)
{
	struct partition_stats stats;

	partition_stats(dataplane_partition(dp, partition), &stats);
	return room_need_of(stats.items + stats.parts, stats.item_bytes);
}

enum room_limit dataplane_find_limit(const struct dataplane *dp)
{
	const enum room_limit kind = process_limit(dp);
	enum room_limit limit = ROOM_NO_LIMIT;

	for (uint32_t i = 0; i < dp->options.worker_count && limit == ROOM_NO_LIMIT; i++)
		limit = shard_find_limit(dp->workers[i].shard, ROOM_FOR_WRITES);
	if ((limit == ROOM_PROCESS || limit == ROOM_INDEX) && kind != ROOM_PROCESS)
		return kind;
	return limit;
}
