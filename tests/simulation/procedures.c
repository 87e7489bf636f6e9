/* SPDX-License-Identifier: BSD-3-Clause */
/* Each procedure is a script. The seed chooses the nodes, and the moment and length of the fault. */
#include "tests/simulation/procedures.h"

#include "controlplane/cluster/contract.h"
#include "tests/simulation/sim_checks_saved.h"
#include "tests/simulation/sim_clones.h"

#define SECOND_US UINT64_C(1000000)
#define CLIENT_PAUSE_US 100000u
/* This is the default of cluster.handover_ms. */
#define HANDOVER_MS 60000u
/* The invariants that docs/internals/migration.md has for lost writes, and for the time of a failover. */
#define INVARIANT_LOSS 9u
#define INVARIANT_SERVICE 12u

/* Sets of nodes have a bit for each. */
struct trial {
	struct sim *sim;
	enum procedure procedure;
	enum procedure_fault fault;
	uint32_t subject; /* The operator acts on this node, */
	uint32_t handled; /* and in all on these. */
	uint32_t victim;  /* The fault hits this node. */
	uint64_t fault_us;
	uint64_t instances[SIM_NODE_SMALL_MAX]; /* These ran when the procedure began. */
};

/* ---- what is expected ---- */

static bool is_all_served(struct sim *sim)
{
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		bool is_served = false;

		for (uint32_t i = 0; i < sim->node_count; i++)
			is_served |= sim->servers[i].node && !(sim->cutoff.group >> i & 1) &&
				     sim->servers[i].paused_us <= sim->now_us &&
				     sim_node_serves(sim->servers[i].node, p);
		if (!is_served)
			return false;
	}
	return true;
}

static bool has_stop_ended(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->servers[i].node && sim->servers[i].is_stopping)
			return false;
	}
	return true;
}

static void expect(struct sim *sim, uint32_t seconds, bool (*is_done)(struct sim *sim),
		   const char *failure)
{
	if (!sim_run_for(sim, seconds * SECOND_US, is_done))
		sim_history_violate(&sim->history, INVARIANT_SERVICE, "%s", failure);
}

static void settle(struct sim *sim)
{
	sim_run_for(sim, 3 * SECOND_US, NULL);
	expect(sim, 60, sim_is_settled, "the cluster does not settle before the procedure");
}

static void note_instances(struct trial *trial)
{
	for (uint32_t i = 0; i < trial->sim->node_count; i++)
		trial->instances[i] = trial->sim->servers[i].instance;
}

/* A silent member cannot be told from a dead one, so a clone may take the victim's place. */
static void check_instances(const struct trial *trial)
{
	struct sim *sim = trial->sim;
	bool has_victim =
		trial->fault != PROCEDURE_NO_FAULT && trial->fault != PROCEDURE_PAUSE_OF_ALL;

	for (uint32_t i = 0; i < sim->node_count; i++) {
		if ((trial->handled >> i & 1) || (has_victim && i == trial->victim))
			continue;
		if (!sim->servers[i].node || sim->servers[i].instance != trial->instances[i])
			sim_history_violate(&sim->history, INVARIANT_SERVICE,
					    "the healthy node %u has ended", i);
	}
}

/* ---- the fault ---- */

static void begin_fault(const struct trial *trial)
{
	struct sim *sim = trial->sim;

	sim_tell(sim, "fault %d hits node %u for %.3f s", (int)trial->fault, trial->victim,
		 (double)trial->fault_us / 1e6);
	if (trial->fault == PROCEDURE_CRASH && sim->servers[trial->victim].node)
		sim_crash_node(sim, trial->victim);
	if (trial->fault == PROCEDURE_CUT)
		sim_cut_group_off(sim, 1u << trial->victim);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if ((trial->fault == PROCEDURE_PAUSE && i == trial->victim) ||
		    (trial->fault == PROCEDURE_PAUSE_OF_ALL && !(trial->handled >> i & 1)))
			sim->servers[i].paused_us = sim->now_us + trial->fault_us;
	}
}

static void end_fault(const struct trial *trial)
{
	sim_mend(trial->sim);
	sim_restart_node(trial->sim, trial->victim);
}

/* Early moments are as likely as late ones on a logarithmic scale, because a hand-over has most of its steps at the beginning. */
static void have_fault_within(const struct trial *trial, uint32_t seconds)
{
	struct sim *sim = trial->sim;

	sim_run_for(sim, sim_below(sim, (uint32_t)(seconds * SECOND_US) >> sim_below(sim, 6)),
		    NULL);
	begin_fault(trial);
	sim_run_for(sim, trial->fault_us, NULL);
	end_fault(trial);
}

/* ---- stops ---- */

/* The node stays down until the script starts it. */
static void tell_to_stop(struct sim *sim, uint32_t index)
{
	sim_tell_to_stop(sim, index, HANDOVER_MS);
	sim->servers[index].is_away = true;
}

static void await_stop(struct sim *sim)
{
	expect(sim, 40, has_stop_ended, "a stop takes its whole time, although no node is broken");
}

static void stop_one(struct trial *trial)
{
	sim_tell_to_stop(trial->sim, trial->subject, HANDOVER_MS);
	have_fault_within(trial, 4);
	await_stop(trial->sim);
}

static void shrink(struct trial *trial)
{
	struct sim *sim = trial->sim;
	uint32_t second = (trial->subject + sim->node_count - 1) % sim->node_count;

	trial->handled |= 1u << second;
	tell_to_stop(sim, trial->subject);
	tell_to_stop(sim, second);
	have_fault_within(trial, 4);
	await_stop(sim);
	expect(sim, 20, is_all_served, "the three nodes that stay do not serve all keys");
	sim_restart_node(sim, trial->subject);
	sim_restart_node(sim, second);
}

static void leave(struct trial *trial)
{
	struct sim *sim = trial->sim;
	char error[CLUSTER_ERROR_SIZE];

	if (sim_node_leave(sim->servers[trial->subject].node, sim->now_us, true, error) != 0)
		sim_history_violate(&sim->history, INVARIANT_SERVICE, "%s", error);
	have_fault_within(trial, 4);
}

static void reboot(struct trial *trial)
{
	struct sim *sim = trial->sim;

	tell_to_stop(sim, trial->subject);
	await_stop(sim);
	sim_run_for(sim, sim_below(sim, 6 * SECOND_US), NULL);
	begin_fault(trial);
	sim_run_for(sim, sim_below(sim, 3 * SECOND_US), NULL);
	sim_restart_node(sim, trial->subject);
	expect(sim, 30, is_all_served, "two of three nodes with their files do not serve");
	end_fault(trial);
}

/* ---- old files ---- */

/* The subject is stopped last, so its files have all items, and name it as the only voter. */
static struct sim_disk *back_up_last_node(const struct trial *trial)
{
	struct sim *sim = trial->sim;
	struct sim_disk *backup = sim_disk_create(sim->options.seed, 0, 0);

	sim->forgives_nothing = false;
	for (uint32_t i = 1; i <= sim->node_count; i++) {
		tell_to_stop(sim, (trial->subject + i) % sim->node_count);
		await_stop(sim);
	}
	sim_disk_copy(backup, sim->servers[trial->subject].disk,
		      trial->procedure == PROCEDURE_RESTORE_IMAGE);
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim_restart_node(sim, i);
	settle(sim);
	sim->forgives_nothing = true;
	return backup;
}

/* The restored machine runs as a clone first, because its network may come up late, and no client reaches it then. */
static void restore(struct trial *trial)
{
	struct sim *sim = trial->sim;
	const struct sim_node_options options = sim->servers[trial->subject].node->options;
	struct sim_disk *backup = back_up_last_node(trial);

	note_instances(trial);
	sim_crash_node(sim, trial->subject);
	sim_forget_disk(sim, trial->subject);
	sim_run_for(sim, 8 * SECOND_US, NULL);
	sim_clones_start(sim, &options, backup, false);
	sim_clones_isolate(sim, 4 * SECOND_US + sim_below(sim, 4 * SECOND_US));
	have_fault_within(trial, 12);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	if (trial->procedure == PROCEDURE_RESTORE_IMAGE && sim_clones_is_running(trial->subject))
		sim_history_violate(&sim->history, INVARIANT_SERVICE,
				    "a node goes on from old files beside its cluster");
	sim_clones_end();
	sim_disk_copy(sim->servers[trial->subject].disk, backup, true);
	sim_disk_destroy(backup);
}

static void clone_nodes(struct trial *trial)
{
	struct sim *sim = trial->sim;
	const uint32_t count = sim_below(sim, 2) ? sim->node_count : 1 + sim_below(sim, 2);
	struct sim_disk *copies[SIM_NODE_SMALL_MAX] = { NULL };

	trial->handled = 0;
	sim_run_for(sim, 3 * SECOND_US, NULL);
	for (uint32_t i = 0; i < count; i++) {
		copies[i] = sim_disk_create(sim->options.seed + i, 0, 0);
		sim_disk_copy(copies[i], sim->servers[i].disk,
			      trial->procedure == PROCEDURE_CLONE_IMAGES);
	}
	sim_run_for(sim, SECOND_US, NULL);
	for (uint32_t i = 0; i < count; i++)
		sim_clones_start(sim, &sim->servers[i].node->options, copies[i], true);
	if (sim_below(sim, 3) == 0)
		sim_clones_isolate(sim, sim_below(sim, 10 * SECOND_US));
	have_fault_within(trial, 12);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	expect(sim, 10, is_all_served, "the members do not serve beside their clones");
	sim_clones_end();
	for (uint32_t i = 0; i < count; i++)
		sim_disk_destroy(copies[i]);
}

/* ---- a run ---- */

static const struct {
	void (*run)(struct trial *trial);
	uint32_t node_count;
	bool has_disks;
} procedures[PROCEDURE_COUNT] = {
	[PROCEDURE_STOP] = { stop_one, 3, false },
	[PROCEDURE_STOP_WITH_DISKS] = { stop_one, 3, true },
	[PROCEDURE_SHRINK] = { shrink, 5, false },
	[PROCEDURE_SHRINK_WITH_DISKS] = { shrink, 5, true },
	[PROCEDURE_LEAVE] = { leave, 3, true },
	[PROCEDURE_REBOOT] = { reboot, 3, true },
	[PROCEDURE_RESTORE_SNAPSHOT] = { restore, 3, true },
	[PROCEDURE_RESTORE_IMAGE] = { restore, 3, true },
	[PROCEDURE_CLONE_SNAPSHOTS] = { clone_nodes, 3, true },
	[PROCEDURE_CLONE_IMAGES] = { clone_nodes, 3, true },
};

static void run(void *context __rte_unused, struct sim *sim)
{
	struct trial trial = {
		.sim = sim,
		.procedure = (enum procedure)(sim->options.seed % PROCEDURE_COUNT),
		.fault = (enum procedure_fault)(sim->options.seed / PROCEDURE_COUNT %
						PROCEDURE_FAULT_COUNT),
	};

	trial.subject = sim_below(sim, sim->node_count);
	trial.handled = 1u << trial.subject;
	trial.victim = (trial.subject + 1 + sim_below(sim, 2)) % sim->node_count;
	trial.fault_us = sim_below(sim, 4) ? 7 * SECOND_US + sim_below(sim, 9 * SECOND_US)
					   : sim_below(sim, 7 * SECOND_US);
	sim_set_pauses(sim, CLIENT_PAUSE_US);
	settle(sim);
	note_instances(&trial);
	sim->forgives_nothing = true;
	procedures[trial.procedure].run(&trial);
	check_instances(&trial);
}

static bool watch(void *context __rte_unused, struct sim *sim,
		  const struct sim_event *event __rte_unused)
{
	sim_clones_run(sim);
	return false;
}

/* Other runs accept a loss that the cluster reports. */
static void end(void *context __rte_unused, struct sim *sim)
{
	if (sim->result->counts.told > 0)
		sim_history_violate(&sim->history, INVARIANT_LOSS, "acknowledged writes are lost");
}

void procedures_choose(struct sim_options *options)
{
	static const struct sim_script script = { .run = run, .watch = watch, .end = end };
	const uint64_t procedure = options->seed % PROCEDURE_COUNT;

	options->script = &script;
	options->faults = procedures[procedure].has_disks ? SIM_FAULT_SNAPSHOT : 0;
	options->is_every_fault = true;
	options->is_auto = true;
	options->copies = 2;
	options->node_count = procedures[procedure].node_count;
}
