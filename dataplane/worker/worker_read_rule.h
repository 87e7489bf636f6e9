/* SPDX-License-Identifier: BSD-3-Clause */
/* The rule for whether a value may be read. Requests and worker_direct_read.h both go by these
 * parts:
 *
 *   1. This node serves the key's partition, and its lease holds: read_rule_serves().
 *   2. An item that has expired or was flushed counts as absent: read_rule_is_live().
 *   3. No failover could undo the answer: replication_wait.h.
 *
 * The core's clock must have been read after the request has arrived.
 */
#ifndef DATAPLANE_WORKER_WORKER_READ_RULE_H
#define DATAPLANE_WORKER_WORKER_READ_RULE_H

#include "dataplane/core/core_state.h"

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

#endif
