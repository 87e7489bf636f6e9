/* SPDX-License-Identifier: BSD-3-Clause */
/* What a replica manager is made of: for this folder and ../move/. Others take manager.h. */
#ifndef CONTROLPLANE_MIGRATION_COPIES_MANAGER_STATE_H
#define CONTROLPLANE_MIGRATION_COPIES_MANAGER_STATE_H

#include <assert.h>
#include <inttypes.h>
#include <rte_common.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/backup_choice.h"
#include "controlplane/migration/copies/held_copy.h"
#include "controlplane/migration/copies/manager.h"
#include "controlplane/migration/copies/manager_agenda.h"
#include "controlplane/migration/copies/ownership.h"
#include "controlplane/migration/copies/refill.h"
#include "controlplane/migration/copies/spare_copy.h"
#include "controlplane/migration/copies/spare_room.h"
#include "controlplane/migration/move/move_hooks.h"
#include "controlplane/migration/sync/full_sync.h"
#include "controlplane/util/state_machine.h"
#include "dataplane/dataplane.h"
#include "dataplane/dataplane_copies.h"

/* Between two times that the same note is sent. */
#define MANAGER_REPEAT_MS 100u
/* Between two attempts to hand over. */
#define MANAGER_HAND_OVER_PAUSE_MS 1000u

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
	enum sync_way way;
	struct manager_peer peer;
	uint64_t number;
	uint64_t since_ms; /* of the state */
	uint64_t heard_ms; /* its last acknowledgement, or its beginning */
	uint64_t tell_at_ms;
	uint64_t search_at_ms;
	bool is_named; /* by an entry that a majority has accepted, or may yet accept */
	bool is_given_up;
	bool is_silent; /* for a lease; a named one may then be replaced: see is_overdue() */
	bool is_for_move;
	uint32_t rescans;   /* for writes that found no room in the stream */
	uint64_t ask_at_ms; /* the worker, whether the scan was the last one */
	/* No stream leads to this migration target, so writes wait during the full sync. */
	bool is_cold;
};

/* OWNING and PROMOTING. */
struct owner_side {
	struct sent_copy copies[COPY_SLOTS];
	uint32_t failures; /* in a row */
	uint64_t invite_at_ms;
	uint64_t hand_over_at_ms;
	bool is_renewing;          /* its drain is for a new epoch, and not for a new owner */
	bool was_overrun;          /* Its last failed copy could not keep up with the writes. */
	uint64_t candidates_stamp; /* the replica manager's, when the failures were counted */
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
	struct state_machine machine; /* enum manager_role */
	uint64_t since_ms;            /* of the role */
	struct partition_entry entry; /* the newest that this node may build on; epoch 0 = none */

	bool has_command;
	uint64_t command_ms;
	struct partition_command command;

	struct proposal proposal;

	bool is_parking; /* requests wait here for the next owner */
	bool may_be_stale; /* a cache's items may be outdated, and are deleted before this node serves again */

	struct spare_copy spare;
	/* The replica manager's sum has these bytes of that copy. */
	uint64_t spare_bytes;
	/* Room was last made for the copy with this number, after it had run out of memory. */
	uint64_t starved_copy;
	/* Since this node was told to stop, this member was the last to lack room for a copy. */
	uint64_t full_target;
	struct sync_progress progress;
	struct move *move; /* Only ../move/ knows what it has. */
	struct owner_side owner;
	struct held_copy held;
	struct vacancy_side vacancy;
};

/* A member's last answer to a poll. */
struct poll_answer {
	enum copy_note_kind kind; /* 0 = none yet */
	uint64_t asked_ms;
};

/* This node tries to reach one instance, for itself or for others. */
struct manager_probe {
	struct manager_probe *next;
	struct node_instance instance;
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

/* This node has closed its streams from an instance of a member. */
struct closed_streams {
	uint64_t generation;
	/* By then that instance has ended them, unless this node closes another copy. */
	uint64_t until_ms;
};

/* What is to be sent to one member at the end of the run. */
struct manager_letter {
	uint64_t to;
	struct note_packet packet;
};

struct replica_manager {
	struct manager_options options;
	const struct gossip *gossip; /* these two are the cluster's */
	const struct membership *members;
	struct manager_counters counters;
	struct failover_log failovers;
	struct replica *replica; /* by partition; NULL until there is work */
	struct move *moves;      /* The replicas point into it. */
	bool has_streams;        /* the workers are ready for full syncs, ... */
	bool has_backups;        /* ... and for replies that wait */

	uint64_t now_ms;
	uint64_t ran_ms;
	uint64_t paused_until_ms; /* no run begins before */
	uint64_t awake_ms;        /* since then this thread has not stood still */
	uint64_t asleep_ms;       /* It had stood still since then, or its clock has jumped. */
	uint64_t wait_us;         /* from the last run to the next */
	bool are_routes_old;
	bool is_handing_over;
	uint32_t sending_count;  /* partitions with a new copy */
	uint32_t scanning_count; /* those among them whose scan has not ended */
	uint32_t role_count;     /* partitions that are not MANAGER_IDLE */
	uint64_t deposals;
	/* No missing copy is begun before this time, while the table names the crashed member. */
	uint64_t repair_at_ms;
	uint64_t crashed_id;
	struct refill refill;
	struct spare_room spare;
	/* The room for writes is judged again at this time. */
	uint64_t room_at_ms;
	/* An old copy last arose, began to catch up, or was in no write's way at this time. */
	uint64_t old_copies_ms;
	/* This node last had copies without being able at this time. */
	uint64_t unable_ms;
	/* The last invitation that this node has taken. */
	uint64_t invited_ms;
	uint32_t invited_partition;
	struct room_need invited_need;

	/* The members, as of this run. */
	struct node_instance self;
	uint32_t backups_wanted;
	bool is_able;                   /* this node serves, and sees a majority */
	struct failover_times shortest; /* No member has shorter times. */
	uint64_t candidates_stamp;
	uint32_t candidate_count;
	struct backup_candidate candidates[NODE_COUNT_MAX];

	struct manager_probe *probes; /* a list */
	uint64_t fit_at_ms;           /* this node wins no poll before: it was broken itself */

	struct closed_streams closed[NODE_COUNT_MAX]; /* by member */
	/* Until then this node holds polls back, because there have been many at once. */
	uint64_t crowded_until_ms;

	uint32_t letter_count;
	uint32_t letter_max;
	struct manager_letter *letters;

	struct manager_agenda agenda;
};

static inline bool replica_is(const struct replica *replica, enum manager_role role)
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
	return replica_is(replica, MANAGER_OWNING) || replica_is(replica, MANAGER_PROMOTING);
}

/* Whether this node has proposed itself as the owner, and does not serve yet. */
static inline bool replica_is_taking_over(const struct replica *replica)
{
	if (replica_is(replica, MANAGER_FOLLOWING))
		return held_by_backup(&replica->held) &&
		       !replica_proposal_is(replica, PROPOSAL_NONE);
	return replica_is(replica, MANAGER_CLAIMING) || replica_is(replica, MANAGER_PROMOTING);
}

static inline bool replica_is_mine(const struct replica_manager *manager,
				   const struct replica *replica)
{
	return cluster_table_owner(cluster_owners(manager->options.cluster), replica->partition) ==
	       manager->self.id;
}

/* Whether this node is a migration target, or has handed over to one. */
static inline bool replica_has_move_target(const struct replica *replica)
{
	return held_has_move_target(&replica->held) &&
	       replica->machine.state >= MANAGER_FOLLOWING &&
	       replica->machine.state <= MANAGER_PROMOTING;
}

/* This node begins to hold another copy of the partition, and forgets all about the former one. */
static inline void replica_hold(struct replica *replica, enum held_state state)
{
	held_begin(&replica->held, state);
	hand_over_reset(replica);
}

static inline struct failover_times manager_times_of(const struct replica_manager *manager,
						     const struct node_instance *instance)
{
	const struct cluster_table *table = cluster_table_of(manager->options.cluster);

	return table ? failover_times_of(table, instance) : failover_times(FAILOVER_MS_MAX);
}

/* --- manager.c --- */

/* Makes the state of all partitions, which a node needs only once it has work. False: no memory. */
bool manager_make_roles(struct replica_manager *manager);
void manager_move(struct replica_manager *manager, struct replica *replica, enum manager_role role);
/* The partition's next command; the caller fills in the rest. */
struct partition_command *manager_command(struct replica_manager *manager, struct replica *replica,
					  enum partition_command_kind kind);
/* Readies the workers for copies of that kind. False: no memory. */
bool manager_prepare(struct replica_manager *manager, enum copy_kind kind);
/* Somebody has claimed a partition without backups while this node was cut off. */
void replica_log_ownership_lost(struct replica_manager *manager, const struct replica *replica);
/* The next run comes at once, and gives the partition a step. */
void manager_wake(struct replica_manager *manager, uint32_t partition);
/* Whether '*at_ms' has come; then it is set 'interval_ms' ahead. */
bool manager_is_due(const struct replica_manager *manager, uint64_t *at_ms, uint32_t interval_ms);

/* --- manager_view.c --- */

/* Returns a view that has only the partition and the progress of its last full sync. */
struct migration_view replica_view_progress(const struct replica *replica);

/* --- manager_members.c --- */

void manager_look_at_members(struct replica_manager *manager);
/* The member that is in that instance and has not left; NULL: there is none. */
const struct member *manager_find(const struct replica_manager *manager,
				  const struct node_instance *instance);
/* The present process of member 'id'; all 0 when it is not known. */
struct manager_peer manager_peer_of(const struct replica_manager *manager, uint64_t id);
/* Whether that process is certain to answer no client any more. */
bool manager_has_ended(const struct replica_manager *manager, const struct manager_peer *peer);

/* This node has closed a copy from that instance, and with it the streams that its other copies
 * share.
 */
void manager_note_closed(struct replica_manager *manager, const struct node_instance *instance);
/* Whether that instance may still send on such a stream. A new copy from it would join the stream,
 * and would never be answered.
 */
bool manager_has_closed(const struct replica_manager *manager,
			const struct node_instance *instance);

uint32_t manager_index_of(const struct replica_manager *manager, const struct member *member);

/* --- manager_poll.c --- */

/* Whether a majority of the members does not reach the instance, or it is no member any more. They
 * are asked while this is called in each run, and the instance is troubled or has been quiet since
 * 'quiet_ms' for too long.
 */
bool manager_is_lost(struct replica_manager *manager, const struct node_instance *instance,
		     uint64_t quiet_ms);
/* Whether this node has been fit for so long that it may go on without another one. */
bool manager_is_fit(const struct replica_manager *manager);
enum peer_reach manager_data_reach(const struct replica_manager *manager,
				   const struct manager_peer *peer);
/* Whether the member is neither troubled nor silent on the data network: only then it gets new copies. Accepts NULL. */
bool manager_may_reach(const struct replica_manager *manager, const struct member *member);
void manager_run_probes(struct replica_manager *manager);
void manager_free_probes(struct replica_manager *manager);
void manager_hear_poll(struct replica_manager *manager, uint64_t from,
		       const struct copy_note *note);

/* --- manager_post.c --- */

void manager_tell(struct replica_manager *manager, uint64_t to, const struct copy_note *note);
/* A note that has nothing but its copy's number. */
void manager_say(struct replica_manager *manager, uint64_t to, enum copy_note_kind kind,
		 const struct replica *replica, uint64_t number);
void manager_send_all(struct replica_manager *manager);

/* --- manager_sending.c: each copy of an owner --- */

/* Invites the peer. NULL: all slots are taken. */
struct sent_copy *sending_begin(struct replica_manager *manager, struct replica *replica,
				struct manager_peer peer);
/* NULL: none goes to that member. */
struct sent_copy *sending_find(struct replica *replica, uint64_t id);
void sending_fail(struct replica_manager *manager, struct replica *replica, struct sent_copy *copy,
		  enum migration_reason reason, const char *text);
/* Updates 'full_target' after a copy or a move to the member 'target' has failed. */
void sending_note_failure(const struct replica_manager *manager, struct replica *replica,
			  uint64_t target, enum migration_reason reason);
/* The one that no entry names yet; NULL: there is none. */
const struct sent_copy *sending_find_new(const struct replica *replica);
struct copy_status sending_status(const struct replica_manager *manager,
				  const struct replica *replica, const struct sent_copy *copy);
/* Repeats its invitation, and notices when it fails. */
void sending_watch(struct replica_manager *manager, struct replica *replica,
		   struct sent_copy *copy);
/* Gives the worker the copy's next command, if there is one. */
bool sending_command(struct replica_manager *manager, struct replica *replica,
		     struct sent_copy *copy);
void sending_done(struct replica_manager *manager, struct replica *replica);
void sending_hear(struct replica_manager *manager, struct replica *replica, uint64_t from,
		  const struct copy_note *note);

/* --- manager_placing.c: which copies an owner wants --- */

/* The backups that the next entry should name. */
void placing_select(struct replica_manager *manager, struct replica *replica,
		    struct node_instance backups[BACKUP_COUNT_MAX]);
/* Returns how many more new replicas this node may begin to send now. */
uint32_t placing_room(const struct replica_manager *manager);
/* Begins a copy, if one is missing or in the wrong place. */
void placing_invite(struct replica_manager *manager, struct replica *replica);

/* --- The roles: a step while no command is under way, the end of a command, and a note --- */

void owner_begin(struct replica_manager *manager, struct replica *replica);
/* The claim is won. */
void owner_promote(struct replica_manager *manager, struct replica *replica);
void owner_step(struct replica_manager *manager, struct replica *replica);
void owner_done(struct replica_manager *manager, struct replica *replica);
void owner_hear_holder(struct replica_manager *manager, struct replica *replica, uint64_t from,
		       const struct copy_note *note);
void owner_tell_serving(struct replica_manager *manager, struct replica *replica, uint64_t to);
/* Parks the partition's requests. False: no memory. */
bool owner_park(struct replica_manager *manager, struct replica *replica,
		enum partition_access access);
/* It serves no more, and keeps its items as a copy. 'successor' may be NULL. */
void owner_step_down(struct replica_manager *manager, struct replica *replica,
		     const struct sent_copy *successor);

void backup_take_offer(struct replica_manager *manager, struct replica *replica);
void backup_drop(struct replica_manager *manager, struct replica *replica);
void backup_begin_claiming(struct replica_manager *manager, struct replica *replica);
void backup_claim(struct replica_manager *manager, struct replica *replica);
void backup_step(struct replica_manager *manager, struct replica *replica);
void backup_done(struct replica_manager *manager, struct replica *replica);
void backup_hear(struct replica_manager *manager, struct replica *replica, uint64_t from,
		 const struct copy_note *note);

void vacancy_step(struct replica_manager *manager, struct replica *replica);
void vacancy_hear(struct replica_manager *manager, struct replica *replica, uint64_t from,
		  const struct copy_note *note);

#endif
