/* SPDX-License-Identifier: BSD-3-Clause */
/* Moves a large value without the network, if this node has it or is to store it. It completes a
 * GET from this node's replica only in the version that the owner has named.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#include "dataplane/proxy/proxy_local.h"

#include "dataplane/core/core_state.h"
#include "dataplane/proxy/proxy.h"

/* Offering a value to a local worker tries this many upload numbers, because a number's cell in the
 * worker's table may be in use.
 */
#define OFFER_TRIES_MAX 4u

static const struct shard *shard_of(const struct core_shared *shared, uint32_t partition)
{
	return shared->cores[shared->worker_of[partition]]->shard;
}

/* Returns the key's item, or NULL. It looks only in partitions that this node serves or replicates.
 * Other items, such as those of an old snapshot, may have other bytes under the same version.
 */
static struct item *find_item(const struct core *core, uint32_t partition, const uint8_t *key,
			      uint32_t key_size)
{
	const struct shard *shard = shard_of(core->shared, partition);
	struct shard_batch batch;

	if (core->route->access[partition] != ROUTE_SERVED &&
	    (!partition_is_copy(shard_partition(shard, partition)) ||
	     partition_is_merging(shard_partition(shard, partition))))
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

bool proxy_local_value_find(const struct core *core, const uint8_t *key, uint32_t key_size,
			    const struct wire_descriptor *descriptor,
			    struct proxy_local_value *value)
{
	const uint32_t partition = core_partition_of(core->shared, key, key_size);
	const struct shard *shard = shard_of(core->shared, partition);
	struct item *item = find_item(core, partition, key, key_size);
	uint32_t size = 0;

	if (!item || item->version != descriptor->version)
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
	return size == descriptor->size;
}

void proxy_local_value_copy(const struct proxy_local_value *value, uint32_t offset, uint8_t *bytes)
{
	size_t at = 0;

	for (uint32_t i = 0; i < value->count; i++) {
		const struct iovec piece = proxy_local_value_piece(value, i);

		if (at + piece.iov_len > offset)
			memcpy(bytes + at, piece.iov_base, piece.iov_len);
		at += piece.iov_len;
	}
}

bool proxy_fill_local(const struct proxy *proxy, struct proxy_request *request)
{
	struct wire_reply_op *reply = &request->reply;
	struct proxy_datagram *datagram = request->datagram;
	const struct wire_descriptor descriptor = proxy_request_descriptor(request);
	const uint32_t size =
		descriptor.size + (descriptor.client_flags ? WIRE_CLIENT_FLAGS_SIZE : 0);
	const uint32_t at = (uint32_t)datagram->size + datagram->local_size;
	struct wire_request_op op;
	struct proxy_local_value local;

	if (is_control(proxy) || descriptor.version == 0 || at + size > proxy->datagram_size)
		return false;
	op = proxy_operation_of(request);
	if (op.opcode != WIRE_GET ||
	    !proxy_local_value_find(proxy->world.shared->cores[proxy->world.index], op.key,
				    op.key_size, &descriptor, &local))
		return false;
	proxy_local_value_copy(&local, 0, datagram->bytes + at);
	if (descriptor.client_flags) {
		wire_put_u32(datagram->bytes + at + descriptor.size, descriptor.client_flags);
		reply->flags |= WIRE_REPLY_CLIENT_FLAGS;
	}
	datagram->local_size = (uint16_t)(datagram->local_size + size);
	reply->status = WIRE_OK;
	reply->value = datagram->bytes + at;
	reply->value_size = size;
	return true;
}

struct value_offer *proxy_offer(const struct proxy *proxy, struct proxy_token *token,
				const struct wire_request_op *write, uint32_t size)
{
	const struct core_shared *shared = proxy->world.shared;
	const uint32_t partition = core_partition_of(shared, write->key, write->key_size);
	struct value_offer *offer = NULL;

	if (size > LARGE_PUT_SIZE_MAX || !route_is_own(route_of(proxy), partition))
		return NULL;
	for (uint32_t i = 0; i < OFFER_TRIES_MAX && !offer; i++)
		offer = value_offer_make(shared->cores[shared->worker_of[partition]]->offers,
					 token->token ^ proxy->wraps, ++token->upload, write->value,
					 size);
	return offer;
}
