/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks keys up in the shards of all workers, as a reader under RCU. */
#include "dataplane/worker/worker_direct_read.h"

#include "dataplane/replication/replication_wait.h"
#include "dataplane/worker/request_watch.h"
#include "dataplane/worker/worker_read_rule.h"
#include "storage/shard_copy.h"

static const struct core *owner_of(const struct core *core, const struct key_ref *key)
{
	return core->shared->cores[core->shared->worker_of[key->partition]];
}

/* Looks the batch's keys up in their workers' shards, and returns how many of the first keys it
 * did.
 *
 * It stops at a worker that is deleting flushed items. That work could end right after the lookup,
 * and a flushed item would then pass for a live one.
 */
static uint32_t look_up_at_owners(struct core *core, struct shard_batch *batch)
{
	struct shard_batch *run = &core->foreign;
	uint32_t first = 0;

	for (; first < batch->count; first += run->count) {
		const struct core *owner = owner_of(core, &batch->keys[first]);

		if (shard_may_be_flushed(owner->shard, core_item_ms(core)))
			break;
		run->count = 0;
		for (uint32_t i = first;
		     i < batch->count && owner_of(core, &batch->keys[i]) == owner; i++)
			run->keys[run->count++] = batch->keys[i];
		shard_lookup(owner->shard, run);
		memcpy(&batch->items[first], run->items, run->count * sizeof(struct item *));
	}
	return first;
}

/* Returns whether the key may be answered with this item, which then counts as used. */
static bool use(struct core *core, const struct key_ref *key, struct item *item)
{
	const struct core *owner = owner_of(core, key);

	if (!read_rule_serves(core, key->partition))
		return false;
	if (item && (item_has_xmeta(item) || key_walk_value_size(item) > DIRECT_READ_SIZE_MAX ||
		     !read_rule_is_live(core, owner->shard, key->partition, item)))
		return false;
	if (!replication_wait_may_answer(core, owner, key->partition, item))
		return false;
	if (!item || likely(item_is_marked_used(item)))
		return true;
	if (owner == core) {
		shard_mark_used(core->shard, key->partition, item);
		core->calm_until_ms = 0;
		return true;
	}
	/* Only the owner can tell the replicas of an item's first use. */
	if (core->route->keeps_copies && shard_copy_awaits_use(owner->shard, item))
		return false;
	item_mark_used(item);
	return true;
}

uint32_t direct_read(struct core *core, struct shard_batch *batch)
{
	uint32_t found = batch->count, count = 0;

	assert(batch->count > 0);
	if (core->shared->worker_count == 1 && core_is_worker(core))
		shard_lookup(core->shard, batch);
	else
		found = look_up_at_owners(core, batch);
	while (count < found && use(core, &batch->keys[count], batch->items[count]))
		count++;
	return count;
}

bool direct_read_parts(const struct core *core, const struct shard_batch *batch, uint32_t i,
		       uint8_t *to)
{
	const struct large_manifest manifest = large_manifest_of(batch->items[i]);
	const struct shard *shard = owner_of(core, &batch->keys[i])->shard;

	return large_value_read(shard, shard_partition(shard, batch->keys[i].partition), &manifest,
				(struct large_range){ 0, manifest.size }, to);
}

uint32_t direct_read_count(struct core *core, const struct shard_batch *batch, uint32_t count)
{
	uint32_t misses = 0;

	if (count == 0)
		return 0;
	for (uint32_t i = 0; i < count; i++) {
		const struct item *item = batch->items[i];

		misses += !item;
		partition_traffic_add(&core->traffic[batch->keys[i].partition],
				      item ? key_walk_value_size(item) : 0);
	}
	if (unlikely(core->watching))
		request_watch_note_direct(core, batch->keys, count);
	core_count(&core->counters, COUNT_REQUESTS);
	core_count_add(&core->counters, COUNT_DIRECT_READS, count);
	core_count_add(&core->counters, COUNT_OP_GET, count);
	core_count_add(&core->counters, COUNT_STATUS_OK, count - misses);
	core_count_add(&core->counters, COUNT_STATUS_NOT_FOUND, misses);
	core_count_add(&core->counters, COUNT_GET_MISSES, misses);
	return misses;
}
