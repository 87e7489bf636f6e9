/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides when this node may take a partition that no running node has, and takes it empty if no snapshot has it. */
#ifndef CONTROLPLANE_RECOVERY_UNOWNED_H
#define CONTROLPLANE_RECOVERY_UNOWNED_H

#include "controlplane/cluster/contract.h"

enum recovery_reason {
	RECOVERY_NO_REASON,
	RECOVERY_AFTER_RESTART, /* an earlier life of this node owned it */
	RECOVERY_AFTER_CLAIM,   /* the operator gives up what dead members have of it */
};

/* Partitions that this node has taken, and serves once a majority knows of it. */
uint32_t recovery_claims_pending(const struct cluster *cluster);

/* Whether this node wants to win the partition's vacancy. */
enum recovery_reason recovery_reason(const struct cluster *cluster, uint32_t partition);

/* Takes back, empty, what this node owned when it died, once nobody can bring it any more: no living member takes or gives
 * it, and none that died did, unless it started anew since, or was removed.
 */
void recovery_tick_take_back(struct cluster *cluster);

/* This node takes 'partition' without data, and serves it when that is agreed: else its next life would not, and take the
 * same epoch. If a snapshot has the partition, recovery_pass_to_snapshot() is done instead. Errors of recovery_take().
 */
int recovery_take_empty(struct cluster *cluster, uint32_t partition);

/* The operator wants that vote. */
void recovery_give_up_owner(struct cluster *cluster, uint32_t partition);

/* A member that sends a note is back, although it may count as dead for a while. Orders to give up its partitions are over. */
void recovery_end_orders_against(struct cluster *cluster, uint64_t id);

/* A recovery waits so long at most for members that do not tell what their snapshots have. */
#define RECOVERY_OFFERS_MS 10000u

/* The keeper has found that none of the processes that the partition's entry names has a copy. The partition must be RECOVERY_IDLE. */
void recovery_begin(struct cluster *cluster, uint32_t partition);

/* Moves all partitions on that are being recovered. With 'repeats' it also proposes again what the table still lacks. */
void recovery_follow_table(struct cluster *cluster, bool repeats);

#endif
