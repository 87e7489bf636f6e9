/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares the paths that the members announce. */
#include "controlplane/health/sickness.h"

#include <assert.h>
#include <rte_common.h>

#include "controlplane/membership/contract.h"
#include "dataplane/dataplane_copies.h"

static uint32_t symptom_towards(const struct node *node, const struct node *other)
{
	for (uint32_t i = 0; i < NODE_PATHS_MAX; i++) {
		if (node->health.paths.ids[i] == other->id)
			return node->health.paths.symptoms[i];
	}
	return PEER_SOUND;
}

static uint32_t count_paths(const struct node *node, enum peer_symptom least)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < NODE_PATHS_MAX; i++)
		count += node->health.paths.symptoms[i] >= least;
	return count;
}

static bool are_few(const struct cluster *cluster, uint32_t path_count)
{
	return 2 * path_count < membership_live_count(cluster_members(cluster));
}

/* Whether most of the node's paths are free of that symptom. Otherwise it may be the cause. A full
 * list does not tell their number, but a node accuses others only if they are few.
 */
static bool is_credible(const struct cluster *cluster, const struct node *node,
			enum peer_symptom symptom)
{
	const uint32_t count = count_paths(node, symptom);

	return count < NODE_PATHS_MAX ? are_few(cluster, count)
				      : count_paths(node, PEER_LOSSY_ALONE) > 0;
}

/* ---- this node ---- */

/* If only the link between two members is lossy, the one with the higher id gives way. */
static bool yields_link(const struct node *self, const struct node *other)
{
	return self->id > other->id && symptom_towards(self, other) == PEER_LOSSY_ALONE &&
	       count_paths(self, PEER_LOSSY) == 1 && count_paths(other, PEER_LOSSY) == 1;
}

static enum peer_symptom find_symptom(const struct dataplane *dataplane, const struct node *self,
				      const struct node *other)
{
	return dataplane_peer_symptom(dataplane, node_address_alias(&other->data),
				      node_session_token(self, other));
}

/* A member without streams to this node notices the losses late. So once two members accuse this
 * node, its own trials speak for the others.
 */
static bool is_accused(const struct cluster *cluster, const struct dataplane *dataplane)
{
	const struct node *self = cluster_self(cluster);
	uint32_t count = 1, accusers = 0, sufferers = 0;

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);
		bool accuses, suffers;

		if (!member_may_run(cluster, member))
			continue;
		accuses = symptom_towards(&member->node, self) == PEER_LOSSY_ALONE;
		suffers = accuses || find_symptom(dataplane, self, &member->node) >= PEER_LOSSY;
		if (accuses && yields_link(self, &member->node))
			return true;
		/* A witness need not be on the data network. */
		count += suffers || nodes_are_linked(self, &member->node);
		if (!is_credible(cluster, &member->node, PEER_LOSSY))
			continue;
		/* A full list may have had no place for this node. */
		accusers += accuses || (suffers && count_paths(&member->node, PEER_LOSSY_ALONE) ==
							   NODE_PATHS_MAX);
		sufferers += suffers;
	}
	return accusers >= 2 && 2 * sufferers > count;
}

static void add_path(struct node_paths *paths, uint64_t id, uint32_t symptom)
{
	for (uint32_t i = NODE_PATHS_MAX; i-- > 0 && symptom > paths->symptoms[i];) {
		if (i + 1 < NODE_PATHS_MAX) {
			paths->ids[i + 1] = paths->ids[i];
			paths->symptoms[i + 1] = paths->symptoms[i];
		}
		paths->ids[i] = id;
		paths->symptoms[i] = symptom;
	}
}

static void collect_paths(const struct cluster *cluster, const struct dataplane *dataplane,
			  struct node_paths *paths)
{
	uint32_t lossy_count = 0;

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);
		enum peer_symptom symptom;

		if (!member_may_run(cluster, member))
			continue;
		symptom = find_symptom(dataplane, cluster_self(cluster), &member->node);
		lossy_count += symptom >= PEER_LOSSY;
		add_path(paths, member->node.id, symptom);
	}
	for (uint32_t i = 0; i < NODE_PATHS_MAX && !are_few(cluster, lossy_count); i++)
		paths->symptoms[i] = RTE_MIN(paths->symptoms[i], (uint32_t)PEER_LOSSY);
}

/* Whether the others can take writes without this node. If too many are sick for that, those with
 * the lowest ids return. A member of release 0.4.0 would neither take this node's partitions over
 * nor stop giving it new ones.
 */
static bool is_dispensable(const struct cluster *cluster)
{
	const struct node *self = cluster_self(cluster);
	uint32_t takers = 0;

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!member_may_run(cluster, member))
			continue;
		if (!(member->node.features & WIRE_FEATURE_TRIALS))
			return false;
		takers += member_may_get_copy(cluster, member) ||
			  (self->health.is_sick && member_is_taker(member) &&
			   member->node.id < self->id);
	}
	return self->weight == 0 || takers >= RTE_MAX(cluster_config_of(cluster)->copies_min, 1u);
}

void sickness_look(const struct cluster *cluster, const struct dataplane *dataplane,
		   bool is_swamped, struct node_health *health)
{
	const struct node *self = cluster_self(cluster);

	collect_paths(cluster, dataplane, &health->paths);
	health->is_sick = (self->health.is_sick || !is_swamped) && is_accused(cluster, dataplane) &&
			  is_dispensable(cluster);
	if (health->is_sick && !self->health.is_sick)
		log_warning(cluster_log(cluster), "cluster",
			    "this node loses frames on the data network, and gives its partitions "
			    "and clients away: see godwitctl cluster check");
	else if (!health->is_sick && self->health.is_sick)
		log_info(cluster_log(cluster), "cluster", "this node no longer counts as sick");
}

/* ---- what operators are told ---- */

enum peer_symptom sickness_between(const struct node *a, const struct node *b)
{
	const uint32_t worst = RTE_MAX(symptom_towards(a, b), symptom_towards(b, a));

	return worst > PEER_LOSSY ? PEER_LOSSY : (enum peer_symptom)worst;
}

/* A member is to blame for a shape that is lost between it and most members, but not among these. */
enum peer_symptom sickness_of(const struct cluster *cluster, const struct member *member)
{
	const struct membership *members = cluster_members(cluster);
	uint32_t counts[PEER_SYMPTOM_COUNT] = { 0 };

	if (!member_may_run(cluster, member))
		return PEER_SOUND;
	if (member->node.health.is_sick)
		return PEER_LOSSY;
	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *other = membership_living_at(members, i);
		const enum peer_symptom symptom =
			other ? sickness_between(&member->node, &other->node) : PEER_SOUND;

		if (symptom != PEER_SOUND && symptom != PEER_LOSSY &&
		    is_credible(cluster, &other->node, symptom) &&
		    2 * ++counts[symptom] > membership_live_count(members))
			return symptom;
	}
	return PEER_SOUND;
}

const struct sickness_words *sickness_words(enum peer_symptom symptom)
{
	static const struct sickness_words words[] = {
		[PEER_LOSES_SERIES] = { "loses series of datagrams",
					"a faulty offload or generic XDP",
					"repair that, or set data.segmentation: off. Members send "
					"single datagrams meanwhile" },
		[PEER_LOSES_FULL_FRAMES] = { "loses full-size frames",
					     "a switch port or tunnel with a smaller MTU",
					     "raise that, or lower the MTU of the hosts' "
					     "interfaces. Members send short frames meanwhile, but "
					     "new copies may fail" },
		[PEER_LOSSY] = { "loses many frames", "a bad cable, card or switch port",
				 "look at their error counters (ip -s link)" },
	};

	assert(symptom != PEER_SOUND && symptom < RTE_DIM(words));
	return &words[symptom];
}
