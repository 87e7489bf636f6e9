/* SPDX-License-Identifier: BSD-3-Clause */
/* Partitions are spread and copied; a node breaks, perhaps recovers, and dies. All the time the partitions are watched for outages. */
#include "tests/simulation/broken_node.h"

#include "controlplane/migration/copies/manager_state.h"
#include "dataplane/dataplane_copies.h"
#include "tests/simulation/sim_state.h"

#define SECOND_US UINT64_C(1000000)
#define CLIENT_PAUSE_US 100000u
/* What docs/guarantees.md promises. */
#define OUTAGE_US_MAX (5 * SECOND_US)
/* A stream that works has answered within this time. */
#define LIVELY_MS 400u
/* Until then the healthy nodes have made new copies. */
#define REPAIR_US (7 * SECOND_US)
#define LOOK_US 20000u

struct fault {
	const char *name;
	uint32_t defects; /* enum sim_defect */
	bool is_stall;
	bool is_pause;
	bool is_slow;
	bool is_everywhere; /* at all nodes */
	bool is_of_pair;    /* only between the victim and the next node */
};

static const struct fault faults[] = {
	{ "a worker stalls", .is_stall = true },
	{ "the process is paused", .is_pause = true },
	{ "the data port receives nothing", .defects = SIM_DEFECT_DATA_IN },
	{ "the data port sends nothing", .defects = SIM_DEFECT_DATA_OUT },
	{ "the data cable carries nothing", .defects = SIM_DEFECT_DATA },
	{ "the data port has no link", .defects = SIM_DEFECT_DATA | SIM_DEFECT_LINK },
	{ "the bus receives nothing", .defects = SIM_DEFECT_BUS_IN },
	{ "the bus sends nothing", .defects = SIM_DEFECT_BUS_OUT },
	{ "the bus cable carries nothing", .defects = SIM_DEFECT_BUS },
	{ "the bus port is closed", .defects = SIM_DEFECT_BUS_PORT },
	{ "the data link is slow", .is_slow = true },
	{ "all data links are full", .is_slow = true, .is_everywhere = true },
	{ "no data passes to the next node", .is_of_pair = true },
	{ "both cables carry nothing", .defects = SIM_DEFECT_DATA | SIM_DEFECT_BUS },
	{ "the data switch is off", .defects = SIM_DEFECT_DATA | SIM_DEFECT_LINK,
	  .is_everywhere = true },
};

struct layout {
	const char *name;
	uint32_t node_count;
	struct sim_layout is;
};

static const struct layout layouts[] = {
	{ "three nodes", 3, { 0 } },
	{ "two nodes and a witness", 3, { .witnesses = 1u << 2 } },
	{ "zones x, y, y", 3, { .zones = { 1, 2, 2 } } },
	{ "four nodes", 4, { 0 } },
	{ "two zones and a witness", 5, { .witnesses = 1u << 4, .zones = { 1, 2, 1, 2, 3 } } },
	{ "two nodes", 2, { 0 } },
	{ "a witness without data network", 3, { .witnesses = 1u << 2, .remote = 1u << 2 } },
};

static_assert(BROKEN_NODE_COUNT == RTE_DIM(faults) * RTE_DIM(layouts), "all of them");

/* One run. */
struct trial {
	struct sim *sim;
	const struct fault *fault;
	const struct layout *layout;
	uint32_t victim;
	uint32_t managers; /* nodes that keep data: the first ones */
	bool wants_share;  /* the victim asks for partitions, as a rebalance does */
	uint64_t served_us[SIM_PARTITION_MAX];
};

static const struct layout *layout_of(uint64_t seed)
{
	return &layouts[seed % RTE_DIM(layouts)];
}

/* ---- outages ---- */

static bool has_lively_backups(const struct sim_node *node, uint32_t partition)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		struct copy_status status;

		dataplane_copy_status(&node->dataplane.dataplane, partition, slot, &status);
		if (copy_state_is_broken(status.state) ||
		    (status.state == COPY_WHOLE &&
		     status.answered_ms + LIVELY_MS < node->now_us / 1000))
			return false;
	}
	return true;
}

/* A port that spreads frames by a hash gives some of each partition's to every worker. */
static bool has_stalled_worker(const struct sim *sim, const struct server *server)
{
	for (uint32_t i = 0; i < sim->worker_count; i++) {
		if (server->stalled_until_us[i] > sim->now_us)
			return true;
	}
	return false;
}

/* Whether the node would acknowledge any client's write now. */
static bool takes_writes(const struct sim *sim, const struct server *server, uint32_t partition)
{
	return server->node && server->paused_us <= sim->now_us &&
	       !has_stalled_worker(sim, server) && !(server->defects & SIM_DEFECT_DATA) &&
	       sim_node_serves(server->node, partition) &&
	       has_lively_backups(server->node, partition);
}

static void look_for_outages(struct trial *trial)
{
	struct sim *sim = trial->sim;
	struct sim_counts *counts = &sim->result->counts;

	for (uint32_t p = 0; p < sim->partition_count; p++) {
		for (uint32_t i = 0; i < sim->node_count; i++) {
			if (takes_writes(sim, &sim->servers[i], p))
				trial->served_us[p] = sim->now_us;
		}
		counts->outage_us = RTE_MAX(counts->outage_us, sim->now_us - trial->served_us[p]);
	}
}

static void go_on(struct trial *trial, uint64_t duration_us, bool is_service_promised)
{
	struct sim *sim = trial->sim;
	uint64_t end_us = sim->now_us + duration_us;

	while (sim->now_us < end_us && sim->history.violation.invariant == 0) {
		sim_run_for(sim, LOOK_US, NULL);
		if (trial->wants_share)
			sim_order(sim, trial->victim, sim_below(sim, sim->partition_count));
		if (is_service_promised)
			look_for_outages(trial);
	}
}

/* Outages count from now on. */
static void pass_time(struct trial *trial, uint64_t duration_us, bool is_service_promised)
{
	for (uint32_t p = 0; p < trial->sim->partition_count; p++)
		trial->served_us[p] = trial->sim->now_us;
	go_on(trial, duration_us, is_service_promised);
}

/* Where the members cannot tell who is broken, writes wait. */
static bool is_service_promised(const struct trial *trial)
{
	const struct fault *fault = trial->fault;

	if (trial->layout->node_count == 2 || fault->is_slow || fault->is_everywhere)
		return false;
	if (fault->is_of_pair)
		return trial->managers > trial->sim->options.copies;
	return !trial->layout->is.remote || !(fault->defects & SIM_DEFECT_DATA) ||
	       (fault->defects & SIM_DEFECT_LINK);
}

/* ---- the fault ---- */

static void slow_down(struct trial *trial)
{
	struct sim *sim = trial->sim;
	uint32_t queue_us = 50000 + sim_below(sim, trial->fault->is_everywhere ? 350000 : 950000);
	uint32_t loss_percent = sim_below(sim, trial->fault->is_everywhere ? 40 : 90);

	sim_tell(sim, "frames wait for %u us, and %u of 100 are lost", queue_us, loss_percent);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (i != trial->victim && !trial->fault->is_everywhere)
			continue;
		sim->servers[i].queue_us = queue_us;
		sim->servers[i].loss_percent = loss_percent;
	}
}

static void strike(struct trial *trial, uint64_t duration_us)
{
	struct sim *sim = trial->sim;
	struct server *server = sim_server_of(sim, trial->victim);
	const struct fault *fault = trial->fault;

	sim_tell(sim, "%s: at node %u %s for %.3f s", trial->layout->name, trial->victim,
		 fault->name, (double)duration_us / 1e6);
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (i == trial->victim || fault->is_everywhere)
			sim->servers[i].defects = fault->defects;
	}
	/* No write from before the fault may be lost, whatever follows. */
	for (uint32_t p = 0; p < sim->partition_count; p++)
		sim->history.fates[p].kept_version = sim->history.fates[p].version;
	if (fault->is_stall)
		sim_stall_worker(sim, trial->victim,
				 sim_below(sim, sim->worker_counts[sim->places[trial->victim]]),
				 duration_us);
	if (fault->is_pause)
		server->paused_us = sim->now_us + duration_us;
	if (fault->is_slow)
		slow_down(trial);
	if (fault->is_of_pair)
		sim_link_of(sim, trial->victim, (trial->victim + 1) % trial->managers)
			->is_data_cut = true;
}

/* ---- a run ---- */

static bool is_spread(struct sim *sim)
{
	uint32_t managers = sim_manager_count(sim);

	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (!sim_node_serves(sim->servers[p % managers].node, p) ||
		    !sim_are_copies_settled(sim, p))
			return false;
	}
	return true;
}

static bool spread(struct trial *trial)
{
	struct sim *sim = trial->sim;

	for (uint32_t round = 0; round < 40; round++) {
		for (uint32_t p = 0; p < sim->partition_count; p++)
			sim_order(sim, p % trial->managers, p);
		if (sim_run_for(sim, SECOND_US / 4, is_spread))
			return true;
	}
	sim_history_violate(&sim->history, 5, "the first copies are not made");
	return false;
}

/* In every third run the fault meets a move. */
static void prepare(struct trial *trial)
{
	struct sim *sim = trial->sim;

	sim_run_for(sim, SECOND_US + sim_below(sim, SECOND_US), NULL);
	if (sim_below(sim, 3) != 0)
		return;
	for (uint32_t p = 0; p < sim->partition_count; p++)
		sim_order(sim, sim_below(sim, trial->managers), p);
	sim_run_for(sim, sim_below(sim, 20000), NULL);
}

/* They waste no time on a node that the data network does not reach. */
static void check_repair(const struct trial *trial)
{
	struct sim *sim = trial->sim;

	if (!(trial->fault->defects & SIM_DEFECT_DATA) || !is_service_promised(trial) ||
	    trial->managers <= sim->options.copies)
		return;
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		uint32_t count = 0;

		for (uint32_t i = 0; i < sim->node_count; i++)
			count += i != trial->victim &&
				 manager_view(migrator_manager(sim->servers[i].node->migrator), p)
					 .is_in_step;
		sim->result->counts.unrepaired += count < sim->options.copies;
	}
}

/* Whether the node has proposed or won an entry that names no backup. */
static bool goes_on_alone(const struct sim *sim, uint32_t index)
{
	const struct replica_manager *manager =
		migrator_manager(sim->servers[index].node->migrator);

	for (uint32_t p = 0; p < sim->partition_count; p++) {
		const struct replica *replica = &manager->replica[p];

		if (!replica_proposal_is(replica, PROPOSAL_NONE) &&
		    replica->proposal.next.backups[0].id == 0)
			return true;
	}
	return false;
}

/* If only the two ends of a broken link have data, one of them goes on alone. Its death takes the
 * writes since the cut with it. The other end's old copies are used once it has started again.
 */
static bool has_only_copies(const struct trial *trial)
{
	return trial->fault->is_of_pair && trial->managers == 2 && trial->sim->node_count > 2 &&
	       !trial->layout->is.remote && trial->victim < trial->managers &&
	       goes_on_alone(trial->sim, trial->victim);
}

/* A node that recovers has little time to make up for what it did. */
static void die(struct trial *trial)
{
	struct sim *sim = trial->sim;

	trial->wants_share = false;
	if (sim_below(sim, 2)) {
		sim_repair(sim);
		pass_time(trial, UINT64_C(1000) << sim_below(sim, 13), false);
	}
	sim->forgives_nothing = !has_only_copies(trial);
	if (sim_below(sim, 2))
		sim_prove_death(sim, trial->victim);
	sim_crash_node(sim, trial->victim);
	if (sim_has(sim, SIM_FAULT_WIPE))
		sim_wipe(sim, trial->victim);
	if (!sim->forgives_nothing)
		sim_restart_node(sim, trial->victim);
	else if (sim_has(sim, SIM_FAULT_DISKS))
		sim_push(sim, (struct sim_event){ .kind = EVENT_RESTART, .node = trial->victim },
			 sim_below(sim, OUTAGE_US_MAX), NULL, 0);
	sim_repair(sim);
	pass_time(trial, OUTAGE_US_MAX + 2 * LOOK_US, trial->layout->node_count > 2);
}

static void run(void *context, struct sim *sim)
{
	struct trial trial = {
		.sim = sim,
		.fault = &faults[sim->options.seed % RTE_DIM(faults)],
		.layout = layout_of(sim->options.seed),
		.managers = sim_manager_count(sim),
	};
	uint64_t duration_us = sim_below(sim, (sim_below(sim, 2) ? 6 : 16) * SECOND_US);

	(void)context;
	trial.victim = sim_below(sim, sim->node_count);
	sim_set_pauses(sim, CLIENT_PAUSE_US);
	if (!spread(&trial))
		return;
	sim->forgives_nothing = true;
	prepare(&trial);
	strike(&trial, duration_us);
	trial.wants_share =
		trial.victim < trial.managers && !trial.fault->is_pause && sim_below(sim, 3) == 0;
	pass_time(&trial, RTE_MIN(duration_us, REPAIR_US), is_service_promised(&trial));
	if (duration_us > REPAIR_US) {
		check_repair(&trial);
		go_on(&trial, duration_us - REPAIR_US, is_service_promised(&trial));
	}
	if (sim->history.violation.invariant == 0)
		die(&trial);
}

/* After all keys were read: a loss is the worse news. */
static void end(void *context, struct sim *sim)
{
	uint64_t outage_us = sim->result->counts.outage_us;

	(void)context;
	if (outage_us > OUTAGE_US_MAX)
		sim_history_violate(&sim->history, 12, "a partition took no write for %.2f s",
				    (double)outage_us / 1e6);
	if (sim->result->counts.unrepaired > 0)
		sim_history_violate(&sim->history, 12, "new copies are not made in time");
}

void broken_node_choose(struct sim_options *options)
{
	static const struct sim_script script = { .run = run, .end = end };

	options->script = &script;
	options->faults &= options->is_every_fault ? SIM_FAULT_SNAPSHOT | SIM_FAULT_WIPE : 0;
	options->copies = options->copies == 3 ? 3 : 2;
	options->node_count = layout_of(options->seed)->node_count;
	options->layout = &layout_of(options->seed)->is;
}
