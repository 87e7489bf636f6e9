/* SPDX-License-Identifier: BSD-3-Clause */
/* Helps the handlers of operations to find the item, publish a new one, and answer.
 *
 * Thread safety: only the core's own thread runs this.
 */
#ifndef DATAPLANE_WORKER_REQUEST_EXECUTION_H
#define DATAPLANE_WORKER_REQUEST_EXECUTION_H

#include <rte_branch_prediction.h>

#include "dataplane/core/core_state.h"
#include "dataplane/core/request_reply.h"
#include "dataplane/wire/wire_opcode.h"
#include "dataplane/worker/request_room.h"
#include "dataplane/worker/worker_read_rule.h"
#include "storage/base/bytes.h"
#include "storage/large_value.h"

/* Overrides the extended metadata and the expiry of the item that a write creates. */
struct execution_extra {
	/* If this is all zero, the item gets no extended metadata. */
	struct item_xmeta xmeta;
	bool sets_expiry;
	uint64_t expires_at_ms;
};

/* Describes the operation that is being executed. A handler must read the operation before it
 * writes the reply, which may overwrite it.
 */
struct execution {
	struct core *core;
	struct request *request;
	const struct wire_request_op *op;
	/* This is the operation's index in the batch. */
	uint32_t i;
	/* This overrides the new item's metadata or expiry, for META and KEEP_TTL. Else it is NULL.
	 */
	const struct execution_extra *extra;
};

static inline bool is_live(const struct execution *e, const struct item *item)
{
	const struct core *core = e->core;

	/* Another worker's item was judged at its lookup. The replicas may lack a later flush. */
	if (unlikely(core->batch.ops[e->i].worker != core->index))
		return !item_is_expired(item, core_item_ms(core));
	return read_rule_is_live(core, core->shard, core->batch.keys.keys[e->i].partition, item);
}

/* Returns the item of the operation's key, or NULL if it is absent, expired or flushed. */
static inline struct item *peek_item(const struct execution *e)
{
	struct request_batch *batch = &e->core->batch;
	struct item *item = batch->keys.items[e->i];

	/* Only a write in this batch can have replaced or evicted the item since the lookup. */
	if (batch->has_writes && batch->ops[e->i].worker == e->core->index)
		item = shard_batch_item(e->core->shard, &batch->keys, e->i);
	return item && is_live(e, item) ? item : NULL;
}

/* Returns the item of the operation's key and marks it as used, which delays its eviction. Returns
 * NULL if it is absent, expired or flushed.
 */
static inline struct item *live_item(const struct execution *e)
{
	struct core *core = e->core;
	struct item *item = peek_item(e);

	if (!item || likely(item_is_marked_used(item)))
		return item;
	if (core->batch.ops[e->i].worker == core->index)
		read_rule_mark_used(core, core->batch.keys.keys[e->i].partition, item);
	else
		item_mark_used(item);
	return item;
}

/* Returns the item's CAS value if the operation has WIRE_BY_CAS, and else its version. */
static inline uint64_t version_for(const struct execution *e, const struct item *item)
{
	return e->op->flags & WIRE_BY_CAS ? item_xmeta(item).cas : item->version;
}

/* ---- answers ---- */

static inline uint8_t reply_flags_of(struct item_xmeta xmeta)
{
	return (xmeta.marks & XMETA_STALE ? WIRE_REPLY_STALE : 0) |
	       (xmeta.marks & XMETA_TAKEN ? WIRE_REPLY_TAKEN : 0);
}

/* Adds the item's type to the reply that begins at 'answer'. */
static inline void reply_type(uint8_t *answer, const struct item *item)
{
	if (item_is_hash(item))
		answer[WIRE_AT_REPLY_FLAGS] |= WIRE_REPLY_HASH;
}

static inline void reply(const struct execution *e, enum wire_status status, uint64_t version)
{
	request_reply_status(e->core, e->request, e->op->opcode, status, version);
}

static inline void reply_number(const struct execution *e, uint64_t number, uint64_t version)
{
	wire_put_u64(request_reply_open(e->core, e->request, e->op->opcode, WIRE_OK, version,
					sizeof(number)),
		     number);
}

/* Returns the item's client flags if the operation asks for them, else 0. */
static inline uint32_t told_client_flags(const struct execution *e, const struct item *item)
{
	return unlikely(e->op->flags & WIRE_CLIENT_FLAGS) ? item_client_flags(item) : 0;
}

/* Whether the reply has room for a value of 'size' bytes, and the item's client flags. */
static inline bool bytes_fit(const struct execution *e, const struct item *item, uint32_t size)
{
	uint32_t flags_size = told_client_flags(e, item) ? WIRE_CLIENT_FLAGS_SIZE : 0;

	return size + flags_size <= request_reply_room(e->request);
}

/* Adds a reply with the item's client flags, and returns where its value of 'size' bytes is to be
 * written.
 */
static inline uint8_t *reply_open_value(const struct execution *e, const struct item *item,
					uint32_t size, enum wire_status status, uint64_t version)
{
	uint32_t client_flags = told_client_flags(e, item);
	uint8_t *value = request_reply_open(e->core, e->request, e->op->opcode, status, version,
					    size + (client_flags ? WIRE_CLIENT_FLAGS_SIZE : 0));

	if (unlikely(client_flags)) {
		(value - WIRE_REPLY_OP_SIZE)[WIRE_AT_REPLY_FLAGS] = WIRE_REPLY_CLIENT_FLAGS;
		wire_put_u32(value + size, client_flags);
	}
	return value;
}

static inline void reply_bytes(const struct execution *e, const struct item *item, uint32_t size,
			       enum wire_status status, uint64_t version)
{
	bytes_copy(reply_open_value(e, item, size, status, version), item_value(item), size);
}

/* Answers a write that was not executed with 'status'. A RETRY means that memory is being freed, and
 * also tells how long to wait.
 */
static inline void reply_undone(const struct execution *e, enum wire_status status)
{
	if (status != WIRE_RETRY) {
		reply(e, status, 0);
		return;
	}
	e->request->writes_open--;
	core_count(&e->core->counters, COUNT_WRITES_AWAITING_MEMORY);
	request_reply_retry(e->core, e->request, e->op->opcode);
}

/* ---- new items ---- */

/* Returns the expiry that the operation asks for, in milliseconds of the item clock, or 0 for none.
 */
static inline uint64_t expiry_of(const struct execution *e)
{
	uint64_t ttl_ms = e->op->ttl_ms;

	if (ttl_ms == 0)
		return 0;
	if (unlikely(e->op->flags & (WIRE_TTL_SECONDS | WIRE_KEEP_TTL)))
		return wire_has_date(e->op) ? ttl_ms : core_item_ms(e->core) + 1000 * ttl_ms;
	return core_item_ms(e->core) + ttl_ms;
}

/* Returns whether a value of 'value_size' bytes and its client flags fit a reply of one frame. */
static inline bool is_readable(const struct execution *e, uint32_t value_size,
			       uint32_t client_flags)
{
	return value_size + (client_flags ? WIRE_CLIENT_FLAGS_SIZE : 0) <=
	       e->core->shared->item_value_size_max;
}

/* Allocates an item for the operation's key. 'body_size' is the bytes of value and extended
 * metadata. Returns NULL without memory, and core->shortage then has the status for the reply.
 */
static inline struct item *allocate_item(const struct execution *e, uint32_t value_size,
					 uint32_t body_size, struct item_attributes attributes)
{
	struct core *core = e->core;
	const struct key_ref *key = &core->batch.keys.keys[e->i];
	struct item *item = likely(!core->may_be_full)
				    ? shard_item_try(core->shard, key, body_size, attributes)
				    : NULL;

	if (likely(item))
		return item;
	return request_room_create(core, key, peek_item(e),
				   (struct item_shape){ value_size, body_size, attributes });
}

/* Returns an unpublished item for the operation's key, with 'xmeta' unless that is all zero.
 * Returns NULL without memory.
 */
static inline struct item *create_with_xmeta(const struct execution *e, uint32_t value_size,
					     struct item_attributes attributes,
					     struct item_xmeta xmeta)
{
	bool has_xmeta = xmeta.cas != 0 || xmeta.marks != 0;
	struct item *item = allocate_item(
		e, value_size, value_size + (has_xmeta ? ITEM_XMETA_SIZE : 0), attributes);

	if (item && has_xmeta)
		item_xmeta_write(item, xmeta);
	return item;
}

/* Returns an unpublished item with the value, type and client flags of 'old', or NULL without
 * memory.
 */
static inline struct item *create_like(const struct execution *e, const struct item *old,
				       uint64_t expires_at_ms, struct item_xmeta xmeta)
{
	const struct item_attributes attributes = { expires_at_ms, item_client_flags(old) };
	struct item *item;

	xmeta.marks |= item_xmeta(old).marks & XMETA_HASH;
	item = create_with_xmeta(e, item_value_size(old), attributes, xmeta);
	if (!item)
		return NULL;
	rte_memcpy(item_value_unpublished(item), item_value(old), item_value_size(old));
	/* If 'old' is a manifest, which names the parts of a large value, the copy takes them over.
	 */
	item->flags |= item_flags(old) & ITEM_MANIFEST;
	return item;
}

/* Returns an unpublished item for the operation's key, or NULL without memory. */
static inline struct item *create_item(const struct execution *e, uint32_t value_size,
				       struct item_attributes attributes)
{
	if (unlikely(e->extra)) {
		if (e->extra->sets_expiry)
			attributes.expires_at_ms = e->extra->expires_at_ms;
		return create_with_xmeta(e, value_size, attributes, e->extra->xmeta);
	}
	return allocate_item(e, value_size, value_size, attributes);
}

static inline struct item *create_manifest(const struct execution *e,
					   const struct large_manifest *manifest,
					   struct item_attributes attributes)
{
	struct item *item = create_item(e, LARGE_MANIFEST_SIZE, attributes);

	if (item) {
		large_manifest_write(item_value_unpublished(item), manifest);
		item->flags |= ITEM_MANIFEST;
	}
	return item;
}

static inline void flush_if_due(const struct execution *e)
{
	if (unlikely(shard_may_be_flushed(e->core->shard, core_item_ms(e->core))))
		shard_flush_due(e->core->shard, core_item_ms(e->core));
}

/* Stores 'item' under the operation's key, or frees it on failure, and returns the status for the
 * reply. 'item' is NULL if its allocation has failed. '*version' is set on WIRE_OK.
 */
static inline enum wire_status publish(const struct execution *e, struct item *item,
				       uint64_t *version)
{
	enum status status;

	if (!item)
		return (enum wire_status)e->core->shortage;
	flush_if_due(e);
	status = shard_put(e->core->shard, &e->core->batch.keys, e->i, item);
	if (status != STATUS_OK) {
		shard_item_discard(e->core->shard, item);
		return (enum wire_status)status;
	}
	*version = item->version;
	return WIRE_OK;
}

static inline void publish_and_reply(const struct execution *e, struct item *item)
{
	uint64_t version = 0;
	enum wire_status status = publish(e, item, &version);

	if (likely(status == WIRE_OK))
		reply(e, WIRE_OK, version);
	else
		reply_undone(e, status);
}

#endif
