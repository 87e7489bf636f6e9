/* SPDX-License-Identifier: BSD-3-Clause */
/* Sums over shards and partitions. */
#include "dataplane/inspect/dataplane_memory.h"

#include <rte_mempool.h>

#include "dataplane/dataplane_state.h"
#include "storage/slot_space.h"

/* Of rte_hash: a bucket of one cache line for 8 entries, and key and item of each one that is used. */
#define BUCKET_BYTES_PER_ENTRY 8u
#define ENTRY_BYTES 16u

static uint64_t slot_bytes(const struct dataplane *dp)
{
	uint64_t chunks = 0;

	for (uint32_t p = 0; p < dp->options.partition_count; p++) {
		struct partition_stats stats;

		partition_stats(dataplane_partition(dp, p), &stats);
		chunks += (stats.slots + SLOT_CHUNK_SLOTS - 1) / SLOT_CHUNK_SLOTS;
	}
	return chunks * SLOT_CHUNK_SLOTS * sizeof(uintptr_t);
}

static uint64_t packet_bytes(const struct rte_mempool *pool)
{
	return (uint64_t)pool->populated_size *
	       (pool->header_size + pool->elt_size + pool->trailer_size);
}

void dataplane_memory(const struct dataplane *dp, struct dataplane_memory *memory)
{
	struct item_memory_stats items;
	uint64_t lent;

	item_memory_stats(dp->memory, &items);
	lent = (uint64_t)(items.slab_count - items.slabs_free) * items.slab_size_bytes;
	*memory = (struct dataplane_memory){
		.free = (uint64_t)items.slabs_free * items.slab_size_bytes,
		.index = slot_bytes(dp),
		.packets = packet_bytes(dp->port->pool),
	};
	for (uint32_t i = 0; i < dp->options.worker_count; i++) {
		struct shard_stats stats;

		shard_stats(dp->workers[i].shard, &stats);
		memory->data += stats.item_bytes;
		memory->index += (stats.index_capacity + 1) * BUCKET_BYTES_PER_ENTRY +
				 stats.pool.items * ENTRY_BYTES;
	}
	memory->overhead = lent > memory->data ? lent - memory->data : 0;
}
