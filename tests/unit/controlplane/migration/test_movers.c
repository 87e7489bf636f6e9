/* SPDX-License-Identifier: BSD-3-Clause */
/* Full syncs over real sockets and mover threads. The main thread is the control thread of both
 * nodes, and their workers. The movers come from pthread_create(), so TSan runs this test.
 */
#include <sys/resource.h>
#include <unistd.h>

#include "controlplane/migration/pipe_sockets.h"
#include "tests/unit/controlplane/bus/bus_end.h"
#include "tests/unit/controlplane/migration/sync/sync_sides.h"

#define KEYS 3000u

static struct end buses[2];
static struct pipe_sockets sockets[2];
static struct side *const sides[2] = { &source, &target };

static bool find_bus(void *context __rte_unused, uint64_t node, struct node_address *address)
{
	*address = buses[node - SOURCE_ID].address;
	return true;
}

static void hear_nothing(void *context __rte_unused)
{
}

/* Half of the partitions catch up. */
static void set_up(void)
{
	for (uint32_t i = 0; i < 2; i++) {
		struct dataplane *dataplane = &sides[i]->data.dataplane;

		end_init(&buses[i], SOURCE_ID + i, "movers", 1);
		open_side(sides[i], &world, 0);
		CU_ASSERT_EQUAL_FATAL(reader_registry_create(&dataplane->readers), 0);
		sockets[i] = (struct pipe_sockets){
			buses[i].transport,
			movers_create(&(struct movers_options){ base, dataplane, hear_nothing, NULL }),
			find_bus,
			accept_ticket,
			hear_nothing,
			.context = NULL
		};
		CU_ASSERT_FATAL(sockets[i].movers && pipe_sockets_start(&sockets[i]) == 0);
		sides[i]->host = pipe_sockets_host(&sockets[i]);
	}
	sync_options.batch_size = 2 * SYNC_RECORD_SIZE_MAX;
	for (uint32_t p = 0; p < SIDE_PARTITIONS; p++) {
		put_keys(&source, p, 0, KEYS, 1);
		put_keys(&target, p, 0, p < 2 ? KEYS : 0, 1);
		put_keys(&source, p, 0, KEYS / 3, 2);
		begin_sync(p);
	}
}

static void finish(void)
{
	for (uint32_t i = 0; i < 2; i++) {
		movers_destroy(sockets[i].movers);
		pipe_sockets_fini(&sockets[i]);
		reader_registry_destroy(sides[i]->data.dataplane.readers);
		close_side(sides[i]);
		end_fini(&buses[i]);
	}
}

static uint32_t count_in(enum full_sync_state state)
{
	uint32_t count = 0;

	for (const struct full_sync *sync = source.syncs.first; sync; sync = sync->next)
		count += sync->state == state;
	return count;
}

/* The source's items change meanwhile, and the pace does. */
static void turn(uint32_t number)
{
	event_base_loop(base, EVLOOP_NONBLOCK);
	for (uint32_t i = 0; i < 2; i++) {
		poll_side(sides[i], (struct sync_turn){ .is_metered = number % 64 < 32,
							.may_copy = true,
							.gives_way = number % 2 });
		/* A unit node ends its grace periods without asking other threads. */
		sides[i]->data.is_frozen = true;
		unit_dataplane_turn(&sides[i]->data);
		synchronize_rcu();
		sides[i]->data.node.period->completed = sides[i]->data.node.period->started;
	}
	if (number < KEYS)
		unit_dataplane_put(&source.data, number % SIDE_PARTITIONS, number * 7 % KEYS, 3,
				   VALUE_SIZE, 0);
	sched_yield();
}

#define TURN_UNTIL(condition)                                                                      \
	do {                                                                                       \
		const uint64_t until_ms = world_now_ms(&world) + UINT64_C(6) * WAIT_MS;            \
                                                                                                   \
		for (uint32_t n = 0; !(condition) && world_now_ms(&world) < until_ms; n++)         \
			turn(n);                                                                   \
		CU_ASSERT(condition);                                                              \
	} while (0)

static void run_into_slow_syncs(void)
{
	sync_options.bytes_per_s = 1000;
	TURN_UNTIL(source.syncs.counters.batches_acked >= SIDE_PARTITIONS);
}

/* ---- tests ---- */

static void partitions_are_copied_beside_writes_and_a_change_of_keys(void)
{
	set_up();
	run_into_slow_syncs();
	CU_ASSERT_EQUAL(sockets[0].count, SIDE_PARTITIONS);
	for (uint32_t i = 0; i < 2; i++)
		bus_transport_set_keys(buses[i].transport, &(struct bus_keys){ .count = 1 });
	sync_options.bytes_per_s = 0;
	TURN_UNTIL(count_in(FULL_SYNC_APPLIED) == SIDE_PARTITIONS);
	CU_ASSERT(movers_cpu_us(sockets[0].movers) > 0);
	for (uint32_t p = 0; p < SIDE_PARTITIONS; p++) {
		expect_equal_sides(p, KEYS);
		full_sync_end(&source.syncs, p);
	}
	TURN_UNTIL(!source.syncs.first && sockets[1].count == 0);
	CU_ASSERT(target.syncs.counters.items_kept > KEYS / 2);
	CU_ASSERT(counters_of(&buses[1]).channels.bytes_in > RECORD_SIZE * KEYS);
	finish();
}

static void a_target_that_ends_fails_its_sources(void)
{
	set_up();
	run_into_slow_syncs();
	for (uint32_t p = 0; p < SIDE_PARTITIONS; p++)
		full_sync_end(&target.syncs, p);
	TURN_UNTIL(count_in(FULL_SYNC_FAILED) == SIDE_PARTITIONS && !target.syncs.first);
	finish();
}

static void only_pipes_with_long_segments_break_for_short_ones(void)
{
	for (uint32_t is_short = 0; is_short < 2; is_short++) {
		set_up();
		if (is_short)
			pipe_sockets_shorten(&sockets[0], TARGET_ID);
		run_into_slow_syncs();
		pipe_sockets_shorten(&sockets[0], TARGET_ID);
		sync_options.bytes_per_s = 0;
		TURN_UNTIL(count_in(is_short ? FULL_SYNC_APPLIED : FULL_SYNC_FAILED) ==
			   SIDE_PARTITIONS);
		finish();
	}
}

static void without_a_file_descriptor_the_attempt_fails(void)
{
	struct rlimit files;

	set_up();
	getrlimit(RLIMIT_NOFILE, &files);
	setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, files.rlim_max });
	poll_side(&source, (struct sync_turn){ 0 });
	setrlimit(RLIMIT_NOFILE, &files);
	CU_ASSERT(count_in(FULL_SYNC_FAILED) == SIDE_PARTITIONS && sockets[0].count == 0);
	CU_ASSERT(migration_reason_is_transient(source.syncs.first->reason));
	finish();
}

static void a_node_ends_while_its_pipes_connect_or_copy(void)
{
	set_up();
	turn(0);
	full_sync_end(&source.syncs, 0);
	CU_ASSERT_EQUAL(sockets[0].count, SIDE_PARTITIONS - 1);
	finish();
	set_up();
	run_into_slow_syncs();
	finish();
	CU_ASSERT(sockets[0].count + sockets[1].count == 0);
}

/* The limit just suffices for the target's four sockets, and the bells of four movers. */
static void a_pipe_takes_none_of_the_last_files(void)
{
	struct rlimit files;
	int next;

	set_up();
	poll_side(&source, (struct sync_turn){ 0 });
	next = dup(STDOUT_FILENO);
	close(next);
	getrlimit(RLIMIT_NOFILE, &files);
	setrlimit(RLIMIT_NOFILE,
		  &(struct rlimit){ (rlim_t)next + 2 * SIDE_PARTITIONS, files.rlim_max });
	TURN_UNTIL(count_in(FULL_SYNC_RUNNING) == 0);
	setrlimit(RLIMIT_NOFILE, &files);
	CU_ASSERT(count_in(FULL_SYNC_FAILED) > 0);
	finish();
}

static void a_channel_without_a_ticket_is_closed(void)
{
	set_up();
	run_into_slow_syncs();
	open_to(&buses[0], &buses[1].address, "pipe");
	CU_ASSERT(run_until(is_opened, &buses[0]));
	pipe_sockets_tick(&sockets[1], 1);
	pipe_sockets_tick(&sockets[1], BUS_HANDSHAKE_MS);
	CU_ASSERT_EQUAL(sockets[1].count, SIDE_PARTITIONS + 1);
	pipe_sockets_tick(&sockets[1], 1 + BUS_HANDSHAKE_MS);
	CU_ASSERT_EQUAL(sockets[1].count, SIDE_PARTITIONS);
	CU_ASSERT(run_until(is_closed, &buses[0]));
	finish();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(partitions_are_copied_beside_writes_and_a_change_of_keys),
		UNIT_TEST(a_target_that_ends_fails_its_sources),
		UNIT_TEST(only_pipes_with_long_segments_break_for_short_ones),
		UNIT_TEST(without_a_file_descriptor_the_attempt_fails),
		UNIT_TEST(a_node_ends_while_its_pipes_connect_or_copy),
		UNIT_TEST(a_pipe_takes_none_of_the_last_files),
		UNIT_TEST(a_channel_without_a_ticket_is_closed),
		{ NULL, NULL },
	};

	unit_eal_init();
	world_os_init(&world);
	base = event_base_new();
	return unit_run("movers", tests);
}
