/* SPDX-License-Identifier: BSD-3-Clause */
/* Proposes to end, retire or remove members in the table when gossip, a proof or the operator says that they are gone. */
#include "controlplane/cluster/table_members.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/table_node.h"

static void propose_about(struct cluster *cluster, enum table_verb verb,
			  struct node_instance instance)
{
	cluster_propose(cluster, &(struct table_command){ .verb = verb, .instance = instance });
}

/* ---- processes that have ended ---- */

/* Tells the table that this node's previous process has ended, if that had the same bus address. This process has bound that
 * address, so the previous one cannot be running.
 */
static void end_earlier_instance(struct cluster *cluster)
{
	const struct table_member self = cluster_describe_row(gossip_self(cluster->gossip));
	const struct table_member *row =
		cluster_table_find(cluster_table_of(cluster), self.instance.id);

	if (row && row->place == self.place &&
	    !node_instance_equals(&row->instance, &self.instance))
		propose_about(cluster, TABLE_END_INSTANCE, row->instance);
}

/* Tells the table of the processes whose end was proven. The proof is a refused connection, which a firewall can cause too. So
 * it counts only if gossip no longer sees that process alive either.
 */
static void end_proven_instances(struct cluster *cluster)
{
	for (uint32_t i = 0; i < CLUSTER_ENDED_MAX && i < cluster->ended_count; i++) {
		const struct node_instance *instance = &cluster->ended[i].instance;
		const struct member *member =
			membership_find(cluster_members(cluster), instance->id);

		if (member &&
		    (!member_is_heard(member) || member->node.generation != instance->generation))
			propose_about(cluster, TABLE_END_INSTANCE, *instance);
	}
}

/* ---- voters ---- */

/* Tells the table's machine again which voters the operator has declared off, because the machine forgets that after two
 * seconds. The declaration is dropped when the node turns up again.
 */
static void repeat_promises(struct cluster *cluster)
{
	for (uint32_t i = 0; i < RAFT_VOTER_COUNT_MAX; i++) {
		const struct member *member =
			membership_find(cluster_members(cluster), cluster->intent.off[i]);

		if (member && !member_is_removed(member))
			cluster->intent.off[i] = 0;
		if (cluster->intent.off[i] != 0)
			table_node_declare_off(cluster->table.node, cluster_now(cluster),
					       cluster->intent.off[i]);
	}
}

/* A silent member may have become a voter by a commit that this node has missed. One that answers would have passed that commit on. */
static bool may_miss_voters(const struct cluster *cluster)
{
	const struct cluster_table *table = cluster_table_of(cluster);

	for (const struct table_member *row = table->members;
	     row < table->members + table->member_end; row++) {
		if (row->may_vote && !cluster_is_end_proven(cluster, &row->instance) &&
		    !member_answers(cluster,
				    membership_find(cluster_members(cluster), row->instance.id)))
			return true;
	}
	return false;
}

/* If the proofs were wrong after all, the lost voters would go on as a second cluster. A cache takes that risk in order to answer. A store waits
 * until enough nodes with data run to be a majority of the voters.
 */
static void declare_lost_voters(struct cluster *cluster)
{
	const struct raft_voters *voters = &cluster_raft(cluster)->saved.base.voters;

	for (uint32_t i = 0; i < voters->count; i++) {
		if (voters->ids[i].node != cluster_self_id(cluster) &&
		    cluster_is_voter_lost(cluster, voters->ids[i]) && !may_miss_voters(cluster) &&
		    (cluster_is_cache(cluster) ||
		     2 * cluster_count_running_takers(cluster, 0) > voters->count))
			table_node_declare_lost(cluster->table.node, cluster_now(cluster),
						voters->ids[i].node);
	}
}

/* ---- changes that only the leader proposes, so that they are not proposed once by every member ---- */

static void tend_row(struct cluster *cluster, const struct table_member *row)
{
	const struct member *member = membership_find(cluster_members(cluster), row->instance.id);

	if (member_is_counted(member))
		return;
	if (member && member->node.generation < row->instance.generation &&
	    member->rumor.generation < row->instance.generation)
		return; /* Gossip has not heard of the row's process yet. */
	if (member_has_left(member) && member->node.generation == row->instance.generation)
		propose_about(cluster, TABLE_END_INSTANCE, row->instance);
	if (member && !(member_may_serve_again(member) && row->has_disk))
		propose_about(cluster, TABLE_RETIRE, row->instance);
	if (!member || !member_may_serve_again(member))
		propose_about(cluster, TABLE_REMOVE_MEMBER, row->instance);
}

/* Whether any running member is restoring partitions or has a move in doubt. It may be waiting for a dead member's data
 * although no entry of the table names that member, so no member is forgotten meanwhile.
 */
static bool is_anybody_waiting(const struct cluster *cluster)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (member && member->node.health.troubles &
				      (NODE_TROUBLE_RESTORING | NODE_TROUBLE_MOVE_IN_DOUBT))
			return true;
	}
	return false;
}

static bool may_forget(const struct cluster *cluster, const struct member *member)
{
	const struct cluster_table *table = cluster_table_of(cluster);
	const struct table_member *row;

	if (!member_is_absent(member) || !member_may_serve_again(member) ||
	    member_age_ms(member, cluster_now(cluster)) < cluster->config.forget_ms)
		return false;
	row = cluster_table_find(table, member->node.id);
	return (!row || row->standing == TABLE_EXPIRED) &&
	       !cluster_table_names(table, member->node.id) && !is_anybody_waiting(cluster);
}

static void forget_members(struct cluster *cluster)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!may_forget(cluster, member))
			continue;
		log_info(cluster->options.log, "cluster",
			 "removes a member that holds nothing and has been away for "
			 "cluster.forget_ms",
			 "node=%s", member->node.name);
		cluster_step(cluster, &(struct gossip_event){ .kind = GOSSIP_REMOVE,
							      .id = member->node.id });
	}
}

void cluster_tend_members(struct cluster *cluster)
{
	const struct cluster_table *table = cluster_table_of(cluster);

	end_earlier_instance(cluster);
	end_proven_instances(cluster);
	if (cluster_raft(cluster)->role == RAFT_LEADER) {
		for (uint32_t row = 0; row < table->member_end; row++) {
			if (table->members[row].instance.id != 0)
				tend_row(cluster, &table->members[row]);
		}
		if (cluster_has_lease(cluster))
			forget_members(cluster);
	}
	repeat_promises(cluster);
	declare_lost_voters(cluster);
	cluster_log_absent_voters(cluster);
}

struct table_member cluster_describe_row(const struct node *node)
{
	return (struct table_member){
		.instance = { node->id, node->generation },
		.storage_id = TABLE_STORAGE_ID_UNKNOWN,
		.place = XXH3_64bits_withSeed(node->control.ip, sizeof(node->control.ip),
					      node->control.port),
		.zone = node->zone,
		.lease_ms = node->fence_ms,
		.standing = TABLE_ACTIVE,
	};
}
