/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks a value up in the shard of any worker, as a reader under RCU. */
#include "dataplane/own_client/core_client.h"

#include "dataplane/core/core_state.h"
#include "dataplane/wire/wire_partition.h"

static const struct shard *shard_of(const struct core_shared *shared, uint32_t partition)
{
	return shared->cores[shared->worker_of[partition]]->shard;
}

/* Items that are neither served nor a copy, such as those of an old snapshot, may have their versions from another history. */
static struct item *find_item(const struct core *core, uint32_t partition, const uint8_t *key,
			      uint32_t key_size)
{
	const struct shard *shard = shard_of(core->shared, partition);
	struct shard_batch batch;

	if (core->route->access[partition] != ROUTE_SERVED &&
	    !partition_is_copy(shard_partition(shard, partition)))
		return NULL;
	batch.count = 1;
	batch.keys[0] =
		(struct key_ref){ .digest = key_digest(&core->shared->key_secret, key, key_size),
				  .bytes = key,
				  .size = (uint16_t)key_size,
				  .partition = (uint16_t)partition };
	shard_lookup(shard, &batch);
	return batch.items[0];
}

bool near_value_find(const struct core *core, const uint8_t *key, uint32_t key_size,
		     const struct wire_outline *outline, struct near_value *value)
{
	const uint32_t partition = core_partition_of(core->shared, key, key_size);
	const struct shard *shard = shard_of(core->shared, partition);
	struct item *item = find_item(core, partition, key, key_size);
	uint32_t size = 0;

	if (!item || item->version != outline->version)
		return false;
	value->count = 1;
	value->items[0] = item;
	if (item_is_manifest(item)) {
		const struct large_manifest manifest = large_manifest_of(item);

		value->count = large_part_count(&manifest);
		if (value->count > LARGE_PARTS_MAX ||
		    !large_parts_find(shard, shard_partition(shard, partition), &manifest,
				      value->items))
			return false;
	}
	for (uint32_t i = 0; i < value->count; i++)
		size += item_value_size(value->items[i]);
	return size == outline->size;
}

void near_value_copy(const struct near_value *value, uint32_t offset, uint8_t *bytes)
{
	size_t at = 0;

	for (uint32_t i = 0; i < value->count; i++) {
		const struct iovec piece = near_value_piece(value, i);

		if (at + piece.iov_len > offset)
			memcpy(bytes + at, piece.iov_base, piece.iov_len);
		at += piece.iov_len;
	}
}
