/* SPDX-License-Identifier: BSD-3-Clause */
/* The state of one partition's move, which is private to this folder. Each part has one writer. */
#ifndef CONTROLPLANE_MIGRATION_MOVE_MOVE_STATE_H
#define CONTROLPLANE_MIGRATION_MOVE_MOVE_STATE_H

#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/migration/move/contract.h"
#include "controlplane/migration/move/move_hooks.h"

/* The move that is asked of this node. Only move_source.c writes it. */
struct move_source {
	enum migration_source_state phase;
	uint64_t target; /* It is 0 in SOURCE_DONE. */
	uint64_t job;
	uint64_t heard_ms; /* The last WANT came then. */
	uint32_t attempt;
	enum migration_reason obstacle; /* The last attempt failed for this reason. */
	bool is_taken_back;             /* A take-back has ended the attempt. */
	uint64_t cancelled_job;
	/* The target was asked to swap places in the entry with this partition_entry_number(). */
	uint64_t offered;
};

/* The move that this node asks for. Only move_target.c writes it. */
struct move_target {
	enum migration_target_state phase;
	uint64_t job; /* It is 0 in TARGET_DONE. */
	struct node_instance source;
	uint32_t attempt;
	enum migration_reason obstacle;
	uint64_t tell_at_ms;
	uint32_t told_epoch; /* The last WANT had this epoch. */
	uint64_t offered;    /* See struct move_source. */
	/* The move last had another phase or more bytes then, or the source said that it is at work. */
	uint64_t advanced_ms;
	enum migration_target_state seen_phase;
	uint64_t seen_bytes;
	/* The source had sent so much when this move last waited for its turn. */
	uint64_t bytes_ahead;
};

/* Only hand_over_swap.c writes it. */
struct hand_over_swap {
	bool is_taking_back;    /* This source claims the partition back. */
	bool is_peer_following; /* The former owner is ready to be this target's backup. */
	bool is_planned;        /* The last offer was for a goal of the plan, */
	bool is_detour;         /* and that goal had this property. */
	/* A take-back has ended this goal, and the table does not have it again yet. */
	struct partition_goal lost_goal;
	uint64_t plan_stamp; /* It is of the plan with this stamp. */
	uint64_t enter_at_ms;
};

enum single_state {
	SINGLE_RECEIVING,
	SINGLE_ASKED_TO_BID, /* The target owes the source the promises of a majority. */
	SINGLE_SHUT_OUT,     /* The source waits for the target on a stream that is closed there. */
	SINGLE_TOLD,      /* The source serves no more, and has said what the copy must contain. */
	SINGLE_VERIFYING, /* The target's worker compares the copy with that. */
	SINGLE_VERIFIED,
	SINGLE_HANDED_OVER, /* This node is the source, and has told the target to claim. */
	SINGLE_SUCCEEDING,  /* Either end claims after the other one, which has won and is gone. */
	SINGLE_STATE_COUNT,
};

/* Only hand_over_single.c writes it. */
struct hand_over_single {
	struct state_machine machine; /* enum single_state */
	struct copy_note note;        /* See single_note(). */
	bool is_insisting;            /* See move_insist(). */
	/* The target of the copy with this number had the promises of a majority at this time. */
	uint64_t promised_copy;
	uint64_t promised_ms;
};

/* A node can be at both ends at once: it may ask for a partition that it has just handed over.
 * A hand-over can outlast the move, because a proposal that was sent may be committed yet.
 */
struct move {
	struct move_source source;
	struct move_target target;
	struct hand_over_swap swap;
	struct hand_over_single single;
};

/* Both hand-overs offer these calls. move_hooks.h describes them as hand_over_offer() and so on. */
struct hand_over {
	void (*offer)(struct replica_manager *manager, struct replica *replica,
		      struct sent_copy *target);
	bool (*step)(struct replica_manager *manager, struct replica *replica);
	/* Returns true if the note was only for this hand-over. */
	bool (*hear)(struct replica_manager *manager, struct replica *replica, uint64_t from,
		     const struct copy_note *note);
	void (*done)(struct replica_manager *manager, struct replica *replica);
	void (*reset)(struct replica *replica);
};

extern const struct hand_over hand_over_by_swap;
extern const struct hand_over hand_over_of_single_copy;

/* --- move_source.c --- */

void move_source_init(struct replica *replica);
void move_source_watch(const struct replica_manager *manager, struct replica *replica);
void move_source_advance(struct replica *replica);
/* The note is WANT or CANCEL. */
void move_source_hear(struct replica_manager *manager, struct replica *replica, uint64_t from,
		      const struct copy_note *note);
/* The source has offered a swap in its present entry. */
void move_source_note_offer(struct replica *replica);
/* The source has taken the partition back. Returns how many attempts have failed before. */
uint32_t move_source_note_take_back(struct replica *replica);

/* --- move_target.c --- */

void move_target_init(struct replica *replica);
void move_target_ask(struct replica_manager *manager, struct replica *replica);
void move_target_advance(const struct replica_manager *manager, struct replica *replica);
/* The note is STATUS. */
void move_target_hear(const struct replica_manager *manager, struct replica *replica,
		      const struct copy_note *note);
/* The source has offered a swap in the entry of this BID. */
void move_target_note_offer(struct replica *replica, const struct copy_note *bid);
/* Returns true, once for each offer, if this node wants the swap that was offered in its entry. */
bool move_target_accept_offer(struct replica *replica);
/* The source has taken the partition back after this node had proposed the swap. */
void move_target_note_take_back(struct replica *replica);

#endif
