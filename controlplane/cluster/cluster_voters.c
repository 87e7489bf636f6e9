/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares the voters in the table with what gossip knows of them. */
#include <errno.h>
#include <rte_common.h>
#include <stdio.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/voter_spread.h"

/* A node that reaches no majority logs the absent voters after FIRST_LOG_MS, and then every LOG_MS. */
#define FIRST_LOG_MS 10000u

#define LOG_MS 30000u

static bool is_owner(const struct cluster *cluster, const struct member *member)
{
	return member && cluster_table_count_owned(cluster_owners(cluster), member->node.id) > 0;
}

static bool does_any_owner_run(const struct cluster *cluster)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		if (is_owner(cluster, membership_living_at(cluster_members(cluster), i)))
			return true;
	}
	return false;
}

bool cluster_first_table_needs(const struct cluster *cluster, const struct member *member)
{
	if (!member || !member_may_serve_again(member))
		return false;
	return member_is_counted(member) || member->node.way == NODE_WAY_TABLE ||
	       (is_owner(cluster, member) && !does_any_owner_run(cluster));
}

/* Counts the members that the first table needs, and that do not run. '*absent' becomes one of them, or NULL. */
static uint32_t count_absent_for_first_table(const struct cluster *cluster,
					     const struct member **absent)
{
	uint32_t count = 0;

	*absent = NULL;
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (cluster_first_table_needs(cluster, member) && member_is_absent(member)) {
			*absent = member;
			count++;
		}
	}
	return count;
}

/* Whether this node may have forgotten a later table than the one that it has from a snapshot or from another member. The table
 * lists the node as a voter, but under another storage id, and the node has never had a lease and reaches no leader.
 */
static bool may_have_forgotten_table(const struct cluster *cluster)
{
	return !cluster->lease.was_held && cluster_uses_table(cluster) &&
	       raft_voters_find(&cluster_raft(cluster)->saved.base.voters,
				cluster->config.self.id) < RAFT_VOTER_COUNT_MAX &&
	       !raft_is_voter(cluster_raft(cluster)) && !cluster_sees_majority(cluster);
}

/* Whether the member's process may still run, and may have become a voter since this node's table. A member that the table shows
 * without a lease is not awaited, or any host that died long ago would keep the cluster from serving.
 */
static bool may_vote_by_now(const struct cluster *cluster, const struct member *member)
{
	const struct table_member *row =
		cluster_table_find(cluster_table_of(cluster), member->node.id);

	return !member_has_ended(cluster, member) &&
	       (!row || row->instance.generation != member->node.generation ||
		(row->may_vote && row->standing == TABLE_ACTIVE));
}

/* A snapshot may be of any age, so what it says of a member's state proves nothing. */
static bool may_remember_more(const struct cluster *cluster, const struct member *member)
{
	return cluster->config.snapshot ? member->node.weight > 0
					: may_vote_by_now(cluster, member);
}

/* A member's offers of snapshot data arrive in the same state as its table. So if gossip has the offers, this node has seen
 * that member's table too.
 */
bool cluster_era_awaits_member(const struct cluster *cluster, uint32_t index)
{
	const struct member *member = membership_at(cluster_members(cluster), index);

	return may_have_forgotten_table(cluster) && index != 0 && member &&
	       member_may_serve_again(member) && may_remember_more(cluster, member) &&
	       !gossip_has_offers(cluster->gossip, index);
}

bool cluster_era_awaits_any_member(const struct cluster *cluster)
{
	if (!may_have_forgotten_table(cluster))
		return false;
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		if (cluster_era_awaits_member(cluster, i))
			return true;
	}
	return false;
}

static uint32_t name_absent_of_table(const struct cluster *cluster,
				     char text[CLUSTER_VOTERS_TEXT_SIZE])
{
	const struct raft_voters *voters = &cluster_raft(cluster)->saved.base.voters;
	char name[NODE_NAME_SIZE];
	uint32_t count = 0;
	size_t size = 0;

	text[0] = '\0';
	for (uint32_t i = 0; i < voters->count; i++) {
		const struct member *member =
			membership_find(cluster_members(cluster), voters->ids[i].node);

		if (member_is_heard(member) || cluster->intent.off[i] == voters->ids[i].node)
			continue;
		size += (size_t)snprintf(
			text + size, CLUSTER_VOTERS_TEXT_SIZE - size, "%s%s",
			count++ > 0 ? ", " : "",
			membership_name(cluster_members(cluster), voters->ids[i].node, name));
	}
	/* Awaited members that the table does not list as voters are named too. They may have become voters in a later
	 * table.
	 */
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (count < RAFT_VOTER_COUNT_MAX && cluster_era_awaits_member(cluster, i) &&
		    !member_is_heard(member) &&
		    raft_voters_find(voters, member->node.id) == RAFT_VOTER_COUNT_MAX)
			size += (size_t)snprintf(text + size, CLUSTER_VOTERS_TEXT_SIZE - size,
						 "%s%s", count++ > 0 ? ", " : "",
						 member->node.name);
	}
	return count;
}

uint32_t cluster_name_absent_voters(const struct cluster *cluster,
				    char text[CLUSTER_VOTERS_TEXT_SIZE])
{
	const struct member *absent;
	uint32_t count;

	if (cluster_uses_table(cluster))
		return name_absent_of_table(cluster, text);
	count = count_absent_for_first_table(cluster, &absent);
	snprintf(text, CLUSTER_VOTERS_TEXT_SIZE, "%s", absent ? absent->node.name : "");
	return count;
}

void cluster_log_absent_voters(struct cluster *cluster)
{
	char names[CLUSTER_VOTERS_TEXT_SIZE];

	if (cluster_sees_majority(cluster) || cluster->table.log_at_ms == 0)
		cluster->table.log_at_ms = cluster_now(cluster) + FIRST_LOG_MS;
	if (cluster_now(cluster) < cluster->table.log_at_ms ||
	    cluster_name_absent_voters(cluster, names) == 0)
		return;
	cluster->table.log_at_ms = cluster_now(cluster) + LOG_MS;
	log_warning(cluster->options.log, "cluster",
		    "waits for voters: start them again, or run the command for each that is off "
		    "for good",
		    "nodes=\"%s\" command=\"godwitctl cluster remove NAME --is-off\"", names);
}

int cluster_need_majority(const struct cluster *cluster, char *error)
{
	char names[CLUSTER_VOTERS_TEXT_SIZE];

	if (cluster_awaits_first_table(cluster))
		return refuse(error, -EAGAIN,
			      FIRST_TABLE_TEXT_AWAITED ": see godwitctl cluster check");
	if (cluster_sees_majority(cluster) || cluster_name_absent_voters(cluster, names) == 0)
		return 0;
	return refuse(error, -EAGAIN,
		      "the voters %s are away, so too few could vote on a move: start dead members "
		      "again, "
		      "or remove them first (see godwitctl cluster check)",
		      names);
}

/* If most voters run and yet elect no leader, they have lost their saved votes. They have to begin a new era then, for which
 * all voters must answer.
 */
uint32_t cluster_fence_waits_for(const struct cluster *cluster)
{
	char names[CLUSTER_VOTERS_TEXT_SIZE];
	uint32_t absent;

	if (cluster_has_lease(cluster))
		return 0;
	absent = cluster_name_absent_voters(cluster, names);
	if (!cluster_uses_table(cluster))
		return absent;
	return !cluster_sees_majority(cluster) &&
			       2 * absent < cluster_raft(cluster)->saved.base.voters.count
		       ? absent
		       : 0;
}

static bool votes_now(const struct cluster *cluster, struct raft_id voter)
{
	const struct table_member *row = cluster_table_find(cluster_table_of(cluster), voter.node);
	const struct member *member = membership_find(cluster_members(cluster), voter.node);

	return row && row->storage_id == voter.storage_id && member_answers(cluster, member) &&
	       member->node.generation == row->instance.generation;
}

uint32_t cluster_count_able_voters(const struct cluster *cluster, uint32_t except_zone)
{
	const struct raft_voters *voters = &cluster_raft(cluster)->saved.base.voters;
	uint32_t count = 0;

	for (uint32_t i = 0; i < voters->count; i++)
		count +=
			votes_now(cluster, voters->ids[i]) &&
			(except_zone == 0 ||
			 cluster_table_find(cluster_table_of(cluster), voters->ids[i].node)->zone !=
				 except_zone);
	return count;
}

bool cluster_are_voters_chosen(const struct cluster *cluster)
{
	const struct cluster_table *table = cluster_table_of(cluster);
	bool stays[NODE_COUNT_MAX] = { false };

	if (!table)
		return true;
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);
		const struct table_member *row =
			member ? cluster_table_find(table, member->node.id) : NULL;

		if (!member_is_heard(member) || member->node.state != NODE_ACTIVE)
			continue;
		if (!row || row->instance.generation != member->node.generation ||
		    row->storage_id == TABLE_STORAGE_ID_UNKNOWN)
			return false;
		stays[row - table->members] = true;
	}
	return cluster_count_able_voters(cluster, 0) >=
	       voter_spread_find(&cluster_raft(cluster)->saved.base.voters, table, stays).count;
}
