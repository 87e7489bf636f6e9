/* SPDX-License-Identifier: BSD-3-Clause */
/* From writes of a partition to records of a lane. */
#include "dataplane/replication/copy_stream.h"

#include <string.h>

#include "storage/large_value.h"
#include "storage/slot_walk.h"

/* The walk leaves so much of the lane to writes. */
#define WALK_ROOM_SHARE 2u
/* It does not fill the other node's queue either: others ask that node, too. Nor the lane, where writes would wait behind it. */
#define WALK_UNDERWAY_MAX 8u

static struct copy_stream *stream_of(struct partition_listener *listener)
{
	return (struct copy_stream *)(void *)listener;
}

static void put(struct copy_stream *stream, const struct wire_copy_record *record)
{
	if (!stream->is_broken && !copy_lane_put(stream->lane, stream->name, record, *stream->turn))
		stream->is_broken = true;
}

static void put_item(struct copy_stream *stream, const struct item *item)
{
	const struct wire_copy_record record = {
		.kind = item_is_stamped(item) ? WIRE_COPY_PUT_STAMPED : WIRE_COPY_PUT,
		.flags = item_flags(item) & ITEM_LARGE,
		.marks = item_flags(item) & ITEM_MARKS,
		.key_size = item->key_size,
		.value_size = (uint16_t)item_body_size(item),
		.client_flags = item_client_flags(item),
		.version = item->version,
		.expires_at_ms = item_expires_at_ms(item),
		.key = item_key(item),
		.value = item_value(item),
	};

	put(stream, &record);
}

/* ---- what the partition tells ---- */

/* The walk comes to it yet. */
static bool is_ahead(const struct copy_stream *stream, const struct item *item)
{
	return item->slot >= stream->scan.next && item->slot < stream->scan.end;
}

/* The copy has the value of 'old', and 'item' has the same. */
static bool keeps_value(const struct copy_stream *stream, const struct item *item,
			const struct item *old)
{
	return old && !(item_flags(old) & ITEM_TOMBSTONE) &&
	       old->version > partition_flushed(stream->partition) &&
	       item_value_size(old) == item_value_size(item) &&
	       (item_flags(old) & ITEM_LARGE) == (item_flags(item) & ITEM_LARGE) &&
	       memcmp(item_value(old), item_value(item), item_value_size(item)) == 0;
}

static void put_touch(struct copy_stream *stream, const struct item *item)
{
	const struct wire_copy_record record = {
		.kind = WIRE_COPY_TOUCH,
		.flags = item_flags(item) & ITEM_LARGE,
		.marks = item_flags(item) & ITEM_MARKS,
		.key_size = item->key_size,
		.client_flags = item_client_flags(item),
		.version = item->version,
		.expires_at_ms = item_expires_at_ms(item),
		.key = item_key(item),
		.value = item_value(item) + item_value_size(item),
		.value_size = item_is_stamped(item) ? ITEM_STAMP_SIZE : 0,
	};

	put(stream, &record);
}

static void put_parts(struct copy_stream *stream, uint64_t id, uint32_t count, uint64_t version)
{
	uint8_t value[WIRE_COPY_PARTS_SIZE];
	const struct wire_copy_record record = { .kind = WIRE_COPY_PARTS,
						 .version = version,
						 .value = value,
						 .value_size = sizeof(value) };

	wire_put_u64(value, id);
	wire_put_u32(value + 8, count);
	put(stream, &record);
}

/* 'old' was removed or replaced by the write 'version', and its parts go with it: the copy does that by itself, unless it has parts, but not yet 'old'. */
static void put_orphans(struct copy_stream *stream, const struct item *old, uint64_t version)
{
	struct large_manifest manifest;

	if (!old || !item_is_manifest(old) || !is_ahead(stream, old))
		return;
	manifest = large_manifest_of(old);
	put_parts(stream, manifest.id, large_part_count(&manifest), version);
}

static bool has_same_parts(const struct item *item, const struct item *old)
{
	return old && item_is_manifest(old) && item_is_manifest(item) &&
	       large_manifest_of(old).id == large_manifest_of(item).id;
}

static void put_write(struct copy_stream *stream, const struct item *item, const struct item *old)
{
	if (!has_same_parts(item, old))
		put_orphans(stream, old, item->version);
	if (is_ahead(stream, item))
		return;
	if (keeps_value(stream, item, old))
		put_touch(stream, item);
	else
		put_item(stream, item);
}

static void put_removal(struct copy_stream *stream, const struct item *item, uint64_t version)
{
	const struct wire_copy_record record = {
		.kind = WIRE_COPY_REMOVE,
		.flags = item_flags(item) & ITEM_PART,
		.key_size = item->key_size,
		.version = version,
		.key = item_key(item),
	};

	stream->removed = version;
	put_orphans(stream, item, version);
	if (!is_ahead(stream, item))
		put(stream, &record);
}

static void put_flush(struct copy_stream *stream, uint64_t version, uint64_t at_ms)
{
	const struct wire_copy_record record = { .kind = WIRE_COPY_FLUSH,
						 .version = version,
						 .expires_at_ms = at_ms };

	stream->removed = version;
	put(stream, &record);
}

static void on_put(struct partition_listener *listener, const struct item *item,
		   const struct item *old)
{
	for (struct copy_stream *stream = stream_of(listener); stream; stream = stream->next)
		put_write(stream, item, old);
}

static void on_removed(struct partition_listener *listener, const struct item *item,
		       uint64_t version)
{
	for (struct copy_stream *stream = stream_of(listener); stream; stream = stream->next)
		put_removal(stream, item, version);
}

static void on_flushed(struct partition_listener *listener, uint64_t version, uint64_t at_ms)
{
	for (struct copy_stream *stream = stream_of(listener); stream; stream = stream->next)
		put_flush(stream, version, at_ms);
}

static void on_parts_removed(struct partition_listener *listener, uint64_t id, uint32_t count,
			     uint64_t version)
{
	for (struct copy_stream *stream = stream_of(listener); stream; stream = stream->next)
		put_parts(stream, id, count, version);
}

static bool has_room(const struct copy_stream *stream)
{
	return copy_lane_room(stream->lane) >= copy_lane_room_max(stream->lane) / WALK_ROOM_SHARE;
}

static bool have_all_room(const struct partition_listener *listener)
{
	const struct copy_stream *stream = (const struct copy_stream *)(const void *)listener;

	while (stream && has_room(stream))
		stream = stream->next;
	return !stream;
}

/* Like the walk, it leaves room for writes. */
static bool on_used(struct partition_listener *listener, const struct item *item)
{
	const struct wire_copy_record record = { .kind = WIRE_COPY_USE,
						 .key_size = item->key_size,
						 .key = item_key(item) };
	bool is_told = true;

	for (struct copy_stream *stream = stream_of(listener); stream; stream = stream->next) {
		if (!copy_lane_wants_use(stream->lane) || is_ahead(stream, item))
			continue;
		if (has_room(stream))
			put(stream, &record);
		else
			is_told = false;
	}
	return is_told;
}

/* ---- life ---- */

void copy_stream_resume(struct copy_stream *stream, struct partition *partition,
			struct copy_lane *lane, struct copy_name name, const uint64_t *turn)
{
	*stream = (struct copy_stream){
		.listener = { on_put, on_removed, on_flushed, on_parts_removed, on_used,
			      have_all_room },
		.partition = partition,
		.lane = lane,
		.turn = turn,
		.name = name,
		.removed = partition_version(partition),
	};
	stream->next = stream_of(partition_listen(partition, &stream->listener));
}

void copy_stream_open(struct copy_stream *stream, struct partition *partition,
		      struct copy_lane *lane, struct copy_name name, const uint64_t *turn)
{
	uint64_t flush_at_ms = partition_flush_at_ms(partition);

	copy_stream_resume(stream, partition, lane, name, turn);
	partition_scan_open(partition, &stream->scan);
	if (flush_at_ms != 0)
		put_flush(stream, partition_version(partition), flush_at_ms);
}

void copy_stream_close(struct copy_stream *stream)
{
	struct copy_stream *first, **link = &first;

	if (!stream->partition)
		return;
	first = stream_of(partition_listen(stream->partition, NULL));
	while (*link != stream)
		link = &(*link)->next;
	*link = stream->next;
	partition_listen(stream->partition, first ? &first->listener : NULL);
	stream->partition = NULL;
}

/* ---- the walk ---- */

static bool is_there(const struct copy_stream *stream, const struct item *item)
{
	return !(item_flags(item) & ITEM_TOMBSTONE) &&
	       item->version > partition_flushed(stream->partition);
}

/* Items that are sure to find room, however large they are. */
static uint32_t item_max(const struct copy_stream *stream)
{
	uint32_t count = copy_lane_room(stream->lane) / (2 * VALUE_SIZE_MAX);

	return count < SLOT_WALK_ITEMS ? count : SLOT_WALK_ITEMS;
}

static void walk_some(struct copy_stream *stream, uint32_t slot_max)
{
	const struct item *items[SLOT_WALK_ITEMS];
	uint32_t count = partition_scan_next(stream->partition, &stream->scan, slot_max, items,
					     item_max(stream));

	for (uint32_t i = 0; i < count; i++)
		__builtin_prefetch(items[i]);
	for (uint32_t i = 0; i < count; i++) {
		if (!is_there(stream, items[i]))
			continue;
		put_item(stream, items[i]);
		stream->items_sent++;
		stream->bytes_sent += items[i]->key_size + item_value_size(items[i]);
	}
}

bool copy_stream_may_walk(const struct copy_stream *stream)
{
	return has_room(stream) && !copy_lane_is_backed_up(stream->lane) &&
	       copy_lane_stats(stream->lane)->underway < WALK_UNDERWAY_MAX;
}

bool copy_stream_walk(struct copy_stream *stream, uint32_t slot_max)
{
	uint32_t first = stream->scan.next;

	while (!partition_scan_is_done(&stream->scan) && stream->scan.next - first < slot_max &&
	       copy_stream_may_walk(stream))
		walk_some(stream, slot_max - (stream->scan.next - first));
	if (!partition_scan_is_done(&stream->scan))
		return false;
	copy_stream_check(stream);
	return true;
}

bool copy_stream_is_whole(const struct copy_stream *stream)
{
	return partition_scan_is_done(&stream->scan);
}

void copy_stream_tell(struct copy_stream *stream, const struct wire_copy_record *record)
{
	put(stream, record);
}

void copy_stream_check(struct copy_stream *stream)
{
	uint8_t value[WIRE_COPY_CHECK_SIZE];
	const struct wire_copy_record record = { .kind = WIRE_COPY_CHECK,
						 .version = partition_version(stream->partition),
						 .value = value,
						 .value_size = sizeof(value) };
	struct partition_stats stats;

	partition_stats(stream->partition, &stats);
	wire_put_u64(value, stats.items);
	wire_put_u64(value + 8, stats.digest);
	put(stream, &record);
}
