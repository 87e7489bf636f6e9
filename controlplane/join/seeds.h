/* SPDX-License-Identifier: BSD-3-Clause */
/* Updates and calls the seeds, which are the addresses at which a node looks for its cluster. */
#ifndef CONTROLPLANE_JOIN_SEEDS_H
#define CONTROLPLANE_JOIN_SEEDS_H

#include "controlplane/cluster/contract.h"

struct bus_close;

/* Whether the node is in no cluster, is alone, or misses a member. Others may then run at addresses that only its seeds give.
 * It is also true while a seed may be stray, so that the seed is called and its name is resolved again.
 */
bool cluster_needs_seeds(const struct cluster *cluster);

/* Replaces this node's seeds by at most GOSSIP_SEED_COUNT_MAX new ones. A node that is in no
 * cluster begins to join them. 'are_all' is false if a name in cluster.join did not resolve.
 */
void cluster_offer_seeds(struct cluster *cluster, const struct node_address *seeds,
			 uint32_t seed_count, bool are_all);

/* Asks hosts that may be members, of whatever release, to call this node. If a member calls, this
 * node joins its cluster. The function does nothing unless the node is looking for a cluster and
 * has no seeds.
 */
void cluster_ask_neighbours(struct cluster *cluster, const struct node_address *neighbours,
			    uint32_t count);

/* A member calls its seeds while cluster_needs_seeds(), because other members may have new addresses. */
void cluster_tick_seeds(struct cluster *cluster);

/* An exchange of states with 'to' has ended. 'close' is NULL if it has succeeded. */
void cluster_note_seed_call(struct cluster *cluster, const struct node_address *to,
			    const struct bus_close *close);

/* Whether cluster.join has a stray seed, which is one that is no member. '*seed' gets its address,
 * or none if it is a name that does not resolve.
 *
 * Only a member with cluster.expect and without a file of votes has stray seeds. After a restart of
 * all nodes it knows no cluster, and creates one only when every seed has answered.
 */
bool cluster_find_stray_seed(const struct cluster *cluster, struct node_address *seed);

#endif
