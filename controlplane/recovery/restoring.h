/* SPDX-License-Identifier: BSD-3-Clause */
/* What an earlier life of this node has kept on disk, and what it is worth by now. */
#ifndef CONTROLPLANE_RECOVERY_RESTORING_H
#define CONTROLPLANE_RECOVERY_RESTORING_H

#include "controlplane/cluster/contract.h"

/* A node that finds no member goes on with the cluster that it knew, which so survives that all its nodes end: fenced, until enough members are back. One that
 * joins tells what it knew of the map: others may have forgotten it.
 *
 * The partitions are not served, nor taken back empty, until their data was judged, and then taken or forgotten. That data is right as long as no other node
 * has owned the partition since it was saved: 'epoch' was this node's then, and so were all up to 'epoch_last'.
 *
 * Older data is better than none. Whoever wins the vote that no life has the partition makes the member with the newest file its owner, which then
 * loads it and takes it like one of its own: see offers.h.
 */
enum recovery_snapshot_fate {
	RECOVERY_SNAPSHOT_WAITS,   /* nobody can tell yet */
	RECOVERY_SNAPSHOT_IS_GOOD, /* take it */
	RECOVERY_SNAPSHOT_IS_LAST, /* it has had later epochs, but nothing is left of them: take it */
	RECOVERY_SNAPSHOT_IS_OLD,     /* newer data is served */
	RECOVERY_SNAPSHOT_IS_FOREIGN, /* this node is in another cluster now */
};

enum recovery_snapshot_fate recovery_judge_snapshot(const struct cluster *cluster,
						    uint32_t partition, uint32_t epoch,
						    uint32_t epoch_last);

/* The partition was loaded at the start, and the node had owned it up to 'epoch_last'. */
void recovery_note_loaded(struct cluster *cluster, uint32_t partition, uint32_t epoch_last);

/* Whether the partition is to be loaded from this node's file now, and then judged. This ends when it is taken or forgotten. */
bool recovery_wants_snapshot(const struct cluster *cluster, uint32_t partition);

/* Whether the operator has accepted that the partition is taken from whatever this node can find. */
bool recovery_is_forced(const struct cluster *cluster, uint32_t partition);

/* For a partition that this node may take without its data. True: a snapshot has it, so its node owns it now; or it is this node's own, and
 * waits for its judgement.
 */
bool recovery_pass_to_snapshot(struct cluster *cluster, uint32_t partition);

/* The epoch at which good data of 'partition' is going to be taken. */
uint32_t recovery_snapshot_epoch(const struct cluster *cluster, uint32_t partition,
				 uint32_t epoch_last);

/* The data of 'partition', which is good, is there: this node owns it at 'epoch', as recovery_snapshot_epoch() told, and serves it as soon as a majority knows. 0;
 * -ESTALE and others of recovery_take(): it is not good any more.
 */
int recovery_take_snapshot(struct cluster *cluster, uint32_t partition, uint32_t epoch);

/* Of a partition that was taken so: whether this node still waits for the agreement. */
bool recovery_is_taking(const struct cluster *cluster, uint32_t partition);

/* Of a partition that was taken so: whether it has been served. It may have moved on since, and left a backup here. */
bool recovery_has_served_snapshot(const struct cluster *cluster, uint32_t partition);

/* There is no data of 'partition' here. It is as with a node that has kept nothing. */
void recovery_forget_snapshot(struct cluster *cluster, uint32_t partition);

void recovery_begin_offering(struct cluster *cluster);
/* The operator gives up what a dead member may have of the partition: what was kept here counts then. False: nothing was kept, or it is another node's. */
bool recovery_force_snapshot(struct cluster *cluster, uint32_t partition);

/* Whether a backup may have taken partitions over after this node's snapshot was saved, although no file shows that. This is possible if the
 * snapshot has no table, and a member has crashed or was removed since: without a table, a failover reached the disk only with the next save.
 */
bool recovery_may_miss_failover(const struct cluster *cluster);

/* The node starts with a snapshot. No partition is served or taken empty until it is known whether the file has it. */
void recovery_expect_snapshot(struct cluster *cluster);

/* This node creates a cluster, and holds all partitions at once that it does not load from its snapshot. */
void recovery_hold_new_partitions(struct cluster *cluster);

#endif
