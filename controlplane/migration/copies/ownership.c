/* SPDX-License-Identifier: BSD-3-Clause */
/* A proposal is a command for the table. Its outcome is read from the partition's entry. */
#include "controlplane/migration/copies/ownership.h"

#include <assert.h>
#include <string.h>

#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/manager_state.h"

/* A command is repeated after so long. */
#define REPEAT_MS 50u
/* Another backup that has just taken over gets this time to ask this one to go on. */
#define RIVAL_MS 300u

/* ---- proposals ---- */

static void open_proposal(const struct replica_manager *manager, struct proposal *proposal)
{
	proposal->state = PROPOSAL_OPEN;
	proposal->asked_ms = manager->now_ms;
	proposal->send_at_ms = 0;
}

/* A new owner can keep only those backups that the entry before names. */
static void build_take_on(const struct replica_manager *manager, struct proposal *proposal,
			  struct partition_entry expected)
{
	proposal->is_take = true;
	proposal->may_be_decided = false;
	proposal->expected = expected;
	proposal->next.epoch = expected.epoch + 1;
	proposal->next.change = 0;
	proposal->next.owner = manager->self;
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		if (!partition_entry_names(&expected, &proposal->next.backups[i]))
			proposal->next.backups[i] = (struct node_instance){ 0 };
	}
	open_proposal(manager, proposal);
}

/* 'expected' is an entry of this node's own. The backups stay those of the proposal. */
static void build_change_on(const struct replica_manager *manager, struct proposal *proposal,
			    struct partition_entry expected)
{
	proposal->is_take = false;
	proposal->expected = expected;
	proposal->next.epoch = expected.epoch;
	proposal->next.change = expected.change + 1;
	proposal->next.owner = manager->self;
	open_proposal(manager, proposal);
}

void ownership_take(struct replica_manager *manager, struct replica *replica,
		    const struct partition_entry *expected)
{
	const struct partition_entry known = *expected; /* it may be a part of the last proposal */

	replica->proposal = (struct proposal){ .state = PROPOSAL_NONE };
	build_take_on(manager, &replica->proposal, known);
}

void ownership_adopt(struct replica *replica)
{
	replica->proposal = (struct proposal){ .state = PROPOSAL_DECIDED, .next = replica->entry };
}

void ownership_prepare(struct replica_manager *manager, struct replica *replica,
		       const struct partition_entry *expected)
{
	ownership_take(manager, replica, expected);
	replica->proposal.is_held = true;
}

void ownership_go_on(struct replica_manager *manager, struct replica *replica)
{
	replica->proposal.is_held = false;
	if (replica_proposal_is(replica, PROPOSAL_PREPARED) ||
	    replica_proposal_is(replica, PROPOSAL_OPEN))
		open_proposal(manager, &replica->proposal);
}

/* A command that was sent may be committed yet. So a proposal that is changed back is not decided until the entry has moved on. */
void ownership_set_backups(struct replica_manager *manager, struct replica *replica,
			   const struct node_instance backups[BACKUP_COUNT_MAX])
{
	struct proposal *proposal = &replica->proposal;
	const struct partition_entry last =
		replica_proposal_is(replica, PROPOSAL_NONE) ? replica->entry : proposal->next;

	if (memcmp(backups, last.backups, sizeof(last.backups)) == 0)
		return;
	memcpy(proposal->next.backups, backups, sizeof(last.backups));
	if (replica_is_decided(replica))
		build_change_on(manager, proposal, last);
	else
		open_proposal(manager, proposal);
}

void ownership_withdraw(struct replica *replica)
{
	replica->proposal.state = PROPOSAL_NONE;
	/* A later change of the backups builds on this proposal, and must not be held back. */
	replica->proposal.is_held = false;
}

void ownership_follow_role(struct replica *replica)
{
	if (!replica_is_owner(replica) &&
	    !(replica->proposal.is_held &&
	      (replica_is(replica, MANAGER_CLOSED) || replica_is(replica, MANAGER_CLAIMING))))
		ownership_withdraw(replica);
}

/* ---- outcomes ---- */

/* 'entry' is the result of one of this node's commands. No other that it has sent can have an effect any more. */
static void conclude(const struct replica_manager *manager, struct proposal *proposal,
		     const struct partition_entry *entry)
{
	assert(node_instance_equals(&entry->owner, &manager->self));
	if (memcmp(entry->backups, proposal->next.backups, sizeof(entry->backups)) != 0) {
		build_change_on(manager, proposal, *entry);
		return;
	}
	proposal->next = *entry;
	proposal->state = PROPOSAL_DECIDED;
}

static void follow_entry(const struct replica_manager *manager, struct replica *replica,
			 const struct partition_entry *entry)
{
	struct proposal *proposal = &replica->proposal;
	bool is_own = node_instance_equals(&entry->owner, &manager->self);

	assert(partition_entry_compare(entry, &proposal->expected) > 0);
	if (is_own && entry->epoch == proposal->next.epoch) {
		conclude(manager, proposal, entry);
	} else if (replica_is(replica, MANAGER_CLAIMING) &&
		   partition_entry_names(entry, &manager->self)) {
		build_take_on(manager, proposal, *entry);
		proposal->send_at_ms = is_own ? 0 : manager->now_ms + RIVAL_MS;
	} else {
		proposal->rival = *entry;
		proposal->state = PROPOSAL_LOST;
	}
}

/* A lease outlasts a cut by seconds, so only a new one shows that this node is not cut off: its claim is likely to be committed, and
 * its announcement of the move is likely to have spread.
 */
static bool is_prepared(const struct cluster *cluster, const struct proposal *proposal,
			const struct partition_entry *entry)
{
	return cluster_has_lease(cluster) && cluster_sees_majority(cluster) &&
	       cluster_has_reached_voters(cluster, proposal->asked_ms) &&
	       partition_entry_compare(entry, &proposal->expected) == 0;
}

void ownership_follow(struct replica_manager *manager, struct replica *replica)
{
	const struct cluster *cluster = manager->options.cluster;
	const struct partition_entry *entry = cluster_entry(cluster, replica->partition);
	struct proposal *proposal = &replica->proposal;

	if (replica_is_decided(replica) || replica_proposal_is(replica, PROPOSAL_LOST))
		return;
	if (partition_entry_compare(entry, &proposal->expected) > 0)
		follow_entry(manager, replica, entry);
	else if (proposal->is_held)
		proposal->state =
			is_prepared(cluster, proposal, entry) ? PROPOSAL_PREPARED : PROPOSAL_OPEN;
}

/* ---- commands ---- */

/* A migration target that has not got the owner's word, or either end of a move after the other one
 * has won, has to wait until the other has expired.
 */
static enum table_verb choose_verb(const struct replica_manager *manager,
				   const struct replica *replica)
{
	if (!replica->proposal.is_take)
		return TABLE_SET_BACKUPS;
	if (partition_entry_names(&replica->proposal.expected, &manager->self))
		return TABLE_TAKE_COPY;
	return single_is_given(replica) ? TABLE_TAKE_GIVEN : TABLE_TAKE_VACANT;
}

void ownership_run(struct replica_manager *manager, struct replica *replica)
{
	struct proposal *proposal = &replica->proposal;

	if (!replica_proposal_is(replica, PROPOSAL_OPEN) ||
	    !manager_is_due(manager, &proposal->send_at_ms, REPEAT_MS))
		return;
	if (proposal->is_held) {
		/* Only a migration target that still follows its owner has a use for the answer. */
		if (replica_is(replica, MANAGER_FOLLOWING))
			cluster_ask_voters(manager->options.cluster);
		return;
	}
	/* A running node gets a new generation if it outbids an earlier process. The table then refuses claims of its former instance. */
	if (proposal->is_take)
		proposal->next.owner = manager->self;
	proposal->may_be_decided = true;
	cluster_propose(manager->options.cluster,
			&(struct table_command){ .verb = choose_verb(manager, replica),
						 .partition = replica->partition,
						 .epoch = proposal->expected.epoch,
						 .change = proposal->expected.change,
						 .next = proposal->next });
}

/* ---- what follows from a decision ---- */

/* The table names an owner before it serves. The other end of a move keeps its items until then, and backups watch it more closely. */
bool ownership_announce(struct replica_manager *manager, struct replica *replica)
{
	if (cluster_entry(manager->options.cluster, replica->partition)->epoch !=
	    replica->entry.epoch)
		return false;
	if (held_has_move_target(&replica->held))
		owner_tell_serving(manager, replica, replica->held.peer.instance.id);
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		if (replica->entry.backups[i].id != 0)
			owner_tell_serving(manager, replica, replica->entry.backups[i].id);
	}
	return true;
}
