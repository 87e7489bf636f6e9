/* SPDX-License-Identifier: BSD-3-Clause */
/* The ages that decide whether a write is sent anew do not follow a clock that NTP slews. */
#include <sys/syscall.h>
#include <unistd.h>

#include "dataplane/client/client_world.h"
#include "dataplane/core/core_time.h"
#include "dataplane/replication/replication_core.h"
#include "dataplane/replication/replication_state.h"
#include "tests/unit/dataplane/resp/resp_story.h"

#define HOUR_MS UINT64_C(3600000)

static time_t slewed_s;

/* This replaces the C library's function. NTP changes all clocks but the raw one. */
int clock_gettime(clockid_t id, struct timespec *time)
{
	const int result = (int)syscall(SYS_clock_gettime, id, time);

	if (id != CLOCK_MONOTONIC_RAW)
		time->tv_sec += slewed_s;
	return result;
}

static void workers_and_clients_read_the_raw_clock(void)
{
	struct story *story = begin(1, 1);
	struct core *core = story->host.core;
	uint64_t now_ms, raw_ms, client_us;
	struct client_world world;

	client_world_init(&world);
	client_us = world.now_us(NULL);
	/* Each reading asks the kernel. */
	core->clock.anchor_ticks = core->raw_clock.anchor_ticks = 0;
	core_time_read(core);
	now_ms = core->now_ms;
	raw_ms = core->raw_ms;
	slewed_s = HOUR_MS / 1000;
	core_time_read(core);
	CU_ASSERT(core->now_ms - now_ms >= HOUR_MS);
	CU_ASSERT(core->raw_ms - raw_ms < HOUR_MS);
	CU_ASSERT(world.now_us(NULL) - client_us < 1000 * HOUR_MS);
	slewed_s = 0;
	end(story);
}

/* Node 0 forwards a write to a silent owner at 'sent_ms', while its monotonic clock loses a tenth.
 * Its log of answers begins at 100 ms, and it owns the partition after a second.
 */
static void fail_over_slewed(uint32_t sent_ms, const char *expected)
{
	const uint32_t partition = wire_partition_of("k", 1, UNIT_CLUSTER_PARTITIONS);
	struct story *story = begin(2, 1);
	struct core *core = story->host.core;
	struct answer_log *log;

	CU_ASSERT_EQUAL_FATAL(
		replication_core_prepare(core, &(struct copy_settings){ .lease_ms = 1500 }, true),
		0);
	log = replication_apply_answers(core->replication->apply, partition);
	story->cluster.keeps_copies = true;
	unit_cluster_agree(&story->cluster, partition, 1, 3);
	story->cluster.decide = silence_node_1;
	for (uint32_t ms = 0; ms < 1000; ms += 10) {
		if (ms == sent_ms)
			give_text(story, "INCR k\n");
		if (ms == 100)
			answer_log_confirm(log, core->steady_ms);
		turn(story);
		unit_node_advance_slewed(&story->cluster.nodes[0], 9, 10);
	}
	unit_cluster_believe(&story->cluster, 0, partition, 0, 4);
	pass_ms(story, 500);
	check(story, "", expected);
	end(story);
}

static void a_slewed_sender_repeats_only_a_write_that_is_younger_than_the_log(void)
{
	fail_over_slewed(90, "-ERR may be done or not~");
	fail_over_slewed(110, ":1 ");
}

static void the_raw_time_is_never_stale(void)
{
	struct story *story = begin(1, 1);
	struct core *core = story->host.core;
	uint64_t end_ms, stale_count = 0;

	core_time_read(core);
	for (end_ms = core->raw_ms + 20; core->raw_ms < end_ms;) {
		const uint64_t tsc = core_time_read(core);
		const uint64_t ns =
			core->raw_clock.epoch_ns + core_clock_count_ns(&core->raw_clock, tsc);

		stale_count += core->raw_ms < (ns - 1000) / 1000000;
	}
	CU_ASSERT_EQUAL(stale_count, 0);
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(workers_and_clients_read_the_raw_clock),
		UNIT_TEST(a_slewed_sender_repeats_only_a_write_that_is_younger_than_the_log),
		UNIT_TEST(the_raw_time_is_never_stale),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("core_time", tests);
}
