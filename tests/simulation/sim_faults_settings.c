/* SPDX-License-Identifier: BSD-3-Clause */
/* Operators change keys, and what nodes do when their members change; and order a member to found or join a cluster. */
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/join/join_state.h"
#include "tests/simulation/sim_state.h"

#define STAGES_PER_KEY 3u

/* The key files go through three stages for each new key: the old one alone, the new one behind it, the new one before it. */
struct bus_keys sim_keys_at(uint32_t stage)
{
	uint8_t old = (uint8_t)(0x47 + stage / STAGES_PER_KEY);
	uint8_t new = (uint8_t)(old + 1);

	switch (stage % STAGES_PER_KEY) {
	case 0:
		return (struct bus_keys){ .count = 1, .items = { { { old } } } };
	case 1:
		return (struct bus_keys){ .count = 2, .items = { { { old } }, { { new } } } };
	default:
		return (struct bus_keys){ .count = 2, .items = { { { new } }, { { old } } } };
	}
}

/* The next node that has not read the present files is told to; when all have, the files are changed. */
static bool change_keys(struct sim *sim)
{
	const struct bus_keys keys = sim_keys_at(sim->key_stage);

	if (!sim->is_sealed)
		return false;
	for (uint32_t i = 0; i < sim->node_count; i++) {
		struct server *server = sim_server_of(sim, i);

		if (!server->node || server->key_stage == sim->key_stage)
			continue;
		if (server->paused_us > sim->now_us)
			return false;
		sim_tell(sim, "node %u reads its keys again, stage %u", i, sim->key_stage);
		server->key_stage = sim->key_stage;
		bus_crypto_set_keys(server->bus, &keys);
		if (sim->options.is_sealing)
			cluster_use_keys(server->node->cluster, &keys);
		return true;
	}
	sim->key_stage++;
	return true;
}

/* It counts from the node's next start. */
static bool change_rebalancing(struct sim *sim)
{
	struct server *server = sim_server_of(sim, sim_any_node(sim));

	server->is_auto_changed = !server->is_auto_changed;
	return true;
}

static bool order_cluster(struct sim *sim)
{
	uint32_t index = sim_any_node(sim);
	const struct sim_node *node = sim_server_of(sim, index)->node;
	const struct node_address seed = node_address_ipv4(0x0a000001, GOSSIP_PORT_DEFAULT);
	char error[CLUSTER_ERROR_SIZE];

	if (!node || cluster_phase(node->cluster) == CLUSTER_WAITING)
		return false;
	if (cluster_phase(node->cluster) == CLUSTER_JOINING &&
	    (sim_snapshots_kept(node->snapshots) || cluster_remembers(node->cluster)))
		return false; /* it would continue the cluster of its file */
	if (cluster_phase(node->cluster) == CLUSTER_JOINING &&
	    join_of(node->cluster)->policy.has_met_outsider)
		return false; /* it would create a cluster if none of its seeds has one */
	if (cluster_found(node->cluster, error) == 0 ||
	    cluster_join(node->cluster, &seed, 1, error) == 0)
		sim_history_violate(&sim->history, 1,
				    "node %u, which has a cluster, founds or joins another", index);
	return true;
}

bool sim_act_settings(struct sim *sim)
{
	switch (sim_below(sim, 4)) {
	case 0:
		return order_cluster(sim);
	case 1:
		return change_rebalancing(sim);
	default:
		return change_keys(sim);
	}
}
