/* SPDX-License-Identifier: BSD-3-Clause */
/* Has the state of each partition that this node recovers. */
#ifndef CONTROLPLANE_RECOVERY_RECOVERY_MACHINE_H
#define CONTROLPLANE_RECOVERY_RECOVERY_MACHINE_H

#include "controlplane/cluster/contract.h"

/* Whether the partition is this node's, and its data died with an earlier life of it. */
bool recovery_is_lost_here(const struct cluster *cluster, uint32_t partition);

/* This node has the data of 'partition' (not any more). Routes follow at the next publication. */
void recovery_hold(struct cluster *cluster, uint32_t partition, bool is_held);

/* A node without a bus goes on with a partition that it holds, in the next epoch. */
void recovery_renew_alone(struct cluster *cluster, uint32_t partition);

/* This node, which has found the partition vacant, owns it from the epoch after 'epoch_seen' on. It holds it when that is agreed.
 * Returns 0; -ESTALE if the partition has a later epoch by now; or -EOVERFLOW if no epoch is left.
 */
int recovery_take(struct cluster *cluster, uint32_t partition, uint32_t epoch_seen);

/* The same, but the partition goes to 'receiver', which may be this node, to be loaded from its file. */
int recovery_pass(struct cluster *cluster, uint32_t partition, uint32_t epoch_seen,
		  uint64_t receiver);

/* Whether one of those two is under way. */
bool recovery_is_asking_for(const struct cluster *cluster, uint32_t partition);

/* Draws the conclusions from the table. With 'repeats' it also proposes again what is still open. */
void recovery_follow_takes(struct cluster *cluster, bool repeats);

/* Whether this node has found the partition vacant, and that still holds. */
bool recovery_has_won(const struct cluster *cluster, uint32_t partition);

/* Whether the partition was passed to this node, by one that has already waited for absent members. */
bool recovery_was_passed(const struct cluster *cluster, uint32_t partition);

/* It is agreed that this node owns 'partition'. */
void recovery_serve_taken(struct cluster *cluster, uint32_t partition);

/* Whether the members have to vote before this node takes the partition empty or from a snapshot. */
bool recovery_needs_vote(const struct cluster *cluster, uint32_t partition);

/* The partition is then taken in a later epoch than this one. */
uint32_t recovery_epoch_seen(const struct cluster *cluster, uint32_t partition);

/* Creates the state of this folder, which free() releases. Returns NULL if there is no memory. */
struct recovery *recovery_create(void);

#endif
