/* SPDX-License-Identifier: BSD-3-Clause */
/* Clusters with many streams make all copies, and many partitions cost the replica manager neither
 * work nor time.
 */
#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/migration/migrator_state.h"
#include "tests/simulation/wide_cluster.h"
#include "tests/unit/unit.h"

#define MS_MAX 60000u
#define OUTAGE_MS_MAX 5000u

/* The first node is alone in its zone, so it also has the backups of all 80 other workers. */
static void one_worker_has_streams_to_and_from_more_than_64(void)
{
	struct wide_cluster wide = {
		.partition_count = 512, .step_ms = 10, .weight = 1, .rebalances = true
	};

	wide_add(&wide, 1, 1);
	wide_add(&wide, 39, 2);
	wide_add(&wide, 41, 2);
	CU_ASSERT(wide_run(&wide, wide_has_all_copies, MS_MAX) < MS_MAX);
	CU_ASSERT(wide_count_streams(&wide) > 64);
	CU_ASSERT_EQUAL(
		wide.nodes[0]->dataplane.node.cores[0]->counters.values[COUNT_LANES_IN_FULL], 0);
	wide_fini(&wide);
}

static bool serves(const struct sim_node *node, uint32_t partition)
{
	return sim_node_serves(node, partition) && !sim_node_is_fenced(node, partition);
}

static bool do_survivors_serve_all(const struct wide_cluster *wide)
{
	for (uint32_t p = 0; p < wide->partition_count; p++) {
		if (!serves(wide->nodes[1], p) && !serves(wide->nodes[2], p))
			return false;
	}
	return true;
}

static bool have_backups_begun(const struct wide_cluster *wide)
{
	for (uint32_t i = 1; i < wide->node_count; i++) {
		const struct replica *replica = migrator_manager(wide->nodes[i]->migrator)->replica;

		for (uint32_t p = 0; p < wide->partition_count; p++) {
			if (replica_is(&replica[p], MANAGER_FOLLOWING) && !replica[p].has_command &&
			    replica[p].held.peer.instance.id == wide->nodes[0]->id)
				return false;
		}
	}
	return true;
}

static uint32_t count_open_proposals(const struct wide_cluster *wide)
{
	const struct replica_manager *manager = migrator_manager(wide->nodes[1]->migrator);
	uint32_t count = 0;

	for (uint32_t p = 0; p < wide->partition_count; p++)
		count += replica_proposal_is(&manager->replica[p], PROPOSAL_OPEN);
	return count;
}

/* A run of the replica manager takes no virtual time. So this wakes it, as a commit does, right
 * after the run that has opened many proposals, and asks whether the next run is due.
 */
static void check_pause_of_manager(struct wide_cluster *wide)
{
	struct replica_manager *manager = wide->nodes[1]->migrator->manager;
	uint64_t end_ms = wide->now_ms + OUTAGE_MS_MAX;

	while (count_open_proposals(wide) < 128 && wide->now_ms < end_ms)
		wide_run(wide, NULL, 1);
	CU_ASSERT(wide->now_ms < end_ms);
	manager_hurry(manager);
	CU_ASSERT(manager_wait_us(manager) > 0);
}

/* Gossip finds nothing wrong with the owner, so only the quiet streams can wake the partitions. */
static uint64_t measure_failover_ms(uint32_t partition_count, uint64_t *begin_ms)
{
	struct wide_cluster wide = { .partition_count = partition_count, .step_ms = 5 };
	uint64_t ms;

	for (uint32_t i = 0; i < 3; i++)
		wide_add(&wide, 1, 0);
	CU_ASSERT(wide_run(&wide, wide_has_all_copies, MS_MAX) < MS_MAX);
	wide_run(&wide, NULL, 1000 - wide.now_ms % 1000 + 1000);
	for (uint32_t i = 0; i < 3; i++) {
		const struct replica_manager *manager = migrator_manager(wide.nodes[i]->migrator);

		/* A few backups may still be moving to better places. */
		CU_ASSERT(partition_set_count(manager_due(manager)) <= 32);
	}
	wide.loses_frames[0] = true;
	ms = wide.now_ms;
	*begin_ms = wide_run(&wide, have_backups_begun, MS_MAX);
	if (partition_count > 1000)
		check_pause_of_manager(&wide);
	wide_run(&wide, do_survivors_serve_all, MS_MAX);
	ms = wide.now_ms - ms;
	printf("# %u partitions began to fail over after %" PRIu64
	       " ms, and were served after %" PRIu64 " ms\n",
	       partition_count, *begin_ms, ms);
	wide_fini(&wide);
	return ms;
}

static void settled_partitions_rest_and_fail_over_in_time(void)
{
	uint64_t few_ms, many_ms;

	CU_ASSERT(measure_failover_ms(64, &few_ms) < OUTAGE_MS_MAX);
	CU_ASSERT(measure_failover_ms(2048, &many_ms) < OUTAGE_MS_MAX);
	CU_ASSERT(many_ms <= few_ms + 100);
}

/* The workers of one node after the other fall behind for 0.8 s, as on machines that are too busy. */
static void polls_stay_few_while_thirty_nodes_join(void)
{
	struct wide_cluster wide = { .partition_count = 128, .step_ms = 20, .rebalances = true };
	const uint32_t count = 33, seconds = 10;
	uint64_t packets = 0;

	while (wide.node_count < 3)
		wide_add(&wide, 1, 0);
	CU_ASSERT(wide_run(&wide, wide_has_all_copies, MS_MAX) < MS_MAX);
	while (wide.node_count < count)
		wide_add(&wide, 1, 0);
	for (uint32_t turn = 0; turn < 10 * seconds; turn++) {
		wide.loses_frames[turn % count] = false;
		wide.loses_frames[(turn + 8) % count] = true;
		wide_run(&wide, NULL, 100);
	}
	for (uint32_t i = 0; i < count; i++) {
		packets += gossip_counters(wide.nodes[i]->gossip)->packets_out;
		wide.loses_frames[i] = false;
	}
	printf("# each node sends %" PRIu64 " packets a second\n", packets / count / seconds);
	/* One poll of all members takes ten questions and ten answers a second for each. */
	CU_ASSERT(packets / count / seconds < 2 * 10 * (count - 1));
	CU_ASSERT(wide_run(&wide, wide_has_all_copies, MS_MAX) < MS_MAX);
	wide_fini(&wide);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(one_worker_has_streams_to_and_from_more_than_64),
		UNIT_TEST(polls_stay_few_while_thirty_nodes_join),
		UNIT_TEST(settled_partitions_rest_and_fail_over_in_time),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("wide", tests);
}
