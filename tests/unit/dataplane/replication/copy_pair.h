/* SPDX-License-Identifier: BSD-3-Clause */
/* An owner and a node with copies of its partitions: two shards, a stream, and the batches of full
 * syncs.
 */
#ifndef TESTS_UNIT_DATAPLANE_REPLICATION_COPY_PAIR_H
#define TESTS_UNIT_DATAPLANE_REPLICATION_COPY_PAIR_H

#include <stdlib.h>
#include <string.h>

#include "dataplane/replication/replication_apply.h"
#include "dataplane/replication/replication_feed.h"
#include "storage/base/version.h"
#include "tests/unit/storage/large_fixture.h"
#include "tests/unit/unit_shipped.h"

#define PAYLOAD_MAX 1472u
#define PARTITIONS 4u
#define KEYS 400u
#define FLIGHTS_MAX 1024u
#define PORT 7700u
#define BACKLOG_MAX 16384u
#define SCAN_SLOTS_MAX 64u

static const struct copy_instance owner_instance = { 0x1122334455667788, 0x0a000001 };

struct flight {
	uint32_t size;
	uint8_t payload[PAYLOAD_MAX];
};

/* An owner, a node with copies of its partitions, and the way between them. */
struct pair {
	struct fixture owner;
	struct fixture other;
	struct replication_stream *stream;
	struct replication_apply *apply;
	struct core_counters counters;
	struct replication_feed feeds[PARTITIONS];
	struct unit_shipped *batches[PARTITIONS]; /* scanned, and on their way */
	bool is_whole[PARTITIONS];                /* its check was sent */
	bool is_move_target;                      /* the other node is no backup */
	uint32_t rescans;
	uint64_t turn;
	struct feed_changes changes;
	uint64_t copies; /* ever opened */
	uint64_t random;
	uint64_t writes;
	uint64_t uploads;
	uint32_t loss; /* of 100 datagrams */
	uint32_t flight_count;
	struct flight flights[FLIGHTS_MAX];
	uint32_t body_count;
	uint8_t *bodies[FLIGHTS_MAX]; /* of the burst that is arriving */
	struct wire_copied copied;    /* the last answer */
	uint32_t refusals;            /* ever told */
};

/* 'shared_bytes' is what the other node's items and index may take together; 0 = any. */
static inline struct pair *pair_begin_limited(size_t owner_bytes, size_t other_bytes,
					      size_t shared_bytes, enum eviction eviction)
{
	struct fixture_options options = { .name = "owner",
					   .memory_bytes = owner_bytes,
					   .capacity = 4095,
					   .partition_count = PARTITIONS,
					   .eviction = eviction,
					   .value_size_max = LARGE_FIXTURE_SIZE_MAX };
	struct pair *pair = calloc(1, sizeof(*pair));

	CU_ASSERT_PTR_NOT_NULL_FATAL(pair);
	fixture_open(&pair->owner, &options);
	options.name = "other";
	options.memory_bytes = other_bytes;
	options.shared_bytes = shared_bytes;
	fixture_open(&pair->other, &options);
	memset(pair->other.secret.bytes, 0x31, sizeof(pair->other.secret.bytes));
	pair->stream = replication_stream_create(PAYLOAD_MAX);
	pair->apply =
		replication_apply_create(pair->other.shard, NULL, &pair->counters, PARTITIONS, 1);
	CU_ASSERT_FATAL(pair->stream && pair->apply);
	replication_stream_begin(pair->stream, 1, 0);
	pair->turn = 1;
	pair->random = 99;
	return pair;
}

static inline struct pair *pair_begin(size_t owner_bytes, size_t other_bytes,
				      enum eviction eviction)
{
	return pair_begin_limited(owner_bytes, other_bytes, 0, eviction);
}

static inline void pair_end(struct pair *pair)
{
	while (pair->body_count > 0)
		free(pair->bodies[--pair->body_count]);
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		replication_feed_close(&pair->feeds[p]);
		unit_shipped_destroy(pair->batches[p]);
	}
	replication_stream_destroy(pair->stream);
	replication_apply_destroy(pair->apply);
	fixture_close(&pair->owner);
	fixture_close(&pair->other);
	free(pair);
}

/* ---- the way ---- */

static inline uint32_t chance(struct pair *pair, uint32_t bound)
{
	return (uint32_t)(unit_random(&pair->random) % bound);
}

/* The next COPY of a burst. It is a copy of exactly its size, so that a byte too many is seen. */
static inline struct copy_source *deliver(struct pair *pair, const struct flight *flight)
{
	size_t size = flight->size - WIRE_HEADER_SIZE;
	uint8_t *body = malloc(size);

	pair->bodies[pair->body_count++] = memcpy(body, flight->payload + WIRE_HEADER_SIZE, size);
	return replication_apply_take(pair->apply, owner_instance, PORT, body, size,
				      pair->owner.now_ms, pair->owner.now_ms);
}

static inline void end_burst(struct pair *pair)
{
	replication_apply_finish(pair->apply);
	while (pair->body_count > 0)
		free(pair->bodies[--pair->body_count]);
}

static inline void depart(struct pair *pair)
{
	uint8_t *payload;
	uint32_t size;

	while (pair->flight_count < FLIGHTS_MAX &&
	       (payload = replication_stream_next(pair->stream, pair->owner.now_ms, &size))) {
		pair->flights[pair->flight_count].size = size;
		memcpy(pair->flights[pair->flight_count++].payload, payload, size);
	}
	pair->turn++;
}

static inline void answer(struct pair *pair, struct copy_source *source)
{
	replication_apply_answer(pair->apply, source, &pair->copied, pair->owner.now_ms);
	pair->refusals += pair->copied.refusal_count;
	if (chance(pair, 100) >= pair->loss)
		replication_stream_acknowledge(pair->stream, pair->copied.number,
					       pair->copied.flags, pair->owner.now_ms);
}

/* What was sent in this turn, and what was late, arrives; some of it not, or once more later. */
static inline void travel(struct pair *pair)
{
	struct copy_source *source = NULL;
	uint32_t kept = 0;

	depart(pair);
	for (uint32_t i = 0; i < pair->flight_count; i++) {
		uint32_t fate = chance(pair, 100);

		if (fate >= pair->loss)
			source = deliver(pair, &pair->flights[i]);
		if (fate < pair->loss / 2 || fate > 100 - pair->loss / 2)
			pair->flights[kept++] = pair->flights[i];
	}
	pair->flight_count = kept;
	end_burst(pair);
	if (source)
		answer(pair, source);
}

static inline void pass_time(struct pair *pair, uint64_t ms)
{
	pair->owner.now_ms += ms;
	pair->other.now_ms += ms;
	replication_stream_tick(pair->stream, pair->owner.now_ms);
	fixture_turn(&pair->owner);
	fixture_turn(&pair->other);
}

static inline void settle(struct pair *pair)
{
	pair->loss = 0;
	for (uint32_t i = 0; i < 3000 && replication_stream_done(pair->stream) != UINT64_MAX; i++) {
		travel(pair);
		pass_time(pair, 1);
	}
	CU_ASSERT_EQUAL_FATAL(replication_stream_done(pair->stream), UINT64_MAX);
}

/* ---- a new copy ---- */

/* Both ends of an empty copy. */
static inline void open_feed(struct pair *pair, uint32_t p, bool is_merging)
{
	struct copy_name name = { ++pair->copies, (uint16_t)p };
	struct partition *copy = shard_partition(pair->other.shard, p);

	while (!shard_drop_slice(pair->other.shard, copy, 1024))
		;
	partition_begin_copy(copy, is_merging);
	CU_ASSERT_TRUE_FATAL(replication_apply_begin(pair->apply, p, name.copy, owner_instance,
						     !pair->is_move_target));
	replication_feed_open(&pair->feeds[p], shard_partition(pair->owner.shard, p), pair->stream,
			      name, &pair->turn, &pair->changes);
	pair->is_whole[p] = false;
}

static inline void begin_sync(struct pair *pair, uint32_t p)
{
	open_feed(pair, p, true);
	replication_feed_begin_sync(&pair->feeds[p], BACKLOG_MAX);
	unit_shipped_destroy(pair->batches[p]);
	pair->batches[p] = unit_shipped_create();
}

/* Passes up to SCAN_SLOTS_MAX slots; returns how many items it has found. */
static inline uint32_t scan(struct pair *pair, uint32_t p, uint32_t slots)
{
	const struct item *items[SCAN_SLOTS_MAX];
	uint32_t count = partition_export_take(pair->feeds[p].partition, slots, items);

	for (uint32_t i = 0; i < count; i++) {
		const struct record record = record_of_item(items[i]);

		unit_shipped_put(&pair->batches[p]->export, &record);
	}
	return count;
}

/* All that was scanned arrives. */
static inline void apply_batches(struct pair *pair, uint32_t p)
{
	struct partition *copy = shard_partition(pair->other.shard, p);
	struct record record;
	enum status status;

	while (unit_shipped_take(pair->batches[p], &record)) {
		while (shard_apply(pair->other.shard, copy, &record, 1, &status) == 0 &&
		       status == STATUS_RETRY)
			fixture_turn(&pair->other);
		CU_ASSERT_EQUAL_FATAL(status, STATUS_OK);
	}
}

/* The copy has all batches. As the replica manager does it: another scan, or the check; then writes
 * wait for room.
 */
static inline void end_scan(struct pair *pair, uint32_t p)
{
	struct replication_feed *feed = &pair->feeds[p];

	if (feed->missed != 0) {
		pair->rescans++;
		replication_feed_sync_again(feed);
		return;
	}
	replication_feed_end_sync(feed);
	feed->is_needed = pair->is_whole[p] = true;
	replication_feed_check(feed);
}

/* One step of a full sync, whose batches are often later than the stream. */
static inline void sync_on(struct pair *pair, uint32_t p)
{
	scan(pair, p, 1 + chance(pair, 40));
	if (chance(pair, 4) != 0)
		return;
	apply_batches(pair, p);
	if (partition_export_is_done(pair->feeds[p].partition) &&
	    replication_feed_has_drained(&pair->feeds[p]))
		end_scan(pair, p);
}

/* A whole copy of a partition that is not written meanwhile. */
static inline void open_copy(struct pair *pair, uint32_t p)
{
	begin_sync(pair, p);
	while (!partition_export_is_done(pair->feeds[p].partition))
		scan(pair, p, SCAN_SLOTS_MAX);
	apply_batches(pair, p);
	end_scan(pair, p);
}

/* ---- comparing ---- */

static inline bool is_same_item(struct pair *pair, const struct item *item, uint32_t p)
{
	const struct key_digest digest =
		key_digest(&pair->other.secret, item_key(item), item->key_size);
	struct shard_batch batch = { .count = 1 };
	const struct item *copy;

	batch.keys[0] = (struct key_ref){
		.digest = item->flags & ITEM_PART ? large_part_digest(digest) : digest,
		.bytes = item_key(item),
		.size = item->key_size,
		.partition = (uint16_t)p,
	};
	shard_lookup(pair->other.shard, &batch);
	copy = batch.items[0];
	return copy && copy->version == item->version && copy->layout == item->layout &&
	       (copy->flags & ITEM_LARGE) == (item->flags & ITEM_LARGE) &&
	       item_has_xmeta(copy) == item_has_xmeta(item) &&
	       memcmp(copy->bytes, item->bytes, item_size(item) - ITEM_HEADER_SIZE) == 0;
}

static inline void compare_partition(struct pair *pair, uint32_t p)
{
	struct partition *partition = shard_partition(pair->owner.shard, p);
	struct partition_stats here, there;
	struct partition_scan slots;
	const struct item *item;
	uint64_t different = 0;

	partition_stats(partition, &here);
	partition_stats(shard_partition(pair->other.shard, p), &there);
	CU_ASSERT_EQUAL(here.items, there.items);
	CU_ASSERT_EQUAL(here.item_bytes, there.item_bytes);
	CU_ASSERT_EQUAL(here.digest, there.digest);
	CU_ASSERT_EQUAL(here.parts, there.parts);
	CU_ASSERT_EQUAL(here.manifests, there.manifests);
	partition_scan_open(partition, &slots);
	while (!partition_scan_is_done(&slots)) {
		if (partition_scan_next(partition, &slots, 1, &item, 1) == 1 &&
		    item->version > partition_flushed(partition))
			different += !is_same_item(pair, item, p);
	}
	CU_ASSERT_EQUAL(different, 0);
}

static inline void compare(struct pair *pair)
{
	settle(pair);
	CU_ASSERT_EQUAL(pair->refusals, 0);
	for (uint32_t p = 0; p < PARTITIONS; p++)
		compare_partition(pair, p);
}

/* ---- what happens to the owner's items ---- */

static inline void put(struct pair *pair, uint64_t number)
{
	struct shard_batch batch;
	struct fixture_key key;

	fixture_batch_one(&pair->owner, &batch, &key, number);
	(void)fixture_batch_put(&pair->owner, &batch, 0, number, ++pair->writes,
				chance(pair, 4) ? 0 : pair->owner.now_ms + chance(pair, 3000));
}

/* The same value with another expiry and other client flags, and every other time with extended
 * metadata.
 */
static inline void touch(struct pair *pair, uint64_t number)
{
	bool has_xmeta = pair->writes % 2;
	struct shard_batch batch;
	struct fixture_key key;
	struct item *item, *old;

	fixture_batch_one(&pair->owner, &batch, &key, number);
	old = batch.items[0];
	if (!old || old->version <= partition_flushed(shard_partition(pair->owner.shard,
								      batch.keys[0].partition)))
		return;
	item = shard_item_create(
		pair->owner.shard, &batch.keys[0],
		item_value_size(old) + (has_xmeta ? ITEM_XMETA_SIZE : 0),
		(struct item_attributes){ .expires_at_ms = pair->owner.now_ms + 5000,
					  .client_flags = chance(pair, 3) });
	if (!item)
		return;
	memcpy(item_value_unpublished(item), item_value(old), item_value_size(old));
	item->flags |= old->flags & ITEM_MANIFEST;
	if (has_xmeta)
		item_xmeta_write(item, (struct item_xmeta){ pair->writes, XMETA_STALE });
	if (shard_put(pair->owner.shard, &batch, 0, item) != STATUS_OK)
		shard_item_discard(pair->owner.shard, item);
}

/* A large value: whole, or given up half way. */
static inline void upload(struct pair *pair, uint64_t number)
{
	const struct large_upload_name name = { .token = number,
						.number = (uint32_t)++pair->uploads };
	uint32_t total = 3000 + chance(pair, 60000);
	struct large_manifest manifest;
	struct fixture_key key;
	struct key_ref ref = fixture_key(&pair->owner, number, &key);
	uint32_t missing;

	for (uint32_t at = 0; at < total; at += 1300) {
		if (large_put_piece(&pair->owner, number, pair->uploads, total, 1300, at) !=
			    STATUS_OK ||
		    chance(pair, 150) == 0)
			break;
	}
	if (large_upload_is_whole(pair->owner.shard, &ref, &name, total, &manifest, &missing))
		large_upload_end(pair->owner.shard, &name,
				 large_publish(&pair->owner, number, &manifest, 0) == STATUS_OK);
	else if (chance(pair, 2))
		large_upload_end(pair->owner.shard, &name, false);
}

static inline void happen(struct pair *pair)
{
	uint64_t number = chance(pair, KEYS);
	uint32_t what = chance(pair, 1000);

	if (what < 600)
		put(pair, number);
	else if (what < 750)
		touch(pair, number);
	else if (what < 980)
		(void)fixture_remove(&pair->owner, number);
	else if (what < 995)
		upload(pair, number);
	else
		shard_flush(pair->owner.shard, chance(pair, PARTITIONS),
			    chance(pair, 2) ? 0 : pair->owner.now_ms + chance(pair, 200));
}

/* Many turns with some writes each; the copies are compared by the other node all the time. */
static inline void live(struct pair *pair, uint32_t turns)
{
	for (uint32_t i = 0; i < turns; i++) {
		for (uint32_t n = chance(pair, 8); n > 0; n--) {
			if (replication_stream_room(pair->stream) >
			    replication_stream_room_max(pair->stream) / 2)
				happen(pair);
		}
		for (uint32_t p = 0; p < PARTITIONS; p++) {
			struct replication_feed *feed = &pair->feeds[p];

			if (feed->is_syncing)
				sync_on(pair, p);
			else if (feed->partition && pair->is_whole[p] && chance(pair, 4) == 0)
				replication_feed_check(feed);
			CU_ASSERT_FALSE(feed->is_broken);
		}
		travel(pair);
		pass_time(pair, chance(pair, 3));
	}
}

/* A read, as the owner's worker does it. */
static inline void use(struct pair *pair, uint64_t number)
{
	struct item *item = fixture_get(&pair->owner, number);

	if (!item_is_marked_used(item))
		shard_mark_used(pair->owner.shard,
				fixture_partition_of(&number, sizeof(number), PARTITIONS), item);
}

/* Of the keys below 'count', every 'step'th is marked at the backup, and no other. */
static inline bool backup_knows_use(struct pair *pair, uint64_t count, uint64_t step)
{
	uint64_t wrong = 0;

	settle(pair);
	for (uint64_t i = 0; i < count; i++)
		wrong += item_is_marked_used(fixture_get(&pair->other, i)) != (i % step == 0);
	return wrong == 0;
}

#endif
