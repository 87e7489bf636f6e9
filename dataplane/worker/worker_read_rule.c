/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks keys up in the shards of all workers, and judges the results. Any core runs this. */
#include "dataplane/worker/worker_read_rule.h"

#include "dataplane/replication/replication_wait.h"
#include "storage/shard_copy.h"

uint64_t read_rule_look_up(const struct core *core, struct shard_batch *batch)
{
	const struct shard *shards[SHARD_BATCH_MAX];
	uint64_t flushing = 0;

	if (batch->count == 0)
		return 0;
	for (uint32_t i = 0; i < batch->count; i++) {
		shards[i] = read_rule_worker(core, batch->keys[i].partition)->shard;
		flushing |= (uint64_t)shard_may_be_flushed(shards[i], core_item_ms(core)) << i;
	}
	shard_lookup_across(shards, batch);
	return flushing;
}

bool read_rule_may_tell(struct core *core, uint32_t partition, const struct item *item)
{
	const struct core *owner = read_rule_worker(core, partition);

	if (!read_rule_serves(core, partition) ||
	    (item && !read_rule_is_live(core, owner->shard, partition, item)))
		return false;
	if (!replication_wait_may_answer(core, owner, partition, item))
		return false;
	if (owner == core)
		return true;
	/* Only the key's worker can tell the replicas of an item's first use. */
	if (item && !item_is_marked_used(item) && core->route->keeps_copies &&
	    shard_copy_awaits_use(owner->shard, item))
		return false;
	/* By newer routes, that worker may have parked the partition, and ended its copies. */
	return __atomic_load_n(&core->shared->route, __ATOMIC_ACQUIRE) == core->route;
}
