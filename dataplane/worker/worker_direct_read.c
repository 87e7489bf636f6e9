/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads and counts the items that may be told at once, as a reader under RCU. */
#include "dataplane/worker/worker_direct_read.h"

#include "dataplane/worker/request_watch.h"
#include "dataplane/worker/worker_read_rule.h"

/* Returns whether the key may be answered with this item, which then counts as used. */
static bool use(struct core *core, const struct key_ref *key, struct item *item)
{
	if (item && (item_has_xmeta(item) || key_walk_value_size(item) > DIRECT_READ_SIZE_MAX))
		return false;
	if (!read_rule_may_tell(core, key->partition, item))
		return false;
	if (!item || likely(item_is_marked_used(item)))
		return true;
	if (read_rule_worker(core, key->partition) == core)
		read_rule_mark_used(core, key->partition, item);
	else
		item_mark_used(item);
	return true;
}

uint32_t direct_read(struct core *core, struct shard_batch *batch)
{
	uint64_t flushing = 0;
	uint32_t count = 0;

	assert(batch->count > 0);
	if (core->shared->worker_count == 1 && core_is_worker(core))
		shard_lookup(core->shard, batch);
	else
		flushing = read_rule_look_up(core, batch);
	while (count < batch->count && !(flushing >> count & 1) &&
	       use(core, &batch->keys[count], batch->items[count]))
		count++;
	return count;
}

bool direct_read_parts(const struct core *core, const struct shard_batch *batch, uint32_t i,
		       uint8_t *to)
{
	const struct large_manifest manifest = large_manifest_of(batch->items[i]);
	const struct shard *shard = read_rule_worker(core, batch->keys[i].partition)->shard;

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
