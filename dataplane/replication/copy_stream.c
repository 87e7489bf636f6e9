/* SPDX-License-Identifier: BSD-3-Clause */
/* From writes of a partition to records of a lane. */
#include "dataplane/replication/copy_stream.h"

#include <rte_common.h>
#include <stddef.h>
#include <string.h>

#include "storage/partition_databases.h"

/* A copy that no reply waits for leaves this share of a lane to the others. */
#define NEEDED_SHARE 4u

static struct copy_stream *stream_of(struct partition_listener *listener)
{
	return (struct copy_stream *)(void *)listener;
}

static inline void put(struct copy_stream *stream, const struct wire_copy_record *record)
{
	struct copy_lane *lane = stream->lane;

	if (!stream->is_needed)
		stream->is_broken =
			stream->is_broken || copy_lane_is_cramped(lane, NEEDED_SHARE) ||
			!copy_lane_put_backlog(lane, stream->name, record, *stream->turn);
	else if (!stream->is_broken && !copy_lane_put(lane, stream->name, record, *stream->turn))
		stream->is_broken = true;
}

static inline void put_record(struct copy_stream *stream, enum wire_copy_kind kind,
			      const struct record *record)
{
	put(stream, &(struct wire_copy_record){ .kind = (uint8_t)kind,
						.flags = record->large,
						.marks = record->marks,
						.key_size = record->key_size,
						.value_size = record->value_size,
						.client_flags = record->client_flags,
						.version = record->version,
						.expires_at_ms = record->expires_at_ms,
						.key = record->key,
						.value = record->value });
}

static enum wire_copy_kind kind_of(const struct record *record)
{
	if (record->is_tombstone)
		return WIRE_COPY_REMOVE;
	return record->is_stamped ? WIRE_COPY_PUT_STAMPED : WIRE_COPY_PUT;
}

static void put_item(struct copy_stream *stream, const struct item *item)
{
	const struct record record = record_of_item(item);

	put_record(stream, kind_of(&record), &record);
}

/* ---- what the partition tells ---- */

/* The copy has the value of 'old', and 'item' has the same. */
static bool keeps_value(const struct copy_stream *stream, const struct item *item,
			const struct item *old)
{
	return old && !(item_flags(old) & ITEM_TOMBSTONE) &&
	       item_value_size(old) == item_value_size(item) &&
	       (item_flags(old) & ITEM_LARGE) == (item_flags(item) & ITEM_LARGE) &&
	       memcmp(item_value(old), item_value(item), item_value_size(item)) == 0 &&
	       old->version > partition_flushed(stream->partition);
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

/* Whether the item is neither large nor stamped, and has another value than 'old'. That is so for most writes. */
static bool is_plain_and_new(const struct item *item, const struct item *old)
{
	const uint32_t size = item_body_size(item);

	if ((item_flags(item) & (ITEM_LARGE | ITEM_STAMPED)) || (old && item_is_stamped(old)))
		return false;
	return !old || item_body_size(old) != size ||
	       (size >= 8 && memcmp(item_value(old), item_value(item), 8) != 0) ||
	       memcmp(item_value(old), item_value(item), size) != 0;
}

static __rte_noinline void put_write(struct copy_stream *stream, const struct item *item,
				     const struct item *old)
{
	/* This is the owner's thread, so it may mark the part as lent. */
	if ((item_flags(item) & ITEM_PART) && stream->is_needed && !stream->is_broken &&
	    copy_lane_put_part(stream->lane, stream->name, (struct item *)item, *stream->turn))
		return;
	if (keeps_value(stream, item, old))
		put_touch(stream, item);
	else
		put_item(stream, item);
}

static void put_removal(struct copy_stream *stream, const struct item *item, uint64_t version)
{
	const struct record record = record_of_removal(item, version);

	stream->removed = version;
	put_record(stream, WIRE_COPY_REMOVE, &record);
}

static void put_flush(struct copy_stream *stream, const struct record *flush)
{
	const struct wire_copy_record record = {
		.kind = record_flushes_database(flush) ? WIRE_COPY_DATABASE_FLUSH : WIRE_COPY_FLUSH,
		.version = flush->version,
		.expires_at_ms = flush->expires_at_ms,
		.value = flush->value,
		.value_size = flush->value_size,
	};

	/* An export begins with earlier flushes. */
	if (flush->version > stream->removed)
		stream->removed = flush->version;
	put(stream, &record);
}

/* The next one from 'stream' on that takes writes in order. */
static struct copy_stream *in_order(struct copy_stream *stream)
{
	while (stream && stream->is_syncing)
		stream = stream->next;
	return stream;
}

#define FOR_EACH_IN_ORDER(listener)                                                                \
	for (struct copy_stream *stream = in_order(stream_of(listener)); stream;                   \
	     stream = in_order(stream->next))

static void on_put(struct partition_listener *listener, const struct item *item,
		   const struct item *old)
{
	const bool is_plain = is_plain_and_new(item, old);

	FOR_EACH_IN_ORDER(listener)
	{
		if (!is_plain || !stream->is_needed || stream->is_broken ||
		    !copy_lane_put_item(stream->lane, stream->name, item))
			put_write(stream, item, old);
	}
}

static void on_removed(struct partition_listener *listener, const struct item *item,
		       uint64_t version)
{
	FOR_EACH_IN_ORDER(listener)
	put_removal(stream, item, version);
}

static void on_flushed(struct partition_listener *listener, const struct record *flush)
{
	FOR_EACH_IN_ORDER(listener)
	put_flush(stream, flush);
}

static void on_parts_removed(struct partition_listener *listener, uint64_t id, uint32_t count,
			     uint64_t version)
{
	FOR_EACH_IN_ORDER(listener)
	put_parts(stream, id, count, version);
}

bool copy_stream_has_room(const struct copy_stream *stream)
{
	return copy_lane_room(stream->lane) >= copy_lane_room_max(stream->lane) / 2;
}

static bool have_all_room(const struct partition_listener *listener)
{
	const struct copy_stream *stream = (const struct copy_stream *)(const void *)listener;

	while (stream && (!stream->is_needed ||
			  (copy_stream_has_room(stream) && !copy_lane_is_unheard(stream->lane))))
		stream = stream->next;
	return !stream;
}

/* It leaves room for writes. An item that is not migrated yet takes its mark along. */
static bool on_used(struct partition_listener *listener, const struct item *item)
{
	const struct wire_copy_record record = { .kind = WIRE_COPY_USE,
						 .key_size = item->key_size,
						 .key = item_key(item) };
	bool is_told = true;

	for (struct copy_stream *stream = stream_of(listener); stream; stream = stream->next) {
		if (!copy_lane_wants_use(stream->lane) ||
		    (stream->is_syncing &&
		     !partition_is_key_migrated(stream->partition, item->slot)))
			continue;
		if (copy_stream_has_room(stream))
			put(stream, &record);
		else
			is_told = false;
	}
	return is_told;
}

/* ---- the full sync ---- */

static bool has_backlog(const struct copy_stream *stream, uint32_t share, bool may_give_way)
{
	uint64_t backlog = copy_lane_stats(stream->lane)->backlog;
	bool gives_way = may_give_way && stream->rescans < COPY_STREAM_YIELDING_SCANS;

	return backlog > stream->backlog_max / share ||
	       backlog > copy_lane_backlog_max(stream->lane, gives_way) / share ||
	       copy_lane_is_cramped(stream->lane, 2);
}

static void ship(struct partition_export *export, const struct record *record)
{
	struct copy_stream *stream =
		(struct copy_stream *)(void *)((char *)export -
					       offsetof(struct copy_stream, export));

	if (record->is_flush) {
		stream->flushed_turn = *stream->turn;
		put_flush(stream, record);
	} else if (record->is_tombstone) {
		stream->removed = record->version;
		put_record(stream, WIRE_COPY_REMOVE, record);
	} else if (stream->missed == 0 && has_backlog(stream, 1, true)) {
		stream->missed = record->version;
	} else if (stream->missed == 0) {
		put_record(stream, kind_of(record), record);
	}
}

void copy_stream_begin_sync(struct copy_stream *stream, uint32_t backlog_max)
{
	stream->export.ship = ship;
	stream->is_syncing = true;
	stream->backlog_max = backlog_max;
	partition_begin_export(stream->partition, &stream->export, 0);
}

/* No item of the next scan may overtake a flush. A stream that has left nothing out goes on sending every write, so it must not wait for a
 * backlog that only leaving items out would remove.
 */
bool copy_stream_has_drained(const struct copy_stream *stream)
{
	return !has_backlog(stream, 2, stream->missed != 0) &&
	       (stream->missed == 0 || copy_lane_done(stream->lane) >= stream->flushed_turn);
}

void copy_stream_sync_again(struct copy_stream *stream)
{
	uint64_t since = stream->missed;

	stream->missed = 0;
	stream->rescans++;
	partition_end_export(stream->partition);
	partition_begin_export(stream->partition, &stream->export, since);
}

void copy_stream_end_sync(struct copy_stream *stream)
{
	if (stream->is_syncing)
		partition_end_export(stream->partition);
	stream->is_syncing = false;
}

/* ---- life ---- */

void copy_stream_open(struct copy_stream *stream, struct partition *partition,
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

void copy_stream_close(struct copy_stream *stream)
{
	struct copy_stream *first, **link = &first;

	if (!stream->partition)
		return;
	copy_stream_end_sync(stream);
	first = stream_of(partition_listen(stream->partition, NULL));
	while (*link != stream)
		link = &(*link)->next;
	*link = stream->next;
	partition_listen(stream->partition, first ? &first->listener : NULL);
	stream->partition = NULL;
}

void copy_stream_tell(struct copy_stream *stream, const struct wire_copy_record *record)
{
	put(stream, record);
}

void copy_stream_check(struct copy_stream *stream)
{
	const bool is_swept = !partition_has_hidden_items(stream->partition);
	uint8_t value[WIRE_COPY_CHECK_SIZE];
	const struct wire_copy_record record = { .kind = WIRE_COPY_CHECK,
						 .marks = is_swept ? WIRE_COPY_SWEPT : 0,
						 .version = partition_version(stream->partition),
						 .value = value,
						 .value_size = sizeof(value) };
	struct partition_stats stats;

	partition_stats(stream->partition, &stats);
	wire_put_u64(value, stats.items);
	wire_put_u64(value + 8, stats.digest);
	put(stream, &record);
}
