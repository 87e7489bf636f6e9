/* SPDX-License-Identifier: BSD-3-Clause */
/* The state of recovery/. No other folder may include this file. */
#ifndef CONTROLPLANE_RECOVERY_RECOVERY_STATE_H
#define CONTROLPLANE_RECOVERY_RECOVERY_STATE_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/membership/partition_loss.h"
#include "controlplane/recovery/offers.h"
#include "controlplane/util/state_machine.h"

/* Whether snapshot/ is working on the partition. As long as it is, the partition is not taken empty. */
enum recovery_source {
	RECOVERY_NO_SNAPSHOT,
	RECOVERY_LOADED_AT_START,
	RECOVERY_TO_BE_LOADED, /* This node has owned the partition earlier, and its file still has the items. */
};

struct recovery_partition {
	struct state_machine machine; /* Its states are those of enum recovery_stage. */
	/* The partition left IDLE at this time, when its entry had this epoch and this change. */
	uint64_t begun_ms;
	uint32_t epoch;
	uint32_t change;
	uint64_t receiver;   /* PASSING asks for this owner. */
	uint32_t next_epoch; /* TAKING and PASSING ask for this epoch. */

	/* These fields say what the operator has allowed. */
	uint32_t claimed_epoch; /* The owner of this epoch is given up; 0 if none is. */
	bool is_forced;         /* See recovery_is_forced(). */
	bool is_loss_accepted;  /* No loss is reported if the partition is taken empty. */

	/* These fields say where the items come from. */
	enum recovery_source source;
	/* This verdict holds only while the partition is CLEARED. */
	enum recovery_old_copy old_copy;
	bool is_unserved; /* The partition was taken with the snapshot's items, and has not been held since. */

	bool is_wait_logged; /* The log has named a dead member that may have the items. */
};

/* What the table said when this node's file was saved. It is all 0 for a file without a table. */
struct recovery_saved_table {
	struct raft_position position;
	/* The process that saved owned these partitions. */
	struct partition_set own;
	/* Other nodes owned these. The rest waited for this node to recover them. */
	struct partition_set foreign;
	uint32_t epochs[PARTITION_COUNT_MAX];
	struct partition_loss loss;
	uint32_t copies;
};

/* What this node's file has, and when the node asks for the files of others: see offers.h. */
struct recovery_offers {
	uint64_t ranks[PARTITION_COUNT_MAX]; /* See recovery_offer_snapshot(). */
	/* See recovery_note_save() and recovery_hear_of_save(). */
	uint64_t saved_versions[PARTITION_COUNT_MAX];
	uint64_t heard_versions[PARTITION_COUNT_MAX];
	/* See recovery_offer_old_copy(). So many of these versions are not 0. */
	uint64_t old_versions[PARTITION_COUNT_MAX];
	uint32_t old_count;
	/* The members are told the higher of a partition's rank and its old version. */
	uint64_t best[PARTITION_COUNT_MAX];
	/* See recovery_note_loaded(). An epoch becomes 0 when its partition is taken or forgotten. */
	uint32_t loaded_epochs[PARTITION_COUNT_MAX];
	struct recovery_saved_table saved;
	/* The member with this index was asked last, at this time. */
	uint32_t asked;
	uint64_t asked_ms;
	bool was_drained; /* At the last tick, this node was leaving and had no copies left. */
	uint64_t report_at_ms;
};

struct recovery {
	struct recovery_partition partitions[PARTITION_COUNT_MAX];
	uint32_t open_count; /* So many partitions are not IDLE. */
	uint64_t claimed_ms; /* The operator last gave up an owner at this time. */
	struct recovery_offers offers;
	uint32_t filed_count; /* See recovery_announce_filed(). */
	/* See recovery_watch_replacements(). */
	bool (*is_being_replaced)(const void *context, uint32_t partition);
	const void *context;
	/* These are the table's losses, and those that this node has noted and the table still lacks. */
	struct partition_loss loss;
	uint64_t loss_accepted_at_ms; /* This node last heard of an acceptance at this time. */
	struct raft_term noted_era;   /* As the leader, this node has noted the loss of this era. */
};

static inline struct recovery *recovery_of(const struct cluster *cluster)
{
	return cluster_upper(cluster)->recovery;
}

static inline struct recovery_partition *recovery_at(const struct cluster *cluster,
						     uint32_t partition)
{
	return &recovery_of(cluster)->partitions[partition];
}

#endif
