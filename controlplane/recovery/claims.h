/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives up the data of a dead or removed owner, so that this node can take its partitions. */
#ifndef CONTROLPLANE_RECOVERY_CLAIMS_H
#define CONTROLPLANE_RECOVERY_CLAIMS_H

#include "controlplane/cluster/contract.h"

/* Begins to take 'partition' although no running node has its items. Its owner must be gone, or
 * must be this node after a restart. No loss is reported if the partition begins empty.
 *
 * Returns 0 if the recovery has begun, or a negative errno with a message in 'error'.
 */
int recovery_claim(struct cluster *cluster, uint32_t partition, char *error);

/* Works like recovery_claim(), but the caller chooses whether the loss is accepted in advance. If
 * 'is_forgiven' is false, a store's partition that begins empty is reported as a loss.
 */
int recovery_claim_lost(struct cluster *cluster, uint32_t partition, bool is_forgiven, char *error);

/* Claims the partitions of removed members, and those that were passed to a member that has left
 * for good. Every member calls this at each tick, but only one acts, which is normally the leader.
 */
void recovery_tick_ownerless(struct cluster *cluster);

/* Returns a member that counts as dead, but may only be cut off and still serve 'partition'. That
 * is its owner, or the source or target of a move. Returns NULL if there is none.
 *
 * '*left_ms' gets the time until all such members have surely stopped serving. It is CLUSTER_NEVER
 * as long as this node sees no majority.
 */
const struct member *recovery_find_unheard_server(const struct cluster *cluster, uint32_t partition,
						  uint64_t *left_ms);

/* Whether at least one member that may have the partition is gone, and all such members were caches
 * that allow a takeover. If so, '*dead_ms' gets the time since the last of them went. A replica
 * counts only at an owner that has restarted, because any other owner still has the items.
 */
bool recovery_is_left_by_caches(const struct cluster *cluster, uint32_t partition,
				uint64_t *dead_ms);

#endif
