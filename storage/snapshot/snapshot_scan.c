/* SPDX-License-Identifier: BSD-3-Clause */
/* Slots in order; large values by their keys. */
#include "storage/snapshot/snapshot_scan.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "storage/large_value.h"
#include "storage/partition_databases.h"
#include "storage/shard_state.h"

/* Slots passed by one call that finds few items. */
#define SLOTS_MAX 16384u
/* The items of so many slots are prefetched together, each up to so many bytes. The CPU fetches the
 * rest of a longer item by itself.
 */
#define PREFETCHED_SLOTS 32u
#define PREFETCHED_BYTES 256u
/* An attempt fails only if the value is replaced while its parts are looked up. Each part takes its writer a lookup, too, and a copy of 8 KB. */
#define ATTEMPTS_MAX 1000u

void snapshot_scan_open(struct snapshot_scan *scan, const struct shard *shard,
			const struct partition *partition, struct reader *reader)
{
	*scan = (struct snapshot_scan){ .shard = shard,
					.partition = partition,
					.reader = reader,
					.begun_version = partition_version(partition) };
	partition_scan_open(partition, &scan->slots);
}

/* The owner may set other flags of the item meanwhile. */
static bool is_large(const struct item *item)
{
	return item_flags(item) & ITEM_MANIFEST;
}

/* Of extended metadata, a snapshot keeps only the mark of a hash. An item that is stale or vacant
 * would come back as a good one.
 */
static bool is_wanted(const struct item *item, const struct partition *partition, uint64_t now_ms)
{
	uint8_t flags = item_flags(item);

	return !(flags & (ITEM_TOMBSTONE | ITEM_PART)) &&
	       item->version > partition_flushed(partition) && !partition_hides(partition, item) &&
	       !item_is_expired(item, now_ms) &&
	       !(item_xmeta(item).marks & (XMETA_STALE | XMETA_VACANT));
}

static struct snapshot_record record_of(const struct item *item)
{
	return (struct snapshot_record){
		.version = item->version,
		.expires_at_ms = item_expires_at_ms(item),
		.client_flags = item_client_flags(item),
		.value_size = item_value_size(item),
		.key = item_key(item),
		.key_size = item->key_size,
		.is_hash = item_is_hash(item),
	};
}

size_t snapshot_scan_write_small(uint8_t *bytes, const struct item *item)
{
	const struct snapshot_record record = record_of(item);

	memcpy(snapshot_record_write(bytes, &record), item_value(item), record.value_size);
	return snapshot_record_size(&record);
}

/* Fetches the items of the next slots from memory side by side. An item's size is known only when
 * its first bytes have come, so the rest follows in a second pass.
 */
static void prefetch_group(struct snapshot_scan *scan)
{
	const struct item *items[PREFETCHED_SLOTS];
	struct partition_scan slots = scan->slots;
	const uint32_t count = partition_scan_next(scan->partition, &slots, PREFETCHED_SLOTS, items,
						   PREFETCHED_SLOTS);

	for (uint32_t i = 0; i < count; i++)
		item_prefetch(items[i]);
	for (uint32_t i = 0; i < count; i++) {
		const uint32_t size = MIN(item_size(items[i]), PREFETCHED_BYTES);

		for (uint32_t at = 64; at < size; at += 64)
			__builtin_prefetch((const uint8_t *)items[i] + MIN(at + 63, size - 1));
	}
	scan->prefetched_end = slots.next;
}

/* Returns the size of the record that it has written for the next slot, or 0. */
static size_t scan_slot(struct snapshot_scan *scan, uint64_t now_ms, uint8_t *bytes)
{
	const struct item *item;

	if (partition_scan_next(scan->partition, &scan->slots, 1, &item, 1) == 0 ||
	    !is_wanted(item, scan->partition, now_ms))
		return 0;
	if (!is_large(item))
		return snapshot_scan_write_small(bytes, item);
	scan->has_large = true;
	scan->large.size = item->key_size;
	memcpy(scan->large.bytes, item_key(item), item->key_size);
	return 0;
}

size_t snapshot_scan_next(struct snapshot_scan *scan, uint64_t now_ms, uint8_t *bytes, size_t room,
			  uint32_t *count)
{
	uint32_t first = scan->slots.next, written = 0;
	size_t size = 0;

	reader_online(scan->reader);
	while (!partition_scan_is_done(&scan->slots) && !scan->has_large &&
	       scan->slots.next - first < SLOTS_MAX && room - size >= SNAPSHOT_SMALL_SIZE_MAX) {
		size_t record_size;

		if (scan->slots.next >= scan->prefetched_end)
			prefetch_group(scan);
		record_size = scan_slot(scan, now_ms, bytes + size);
		size += record_size;
		written += record_size > 0;
	}
	reader_offline(scan->reader);
	scan->items += written;
	*count += written;
	return size;
}

/* ---- large values ---- */

static const struct item *find(const struct snapshot_scan *scan, const struct snapshot_key *key)
{
	struct shard_batch batch = { .count = 1 };

	batch.keys[0] = (struct key_ref){
		.digest = key_digest(scan->shard->secret, key->bytes, key->size),
		.bytes = key->bytes,
		.size = key->size,
		.partition = (uint16_t)partition_number(scan->partition),
	};
	shard_lookup(scan->shard, &batch);
	return batch.items[0];
}

/* The parts are found first, which is quick; then they stay while they are copied, whatever is written. False: one is gone. */
static bool read_value(const struct snapshot_scan *scan, const struct item *item, uint8_t *value)
{
	struct item *parts[LARGE_PARTS_MAX];
	struct large_manifest manifest;
	struct large_range all = { 0 };

	if (!is_large(item)) {
		memcpy(value, item_value(item), item_value_size(item));
		return true;
	}
	manifest = large_manifest_of(item);
	all.size = manifest.size;
	if (large_part_count(&manifest) > LARGE_PARTS_MAX) /* laid out by another release */
		return large_value_read(scan->shard, scan->partition, &manifest, all, value);
	return large_parts_find(scan->shard, scan->partition, &manifest, parts) &&
	       large_parts_copy(&manifest, parts, all, value);
}

/* What the key has now. 0: nothing; -EAGAIN: it was replaced meanwhile; -ENODATA: it lacks a part. */
static int64_t write_present(const struct snapshot_scan *scan, const struct snapshot_key *key,
			     uint64_t now_ms, size_t offset, struct snapshot_buffer *buffer)
{
	const struct item *item = find(scan, key);
	struct snapshot_record record;
	size_t size;

	if (!item || !is_wanted(item, scan->partition, now_ms))
		return 0;
	record = record_of(item);
	if (is_large(item)) {
		const struct large_manifest manifest = large_manifest_of(item);

		record.value_size = manifest.size;
		record.parts_id = manifest.id != item->version ? manifest.id : 0;
	}
	size = snapshot_record_size(&record);
	if (!snapshot_buffer_hold(buffer, offset + size + 8))
		return -ENOMEM;
	if (read_value(scan, item, snapshot_record_write(buffer->bytes + offset, &record)))
		return (int64_t)size;
	/* a write replaces the manifest before it removes the parts, and a flush is announced before its sweep */
	__atomic_thread_fence(__ATOMIC_ACQUIRE);
	return find(scan, key) == item && is_wanted(item, scan->partition, now_ms) ? -ENODATA
										   : -EAGAIN;
}

int64_t snapshot_scan_large(struct snapshot_scan *scan, uint64_t now_ms, size_t offset,
			    struct snapshot_buffer *buffer)
{
	int64_t size = -EAGAIN;

	scan->has_large = false;
	for (uint32_t i = 0; i < ATTEMPTS_MAX && size == -EAGAIN; i++) {
		reader_online(scan->reader);
		size = write_present(scan, &scan->large, now_ms, offset, buffer);
		reader_offline(scan->reader);
	}
	if (size == -ENODATA) {
		scan->missed++;
		return 0;
	}
	scan->items += size > 0;
	return size;
}
