/* SPDX-License-Identifier: BSD-3-Clause */
/* Allocates the items of writes, or refuses them when a store is full. Each piece of a large value
 * is judged by the size of the whole value.
 */
#include "dataplane/worker/request_room.h"

#include "dataplane/replication/replication_hooks.h"
#include "dataplane/worker/worker_key_walk.h"
#include "storage/memory/database.h"
#include "storage/shard_loan.h"

static bool is_longer(const struct item *old, uint32_t value_size)
{
	return !old || value_size > key_walk_value_size(old);
}

/* Classifies a write by whether it needs more memory than the item 'old', which may be NULL. A
 * value that grows within its block, as a counter does, needs no more.
 */
static enum item_change change_of(const struct item *old, uint32_t value_size, uint32_t block_size)
{
	if (old && block_size <= item_pool_block_size(item_size(old)))
		return ITEM_FITS;
	if (is_longer(old, value_size))
		return ITEM_GROWS;
	return item_is_manifest(old) ? ITEM_FITS : ITEM_IS_LABELED;
}

static enum status room_to_grow(struct core *core, const struct key_ref *key, bool adds_key,
				uint32_t size)
{
	enum status status = (enum status)replication_room(core, key->partition, adds_key);

	return status == STATUS_OK ? shard_loan_room(core->shard, size) : status;
}

static void end_write(struct core *core)
{
	shard_loan_allow(core->shard, ITEM_GROWS);
	core->may_be_full = shard_loan_is_open(core->shard);
}

static struct item *create(struct core *core, const struct key_ref *key, struct item_shape shape,
			   enum item_change change)
{
	struct item *item;

	shard_loan_allow(core->shard, change);
	item = shard_item_create(core->shard, key, shape.body_size, shape.attributes);
	end_write(core);
	core->shortage = item ? STATUS_OK : shard_refusal(core->shard);
	return item;
}

struct item *request_room_create(struct core *core, const struct key_ref *key,
				 const struct item *old, struct item_shape shape)
{
	uint32_t size = item_size_for(key->size, shape.body_size, shape.attributes);
	enum item_change change = change_of(old, shape.value_size, item_pool_block_size(size));
	struct item *item;

	core->shortage = change == ITEM_GROWS ? room_to_grow(core, key, !old, size) : STATUS_OK;
	item = core->shortage == STATUS_OK ? create(core, key, shape, change) : NULL;
	if (core->shortage == STATUS_NO_SPACE &&
	    database_key_is_script(key->bytes, key->size, shape.attributes.expires_at_ms != 0) &&
	    shard_loan_admit_script(core->shard)) {
		item = create(core, key, shape, ITEM_IS_SCRIPT);
		if (item)
			shard_loan_count_script(core->shard);
	}
	return item;
}

/* Checks that there is memory for 'size' bytes of a large value of 'total' bytes. After STATUS_OK
 * the caller stores them, and must call end_write().
 */
static enum status begin_parts(struct core *core, const struct key_ref *key, const struct item *old,
			       uint32_t total, uint32_t size)
{
	enum item_change change = is_longer(old, total) ? ITEM_GROWS : ITEM_FITS;
	enum status status = change == ITEM_GROWS ? room_to_grow(core, key, true, size) : STATUS_OK;

	if (status == STATUS_OK)
		shard_loan_allow(core->shard, change);
	return status;
}

enum status request_room_put_parts(struct core *core, const struct key_ref *key,
				   const struct item *old, const uint8_t *bytes, uint32_t size,
				   struct large_manifest *manifest)
{
	enum status status = begin_parts(core, key, old, size, size);

	if (status != STATUS_OK)
		return status;
	status = large_parts_put(core->shard, shard_partition(core->shard, key->partition), bytes,
				 size, manifest);
	end_write(core);
	return status;
}

enum status request_room_put_piece(struct core *core, const struct key_ref *key,
				   const struct item *old, const struct large_upload_name *name,
				   const struct large_piece *piece)
{
	const uint64_t shortages = shard_shortages(core->shard);
	enum status status = begin_parts(core, key, old, piece->total, piece->size);
	bool lacks_memory = true;

	if (status == STATUS_OK) {
		status = large_upload_put(core->shard, key, name, piece);
		end_write(core);
		/* A piece may also wait for earlier ones, or for a place among the uploads. */
		lacks_memory = shard_shortages(core->shard) != shortages;
	}
	if (status == STATUS_RETRY && lacks_memory)
		core_count(&core->counters, COUNT_WRITES_AWAITING_MEMORY);
	return status;
}
