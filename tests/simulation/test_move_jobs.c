/* SPDX-License-Identifier: BSD-3-Clause */
/* These scenes show what members and operators see of moves and of new backups, and what a move
 * leaves behind.
 */
#include <urcu-qsbr.h>

#include "controlplane/admin/cluster_json.h"
#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/migration/move/move_state.h"
#include "controlplane/placement/contract.h"
#include "dataplane/replication/replication_state.h"
#include "dataplane/wire/wire_partition.h"
#include "tests/simulation/move_scenes.h"

/* The copy of P takes a minute. */
static void fill_slow(struct sim *sim)
{
	fill(sim);
	migrator_set_rate(migrator_at(sim, 0), 10000);
}

/* What node 2, which gossip has told, shows of node 'index'. */
static json_int_t count_shown(const struct sim *sim, uint32_t index, const char *key)
{
	json_t *json = cluster_nodes_json(cluster_at(sim, 2));
	const json_t *nodes = json_object_get(json, "nodes");
	const char *name = record_at(sim, index)->name;
	json_int_t count = -1;

	for (size_t i = 0; i < json_array_size(nodes); i++) {
		const json_t *node = json_array_get(nodes, i);

		if (strcmp(json_string_value(json_object_get(node, "name")), name) == 0)
			count = json_integer_value(json_object_get(node, key));
	}
	json_decref(json);
	return count;
}

/* 'target' takes one partition from node 0; NODES: nobody does. */
static void expect_shown(const struct sim *sim, uint32_t target)
{
	for (uint32_t i = 0; i < NODES; i++) {
		CU_ASSERT_EQUAL(count_shown(sim, i, "migrating"), i == 0 && target < NODES);
		CU_ASSERT_EQUAL(count_shown(sim, i, "importing"), i == target);
	}
}

/* One datagram to worker 0 of the node reads a key of each worker. Returns how many are found. */
static uint32_t read_at_both_workers(struct sim *sim, uint32_t index, uint32_t first_partition)
{
	struct unit_client client = { .ipv4 = 0x0a000063, .port = 5000, .node = index };
	struct unit_node *node = &data_at(sim, index)->node;
	uint8_t payload[2048];
	char keys[2][2] = { "a", "a" };
	const uint8_t *at = payload + WIRE_HEADER_SIZE;
	struct unit_datagram datagram;
	struct wire_reply_op reply;
	uint32_t found = 0;
	size_t size;

	rcu_thread_online();
	CU_ASSERT_FATAL(unit_client_hello(node, &client, 0));
	for (uint32_t i = 0; i < 2; i++) {
		const struct wire_request_op set = unit_operation(WIRE_SET, keys[i], "v");

		while (wire_partition_of(keys[i], 1, PARTITIONS) != first_partition + i)
			keys[i][0]++;
		unit_request_begin(&datagram, &client);
		unit_request_add(&datagram, &set);
		CU_ASSERT(unit_exchange(node, &client, 0, &datagram, payload) > 0);
	}
	unit_request_begin(&datagram, &client);
	for (uint32_t i = 0; i < 2; i++) {
		const struct wire_request_op get = unit_operation(WIRE_GET, keys[i], NULL);

		unit_request_add(&datagram, &get);
	}
	size = unit_exchange(node, &client, 0, &datagram, payload);
	while (at < payload + size && (at = wire_reply_op_read(at, payload + size, &reply)))
		found += reply.status == WIRE_OK;
	return found;
}

QUIET_SCENE(an_import_is_announced_and_makes_the_owner_migrate, THREE_NODES)
{
	struct migration_view view;

	fill_slow(sim);
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	CU_ASSERT_TRUE(node_is_importing(record_at(sim, 1), P));
	CU_ASSERT_FALSE(node_is_migrating(record_at(sim, 0), P));
	run_to_state(sim, 0, "marking");
	CU_ASSERT_TRUE(node_is_migrating(record_at(sim, 0), P));
	CU_ASSERT_EQUAL(counter_at(sim, 0, "migration_items_sent"), 0);
	run_ms(sim, 1000);
	expect_shown(sim, 1);
	view = view_at(sim, 0);
	CU_ASSERT_TRUE(view.is_source && !view.is_backup);
	CU_ASSERT_EQUAL(view.job, view_at(sim, 1).job);
	CU_ASSERT_EQUAL(view.items_expected, KEYS);
	CU_ASSERT_EQUAL(view_at(sim, 1).items_expected, KEYS);
	migrator_set_rate(migrator_at(sim, 0), 0);
	run_ms(sim, 2000);
	expect_shown(sim, NODES);
	expect_owner(sim, 1, 2);
}

QUIET_SCENE(no_member_shows_the_new_owner_as_the_importer, THREE_NODES)
{
	uint32_t moving = 0, moving_to_owner = 0;

	fill(sim);
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	for (uint32_t ms = 0; ms < 2000; ms++) {
		for (uint32_t i = 0; i < NODES; i++) {
			json_t *json = cluster_partitions_json(cluster_at(sim, i));
			const json_t *row = json_array_get(json_object_get(json, "partitions"), P);
			const json_t *importer = json_object_get(row, "importer");

			moving += json_is_string(importer);
			moving_to_owner += json_equal(importer, json_object_get(row, "owner")) != 0;
			json_decref(json);
		}
		run_ms(sim, 1);
	}
	CU_ASSERT(moving > 0);
	CU_ASSERT_EQUAL(moving_to_owner, 0);
	expect_owner(sim, 1, 2);
}

QUIET_SCENE(nothing_is_scanned_before_the_worker_ships_writes, THREE_NODES)
{
	fill(sim);
	sim_stall_worker(sim, 0, 0, 200 * MS); /* that of P */
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_ms(sim, 200);
	CU_ASSERT_STRING_EQUAL(view_at(sim, 0).state, "marking");
	CU_ASSERT_EQUAL(counter_at(sim, 0, "migration_items_sent"), 0);
	run_to_rest(sim);
	expect_owner(sim, 1, 2);
}

QUIET_SCENE(an_announcement_alone_moves_nothing, THREE_NODES)
{
	struct partition_set importing = { 0 };

	fill_slow(sim);
	partition_set_add(&importing, P);
	cluster_announce(cluster_at(sim, 1), &importing, &(struct partition_set){ 0 });
	run_ms(sim, 2000);
	CU_ASSERT_EQUAL(count_shown(sim, 1, "importing"), 1);
	CU_ASSERT_EQUAL(counter_at(sim, 0, "migrations_out_started"), 0);
	CU_ASSERT_EQUAL(find_server(sim), 0);
}

QUIET_SCENE(the_source_keeps_its_items_and_its_mark_until_it_knows_the_next_owner, THREE_NODES)
{
	fill(sim);
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_to_state(sim, 1, "finalizing");
	/* Node 0 leads. It passes the claim on to the voters, but does not hear their answers. */
	RUN_UNTIL(sim, 10, cluster_raft(cluster_at(sim, 0))->saved.pending_term.number != 0);
	sim_cut(sim, 1, 0);
	sim_cut(sim, 2, 0);
	/* The leader, which hears nobody, resigns first. */
	run_ms(sim, RAFT_ELECTION_MS + ELECTION_MS);
	CU_ASSERT_EQUAL(find_server(sim), 1);
	CU_ASSERT_TRUE(node_is_migrating(record_at(sim, 0), P));
	expect_values(sim, 0);
	sim_mend(sim);
	run_to_rest(sim);
	expect_owner(sim, 1, 2);
}

QUIET_SCENE(a_new_backup_is_announced_and_listed_but_is_no_move, THREE_NODES)
{
	char error[CLUSTER_ERROR_SIZE];
	struct migration_view view;
	uint32_t backup;

	fill_slow(sim);
	/* A plan would move backups, and so add to the counts. */
	node_at(sim, 0)->rebalance_us = UINT64_MAX;
	CU_ASSERT_EQUAL_FATAL(placement_set_copies(cluster_at(sim, 0), 2, error), 0);
	run_ms(sim, 5000);
	view = view_at(sim, 0);
	backup = view.peer == sim_node_id(1) ? 1 : 2;
	CU_ASSERT_TRUE(view.is_backup && view.is_source);
	CU_ASSERT_EQUAL(view.partition, P);
	CU_ASSERT_STRING_EQUAL(view.state, "copying");
	CU_ASSERT_TRUE(view_at(sim, backup).is_backup);
	CU_ASSERT_STRING_EQUAL(view_at(sim, backup).state, "receiving");
	expect_shown(sim, backup);
	CU_ASSERT_TRUE(partition_set_has(&record_at(sim, backup)->syncing_partitions, P));
	CU_ASSERT_FALSE(node_is_importing(record_at(sim, backup), P));
	CU_ASSERT_FALSE(node_is_migrating(record_at(sim, 0), P));
	CU_ASSERT_TRUE(migrator_is_decided(migrator_at(sim, 0)));
	CU_ASSERT_EQUAL(migrator_cancel(migrator_at(sim, 0), P, error), -ENOENT);
	migrator_set_rate(migrator_at(sim, 0), 0);
	run_ms(sim, 2000);
	expect_shown(sim, NODES);
	expect_values(sim, backup);
	CU_ASSERT_EQUAL(counter_at(sim, 0, "migration_items_sent"), KEYS);
	CU_ASSERT_EQUAL(counter_at(sim, 0, "backups_begun"), PARTITIONS);
	CU_ASSERT_EQUAL(migrator_ended(migrator_at(sim, 0)), 0);
	CU_ASSERT_TRUE(data_at(sim, 0)->node.cores[0]->has_backups);
}

QUIET_SCENE(a_backup_that_dies_has_failed_but_not_one_that_is_still_joining, THREE_NODES)
{
	const struct node *backups[BACKUP_COUNT_MAX];
	char error[CLUSTER_ERROR_SIZE];
	uint64_t failed;

	CU_ASSERT_EQUAL_FATAL(placement_set_copies(cluster_at(sim, 0), 3, error), 0);
	run_ms(sim, 3000);
	CU_ASSERT_EQUAL(counter_at(sim, 0, "backups_failed"), 0);
	sim_crash_node(sim, 2);
	run_ms(sim, 10000);
	failed = counter_at(sim, 0, "backups_failed");
	CU_ASSERT_TRUE(failed >= PARTITIONS);
	sim_restart_node(sim, 2);
	run_ms(sim, 10000);
	CU_ASSERT_EQUAL(cluster_find_backups(cluster_at(sim, 0), P, backups), 2);
	CU_ASSERT_EQUAL(counter_at(sim, 0, "backups_failed"), failed);
}

QUIET_SCENE(a_move_with_two_copies_is_announced_and_listed_at_both_ends, THREE_NODES)
{
	const struct node *backups[BACKUP_COUNT_MAX];
	char error[CLUSTER_ERROR_SIZE];
	uint32_t target;

	fill(sim);
	CU_ASSERT_EQUAL_FATAL(placement_set_copies(cluster_at(sim, 0), 2, error), 0);
	run_ms(sim, 3000);
	CU_ASSERT_EQUAL_FATAL(cluster_find_backups(cluster_at(sim, 0), P, backups), 1);
	target = backups[0]->id == sim_node_id(1) ? 2 : 1;
	CU_ASSERT_EQUAL(import(sim, target, P), 0);
	run_to_state(sim, 0, "copying");
	CU_ASSERT_TRUE(node_is_migrating(record_at(sim, 0), P));
	CU_ASSERT_TRUE(node_is_importing(record_at(sim, target), P));
	CU_ASSERT_FALSE(view_at(sim, 0).is_backup || view_at(sim, target).is_backup);
	run_ms(sim, 3000);
	CU_ASSERT_EQUAL(find_server(sim), target);
	CU_ASSERT_TRUE(last_at(sim, 0).is_ok && last_at(sim, target).is_ok);
	CU_ASSERT_EQUAL(last_at(sim, target).items, KEYS);
}

QUIET_SCENE(a_move_says_that_it_waits_for_a_new_backup, THREE_NODES)
{
	char error[CLUSTER_ERROR_SIZE];
	uint32_t other;

	fill_slow(sim);
	CU_ASSERT_EQUAL_FATAL(placement_set_copies(cluster_at(sim, 0), 2, error), 0);
	run_ms(sim, 1000);
	other = view_at(sim, 0).peer == sim_node_id(1) ? 2 : 1;
	migrator_set_rate(migrator_at(sim, 0), 1);
	CU_ASSERT_EQUAL(import(sim, other, P), 0);
	run_ms(sim, node_at(sim, 0)->options.migration.prepare_ms_max + 1000);
	CU_ASSERT_EQUAL(last_at(sim, other).reason, MIGRATION_BUSY);
	CU_ASSERT_EQUAL(last_at(sim, 0).reason, MIGRATION_BUSY);
	CU_ASSERT_EQUAL(last_at(sim, 0).items, 0);
}

/* In variant 0 the move waits for another partition's move, and in 1 for a backup of its own. */
QUIET_SCENES(a_move_waits_behind_a_slow_copy_while_that_advances, 2, THREE_NODES)
{
	const uint32_t partition = variant == 0 ? P + 1 : P;
	char error[CLUSTER_ERROR_SIZE];
	uint32_t other;

	fill_slow(sim);
	if (variant == 0) {
		migrator_at(sim, 0)->manager->options.giving_max = 1;
		CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	} else {
		CU_ASSERT_EQUAL_FATAL(placement_set_copies(cluster_at(sim, 0), 2, error), 0);
	}
	run_ms(sim, 1000);
	other = view_at(sim, 0).peer == sim_node_id(1) ? 2 : 1;
	CU_ASSERT_EQUAL(import(sim, other, partition), 0);
	run_ms(sim, node_at(sim, 0)->options.migration.prepare_ms_max + 1000);
	CU_ASSERT_EQUAL(counter_at(sim, other, "migrations_in_failed"), 0);
	CU_ASSERT_FALSE(serves(sim, other, partition));
	migrator_set_rate(migrator_at(sim, 0), 0);
	RUN_UNTIL(sim, WAIT_MS_MAX, serves(sim, other, partition));
}

QUIET_SCENE(after_a_move_with_one_copy_any_worker_still_answers_reads, THREE_NODES)
{
	fill(sim);
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	CU_ASSERT_EQUAL(import(sim, 1, P + 1), 0);
	run_to_rest(sim);
	expect_owner(sim, 1, 2);
	for (uint32_t i = 0; i < 2; i++) {
		const struct unit_node *node = &data_at(sim, i)->node;

		CU_ASSERT_PTR_NOT_NULL(node->cores[0]->replication);
		CU_ASSERT_FALSE(node->cores[0]->has_backups || node->cores[1]->has_backups);
		CU_ASSERT_FALSE(node->shared->route->keeps_copies);
		CU_ASSERT_EQUAL(read_at_both_workers(sim, i, i * P), 2);
	}
}

QUIET_SCENE(a_move_asked_for_by_an_outdated_map_follows_the_new_owner, THREE_NODES)
{
	struct move_target *target;
	uint64_t refused;

	fill(sim);
	sim_cut(sim, 0, 2);
	sim_cut(sim, 1, 2);
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	RUN_UNTIL(sim, WAIT_MS_MAX, migrator_ended(migrator_at(sim, 0)) > 0);
	refused = counter_at(sim, 0, "migration_refused_owner");
	CU_ASSERT_EQUAL(import(sim, 2, P), 0);
	CU_ASSERT_EQUAL(view_at(sim, 2).peer, sim_node_id(0));
	run_ms(sim, 5);
	CU_ASSERT_EQUAL(counter_at(sim, 0, "migration_refused_owner"), refused + 1);
	/* What the former source has sent must not hide the progress of the new one. */
	target = &migrator_at(sim, 2)->manager->replica[P].move->target;
	target->bytes_ahead = UINT64_MAX;
	sim_mend(sim);
	RUN_UNTIL(sim, WAIT_MS_MAX, target->source.id != sim_node_id(0));
	CU_ASSERT(target->bytes_ahead < UINT64_MAX);
	run_to_rest(sim);
	expect_owner(sim, 2, 3);
	CU_ASSERT_EQUAL(last_at(sim, 2).peer, sim_node_id(1));
	CU_ASSERT_EQUAL(counter_at(sim, 2, "migrations_in_started"), 1);
}

/* The data network loses all for a moment, while far more is written than the stream holds. */
QUIET_SCENE(writes_that_overrun_the_stream_do_not_restart_a_move, THREE_NODES)
{
	fill(sim);
	migrator_set_rate(migrator_at(sim, 0), 1000000);
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_ms(sim, 400);
	cut_data_network(sim);
	items.writes_per_ms = 30;
	run_ms(sim, 100);
	sim_mend(sim);
	items.writes_per_ms = 1;
	run_to_rest(sim);
	expect_owner(sim, 1, 2);
	CU_ASSERT(counter_at(sim, 0, "migration_items_sent") > KEYS);
	CU_ASSERT_EQUAL(counter_at(sim, 0, "migrations_out_started"), 1);
	CU_ASSERT_EQUAL(counter_at(sim, 0, "copies_differed"), 0);
}

static void hang_disks(struct sim *sim, bool is_hanging)
{
	for (uint32_t i = 0; i < NODES; i++)
		sim->servers[i].disk->is_hanging = is_hanging;
}

/* Returns the backup, whose proposal to swap places waits for the disks. */
static uint32_t begin_slow_swap(struct sim *sim)
{
	const struct node *backups[BACKUP_COUNT_MAX];
	char error[CLUSTER_ERROR_SIZE];
	uint32_t target;

	fill(sim);
	CU_ASSERT_EQUAL_FATAL(placement_set_copies(cluster_at(sim, 0), 2, error), 0);
	run_ms(sim, 5000);
	CU_ASSERT_EQUAL_FATAL(cluster_find_backups(cluster_at(sim, 0), P, backups), 1);
	target = backups[0]->id == sim_node_id(1) ? 1 : 2;
	hang_disks(sim, true);
	items.writes_per_ms = 1;
	CU_ASSERT_EQUAL(import(sim, target, P), 0);
	run_to_state(sim, target, "ready");
	return target;
}

QUIET_SCENE(the_owner_serves_while_the_voters_disks_hang, THREE_NODES, WITH_DISKS)
{
	const uint32_t target = begin_slow_swap(sim);
	char error[MIGRATOR_ERROR_SIZE];

	run_ms(sim, 2000);
	CU_ASSERT_EQUAL(find_server(sim), 0);
	CU_ASSERT_FALSE(sim_node_is_fenced(node_at(sim, target), P));
	CU_ASSERT_EQUAL(migrator_cancel(migrator_at(sim, 0), P, error), -EALREADY);
	CU_ASSERT_EQUAL(migrator_cancel(migrator_at(sim, target), P, error), -EALREADY);
	hang_disks(sim, false);
	RUN_UNTIL(sim, 1000, find_server(sim) != 0);
	hang_disks(sim, true);
	RUN_UNTIL(sim, 50, find_server(sim) == target);
	hang_disks(sim, false);
	run_to_rest(sim);
	CU_ASSERT_TRUE(last_at(sim, 0).is_ok && last_at(sim, target).is_ok);
	expect_values(sim, target);
}

static uint32_t confirmed_at(struct sim *sim, uint32_t node)
{
	return data_at(sim, node)->node.shared->confirmed_epochs[P];
}

QUIET_SCENE(the_source_may_redirect_once_the_target_knows_of_the_swap, THREE_NODES, WITH_DISKS)
{
	const uint32_t target = begin_slow_swap(sim), epoch = epoch_at(sim, 0, P);

	run_ms(sim, 500);
	CU_ASSERT(confirmed_at(sim, 0) <= epoch);
	hang_disks(sim, false);
	RUN_UNTIL(sim, 1000, confirmed_at(sim, 0) == epoch + 1);
	CU_ASSERT_EQUAL(owner_at(sim, target, P), sim_node_id(target));
	CU_ASSERT_NOT_EQUAL(find_server(sim), target);
	run_to_rest(sim);
}

QUIET_SCENE(the_source_of_a_single_copy_may_redirect_once_the_target_serves, THREE_NODES)
{
	fill(sim);
	CU_ASSERT_EQUAL(import(sim, 1, P), 0);
	run_to_rest(sim);
	CU_ASSERT_EQUAL(confirmed_at(sim, 0), epoch_at(sim, 1, P));
}

/* The scene's writes count at once, as they do with local acknowledgements. */
QUIET_SCENE(an_owner_whose_last_writes_do_not_arrive_takes_the_partition_back, THREE_NODES,
	    WITH_DISKS)
{
	const uint32_t target = begin_slow_swap(sim);
	const uint64_t sent = counter_at(sim, 0, "migration_items_sent");

	cut_data_network(sim);
	run_ms(sim, 20);
	items.writes_per_ms = 0;
	hang_disks(sim, false);
	RUN_UNTIL(sim, 1000, owner_at(sim, 0, P) == sim_node_id(target));
	RUN_UNTIL(sim, 3000, owner_at(sim, 0, P) == sim_node_id(0));
	sim_mend(sim);
	run_ms(sim, 100);
	CU_ASSERT_EQUAL(partition_epoch(unit_dataplane_partition(data_at(sim, 0), P)),
			epoch_at(sim, 0, P));
	run_to_rest(sim);
	CU_ASSERT_EQUAL(find_server(sim), target);
	CU_ASSERT_EQUAL(counter_at(sim, 0, "migration_items_sent"), sent);
	expect_values(sim, target);
}

static bool slows_writers(const struct sim *sim)
{
	const struct replication *replication = data_at(sim, 0)->node.cores[P % 2]->replication;

	return replication && replication->slowing_count > 0;
}

/* The scene's own writes cannot be refused, so it slows them itself when the worker would. */
QUIET_SCENE(a_repair_that_writes_keep_overrunning_slows_them, THREE_NODES)
{
	const struct node *backups[BACKUP_COUNT_MAX];
	char error[CLUSTER_ERROR_SIZE];

	fill(sim);
	migrator_set_rate(migrator_at(sim, 0), 500000);
	CU_ASSERT_EQUAL_FATAL(placement_set_copies(cluster_at(sim, 0), 2, error), 0);
	for (uint32_t round = 0; round < 30 && !slows_writers(sim); round++) {
		cut_data_network(sim);
		items.writes_per_ms = 40;
		run_ms(sim, 100);
		sim_mend(sim);
		items.writes_per_ms = 1;
		run_ms(sim, 200);
	}
	CU_ASSERT_FATAL(slows_writers(sim));
	RUN_UNTIL(sim, 5000, cluster_find_backups(cluster_at(sim, 0), P, backups) == 1);
	CU_ASSERT_FALSE(slows_writers(sim));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_import_is_announced_and_makes_the_owner_migrate),
		UNIT_TEST(no_member_shows_the_new_owner_as_the_importer),
		UNIT_TEST(nothing_is_scanned_before_the_worker_ships_writes),
		UNIT_TEST(an_announcement_alone_moves_nothing),
		UNIT_TEST(the_source_keeps_its_items_and_its_mark_until_it_knows_the_next_owner),
		UNIT_TEST(a_new_backup_is_announced_and_listed_but_is_no_move),
		UNIT_TEST(a_backup_that_dies_has_failed_but_not_one_that_is_still_joining),
		UNIT_TEST(a_move_with_two_copies_is_announced_and_listed_at_both_ends),
		UNIT_TEST(a_move_says_that_it_waits_for_a_new_backup),
		UNIT_TEST(a_move_waits_behind_a_slow_copy_while_that_advances),
		UNIT_TEST(the_owner_serves_while_the_voters_disks_hang),
		UNIT_TEST(the_source_may_redirect_once_the_target_knows_of_the_swap),
		UNIT_TEST(the_source_of_a_single_copy_may_redirect_once_the_target_serves),
		UNIT_TEST(an_owner_whose_last_writes_do_not_arrive_takes_the_partition_back),
		UNIT_TEST(after_a_move_with_one_copy_any_worker_still_answers_reads),
		UNIT_TEST(a_move_asked_for_by_an_outdated_map_follows_the_new_owner),
		UNIT_TEST(a_repair_that_writes_keep_overrunning_slows_them),
		UNIT_TEST(writes_that_overrun_the_stream_do_not_restart_a_move),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("move_jobs", tests);
}
