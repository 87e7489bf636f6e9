/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares the paths that the members announce. */
#include "controlplane/health/sickness.h"

#include <assert.h>
#include <rte_common.h>

#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/membership/contract.h"
#include "controlplane/migration/contract.h"
#include "dataplane/dataplane_copies.h"

/* The first symptom and all worse ones hold work up. From the second on they blame the peer. */
#define HARMFUL PEER_STALLS
#define BLAMING PEER_STALLS_ALONE
/* A queue that overflows is taken to hold at least so many bytes. */
#define QUEUE_BYTES_MIN 12000u

/* Counts the node's paths to running members that have at least that symptom. */
static uint32_t count_paths(const struct cluster *cluster, const struct node *node,
			    enum peer_symptom least)
{
	const struct node_paths *paths = &node->health.paths;
	uint32_t count = 0;

	for (uint32_t i = 0; i < NODE_PATHS_MAX; i++)
		count += paths->symptoms[i] >= least &&
			 member_may_run(cluster,
					membership_find(cluster_members(cluster), paths->ids[i]));
	return count;
}

static bool are_few(const struct cluster *cluster, uint32_t path_count)
{
	return path_count <= 1 || 2 * path_count < cluster_count_members(cluster);
}

/* Whether most of the node's paths are free of that symptom. Otherwise it may be the cause. A full
 * list does not tell their number, but a node accuses others only if they are few.
 */
static bool is_credible(const struct cluster *cluster, const struct node *node,
			enum peer_symptom symptom)
{
	const uint32_t count = count_paths(cluster, node, symptom);

	return count < NODE_PATHS_MAX ? are_few(cluster, count)
				      : count_paths(cluster, node, BLAMING) > 0;
}

/* ---- this node ---- */

struct peer_link *sickness_link_to(const struct cluster *cluster, const struct dataplane *dataplane,
				   const struct member *member)
{
	if (!member_may_run(cluster, member))
		return NULL;
	return dataplane_peer_link(dataplane, node_address_alias(&member->node.data),
				   node_session_token(cluster_self(cluster), &member->node));
}

bool sickness_judge_delays(const struct cluster *cluster, const struct dataplane *dataplane,
			   uint64_t bytes_per_s, struct node_health *health)
{
	const struct membership *members = cluster_members(cluster);
	uint32_t longest_ms = 0;
	bool has_room = false, has_slow_trial = false;

	for (uint32_t i = 1; i < membership_index_end(members); i++) {
		const struct peer_link *link =
			sickness_link_to(cluster, dataplane, membership_at(members, i));

		if (!link || peer_link_is_silent(link))
			continue;
		longest_ms = RTE_MAX(longest_ms, peer_path_lasting_delay_ms(&link->path));
		/* One path without a delay shows that this node's own link is not full. */
		has_room |= peer_path_lasting_delay_ms(&link->path) == 0;
		has_slow_trial |= link->path.delayed_count > 0;
	}
	if (longest_ms > 0 && bytes_per_s < QUEUE_BYTES_MIN * 1000 / longest_ms) {
		health->traits |= NODE_TRAIT_LIGHT_TRAFFIC;
		has_room = true;
	}
	for (uint32_t i = 1; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);
		struct peer_link *link = sickness_link_to(cluster, dataplane, member);

		if (link)
			peer_path_set_idle(&link->path, has_room && (member->node.health.traits &
								     NODE_TRAIT_LIGHT_TRAFFIC));
	}
	return has_slow_trial;
}

/* A dead flow makes the path lossy at both ends, although only one may have work for that flow. */
static void look_at_flows(const struct cluster *cluster, const struct node *other,
			  struct peer_link *link, struct node_health *health)
{
	const struct node *self = cluster_self(cluster);
	const struct peer_flow flow = link->flow_test.flows[PEER_FLOW_SUSPECT];
	const bool is_dead = peer_flow_is_dead(&link->flow_test);

	if ((self->health.troubles | other->health.troubles) & NODE_TROUBLE_STALLED)
		return;
	if (is_dead)
		node_ids_add(&health->dead_flows, other->id);
	if (node_ids_has(&health->dead_flows, other->id) &&
	    !node_ids_has(&self->health.dead_flows, other->id))
		log_warning(cluster_log(cluster), "cluster",
			    "a flow between two UDP ports is dead: see godwitctl cluster check",
			    "node=%s own_port=%d peer_port=%d", other->name,
			    self->data.port + flow.from, other->data.port + flow.to);
	if (is_dead || node_ids_has(&other->health.dead_flows, self->id))
		peer_path_note_dead_flow(&link->path);
}

bool sickness_is_flow_dead(const struct node *a, const struct node *b)
{
	return node_ids_has(&a->health.dead_flows, b->id) ||
	       node_ids_has(&b->health.dead_flows, a->id);
}

static bool has_dead_flow(const struct cluster *cluster, const struct node *node,
			  const struct member *member)
{
	return member_may_run(cluster, member) && sickness_is_flow_dead(node, &member->node);
}

uint32_t sickness_dead_flows(const struct cluster *cluster, const struct node *node)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++)
		count += has_dead_flow(cluster, node, membership_at(cluster_members(cluster), i));
	return count;
}

/* Whether this node is the chosen end of a dead flow, or of a path for whose losses the two ends
 * blame each other. The other end must blame it, which shows that most paths of that end work.
 * 'may_be_load' excuses a lossy path, but no load explains a dead flow.
 */
static bool is_chosen_end(const struct cluster *cluster, bool may_be_load)
{
	const struct node *self = cluster_self(cluster);

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!member_may_run(cluster, member) ||
		    node_symptom_towards(&member->node, self) < BLAMING)
			continue;
		if ((sickness_is_flow_dead(self, &member->node) ||
		     (!may_be_load &&
		      node_symptom_towards(self, &member->node) == PEER_LOSSY_ALONE)) &&
		    cluster_chooses_end(cluster, self, &member->node))
			return true;
	}
	return false;
}

/* Returns what this node has against the member at 'index'. A path ends with the member's process,
 * so this node's record carries the blame over to the next one.
 */
static enum peer_symptom find_symptom(const struct cluster *cluster,
				      const struct dataplane *dataplane,
				      const struct sync_trials *trials, uint32_t index,
				      struct node_health *health)
{
	const struct member *member = membership_at(cluster_members(cluster), index);
	const struct node *self = cluster_self(cluster);
	struct peer_link *link = sickness_link_to(cluster, dataplane, member);
	enum peer_symptom earlier;
	struct peer_path *path;

	if (!member || !member_may_serve_again(member))
		return PEER_SOUND;
	earlier = node_symptom_towards(self, &member->node);
	if (!link)
		return earlier >= BLAMING ? earlier : PEER_SOUND;
	path = &link->path;
	look_at_flows(cluster, &member->node, link, health);
	if (earlier == PEER_LOSSY_ALONE)
		peer_path_inherit_blame(path);
	if (peer_symptom_without_blame(node_symptom_towards(&member->node, self)) == PEER_LOSSY)
		peer_path_doubt(path);
	return RTE_MAX(peer_path_symptom(path), sync_trials_symptom(trials, index));
}

/* A member without streams to this node notices the losses late. So once two members accuse this
 * node, its own 'symptoms' speak for the others. One accuser is enough if no other member is left,
 * because it has found the blame by comparison with a third. If both have, the lower id stays.
 */
static bool is_accused(const struct cluster *cluster, const enum peer_symptom *symptoms)
{
	const struct node *self = cluster_self(cluster);
	uint32_t count = 1, accusers = 0, sufferers = 0;
	bool wins_tie = false;

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);
		bool accuses, suffers;

		if (!member_may_run(cluster, member) || member_is_sick(member))
			continue;
		accuses = node_symptom_towards(&member->node, self) >= BLAMING;
		suffers = accuses || symptoms[i] >= HARMFUL;
		/* A witness need not be on the data network. */
		count += suffers || nodes_are_linked(self, &member->node);
		if (!is_credible(cluster, &member->node, HARMFUL))
			continue;
		/* A full list may have had no place for this node. */
		accusers += accuses || (suffers && count_paths(cluster, &member->node, BLAMING) ==
							   NODE_PATHS_MAX);
		wins_tie |= symptoms[i] >= BLAMING && self->id < member->node.id;
		sufferers += suffers;
	}
	return count == 2 ? accusers == 1 && !wins_tie : accusers >= 2 && 2 * sufferers > count;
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

static void collect_paths(const struct cluster *cluster, const enum peer_symptom *symptoms,
			  struct node_paths *paths)
{
	uint32_t harmful_count = 0;

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!member_may_run(cluster, member))
			continue;
		harmful_count += symptoms[i] >= HARMFUL;
		add_path(paths, member->node.id, symptoms[i]);
	}
	/* The blame of absent members gets only the places that are left. */
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (symptoms[i] != PEER_SOUND && !member_may_run(cluster, member) &&
		    paths->symptoms[NODE_PATHS_MAX - 1] == PEER_SOUND)
			add_path(paths, member->node.id, symptoms[i]);
	}
	for (uint32_t i = 0; i < NODE_PATHS_MAX && !are_few(cluster, harmful_count); i++)
		paths->symptoms[i] = peer_symptom_without_blame(paths->symptoms[i]);
}

/* Whether the others can take writes without this node. If too many are sick for that, those with
 * the lowest ids return.
 */
static bool is_dispensable(const struct cluster *cluster)
{
	const struct node *self = cluster_self(cluster);
	uint32_t takers = 0;

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!member_may_run(cluster, member))
			continue;
		takers += member_may_get_copy(cluster, member) ||
			  (self->health.is_sick && member_is_taker(member) &&
			   member->node.id < self->id);
	}
	return self->weight == 0 || takers >= RTE_MAX(cluster_config_of(cluster)->copies_min, 1u);
}

void sickness_look(const struct cluster *cluster, const struct dataplane *dataplane,
		   const struct sync_trials *trials, bool is_swamped, struct node_health *health)
{
	const struct node *self = cluster_self(cluster);
	const bool may_be_load = is_swamped && !self->health.is_sick;
	enum peer_symptom symptoms[NODE_COUNT_MAX] = { PEER_SOUND };

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++)
		symptoms[i] = find_symptom(cluster, dataplane, trials, i, health);
	collect_paths(cluster, symptoms, &health->paths);
	health->is_sick = (is_chosen_end(cluster, may_be_load) ||
			   (!may_be_load && is_accused(cluster, symptoms))) &&
			  is_dispensable(cluster);
	if (health->is_sick && !self->health.is_sick)
		log_warning(cluster_log(cluster), "cluster",
			    "this node loses frames or stalls copies, and gives its partitions "
			    "and clients away: see godwitctl cluster check");
	else if (!health->is_sick && self->health.is_sick)
		log_info(cluster_log(cluster), "cluster", "this node no longer counts as sick");
}

/* ---- what operators are told ---- */

/* A member is to blame for a shape that is lost between it and two members whose other paths
 * work. No majority is needed, because nodes with cards send each other no series.
 */
enum peer_symptom sickness_of(const struct cluster *cluster, const struct member *member)
{
	const struct membership *members = cluster_members(cluster);
	uint32_t counts[PEER_SYMPTOM_COUNT] = { 0 };

	if (!member_may_run(cluster, member))
		return PEER_SOUND;
	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *other = membership_living_at(members, i);
		const enum peer_symptom symptom =
			other ? nodes_symptom(&member->node, &other->node) : PEER_SOUND;

		counts[symptom] +=
			symptom != PEER_SOUND && is_credible(cluster, &other->node, symptom);
	}
	if (member_is_sick(member))
		return counts[PEER_STALLS] > counts[PEER_LOSSY] ? PEER_STALLS : PEER_LOSSY;
	if (counts[PEER_LOSES_FULL_FRAMES] >= 2)
		return PEER_LOSES_FULL_FRAMES;
	return counts[PEER_LOSES_SERIES] >= 2 ? PEER_LOSES_SERIES : PEER_SOUND;
}

const struct sickness_words *sickness_words(enum peer_symptom symptom, bool is_flow_dead)
{
	static const struct sickness_words dead_flow = {
		"loses many frames", "the data network",
		"a firewall, a dead leg of a bond or a dead route",
		"test the pair of UDP ports that the log of one end names"
	};
	static const struct sickness_words words[] = {
		[PEER_LOSES_SERIES] = { "loses series of datagrams", "the data network",
					"a faulty offload or generic XDP",
					"repair that, or set data.segmentation: off. Members send "
					"single datagrams meanwhile" },
		[PEER_LOSES_FULL_FRAMES] = { "loses full-size frames", "the data network",
					     "a switch port or tunnel with a smaller MTU",
					     "raise that, or lower the MTU of the hosts' "
					     "interfaces. Members send short frames meanwhile" },
		[PEER_STALLS] = { "stalls copies", "the bus", "a firewall or a faulty offload",
				  "check that TCP to cluster.listen carries long messages" },
		[PEER_LOSSY] = { "loses many frames", "the data network",
				 "a bad cable, card or switch port",
				 "look at their error counters (ip -s link)" },
	};

	assert(symptom != PEER_SOUND && symptom < RTE_DIM(words));
	return symptom == PEER_LOSSY && is_flow_dead ? &dead_flow : &words[symptom];
}
