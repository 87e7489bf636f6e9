/* SPDX-License-Identifier: BSD-3-Clause */
/* The items that a node has of a partition which it does not serve: as its backup, as its migration
 * target, or as its former owner.
 */
#ifndef CONTROLPLANE_MIGRATION_COPIES_HELD_COPY_H
#define CONTROLPLANE_MIGRATION_COPIES_HELD_COPY_H

#include "controlplane/membership/node.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/membership/note_message.h"
#include "controlplane/migration/sync/migration.h"
#include "controlplane/util/state_machine.h"

/* The process at the other end of a copy. */
struct manager_peer {
	struct node_instance instance;
	struct node_address control;
	uint64_t token_in;
	uint64_t token_out;
	uint32_t ipv4;
};

/* Each of the three holders has its own states. A copy keeps its holder until another copy takes its place. */
enum held_state {
	BACKUP_WATCHING,  /* it waits for the owner to fail or to let go */
	BACKUP_SHUT_OUT,  /* the owner waits for this copy on a stream that is closed here */
	BACKUP_ABANDONED, /* it has closed its streams to the owner, and is about to claim */
	BACKUP_RELIEVING, /* the owner is sick, serves no more, and has told it to fail over */
	BACKUP_RELEASED,  /* the owner serves no more, and has told it to claim */

	HELD_BY_MOVE_TARGET, /* no entry names it; ../move/hand_over_single.c has its further states */

	FORMER_DEPOSED,      /* it stopped serving without a successor */
	FORMER_RELEASING,    /* it has let go for a backup */
	FORMER_HANDING_OVER, /* it has told a migration target to claim */

	HELD_STATE_COUNT,
};

/* A replica manager has one for each partition. It counts in the roles FOLLOWING, CLOSED, CLAIMING
 * and PROMOTING, and an offer also in IDLE.
 */
struct held_copy {
	struct state_machine machine; /* enum held_state */
	struct manager_peer peer;     /* the owner, or the node that this one has handed over to */
	uint64_t number;
	struct partition_entry first; /* the first epoch and change that may be about this copy */
	uint64_t version;             /* of the last write, once the copy is closed */
	uint64_t heard_ms; /* of the last COPY, once the copy is closed; else of its beginning */
	uint64_t claim_at_ms;
	uint64_t tell_at_ms;
	/* The items came this way. */
	enum sync_way way;
	bool is_verified;
	bool is_dismissed;
	bool has_peer_served; /* the peer is known to serve; in a move, since the hand-over */

	/* A backup has these. */
	uint64_t expecting_ms; /* since then a change of the owner is due; 0 = none is */

	struct copy_note offer; /* an INVITE or RESUME that waits for its turn; kind 0 = none */
	struct manager_peer offerer;
};

/* Forgets all about the former copy. Only replica_hold() calls it. */
void held_begin(struct held_copy *held, enum held_state state);
/* Moves to the state if the present one leads there. So a note that comes late, or is meant for another holder, changes nothing. */
void held_advance(struct held_copy *held, enum held_state state);

static inline bool held_is(const struct held_copy *held, enum held_state state)
{
	return held->machine.state == state;
}

static inline bool held_by_backup(const struct held_copy *held)
{
	return held->machine.state <= BACKUP_RELEASED;
}

/* Whether this node is one end of a move without backups. */
static inline bool held_has_move_target(const struct held_copy *held)
{
	return held_is(held, HELD_BY_MOVE_TARGET) || held_is(held, FORMER_HANDING_OVER);
}

/* Whether this node has let go of the partition for its peer. */
static inline bool held_is_releasing(const struct held_copy *held)
{
	return held->machine.state >= FORMER_RELEASING;
}

#endif
