/* SPDX-License-Identifier: BSD-3-Clause */
/* The one way by which a replica manager changes who owns a partition and who backs it up.
 *
 * A role proposes the next entry, names the entry that it expects to be the newest, and waits for
 * the outcome. The table decides. A partition has one proposal at a time, and a change of its role
 * ends that, unless the new role goes on with it.
 */
#ifndef CONTROLPLANE_MIGRATION_COPIES_OWNERSHIP_H
#define CONTROLPLANE_MIGRATION_COPIES_OWNERSHIP_H

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/partition_entry.h"

struct replica_manager;
struct replica;

enum proposal_state {
	PROPOSAL_NONE,
	PROPOSAL_OPEN,
	PROPOSAL_PREPARED, /* see ownership_prepare() */
	PROPOSAL_DECIDED,
	PROPOSAL_LOST, /* there is a newer entry, which this node may not build on */
};

/* Only ownership.c writes its members. */
struct proposal {
	enum proposal_state state;
	bool is_take;        /* it makes this node the owner in a new epoch */
	bool is_held;        /* see ownership_prepare() */
	bool may_be_decided; /* until then it can be withdrawn without a trace in any entry */
	struct partition_entry next; /* its epoch may rise until the decision */
	/* The entry that it builds on. A newer one that names this node takes the place of the one that was expected first. */
	struct partition_entry expected;
	struct partition_entry rival; /* the newest entry that has stood in its way */
	uint64_t asked_ms;            /* when it was last changed */
	uint64_t send_at_ms;
};

/* --- Proposals --- */

/* Proposes this node as the owner, without backups. */
void ownership_take(struct replica_manager *manager, struct replica *replica,
		    const struct partition_entry *expected);
/* The same in two parts. A proposal that is prepared binds nobody, and can be decided right after ownership_go_on(). */
void ownership_prepare(struct replica_manager *manager, struct replica *replica,
		       const struct partition_entry *expected);
void ownership_go_on(struct replica_manager *manager, struct replica *replica);
/* Takes the place of a claim if the replica's entry has this node as the owner already. */
void ownership_adopt(struct replica *replica);
/* Proposes these backups, for the partition that this node owns or is taking. Nothing happens if the last proposal or entry has them. */
void ownership_set_backups(struct replica_manager *manager, struct replica *replica,
			   const struct node_instance backups[BACKUP_COUNT_MAX]);
void ownership_withdraw(struct replica *replica);

/* The partition's role has just changed. */
void ownership_follow_role(struct replica *replica);

/* Before a role takes its steps: finds the outcome of the proposal. */
void ownership_follow(struct replica_manager *manager, struct replica *replica);

/* After them: sends the proposal, when that is due. */
void ownership_run(struct replica_manager *manager, struct replica *replica);

/* --- What follows from a decision --- */

/* This node is ready to serve by its decided entry. False: it must not, because there is a later one already. */
bool ownership_announce(struct replica_manager *manager, struct replica *replica);

#endif
