/* SPDX-License-Identifier: BSD-3-Clause */
/* Detects processes that have a living member's name, and tables whose history has forked. The
 * checks run inside a step of gossip, so they leave exchanges and restarts to old_state_tick() and
 * old_state_follow_state().
 */
#include "controlplane/join/old_state.h"

#include <stdlib.h>

#include "controlplane/bus/bus_greeting.h"
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/cluster_joining.h"
#include "controlplane/join/join_policy.h"
#include "controlplane/join/join_state.h"
#include "controlplane/join/retirement.h"
#include "controlplane/membership/gossip_message.h"
#include "controlplane/membership/node_record.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/raft.h"
#include "controlplane/table/table_message.h"
#include "controlplane/table/table_node.h"

/* A refused fork is shown for this long. Its node calls more often than that, so the report lasts
 * as long as the node runs.
 */
#define FORK_MS 15000u

/* ---- namesakes ---- */

/* A node that was paused or cut off has heard nobody. So it lets a namesake wait until the members have had the time to call. */
static bool may_yet_hear_members(struct cluster *cluster)
{
	uint64_t *since_ms = &join_of(cluster)->old_state.namesake_since_ms;

	if (*since_ms <= table_node_answered_ms(cluster_table_node(cluster)))
		*since_ms = cluster_now(cluster);
	return cluster_now(cluster) - *since_ms < MEMBERSHIP_MAJORITY_WINDOW_MS;
}

/* Whether the member may still run, so that no other process may take its name.
 *
 * In a large cluster two members rarely hear each other, so the table decides: it shows whether the
 * leader hears the member. A suspicion in gossip does not count, because clones suspect the members
 * that refuse them.
 */
static bool may_be_alive(struct cluster *cluster, const struct member *member)
{
	const bool is_heard =
		cluster_now(cluster) - member->heard_ms < MEMBERSHIP_MAJORITY_WINDOW_MS;

	if (member_is_gone(member) || member_is_end_proven(cluster, member))
		return false;
	if (!cluster_has_had_lease(cluster) || !cluster_uses_table(cluster))
		return is_heard && !member_is_unreached(member);
	if (is_heard)
		return true;
	if (!cluster_sees_majority(cluster)) {
		join_of(cluster)->old_state.member_to_ask = member->node.control;
		return may_yet_hear_members(cluster);
	}
	return member_may_serve(cluster, member);
}

/* Another process with this node's own name is a namesake only once this node has had a lease.
 * Before that it may be this node's earlier process, whose clock was ahead. Gossip then gives this
 * node a higher generation.
 */
bool old_state_is_namesake(struct cluster *cluster, struct node_instance instance,
			   const struct node_address *control)
{
	const struct member *member = membership_find(cluster_members(cluster), instance.id);

	if (!member || member->node.generation == instance.generation ||
	    node_address_equals(&member->node.control, control))
		return false;
	return instance.id == cluster_self_id(cluster) ? cluster_has_had_lease(cluster)
						       : may_be_alive(cluster, member);
}

/* Members do not call a node that they have replaced. So this node asks the silent member, which answers or says that this node must end. */
void old_state_tick(struct cluster *cluster)
{
	const struct node_address to = join_of(cluster)->old_state.member_to_ask;

	if (node_address_is_none(&to))
		return;
	join_of(cluster)->old_state.member_to_ask = (struct node_address){ 0 };
	cluster_exchange(cluster, &to, GOSSIP_SCOPE_ALL,
			 (struct cluster_exchange_purpose){ .kind = CLUSTER_EXCHANGE_GOSSIP });
}

static bool is_record_of_namesake(struct cluster *cluster, const struct node *node)
{
	const struct member *member = membership_find(cluster_members(cluster), node->id);

	return member && node->generation > member->node.generation &&
	       old_state_is_namesake(cluster, (struct node_instance){ node->id, node->generation },
				     &node->control);
}

static bool admits_record(void *context, const struct node *node)
{
	return !is_record_of_namesake(context, node) && retirement_admits_record(context, node);
}

/* Whether a state from an unknown process has the record of a namesake.
 *
 * Suppose that the files of a and b are copied and started elsewhere, while the real a is dead and
 * the real b runs. The clone of a displaces nobody. But its state names the clone of b, which gives
 * it away.
 */
static bool comes_with_namesakes(struct cluster *cluster, const struct gossip_state *state)
{
	const struct member *sender = membership_find(cluster_members(cluster), state->sender);
	struct node node;

	if (sender && sender->node.generation == state->generation)
		return false;
	for (uint32_t i = 0; i < state->record_count; i++) {
		if (node_record_decode(&node, state->records[i].bytes, state->records[i].size) ==
			    0 &&
		    is_record_of_namesake(cluster, &node))
			return true;
	}
	return false;
}

void old_state_note_name_refused(struct cluster *cluster)
{
	uint64_t *since_ms = &join_of(cluster)->old_state.name_taken_since_ms;

	if (cluster_has_had_lease(cluster) || cluster_sees_majority(cluster) ||
	    cluster_is_ending(cluster))
		return;
	if (*since_ms == 0)
		*since_ms = cluster_now(cluster);
	if (cluster_now(cluster) - *since_ms >=
	    join_policy_name_wait_ms(cluster_config_of(cluster)->fence_ms))
		cluster_end_clone(cluster);
}

bool old_state_believes(const struct cluster *cluster, const struct bus_peer *peer)
{
	const struct member *member = membership_find(cluster_members(cluster), peer->id);

	if (!cluster_has_had_lease(cluster) ||
	    cluster_is_active(cluster, &(struct node_instance){ peer->id, peer->generation }))
		return true;
	return !cluster_sees_majority(cluster) &&
	       (!member || node_address_equals(&member->node.control, &peer->control));
}

/* ---- forked tables ---- */

/* Finds out whether two tables of one cluster have the same history.
 *
 * Raft assumes that no voter's disk is ever set back or copied. If that happens, nodes can go on
 * from an old table, and commit other entries under the indexes that the cluster has used already.
 * The higher index then no longer shows which table is right.
 *
 * Thread safety: pure functions.
 */

/* A table as one process has it. */
struct table_copy {
	struct node_instance holder;
	struct raft_base base;
	const struct cluster_table *table;
};

static bool is_same_era(const struct table_copy *a, const struct table_copy *b)
{
	return raft_term_compare(a->base.era, b->base.era) == 0;
}

/* Suppose that 'ahead' has a row that was last changed at index 40, and 'behind' is at index 50. With one history, 'behind' has that row too. */
static bool has_other_old_row(const struct table_copy *ahead, const struct table_copy *behind)
{
	for (uint32_t i = 0; i < ahead->table->member_end; i++) {
		const struct table_member *row = &ahead->table->members[i], *known;

		if (row->instance.id == 0 || row->version > behind->base.index)
			continue;
		known = cluster_table_find(behind->table, row->instance.id);
		if (!known || known->version != row->version ||
		    !node_instance_equals(&known->instance, &row->instance))
			return true;
	}
	return false;
}

/* With one history, the table that is further has the same process of each node, or a later one. */
static bool lacks_admission(const struct table_copy *ahead, const struct table_copy *behind)
{
	const struct table_member *admitted = cluster_table_find(behind->table, behind->holder.id);
	const struct table_member *row = cluster_table_find(ahead->table, behind->holder.id);

	return admitted && row && row->instance.generation < admitted->instance.generation &&
	       !node_instance_equals(&row->instance, &behind->holder);
}

/* Whether the table that is further lacks something that is committed in the other one. A result of
 * false is no proof of the contrary.
 */
static bool table_history_has_forked(const struct table_copy *a, const struct table_copy *b)
{
	const bool is_a_ahead = is_same_era(a, b) ? a->base.index > b->base.index
						  : raft_term_compare(a->base.era, b->base.era) > 0;
	const struct table_copy *ahead = is_a_ahead ? a : b, *behind = is_a_ahead ? b : a;

	if (!is_same_era(a, b))
		return ahead->base.era_index <= behind->base.index;
	return has_other_old_row(ahead, behind) || lacks_admission(ahead, behind);
}

/* For forked tables: whether the holder of 'lone' has gone on as the only voter, while 'other' has
 * several and another process of that name.
 *
 * A node that still has its votes begins an era alone only on the operator's word that the others
 * are off. That is no fork from old files.
 */
static bool table_history_is_lone_fork(const struct table_copy *lone,
				       const struct table_copy *other)
{
	const struct table_member *row = cluster_table_find(other->table, lone->holder.id);
	const struct raft_id voter = lone->base.voters.ids[0];

	if (lone->base.voters.count != 1 || voter.node != lone->holder.id ||
	    other->base.voters.count == 1 || !row ||
	    node_instance_equals(&row->instance, &lone->holder))
		return false;
	return is_same_era(lone, other) ||
	       (raft_term_compare(lone->base.era, other->base.era) > 0 && row->has_disk &&
		row->storage_id != voter.storage_id);
}

/* Whether 'later' shows that most voters of 'earlier' have lost their memory, so that those can
 * never decide anything again.
 */
static bool table_history_has_lost_voters(const struct table_copy *earlier,
					  const struct table_copy *later)
{
	const struct raft_voters *voters = &earlier->base.voters;
	uint32_t lost = 0;

	for (uint32_t i = 0; i < voters->count; i++) {
		const struct raft_id voter = voters->ids[i];
		const struct table_member *then = cluster_table_find(earlier->table, voter.node);
		const struct table_member *now = cluster_table_find(later->table, voter.node);

		lost += now && now->storage_id != voter.storage_id &&
			(!then || now->instance.generation >= then->instance.generation);
	}
	return 2 * lost > voters->count;
}

/* Decodes a saved table into 'copy', and returns it for the caller to free. Returns NULL if the
 * bytes are not a table.
 */
static struct cluster_table *decode(struct table_copy *copy, const uint8_t *bytes, size_t size)
{
	struct raft_saved saved;
	struct cluster_table *table = size > 0 ? table_state_decode(&saved, bytes, size) : NULL;

	copy->table = table && table->partition_count > 0 ? table : NULL;
	if (table)
		copy->base = saved.base;
	return table;
}

/* Fills 'own' with this node's table. A node that is still joining has not loaded one, so the table
 * is decoded from its state file. The caller frees the result, which is NULL if nothing was
 * decoded.
 */
static struct cluster_table *find_own(const struct cluster *cluster, uint64_t cluster_id,
				      struct table_copy *own)
{
	const struct cluster_state_file *file = &cluster_config_of(cluster)->state_file;
	struct cluster_table *table;

	*own = (struct table_copy){ .holder = cluster_instance(cluster),
				    .table = cluster_table_of(cluster) };
	if (own->table)
		own->base = cluster_raft(cluster)->saved.base;
	if (gossip_is_joined(cluster_gossip(cluster)) || file->cluster_id != cluster_id)
		return NULL;
	table = decode(own, file->bytes, file->size);
	if (own->table && cluster_is_table_before_snapshot(cluster, own->table))
		own->table = NULL;
	return table;
}

/* Both sides of a fork lack entries of the other. This node gives way only if it is alone, and the other side was there first: it ran
 * before this process, or has had a process of this name that is later than this node's snapshot.
 *
 * It must also still miss the other node. If it has removed that node or begun an era, an operator has chosen this side.
 */
static bool has_old_files(const struct cluster *cluster, const struct table_copy *own,
			  const struct table_copy *other)
{
	const struct table_member *missed = cluster_table_find(own->table, other->holder.id);
	struct node saver;

	if (!missed || node_instance_equals(&missed->instance, &other->holder) ||
	    raft_term_compare(own->base.era, other->base.era) != 0)
		return false;
	if (!table_history_is_lone_fork(own, other) ||
	    !cluster_recall_record(cluster_last_state(cluster), own->holder.id, &saver))
		return false;
	return other->holder.generation < own->holder.generation ||
	       cluster_table_find(other->table, own->holder.id)->instance.generation >
		       saver.generation;
}

/* The files count as those of another cluster from now on. So the snapshot is kept under another name, and its items are reported as lost. */
static void disown_files(struct cluster *cluster)
{
	log_warning(cluster_log(cluster), "cluster",
		    "this node has run by itself from old files, so it joins without them: its "
		    "snapshot keeps the writes that it took meanwhile, under another name");
	cluster_disown_files(cluster);
}

/* Whether the holder of 'earlier' is a voter, and those voters may still form a majority. */
static bool may_still_vote(const struct table_copy *earlier, const struct table_copy *later)
{
	const struct table_member *row = cluster_table_find(earlier->table, earlier->holder.id);

	return row &&
	       raft_voters_have(&earlier->base.voters,
				(struct raft_id){ .node = row->instance.id,
						  .storage_id = row->storage_id }) &&
	       !table_history_has_lost_voters(earlier, later);
}

/* Whether this node refuses a table that has forked from its own.
 *
 * A fork within one era is always refused. A later era is allowed to forget commits, but only those
 * that no majority remembers. So a node that has served refuses a later era while its own voters
 * may still be able to decide. The later era refuses such a voter in turn, so that both sides
 * report the fork. It does that only once it has settled, because until then its rows may not show
 * which voters have lost their memory. In the remaining cases, the table is refused if the later
 * era is that of a node that went on alone.
 */
static bool must_refuse(const struct cluster *cluster, const struct table_copy *own,
			const struct table_copy *other, bool has_other_had_lease)
{
	const int order = raft_term_compare(other->base.era, own->base.era);

	if (order <= 0)
		return order == 0 || table_history_is_lone_fork(own, other) ||
		       (has_other_had_lease && !own->table->is_settling &&
			may_still_vote(other, own));
	if (!cluster_has_had_lease(cluster))
		return table_history_is_lone_fork(other, own);
	return cluster_sees_majority(cluster) || may_still_vote(own, other);
}

static bool admits_fork(struct cluster *cluster, const struct gossip_state *state,
			const struct table_copy *own, const struct table_copy *other)
{
	if (!state->has_had_lease || !has_old_files(cluster, own, other))
		return !must_refuse(cluster, own, other, state->has_had_lease);
	if (gossip_is_joined(cluster_gossip(cluster))) {
		join_of(cluster)->old_state.yield_to = state->reply_to;
		return false;
	}
	disown_files(cluster);
	return true;
}

static bool admits_table(struct cluster *cluster, const struct gossip_state *state)
{
	struct table_copy own, other = { .holder = { state->sender, state->generation } };
	struct cluster_table *filed = find_own(cluster, state->cluster_id, &own);
	struct cluster_table *sent = decode(&other, state->table.bytes, state->table.size);
	bool is_admitted = !own.table || !other.table || !table_history_has_forked(&own, &other) ||
			   admits_fork(cluster, state, &own, &other);

	free(filed);
	free(sent);
	return is_admitted;
}

static struct node_instance *find_fork(struct old_state *old, struct node_instance instance)
{
	for (uint32_t i = 0; i < OLD_STATE_FORK_MAX; i++) {
		if (node_instance_equals(&old->forks[i], &instance))
			return &old->forks[i];
	}
	return NULL;
}

static bool admits_sender(void *context, uint64_t id, uint64_t generation)
{
	struct cluster *cluster = context;

	return !find_fork(&join_of(cluster)->old_state, (struct node_instance){ id, generation });
}

static void note_fork(struct cluster *cluster, const struct gossip_state *state)
{
	struct old_state *old = &join_of(cluster)->old_state;
	char address[NODE_ADDRESS_TEXT_SIZE];

	old->refused_at = state->reply_to;
	old->refused_ms = cluster_now(cluster);
	if (!admits_sender(cluster, state->sender, state->generation))
		return;
	old->forks[old->fork_count++ % OLD_STATE_FORK_MAX] =
		(struct node_instance){ state->sender, state->generation };
	log_error(cluster_log(cluster), "cluster",
		  "refused a node whose table has another history: see godwitctl cluster check",
		  "at=%s", node_address_format(&state->reply_to, address));
}

static bool admits_state(void *context, const struct gossip_state *state)
{
	struct cluster *cluster = context;
	struct node_instance *fork;

	if (comes_with_namesakes(cluster, state) || !retirement_admits_state(cluster, state))
		return false;
	if (!admits_table(cluster, state)) {
		note_fork(cluster, state);
		return false;
	}
	fork = find_fork(&join_of(cluster)->old_state,
			 (struct node_instance){ state->sender, state->generation });
	if (fork)
		*fork = (struct node_instance){ 0 };
	return true;
}

struct gossip_guard old_state_guard(struct cluster *cluster)
{
	return (struct gossip_guard){ cluster, admits_sender, admits_record, admits_state };
}

void old_state_follow_state(struct cluster *cluster)
{
	if (node_address_is_none(&join_of(cluster)->old_state.yield_to) ||
	    cluster_is_ending(cluster))
		return;
	log_warning(cluster_log(cluster), "cluster",
		    "this node has gone on by itself from old files, while its cluster runs: it "
		    "starts anew, and joins that cluster");
	cluster_yield_to(cluster, &join_of(cluster)->old_state.yield_to);
}

const struct node_address *old_state_find_fork(const struct cluster *cluster)
{
	const struct old_state *old = &join_of(cluster)->old_state;

	return old->refused_ms != 0 && cluster_now(cluster) - old->refused_ms < FORK_MS
		       ? &old->refused_at
		       : NULL;
}
