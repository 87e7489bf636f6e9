/* SPDX-License-Identifier: BSD-3-Clause */
/* Pipes on a modelled link, which delivers its rate, or the sum of their windows in a round trip. */
#include <sys/param.h>

#include "controlplane/migration/link_share.h"
#include "controlplane/migration/sync/migration.h"
#include "tests/unit/unit.h"

#define FLOW_COUNT 16u
#define GBIT 125000u

struct model {
	struct link_share link;
	struct link_flow flows[FLOW_COUNT];
	uint64_t windows[FLOW_COUNT];
	uint64_t bytes_per_ms;
	uint64_t round_trip_us;
	uint64_t now_ms;
	/* The last millisecond had this queue, and delivered so many bytes. */
	uint64_t queued;
	uint64_t delivered;
};

static void start(struct model *model, uint64_t bytes_per_ms, uint64_t round_trip_us)
{
	*model = (struct model){ .bytes_per_ms = bytes_per_ms,
				 .round_trip_us = round_trip_us,
				 .now_ms = 1000000 };
	for (uint32_t i = 0; i < FLOW_COUNT; i++) {
		model->flows[i].node = 1 + i % 3;
		model->windows[i] = 1000;
	}
}

/* The first 'count' flows are busy. They measure their round trip through the queue. */
static void run(struct model *model, uint32_t count, uint32_t ms)
{
	const uint64_t on_wire = model->bytes_per_ms * model->round_trip_us / 1000;

	for (const uint64_t end_ms = model->now_ms + ms; model->now_ms < end_ms; model->now_ms++) {
		const uint64_t seen_us =
			model->round_trip_us + model->queued * 1000 / model->bytes_per_ms;
		uint64_t sum = 0;

		for (uint32_t i = 0; i < count; i++)
			sum += model->windows[i];
		model->queued = sum - MIN(sum, on_wire);
		model->delivered = MIN(model->bytes_per_ms, sum * 1000 / model->round_trip_us);
		for (uint32_t i = 0; i < count; i++)
			model->windows[i] = link_share_receive(&model->link, &model->flows[i],
							       model->delivered / count,
							       (uint32_t)seen_us, model->now_ms);
	}
}

/* The rate is measured in whole milliseconds, so it can be a tenth too high. */
static void expect_full_link_and_short_queue(const struct model *model)
{
	const uint64_t queue_us =
		(model->round_trip_us * 3 / 2 + LINK_SLACK_US) * 11 / 10 - model->round_trip_us;

	CU_ASSERT_EQUAL(model->delivered, model->bytes_per_ms);
	CU_ASSERT(model->queued <=
		  LINK_QUEUE_SIZE + model->bytes_per_ms * queue_us / 1000 +
			  MIN(LINK_HEADROOM_SIZE, (uint64_t)GBIT * model->round_trip_us / 1000));
}

static void any_link_is_full_and_has_a_short_queue(void)
{
	static const uint32_t round_trips_us[] = { 50, 2000, 20000 };
	struct model model;

	for (uint64_t rate = GBIT / 100; rate <= UINT64_C(100) * GBIT; rate *= 10) {
		for (uint32_t i = 0; i < 3; i++) {
			for (uint32_t count = 1; count <= FLOW_COUNT; count *= 4) {
				start(&model, rate, round_trips_us[i]);
				run(&model, count, 30000);
				expect_full_link_and_short_queue(&model);
			}
		}
	}
}

static void pipes_that_stall_or_end_leave_their_part_to_the_others(void)
{
	struct model model;

	start(&model, GBIT, 2000);
	run(&model, FLOW_COUNT, 500);
	run(&model, 4, 100);
	expect_full_link_and_short_queue(&model);
	for (uint32_t i = 1; i < FLOW_COUNT; i++)
		link_share_leave(&model.link, &model.flows[i]);
	run(&model, 1, 2);
	expect_full_link_and_short_queue(&model);
}

static void a_far_source_gets_a_larger_window_than_a_near_one(void)
{
	struct link_share link = { 0 };
	struct link_flow near = { .node = 1 }, far = { .node = 2 };

	link_share_receive(&link, &far, 1, 10000, 1);
	CU_ASSERT(link_share_receive(&link, &near, 1, 50, 1) < LINK_ROOM_FACTOR * GBIT);
	CU_ASSERT(link_share_receive(&link, &far, 1, 10000, 1) > 5 * LINK_ROOM_FACTOR * GBIT);
}

static void only_a_young_pipe_that_has_seen_no_queue_gets_more_than_its_part(void)
{
	struct link_share link = { 0 };
	struct link_flow lucky = { .node = 1 }, queued = { .node = 1 };
	const uint32_t queued_us = 3001 + LINK_SLACK_US;
	uint32_t part;

	link_share_receive(&link, &lucky, 1, 2000, 1);
	part = link_share_receive(&link, &queued, 1, queued_us, 1);
	CU_ASSERT_EQUAL(link_share_receive(&link, &lucky, 1, 2000, 1), LINK_ROOM_FACTOR * part);
	link_share_receive(&link, &queued, 1, queued_us, 1 + LINK_YOUNG_MS);
	part = link_share_receive(&link, &queued, 1, queued_us, 1 + LINK_YOUNG_MS);
	CU_ASSERT_EQUAL(link_share_receive(&link, &lucky, 1, 2000, 1 + LINK_YOUNG_MS), part);
}

static void a_longer_path_is_learned_after_a_pause(void)
{
	struct model model;

	start(&model, GBIT, 50);
	run(&model, 4, 500);
	model.round_trip_us = 10000;
	model.queued = 0;
	model.now_ms += 5000;
	run(&model, 4, 500);
	expect_full_link_and_short_queue(&model);
}

static void more_sources_than_are_remembered_get_windows(void)
{
	struct link_share link = { 0 };

	for (uint64_t node = 1; node <= UINT64_C(3) * LINK_SOURCE_COUNT_MAX; node++) {
		struct link_flow flow = { .node = node };

		CU_ASSERT(link_share_receive(&link, &flow, 1, 2000, 1) > 2 * GBIT);
		link_share_leave(&link, &flow);
	}
}

/* For a second, each flow moves all that it may. Odd flows send, and even ones receive. */
static void expect_total_rate(struct model *model, uint64_t rate)
{
	const uint64_t part = rate / (FLOW_COUNT / 2);
	uint64_t moved[FLOW_COUNT] = { 0 }, sums[2] = { 0 };

	for (uint32_t turn = 0; turn < 10000; turn++) {
		model->now_ms += turn % 10 == 0;
		for (uint32_t i = 0; i < FLOW_COUNT; i++) {
			const size_t size = link_share_book(&model->link, &model->flows[i],
							    i % 2 ? LINK_OUT : LINK_IN, rate,
							    MIGRATION_BATCH_SIZE, model->now_ms);

			CU_ASSERT_FATAL(size > 0 || model->flows[i].due_ms > model->now_ms);
			model->flows[i].booked -= size;
			moved[i] += size;
		}
	}
	for (uint32_t i = 0; i < FLOW_COUNT; i++) {
		CU_ASSERT(moved[i] > part / 2);
		sums[i % 2] += moved[i];
	}
	for (uint32_t i = 0; i < 2; i++)
		CU_ASSERT(sums[i] > rate * 92 / 100 && sums[i] < rate * 108 / 100);
}

static void each_direction_keeps_the_total_rate_and_no_pipe_starves(void)
{
	struct model model;

	start(&model, GBIT, 50);
	expect_total_rate(&model, 1u << 20);
	expect_total_rate(&model, 1u << 30);
	expect_total_rate(&model, 50u << 20);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(any_link_is_full_and_has_a_short_queue),
		UNIT_TEST(pipes_that_stall_or_end_leave_their_part_to_the_others),
		UNIT_TEST(a_far_source_gets_a_larger_window_than_a_near_one),
		UNIT_TEST(only_a_young_pipe_that_has_seen_no_queue_gets_more_than_its_part),
		UNIT_TEST(a_longer_path_is_learned_after_a_pause),
		UNIT_TEST(more_sources_than_are_remembered_get_windows),
		UNIT_TEST(each_direction_keeps_the_total_rate_and_no_pipe_starves),
		{ NULL, NULL },
	};

	return unit_run("link_share", tests);
}
