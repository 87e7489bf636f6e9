/* SPDX-License-Identifier: BSD-3-Clause */
/* A shard's part in migrations: records of other nodes are applied, partitions that are handed over are dropped. */
#include <assert.h>
#include <string.h>

#include "storage/shard_state.h"
#include "storage/version.h"

/* When a tombstone expired: long ago for every core's clock, and not so long that the sweep, which
 * knows minutes modulo 2^16, takes it for one that is yet to expire.
 */
#define TOMBSTONE_AGE_MS (UINT64_C(3600) * 1000)

static uint64_t tombstone_expiry(const struct shard *shard)
{
	return shard->now_ms > TOMBSTONE_AGE_MS ? shard->now_ms - TOMBSTONE_AGE_MS : 1;
}

struct item *shard_item_of_record(struct shard *shard, const struct key_ref *key,
				  const struct record *record)
{
	struct item_attributes attributes = { .expires_at_ms = record->expires_at_ms,
					      .client_flags = record->client_flags };
	struct item *item;

	if (record->is_tombstone)
		attributes.expires_at_ms = tombstone_expiry(shard);
	item = shard_item_create(shard, key, record->value_size, attributes);
	if (!item)
		return NULL;
	if (record->value_size > 0)
		memcpy(item_value_unpublished(item), record->value, record->value_size);
	item->version = record->version;
	/* a part is marked until its manifest claims it: see large_check.h */
	item->flags |= record->large | (record->large & ITEM_PART ? ITEM_VISITED : record->marks);
	if (record->is_stamped)
		item->flags |= ITEM_STAMPED;
	if (record->is_tombstone)
		item->flags |= ITEM_TOMBSTONE;
	return item;
}

/* False: all keys of the batch differ, as those of a scan do. Then no insert has to compare its key with all the others. */
static bool may_repeat_a_key(const struct shard_batch *batch)
{
	bool is_repeated = false;

	for (uint32_t i = 1; i < batch->count; i++) {
		for (uint32_t j = 0; j < i; j++)
			is_repeated |= batch->keys[i].digest.low == batch->keys[j].digest.low;
	}
	return is_repeated;
}

enum status shard_merge(struct shard *shard, struct shard_batch *batch, uint32_t i,
			const struct record *record, bool may_repeat)
{
	struct partition *partition = shard->by_number[batch->keys[i].partition];
	struct item *old = shard_batch_item(shard, batch, i);
	enum status status = STATUS_OK;
	struct item *item;

	if (old && !version_is_newer(record->version, old->version))
		return STATUS_OK;
	item = shard_item_of_record(shard, &batch->keys[i], record);
	if (!item)
		return shard_refusal(shard);
	if (old)
		shard_replace_item(shard, partition, batch, i, item, old);
	else
		status = shard_insert_item(shard, partition, &batch->keys[i], item);
	if (status != STATUS_OK) {
		shard_item_discard(shard, item);
		return status;
	}
	partition_note_version(partition, record->version);
	if (old || !may_repeat)
		batch->items[i] = item;
	else
		shard_note_inserted(batch, i, item);
	return STATUS_OK;
}

uint32_t shard_apply(struct shard *shard, struct partition *partition, const struct record *records,
		     uint32_t count, enum status *status)
{
	struct shard_batch batch; /* not cleared: that would cost as much as a record */
	uint32_t applied = 0;
	bool may_repeat;

	assert(count <= SHARD_BATCH_MAX && partition_is_importing(partition));
	shard_note_arrival(shard);
	batch.count = count;
	for (uint32_t i = 0; i < count; i++)
		batch.keys[i] = shard_key_of_record(shard, partition, &records[i]);
	may_repeat = may_repeat_a_key(&batch);
	for (uint32_t step = 0; step < shard_lookup_steps(count); step++)
		shard_lookup_step(shard, &batch, step, true);
	*status = STATUS_OK;
	while (applied < count && *status == STATUS_OK) {
		/* the source may have read it just before it was flushed */
		if (version_is_newer(records[applied].version, partition_flushed(partition)))
			*status =
				shard_merge(shard, &batch, applied, &records[applied], may_repeat);
		applied += *status == STATUS_OK;
	}
	return applied;
}

/* A step that waited for memory at each of its stages would take five microseconds. So each step fetches one stage for each of the next ones:
 *
 *      this step    next                        second    third
 *      is done      entries, or other buckets   buckets   records and keys, or items
 */
static void fetch_index(const struct shard *shard, const struct key_digest *digests, uint32_t count,
			uint32_t step)
{
	uint32_t next = count < step ? count : step;

	index_prefetch_buckets(shard->index, digests + next, count - next);
	index_prefetch(shard->index, digests, next);
}

void shard_apply_ahead(const struct shard *shard, const struct partition *partition,
		       const struct record *records, uint32_t count, uint32_t step)
{
	struct key_digest digests[2 * SHARD_BATCH_MAX];
	uint32_t known = 0;

	assert(step <= SHARD_BATCH_MAX);
	for (uint32_t i = 5 * step; i < 6 * step && i < count; i++)
		__builtin_prefetch(&records[i].is_flush);
	for (uint32_t i = 3 * step; i < 4 * step && i < count; i++) {
		__builtin_prefetch(records[i].key);
		__builtin_prefetch(records[i].key + 64);
		__builtin_prefetch(records[i].key + 128);
	}
	for (uint32_t i = step; i < 3 * step && i < count; i++)
		digests[known++] = shard_key_of_record(shard, partition, &records[i]).digest;
	fetch_index(shard, digests, known, step);
}

void shard_check_import(struct shard *shard, struct partition *partition)
{
	large_check_begin(shard, partition);
	if (shard->policy == EVICTION_ON)
		eviction_note_owned(&shard->clock, partition, shard->now_ms);
}

void shard_note_arrival(struct shard *shard)
{
	if (shard->policy == EVICTION_ON)
		eviction_note_arrival(&shard->clock, shard->now_ms);
}

/* Drops the items up to 'version' in the next slots, 'slot_max' at most. */
static void drop_slots(struct shard *shard, struct partition *partition,
		       struct partition_scan *scan, uint32_t slot_max, uint64_t version)
{
	const struct item *items[SHARD_BATCH_MAX];
	struct key_digest digests[SHARD_BATCH_MAX];

	for (uint32_t start = scan->next;
	     scan->next - start < slot_max && !partition_scan_is_done(scan);) {
		uint32_t left = slot_max - (scan->next - start);
		uint32_t count = partition_scan_next(partition, scan, left, items, SHARD_BATCH_MAX);

		for (uint32_t i = 0; i < count; i++)
			__builtin_prefetch(items[i], 1);
		for (uint32_t i = 0; i < count; i++)
			digests[i] = shard_digest_of(shard, items[i]);
		index_prefetch(shard->index, digests, count);
		for (uint32_t i = 0; i < count; i++) {
			struct item *item = (struct item *)items[i]; /* the owner may write it */

			if (item->version <= version)
				shard_unpublish(shard, partition, item, digests[i], 0);
		}
	}
}

bool shard_apply_flush(struct shard *shard, struct partition *partition,
		       const struct record *record, uint32_t slot_max)
{
	struct partition_scan scan;

	assert(record->is_flush && partition_is_importing(partition));
	partition_drop_open(partition, &scan);
	if (record->expires_at_ms == 0)
		drop_slots(shard, partition, &scan, slot_max, record->version);
	else
		scan.next = scan.end;
	if (!partition_flush_import(partition, &scan, record->version, record->expires_at_ms))
		return false;
	shard_note_flush(shard, partition);
	return true;
}

/* For the steps behind 'scan', each of 'step' slots: see fetch_index(). */
static void drop_ahead(const struct shard *shard, const struct partition *partition,
		       struct partition_scan scan, uint32_t step)
{
	const struct item *items[2 * SHARD_STEP_KEYS];
	struct key_digest digests[2 * SHARD_STEP_KEYS];
	uint32_t count = partition_scan_next(partition, &scan, 2 * step, items, 2 * step);

	for (uint32_t i = 0; i < count; i++)
		digests[i] = shard_digest_of(shard, items[i]);
	fetch_index(shard, digests, count, step);
	count = partition_scan_next(partition, &scan, step, items, step);
	for (uint32_t i = 0; i < count; i++) {
		__builtin_prefetch(items[i], 1);
		__builtin_prefetch((const uint8_t *)items[i] + 32, 1);
	}
}

bool shard_drop_slice(struct shard *shard, struct partition *partition, uint32_t slot_max)
{
	struct partition_scan scan;

	partition_drop_open(partition, &scan);
	drop_slots(shard, partition, &scan, slot_max, UINT64_MAX);
	if (slot_max <= SHARD_STEP_KEYS)
		drop_ahead(shard, partition, scan, slot_max);
	return partition_drop_close(partition, &scan);
}
