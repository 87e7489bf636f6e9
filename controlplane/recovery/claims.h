/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives up the data of a dead or removed owner, so that this node can take its partitions. */
#ifndef CONTROLPLANE_RECOVERY_CLAIMS_H
#define CONTROLPLANE_RECOVERY_CLAIMS_H

#include "controlplane/cluster/contract.h"

/* Takes 'partition' without its data: its owner is gone for good, or is this node and lost it with an earlier life. */
int recovery_claim(struct cluster *cluster, uint32_t partition, char *error);

/* As recovery_claim(). The loss is reported unless it 'is_forgiven'. */
int recovery_claim_lost(struct cluster *cluster, uint32_t partition, bool is_forgiven, char *error);

/* One member takes the partitions of all removed owners, as soon as that is allowed. */
void recovery_tick_ownerless(struct cluster *cluster);

/* The dead member that may serve 'partition' all the same, and for how long yet: its owner, or who was giving or taking it. NULL:
 * there is none. '*left_ms' is CLUSTER_NEVER as long as this node sees no majority.
 */
const struct member *recovery_find_unheard_server(const struct cluster *cluster, uint32_t partition,
						  uint64_t *left_ms);

/* Whether members that are gone may have the partition, and all of them were caches. '*dead_ms' is for how long the last one is gone. */
bool recovery_is_left_by_caches(const struct cluster *cluster, uint32_t partition,
				uint64_t *dead_ms);

#endif
