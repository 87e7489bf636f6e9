/* SPDX-License-Identifier: BSD-3-Clause */
/* The one way by which a keeper changes who owns a partition and who backs it up.
 *
 * A role proposes the next entry, names the entry that it expects to be the newest, and waits for the outcome. It knows nothing of votes.
 * A partition has one proposal at a time, and a change of its role ends that, unless the new role goes on with it.
 */
#ifndef CONTROLPLANE_COPIES_OWNERSHIP_H
#define CONTROLPLANE_COPIES_OWNERSHIP_H

#include "controlplane/cluster/ballot.h"
#include "controlplane/cluster/cluster_copies.h"

struct keeper;
struct kept;

enum proposal_state {
	PROPOSAL_NONE,
	PROPOSAL_OPEN,
	PROPOSAL_PREPARED, /* see ownership_prepare() */
	PROPOSAL_DECIDED,
	PROPOSAL_LOST, /* a majority knows a newer entry, which does not name this node */
};

/* Only ownership.c writes its members. */
struct proposal {
	bool exists;
	struct ballot ballot;
};

static inline enum proposal_state proposal_state(const struct proposal *proposal)
{
	if (!proposal->exists)
		return PROPOSAL_NONE;
	if (proposal->ballot.state == BALLOT_DECIDED)
		return PROPOSAL_DECIDED;
	if (proposal->ballot.state == BALLOT_LOST)
		return PROPOSAL_LOST;
	return proposal->ballot.is_promised ? PROPOSAL_PREPARED : PROPOSAL_OPEN;
}

/* Whether members may have accepted it. Until then it can be withdrawn without a trace in any entry. */
static inline bool proposal_may_be_decided(const struct proposal *proposal)
{
	return proposal->ballot.state != BALLOT_PROMISE;
}

/* The entry that is proposed. Its epoch may rise until the decision. */
static inline const struct partition_entry *proposal_next(const struct proposal *proposal)
{
	return &proposal->ballot.entry;
}

/* The entry that it builds on. A newer one that names this node takes the place of the one that was expected first. */
static inline const struct partition_entry *proposal_expected(const struct proposal *proposal)
{
	return &proposal->ballot.known;
}

/* The newest entry that any member has answered with. */
static inline const struct partition_entry *proposal_rival(const struct proposal *proposal)
{
	return &proposal->ballot.rival;
}

/* When the members were first asked the present question. */
static inline uint64_t proposal_asked_ms(const struct proposal *proposal)
{
	return proposal->ballot.asked_ms;
}

/* --- Entries --- */

/* The newest entry that this node knows, and the newest that names it. Neither need be decided. */
const struct partition_entry *ownership_newest(const struct keeper *keeper, uint32_t partition);
const struct partition_entry *ownership_newest_own(const struct keeper *keeper, uint32_t partition);

/* --- Proposals --- */

/* Proposes this node as the owner, without backups. */
void ownership_take(struct keeper *keeper, struct kept *kept,
		    const struct partition_entry *expected);
/* The same in two parts. A proposal that is prepared binds nobody, and is decided in one round trip after ownership_go_on(). */
void ownership_prepare(struct keeper *keeper, struct kept *kept,
		       const struct partition_entry *expected);
void ownership_go_on(struct keeper *keeper, struct kept *kept);
/* Proposes these backups, for the partition that this node owns or is taking. Nothing happens if the last proposal or entry has them. */
void ownership_set_backups(struct keeper *keeper, struct kept *kept,
			   const struct node_life backups[BACKUP_COUNT_MAX]);
/* Whether the proposal waits for nothing but its backup number 'i', which is lost, or is new and does not agree. */
bool ownership_misses_backup(struct keeper *keeper, const struct kept *kept, uint32_t i);
/* An owner's decided entry is proposed again in a later epoch, if members have refused it because of a claim that failed. */
void ownership_renew(struct keeper *keeper, struct kept *kept);
void ownership_withdraw(struct kept *kept);
/* The partition's role has just changed. */
void ownership_follow_role(struct kept *kept);

/* Asks the members who have not answered, when that is due. */
void ownership_run(struct keeper *keeper, struct kept *kept);
void ownership_hear(struct keeper *keeper, uint64_t from, const struct vote_packet *packet);

/* --- The map --- */

/* Puts this node's decided entry into the map, and tells the members. */
void ownership_announce(struct keeper *keeper, const struct kept *kept);
/* Puts the owner that another node has told of into the map. */
void ownership_learn(struct keeper *keeper, struct kept *kept);
/* Gives the partition of a decided proposal without data its owner. False: members may still offer a snapshot of it. */
bool ownership_fill_vacancy(struct keeper *keeper, const struct kept *kept);

#endif
