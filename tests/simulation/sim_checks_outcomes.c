/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares what the clients suffer with what `cluster check` says. */
#include "controlplane/health/contract.h"
#include "tests/simulation/sim_state.h"

#define INVARIANT 29u
/* An operation is an error once it has taken so long. */
#define ERROR_US 1000000u
/* Errors last if they have no longer gap than the first time, during the second. */
#define GAP_US 3000000u
#define LASTING_US 20000000u

/* It is a client's own mistake to ignore redirections, or to ask where no node is. */
static bool has_error(const struct sim *sim, struct sim_client *client)
{
	bool is_node_there = false;

	for (uint32_t i = 0; i < sim->node_count; i++)
		is_node_there |= sim->servers[i].node && sim->places[i] == client->node;
	if (!is_node_there)
		client->astray_us = sim->now_us;
	return client->state != SIM_CLIENT_RESTING && client->deaf_until_us <= client->begun_us &&
	       sim->now_us >= RTE_MAX(client->begun_us, client->astray_us) + ERROR_US;
}

/* Simulated nodes lack the watches for a full memory or table of sessions, which report every
 * refusal. So a refusal counts as their finding.
 */
static bool has_any_problem(struct sim *sim)
{
	struct cluster_problem problems[CLUSTER_PROBLEM_COUNT_MAX];
	const uint64_t refusals_before = sim->refusal_count;
	bool has_problem = false;

	sim->refusal_count = 0;
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;

		if (!node)
			continue;
		sim->refusal_count +=
			unit_node_counter(&node->dataplane.node, "status_no_space") +
			unit_node_counter(&node->dataplane.node, "drop_session_table_full");
		for (uint32_t k = cluster_check(node->cluster, problems); k-- > 0;)
			has_problem |= !problems[k].is_notice;
	}
	return has_problem || sim->refusal_count != refusals_before;
}

void sim_check_outcomes(struct sim *sim)
{
	bool is_suffering = false;

	for (uint32_t i = 0; i < sim->client_count; i++)
		is_suffering |= has_error(sim, &sim->clients[i]);
	if (!is_suffering || sim->now_us < sim->errors_until_us + ERROR_US / 2)
		return;
	if (sim->now_us > sim->errors_until_us + GAP_US || has_any_problem(sim))
		sim->errors_since_us = sim->now_us;
	sim->errors_until_us = sim->now_us;
	if (sim->now_us >= sim->errors_since_us + LASTING_US)
		sim_history_violate(&sim->history, INVARIANT,
				    "clients have lasting errors, and the check passes");
}
