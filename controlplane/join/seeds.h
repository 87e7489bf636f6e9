/* SPDX-License-Identifier: BSD-3-Clause */
/* Addresses of members that become known after the start. */
#ifndef CONTROLPLANE_JOIN_SEEDS_H
#define CONTROLPLANE_JOIN_SEEDS_H

#include "controlplane/cluster/contract.h"

/* Whether the node is in no cluster, is alone, or misses a member. Others may then run at addresses that only its seeds give. */
bool cluster_needs_seeds(const struct cluster *cluster);

/* The node asks these from here on, at most GOSSIP_SEED_COUNT_MAX. One that is in no cluster begins to join. 'are_all' is false if
 * a name did not resolve.
 */
void cluster_offer_seeds(struct cluster *cluster, const struct node_address *seeds,
			 uint32_t seed_count, bool are_all);

/* Asks hosts that may be members, of whatever release, to call this node; a member that does is joined. For a node that may found a cluster
 * and knows no seeds: does nothing for others.
 */
void cluster_ask_neighbours(struct cluster *cluster, const struct node_address *neighbours,
			    uint32_t count);

/* A member calls its seeds while cluster_needs_seeds(), because other members may have new addresses. */
void cluster_tick_seeds(struct cluster *cluster);

#endif
