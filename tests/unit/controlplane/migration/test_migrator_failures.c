/* SPDX-License-Identifier: BSD-3-Clause */
/* Partitions move while nodes die and links break: what was acknowledged is at one of the two, and is served once. */
#include "controlplane/cluster/contract.h"
#include "controlplane/recovery/contract.h"
#include "tests/unit/controlplane/migration/migrator_net.h"

/* Node 1 is getting P from node 0, and 'who' has come to that state. */
static struct net *move_until(uint32_t who, const char *state, uint32_t writes_per_ms)
{
	struct net *net = net_open();

	fill(net);
	net->writes_per_ms = writes_per_ms;
	CU_ASSERT_EQUAL(import(net, 1, P), 0);
	run_to_state(net, &net->peers[who], state);
	return net;
}

static void kill_node(struct net *net, uint32_t index)
{
	end(&net->peers[index]);
	drop_frames(net);
}

static void a_target_that_dies_costs_nothing(void)
{
	static const char *const states[] = { "marking", "copying", "verifying" };

	for (uint32_t i = 0; i < sizeof(states) / sizeof(states[0]); i++) {
		struct net *net = move_until(0, states[i], 2);

		kill_node(net, 1);
		run_ms(net, 100);
		CU_ASSERT_PTR_EQUAL(server_of(net), &net->peers[0]);
		run_to_thought(net, 1, MEMBER_DEAD);
		run_to_rest(net);
		CU_ASSERT_FALSE(last_of(&net->peers[0]).is_ok);
		expect_owner(net, 0, 1);
		net_close(net);
	}
}

/* With the old votes the target has the promises for epoch 2. No operator is needed. */
static void an_owner_that_hears_nothing_of_its_heir_takes_the_partition_back(void)
{
	static const char *const states[] = { "fencing", "committing" };

	for (uint32_t i = 0; i < sizeof(states) / sizeof(states[0]); i++) {
		struct net *net = move_until(0, states[i], 2);

		kill_node(net, 1);
		run_ms(net, 300);
		CU_ASSERT_PTR_NULL(server_of(net));
		run_ms(net, 700);
		CU_ASSERT_PTR_EQUAL(server_of(net), &net->peers[0]);
		run_to_thought(net, 1, MEMBER_DEAD);
		run_to_rest(net);
		CU_ASSERT_FALSE(last_of(&net->peers[0]).is_ok);
		expect_owner(net, 0, 2);
		net_close(net);
	}
}

static void a_source_that_dies_before_all_was_sent_leaves_nothing_at_the_target(void)
{
	struct net *net = move_until(0, "copying", 0);

	end(&net->peers[0]);
	run_to_thought(net, 0, MEMBER_DEAD);
	run_to_rest(net);
	run_ms(net, 100);
	CU_ASSERT_EQUAL(last_of(&net->peers[1]).reason, MIGRATION_PEER_DEAD);
	expect_empty(&net->peers[1]);
	CU_ASSERT_EQUAL(partition_map_owner(map_of(&net->peers[1]), P), id_of(0));
	net_close(net);
}

static void a_source_that_dies_when_it_has_handed_over_is_succeeded(void)
{
	struct net *net = move_until(1, "finalizing", 2);

	kill_node(net, 0);
	run_ms(net, ELECTION_MS);
	CU_ASSERT_PTR_EQUAL(server_of(net), &net->peers[1]);
	expect_values(net, &net->peers[1]);
	restart(net, 0);
	run_to_majorities(net);
	run_to_rest(net);
	CU_ASSERT_TRUE(last_of(&net->peers[1]).is_ok);
	expect_owner(net, 1, 2);
	net_close(net);
}

/* The source may be alive behind a broken link, and may have taken more writes. */
static struct net *leave_a_whole_heir(void)
{
	struct net *net = move_until(1, "verified", 0);

	run_ms(net, 1); /* the check arrives */
	CU_ASSERT_FALSE(migrator_has_move_in_doubt(net->peers[1].migrator));
	kill_node(net, 0);
	run_to_thought(net, 0, MEMBER_DEAD);
	run_ms(net, 2 * FENCE_MS);
	CU_ASSERT_PTR_NULL(server_of(net));
	CU_ASSERT_TRUE(migrator_has_move_in_doubt(net->peers[1].migrator));
	CU_ASSERT_TRUE(view_of(&net->peers[1]).is_in_doubt);
	CU_ASSERT_TRUE(migrator_has_unfenced_copy(net->peers[1].migrator, P));
	return net;
}

static uint32_t losses_at(struct net *net, uint32_t peer)
{
	struct partition_loss loss;

	recovery_find_loss(net->peers[peer].cluster, &loss);
	return loss.causes;
}

static void a_whole_heir_of_a_dead_source_waits_for_the_operator(void)
{
	struct net *net = leave_a_whole_heir();
	char error[MIGRATOR_ERROR_SIZE];

	CU_ASSERT_EQUAL(migrator_claim(net->peers[1].migrator, P, error), 0);
	run_to_rest(net);
	expect_owner(net, 1, 2);
	CU_ASSERT_EQUAL(losses_at(net, 1), 0);
	net_close(net);
}

static void a_whole_heir_succeeds_a_source_that_comes_back_empty(void)
{
	struct net *net = leave_a_whole_heir();

	restart(net, 0);
	run_to_majorities(net);
	run_to_rest(net);
	expect_owner(net, 1, partition_map_epoch(map_of(&net->peers[1]), P));
	CU_ASSERT_TRUE(losses_at(net, 1) & LOSS_UNFINISHED_MOVE);
	CU_ASSERT_TRUE(last_of(&net->peers[1]).is_ok);
	net_close(net);
}

/* The old process may only be cut off. */
static void an_heir_waits_out_the_fence_of_a_source_that_starts_elsewhere(void)
{
	struct net *net = move_until(1, "verified", 0);

	run_ms(net, 1); /* the check arrives */
	kill_node(net, 0);
	net->peers[0].port_offset = 1;
	restart(net, 0);
	run_ms(net, 2 * FENCE_MS);
	/* The table admits the new life only when the earlier one has expired. */
	CU_ASSERT_FALSE(cluster_is_serving(net->peers[0].cluster));
	CU_ASSERT_PTR_NULL(server_of(net));
	run_to_rest(net);
	run_ms(net, 10); /* the heir serves when the table has the possible loss */
	expect_owner(net, 1, partition_map_epoch(map_of(&net->peers[1]), P));
	net_close(net);
}

/* The cuts together are shorter than any wait that would end the attempt. Returns how many came before the move had ended. */
static uint32_t move_through_cuts(uint64_t seed)
{
	struct net *net = net_open();
	uint32_t cuts = 0;

	fill(net);
	net->prng = (struct prng){ seed };
	net->writes_per_ms = 1;
	CU_ASSERT_EQUAL(import(net, 1, P), 0);
	for (; open_tasks(net) > 0 && cuts < 3; cuts++) {
		run_ms(net, prng_below(&net->prng, 12));
		net->is_cut[0][1] = net->is_cut[1][0] = true;
		run_ms(net, prng_below(&net->prng, 100));
		net->is_cut[0][1] = net->is_cut[1][0] = false;
		migrator_connected(net->peers[0].migrator, id_of(1));
		migrator_connected(net->peers[1].migrator, id_of(0));
	}
	run_to_rest(net);
	expect_owner(net, 1, 2);
	net_close(net);
	return cuts;
}

static void a_cut_link_delays_and_loses_nothing(void)
{
	uint32_t cuts = 0;

	for (uint64_t seed = 1; seed <= 30; seed++)
		cuts += move_through_cuts(seed);
	CU_ASSERT(cuts > 60);
}

/* There is no lane, so writes wait. */
static void without_the_data_network_a_partition_moves_cold(void)
{
	struct net *net = net_open();

	fill(net);
	net->holds_data = true;
	run_ms(net, 10000);
	net->writes_per_ms = 2;
	CU_ASSERT_EQUAL(import(net, 1, P), 0);
	run_to_state(net, &net->peers[0], "copying");
	CU_ASSERT_EQUAL(net->peers[0].data.dataplane.access[P], PARTITION_WRITES_FENCED);
	run_to_rest(net);
	expect_owner(net, 1, 2);
	CU_ASSERT_EQUAL(counter_of(&net->peers[0], "migrations_out_started"), 1);
	CU_ASSERT_EQUAL(counter_of(&net->peers[0], "migration_deltas_sent"), 0);
	net_close(net);
}

static void data_that_another_node_claimed_is_dropped(void)
{
	struct net *net = net_open();
	const struct partition_owner claim = { .partition = P, .epoch = 2, .owner = id_of(2) };

	fill(net);
	propose_as_target(net->peers[2].cluster, P, claim.epoch);
	while (partition_map_epoch(map_of(&net->peers[2]), P) != claim.epoch &&
	       net->now_ms < MS_MAX)
		turn(net);
	recovery_hold(net->peers[2].cluster, P, true);
	run_ms(net, 1000);
	CU_ASSERT_EQUAL(open_tasks(net), 0);
	expect_empty(&net->peers[0]);
	CU_ASSERT_EQUAL(counter_of(&net->peers[0], "migration_forgotten"), 1);
	net_close(net);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_target_that_dies_costs_nothing),
		UNIT_TEST(an_owner_that_hears_nothing_of_its_heir_takes_the_partition_back),
		UNIT_TEST(a_source_that_dies_before_all_was_sent_leaves_nothing_at_the_target),
		UNIT_TEST(a_source_that_dies_when_it_has_handed_over_is_succeeded),
		UNIT_TEST(a_whole_heir_of_a_dead_source_waits_for_the_operator),
		UNIT_TEST(a_whole_heir_succeeds_a_source_that_comes_back_empty),
		UNIT_TEST(an_heir_waits_out_the_fence_of_a_source_that_starts_elsewhere),
		UNIT_TEST(a_cut_link_delays_and_loses_nothing),
		UNIT_TEST(without_the_data_network_a_partition_moves_cold),
		UNIT_TEST(data_that_another_node_claimed_is_dropped),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("migrator_failures", tests);
}
