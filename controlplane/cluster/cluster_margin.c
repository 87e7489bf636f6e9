/* SPDX-License-Identifier: BSD-3-Clause */
/* A takeover needs a majority of the votes, and a copy unless the cluster is a cache, and nodes to keep the partitions. The scarcest of these is the margin. */
#include "controlplane/cluster/cluster_margin.h"

#include <rte_common.h>

#include "controlplane/cluster/ballot.h"
#include "controlplane/cluster/cluster_copies.h"
#include "controlplane/cluster/cluster_room.h"
#include "controlplane/cluster/cluster_service.h"
#include "controlplane/cluster/cluster_state.h"

static bool is_all_served(const struct cluster *cluster)
{
	for (uint32_t p = 0; p < gossip_map(cluster->gossip)->partition_count; p++) {
		if (cluster_service_of(cluster, p) != CLUSTER_SERVED)
			return false;
	}
	return cluster_sees_majority(cluster);
}

/* What such a member can still do is not known. */
static bool is_any_failing(const struct cluster *cluster)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (member && (member_state(member) == MEMBER_SUSPECT ||
			       member->node.health.troubles &
				       (NODE_TROUBLE_PORT_DOWN | NODE_TROUBLE_STALLED)))
			return true;
	}
	return false;
}

static bool votes_now(const struct cluster *cluster, const struct member *member)
{
	return member && member_state(member) == MEMBER_ALIVE && !member->node.is_new &&
	       !cluster_is_end_proven(
		       cluster, &(struct node_life){ member->node.id, member->node.generation });
}

static struct cluster_margin count_votes(const struct cluster *cluster)
{
	const struct membership *members = cluster_members(cluster);
	uint32_t counted = ballot_voter_count(cluster_count_members(cluster),
					      membership_stopped_count(members));
	uint32_t needed = counted / 2 + 1, voters = 0;

	for (uint32_t i = 0; i < membership_index_end(members); i++)
		voters += votes_now(cluster, membership_at(members, i));
	return (struct cluster_margin){
		voters - RTE_MIN(needed, voters), "votes",
		voters < counted ? "members that are away still count in the majority: start them "
				   "again, or remove them"
				 : "a takeover needs a majority of the members"
	};
}

/* Whether any member's partitions are taken over empty when all their copies are gone. */
static bool are_all_caches(const struct cluster *cluster)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (member && !node_health_allows_takeover(&member->node.health))
			return false;
	}
	return true;
}

static struct cluster_margin count_copies(const struct cluster *cluster)
{
	const struct node *backups[BACKUP_COUNT_MAX];
	uint32_t wanted = cluster_backups_wanted(cluster), least = wanted;

	for (uint32_t p = 0; p < gossip_map(cluster->gossip)->partition_count; p++)
		least = RTE_MIN(least, cluster_find_backups(cluster, p, backups));
	return (struct cluster_margin){
		least, "copies",
		least < wanted ? "some partitions lack a copy: wait until it is made, or add nodes"
			       : "one copy of each partition must be left"
	};
}

static struct cluster_margin count_nodes(const struct cluster *cluster)
{
	uint32_t needed = RTE_MAX(cluster->config.copies_min, 1u);

	return (struct cluster_margin){
		RTE_MAX(cluster_count_takers(cluster, 0, 0), needed) - needed, "nodes",
		needed > 1 ? "writes need as many nodes with a cluster.weight above 0 as "
			     "cluster.copies_min says"
			   : "a node with a cluster.weight above 0 must be left"
	};
}

static struct cluster_margin find_smaller(struct cluster_margin first, struct cluster_margin second)
{
	return first.failures <= second.failures ? first : second;
}

struct cluster_margin cluster_margin(const struct cluster *cluster)
{
	struct cluster_margin margin;

	if (cluster_phase(cluster) < CLUSTER_MEMBER || !is_all_served(cluster))
		return (struct cluster_margin){ 0, "service",
						"not all partitions are served at present" };
	if (is_any_failing(cluster))
		return (struct cluster_margin){ 0, "service", "a member is failing at present" };
	margin = count_votes(cluster);
	if (!are_all_caches(cluster))
		margin = find_smaller(margin, count_copies(cluster));
	return find_smaller(margin, count_nodes(cluster));
}
