/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides whether the partitions in this node's snapshot may be served after a restart.
 *
 * A partition that snapshot/ has loaded is neither served nor taken empty at first. snapshot/ calls
 * recovery_judge_snapshot() until it gets a verdict, and then takes or forgets the items. They are
 * current if no other node has owned the partition since they were saved.
 *
 * In a store, older items are better than none. If no running node has a partition, the recovering node passes
 * it to the member with the newest file (offers.h). That member loads it, and takes it like one of
 * its own.
 */
#ifndef CONTROLPLANE_RECOVERY_RESTORING_H
#define CONTROLPLANE_RECOVERY_RESTORING_H

#include "controlplane/cluster/contract.h"

/* ---- starting ---- */

/* The node starts with a snapshot. No partition is served or taken empty until it is known whether the file has it. */
void recovery_expect_snapshot(struct cluster *cluster);

/* Notes that the partition was loaded at the start, and that this node had held it up to
 * 'epoch_last'.
 */
void recovery_note_loaded(struct cluster *cluster, uint32_t partition, uint32_t epoch_last);

/* This node creates a cluster, and holds all partitions at once that it does not load from its snapshot. */
void recovery_hold_new_partitions(struct cluster *cluster);

/* Lets gossip tell the members what this node's file has. It is called when the node becomes a
 * member. A node that has joined offers nothing from a file of another cluster.
 */
void recovery_begin_offering(struct cluster *cluster);

/* ---- choosing the file ---- */

/* Looks for a snapshot of a partition that this node is about to take empty. Returns true if it
 * must not be taken empty: it is being passed to the node whose file has it, this node's own file
 * or old copy has yet to be judged, or a member's offer is missing.
 */
bool recovery_pass_to_snapshot(struct cluster *cluster, uint32_t partition);

/* Whether the partition is to be loaded from this node's file now, and then judged. This ends when it is taken or forgotten. */
bool recovery_wants_snapshot(const struct cluster *cluster, uint32_t partition);

/* Lets this node's saved items of the partition be used without waiting for absent members, whose
 * items the operator has given up. Returns false if this node is not restoring the partition, or
 * does not own it.
 */
bool recovery_force_snapshot(struct cluster *cluster, uint32_t partition);

/* Whether the operator has accepted that the partition is taken from whatever this node can find. */
bool recovery_is_forced(const struct cluster *cluster, uint32_t partition);

/* ---- judging the items ---- */

/* This is the verdict on the saved items of one partition. */
enum recovery_snapshot_fate {
	/* This node cannot tell yet, so the caller asks again later. */
	RECOVERY_SNAPSHOT_WAITS,
	/* The partition has had no later owner, so the caller takes the items. */
	RECOVERY_SNAPSHOT_IS_GOOD,
	/* The partition has had later epochs, but no running node has their items. The caller takes
	 * the older ones. A cache never gets this verdict.
	 */
	RECOVERY_SNAPSHOT_IS_LAST,
	/* The partition has another owner or newer items, so the saved items are not served. */
	RECOVERY_SNAPSHOT_IS_OLD,
	/* The file belongs to another cluster than the one that this node is in now. */
	RECOVERY_SNAPSHOT_IS_FOREIGN,
};

/* Judges items that were saved in 'epoch' by this node, which owned the partition up to
 * 'epoch_last'.
 *
 * For example, the node saved in epoch 4, and was still the owner in epoch 5. If the table names it
 * in epoch 5, the items are GOOD. If the table names another node, they are OLD. If that node is
 * lost too, and the partition is passed back in epoch 8, they are the LAST.
 */
enum recovery_snapshot_fate recovery_judge_snapshot(const struct cluster *cluster,
						    uint32_t partition, uint32_t epoch,
						    uint32_t epoch_last);

/* Whether a backup may have taken partitions over after this node's snapshot was saved, although no file shows that. This is possible if the
 * snapshot has no table, and a member has crashed or was removed since: without a table, a failover reached the disk only with the next save.
 */
bool recovery_may_miss_failover(const struct cluster *cluster);

/* ---- taking or forgetting the items ---- */

/* Returns the epoch in which this node will take the saved items. It is above both the table's
 * epoch and 'epoch_last'.
 */
uint32_t recovery_snapshot_epoch(const struct cluster *cluster, uint32_t partition,
				 uint32_t epoch_last);

/* Takes the partition with its loaded items in 'epoch', which is the result of
 * recovery_snapshot_epoch(). The node serves it once the table agrees. Returns 0, -ESTALE if
 * another node owns it by now, or an error of recovery_take().
 */
int recovery_take_snapshot(struct cluster *cluster, uint32_t partition, uint32_t epoch);

/* Whether this node still waits for the table to agree to recovery_take_snapshot(). */
bool recovery_is_taking(const struct cluster *cluster, uint32_t partition);

/* Whether this node has held the partition at any time since recovery_take_snapshot(). The
 * partition may have moved on since, and left a backup here.
 */
bool recovery_has_served_snapshot(const struct cluster *cluster, uint32_t partition);

/* Notes that the snapshot has no usable items of the partition. Recovery no longer waits for them
 * to be loaded.
 */
void recovery_forget_snapshot(struct cluster *cluster, uint32_t partition);

#endif
