/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks the wait for a stopped node in every seed (invariant 25). restart_scenes.h counts the
 * copies before, during and after such waits.
 */
#include "controlplane/placement/contract.h"
#include "tests/simulation/sim_state.h"

#define INVARIANT 25u
#define AUTO_MS 300000u
/* A node looks at its members within so many of its turns, however short they are. */
#define OVERDUE_TURNS_MAX 200u

/* A stopped node is back after some seconds, so the short time often runs out. */
uint32_t sim_away_ms(const struct sim *sim)
{
	static const uint32_t drawn[] = { NODE_AWAY_AUTO, 3000, 60000, NODE_AWAY_AUTO, 60000 };

	if (sim->options.away_ms != 0)
		return sim->options.away_ms;
	if (sim->options.script)
		return NODE_AWAY_AUTO;
	return drawn[sim->options.seed / 4 % RTE_DIM(drawn)];
}

static uint32_t find_allowed_ms(const struct sim *sim, const struct sim_node *node, bool lacks_room)
{
	const uint32_t copies = 1 + cluster_backups_wanted(node->cluster);

	if (copies == 1 || copies <= sim->options.copies_min)
		return 0;
	if (sim_away_ms(sim) != NODE_AWAY_AUTO)
		return sim_away_ms(sim);
	return sim->options.is_cache || copies == 3 || lacks_room ? AUTO_MS : 0;
}

static bool sees_other_trouble(const struct sim_node *node, const struct member *awaited)
{
	const struct membership *members = cluster_members(node->cluster);

	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);

		if (member != awaited && member_is_counted(member) && member->node.weight > 0 &&
		    (!member_is_serving(member) || member_is_suspected(member)))
			return true;
	}
	return false;
}

void sim_check_stops(struct sim *sim, uint32_t index)
{
	struct server *server = &sim->servers[index];
	const struct cluster *cluster = server->node->cluster;
	const struct member *awaited =
		membership_find(cluster_members(cluster), placement_awaited(cluster));
	bool lacks_room;

	if (!awaited || cluster_is_in(cluster, CLUSTER_LEFT)) {
		server->awaited_generation = 0;
		return;
	}
	if (server->awaited_generation != awaited->node.generation || member_stays(awaited)) {
		server->awaited_generation = awaited->node.generation;
		server->awaited_ms = cluster_now(cluster);
		server->overdue_turns = 0;
	}
	/* A member that is back no longer announces why it is awaited. */
	lacks_room = sim->options.is_filling &&
		     (member_stays(awaited) ||
		      awaited->node.health.traits & NODE_TRAIT_COPIES_DO_NOT_FIT);
	server->overdue_turns +=
		cluster_now(cluster) >=
			server->awaited_ms + find_allowed_ms(sim, server->node, lacks_room) ||
		member_is_removed(awaited) || sees_other_trouble(server->node, awaited);
	if (server->overdue_turns > OVERDUE_TURNS_MAX)
		sim_history_violate(&sim->history, INVARIANT, "node %u still awaits %s", index,
				    awaited->node.name);
}
