/* SPDX-License-Identifier: BSD-3-Clause */
/* Computes how many more members may fail. A failover needs a majority of the voters, a copy of each partition unless the
 * cluster is a cache, and enough nodes to hold the partitions. The scarcest of the three sets the margin.
 *
 * For example, five voters can lose two of them, but two copies can lose only one. The margin is 1, and its limit is "copies".
 */
#include "controlplane/health/margin.h"

#include <rte_common.h>

#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/contract.h"

/* Returns NULL if all partitions are served, and will be. */
static const char *describe_outage(const struct cluster *cluster)
{
	uint32_t count = cluster_owners(cluster)->partition_count, served = 0;

	if (cluster_phase(cluster) < CLUSTER_MEMBER)
		return "this node is in no cluster yet";
	for (uint32_t p = 0; p < count; p++)
		served += cluster_service_answers(cluster_service_of(cluster, p));
	if (served == 0)
		return "no partition is served at present";
	if (served < count)
		return "not all partitions are served at present";
	return cluster_sees_majority(cluster) ? NULL : "this node reaches no majority at present";
}

/* Whether a member is suspect, has no link, has a stalled worker or cannot save its votes. What such
 * a member can still do is not known, so no margin is promised.
 */
static bool is_any_failing(const struct cluster *cluster)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (member &&
		    (member_reported_state(cluster, member) == MEMBER_SUSPECT ||
		     member->node.health.troubles & (NODE_TROUBLE_PORT_DOWN | NODE_TROUBLE_STALLED |
						     NODE_TROUBLE_VOTES_UNSAVED)))
			return true;
	}
	return false;
}

/* If two members with data miss each other, they may be no majority without a third one, and cannot take each other's copies. */
static bool is_any_link_broken(const struct cluster *cluster)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		for (uint32_t k = 0;
		     member_is_taker(member) && k < member->node.health.silent_count; k++) {
			if (member_is_taker(membership_find(cluster_members(cluster),
							    member->node.health.silent[k])))
				return true;
		}
	}
	return false;
}

static struct cluster_margin count_votes(const struct cluster *cluster)
{
	uint32_t count = cluster_raft(cluster)->saved.base.voters.count;
	uint32_t able = cluster_count_able_voters(cluster, 0);

	return (struct cluster_margin){ able - RTE_MIN(count / 2 + 1, able), "votes",
					able < count
						? "some voters are away: start them again, or add "
						  "nodes that take their places"
						: "a takeover needs a majority of the voters" };
}

/* Whether all running members are caches with fencing. Their partitions are taken over empty when all copies are gone, so
 * copies do not limit the margin.
 */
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

	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++)
		least = RTE_MIN(least, cluster_find_backups(cluster, p, backups));
	return (struct cluster_margin){
		least, "copies",
		least < wanted ? "some partitions lack a copy: wait until it is made, or add nodes"
			       : "one copy of each partition must be left"
	};
}

static struct cluster_margin count_nodes(const struct cluster *cluster)
{
	uint32_t needed = RTE_MAX(cluster_config_of(cluster)->copies_min, 1u);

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
	const char *outage = describe_outage(cluster);
	struct cluster_margin margin;

	if (outage)
		return (struct cluster_margin){ 0, "service", outage };
	if (is_any_failing(cluster))
		return (struct cluster_margin){ 0, "service", "a member is failing at present" };
	if (is_any_link_broken(cluster))
		return (struct cluster_margin){ 0, "service",
						"two members do not reach each other" };
	margin = cluster_uses_table(cluster)
			 ? count_votes(cluster)
			 : (struct cluster_margin){ 0, "votes",
						    "a takeover needs a majority of the members" };
	if (!are_all_caches(cluster))
		margin = find_smaller(margin, count_copies(cluster));
	return find_smaller(margin, count_nodes(cluster));
}

uint32_t cluster_next_zone(const struct cluster *cluster, uint32_t zone)
{
	uint32_t next = 0;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (member && member->node.zone > zone && (next == 0 || member->node.zone < next))
			next = member->node.zone;
	}
	return next;
}

static bool has_copy_outside(const struct cluster *cluster, uint32_t partition, uint32_t zone)
{
	const struct member *owner = membership_find(
		cluster_members(cluster), cluster_table_owner(cluster_owners(cluster), partition));
	const struct node *backups[BACKUP_COUNT_MAX];

	if (member_may_run(cluster, owner) && owner->node.zone != zone)
		return true;
	for (uint32_t i = cluster_find_backups(cluster, partition, backups); i-- > 0;) {
		if (backups[i]->zone != zone)
			return true;
	}
	return false;
}

struct cluster_margin cluster_zone_margin(const struct cluster *cluster, uint32_t zone)
{
	const bool needs_copies = !are_all_caches(cluster);

	if (!cluster_uses_table(cluster) || 2 * cluster_count_able_voters(cluster, zone) <=
						    cluster_raft(cluster)->saved.base.voters.count)
		return (struct cluster_margin){
			0, "votes",
			"must not be lost: the other zones have no majority of the votes"
		};
	for (uint32_t p = 0; needs_copies && p < cluster_owners(cluster)->partition_count; p++) {
		if (!has_copy_outside(cluster, p, zone))
			return (struct cluster_margin){
				0, "copies",
				"must not be lost: some partitions have no copy in another zone"
			};
	}
	if (cluster_count_takers(cluster, 0, zone) <
	    RTE_MAX(cluster_config_of(cluster)->copies_min, 1u))
		return (struct cluster_margin){
			0, "nodes",
			"must not be lost: too few other nodes have a cluster.weight above 0"
		};
	if (is_any_link_broken(cluster))
		return (struct cluster_margin){
			0, "service", "must not be lost: two members do not reach each other"
		};
	return (struct cluster_margin){ 1, NULL, "may be lost" };
}
