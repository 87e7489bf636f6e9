/* SPDX-License-Identifier: BSD-3-Clause */
/* The rule for whether a value may be read. Requests and worker_direct_read.h both go by these
 * parts:
 *
 *   1. This node serves the key's partition, and its lease holds: read_rule_serves().
 *   2. An item that has expired or was flushed counts as absent: read_rule_is_live().
 *   3. No failover could undo the answer: replication_wait.h.
 *
 * Any core answers a read that passes read_rule_may_tell(). It leaves every other read to the key's
 * worker, which alone can hold a reply until the replicas have acknowledged.
 *
 * The core's clock must have been read after the request has arrived.
 */
#ifndef DATAPLANE_WORKER_WORKER_READ_RULE_H
#define DATAPLANE_WORKER_WORKER_READ_RULE_H

#include "dataplane/core/core_state.h"

static inline const struct core *read_rule_worker(const struct core *core, uint32_t partition)
{
	return core->shared->cores[core->shared->worker_of[partition]];
}

static inline bool read_rule_serves(const struct core *core, uint32_t partition)
{
	return core->route->access[partition] == ROUTE_SERVED && core_may_serve(core);
}

/* Returns whether the item has neither expired nor been flushed. 'shard' has the item, and may be
 * another worker's.
 */
static inline bool read_rule_is_live(const struct core *core, const struct shard *shard,
				     uint32_t partition, const struct item *item)
{
	const uint64_t now_ms = core_item_ms(core);

	return !item_is_expired(item, now_ms) &&
	       !(unlikely(shard_may_be_flushed(shard, now_ms)) &&
		 shard_is_flushed(shard, partition, item, now_ms));
}

/* Marks an item of the worker's own as used. That may be news for the replicas, which only a full
 * turn sends.
 */
static inline void read_rule_mark_used(struct core *core, uint32_t partition, struct item *item)
{
	shard_mark_used(core->shard, partition, item);
	core->calm_until_ms = 0;
}

/* Looks the keys up in their workers' shards. Returns a bit for each key whose shard may have had
 * flushed items. That is asked first, because their sweep may end right after the lookup.
 */
uint64_t read_rule_look_up(const struct core *core, struct shard_batch *batch);

/* Returns whether 'core' may tell a client at once what it has looked up: 'item', or a miss. */
bool read_rule_may_tell(struct core *core, uint32_t partition, const struct item *item);

#endif
