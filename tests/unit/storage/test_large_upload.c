/* SPDX-License-Identifier: BSD-3-Clause */
/* Uploads that go wrong: refused, counted, and nothing is kept. */
#include "storage/partition_export.h"
#include "tests/unit/storage/large_fixture.h"
#include "storage/partition_listener.h"

#define TOTAL 100000u
#define PIECE 1400u

static void open_fixture(struct fixture *fixture)
{
	struct fixture_options options = { .memory_bytes = 16 << 20,
					   .partition_count = 1,
					   .value_size_max = LARGE_FIXTURE_SIZE_MAX };

	fixture_open(fixture, &options);
	fixture_turn(fixture); /* tells the shard the time */
}

static struct large_upload_stats stats_of(const struct fixture *fixture)
{
	struct large_upload_stats stats;

	large_uploads_stats(shard_uploads(fixture->shard), &stats);
	return stats;
}

static uint64_t items_in_memory(const struct fixture *fixture)
{
	struct shard_stats stats;

	shard_stats(fixture->shard, &stats);
	return stats.pool.items;
}

static void pass(struct fixture *fixture, uint64_t ms)
{
	for (uint64_t i = 0; i < 20; i++) {
		fixture->now_ms += ms / 20;
		fixture_turn(fixture);
	}
}

static enum status put(struct fixture *fixture, uint64_t number, uint32_t offset)
{
	return large_put_piece(fixture, number, 1, TOTAL, PIECE, offset);
}

static void pieces_that_make_no_sense_are_refused(void)
{
	struct fixture fixture;

	open_fixture(&fixture);
	CU_ASSERT_EQUAL(large_put_piece(&fixture, 1, 1, TOTAL, 255, 0), STATUS_BAD_REQUEST);
	CU_ASSERT_EQUAL(put(&fixture, 1, 1), STATUS_BAD_REQUEST);
	CU_ASSERT_EQUAL(put(&fixture, 1, TOTAL / PIECE * PIECE + PIECE), STATUS_BAD_REQUEST);
	CU_ASSERT_EQUAL(large_put_piece(&fixture, 1, 1, LARGE_FIXTURE_SIZE_MAX + 1, PIECE, 0),
			STATUS_TOO_LARGE);
	CU_ASSERT_EQUAL(stats_of(&fixture).open, 0);
	CU_ASSERT_EQUAL(put(&fixture, 1, 0), STATUS_OK);
	CU_ASSERT_EQUAL(large_put_piece(&fixture, 1, 1, TOTAL + 1, PIECE, PIECE),
			STATUS_BAD_REQUEST);
	CU_ASSERT_EQUAL(large_put_piece(&fixture, 1, 1, TOTAL, PIECE + 1, PIECE + 1),
			STATUS_BAD_REQUEST);
	CU_ASSERT_EQUAL(stats_of(&fixture).open, 1);
	fixture_close(&fixture);
}

static void an_upload_without_an_end_is_dropped(void)
{
	struct fixture fixture;

	open_fixture(&fixture);
	for (uint32_t offset = 0; offset < TOTAL - PIECE; offset += PIECE)
		CU_ASSERT_EQUAL(put(&fixture, 1, offset), STATUS_OK);
	CU_ASSERT(large_part_total(&fixture) > 5);
	CU_ASSERT_EQUAL(large_finish(&fixture, 1, 1, TOTAL, 0), STATUS_NOT_FOUND);
	pass(&fixture, LARGE_UPLOAD_IDLE_MS - 200);
	CU_ASSERT_EQUAL(stats_of(&fixture).open, 1);
	pass(&fixture, 1000);
	CU_ASSERT_EQUAL(stats_of(&fixture).open, 0);
	CU_ASSERT_EQUAL(stats_of(&fixture).bytes, 0);
	CU_ASSERT_EQUAL(stats_of(&fixture).dropped, 1);
	CU_ASSERT_EQUAL(items_in_memory(&fixture), 0);
	CU_ASSERT_EQUAL(put(&fixture, 1, 0), STATUS_OK); /* anew */
	fixture_close(&fixture);
}

static void late_pieces_of_a_value_leave_nothing(void)
{
	struct fixture fixture;
	uint64_t random = 5;
	uint64_t items;

	open_fixture(&fixture);
	CU_ASSERT_EQUAL(large_put_pieces(&fixture, 1, 1, TOTAL, PIECE, &random), STATUS_OK);
	CU_ASSERT_EQUAL(large_finish(&fixture, 1, 1, TOTAL, 0), STATUS_OK);
	items = items_in_memory(&fixture);
	CU_ASSERT_EQUAL(put(&fixture, 1, 0), STATUS_OK);
	CU_ASSERT_EQUAL(put(&fixture, 1, PIECE), STATUS_OK);
	CU_ASSERT_EQUAL(items_in_memory(&fixture), items);
	CU_ASSERT_EQUAL(stats_of(&fixture).open, 0);
	fixture_close(&fixture);
}

static void one_sender_has_few_uploads_at_a_time(void)
{
	struct fixture fixture;
	struct fixture_key key;
	struct key_ref ref;
	uint8_t bytes[PIECE] = { 0 };
	struct large_piece piece = { TOTAL, 0, PIECE, PIECE, bytes, false };
	struct large_upload_name name = { .token = 7 };

	open_fixture(&fixture);
	ref = fixture_key(&fixture, 1, &key);
	for (; name.number < LARGE_UPLOADS_PER_SENDER; name.number++)
		CU_ASSERT_EQUAL(large_upload_put(fixture.shard, &ref, &name, &piece), STATUS_OK);
	CU_ASSERT_EQUAL(large_upload_put(fixture.shard, &ref, &name, &piece), STATUS_RETRY);
	CU_ASSERT_EQUAL(stats_of(&fixture).refused, 1);
	name.number = 0;
	large_upload_end(fixture.shard, &name, false);
	name.number = LARGE_UPLOADS_PER_SENDER;
	CU_ASSERT_EQUAL(large_upload_put(fixture.shard, &ref, &name, &piece), STATUS_OK);
	/* he has given one up, for its partition has moved */
	name.number++;
	CU_ASSERT_EQUAL(large_upload_put(fixture.shard, &ref, &name, &piece), STATUS_RETRY);
	pass(&fixture, 1000);
	CU_ASSERT_EQUAL(large_upload_put(fixture.shard, &ref, &name, &piece), STATUS_OK);
	CU_ASSERT_EQUAL(stats_of(&fixture).open, LARGE_UPLOADS_PER_SENDER);
	/* of others, until all take their share of the memory */
	for (name.token = 8; large_upload_put(fixture.shard, &ref, &name, &piece) == STATUS_OK;)
		name.token++;
	CU_ASSERT(stats_of(&fixture).bytes <= LARGE_FIXTURE_SIZE_MAX);
	CU_ASSERT(stats_of(&fixture).bytes > LARGE_FIXTURE_SIZE_MAX - 2 * TOTAL);
	fixture_close(&fixture);
}

/* Begins the upload of sender 'token' to the key 'number'. */
static enum status begin_upload(struct fixture *fixture, uint64_t number, uint64_t token,
				uint32_t total, bool has_reserved)
{
	static const uint8_t bytes[PIECE];
	const struct large_piece piece = { total, 0, PIECE, PIECE, bytes, has_reserved };
	struct fixture_key key;
	const struct key_ref ref = fixture_key(fixture, number, &key);

	return large_upload_put(fixture->shard, &ref, &(struct large_upload_name){ .token = token },
				&piece);
}

static void the_upload_of_a_holder_keeps_no_other_sender_out(void)
{
	struct fixture fixture;

	open_fixture(&fixture);
	CU_ASSERT_EQUAL(begin_upload(&fixture, 1, 101, LARGE_FIXTURE_SIZE_MAX, true), STATUS_OK);
	CU_ASSERT_EQUAL(begin_upload(&fixture, 2, 102, LARGE_FIXTURE_SIZE_MAX, false), STATUS_OK);
	CU_ASSERT_EQUAL(begin_upload(&fixture, 3, 103, LARGE_FIXTURE_SIZE_MAX, false),
			STATUS_RETRY);
	fixture_close(&fixture);
}

/* Other senders have taken all bytes, or all places. */
static void the_holder_of_a_key_may_exceed_the_limits_by_one_upload(void)
{
	static const uint32_t totals[] = { LARGE_FIXTURE_SIZE_MAX, 2 * PIECE };

	for (uint32_t i = 0; i < 2; i++) {
		const uint32_t total = totals[i];
		struct fixture fixture;
		uint64_t others = 0;

		open_fixture(&fixture);
		while (begin_upload(&fixture, 1, others, total, false) == STATUS_OK)
			others++;
		CU_ASSERT_EQUAL(others, i == 0 ? 1 : LARGE_UPLOADS_MAX);
		CU_ASSERT_EQUAL(begin_upload(&fixture, 1, 101, total, true), STATUS_OK);
		CU_ASSERT_EQUAL(begin_upload(&fixture, 2, 102, total, true), STATUS_RETRY);
		CU_ASSERT_EQUAL(begin_upload(&fixture, 1, 103, total, false), STATUS_RETRY);
		/* The first holder's time is over, so its upload gives way to that of the next. */
		CU_ASSERT_EQUAL(begin_upload(&fixture, 1, 104, total, true), STATUS_OK);
		CU_ASSERT_EQUAL(begin_upload(&fixture, 1, 101, total, false), STATUS_RETRY);
		CU_ASSERT_EQUAL(stats_of(&fixture).open, others + 1);
		fixture_close(&fixture);
	}
}

/* Another owner was between: what he did with the parts is not known. */
static void a_new_epoch_ends_an_upload(void)
{
	struct fixture fixture;
	uint64_t random = 5;

	open_fixture(&fixture);
	CU_ASSERT_EQUAL(large_put_pieces(&fixture, 1, 1, TOTAL, PIECE, &random), STATUS_OK);
	partition_set_epoch(fixture_partition(&fixture), 9);
	CU_ASSERT_EQUAL(large_finish(&fixture, 1, 1, TOTAL, 0), STATUS_NOT_FOUND);
	CU_ASSERT_EQUAL(large_put_pieces(&fixture, 1, 1, TOTAL, PIECE, &random), STATUS_OK);
	CU_ASSERT_EQUAL(large_finish(&fixture, 1, 1, TOTAL, 0), STATUS_OK);
	CU_ASSERT_TRUE(large_range_is(&fixture, fixture_get(&fixture, 1), 1, 1, TOTAL,
				      (struct large_range){ 0, TOTAL }));
	CU_ASSERT_EQUAL(large_part_total(&fixture), 13);
	fixture_close(&fixture);
}

/* The partition must not change behind a snapshot: the parts go when it may change again. */
static void a_frozen_partition_keeps_its_parts(void)
{
	struct fixture fixture;

	open_fixture(&fixture);
	for (uint32_t offset = 0; offset < TOTAL - PIECE; offset += PIECE)
		(void)put(&fixture, 1, offset);
	partition_freeze(fixture_partition(&fixture));
	pass(&fixture, LARGE_UPLOAD_IDLE_MS + 1000);
	CU_ASSERT_EQUAL(stats_of(&fixture).open, 0);
	CU_ASSERT(large_part_total(&fixture) > 5);
	partition_thaw(fixture_partition(&fixture));
	pass(&fixture, 1000);
	CU_ASSERT_EQUAL(items_in_memory(&fixture), 0);
	fixture_close(&fixture);
}

/* The streams of a partition's copies, as far as uploads see them. */
struct slow_copy {
	struct partition_listener listener;
	uint32_t waiting; /* writes that it has not sent yet */
};

static void put_waiting(struct partition_listener *listener, const struct item *item,
			const struct item *old)
{
	(void)item;
	(void)old;
	((struct slow_copy *)(void *)listener)->waiting++;
}

static bool has_room(const struct partition_listener *listener)
{
	return ((const struct slow_copy *)(const void *)listener)->waiting == 0;
}

/* Parts wait while a copy has no room; other writes do not. */
static void a_slow_copy_slows_parts_alone(void)
{
	struct slow_copy copy = { .listener = { .put = put_waiting, .has_room = has_room } };
	struct fixture fixture;
	uint64_t random = 8;

	open_fixture(&fixture);
	partition_listen(fixture_partition(&fixture), &copy.listener);
	CU_ASSERT_EQUAL(fixture_put(&fixture, 2, 1), STATUS_OK);
	CU_ASSERT_EQUAL(put(&fixture, 1, 0), STATUS_RETRY);
	CU_ASSERT_EQUAL(fixture_put(&fixture, 2, 2), STATUS_OK);
	CU_ASSERT_EQUAL(copy.waiting, 2);
	copy.waiting = 0;
	CU_ASSERT_EQUAL(put(&fixture, 1, 0), STATUS_OK);
	partition_listen(fixture_partition(&fixture), NULL);
	CU_ASSERT_EQUAL(large_put_pieces(&fixture, 1, 1, TOTAL, PIECE, &random), STATUS_OK);
	fixture_close(&fixture);
}

static void a_full_node_keeps_no_half_value(void)
{
	struct fixture_options options = { .memory_bytes = 1 << 20,
					   .partition_count = 1,
					   .value_size_max = 4 << 20 };
	struct fixture fixture;
	uint64_t random = 8, items;

	fixture_open(&fixture, &options);
	CU_ASSERT_EQUAL(large_put(&fixture, 2, 2, 400000, 0, &random), STATUS_OK);
	items = items_in_memory(&fixture);
	CU_ASSERT_EQUAL(large_put_pieces(&fixture, 1, 1, 700000, 8000, &random), STATUS_NO_SPACE);
	pass(&fixture, 100);
	CU_ASSERT_EQUAL(items_in_memory(&fixture), items);
	CU_ASSERT_EQUAL(large_put_piece(&fixture, 1, 1, 700000, 8000, 0), STATUS_NO_SPACE);
	CU_ASSERT_EQUAL(large_put(&fixture, 1, 2, 300000, 0, &random), STATUS_OK);
	fixture_close(&fixture);
}

/* 16 slabs of 8 parts; the manifest takes one. */
static void a_value_that_cannot_fit_is_refused_at_its_first_piece(void)
{
	struct fixture_options options = { .memory_bytes = 1 << 20,
					   .partition_count = 1,
					   .value_size_max = 4 << 20 };
	struct fixture fixture;
	uint64_t random = 8;

	fixture_open(&fixture, &options);
	CU_ASSERT_EQUAL(large_put_piece(&fixture, 1, 1, 121 * LARGE_PART_SIZE, 8000, 0),
			STATUS_NO_SPACE);
	CU_ASSERT_EQUAL(large_put(&fixture, 2, 2, 120 * LARGE_PART_SIZE, 0, &random), STATUS_OK);
	fixture_close(&fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(pieces_that_make_no_sense_are_refused),
		UNIT_TEST(an_upload_without_an_end_is_dropped),
		UNIT_TEST(late_pieces_of_a_value_leave_nothing),
		UNIT_TEST(one_sender_has_few_uploads_at_a_time),
		UNIT_TEST(the_upload_of_a_holder_keeps_no_other_sender_out),
		UNIT_TEST(the_holder_of_a_key_may_exceed_the_limits_by_one_upload),
		UNIT_TEST(a_new_epoch_ends_an_upload),
		UNIT_TEST(a_frozen_partition_keeps_its_parts),
		UNIT_TEST(a_slow_copy_slows_parts_alone),
		UNIT_TEST(a_full_node_keeps_no_half_value),
		UNIT_TEST(a_value_that_cannot_fit_is_refused_at_its_first_piece),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("large_upload", tests);
}
