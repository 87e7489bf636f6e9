/* SPDX-License-Identifier: BSD-3-Clause */
/* Full clusters keep their copies, refuse what does not fit, and pause between attempts. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "controlplane/cluster/cluster_check.h"
#include "controlplane/cluster/cluster_copies.h"
#include "controlplane/copies/keeper_state.h"
#include "tests/simulation/sim_state.h"
#include "tests/unit/unit.h"

#define SECOND_US UINT64_C(1000000)
#define PARTITIONS 16u

static struct sim_counts run(struct sim_options options)
{
	struct sim_result result;

	sim_run(&options, &result);
	if (result.violation.invariant != 0)
		printf("seed %" PRIu64 ": %s\n", options.seed, result.violation.story);
	CU_ASSERT_EQUAL(result.violation.invariant, 0);
	return result.counts;
}

/* Three nodes that rebalance by themselves. */
static struct sim_options scene(const struct sim_script *script, uint64_t seed, uint32_t copies)
{
	return (struct sim_options){ .seed = seed,
				     .copies = copies,
				     .node_count = 3,
				     .partition_count = PARTITIONS,
				     .is_auto = true,
				     .is_filling = true,
				     .script = script };
}

static void fill(void *context, struct sim *sim)
{
	(void)context;
	sim_run_for(sim, 10 * SECOND_US, NULL);
	sim_begin_filling(sim);
	sim_run_for(sim, 3 * SECOND_US, NULL);
}

static void backups_keep_their_copies_at_each_limit(void)
{
	static const struct sim_script script = { .run = fill };
	uint64_t limits = 0;

	for (uint64_t seed = 1; seed <= 8; seed++)
		limits |= run(scene(&script, seed, 2 + seed / 5)).limits;
	CU_ASSERT(limits >> ROOM_MEMORY & 1);
	CU_ASSERT(limits >> ROOM_PROCESS & 1);
	CU_ASSERT(limits >> ROOM_INDEX & 1);
}

static bool reports(const struct sim *sim, const char *kind)
{
	static struct cluster_problem problems[CLUSTER_PROBLEM_COUNT_MAX];
	uint32_t count = cluster_check(sim->servers[0].node->cluster, problems);

	while (count > 0 && strcmp(problems[count - 1].kind, kind) != 0)
		count--;
	return count > 0;
}

static void order_too_much(void *context, struct sim *sim)
{
	struct sim_node *node = sim->servers[2].node;
	char error[CLUSTER_ERROR_SIZE];

	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT_FALSE(reports(sim, "handover_no_room"));
	fill(context, sim);
	CU_ASSERT_EQUAL(reports(sim, "handover_no_room"), !sim_has_copies(sim));
	CU_ASSERT_EQUAL(sim_node_leave(node, sim->now_us, true, error), -ENOSPC);
	CU_ASSERT_EQUAL(cluster_set_copies(node->cluster, sim->options.copies + 1, error), -ENOSPC);
}

static void what_does_not_fit_is_refused(void)
{
	static const struct sim_script script = { .run = order_too_much };

	for (uint64_t seed = 2; seed <= 3; seed++) {
		run(scene(&script, seed, 1));
		run(scene(&script, seed, 2));
	}
}

/* Counts the copies that owners have begun, by their numbers. */
struct attempts {
	uint64_t numbers[3][PARTITIONS][COPY_SLOTS];
	uint32_t count;
};

static bool count_attempts(void *context, struct sim *sim, const struct sim_event *event)
{
	struct attempts *attempts = context;
	uint32_t i = event->node;

	if (event->kind != EVENT_TURN || !sim->servers[i].node)
		return false;
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		const struct kept *kept = &migrator_keeper(sim->servers[i].node->migrator)->kept[p];

		for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
			uint64_t number = kept->owner.copies[slot].number;

			if (number == 0 || number == attempts->numbers[i][p][slot])
				continue;
			attempts->numbers[i][p][slot] = number;
			attempts->count++;
		}
	}
	return false;
}

/* Nothing can refuse a signal, so the node tries to hand over until its time is over. */
static void stop_when_full(void *context, struct sim *sim)
{
	struct attempts *attempts = context;

	fill(context, sim);
	sim_tell_to_stop(sim, 2, 60000);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	attempts->count = 0;
	sim_run_for(sim, 25 * SECOND_US, NULL);
	printf("%u copies: %u attempts in 25 s\n", sim->options.copies, attempts->count);
	CU_ASSERT(attempts->count <= 2 * PARTITIONS);
	CU_ASSERT_EQUAL(cluster_phase(sim->servers[2].node->cluster), CLUSTER_LEAVING);
	for (uint32_t p = 0; sim_has_copies(sim) && p < PARTITIONS; p++) {
		const struct node *backups[BACKUP_COUNT_MAX];

		CU_ASSERT(cluster_find_backups(sim->servers[0].node->cluster, p, backups) > 0);
	}
}

static void a_stop_that_does_not_fit_pauses_and_keeps_all_backups(void)
{
	for (uint32_t copies = 1; copies <= 2; copies++) {
		struct attempts attempts = { 0 };
		const struct sim_script script = { .context = &attempts,
						   .run = stop_when_full,
						   .watch = count_attempts };

		run(scene(&script, 3, copies));
	}
}

/* All partitions belong to node 0, so the others can be removed without a claim. */
static void shrink_beside_the_dead(void *context, struct sim *sim)
{
	struct sim_node *node = sim->servers[0].node;
	char error[CLUSTER_ERROR_SIZE];
	const char *name = gossip_self(sim->servers[2].node->gossip)->name;

	(void)context;
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT_FALSE(reports(sim, "no_spare_vote"));
	sim_cut_group_off(sim, 1u << 2);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT(reports(sim, "no_spare_vote"));
	CU_ASSERT_EQUAL(sim_node_leave(node, sim->now_us, true, error), -EPERM);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "still has a vote"));
	sim_cut_group_off(sim, 1u << 0);
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(sim_node_remove(node, sim->now_us, name, false, error), -EAGAIN);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "--is-off"));
}

static void no_command_takes_or_makes_a_majority(void)
{
	static const struct sim_script script = { .run = shrink_beside_the_dead };

	run((struct sim_options){ .seed = 1, .node_count = 3, .script = &script });
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(backups_keep_their_copies_at_each_limit),
		UNIT_TEST(what_does_not_fit_is_refused),
		UNIT_TEST(a_stop_that_does_not_fit_pauses_and_keeps_all_backups),
		UNIT_TEST(no_command_takes_or_makes_a_majority),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("full_nodes", tests);
}
