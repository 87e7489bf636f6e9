/* SPDX-License-Identifier: BSD-3-Clause */
/* The state of recovery/. No other folder may include this file. */
#ifndef CONTROLPLANE_RECOVERY_RECOVERY_STATE_H
#define CONTROLPLANE_RECOVERY_RECOVERY_STATE_H

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/partition_loss.h"

/* A partition without data that this node has asked the table to give to it, or to pass to another node. */
struct recovery_take {
	uint32_t epoch; /* of the entry that was found vacant, with 'change' */
	uint32_t change;
	uint32_t next_epoch;
	uint64_t receiver; /* of a partition that is passed */
};

/* This node's file: see offers.h. */
struct recovery_offers {
	uint64_t ranks[PARTITION_COUNT_MAX];         /* see recovery_offer_snapshot() */
	uint32_t loaded_epochs[PARTITION_COUNT_MAX]; /* see recovery_note_loaded(); 0 once judged */
	struct partition_set wanted;                 /* see recovery_wants_snapshot() */
	struct raft_position saved_table;            /* when the file was saved, */
	struct partition_set saved_own;              /* and what this node owned by it */
	uint32_t asked;                              /* index of the member that was asked last, */
	uint64_t asked_ms;                           /* and when */
	uint64_t report_at_ms;
};

struct recovery {
	struct partition_set doubted; /* See recovery_drop_doubted(). */
	struct partition_set taken;   /* This node has asked the table for these. */
	struct partition_set passing; /* See recovery_pass(). */
	struct recovery_take takes[PARTITION_COUNT_MAX];
	struct partition_set awaited;   /* The log has said that a dead member may have these. */
	struct partition_set restoring; /* This node's snapshot may have these. */
	struct partition_set insisted;  /* See recovery_is_forced(). */
	struct partition_set unserved; /* These were taken from the snapshot, and not held since. */
	struct partition_set forgiven; /* The operator has accepted their loss in advance. */
	uint32_t forced
		[PARTITION_COUNT_MAX]; /* The operator has given the partition up in this epoch. */
	uint32_t
		won[PARTITION_COUNT_MAX]; /* No running node had the partition before this epoch. */
	uint64_t forced_ms;               /* The operator last gave up a partition at this time. */
	struct recovery_offers offers;
	/* These are the table's losses, and those that this node has noted and the table still lacks. */
	struct partition_loss loss;
	uint64_t loss_accepted_at_ms; /* This node last heard of an acceptance at this time. */
	struct raft_term noted_era;   /* As the leader, this node has noted the loss of this era. */
};

static inline struct recovery *recovery_of(const struct cluster *cluster)
{
	return cluster_upper(cluster)->recovery;
}

#endif
