/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the shard of a partition, and sums up the shards' item memory. */
#include "dataplane/inspect/inspect_shard.h"

#include "dataplane/dataplane_state.h"

const struct shard *dataplane_shard(const struct dataplane *dp, uint32_t partition)
{
	return dp->workers[dp->shared->worker_of[partition]].shard;
}

uint64_t dataplane_memory_used(const struct dataplane *dp)
{
	uint64_t used = 0;

	for (uint32_t i = 0; i < dp->options.worker_count; i++) {
		struct shard_stats stats;

		shard_stats(dp->workers[i].shard, &stats);
		used += stats.pool.bytes_allocated;
	}
	return used;
}
