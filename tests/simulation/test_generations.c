/* SPDX-License-Identifier: BSD-3-Clause */
/* A running node hears of an earlier process of its own whose clock was ahead, and takes a later generation. The others then treat it as
 * a new process, although it goes on with its copies and its moves.
 */
#include "controlplane/migration/copies/manager_state.h"
#include "tests/simulation/cluster_scenes.h"

static void outbid(struct sim *sim, uint32_t index)
{
	static struct membership_actions actions;
	struct node earlier = *cluster_self(cluster_at(sim, index));

	earlier.generation++;
	membership_step((struct membership *)cluster_members(cluster_at(sim, index)),
			migrator_manager(sim->servers[index].node->migrator)->now_ms,
			&(struct membership_event){ .kind = MEMBERSHIP_RECORD, .node = &earlier },
			&actions);
	CU_ASSERT(cluster_self(cluster_at(sim, index))->generation > earlier.generation);
}

static uint32_t find_backup(const struct sim *sim)
{
	return cluster_entry(cluster_at(sim, 1), 0)->backups[0].id == sim_node_id(1) ? 1 : 2;
}

static bool is_backup_about_to_claim(struct sim *sim)
{
	return !replica_is(
		&migrator_manager(sim->servers[find_backup(sim)].node->migrator)->replica[0],
		MANAGER_FOLLOWING);
}

/* The backup is cut off, so its claim is not committed before its generation changes. */
SCENE(a_claim_goes_on_in_a_new_generation, .copies = 2, .node_count = 3, .partition_count = 1)
{
	uint32_t backup;

	sim_run_for(sim, 5 * SECOND_US, NULL);
	backup = find_backup(sim);
	sim_crash_node(sim, 0);
	CU_ASSERT_FATAL(sim_run_for(sim, 10 * SECOND_US, is_backup_about_to_claim));
	sim_cut_group_off(sim, 1u << backup);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT_FATAL(
		replica_is(&migrator_manager(sim->servers[backup].node->migrator)->replica[0],
			   MANAGER_CLAIMING));
	outbid(sim, backup);
	sim_mend(sim);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT(sim_node_serves(sim->servers[backup].node, 0));
}

struct moment {
	uint32_t node;
	uint64_t after_us;
};

static void outbid_in_a_move(void *context, struct sim *sim)
{
	const struct moment *moment = context;

	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT_FATAL(sim_order(sim, 3, 0));
	sim_run_for(sim, moment->after_us, NULL);
	outbid(sim, moment->node);
	/* A node that has the only copy loses it, as in a restart. */
	sim->is_given_up[0] = sim->options.copies == 1;
	sim_run_for(sim, SECOND_US, NULL);
}

/* The simulator demands in the end that the partition is served, and with two copies that no write is lost. */
static void a_move_ends_if_one_end_takes_a_new_generation(void)
{
	for (uint32_t i = 0; i < 4 * 24; i++) {
		struct moment moment = { i % 2 ? 3 : 0, i / 4 * 500 };

		run(&(struct sim_options){ .seed = 1,
					   .copies = 1 + i / 2 % 2,
					   .node_count = 4,
					   .partition_count = 1,
					   .script = &(struct sim_script){ .run = outbid_in_a_move,
									   .context = &moment } });
	}
}

/* Returns the node that has proposed itself as the owner and does not serve yet, or 0. */
static uint32_t find_claimant(const struct sim *sim)
{
	for (uint32_t i = 1; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;

		if (node && replica_is_taking_over(&migrator_manager(node->migrator)->replica[0]))
			return i;
	}
	return 0;
}

static bool has_claimant(struct sim *sim)
{
	return find_claimant(sim) != 0;
}

static const struct replica *replica_of_claimant(const struct sim *sim)
{
	return &migrator_manager(sim->servers[find_claimant(sim)].node->migrator)->replica[0];
}

static bool is_claimant_changing_backups(struct sim *sim)
{
	return has_claimant(sim) && replica_proposal_is(replica_of_claimant(sim), PROPOSAL_OPEN) &&
	       !replica_of_claimant(sim)->proposal.is_take;
}

static void outbid_in_a_failover(void *context, struct sim *sim)
{
	const uint64_t *after_us = context;
	uint32_t claimant;

	sim_run_for(sim, 5 * SECOND_US, NULL);
	sim_crash_node(sim, 0);
	CU_ASSERT_FATAL(sim_run_for(sim, 20 * SECOND_US, has_claimant));
	claimant = find_claimant(sim);
	sim_run_for(sim, *after_us, NULL);
	outbid(sim, claimant);
	/* With the former owner dead, the claimant may have the only copy. */
	sim->is_given_up[0] = sim->options.copies == 2;
	sim_run_for(sim, SECOND_US, NULL);
}

static void a_failover_ends_if_the_claimant_takes_a_new_generation(void)
{
	for (uint32_t i = 0; i < 2 * 16; i++) {
		uint64_t after_us = i / 2 * 500;

		run(&(struct sim_options){
			.seed = 1,
			.copies = 2 + i % 2,
			.node_count = 5,
			.partition_count = 1,
			.script = &(struct sim_script){ .run = outbid_in_a_failover,
							.context = &after_us } });
	}
}

/* sim_run_for() looks too seldom for a proposal that is decided within milliseconds. */
static bool await_closely(struct sim *sim, bool (*is_done)(struct sim *sim))
{
	for (uint32_t i = 0; i < 200000 && !is_done(sim); i++)
		sim_run_for(sim, 50, NULL);
	return is_done(sim);
}

static bool has_sent_claim(struct sim *sim)
{
	return has_claimant(sim) && replica_of_claimant(sim)->proposal.may_be_decided;
}

struct change {
	enum manager_role role;
	/* The claimant has proposed the change in that role. In some runs it serves before that. */
	bool has_happened;
};

/* The other backup dies too, so the claimant proposes to leave it out. That proposal names the claimant's former instance. */
static void outbid_in_a_change(void *context, struct sim *sim)
{
	struct change *change = context;
	struct replica_manager *manager;
	uint32_t claimant;

	sim_run_for(sim, 5 * SECOND_US, NULL);
	sim_crash_node(sim, 0);
	CU_ASSERT_FATAL(await_closely(sim, has_sent_claim));
	claimant = find_claimant(sim);
	manager = (struct replica_manager *)migrator_manager(sim->servers[claimant].node->migrator);
	for (uint32_t i = 1; i < sim->node_count; i++) {
		if (manager->replica[0].proposal.next.backups[0].id == sim_node_id(i))
			sim_crash_node(sim, i);
	}
	/* It learns of that death before its claim is decided. */
	if (change->role == MANAGER_CLAIMING)
		ownership_set_backups(manager, &manager->replica[0],
				      (struct node_instance[BACKUP_COUNT_MAX]){ 0 });
	change->has_happened = await_closely(sim, is_claimant_changing_backups);
	if (!change->has_happened)
		return;
	CU_ASSERT_FATAL(replica_is(&manager->replica[0], change->role));
	sim_cut_group_off(sim, 1u << claimant);
	outbid(sim, claimant);
	sim->is_given_up[0] = true;
	sim_run_for(sim, SECOND_US, NULL);
	sim_mend(sim);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT(!has_claimant(sim));
}

static void a_change_of_backups_ends_in_a_new_generation(void)
{
	enum manager_role roles[] = { MANAGER_CLAIMING, MANAGER_PROMOTING };

	for (uint32_t i = 0; i < RTE_DIM(roles); i++) {
		struct change change = { .role = roles[i] };

		for (uint64_t seed = 1; seed <= 20 && !change.has_happened; seed++)
			run(&(struct sim_options){
				.seed = seed,
				.copies = 3,
				.node_count = 5,
				.partition_count = 1,
				.script = &(struct sim_script){ .run = outbid_in_a_change,
								.context = &change } });
		CU_ASSERT(change.has_happened);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_claim_goes_on_in_a_new_generation),
		UNIT_TEST(a_move_ends_if_one_end_takes_a_new_generation),
		UNIT_TEST(a_failover_ends_if_the_claimant_takes_a_new_generation),
		UNIT_TEST(a_change_of_backups_ends_in_a_new_generation),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("generations", tests);
}
