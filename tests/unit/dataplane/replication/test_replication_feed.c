/* SPDX-License-Identifier: BSD-3-Clause */
/* During a full sync no write waits for the stream: what finds it backed up is left to another
 * scan.
 */
#include "dataplane/replication/replication_feed.h"

#include "storage/base/version.h"
#include "tests/unit/dataplane/replication/copy_pair.h"

#define ITEMS 1000u /* several times BACKLOG_MAX */

/* The key 'i' of partition 0. */
static uint64_t key_of(uint64_t i)
{
	return i * PARTITIONS;
}

static uint32_t scan_all(struct pair *pair)
{
	uint32_t count = 0;

	while (!partition_export_is_done(pair->feeds[0].partition))
		count += scan(pair, 0, SCAN_SLOTS_MAX);
	apply_batches(pair, 0);
	return count;
}

static void put_all(struct pair *pair, uint64_t count, uint64_t write)
{
	for (uint64_t i = 0; i < count; i++) {
		CU_ASSERT_EQUAL_FATAL(fixture_put(&pair->owner, key_of(i), write), STATUS_OK);
		fixture_turn(&pair->owner);
	}
}

/* The scan has passed 'count' items, and the copy has them. */
static struct pair *begin_with(uint64_t count)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);

	put_all(pair, count, 1);
	begin_sync(pair, 0);
	CU_ASSERT_EQUAL(scan_all(pair), count);
	return pair;
}

static void end_equal(struct pair *pair, uint64_t items)
{
	CU_ASSERT_EQUAL(pair->feeds[0].missed, 0);
	end_scan(pair, 0);
	settle(pair);
	CU_ASSERT_EQUAL(pair->refusals, 0);
	CU_ASSERT_FALSE(partition_is_merging(fixture_partition(&pair->other)));
	CU_ASSERT_EQUAL(fixture_partition_stats(&pair->other).items, items);
	compare_partition(pair, 0);
	pair_end(pair);
}

static uint32_t backlog_of(const struct pair *pair)
{
	return replication_stream_room_max(pair->stream) - replication_stream_room(pair->stream);
}

static void a_stream_that_keeps_up_needs_no_second_scan(void)
{
	struct pair *pair = begin_with(ITEMS);

	for (uint64_t write = 2; write < 50; write++) {
		put_all(pair, 20, write);
		settle(pair);
	}
	end_equal(pair, ITEMS);
}

static void a_backlog_leaves_items_out_and_another_scan_brings_them(void)
{
	struct pair *pair = begin_with(ITEMS);
	struct replication_feed *feed = &pair->feeds[0];
	uint64_t missed;

	put_all(pair, ITEMS, 2);
	missed = feed->missed;
	CU_ASSERT_FATAL(missed > ITEMS + 1 && missed < 2 * (uint64_t)ITEMS);
	CU_ASSERT(backlog_of(pair) <= BACKLOG_MAX + PAYLOAD_MAX);
	CU_ASSERT_FALSE(feed->is_broken);
	CU_ASSERT_TRUE(partition_export_has_room(feed->partition));
	CU_ASSERT_FALSE(replication_feed_has_drained(feed));
	settle(pair);
	CU_ASSERT_TRUE(replication_feed_has_drained(feed));
	CU_ASSERT_EQUAL(fixture_partition_stats(&pair->other).version_last, missed - 1);

	/* The next scan finds this one, too. */
	put_all(pair, 1, 3);
	CU_ASSERT_EQUAL(backlog_of(pair), 0);
	replication_feed_sync_again(feed);
	CU_ASSERT_EQUAL(scan_all(pair), 2 * ITEMS + 2 - missed);
	end_equal(pair, ITEMS);
}

/* Whether writes that nobody acknowledges are left out as soon as they exceed the stream's size,
 * after so many further scans.
 */
static bool does_backlog_stay_small(uint32_t rescans, bool is_awaited)
{
	struct block_pool pool = { .count_max = 256 };
	struct pair *pair = begin_with(ITEMS);
	const struct replication_stream_stats *stats = replication_stream_stats(pair->stream);
	bool is_small;

	for (uint32_t i = 0; i < rescans; i++) {
		replication_feed_sync_again(&pair->feeds[0]);
		scan_all(pair);
	}
	replication_stream_set_pool(pair->stream, &pool);
	replication_stream_set_awaited(pair->stream, is_awaited);
	pair->feeds[0].backlog_max = 1u << 20;
	for (uint64_t write = 2; pair->feeds[0].missed == 0; write++) {
		put_all(pair, 20, write);
		replication_stream_tick(pair->stream, 0);
		block_pool_grow(&pool);
	}
	CU_ASSERT(stats->backlog > stats->limit);
	is_small = stats->backlog <= stats->limit + PAYLOAD_MAX;
	pair_end(pair);
	block_pool_free(&pool);
	return is_small;
}

static void a_backlog_stays_small_in_a_stream_that_replies_wait_for(void)
{
	CU_ASSERT_TRUE(does_backlog_stay_small(REPLICATION_FEED_YIELDING_SCANS, true));
}

static void a_backlog_stays_small_during_the_first_scans(void)
{
	CU_ASSERT_TRUE(does_backlog_stay_small(0, false));
	CU_ASSERT_TRUE(does_backlog_stay_small(REPLICATION_FEED_YIELDING_SCANS - 1, false));
	CU_ASSERT_FALSE(does_backlog_stay_small(REPLICATION_FEED_YIELDING_SCANS, false));
}

static void a_scan_that_left_nothing_out_ends_beside_writes_that_are_under_way(void)
{
	struct block_pool pool = { .count_max = 256 };
	struct pair *pair = begin_with(ITEMS);
	const struct replication_stream_stats *stats = replication_stream_stats(pair->stream);

	replication_stream_set_pool(pair->stream, &pool);
	pair->feeds[0].backlog_max = 1u << 20;
	for (uint64_t write = 2; stats->backlog <= stats->limit / 4 * 3; write++) {
		put_all(pair, 20, write);
		replication_stream_tick(pair->stream, 0);
		block_pool_grow(&pool);
	}
	CU_ASSERT_EQUAL(pair->feeds[0].missed, 0);
	CU_ASSERT_TRUE(replication_feed_has_drained(&pair->feeds[0]));
	pair_end(pair);
	block_pool_free(&pool);
}

static void removals_keep_their_room_beside_a_backlog(void)
{
	struct pair *pair = begin_with(ITEMS);

	put_all(pair, ITEMS, 2);
	for (uint64_t i = 0; i < ITEMS; i += 2)
		CU_ASSERT_EQUAL(fixture_remove(&pair->owner, key_of(i)), STATUS_OK);
	CU_ASSERT_FALSE(pair->feeds[0].is_broken);
	settle(pair);
	CU_ASSERT_EQUAL(fixture_partition_stats(&pair->other).tombstones, ITEMS / 2);

	/* The second scan has not passed it, but the first one has. */
	replication_feed_sync_again(&pair->feeds[0]);
	CU_ASSERT_EQUAL(fixture_remove(&pair->owner, key_of(ITEMS - 1)), STATUS_OK);
	scan_all(pair);
	end_equal(pair, ITEMS / 2 - 1);
}

static void removals_without_room_break_the_feed_and_leave_a_quarter_of_the_stream(void)
{
	struct pair *pair = begin_with(0);
	uint32_t quarter = replication_stream_room_max(pair->stream) / 4, room;

	for (uint32_t i = 0; i < 1000000 && !pair->feeds[0].is_broken; i++) {
		put_all(pair, 1, 1);
		CU_ASSERT_EQUAL_FATAL(fixture_remove(&pair->owner, key_of(0)), STATUS_OK);
	}
	room = replication_stream_room(pair->stream);
	CU_ASSERT_TRUE(pair->feeds[0].is_broken);
	CU_ASSERT(room < quarter && room + PAYLOAD_MAX >= quarter);

	/* Writes go on, and none is sent behind the gap. */
	settle(pair);
	put_all(pair, 1, 1);
	CU_ASSERT_EQUAL(fixture_remove(&pair->owner, key_of(0)), STATUS_OK);
	CU_ASSERT_EQUAL(backlog_of(pair), 0);
	pair_end(pair);
}

/* Its items are newer than the flush, and would overtake it. */
static void no_second_scan_begins_before_a_flush_is_acknowledged(void)
{
	struct pair *pair = begin_with(ITEMS);
	struct replication_feed *feed = &pair->feeds[0];

	put_all(pair, ITEMS, 2);
	settle(pair);
	shard_flush(pair->owner.shard, 0, 0);
	put_all(pair, 5, 3);
	CU_ASSERT(backlog_of(pair) <= PAYLOAD_MAX);
	CU_ASSERT_FALSE(replication_feed_has_drained(feed));
	depart(pair);
	CU_ASSERT_FALSE(replication_feed_has_drained(feed));
	settle(pair);
	CU_ASSERT_TRUE(replication_feed_has_drained(feed));
	replication_feed_sync_again(feed);
	CU_ASSERT_EQUAL(scan_all(pair), 5);
	end_equal(pair, 5);
}

/* The stream is ahead of the batch that has the item. */
static void a_write_that_keeps_the_value_is_shipped_whole(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);

	put_all(pair, 1, 1);
	begin_sync(pair, 0);
	CU_ASSERT_EQUAL(scan(pair, 0, 1), 1);
	touch(pair, key_of(0));
	settle(pair);
	CU_ASSERT_PTR_NOT_NULL_FATAL(fixture_get(&pair->other, key_of(0)));
	apply_batches(pair, 0);
	CU_ASSERT_EQUAL(fixture_get(&pair->other, key_of(0))->version, version_make(0, 2));
	end_equal(pair, 1);
}

static void a_check_before_the_last_batch_is_refused(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);

	put_all(pair, 2, 1);
	begin_sync(pair, 0);
	scan(pair, 0, 1);
	apply_batches(pair, 0);
	end_scan(pair, 0);
	settle(pair);
	CU_ASSERT_EQUAL_FATAL(pair->copied.refusal_count, 1);
	CU_ASSERT_EQUAL(pair->copied.refusals[0].reason, WIRE_REFUSED_DIFFERS);
	CU_ASSERT_TRUE(partition_is_merging(fixture_partition(&pair->other)));
	pair_end(pair);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_stream_that_keeps_up_needs_no_second_scan),
		UNIT_TEST(a_backlog_leaves_items_out_and_another_scan_brings_them),
		UNIT_TEST(a_backlog_stays_small_in_a_stream_that_replies_wait_for),
		UNIT_TEST(a_backlog_stays_small_during_the_first_scans),
		UNIT_TEST(a_scan_that_left_nothing_out_ends_beside_writes_that_are_under_way),
		UNIT_TEST(removals_keep_their_room_beside_a_backlog),
		UNIT_TEST(removals_without_room_break_the_feed_and_leave_a_quarter_of_the_stream),
		UNIT_TEST(no_second_scan_begins_before_a_flush_is_acknowledged),
		UNIT_TEST(a_write_that_keeps_the_value_is_shipped_whole),
		UNIT_TEST(a_check_before_the_last_batch_is_refused),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("replication_feed", tests);
}
