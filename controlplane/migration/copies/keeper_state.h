/* SPDX-License-Identifier: BSD-3-Clause */
/* What a keeper is made of: for keeper.c and keeper_*.c. Others take keeper.h. */
#ifndef CONTROLPLANE_MIGRATION_COPIES_KEEPER_STATE_H
#define CONTROLPLANE_MIGRATION_COPIES_KEEPER_STATE_H

#include <assert.h>
#include <inttypes.h>
#include <rte_common.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/backup_choice.h"
#include "controlplane/migration/copies/held_copy.h"
#include "controlplane/migration/copies/keeper.h"
#include "controlplane/migration/copies/keeper_agenda.h"
#include "controlplane/migration/copies/old_copy.h"
#include "controlplane/migration/copies/ownership.h"
#include "controlplane/migration/copies/refill.h"
#include "controlplane/migration/sync/full_sync.h"
#include "controlplane/util/state_machine.h"
#include "dataplane/dataplane.h"
#include "dataplane/dataplane_copies.h"

/* Between two times that the same note is sent. */
#define KEEPER_REPEAT_MS 100u

enum sent_state {
	SENT_NONE,
	SENT_INVITED,
	SENT_READY,
	SENT_SYNCING,
	SENT_CHECKING, /* until the other node has found its copy equal */
	SENT_NEEDED,   /* replies wait for it, and it has all that was answered before */
};

/* How far the last full sync of a partition has come. */
struct sync_progress {
	uint64_t items_expected;
	uint64_t bytes_expected;
	uint64_t items;
	uint64_t bytes;
	uint64_t deltas;
};

/* A copy that this node sends. */
struct sent_copy {
	enum sent_state state;
	enum copy_kind kind;
	struct keeper_peer peer;
	uint64_t number;
	uint64_t since_ms; /* of the state */
	uint64_t heard_ms; /* its last acknowledgement, or its beginning */
	uint64_t tell_at_ms;
	uint64_t search_at_ms;
	bool is_named; /* by an entry that a majority has accepted, or may yet accept */
	bool is_given_up;
	bool is_silent; /* for a lease; a named one may then be replaced: see is_overdue() */
	bool is_for_move;
	uint32_t rescans;   /* for writes that found no room in the lane */
	uint64_t ask_at_ms; /* the worker, whether the scan was the last one */
	/* Of an heir: */
	bool is_cold;         /* no lane leads to it, so writes wait during the full sync */
	uint64_t promised_ms; /* when it said that it has the promises of a majority; 0 = not yet */
};

/* The move that is asked of this node: from WANT until the partition has its next owner, or stays. */
struct giving_side {
	uint64_t target; /* 0 = there is none */
	uint64_t job;
	uint64_t heard_ms; /* its last WANT */
	uint32_t attempt;
	enum migration_reason obstacle; /* of the last attempt */
	uint64_t refused_job;           /* the last one that was cancelled */
};

/* The move that this node asks for. */
struct taking_side {
	uint64_t job; /* 0 = there is none */
	uint32_t attempt;
	enum migration_reason obstacle;
	uint64_t tell_at_ms;
	uint64_t served_ms; /* when the owner last said that it is at work */
};

/* OWNING and PROMOTING. */
struct owner_side {
	struct sent_copy copies[COPY_SLOTS];
	uint32_t failures; /* in a row */
	uint64_t invite_at_ms;
	uint64_t hand_over_at_ms;
	bool is_renewing;          /* its drain is for a new epoch, and not for a new owner */
	uint64_t candidates_stamp; /* the keeper's, when the failures were counted */
};

/* An idle partition asks the processes of its entry whether they have a copy, before it is recovered. */
struct vacancy_side {
	struct partition_entry entry; /* the newest that is known */
	uint64_t search;
	bool has_nothing[1 + BACKUP_COUNT_MAX]; /* its owner and its backups have said so */
	uint64_t ask_at_ms;
};

/* One partition. It has at most one command and one proposal at a time. */
struct replica {
	uint32_t partition;
	struct state_machine machine; /* enum keeper_role */
	uint64_t since_ms;            /* of the role */
	struct partition_entry entry; /* the newest that this node may build on; epoch 0 = none */

	bool has_command;
	uint64_t command_ms;
	struct partition_command command;

	struct proposal proposal;

	bool is_parking; /* requests wait here for the next owner */
	bool is_doubted; /* a cache's items may be outdated, and are deleted before this node serves again */

	/* The items here are those of a copy that was left out: see old_copy.h. */
	bool has_old_copy;
	struct shelved_copy shelved;
	struct sync_progress progress;
	struct giving_side giving;
	struct taking_side taking;
	struct owner_side owner;
	struct held_copy held;
	struct vacancy_side vacancy;
};

/* A member's last answer to a poll. */
struct poll_answer {
	enum copy_note_kind kind; /* 0 = none yet */
	uint64_t asked_ms;
};

/* This node tries to reach one life, for itself or for others. */
struct keeper_probe {
	struct keeper_probe *next;
	struct node_life life;
	uint64_t wanted_ms;
	uint64_t heard_ms;     /* on the bus, or when the probe began */
	uint64_t bus_back_ms;  /* since then it answers there without a pause, */
	uint64_t data_back_ms; /* and on the data network */
	uint64_t ask_at_ms;
	uint64_t linked_ms; /* Until then it was not silent on the data network. */
	bool says_unfit;    /* of itself */

	/* The poll, while this node has a doubt of its own. */
	uint64_t doubted_ms;
	bool is_lost;
	struct poll_answer answers[NODE_COUNT_MAX]; /* by member */
};

/* This node has closed its lanes from a life of a member. */
struct closed_lanes {
	uint64_t generation;
	/* By then that life has ended them, unless this node closes another copy. */
	uint64_t until_ms;
};

/* What is to be sent to one member at the end of the run. */
struct keeper_letter {
	uint64_t to;
	struct note_packet packet;
};

struct keeper {
	struct keeper_options options;
	const struct gossip *gossip; /* these two are the cluster's */
	const struct membership *members;
	struct keeper_counters counters;
	struct failover_log failovers;
	struct replica *replica; /* by partition; NULL until there is work */
	bool has_lanes;          /* the workers are ready for full syncs, ... */
	bool has_backups;        /* ... and for replies that wait */

	uint64_t now_ms;
	uint64_t ran_ms;
	uint64_t paused_until_ms; /* no run begins before */
	uint64_t awake_ms;        /* since then this thread has not stood still */
	uint64_t asleep_ms;       /* It had stood still since then, or its clock has jumped. */
	uint64_t wait_us;         /* from the last run to the next */
	bool are_routes_old;
	bool is_handing_over;
	uint32_t sending_count;
	uint32_t role_count; /* partitions that are not KEEPER_IDLE */
	uint64_t deposals;
	uint64_t repair_at_ms; /* No missing copy is begun before. */
	struct refill refill;
	/* Until then a shelved copy is expected to give its memory back. */
	uint64_t room_due_ms;
	/* The last invitation that this node has taken. */
	uint32_t invited_partition;
	struct room_need invited_need;

	/* The members, as of this run. */
	struct node_life self;
	uint32_t backups_wanted;
	bool is_able;                   /* this node serves, and sees a majority */
	struct failover_times shortest; /* No member has shorter times. */
	uint64_t candidates_stamp;
	uint32_t candidate_count;
	struct backup_candidate candidates[NODE_COUNT_MAX];

	struct keeper_probe *probes; /* a list */
	uint64_t fit_at_ms;          /* this node wins no poll before: it was broken itself */

	struct closed_lanes closed[NODE_COUNT_MAX]; /* by member */
	/* Until then this node holds polls back, because there have been many at once. */
	uint64_t crowded_until_ms;

	uint32_t letter_count;
	uint32_t letter_max;
	struct keeper_letter *letters;

	struct keeper_agenda agenda;
};

static inline bool replica_is(const struct replica *replica, enum keeper_role role)
{
	return replica->machine.state == role;
}

static inline bool replica_proposal_is(const struct replica *replica, enum proposal_state state)
{
	return replica->proposal.state == state;
}

static inline bool replica_is_decided(const struct replica *replica)
{
	return replica_proposal_is(replica, PROPOSAL_NONE) ||
	       replica_proposal_is(replica, PROPOSAL_DECIDED);
}

static inline bool replica_is_owner(const struct replica *replica)
{
	return replica_is(replica, KEEPER_OWNING) || replica_is(replica, KEEPER_PROMOTING);
}

static inline bool replica_is_mine(const struct keeper *keeper, const struct replica *replica)
{
	return cluster_table_owner(cluster_owners(keeper->options.cluster), replica->partition) ==
	       keeper->self.id;
}

/* Whether this node is an heir, or has handed over to one. */
static inline bool replica_has_heir(const struct replica *replica)
{
	return held_has_heir(&replica->held) && replica->machine.state >= KEEPER_FOLLOWING &&
	       replica->machine.state <= KEEPER_PROMOTING;
}

static inline struct failover_times keeper_times_of(const struct keeper *keeper,
						    const struct node_life *life)
{
	const struct cluster_table *table = cluster_table_of(keeper->options.cluster);

	return table ? failover_times_of(table, life) : failover_times(FAILOVER_MS_MAX);
}

/* --- keeper.c --- */

void keeper_move(struct keeper *keeper, struct replica *replica, enum keeper_role role);
/* The partition's next command; the caller fills in the rest. */
struct partition_command *keeper_command(struct keeper *keeper, struct replica *replica,
					 enum partition_command_kind kind);
/* Readies the workers for copies of that kind. False: no memory. */
bool keeper_prepare(struct keeper *keeper, enum copy_kind kind);
/* Somebody has claimed a partition without backups while this node was cut off. */
void replica_log_ownership_lost(struct keeper *keeper, const struct replica *replica);
/* The next run comes at once, and gives the partition a step. */
void keeper_wake(struct keeper *keeper, uint32_t partition);
/* Whether '*at_ms' has come; then it is set 'interval_ms' ahead. */
bool keeper_is_due(const struct keeper *keeper, uint64_t *at_ms, uint32_t interval_ms);

/* --- keeper_members.c --- */

void keeper_look_at_members(struct keeper *keeper);
/* The member that is in that life and has not left; NULL: there is none. */
const struct member *keeper_find(const struct keeper *keeper, const struct node_life *life);
/* The present process of member 'id'; all 0 when it is not known. */
struct keeper_peer keeper_peer_of(const struct keeper *keeper, uint64_t id);
/* Whether that process is certain to answer no client any more. */
bool keeper_has_ended(const struct keeper *keeper, const struct keeper_peer *peer);

/* This node has closed a copy from that life, and with it the lanes that its other copies share. */
void keeper_note_closed(struct keeper *keeper, const struct node_life *life);
/* Whether that life may still send on such a lane. A new copy from it would join the lane, and would never be answered. */
bool keeper_has_closed(const struct keeper *keeper, const struct node_life *life);

uint32_t keeper_index_of(const struct keeper *keeper, const struct member *member);

/* --- keeper_poll.c --- */

/* Whether a majority of the members does not reach the life, or it is no member any more. They are asked while this is called in each run, and the life
 * is troubled or has been quiet since 'quiet_ms' for too long.
 */
bool keeper_is_lost(struct keeper *keeper, const struct node_life *life, uint64_t quiet_ms);
enum peer_reach keeper_data_reach(const struct keeper *keeper, const struct keeper_peer *peer);
/* Whether the member is neither troubled nor silent on the data network: only then it gets new copies. Accepts NULL. */
bool keeper_may_reach(const struct keeper *keeper, const struct member *member);
void keeper_run_probes(struct keeper *keeper);
void keeper_free_probes(struct keeper *keeper);
void keeper_hear_poll(struct keeper *keeper, uint64_t from, const struct copy_note *note);

/* --- keeper_post.c --- */

void keeper_tell(struct keeper *keeper, uint64_t to, const struct copy_note *note);
/* A note that has nothing but its copy's number. */
void keeper_say(struct keeper *keeper, uint64_t to, enum copy_note_kind kind,
		const struct replica *replica, uint64_t number);
void keeper_send_all(struct keeper *keeper);

/* --- keeper_sending.c: each copy of an owner --- */

/* Invites the peer. NULL: all slots are taken. */
struct sent_copy *sending_begin(struct keeper *keeper, struct replica *replica,
				struct keeper_peer peer);
/* NULL: none goes to that member. */
struct sent_copy *sending_find(struct replica *replica, uint64_t id);
void sending_fail(struct keeper *keeper, struct replica *replica, struct sent_copy *copy,
		  enum migration_reason reason, const char *text);
/* The one that no entry names yet; NULL: there is none. */
const struct sent_copy *sending_find_new(const struct replica *replica);
struct copy_status sending_status(const struct keeper *keeper, const struct replica *replica,
				  const struct sent_copy *copy);
/* Repeats its invitation, and notices when it fails. */
void sending_watch(struct keeper *keeper, struct replica *replica, struct sent_copy *copy);
/* Gives the worker the copy's next command, if there is one. */
bool sending_command(struct keeper *keeper, struct replica *replica, struct sent_copy *copy);
void sending_done(struct keeper *keeper, struct replica *replica);
void sending_hear(struct keeper *keeper, struct replica *replica, uint64_t from,
		  const struct copy_note *note);

/* --- keeper_placing.c: which copies an owner wants --- */

/* The backups that the next entry should name. */
void placing_select(struct keeper *keeper, struct replica *replica,
		    struct node_life backups[BACKUP_COUNT_MAX]);
/* Begins a copy, if one is missing or in the wrong place. */
void placing_invite(struct keeper *keeper, struct replica *replica);

/* --- keeper_moves.c: who wants a partition --- */

/* Asks the owner while this node wants the partition, and forgets a target that asks no more. */
void moves_step(struct keeper *keeper, struct replica *replica);
void moves_hear(struct keeper *keeper, struct replica *replica, uint64_t from,
		const struct copy_note *note);

/* --- keeper_heir.c: the hand-over without backups --- */

/* At the owner: a step for the copy, and the end of PARTITION_FREEZE. */
void heir_offer(struct keeper *keeper, struct replica *replica, struct sent_copy *copy);
void heir_hand_over(struct keeper *keeper, struct replica *replica);
/* In place of backup_step(), while replica_has_heir(). */
void heir_step(struct keeper *keeper, struct replica *replica);
/* Whether the table has given the partition to the other end of the move, which has not said yet that it serves. */
bool heir_awaits_winner(const struct keeper *keeper, const struct replica *replica);

/* PARTITION_VERIFY is done. */
void heir_verified(struct keeper *keeper, struct replica *replica);
void heir_hear(struct keeper *keeper, struct replica *replica, uint64_t from,
	       const struct copy_note *note);

/* --- The roles: a step while no command is under way, the end of a command, and a note --- */

void owner_begin(struct keeper *keeper, struct replica *replica);
/* The claim is won. */
void owner_promote(struct keeper *keeper, struct replica *replica);
void owner_step(struct keeper *keeper, struct replica *replica);
void owner_done(struct keeper *keeper, struct replica *replica);
void owner_hear_holder(struct keeper *keeper, struct replica *replica, uint64_t from,
		       const struct copy_note *note);
void owner_tell_serving(struct keeper *keeper, const struct replica *replica, uint64_t to);
/* Parks the partition's requests. False: no memory. */
bool owner_park(struct keeper *keeper, struct replica *replica, enum partition_access access);
/* It serves no more, and keeps its items as a copy. 'successor' may be NULL. */
void owner_step_down(struct keeper *keeper, struct replica *replica,
		     const struct sent_copy *successor);

void backup_take_offer(struct keeper *keeper, struct replica *replica);
void backup_drop(struct keeper *keeper, struct replica *replica);
void backup_begin_claiming(struct keeper *keeper, struct replica *replica);
void backup_claim(struct keeper *keeper, struct replica *replica);
void backup_step(struct keeper *keeper, struct replica *replica);
void backup_done(struct keeper *keeper, struct replica *replica);
void backup_hear(struct keeper *keeper, struct replica *replica, uint64_t from,
		 const struct copy_note *note);

void vacancy_step(struct keeper *keeper, struct replica *replica);
void vacancy_hear(struct keeper *keeper, struct replica *replica, uint64_t from,
		  const struct copy_note *note);

#endif
