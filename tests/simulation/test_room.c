/* SPDX-License-Identifier: BSD-3-Clause */
/* Nodes that are short of room: backups keep their copies (invariant 22), and commands that cannot end well are refused. */
#include <errno.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/health/cluster_check.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "dataplane/inspect/inspect_memory.h"
#include "tests/simulation/disk_scenes.h"

/* Three nodes, of which node 0 owns all partitions. */
static struct sim_counts play(void (*scene)(void *context, struct sim *sim), uint32_t copies)
{
	return run(&(struct sim_options){ .seed = 1,
					  .node_count = 3,
					  .worker_count = 1,
					  .copies = copies,
					  .is_filling = true,
					  .faults = SIM_FAULT_MEMORY,
					  .is_every_fault = true,
					  .script = &(struct sim_script){ .run = scene } });
}

static void seeds_with_full_nodes_violate_nothing(void)
{
	uint64_t full = 0;

	for (uint64_t seed = 1; seed <= 6; seed++)
		full += run(&(struct sim_options){ .seed = seed,
						   .node_count = 3,
						   .copies = 1 + (uint32_t)seed % 3,
						   .is_filling = true,
						   .faults = SIM_FAULT_ALL })
				.full_memory;
	CU_ASSERT(full > 0);
}

/* ---- invariant 22 ---- */

/* Both backups get that short of memory while new keys stream in. Then the owner dies, and nothing may be missing. */
static void fill_the_backups(struct sim *sim, uint32_t slabs_left, uint64_t after_us)
{
	for (uint32_t i = 0; i < sim->client_count; i++)
		sim->clients[i].options.is_watching = true; /* their values would take slabs, too */
	sim->forgives_nothing = true;
	sim_run_for(sim, 3 * SECOND_US, NULL);
	sim_begin_bulk(sim, 0);
	sim_run_for(sim, after_us, NULL);
	sim_squeeze(sim, 1, slabs_left);
	sim_squeeze(sim, 2, slabs_left);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	for (uint32_t p = 0; p < sim->partition_count; p++)
		CU_ASSERT(sim_are_copies_settled(sim, p));
	sim_crash_node(sim, 0);
	sim_run_for(sim, 5 * SECOND_US, NULL);
}

static void take_all_memory(void *context, struct sim *sim)
{
	(void)context;
	fill_the_backups(sim, 0, 0);
}

static void a_backup_without_memory_keeps_its_copy(void)
{
	CU_ASSERT(play(take_all_memory, 3).full_memory > 0);
}

static uint64_t count_grown(const struct sim *sim, uint32_t index)
{
	const struct unit_node *node = &sim->servers[index].node->dataplane.node;
	uint64_t grown = 0;

	for (uint32_t i = 0; i < node->shared->worker_count; i++) {
		struct shard_stats stats;

		shard_stats(node->cores[i]->shard, &stats);
		grown += stats.index_grown;
	}
	return grown;
}

/* The new items fit into the slabs that are in use. A larger table needs more than the reserve that is left. */
static void leave_no_memory_for_an_index(void *context, struct sim *sim)
{
	(void)context;
	fill_the_backups(sim, 1, 10 * MS);
	CU_ASSERT(count_grown(sim, 1) > 0 && count_grown(sim, 2) > 0);
}

static void a_backup_without_free_memory_grows_its_index(void)
{
	play(leave_no_memory_for_an_index, 3);
}

/* The first restart of node 2 measures its copies. At the second it has memory for those and one reserve, as if writes had filled it. */
static void restart_a_full_backup(void *context, struct sim *sim)
{
	struct item_slab *taken[128];
	struct item_memory *memory;
	uint32_t slabs, count = 0;

	(void)context;
	sim_run_for(sim, 3 * SECOND_US, NULL);
	set_idle(sim, true);
	sim_run_for(sim, SECOND_US, NULL);
	sim_crash_node(sim, 2);
	sim_restart_node(sim, 2);
	memory = sim->servers[2].node->dataplane.node.memory;
	slabs = item_memory_slabs_free(memory);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	slabs -= item_memory_slabs_free(memory);
	sim_crash_node(sim, 2);
	sim_restart_node(sim, 2);
	memory = sim->servers[2].node->dataplane.node.memory;
	slabs += item_memory_slab_count(memory) / ROOM_RESERVE_SHARE;
	while (item_memory_slabs_free(memory) > slabs && count < RTE_DIM(taken))
		taken[count++] = item_memory_take(memory);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	for (uint32_t p = 0; p < sim->partition_count; p++)
		CU_ASSERT_EQUAL(sim_count_copies(sim, p), 3);
	while (count > 0)
		item_memory_give(memory, taken[--count]);
}

static void what_fitted_before_a_restart_fits_afterwards(void)
{
	play(restart_a_full_backup, 3);
}

/* ---- commands ---- */

static bool warns_of_a_stop(const struct sim *sim, uint32_t at, const char *text)
{
	static struct cluster_problem problems[CLUSTER_PROBLEM_COUNT_MAX];
	uint32_t count = cluster_check(sim->servers[at].node->cluster, problems);

	for (uint32_t i = 0; i < count; i++) {
		if (strcmp(problems[i].kind, "handover_no_room") == 0)
			return problems[i].is_notice && strstr(problems[i].text, text);
	}
	return false;
}

static bool has_node_0_left(struct sim *sim)
{
	return sim->servers[0].is_away;
}

/* A leave needs room at one of the others, and three copies need it at both. */
static void order_without_room(void *context, struct sim *sim)
{
	struct sim_node *node = sim->servers[0].node;
	char error[CLUSTER_ERROR_SIZE];

	(void)context;
	sim_squeeze(sim, 1, 0);
	sim_squeeze(sim, 2, 0);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT(warns_of_a_stop(sim, 1,
				  "node-0 would lose items if it were stopped, because node-"));
	CU_ASSERT_EQUAL(sim_node_leave(node, sim->now_us, true, error), -ENOSPC);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "would lack memory for items (node.memory_max)"));
	sim_relieve(sim, 1);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(placement_set_copies(node->cluster, 3, error), -ENOSPC);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "no room for 3 copies: node-2"));
	CU_ASSERT_FALSE(warns_of_a_stop(sim, 1, ""));
	CU_ASSERT_EQUAL(sim_node_leave(node, sim->now_us, true, error), 0);
	CU_ASSERT(sim_run_for(sim, 20 * SECOND_US, has_node_0_left));
}

static void what_does_not_fit_is_refused_until_there_is_room(void)
{
	play(order_without_room, 1);
}

/* The plan goes around a full member. */
static void stop_beside_one_full_member(void *context, struct sim *sim)
{
	(void)context;
	sim_squeeze(sim, 2, 0);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT_FALSE(warns_of_a_stop(sim, 1, "because node-2"));
}

static void one_full_member_is_no_reason_to_warn_of_a_stop(void)
{
	play(stop_beside_one_full_member, 1);
}

/* Returns how much free memory node 1 has to announce, so that it could take all of node 0. */
static uint64_t find_free_bytes_needed(struct sim *sim)
{
	struct sim_node *node = sim->servers[1].node;
	struct node_health health;

	sim_node_tell_health(node, 0);
	health = cluster_self(node->cluster)->health;
	health.room.spare_bytes = ROOM_ANY;
	health.room.free_bytes = 0;
	do {
		health.room.free_bytes += 256;
		recovery_announce_health(node->cluster, &health);
	} while (placement_find_lack_without(node->cluster, sim_node_id(0)).node &&
		 health.room.free_bytes < 4u << 20);
	return health.room.free_bytes;
}

static void predict_during_a_move(void *context __rte_unused, struct sim *sim)
{
	const struct sim_node *target = sim->servers[1].node;
	uint64_t before, received = 0;

	set_idle(sim, true);
	sim_begin_bulk(sim, 0);
	sim_squeeze(sim, 2, 0);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	before = find_free_bytes_needed(sim);
	CU_ASSERT(sim_order(sim, 1, 0));
	for (uint32_t i = 0; i < 100000 && received < 4096; i++) {
		sim_run_for(sim, 1, NULL);
		received = dataplane_room_needed(&target->dataplane.dataplane, 0).bytes;
	}
	CU_ASSERT(received >= 4096 && !sim_node_serves(target, 0));
	CU_ASSERT(find_free_bytes_needed(sim) + received / 2 < before);
}

static void what_has_arrived_of_a_copy_is_counted_once(void)
{
	play(predict_during_a_move, 1);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(seeds_with_full_nodes_violate_nothing),
		UNIT_TEST(a_backup_without_memory_keeps_its_copy),
		UNIT_TEST(a_backup_without_free_memory_grows_its_index),
		UNIT_TEST(what_fitted_before_a_restart_fits_afterwards),
		UNIT_TEST(what_does_not_fit_is_refused_until_there_is_room),
		UNIT_TEST(one_full_member_is_no_reason_to_warn_of_a_stop),
		UNIT_TEST(what_has_arrived_of_a_copy_is_counted_once),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("room", tests);
}
