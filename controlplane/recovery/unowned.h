/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides when this node may take a partition that no running node has, and takes it empty if no snapshot has it. */
#ifndef CONTROLPLANE_RECOVERY_UNOWNED_H
#define CONTROLPLANE_RECOVERY_UNOWNED_H

#include "controlplane/cluster/contract.h"

enum recovery_reason {
	RECOVERY_NO_REASON,
	/* The table names this node as the owner, but this process does not have the items. */
	RECOVERY_AFTER_RESTART,
	/* A claim has given up the items that dead members may have. */
	RECOVERY_AFTER_CLAIM,
};

/* Returns why this node should recover the partition now, or RECOVERY_NO_REASON. While there is a
 * reason, the replica manager searches for a running copy, and calls recovery_begin() if there is
 * none.
 */
enum recovery_reason recovery_reason(const struct cluster *cluster, uint32_t partition);

/* Notes a claim against the partition's present owner, which gives this node a reason to recover
 * the partition.
 */
void recovery_give_up_owner(struct cluster *cluster, uint32_t partition);

/* Cancels the claims against the member 'id'. It is called when a message of that member arrives,
 * which shows that it runs although gossip still calls it dead.
 */
void recovery_end_orders_against(struct cluster *cluster, uint64_t id);

/* Counts the partitions that this node has claimed or is asking the table for, and about which the
 * table has yet to decide.
 */
uint32_t recovery_claims_pending(const struct cluster *cluster);

/* Begins a recovery, after the replica manager has found that none of the processes that the
 * partition's entry names has a copy. The partition must be RECOVERY_IDLE.
 */
void recovery_begin(struct cluster *cluster, uint32_t partition);

/* A recovery waits so long at most for members that do not tell what their snapshots have. */
#define RECOVERY_OFFERS_MS 10000u

/* Advances every partition that is being recovered. If 'repeats' is true, it also proposes again
 * the commands that the table still lacks.
 */
void recovery_follow_table(struct cluster *cluster, bool repeats);

/* Takes 'partition' without items, and notes the loss unless it was accepted or the owner was a
 * cache. If a snapshot has the partition, recovery_pass_to_snapshot() acts instead. It fails like
 * recovery_take().
 *
 * The node serves only when the table has the new epoch. Otherwise it could crash, and its next
 * process would use the same epoch again.
 */
int recovery_take_empty(struct cluster *cluster, uint32_t partition);

/* Calls recovery_take_empty() for the CLEARED partitions that this node owns but does not hold. It
 * skips those that are being restored or moved, and those that an absent member may still have.
 */
void recovery_tick_take_back(struct cluster *cluster);

#endif
