/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks invariant 23 by the answers that the clients of the healthy nodes get. */
#include "tests/simulation/sick_node.h"

#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/health/contract.h"
#include "tests/simulation/sim_state.h"

#define SECOND_US UINT64_C(1000000)
#define CLIENT_PAUSE_US 10000u
#define FRAME_SIZE 1500u
#define MEASURE_US (3 * SECOND_US)
/* docs/guarantees.md promises this share of the former rate after this time. */
#define RATE_PERCENT 80u
#define RECOVERY_US (15 * SECOND_US)
/* A stop has the time of docs/production.md, and must need far less. */
#define HANDOVER_MS 600000u
#define STOP_US_MAX (40 * SECOND_US)

static bool has_each_a_share(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;

		if (!node || (node->options.weight > 0 && partition_set_is_empty(node->held)) ||
		    cluster_sends_clients_away(node->cluster))
			return false;
	}
	return sim_is_settled(sim);
}

void sick_node_prepare(struct sim *sim)
{
	sim_set_pauses(sim, 10 * CLIENT_PAUSE_US);
	/* A new leader moves some replicas once it has heard the sizes of all partitions. */
	sim_run_for(sim, 16 * SECOND_US, NULL);
	if (!sim_run_for(sim, 90 * SECOND_US, has_each_a_share))
		sim_history_violate(&sim->history, SICK_NODE_INVARIANT,
				    "a healthy node does not get its share");
	sim->forgives_nothing = true;
}

static bool is_any_sick(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (cluster_self(sim->servers[i].node->cluster)->health.is_sick)
			return true;
	}
	return false;
}

/* Any change of a partition's owner or replicas changes this digest. */
static uint64_t digest_entries(const struct sim *sim)
{
	uint64_t digest = 0;

	for (uint32_t p = 0; p < sim->partition_count; p++) {
		const struct partition_entry *entry =
			cluster_entry(sim->servers[0].node->cluster, p);

		digest = prng_digest(digest, partition_entry_number(entry));
	}
	return digest;
}

static bool is_any_left_out(struct sim *sim)
{
	const struct cluster *cluster = sim->servers[0].node->cluster;

	for (uint32_t p = 0; p < sim->partition_count; p++) {
		uint32_t count = 0;

		for (uint32_t i = 1; i <= BACKUP_COUNT_MAX; i++)
			count += partition_entry_instance(cluster_entry(cluster, p), i)->id != 0;
		if (count < cluster_backups_wanted(cluster))
			return true;
	}
	return is_any_sick(sim);
}

void sick_node_expect_calm(struct sim *sim, uint64_t duration_us)
{
	const uint64_t before = digest_entries(sim);

	if (sim_run_for(sim, duration_us, is_any_left_out))
		sim_history_violate(&sim->history, SICK_NODE_INVARIANT,
				    "a node is left out without need");
	if (digest_entries(sim) != before)
		sim_history_violate(&sim->history, SICK_NODE_INVARIANT,
				    "a copy that advances is given up");
}

static uint64_t count_answers(const struct sim *sim)
{
	uint64_t count = 0;

	for (uint32_t i = 0; i < sim->client_count; i++)
		count += sim->clients[i].counts.done;
	return count;
}

static uint64_t measure(struct sim *sim)
{
	const uint64_t before = count_answers(sim);

	sim_run_for(sim, MEASURE_US, NULL);
	return count_answers(sim) - before;
}

/* Returns the answers that are due instead of 'before'. A request and its write to a replica may each
 * cross a slow link twice. Any other sickness must cost nothing.
 */
static uint64_t find_due(const struct sim_sickness *sickness, uint64_t before)
{
	const uint64_t frame_us =
		sickness->bytes_per_s ? FRAME_SIZE * SECOND_US / sickness->bytes_per_s : 0;

	return before * CLIENT_PAUSE_US / (CLIENT_PAUSE_US + 4 * (sickness->queued_us + frame_us));
}

static void expect_progress(struct sim *sim, uint64_t before)
{
	const uint64_t after = measure(sim);

	sim_tell(sim, "clients got %" PRIu64 " answers, and %" PRIu64 " before", after, before);
	if (100 * after < RATE_PERCENT * before)
		sim_history_violate(&sim->history, SICK_NODE_INVARIANT,
				    "clients of healthy nodes get %" PRIu64
				    " answers instead of %" PRIu64,
				    after, before);
}

static bool is_any_down(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (!sim->servers[i].node)
			return true;
	}
	return false;
}

/* The node stays down until the clients have been measured. */
static void stop_victim(struct sim *sim, uint32_t victim, uint64_t before)
{
	sim_run_for(sim, sim_below(sim, 10 * SECOND_US), NULL);
	sim_tell_to_stop(sim, victim, HANDOVER_MS);
	if (!sim_run_for(sim, STOP_US_MAX, is_any_down))
		sim_history_violate(&sim->history, SICK_NODE_INVARIANT,
				    "the sick node does not stop");
	sim->servers[victim].is_away = true;
	sim_run_for(sim, 5 * SECOND_US, NULL);
	expect_progress(sim, before);
	sim->servers[victim].is_away = false;
}

/* Nodes with cards send no series. With series on one link only, either end may be the cause. */
static enum peer_symptom find_symptom(const struct sim *sim, uint32_t victim,
				      enum sim_sickness_kind kind)
{
	uint32_t link_count = 0;

	if (kind >= SIM_IS_NARROW)
		return PEER_SOUND;
	if (kind != SIM_LOSES_SERIES)
		return kind == SIM_LOSES_FULL_FRAMES ? PEER_LOSES_FULL_FRAMES : PEER_LOSSY;
	for (uint32_t i = 0; i < sim->node_count; i++)
		link_count += i != victim && (sim->servers[i].node->options.gathers ||
					      sim->servers[victim].node->options.gathers);
	return link_count >= 2 ? PEER_LOSES_SERIES : PEER_SOUND;
}

static void expect_blame(struct sim *sim, uint32_t victim, enum peer_symptom symptom)
{
	const struct cluster *cluster = sim->servers[(victim + 1) % sim->node_count].node->cluster;

	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sickness_of(cluster,
				membership_find(cluster_members(cluster), sim_node_id(i))) !=
		    (i == victim ? symptom : PEER_SOUND))
			sim_history_violate(&sim->history, SICK_NODE_INVARIANT,
					    "node %u is misjudged", i);
	}
	if (cluster_sends_clients_away(sim->servers[victim].node->cluster) !=
	    (symptom == PEER_LOSSY))
		sim_history_violate(&sim->history, SICK_NODE_INVARIANT,
				    "the sick node misleads its clients");
}

static void run(void *context __rte_unused, struct sim *sim)
{
	const enum sim_sickness_kind kind = sim->options.seed % SIM_SICKNESS_COUNT;
	const uint32_t victim = sim_below(sim, sim->node_count);
	uint64_t before;

	for (uint32_t i = 0; i < sim->client_count; i++) {
		sim->clients[i].gone = 1u << victim;
		sim->clients[i].refuge = (victim + 1 + i % 2) % sim->node_count;
	}
	sick_node_prepare(sim);
	sim_set_pauses(sim, CLIENT_PAUSE_US);
	sim_run_for(sim, SECOND_US / 2, NULL);
	before = measure(sim);
	sim_make_sick(sim, victim, kind);
	if (sim->options.seed % SICK_NODE_COUNT >= SIM_SICKNESS_COUNT) {
		stop_victim(sim, victim, before);
		return;
	}
	if (kind >= SIM_IS_NARROW)
		sick_node_expect_calm(sim, RECOVERY_US);
	else
		sim_run_for(sim, RECOVERY_US, NULL);
	expect_progress(sim, find_due(&sim->servers[victim].sickness, before));
	expect_blame(sim, victim, find_symptom(sim, victim, kind));
	sim_mend(sim);
	sick_node_prepare(sim);
}

void sick_node_choose(struct sim_options *options)
{
	static const struct sim_script script = { .run = run };

	options->script = &script;
	options->faults = SIM_FAULT_SICK;
	options->is_every_fault = options->is_auto = true;
	options->copies = options->copies == 3 ? 3 : 2;
	options->node_count =
		options->node_count ?: 3 + (uint32_t)(options->seed / SICK_NODE_COUNT % 3);
	options->partition_count = 16;
	if (options->seed % SIM_SICKNESS_COUNT == SIM_LOSES_A_FLOW)
		options->worker_count = 2;
}
