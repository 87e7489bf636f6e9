/* SPDX-License-Identifier: BSD-3-Clause */
/* Nodes start with wrong wall clocks, or their clocks jump. The clients judge each time to live by true time, to the millisecond. Node 0 owns all partitions at first. */
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/contract.h"
#include "tests/simulation/file_scenes.h"

#define HOUR_MS INT64_C(3600000)
/* An item that has so long to live is still there when the clients read all keys after a scene. */
#define LASTING_MS 120000u

struct scene {
	void (*act)(struct sim *sim, int64_t error_ms);
	int64_t error_ms;
	/* Clients that go on may overwrite a lost item before any of them reads it. */
	bool do_clients_go_on;
};

static void set_wall(struct sim *sim, uint32_t index, int64_t error_ms)
{
	sim->servers[index].clock.wall_ms = error_ms;
	if (sim->servers[index].node)
		sim_node_set_wall(sim->servers[index].node, error_ms);
}

static bool has_lasting_session(const struct sim *sim)
{
	for (uint32_t i = 0; i < sim->history.key_count; i++) {
		const struct sim_key *key = &sim->history.keys[i];
		const struct sim_register_write *write;

		if (key->floor == 0 || key->floor != key->begun)
			continue;
		write = &key->writes[key->floor];
		if (write->begun_ms + write->ttl_ms >= sim->now_us / MS + LASTING_MS)
			return true;
	}
	return false;
}

/* A wrong clock harms only items with a time to live. Most of these end or are overwritten soon. */
static void rest_with_lasting_session(struct sim *sim)
{
	RUN_UNTIL(sim, 10000, has_lasting_session(sim));
	let_clients_rest(sim);
	CU_ASSERT(has_lasting_session(sim));
}

static void run_scene(void *context, struct sim *sim)
{
	const struct scene *scene = context;

	CU_ASSERT_FALSE(sim->history.is_evicting);
	prepare(sim);
	rest_with_lasting_session(sim);
	scene->act(sim, scene->error_ms);
	set_idle(sim, !scene->do_clients_go_on);
	sim_run_for(sim, SECOND_US / 2, NULL);
	CU_ASSERT_EQUAL(sim->history.clock_error_ms, 0);
}

static void play(void (*act)(struct sim *sim, int64_t error_ms), uint32_t copies)
{
	static const int64_t errors_ms[] = { HOUR_MS, -3000, 1000 - (int64_t)SIM_UNIX_MS };

	for (size_t i = 0; i < 2 * RTE_DIM(errors_ms); i++) {
		struct scene scene = { act, errors_ms[i / 2], i % 2 };

		run(&(struct sim_options){
			.seed = 5,
			.copies = copies,
			.node_count = 3,
			.partition_count = 8,
			.faults = SIM_FAULT_SNAPSHOT | SIM_FAULT_EXPIRY | SIM_FAULT_BOOT,
			.is_every_fault = true,
			.script = &(struct sim_script){ .run = run_scene, .context = &scene } });
	}
}

/* Each node saves as in a stop, so no loss excuses a missing item. */
static void stop_all(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim_snapshots_save_last(sim->servers[i].node->snapshots);
	sim->forgives_nothing = true;
	crash_all(sim);
}

static void boot_backup_and_fail_over(struct sim *sim, int64_t error_ms)
{
	sim_crash_node(sim, 1);
	set_wall(sim, 1, error_ms);
	sim_restart_node(sim, 1);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT_TRUE(are_all_copied(sim));
	set_wall(sim, 1, 0);
	sim_crash_node(sim, 0);
	sim_run_for(sim, 5 * SECOND_US, NULL);
}

static void a_backup_with_a_wrong_clock_takes_over(void)
{
	play(boot_backup_and_fail_over, 2);
}

static void boot_all(struct sim *sim, int64_t error_ms)
{
	stop_all(sim);
	set_wall(sim, 0, error_ms);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	start_all(sim);
	sim_run_for(sim, 15 * SECOND_US, NULL);
}

static void the_owner_loads_its_file_with_a_wrong_clock(void)
{
	play(boot_all, 1);
}

static void change_date_and_boot_all(struct sim *sim, int64_t error_ms)
{
	for (uint32_t i = 0; i < sim->node_count; i++)
		set_wall(sim, i, error_ms);
	sim_run_for(sim, 2 * SECOND_US, NULL);
	boot_all(sim, error_ms);
}

static void all_clocks_are_set_before_a_restart(void)
{
	play(change_date_and_boot_all, 1);
}

static int64_t lag_ms(const struct sim *sim, uint32_t index)
{
	return item_clock_monotonic_behind_ms(cluster_clock(cluster_at(sim, 0))) -
	       item_clock_monotonic_behind_ms(cluster_clock(cluster_at(sim, index)));
}

static bool is_clock_of_node_1_set(struct sim *sim)
{
	return item_clock_is_set(cluster_clock(cluster_at(sim, 1)));
}

SCENE(a_clock_that_a_late_message_has_set_catches_up, .node_count = 3)
{
	let_clients_rest(sim);
	sim_crash_node(sim, 1);
	set_wall(sim, 1, HOUR_MS);
	sim_set_level(sim, SIM_FAULT_NUMBER_DELAY, 9, SECOND_US);
	sim_restart_node(sim, 1);
	step_until(sim, is_clock_of_node_1_set);
	CU_ASSERT(lag_ms(sim, 1) > 2);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT(lag_ms(sim, 1) >= 0 && lag_ms(sim, 1) <= 2);
}

SCENE(a_node_dies_in_a_pause_and_starts_first, WITH_DISKS, .copies = 2, .node_count = 3)
{
	prepare(sim);
	let_clients_rest(sim);
	sim->servers[1].paused_us = sim->now_us + 6 * SECOND_US;
	sim_run_for(sim, SECOND_US, NULL);
	stop_all(sim);
	sim_restart_node(sim, 1);
	sim_run_for(sim, 7 * SECOND_US, NULL);
	start_all(sim);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, sim_is_settled));
	CU_ASSERT(llabs(item_clock_wall_ahead_ms(cluster_clock(cluster_at(sim, 1)))) <= 2);
}

/* Node 1 knows only the former processes of the others, so it takes their old datagrams. */
SCENE(datagrams_from_before_a_blackout_set_no_clock,
      .faults = SIM_FAULT_SNAPSHOT | SIM_FAULT_REPLAY, .is_every_fault = true, .node_count = 3)
{
	prepare(sim);
	let_clients_rest(sim);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	stop_all(sim);
	sim_restart_node(sim, 1);
	sim_run_for(sim, 7 * SECOND_US, NULL);
	for (uint32_t i = 0; i < SIM_KEPT_MAX; i++) {
		struct sim_event event = sim->kept[i];

		event.instance = 0;
		if (event.bytes && event.kind == EVENT_GOSSIP)
			sim_push(sim, event, 1, event.bytes, event.size);
	}
	sim_run_for(sim, SECOND_US, NULL);
	CU_ASSERT_FALSE(is_clock_of_node_1_set(sim));
	start_all(sim);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, sim_is_settled));
	CU_ASSERT(llabs(item_clock_wall_ahead_ms(cluster_clock(cluster_at(sim, 1)))) <= 2);
}

/* The clients judge each item by true time while the clocks of each node in turn, and so those of
 * the owner and the leader, make 'count' steps. They allow an error of 'error_ms'.
 */
static void step_each_clock(struct sim *sim, int64_t step_ms, uint32_t count, uint32_t error_ms)
{
	CU_ASSERT_FALSE(sim->history.is_evicting);
	let_clients_rest(sim);
	sim_run_for(sim, 11 * SECOND_US, NULL);
	sim->history.clock_error_ms = error_ms;
	for (uint32_t i = 0; i < sim->node_count; i++) {
		struct sim_clock *clock = &sim->servers[i].node->options.clock;

		set_idle(sim, false);
		sim_run_for(sim, SECOND_US / 2, NULL);
		let_clients_rest(sim);
		for (uint32_t step = 0; step < count; step++) {
			clock->jumped_ms += step_ms;
			clock->wall_ms += step_ms;
			sim_run_for(sim, SECOND_US / 10, NULL);
		}
		sim_run_for(sim, 5 * SECOND_US, NULL);
		CU_ASSERT(cluster_clock(cluster_at(sim, i))->stray.ahead_ms > 0);
		CU_ASSERT_EQUAL(cluster_clock(cluster_at(sim, i))->stray.member, 0);
		sim_node_set_wall(sim->servers[i].node, 0);
	}
	CU_ASSERT(llabs(item_clock_wall_ahead_ms(cluster_clock(cluster_at(sim, 0)))) <= error_ms);
}

#define WITH_SESSIONS .faults = SIM_FAULT_EXPIRY | SIM_FAULT_JUMP, .is_every_fault = true

SCENE(a_clock_that_jumps_ends_no_item, WITH_SESSIONS, .copies = 2, .node_count = 3)
{
	step_each_clock(sim, HOUR_MS, 1, 3);
}

SCENE(one_of_two_clocks_jumps, WITH_SESSIONS, .copies = 1, .node_count = 2)
{
	step_each_clock(sim, HOUR_MS, 1, 3);
}

static void jump_before_late_answers(struct sim *sim)
{
	CU_ASSERT_FALSE(sim->history.is_evicting);
	sim_run_for(sim, SECOND_US, NULL);
	sim->history.clock_error_ms = CLUSTER_TICK_MS;
	/* The others answer the poll late, so the clients meet the owner before its correction. */
	for (uint32_t i = 1; i < sim->node_count; i++)
		sim->servers[i].paused_us = sim->now_us + SECOND_US / 2;
	sim->servers[0].node->options.clock.jumped_ms += HOUR_MS;
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT(cluster_clock(cluster_at(sim, 0))->stray.ahead_ms > 0);
}

SCENE(a_jump_ends_no_item_before_its_correction, WITH_SESSIONS, .copies = 2, .node_count = 3)
{
	jump_before_late_answers(sim);
}

SCENE(a_jump_ends_no_item_without_fencing, WITH_SESSIONS, .copies = 1, .node_count = 3,
      .is_unfenced = true)
{
	jump_before_late_answers(sim);
}

/* Node 0 restarts with a wrong wall clock, and hears first from the node whose clock has jumped. */
SCENE(a_starting_node_confirms_no_jump, WITH_SESSIONS, .copies = 2, .node_count = 3)
{
	int64_t before_ms;

	let_clients_rest(sim);
	sim_run_for(sim, 11 * SECOND_US, NULL);
	sim->history.clock_error_ms = CLUSTER_TICK_MS;
	before_ms = item_clock_wall_ahead_ms(cluster_clock(cluster_at(sim, 2)));
	sim_crash_node(sim, 0);
	set_wall(sim, 0, HOUR_MS);
	sim->servers[2].paused_us = sim->now_us + SECOND_US * 4 / 5;
	sim_cut(sim, 1, 2);
	sim_cut(sim, 2, 1);
	sim->servers[1].node->options.clock.jumped_ms += 6000;
	sim_restart_node(sim, 0);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	sim_mend(sim);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT(llabs(item_clock_wall_ahead_ms(cluster_clock(cluster_at(sim, 2))) - before_ms) <=
		  CLUSTER_TICK_MS);
}

SCENE(small_steps_do_not_add_up, WITH_SESSIONS, .copies = 2, .node_count = 3)
{
	step_each_clock(sim, 40, 200, 600);
}

static enum table_standing standing_of_node_0(struct sim *sim)
{
	return cluster_table_find(cluster_owners(cluster_at(sim, 1)), sim_node_id(0))->standing;
}

static bool is_node_0_suspended(struct sim *sim)
{
	return standing_of_node_0(sim) == TABLE_SUSPENDED;
}

SCENE(jumps_of_the_voters_expire_no_member_early, .copies = 1, .node_count = 3)
{
	let_clients_rest(sim);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	sim_cut_group_off(sim, 1);
	CU_ASSERT_FATAL(sim_run_for(sim, 10 * SECOND_US, is_node_0_suspended));
	sim_run_for(sim, 200 * MS, NULL);
	for (uint32_t i = 1; i < sim->node_count; i++)
		sim->servers[i].node->options.clock.jumped_ms += HOUR_MS;
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT(is_node_0_suspended(sim));
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(standing_of_node_0(sim), TABLE_EXPIRED);
}

static bool has_node_1_closed_its_copy(struct sim *sim)
{
	return manager_view(migrator_manager(sim->servers[1].node->migrator), 0).role ==
	       MANAGER_CLOSED;
}

/* The replicas of a suspected owner stop acknowledging, and then wait out its lease. */
SCENE(a_jump_of_a_replica_shortens_no_lease, .copies = 3, .node_count = 3)
{
	let_clients_rest(sim);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	sim_cut_group_off(sim, 1);
	step_until(sim, has_node_1_closed_its_copy);
	sim->servers[1].node->options.clock.jumped_ms += HOUR_MS;
	sim_run_for(sim, 200 * MS, NULL);
	CU_ASSERT(has_node_1_closed_its_copy(sim));
}

static bool is_node_1_named(struct sim *sim)
{
	const struct node_instance instance = {
		sim_node_id(1), gossip_self(sim->servers[1].node->gossip)->generation
	};

	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (partition_entry_names(cluster_entry(cluster_at(sim, 0), p), &instance))
			return true;
	}
	return false;
}

/* Only the files of votes know node 1's second process. So its third one keeps a lower generation. */
SCENE(a_backup_returns_with_an_earlier_clock_and_no_disk, WITH_DISKS, .copies = 3, .node_count = 3)
{
	prepare(sim);
	let_clients_rest(sim);
	sim_prove_death(sim, 1);
	sim_crash_node(sim, 1);
	set_wall(sim, 1, HOUR_MS);
	sim_restart_node(sim, 1);
	step_until(sim, is_node_1_named);
	crash_all(sim);
	sim_wipe(sim, 1);
	set_wall(sim, 1, 0);
	start_all(sim);
	CU_ASSERT(sim_run_for(sim, 30 * SECOND_US, sim_is_settled));
}

static uint32_t find_node_without_copy(struct sim *sim, uint32_t partition)
{
	const struct node_instance instance = {
		sim_node_id(1), gossip_self(sim->servers[1].node->gossip)->generation
	};

	return partition_entry_names(cluster_entry(cluster_at(sim, 0), partition), &instance) ? 2
											      : 1;
}

/* A client misses the reply to its increment of key 0. The partition then moves to a node that never
 * had that answer, and whose clock gains 8 %. The old owner dies, and the client asks the new one.
 */
SCENE(a_slewed_clock_counts_no_increment_twice, .copies = 2, .node_count = 3)
{
	const uint32_t partition = sim->history.keys[0].partition;
	struct sim_client *client = &sim->clients[0];
	uint32_t target;

	sim_run_for(sim, 5 * SECOND_US, NULL);
	let_clients_rest(sim);
	target = find_node_without_copy(sim, partition);
	sim->servers[target].node->options.clock.rate_ppm = 80000;
	sim_run_for(sim, SECOND_US, NULL);
	CU_ASSERT_FATAL(sim_client_try(client, sim->now_us, SIM_COUNT_UP, 0, 0));
	CU_ASSERT_FATAL(client->is_sent);
	client->is_sent = false;
	client->due_us = client->give_up_us = UINT64_MAX;
	sim_run_for(sim, 10 * MS, NULL);
	CU_ASSERT(sim_order(sim, target, partition));
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[target].node, partition));
	sim_crash_node(sim, 0);
	client->is_sent = true;
	client->owners[partition] = target;
	client->due_us = sim->now_us;
	sim_plan_client(sim, 0);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(client->counts.unknown, 1);
}

static void clients_learn_outcomes_while_all_clocks_are_slewed(void)
{
	const struct sim_counts counts = run(
		&(struct sim_options){ .seed = 1,
				       .copies = 2,
				       .node_count = 3,
				       .steps = 40,
				       .faults = SIM_FAULT_LOSS | SIM_FAULT_CRASH | SIM_FAULT_PAUSE,
				       .is_every_fault = true,
				       .has_slews = true });

	CU_ASSERT(counts.queried > 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_backup_with_a_wrong_clock_takes_over),
		UNIT_TEST(the_owner_loads_its_file_with_a_wrong_clock),
		UNIT_TEST(all_clocks_are_set_before_a_restart),
		UNIT_TEST(a_clock_that_a_late_message_has_set_catches_up),
		UNIT_TEST(a_node_dies_in_a_pause_and_starts_first),
		UNIT_TEST(a_backup_returns_with_an_earlier_clock_and_no_disk),
		UNIT_TEST(datagrams_from_before_a_blackout_set_no_clock),
		UNIT_TEST(a_clock_that_jumps_ends_no_item),
		UNIT_TEST(one_of_two_clocks_jumps),
		UNIT_TEST(a_jump_ends_no_item_before_its_correction),
		UNIT_TEST(a_jump_ends_no_item_without_fencing),
		UNIT_TEST(a_starting_node_confirms_no_jump),
		UNIT_TEST(small_steps_do_not_add_up),
		UNIT_TEST(jumps_of_the_voters_expire_no_member_early),
		UNIT_TEST(a_jump_of_a_replica_shortens_no_lease),
		UNIT_TEST(a_slewed_clock_counts_no_increment_twice),
		UNIT_TEST(clients_learn_outcomes_while_all_clocks_are_slewed),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("clocks", tests);
}
