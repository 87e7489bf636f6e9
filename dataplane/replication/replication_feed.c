/* SPDX-License-Identifier: BSD-3-Clause */
/* Turns the writes of a partition into records of a stream. If a record finds no room, the feed is
 * marked as broken, so no write is lost unnoticed.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#include "dataplane/replication/replication_feed.h"

#include <assert.h>
#include <rte_common.h>
#include <stddef.h>
#include <string.h>

#include "storage/partition_databases.h"

/* A copy that no reply waits for must leave 1/NEEDED_SHARE of a stream's room to the other copies.
 */
#define NEEDED_SHARE 4u

static struct replication_feed *feed_of(struct partition_listener *listener)
{
	return (struct replication_feed *)(void *)listener;
}

static inline void put(struct replication_feed *feed, const struct wire_copy_record *record)
{
	struct replication_stream *stream = feed->stream;

	if (!feed->is_needed)
		feed->is_broken =
			feed->is_broken || replication_stream_is_cramped(stream, NEEDED_SHARE) ||
			!replication_stream_put_backlog(stream, feed->name, record, *feed->turn);
	else if (!feed->is_broken &&
		 !replication_stream_put(stream, feed->name, record, *feed->turn))
		feed->is_broken = true;
}

static inline void put_record(struct replication_feed *feed, enum wire_copy_kind kind,
			      const struct record *record)
{
	put(feed, &(struct wire_copy_record){ .kind = (uint8_t)kind,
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
	return record->has_xmeta ? WIRE_COPY_PUT_XMETA : WIRE_COPY_PUT;
}

static void put_item(struct replication_feed *feed, const struct item *item)
{
	const struct record record = record_of_item(item);

	put_record(feed, kind_of(&record), &record);
}

/* ---- what the partition tells ---- */

/* Returns whether 'item' has the same value as 'old', so that the copy has those bytes already. */
static bool keeps_value(const struct replication_feed *feed, const struct item *item,
			const struct item *old)
{
	return old && !(item_flags(old) & ITEM_TOMBSTONE) &&
	       item_value_size(old) == item_value_size(item) &&
	       (item_flags(old) & ITEM_LARGE) == (item_flags(item) & ITEM_LARGE) &&
	       memcmp(item_value(old), item_value(item), item_value_size(item)) == 0 &&
	       old->version > partition_flushed(feed->partition);
}

static void put_touch(struct replication_feed *feed, const struct item *item)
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
		.value_size = item_has_xmeta(item) ? ITEM_XMETA_SIZE : 0,
	};

	put(feed, &record);
}

static void put_parts(struct replication_feed *feed, uint64_t id, uint32_t count, uint64_t version)
{
	uint8_t value[WIRE_COPY_PARTS_SIZE];
	const struct wire_copy_record record = { .kind = WIRE_COPY_PARTS,
						 .version = version,
						 .value = value,
						 .value_size = sizeof(value) };

	wire_put_u64(value, id);
	wire_put_u32(value + 8, count);
	put(feed, &record);
}

/* Returns whether the item is small, has no extended metadata, and has another value than 'old'.
 * That is so for most writes.
 */
static bool is_plain_and_new(const struct item *item, const struct item *old)
{
	const uint32_t size = item_body_size(item);

	if ((item_flags(item) & (ITEM_LARGE | ITEM_HAS_XMETA)) || (old && item_has_xmeta(old)))
		return false;
	return !old || item_body_size(old) != size ||
	       (size >= 8 && memcmp(item_value(old), item_value(item), 8) != 0) ||
	       memcmp(item_value(old), item_value(item), size) != 0;
}

static __rte_noinline void put_write(struct replication_feed *feed, const struct item *item,
				     const struct item *old)
{
	/* The cast drops const so that the part can be marked as lent to the stream. That is safe,
	 * because this thread is the partition's only writer.
	 */
	if ((item_flags(item) & ITEM_PART) && feed->is_needed && !feed->is_broken &&
	    replication_stream_put_part(feed->stream, feed->name, (struct item *)item, *feed->turn))
		return;
	if (keeps_value(feed, item, old))
		put_touch(feed, item);
	else
		put_item(feed, item);
}

static uint8_t cause_mark(const struct replication_feed *feed)
{
	return partition_is_tidying(feed->partition) ? WIRE_COPY_UNASKED : 0;
}

static void note_removal(const struct replication_feed *feed, uint64_t version)
{
	feed_changes_note(feed->changes, feed->name.partition);
	__atomic_store_n(&feed->changes->removed[feed->name.partition], version, __ATOMIC_RELAXED);
	__atomic_thread_fence(__ATOMIC_RELEASE);
}

static void put_removal(struct replication_feed *feed, const struct item *item, uint64_t version)
{
	struct record record = record_of_removal(item, version);

	record.marks = cause_mark(feed);
	note_removal(feed, version);
	put_record(feed, WIRE_COPY_REMOVE, &record);
}

static void put_flush(struct replication_feed *feed, const struct record *flush)
{
	const struct wire_copy_record record = {
		.kind = record_flushes_database(flush) ? WIRE_COPY_DATABASE_FLUSH : WIRE_COPY_FLUSH,
		.marks = cause_mark(feed),
		.version = flush->version,
		.expires_at_ms = flush->expires_at_ms,
		.value = flush->value,
		.value_size = flush->value_size,
	};

	/* Keep the highest version, because a full sync begins by sending old flushes. */
	if (flush->version > feed->changes->removed[feed->name.partition])
		note_removal(feed, flush->version);
	put(feed, &record);
}

/* Returns the first feed from 'feed' on that is not in its full sync, or NULL. */
static struct replication_feed *in_order(struct replication_feed *feed)
{
	while (feed && feed->is_syncing)
		feed = feed->next;
	return feed;
}

#define FOR_EACH_IN_ORDER(listener)                                                                \
	for (struct replication_feed *feed = in_order(feed_of(listener)); feed;                    \
	     feed = in_order(feed->next))

static void on_put(struct partition_listener *listener, const struct item *item,
		   const struct item *old)
{
	const bool is_plain = is_plain_and_new(item, old);

	FOR_EACH_IN_ORDER(listener)
	{
		if (!is_plain || !feed->is_needed || feed->is_broken ||
		    !replication_stream_put_item(feed->stream, feed->name, item))
			put_write(feed, item, old);
	}
}

static void on_removed(struct partition_listener *listener, const struct item *item,
		       uint64_t version)
{
	FOR_EACH_IN_ORDER(listener)
	put_removal(feed, item, version);
}

static void on_flushed(struct partition_listener *listener, const struct record *flush)
{
	FOR_EACH_IN_ORDER(listener)
	put_flush(feed, flush);
}

static void on_parts_removed(struct partition_listener *listener, uint64_t id, uint32_t count,
			     uint64_t version)
{
	FOR_EACH_IN_ORDER(listener)
	put_parts(feed, id, count, version);
}

bool replication_feed_has_room(const struct replication_feed *feed)
{
	return replication_stream_room(feed->stream) >=
	       replication_stream_room_max(feed->stream) / 2;
}

bool replication_feed_is_backed_up(const struct replication_feed *feed, uint32_t share)
{
	return feed->slows_writers && feed->partition &&
	       (replication_stream_stats(feed->stream)->backlog >
			replication_stream_backlog_max(feed->stream, true) / share ||
		replication_stream_is_cramped(feed->stream, 2));
}

/* Parts of large values may fill only half of a stream, so they cannot starve other writes. */
static bool takes_part(const struct replication_feed *feed)
{
	if (!feed->is_needed)
		return !replication_feed_is_backed_up(feed, 2);
	return replication_feed_has_room(feed) && !replication_stream_is_unheard(feed->stream);
}

static bool have_all_room(const struct partition_listener *listener)
{
	const struct replication_feed *feed =
		(const struct replication_feed *)(const void *)listener;

	while (feed && takes_part(feed))
		feed = feed->next;
	return !feed;
}

/* Tells copies that evict that the item was used. Returns false if a stream is half full, because
 * the rest is for writes. An item that the scan has yet to send carries its own mark.
 */
static bool on_used(struct partition_listener *listener, const struct item *item)
{
	const struct wire_copy_record record = { .kind = WIRE_COPY_USE,
						 .key_size = item->key_size,
						 .key = item_key(item) };
	bool is_told = true;

	for (struct replication_feed *feed = feed_of(listener); feed; feed = feed->next) {
		if (!replication_stream_wants_use(feed->stream) ||
		    (feed->is_syncing && !partition_is_key_migrated(feed->partition, item->slot)))
			continue;
		if (replication_feed_has_room(feed))
			put(feed, &record);
		else
			is_told = false;
	}
	return is_told;
}

/* ---- the full sync ---- */

static bool has_backlog(const struct replication_feed *feed, uint32_t share, bool may_give_way)
{
	uint64_t backlog = replication_stream_stats(feed->stream)->backlog;
	bool gives_way = may_give_way && feed->rescans < REPLICATION_FEED_YIELDING_SCANS;

	if (feed->slows_writers)
		return false;
	return backlog > feed->backlog_max / share ||
	       backlog > replication_stream_backlog_max(feed->stream, gives_way) / share ||
	       replication_stream_is_cramped(feed->stream, 2);
}

static void ship(struct partition_export *export, const struct record *record)
{
	struct replication_feed *feed =
		(struct replication_feed *)(void *)((char *)export -
						    offsetof(struct replication_feed, export));

	if (record->is_flush) {
		feed->flushed_turn = *feed->turn;
		put_flush(feed, record);
	} else if (record->is_tombstone) {
		note_removal(feed, record->version);
		put_record(feed, WIRE_COPY_REMOVE, record);
	} else if (feed->missed == 0 && has_backlog(feed, 1, true)) {
		feed->missed = record->version;
	} else if (feed->missed == 0) {
		put_record(feed, kind_of(record), record);
	}
}

void replication_feed_begin_sync(struct replication_feed *feed, uint32_t backlog_max)
{
	assert(feed->partition && !feed->is_syncing);
	feed->export.ship = ship;
	feed->is_syncing = true;
	feed->backlog_max = backlog_max;
	partition_begin_export(feed->partition, &feed->export, 0);
}

/* Returns whether the backlog is small enough for the full sync to go on. If another scan is
 * needed, the last flush must be acknowledged too, so that no item overtakes it. Otherwise the
 * limit is looser, because a feed that leaves nothing out cannot shrink its backlog.
 */
bool replication_feed_has_drained(const struct replication_feed *feed)
{
	return !has_backlog(feed, 2, feed->missed != 0) &&
	       (feed->missed == 0 || replication_stream_done(feed->stream) >= feed->flushed_turn);
}

void replication_feed_sync_again(struct replication_feed *feed)
{
	uint64_t since = feed->missed;

	feed->missed = 0;
	feed->rescans++;
	partition_end_export(feed->partition);
	partition_begin_export(feed->partition, &feed->export, since);
}

void replication_feed_end_sync(struct replication_feed *feed)
{
	if (feed->is_syncing)
		partition_end_export(feed->partition);
	feed->is_syncing = false;
}

/* ---- setting up and ending ---- */

void replication_feed_open(struct replication_feed *feed, struct partition *partition,
			   struct replication_stream *stream, struct copy_name name,
			   const uint64_t *turn, struct feed_changes *changes)
{
	*feed = (struct replication_feed){
		.listener = { on_put, on_removed, on_flushed, on_parts_removed, on_used,
			      have_all_room },
		.partition = partition,
		.stream = stream,
		.turn = turn,
		.name = name,
		.changes = changes,
	};
	note_removal(feed, partition_version(partition));
	feed->next = feed_of(partition_listen(partition, &feed->listener));
}

void replication_feed_close(struct replication_feed *feed)
{
	struct replication_feed *first, **link = &first;

	if (!feed->partition)
		return;
	replication_feed_end_sync(feed);
	first = feed_of(partition_listen(feed->partition, NULL));
	while (*link != feed)
		link = &(*link)->next;
	*link = feed->next;
	partition_listen(feed->partition, first ? &first->listener : NULL);
	feed->partition = NULL;
}

void replication_feed_tell(struct replication_feed *feed, const struct wire_copy_record *record)
{
	put(feed, record);
}

void replication_feed_check(struct replication_feed *feed)
{
	const bool is_swept = !partition_has_hidden_items(feed->partition);
	uint8_t value[WIRE_COPY_CHECK_SIZE];
	const struct wire_copy_record record = { .kind = WIRE_COPY_CHECK,
						 .marks = is_swept ? WIRE_COPY_SWEPT : 0,
						 .version = partition_version(feed->partition),
						 .value = value,
						 .value_size = sizeof(value) };
	struct partition_stats stats;

	partition_stats(feed->partition, &stats);
	wire_put_u64(value, stats.items);
	wire_put_u64(value + 8, stats.digest);
	put(feed, &record);
}
