/* SPDX-License-Identifier: BSD-3-Clause */
/* What members and operators see of moves and of new backups, and what a move leaves behind. */
#include "controlplane/admin/cluster_json.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/placement/contract.h"
#include "dataplane/wire/wire_partition.h"
#include "tests/unit/controlplane/migration/migrator_net.h"

/* The copy of P takes a minute. */
static struct net *open_slow(void)
{
	struct net *net = net_open();

	fill(net);
	migrator_set_rate(net->peers[0].migrator, 10000);
	return net;
}

/* What node 2, which gossip has told, shows of node 'index'. */
static json_int_t count_shown(const struct net *net, uint32_t index, const char *key)
{
	json_t *json = cluster_nodes_json(net->peers[2].cluster);
	const json_t *nodes = json_object_get(json, "nodes");
	char name[NODE_NAME_SIZE];
	json_int_t count = -1;

	make_name(name, index);
	for (size_t i = 0; i < json_array_size(nodes); i++) {
		const json_t *node = json_array_get(nodes, i);

		if (strcmp(json_string_value(json_object_get(node, "name")), name) == 0)
			count = json_integer_value(json_object_get(node, key));
	}
	json_decref(json);
	return count;
}

/* 'target' takes one partition from node 0; NODES: nobody does. */
static void expect_shown(const struct net *net, uint32_t target)
{
	for (uint32_t i = 0; i < NODES; i++) {
		CU_ASSERT_EQUAL(count_shown(net, i, "migrating"), i == 0 && target < NODES);
		CU_ASSERT_EQUAL(count_shown(net, i, "importing"), i == target);
	}
}

/* One datagram to worker 0 of the node reads a key of each worker. Returns how many are found. */
static uint32_t read_at_both_workers(struct peer *peer, uint32_t first_partition)
{
	struct unit_client client = { .ipv4 = 0x0a000063, .port = 5000, .node = peer->index };
	uint8_t payload[2048];
	char keys[2][2] = { "a", "a" };
	const uint8_t *at = payload + WIRE_HEADER_SIZE;
	struct unit_datagram datagram;
	struct wire_reply_op reply;
	uint32_t found = 0;
	size_t size;

	post_data(peer); /* what is for other nodes */
	rcu_thread_online();
	CU_ASSERT_FATAL(unit_client_hello(&peer->data.node, &client, 0));
	for (uint32_t i = 0; i < 2; i++) {
		const struct wire_request_op set = unit_operation(WIRE_SET, keys[i], "v");

		while (wire_partition_of(keys[i], 1, PARTITIONS) != first_partition + i)
			keys[i][0]++;
		unit_request_begin(&datagram, &client);
		unit_request_add(&datagram, &set);
		CU_ASSERT(unit_exchange(&peer->data.node, &client, 0, &datagram, payload) > 0);
	}
	unit_request_begin(&datagram, &client);
	for (uint32_t i = 0; i < 2; i++) {
		const struct wire_request_op get = unit_operation(WIRE_GET, keys[i], NULL);

		unit_request_add(&datagram, &get);
	}
	size = unit_exchange(&peer->data.node, &client, 0, &datagram, payload);
	while (at < payload + size && (at = wire_reply_op_read(at, payload + size, &reply)))
		found += reply.status == WIRE_OK;
	return found;
}

static void an_import_is_announced_and_makes_the_owner_migrate(void)
{
	struct net *net = open_slow();
	struct migration_view view;

	CU_ASSERT_EQUAL(import(net, 1, P), 0);
	CU_ASSERT_TRUE(node_is_importing(record_of(&net->peers[1]), P));
	CU_ASSERT_FALSE(node_is_migrating(record_of(&net->peers[0]), P));
	run_to_state(net, &net->peers[0], "marking");
	CU_ASSERT_TRUE(node_is_migrating(record_of(&net->peers[0]), P));
	CU_ASSERT_EQUAL(counter_of(&net->peers[0], "migration_items_sent"), 0);
	run_ms(net, 1000);
	expect_shown(net, 1);
	view = view_of(&net->peers[0]);
	CU_ASSERT_TRUE(view.is_source && !view.is_backup);
	CU_ASSERT_EQUAL(view.job, view_of(&net->peers[1]).job);
	CU_ASSERT_EQUAL(view.items_expected, KEYS);
	CU_ASSERT_EQUAL(view_of(&net->peers[1]).items_expected, KEYS);
	migrator_set_rate(net->peers[0].migrator, 0);
	run_ms(net, 2000);
	expect_shown(net, NODES);
	expect_owner(net, 1, 2);
	net_close(net);
}

static void nothing_is_scanned_before_the_worker_ships_writes(void)
{
	struct net *net = net_open();

	fill(net);
	net->peers[0].data.node.stalled = 1; /* that of P */
	CU_ASSERT_EQUAL(import(net, 1, P), 0);
	run_ms(net, 200);
	CU_ASSERT_STRING_EQUAL(view_of(&net->peers[0]).state, "marking");
	CU_ASSERT_EQUAL(counter_of(&net->peers[0], "migration_items_sent"), 0);
	net->peers[0].data.node.stalled = 0;
	run_to_rest(net);
	expect_owner(net, 1, 2);
	net_close(net);
}

static void an_announcement_alone_moves_nothing(void)
{
	struct net *net = open_slow();
	struct partition_set importing = { 0 };

	partition_set_add(&importing, P);
	cluster_announce(net->peers[1].cluster, &importing, &(struct partition_set){ 0 });
	run_ms(net, 2000);
	CU_ASSERT_EQUAL(count_shown(net, 1, "importing"), 1);
	CU_ASSERT_EQUAL(counter_of(&net->peers[0], "migrations_out_started"), 0);
	CU_ASSERT_PTR_EQUAL(server_of(net), &net->peers[0]);
	net_close(net);
}

static void the_source_keeps_its_items_and_its_mark_until_it_knows_the_next_owner(void)
{
	struct net *net = net_open();

	fill(net);
	CU_ASSERT_EQUAL(import(net, 1, P), 0);
	run_to_state(net, &net->peers[1], "finalizing");
	net->is_cut[1][0] = net->is_cut[2][0] = true;
	/* The leader, which hears nobody, resigns first. */
	run_ms(net, RAFT_ELECTION_MS + ELECTION_MS);
	CU_ASSERT_PTR_EQUAL(server_of(net), &net->peers[1]);
	CU_ASSERT_TRUE(node_is_migrating(record_of(&net->peers[0]), P));
	expect_values(net, &net->peers[0]);
	net->is_cut[1][0] = net->is_cut[2][0] = false;
	run_to_rest(net);
	expect_owner(net, 1, 2);
	net_close(net);
}

static void a_new_backup_is_announced_and_listed_but_is_no_move(void)
{
	struct net *net = open_slow();
	char error[CLUSTER_ERROR_SIZE];
	struct migration_view view;
	const struct peer *backup;

	CU_ASSERT_EQUAL_FATAL(placement_set_copies(net->peers[0].cluster, 2, error), 0);
	run_ms(net, 5000);
	view = view_of(&net->peers[0]);
	backup = &net->peers[index_of(view.peer)];
	CU_ASSERT_TRUE(view.is_backup && view.is_source);
	CU_ASSERT_EQUAL(view.partition, P);
	CU_ASSERT_STRING_EQUAL(view.state, "copying");
	CU_ASSERT_TRUE(view_of(backup).is_backup);
	CU_ASSERT_STRING_EQUAL(view_of(backup).state, "receiving");
	expect_shown(net, backup->index);
	CU_ASSERT_TRUE(partition_set_has(&record_of(backup)->syncing_partitions, P));
	CU_ASSERT_FALSE(node_is_importing(record_of(backup), P));
	CU_ASSERT_FALSE(node_is_migrating(record_of(&net->peers[0]), P));
	CU_ASSERT_TRUE(migrator_is_decided(net->peers[0].migrator));
	CU_ASSERT_EQUAL(migrator_cancel(net->peers[0].migrator, P, error), -ENOENT);
	migrator_set_rate(net->peers[0].migrator, 0);
	run_ms(net, 2000);
	expect_shown(net, NODES);
	expect_values(net, backup);
	CU_ASSERT_EQUAL(counter_of(&net->peers[0], "migration_items_sent"), KEYS);
	CU_ASSERT_EQUAL(counter_of(&net->peers[0], "backups_begun"), PARTITIONS);
	CU_ASSERT_EQUAL(migrator_ended(net->peers[0].migrator), 0);
	CU_ASSERT_TRUE(net->peers[0].data.node.cores[0]->has_backups);
	net_close(net);
}

static void a_backup_that_dies_has_failed_but_not_one_that_is_still_joining(void)
{
	struct net *net = net_open();
	const struct node *backups[BACKUP_COUNT_MAX];
	const struct peer *owner = &net->peers[0];
	char error[CLUSTER_ERROR_SIZE];
	uint64_t failed;

	CU_ASSERT_EQUAL_FATAL(placement_set_copies(owner->cluster, 3, error), 0);
	run_ms(net, 3000);
	CU_ASSERT_EQUAL(counter_of(owner, "backups_failed"), 0);
	end(&net->peers[2]);
	run_ms(net, 10000);
	failed = counter_of(owner, "backups_failed");
	CU_ASSERT_TRUE(failed >= PARTITIONS);
	restart(net, 2);
	run_ms(net, 10000);
	CU_ASSERT_EQUAL(cluster_find_backups(owner->cluster, P, backups), 2);
	CU_ASSERT_EQUAL(counter_of(owner, "backups_failed"), failed);
	net_close(net);
}

static void a_move_with_two_copies_is_announced_and_listed_at_both_ends(void)
{
	struct net *net = net_open();
	const struct node *backups[BACKUP_COUNT_MAX];
	char error[CLUSTER_ERROR_SIZE];
	const struct peer *target;

	fill(net);
	CU_ASSERT_EQUAL_FATAL(placement_set_copies(net->peers[0].cluster, 2, error), 0);
	run_ms(net, 3000);
	CU_ASSERT_EQUAL_FATAL(cluster_find_backups(net->peers[0].cluster, P, backups), 1);
	target = &net->peers[backups[0]->id == id_of(1) ? 2 : 1];
	CU_ASSERT_EQUAL(import(net, target->index, P), 0);
	run_to_state(net, &net->peers[0], "copying");
	CU_ASSERT_TRUE(node_is_migrating(record_of(&net->peers[0]), P));
	CU_ASSERT_TRUE(node_is_importing(record_of(target), P));
	CU_ASSERT_FALSE(view_of(&net->peers[0]).is_backup || view_of(target).is_backup);
	run_ms(net, 3000);
	CU_ASSERT_PTR_EQUAL(server_of(net), target);
	CU_ASSERT_TRUE(last_of(&net->peers[0]).is_ok && last_of(target).is_ok);
	CU_ASSERT_EQUAL(last_of(target).items, KEYS);
	net_close(net);
}

static void a_move_says_that_it_waits_for_a_new_backup(void)
{
	struct net *net = open_slow();
	char error[CLUSTER_ERROR_SIZE];
	uint32_t other;

	CU_ASSERT_EQUAL_FATAL(placement_set_copies(net->peers[0].cluster, 2, error), 0);
	run_ms(net, 1000);
	other = 3 - index_of(view_of(&net->peers[0]).peer);
	migrator_set_rate(net->peers[0].migrator, 1);
	CU_ASSERT_EQUAL(import(net, other, P), 0);
	run_ms(net, net->migration.prepare_ms_max + 1000);
	CU_ASSERT_EQUAL(last_of(&net->peers[other]).reason, MIGRATION_BUSY);
	CU_ASSERT_EQUAL(last_of(&net->peers[0]).reason, MIGRATION_BUSY);
	CU_ASSERT_EQUAL(last_of(&net->peers[0]).items, 0);
	net_close(net);
}

static void after_a_move_with_one_copy_any_worker_still_answers_reads(void)
{
	struct net *net = net_open();

	fill(net);
	CU_ASSERT_EQUAL(import(net, 1, P), 0);
	CU_ASSERT_EQUAL(import(net, 1, P + 1), 0);
	run_to_rest(net);
	expect_owner(net, 1, 2);
	for (uint32_t i = 0; i < 2; i++) {
		const struct unit_node *node = &net->peers[i].data.node;

		CU_ASSERT_PTR_NOT_NULL(node->cores[0]->replication);
		CU_ASSERT_FALSE(node->cores[0]->has_backups || node->cores[1]->has_backups);
		CU_ASSERT_FALSE(node->shared->route->keeps_copies);
		CU_ASSERT_EQUAL(read_at_both_workers(&net->peers[i], i * P), 2);
	}
	net_close(net);
}

static void a_move_asked_for_by_an_outdated_map_follows_the_new_owner(void)
{
	struct net *net = net_open();
	uint64_t refused;

	fill(net);
	net->is_cut[0][2] = net->is_cut[1][2] = true;
	CU_ASSERT_EQUAL(import(net, 1, P), 0);
	for (uint32_t ms = 0; ms < MS_MAX && migrator_ended(net->peers[0].migrator) == 0; ms++)
		turn(net);
	refused = counter_of(&net->peers[0], "migration_refused_owner");
	CU_ASSERT_EQUAL(import(net, 2, P), 0);
	CU_ASSERT_EQUAL(view_of(&net->peers[2]).peer, id_of(0));
	run_ms(net, 5);
	CU_ASSERT_EQUAL(counter_of(&net->peers[0], "migration_refused_owner"), refused + 1);
	net->is_cut[0][2] = net->is_cut[1][2] = false;
	run_to_rest(net);
	expect_owner(net, 2, 3);
	CU_ASSERT_EQUAL(last_of(&net->peers[2]).peer, id_of(1));
	CU_ASSERT_EQUAL(counter_of(&net->peers[2], "migrations_in_started"), 1);
	net_close(net);
}

/* The data network loses all for a moment, while far more than BACKLOG_MAX is written. */
static void writes_that_overrun_the_lane_do_not_restart_a_move(void)
{
	struct net *net = net_open();

	fill(net);
	migrator_set_rate(net->peers[0].migrator, 1000000);
	CU_ASSERT_EQUAL(import(net, 1, P), 0);
	run_ms(net, 400);
	net->holds_data = true;
	net->writes_per_ms = 30;
	run_ms(net, 100);
	net->holds_data = false;
	net->writes_per_ms = 1;
	run_to_rest(net);
	expect_owner(net, 1, 2);
	CU_ASSERT(counter_of(&net->peers[0], "migration_items_sent") > KEYS);
	CU_ASSERT_EQUAL(counter_of(&net->peers[0], "migrations_out_started"), 1);
	CU_ASSERT_EQUAL(counter_of(&net->peers[0], "copies_differed"), 0);
	net_close(net);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_import_is_announced_and_makes_the_owner_migrate),
		UNIT_TEST(nothing_is_scanned_before_the_worker_ships_writes),
		UNIT_TEST(an_announcement_alone_moves_nothing),
		UNIT_TEST(the_source_keeps_its_items_and_its_mark_until_it_knows_the_next_owner),
		UNIT_TEST(a_new_backup_is_announced_and_listed_but_is_no_move),
		UNIT_TEST(a_backup_that_dies_has_failed_but_not_one_that_is_still_joining),
		UNIT_TEST(a_move_with_two_copies_is_announced_and_listed_at_both_ends),
		UNIT_TEST(a_move_says_that_it_waits_for_a_new_backup),
		UNIT_TEST(after_a_move_with_one_copy_any_worker_still_answers_reads),
		UNIT_TEST(a_move_asked_for_by_an_outdated_map_follows_the_new_owner),
		UNIT_TEST(writes_that_overrun_the_lane_do_not_restart_a_move),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("migrator_jobs", tests);
}
