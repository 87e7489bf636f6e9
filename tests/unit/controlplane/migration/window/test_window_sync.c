/* SPDX-License-Identifier: BSD-3-Clause */
/* Both ends of a full sync with release 0.4.0, stepped by hand. Each batch has one item. */
#include "controlplane/migration/window/window_sync.h"

#include "controlplane/membership/node.h"
#include "dataplane/dataplane_copies.h"
#include "tests/unit/failing_memory.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_dataplane.h"
#include "tests/unit/unit_shipped.h"

#define P 1u
#define COPY 77u
#define WINDOW 4u
#define RECORD_SIZE UINT64_C(100)
#define VALUE_SIZE (RECORD_SIZE - SYNC_RECORD_HEADER_SIZE - UNIT_KEY_SIZE)
#define FRAMES_MAX 4096u

struct end {
	struct unit_dataplane data;
	struct node self;
	struct full_syncs syncs;
	uint32_t sent;
	uint32_t delivered;
	struct batch_frame frames[FRAMES_MAX]; /* all that it has sent */
};

static struct end source, target;
static struct migration_options options;
static struct unit_shipped *shipped;
static uint64_t now_ms;

static uint64_t tell_time(void *context)
{
	(void)context;
	return now_ms;
}

static void keep(void *context, uint64_t node, const uint8_t *bytes, size_t size)
{
	struct end *end = context;
	struct batch_frame *frame = &end->frames[end->sent++];

	(void)node;
	CU_ASSERT_FATAL(end->sent < FRAMES_MAX);
	*frame = (struct batch_frame){ .bytes = malloc(size), .size = size };
	CU_ASSERT_PTR_NOT_NULL_FATAL(frame->bytes);
	memcpy(frame->bytes, bytes, size);
}

static void open_end(struct end *end, uint32_t number, size_t memory_bytes)
{
	static const struct world world = { tell_time, tell_time, NULL, tell_time,
					    .context = NULL };

	unit_dataplane_create(&end->data,
			      &(struct unit_node_options){ .partition_count = 2,
							   .memory_limit_bytes = memory_bytes,
							   .number = number });
	end->self = (struct node){ .id = number + 1, .generation = 1 };
	end->sent = end->delivered = 0;
	end->syncs = (struct full_syncs){ .options = &options,
					  .dataplane = &end->data.dataplane,
					  .reader = &end->data.reader,
					  .world = &world,
					  .send = keep,
					  .context = end };
}

static struct partition *partition_of(const struct end *end)
{
	return unit_dataplane_partition(&end->data, P);
}

static struct partition_stats stats_of(const struct end *end)
{
	struct partition_stats stats;

	partition_stats(partition_of(end), &stats);
	return stats;
}

static struct full_sync *sync_of(const struct end *end)
{
	struct full_sync *sync = full_sync_find(&end->syncs, P);

	CU_ASSERT_PTR_NOT_NULL_FATAL(sync);
	return sync;
}

static struct full_sync_name name_with(const struct end *peer)
{
	return (struct full_sync_name){ P, COPY, peer->self.id };
}

static void begin_copy(void)
{
	struct partition_command command = {
		.kind = PARTITION_BEGIN_COPY, .partition = P, .copy = COPY, .token = 1
	};

	CU_ASSERT_EQUAL_FATAL(dataplane_keep_copies(&target.data.dataplane,
						    &(struct copy_settings){ .lease_ms = 1500 },
						    false),
			      0);
	unit_node_command(&target.data.node, &command);
	CU_ASSERT_FATAL(command.is_ok);
}

static void begin_with(uint32_t items, uint32_t value_size, size_t target_bytes)
{
	now_ms = 1000;
	migration_options_default(&options);
	options.batch_size = SYNC_BATCH_FRAME_SIZE_MIN;
	options.window = WINDOW;
	open_end(&source, 0, 0);
	open_end(&target, 1, target_bytes);
	for (uint32_t i = 0; i < items; i++) {
		unit_dataplane_turn(&source.data);
		CU_ASSERT_FATAL(unit_dataplane_put(&source.data, P, i, 1, value_size, 0));
	}
	shipped = unit_shipped_create();
	partition_begin_export(partition_of(&source), &shipped->export, 0);
	begin_copy();
	CU_ASSERT_FATAL(full_sync_receive(&target.syncs, name_with(&source), SYNC_BY_WINDOW, 0));
	CU_ASSERT_FATAL(full_sync_send(&source.syncs, name_with(&target), SYNC_BY_WINDOW, false));
}

static void begin(uint32_t items)
{
	begin_with(items, VALUE_SIZE, 0);
}

static void close_end(struct end *end)
{
	unit_dataplane_turn(&end->data);
	full_syncs_fini(&end->syncs);
	unit_dataplane_destroy(&end->data);
	for (uint32_t i = 0; i < end->sent; i++)
		free(end->frames[i].bytes);
}

static void finish(void)
{
	partition_end_export(partition_of(&source));
	unit_shipped_destroy(shipped);
	close_end(&source);
	close_end(&target);
}

/* ---- frames ---- */

static struct sync_frame frame_at(const struct end *end, uint32_t index)
{
	struct sync_frame frame;

	CU_ASSERT_FATAL(index < end->sent);
	CU_ASSERT_EQUAL_FATAL(
		sync_frame_decode(&frame, end->frames[index].bytes, end->frames[index].size), 0);
	return frame;
}

static struct sync_batch batch_at(uint32_t index)
{
	const struct sync_frame frame = frame_at(&source, index);
	struct sync_batch batch;

	CU_ASSERT_EQUAL_FATAL(sync_batch_decode(&batch, &frame), 0);
	return batch;
}

static struct sync_ack answer_at(uint32_t index)
{
	const struct sync_frame frame = frame_at(&target, index);
	struct sync_ack ack;

	CU_ASSERT_EQUAL_FATAL(sync_ack_decode(&ack, &frame), 0);
	return ack;
}

static void deliver_batch(uint32_t index)
{
	const struct sync_batch batch = batch_at(index);

	full_syncs_take_batch(&target.syncs, source.self.id, &batch);
}

static void deliver_answers(void)
{
	while (target.delivered < target.sent) {
		const struct sync_ack ack = answer_at(target.delivered++);

		full_syncs_take_ack(&source.syncs, target.self.id, &ack);
	}
}

/* ---- time ---- */

/* Turns of its worker and of its control thread, in no time. */
static void step(struct end *end, uint32_t turns)
{
	for (uint32_t i = 0; i < turns; i++) {
		unit_dataplane_turn(&end->data);
		if (end->syncs.first)
			full_sync_poll(end->syncs.first, (struct sync_turn){ .may_copy = true });
		full_syncs_reap(&end->syncs);
	}
}

/* All frames arrive. */
static void pass(uint32_t ms)
{
	for (uint32_t i = 0; i < ms; i++) {
		now_ms++;
		unit_node_advance(&target.data.node, 1);
		step(&source, 1);
		while (source.delivered < source.sent)
			deliver_batch(source.delivered++);
		step(&target, 4);
		deliver_answers();
	}
}

/* Frames that the source has sent by then, if none arrives. */
static uint32_t sent_at(uint64_t ms)
{
	now_ms = ms;
	step(&source, 2 * WINDOW);
	return source.sent;
}

/* ---- tests ---- */

static void every_item_is_sent_once_and_applied(void)
{
	begin(50);
	pass(100);
	CU_ASSERT_EQUAL(sync_of(&source)->state, FULL_SYNC_APPLIED);
	CU_ASSERT_TRUE(source.syncs.has_news);
	CU_ASSERT_EQUAL(source.sent, 50);
	CU_ASSERT_EQUAL(sync_of(&source)->bytes, 50 * RECORD_SIZE);
	CU_ASSERT_EQUAL(sync_of(&target)->bytes, 50 * RECORD_SIZE);
	CU_ASSERT_EQUAL(source.syncs.counters.items_sent, 50);
	CU_ASSERT_EQUAL(target.syncs.counters.records_received, 50);
	CU_ASSERT_EQUAL(stats_of(&target).items, 50);
	CU_ASSERT_EQUAL(stats_of(&target).digest, stats_of(&source).digest);
	finish();
}

static void an_empty_partition_needs_no_frame(void)
{
	begin(0);
	pass(2);
	CU_ASSERT_EQUAL(sync_of(&source)->state, FULL_SYNC_APPLIED);
	CU_ASSERT_EQUAL(source.sent + target.sent, 0);
	finish();
}

static void the_window_bounds_what_is_under_way(void)
{
	begin(50);
	full_sync_poll(sync_of(&source), (struct sync_turn){ 0 });
	CU_ASSERT_EQUAL(source.sent, 0);
	CU_ASSERT_EQUAL(sent_at(1000), WINDOW);
	deliver_batch(0);
	step(&target, 10);
	deliver_answers();
	CU_ASSERT_EQUAL(sent_at(1000), WINDOW + 1);
	CU_ASSERT_EQUAL(batch_at(WINDOW).first, WINDOW + 1);
	finish();
}

/* 100 batches a second, after the 3 for which 20 ms of the rate are saved up. */
static void bytes_per_second_hold_the_scan_back(void)
{
	begin(500);
	options.bytes_per_s = 100 * RECORD_SIZE;
	full_syncs_follow_rate(&source.syncs);
	pass(1005);
	CU_ASSERT_EQUAL(source.sent, 103);
	pass(1000);
	CU_ASSERT_EQUAL(source.sent, 203);
	options.bytes_per_s = 0;
	full_syncs_follow_rate(&source.syncs);
	pass(400);
	CU_ASSERT_EQUAL(sync_of(&source)->state, FULL_SYNC_APPLIED);
	finish();
}

static void a_lost_acknowledgement_is_sent_again(void)
{
	begin(1);
	sent_at(1000);
	deliver_batch(source.delivered++);
	step(&target, 10);
	target.delivered = target.sent;
	full_syncs_connected(&target.syncs, source.self.id);
	pass(10);
	CU_ASSERT_EQUAL(sync_of(&source)->state, FULL_SYNC_APPLIED);
	CU_ASSERT_EQUAL(source.sent, 1);
	finish();
}

static bool has_undelivered_frame(void *context, uint64_t node)
{
	const struct end *end = context;

	(void)node;
	return end->delivered < end->sent;
}

static void the_scan_waits_for_a_backlogged_link(void)
{
	begin(WINDOW);
	source.syncs.is_backlogged = has_undelivered_frame;
	CU_ASSERT_EQUAL(sent_at(1000), 1);
	CU_ASSERT_EQUAL(sync_of(&source)->pace, MIGRATION_WAITS);
	pass(20);
	CU_ASSERT_EQUAL(sync_of(&source)->state, FULL_SYNC_APPLIED);
	finish();
}

static void batches_are_sent_again_only_after_a_loss(void)
{
	begin(WINDOW);
	CU_ASSERT_EQUAL(sent_at(1000), 4);
	CU_ASSERT_EQUAL(sent_at(10000), 4);
	deliver_batch(0);
	step(&target, 10);
	deliver_answers();
	source.delivered = source.sent;

	full_syncs_connected(&source.syncs, target.self.id + 1);
	CU_ASSERT_EQUAL(sent_at(10001), 4);
	full_syncs_connected(&source.syncs, target.self.id);
	CU_ASSERT_EQUAL(sent_at(10001), 7);
	CU_ASSERT_EQUAL(batch_at(4).first, 2);
	CU_ASSERT_EQUAL(sync_of(&source)->state, FULL_SYNC_SCANNED);
	pass(10);
	CU_ASSERT_EQUAL(sync_of(&source)->state, FULL_SYNC_APPLIED);
	CU_ASSERT_EQUAL(target.syncs.counters.records_received, WINDOW);
	finish();
}

static void acknowledged_is_what_was_applied(void)
{
	begin(WINDOW);
	sent_at(1000);
	deliver_batch(0);
	target.data.node.stalled = 1;
	step(&target, 10);
	CU_ASSERT_EQUAL(target.sent, 0);
	target.data.node.stalled = 0;
	step(&target, 10);
	CU_ASSERT_EQUAL(stats_of(&target).items, 1);
	CU_ASSERT_EQUAL(target.sent, 1);
	CU_ASSERT_EQUAL(answer_at(0).reason, MIGRATION_NO_REASON);
	CU_ASSERT_EQUAL(answer_at(0).batch, 1);
	finish();
}

static void what_comes_twice_or_too_early_is_not_applied(void)
{
	begin(WINDOW);
	sent_at(1000);
	deliver_batch(1);
	CU_ASSERT_EQUAL(answer_at(0).batch, 0);
	deliver_batch(0);
	deliver_batch(0);
	CU_ASSERT_EQUAL(answer_at(1).batch, 0);
	step(&target, 10);
	deliver_batch(0);
	CU_ASSERT_EQUAL(target.sent, 4);
	CU_ASSERT_EQUAL(answer_at(3).batch, 1);
	CU_ASSERT_EQUAL(target.syncs.counters.records_received, 1);
	CU_ASSERT_EQUAL(stats_of(&target).items, 1);
	finish();
}

static void acknowledgements_that_are_old_or_for_nothing_sent_change_nothing(void)
{
	struct sync_ack ack;

	begin(50);
	sent_at(1000);
	deliver_batch(0);
	deliver_batch(1);
	step(&target, 10);
	deliver_answers();
	ack = answer_at(0);
	full_syncs_take_ack(&source.syncs, target.self.id, &ack);
	ack.batch = WINDOW + 1;
	full_syncs_take_ack(&source.syncs, target.self.id, &ack);
	ack.batch = WINDOW;
	ack.job++;
	full_syncs_take_ack(&source.syncs, target.self.id, &ack);
	CU_ASSERT_EQUAL(sync_of(&source)->batch_acked, 2);
	CU_ASSERT_EQUAL(source.syncs.counters.unknown, 1);
	finish();
}

static void batches_of_earlier_copies_and_of_strangers_are_refused(void)
{
	struct sync_batch batch;

	begin(WINDOW);
	sent_at(1000);
	batch = batch_at(0);
	full_syncs_take_batch(&target.syncs, source.self.id + 5, &batch);
	batch.job++;
	full_syncs_take_batch(&target.syncs, source.self.id, &batch);
	step(&target, 10);
	for (uint32_t i = 0; i < 2; i++) {
		CU_ASSERT_EQUAL(answer_at(i).reason, MIGRATION_UNKNOWN_JOB);
		CU_ASSERT_EQUAL(answer_at(i).job, COPY + i);
	}
	CU_ASSERT_EQUAL(target.syncs.counters.unknown, 2);
	CU_ASSERT_EQUAL(stats_of(&target).items, 0);
	CU_ASSERT_EQUAL(sync_of(&target)->state, FULL_SYNC_RUNNING);
	finish();
}

static void a_target_that_has_no_such_job_fails_the_source(void)
{
	begin(WINDOW);
	full_sync_end(&target.syncs, P);
	pass(2);
	CU_ASSERT_EQUAL(sync_of(&source)->state, FULL_SYNC_FAILED);
	CU_ASSERT_EQUAL(sync_of(&source)->reason, MIGRATION_UNKNOWN_JOB);
	finish();
}

static void a_target_without_memory_fails_both_ends(void)
{
	begin_with(500, 8000, (size_t)2 << 20);
	pass(3000);
	CU_ASSERT_EQUAL(sync_of(&target)->reason, MIGRATION_OUT_OF_MEMORY);
	CU_ASSERT_EQUAL(sync_of(&source)->state, FULL_SYNC_FAILED);
	CU_ASSERT_EQUAL(sync_of(&source)->reason, MIGRATION_OUT_OF_MEMORY);
	CU_ASSERT_EQUAL(sync_of(&source)->batch_acked, stats_of(&target).items);
	finish();
}

static void a_silent_target_is_given_up(void)
{
	begin(WINDOW);
	sent_at(1000);
	sent_at(1000 + options.silence_ms_max - 1);
	CU_ASSERT_EQUAL(sync_of(&source)->state, FULL_SYNC_SCANNED);
	CU_ASSERT_FALSE(source.syncs.has_news);
	sent_at(1000 + options.silence_ms_max);
	CU_ASSERT_EQUAL(sync_of(&source)->state, FULL_SYNC_FAILED);
	CU_ASSERT_EQUAL(sync_of(&source)->reason, MIGRATION_PEER_SILENT);
	CU_ASSERT_TRUE(source.syncs.has_news);
	finish();
}

static void batches_that_wait_at_the_end_are_not_applied(void)
{
	begin(50);
	sent_at(1000);
	for (uint32_t i = 0; i < WINDOW; i++)
		deliver_batch(i);
	full_sync_end(&target.syncs, P);
	full_sync_end(&source.syncs, P);
	CU_ASSERT_FALSE(full_sync_receive(&target.syncs, name_with(&source), SYNC_BY_WINDOW, 0));
	step(&target, 10);
	CU_ASSERT_EQUAL(sent_at(2000), WINDOW);
	CU_ASSERT_EQUAL(target.sent, 0);
	CU_ASSERT_EQUAL(stats_of(&target).items, 0);
	CU_ASSERT_PTR_NULL(source.syncs.first);
	CU_ASSERT_PTR_NULL(target.syncs.first);
	finish();
}

/* The worker reads the batch from its memory. */
static void an_end_outlives_the_batch_that_a_worker_has(void)
{
	begin(WINDOW);
	sent_at(1000);
	deliver_batch(0);
	step(&target, 1);
	target.data.node.stalled = 1;
	step(&target, 1);
	full_sync_end(&target.syncs, P);
	step(&target, 10);
	CU_ASSERT_EQUAL(sync_of(&target)->state, FULL_SYNC_ENDING);
	CU_ASSERT_EQUAL(stats_of(&target).items, 0);
	target.data.node.stalled = 0;
	step(&target, 10);
	CU_ASSERT_PTR_NULL(target.syncs.first);
	CU_ASSERT_EQUAL(stats_of(&target).items, 1);
	finish();
}

static void the_batches_of_a_second_scan_follow_those_of_the_first(void)
{
	begin(10);
	pass(20);
	CU_ASSERT_TRUE(unit_dataplane_put(&source.data, P, 3, 2, VALUE_SIZE, 0));
	partition_end_export(partition_of(&source));
	partition_begin_export(partition_of(&source), &shipped->export,
			       stats_of(&source).version_last);
	full_sync_scan_again(sync_of(&source));
	pass(20);
	CU_ASSERT_EQUAL(source.sent, 11);
	CU_ASSERT_EQUAL(batch_at(10).first, 11);
	CU_ASSERT_EQUAL(sync_of(&source)->state, FULL_SYNC_APPLIED);
	CU_ASSERT_EQUAL(stats_of(&target).digest, stats_of(&source).digest);
	finish();
}

static void a_source_without_memory_says_so_and_keeps_nothing(void)
{
	begin(0);
	full_syncs_fini(&source.syncs);
	for (uint32_t count = 0; MEMORY_CAN_FAIL && count < 2; count++) {
		uint32_t failed;
		bool is_begun;

		memory_count();
		memory_fail_after(count, false);
		is_begun = full_sync_send(&source.syncs, name_with(&target), SYNC_BY_WINDOW, false);
		failed = memory_fail_no_more();
		step(&source, 2);
		CU_ASSERT_EQUAL(memory_left_over(), 0);
		CU_ASSERT_EQUAL(failed, 1);
		CU_ASSERT_FALSE(is_begun);
		CU_ASSERT_PTR_NULL(source.syncs.first);
	}
	CU_ASSERT_TRUE(full_sync_send(&source.syncs, name_with(&target), SYNC_BY_WINDOW, false));
	finish();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(every_item_is_sent_once_and_applied),
		UNIT_TEST(an_empty_partition_needs_no_frame),
		UNIT_TEST(the_window_bounds_what_is_under_way),
		UNIT_TEST(bytes_per_second_hold_the_scan_back),
		UNIT_TEST(batches_are_sent_again_only_after_a_loss),
		UNIT_TEST(a_lost_acknowledgement_is_sent_again),
		UNIT_TEST(the_scan_waits_for_a_backlogged_link),
		UNIT_TEST(acknowledged_is_what_was_applied),
		UNIT_TEST(what_comes_twice_or_too_early_is_not_applied),
		UNIT_TEST(acknowledgements_that_are_old_or_for_nothing_sent_change_nothing),
		UNIT_TEST(batches_of_earlier_copies_and_of_strangers_are_refused),
		UNIT_TEST(a_target_that_has_no_such_job_fails_the_source),
		UNIT_TEST(a_target_without_memory_fails_both_ends),
		UNIT_TEST(a_silent_target_is_given_up),
		UNIT_TEST(batches_that_wait_at_the_end_are_not_applied),
		UNIT_TEST(an_end_outlives_the_batch_that_a_worker_has),
		UNIT_TEST(the_batches_of_a_second_scan_follow_those_of_the_first),
		UNIT_TEST(a_source_without_memory_says_so_and_keeps_nothing),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("window_sync", tests);
}
