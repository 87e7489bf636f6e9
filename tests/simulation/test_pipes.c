/* SPDX-License-Identifier: BSD-3-Clause */
/* Pipes break and their nodes die at each frame, and kept copies catch up or give way. */
#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/migration/sync/sync_sizes.h"
#include "controlplane/recovery/recovery_state.h"
#include "storage/base/version.h"
#include "tests/simulation/move_scenes.h"

enum pipe_fault { KILL_SOURCE, KILL_TARGET, BREAK_PIPE, PIPE_FAULT_COUNT };

static const struct replica *replica_at(const struct sim *sim, uint32_t index, uint32_t p)
{
	return &migrator_at(sim, index)->manager->replica[p];
}

/* Gives the node a kept copy of partition p, with the first keys of P, as a file would. Each is so
 * many versions newer than the owner's item.
 */
static void load_copy(struct sim *sim, uint32_t index, uint32_t p, uint32_t count, uint64_t ahead)
{
	unit_node_command(
		&data_at(sim, index)->node,
		&(struct partition_command){ .kind = PARTITION_BEGIN_IMPORT, .partition = p });
	for (uint32_t number = 0; number < count; number++) {
		struct record record =
			record_of_item(unit_dataplane_get(data_at(sim, 0), P, number));
		uint8_t key[UNIT_KEY_SIZE];
		enum status status;

		unit_dataplane_key(key, p, number);
		record.key = key;
		record.version += ahead;
		do {
			unit_dataplane_turn(data_at(sim, index));
			shard_apply(sim_node_core_of(node_at(sim, index), p)->shard,
				    unit_dataplane_partition(data_at(sim, index), p), &record, 1,
				    &status);
		} while (status == STATUS_RETRY);
	}
	CU_ASSERT(migrator_keep_copy(migrator_at(sim, index), p));
	run_ms(sim, 200);
}

/* Fills P in a cluster with two copies. Returns the node that has none of P. */
static uint32_t fill_two_copies(struct sim *sim)
{
	RUN_UNTIL(sim, WAIT_MS_MAX, are_all_copied(sim));
	fill_keys(sim, 500);
	run_ms(sim, 200);
	return sim_is_backup(node_at(sim, 1), P) ? 2 : 1;
}

/* Runs until so many frames have arrived in pipes. Returns false if the move has ended before. */
static bool run_to_frame(struct sim *sim, uint32_t target, uint32_t count)
{
	while (count > 0 && !migrator_is_idle(migrator_at(sim, target))) {
		count -= sim->heap.events[0].kind == EVENT_PIPE && sim->heap.events[0].number > 0;
		sim_run_for(sim, 1, NULL);
		CU_ASSERT_EQUAL_FATAL(sim->history.violation.invariant, 0);
	}
	return count == 0;
}

static struct {
	uint32_t frame;
	bool has_struck;
} strike;

static void strike_at_frame(struct sim *sim, uint32_t variant)
{
	const enum pipe_fault fault = variant % PIPE_FAULT_COUNT;
	const uint32_t target = fill_two_copies(sim), victim = fault == KILL_SOURCE ? 0 : target;

	migrator_at(sim, 0)->options.migration.batch_size *= 2;
	if (variant >= PIPE_FAULT_COUNT)
		load_copy(sim, target, P, 300, 0);
	for (uint32_t i = 0; i < 100; i++)
		write_one(sim, 0);
	run_ms(sim, 100);
	CU_ASSERT_EQUAL(import(sim, target, P), 0);
	strike.has_struck = run_to_frame(sim, target, strike.frame);
	if (fault == BREAK_PIPE) {
		sim_break(sim, 0, target);
		RUN_UNTIL(sim, WAIT_MS_MAX, serves(sim, target, P));
	} else {
		sim_prove_death(sim, victim);
		sim_crash_node(sim, victim);
	}
	RUN_UNTIL(sim, WAIT_MS_MAX,
		  find_server(sim) < NODES && sim_count_copies(sim, P) == 2 &&
			  migrator_is_idle(migrator_at(sim, find_server(sim))) &&
			  migrator_is_idle(migrator_at(sim, 3 - target)) &&
			  !replica_is(replica_at(sim, 3 - target, P), MANAGER_DROPPING));
	for (uint32_t i = 0; i < NODES; i++) {
		if (fault == BREAK_PIPE ? i == target : i != victim)
			expect_values(sim, i);
	}
}

static void return_after_cut(struct sim *sim)
{
	const uint32_t backup = 3 - fill_two_copies(sim);

	cut_off(sim, backup);
	run_ms(sim, 15000);
	for (uint32_t i = 0; i < 20; i++)
		write_one(sim, 0);
	sim_mend(sim);
	run_ms(sim, 5000);
	import(sim, backup, P);
	RUN_UNTIL(sim, WAIT_MS_MAX, serves(sim, backup, P));
	expect_values(sim, backup);
	CU_ASSERT(counter_at(sim, backup, "migration_items_kept") >= 480);
	CU_ASSERT(counter_at(sim, backup, "migration_records_received") <= 20);
}

/* ---- tests ---- */

static void either_end_dies_or_the_pipe_breaks_at_each_frame(void)
{
	for (uint32_t variant = 0; variant < 2 * PIPE_FAULT_COUNT; variant++) {
		strike.has_struck = true;
		for (strike.frame = 1; strike.has_struck; strike.frame++)
			play_quietly(&(struct quiet_scene){ strike_at_frame, variant, NULL },
				     (struct sim_options){ THREE_NODES, .copies = 2 });
		CU_ASSERT(strike.frame > 10);
	}
}

QUIET_SCENES(a_second_attempt_sends_only_the_rest, 2, THREE_NODES)
{
	fill(sim);
	/* The second variant is a cold move. */
	if (variant == 1) {
		cut_data_network(sim);
		run_ms(sim, 10000);
	}
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	RUN_UNTIL(sim, WAIT_MS_MAX, counter_at(sim, 1, "migration_records_received") > KEYS / 2);
	sim_break(sim, 0, 1);
	run_to_rest(sim);
	expect_owner(sim, 1, 2);
	CU_ASSERT(counter_at(sim, 1, "migration_items_kept") > KEYS / 2);
	CU_ASSERT_EQUAL(counter_at(sim, 1, "migration_records_received"), KEYS);
}

QUIET_SCENE(a_store_catches_up_after_a_cut, THREE_NODES, .copies = 2)
{
	return_after_cut(sim);
}

QUIET_SCENE(a_cache_catches_up_after_a_cut, THREE_NODES, .copies = 2, .is_cache = true)
{
	return_after_cut(sim);
}

QUIET_SCENE(an_old_copy_catches_up, THREE_NODES, .copies = 2,
	    .layout = &(struct sim_layout){ .witnesses = 4 })
{
	return_after_cut(sim);
}

static struct partition_stats stats_at(const struct sim *sim, uint32_t index)
{
	struct partition_stats stats;

	partition_stats(unit_dataplane_partition(data_at(sim, index), P), &stats);
	return stats;
}

static uint64_t offered_at(const struct sim *sim, uint32_t index)
{
	return recovery_of(node_at(sim, index)->cluster)->offers.old_versions[P];
}

/* The owner dies before the first change, after a write of the stream, or after the forgetting. */
QUIET_SCENES(an_old_copy_is_a_last_resort_until_its_first_change, 3, THREE_NODES, .copies = 2,
	     .layout = &(struct sim_layout){ .witnesses = 4 })
{
	const uint32_t backup = 3 - fill_two_copies(sim);
	const struct partition_stats old = stats_at(sim, backup);

	cut_off(sim, backup);
	run_ms(sim, 15000);
	CU_ASSERT(unit_dataplane_put(data_at(sim, 0), P, 1, 0, VALUE_SIZE, 0));
	migrator_at(sim, 0)->options.migration.bytes_per_s = 200;
	sim_mend(sim);
	RUN_UNTIL(sim, WAIT_MS_MAX, replica_at(sim, backup, P)->spare.kind == SPARE_COMPARED);
	run_ms(sim, 200);
	CU_ASSERT_EQUAL(offered_at(sim, backup), old.version_last);
	if (variant == 1)
		CU_ASSERT(unit_dataplane_put(data_at(sim, 0), P, 0, 0, VALUE_SIZE, 0));
	RUN_UNTIL(sim, WAIT_MS_MAX, variant == 0 || stats_at(sim, backup).digest != old.digest);
	sim_crash_node(sim, 0);
	run_ms(sim, 100);
	CU_ASSERT_EQUAL(offered_at(sim, backup), variant == 0 ? old.version_last : 0);
	sim_restart_node(sim, 0);
	RUN_UNTIL(sim, WAIT_MS_MAX, find_server(sim) < NODES);
	if (variant == 0)
		expect_values(sim, find_server(sim));
	else
		CU_ASSERT_EQUAL(stats_at(sim, find_server(sim)).items, 0);
}

/* The memory is back at once, so the copy need not give way. A batch fails, or else a write. */
QUIET_SCENES(a_copy_that_ran_out_of_memory_is_not_kept, 2, THREE_NODES, .copies = 2,
	     .is_filling = true)
{
	const uint32_t target = fill_two_copies(sim);
	const struct replica *replica = replica_at(sim, target, P);

	load_copy(sim, target, P, 100, 0);
	migrator_at(sim, 0)->options.migration.bytes_per_s = 10000;
	CU_ASSERT_EQUAL(import(sim, target, P), 0);
	RUN_UNTIL(sim, WAIT_MS_MAX, stats_at(sim, target).items > 100);
	sim_squeeze(sim, target, 0);
	items.writes_per_ms = variant;
	RUN_UNTIL(sim, WAIT_MS_MAX, !replica_is(replica, MANAGER_FOLLOWING));
	sim_relieve(sim, target);
	CU_ASSERT_FALSE(replica->command.keeps_items);
	RUN_UNTIL(sim, 100, stats_at(sim, target).items == 0);
}

/* The copy is from an era that the voters have forgotten, and had reached a later epoch. */
QUIET_SCENE(a_kept_copy_that_is_newer_than_the_owner_is_dropped, THREE_NODES)
{
	fill(sim);
	load_copy(sim, 1, P, KEYS, version_make(5, 0));
	items.writes_per_ms = 5;
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_to_rest(sim);
	expect_owner(sim, 1, 2);
	CU_ASSERT_EQUAL(counter_at(sim, 0, "migrations_out_failed"), 0);
}

QUIET_SCENE(a_recovery_serves_no_kept_copy, THREE_NODES)
{
	struct partition_claims claims;

	fill(sim);
	move_to(sim, 2, 0);
	sim_crash_node(sim, 2);
	run_to_death(sim, 2);
	run_ms(sim, 15000);
	load_copy(sim, 1, 0, KEYS, 0);
	CU_ASSERT_EQUAL(replica_at(sim, 1, 0)->spare.kind, SPARE_KEPT);
	sim_node_claim(node_at(sim, 1), sim->now_us, 0, &claims);
	RUN_UNTIL(sim, 8000, serves(sim, 1, 0));
	CU_ASSERT_PTR_NULL(unit_dataplane_get(data_at(sim, 1), 0, KEYS - 1));
}

QUIET_SCENE(a_kept_copy_goes_when_nobody_asks_for_it, THREE_NODES)
{
	fill(sim);
	load_copy(sim, 1, P, KEYS, 0);
	CU_ASSERT(migrator_at(sim, 1)->manager->spare.bytes > (uint64_t)KEYS * VALUE_SIZE);
	RUN_UNTIL(sim, WAIT_MS_MAX, migrator_at(sim, 1)->manager->spare.bytes == 0);
	expect_empty(sim, 1);
}

QUIET_SCENE(a_kept_copy_gives_its_room_to_another_partition, THREE_NODES, .is_filling = true)
{
	fill(sim);
	load_copy(sim, 1, 0, KEYS, 0);
	sim_squeeze(sim, 1, 6);
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	RUN_UNTIL(sim, 8000, serves(sim, 1, P));
	CU_ASSERT_EQUAL(replica_at(sim, 1, 0)->spare.kind, SPARE_NONE);
	expect_values(sim, 1);
}

QUIET_SCENE(a_long_list_is_no_standstill, THREE_NODES)
{
	const uint64_t begun_us = sim->now_us;

	fill(sim);
	load_copy(sim, 1, P, KEYS, 0);
	migrator_at(sim, 0)->options.migration.bytes_per_s = KEYS / 45;
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_to_rest(sim);
	expect_owner(sim, 1, 2);
	CU_ASSERT((sim->now_us - begun_us) / MS >
		  migrator_at(sim, 1)->options.migration.prepare_ms_max);
}

static bool watch_sending(void *context, struct sim *sim,
			  const struct sim_event *event __rte_unused)
{
	struct replica_manager *manager = node_at(sim, 0) ? migrator_at(sim, 0)->manager : NULL;
	uint32_t *most = context;

	if (!manager)
		return false;
	manager->options.sending_max = manager->candidate_count == 4 ? MIGRATION_JOBS_MAX : 0;
	*most = RTE_MAX(*most, manager->sending_count);
	return false;
}

static void make_all_copies(void *context __rte_unused, struct sim *sim)
{
	RUN_UNTIL(sim, WAIT_MS_MAX, are_all_copied(sim));
}

static void an_owner_sends_only_its_share_of_a_nodes_pipes(void)
{
	uint32_t most = 0;
	const struct sim_script script = {
		.context = &most, .run = make_all_copies, .watch = watch_sending, .is_quiet = true
	};

	run(&(struct sim_options){ .seed = 1,
				   .copies = 2,
				   .node_count = 5,
				   .partition_count = 64,
				   .script = &script });
	CU_ASSERT_EQUAL(most, 32);
}

struct most_copies {
	uint32_t scanning;
	uint32_t sending;
};

static bool watch_two_jobs(void *context, struct sim *sim,
			   const struct sim_event *event __rte_unused)
{
	struct replica_manager *manager = node_at(sim, 0) ? migrator_at(sim, 0)->manager : NULL;
	struct most_copies *most = context;
	uint32_t scanning = 0, sending = 0;

	if (!manager)
		return false;
	manager->options.sending_max = 2;
	for (uint32_t p = 0; manager->replica && p < sim->options.partition_count; p++) {
		const struct sent_copy *copy = sending_find_new(&manager->replica[p]);

		sending += copy != NULL;
		scanning += copy && copy->state < SENT_CHECKING;
	}
	most->scanning = RTE_MAX(most->scanning, scanning);
	most->sending = RTE_MAX(most->sending, sending);
	return false;
}

static void replicas_free_their_jobs_after_the_scan_and_leave_a_place_to_moves(void)
{
	struct most_copies most = { 0 };
	const struct sim_script script = {
		.context = &most, .run = make_all_copies, .watch = watch_two_jobs, .is_quiet = true
	};

	run(&(struct sim_options){ .seed = 1,
				   .copies = 2,
				   .node_count = 3,
				   .partition_count = 64,
				   .script = &script });
	CU_ASSERT_EQUAL(most.scanning, 2);
	CU_ASSERT_EQUAL(most.sending, sync_sources_max(2) - 1);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(either_end_dies_or_the_pipe_breaks_at_each_frame),
		UNIT_TEST(a_second_attempt_sends_only_the_rest),
		UNIT_TEST(a_store_catches_up_after_a_cut),
		UNIT_TEST(a_cache_catches_up_after_a_cut),
		UNIT_TEST(an_old_copy_catches_up),
		UNIT_TEST(an_old_copy_is_a_last_resort_until_its_first_change),
		UNIT_TEST(a_copy_that_ran_out_of_memory_is_not_kept),
		UNIT_TEST(a_kept_copy_that_is_newer_than_the_owner_is_dropped),
		UNIT_TEST(a_recovery_serves_no_kept_copy),
		UNIT_TEST(a_kept_copy_goes_when_nobody_asks_for_it),
		UNIT_TEST(a_kept_copy_gives_its_room_to_another_partition),
		UNIT_TEST(a_long_list_is_no_standstill),
		UNIT_TEST(an_owner_sends_only_its_share_of_a_nodes_pipes),
		UNIT_TEST(replicas_free_their_jobs_after_the_scan_and_leave_a_place_to_moves),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("pipes", tests);
}
