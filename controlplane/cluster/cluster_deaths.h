/* SPDX-License-Identifier: BSD-3-Clause */
/* When a node that does not answer has surely stopped serving. Whoever takes a partition without its owner's word asks here: a
 * member that is declared dead may be cut off from this node only, and answer clients until its lease ends.
 *
 * Thread safety: that of the cluster.
 */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_DEATHS_H
#define CONTROLPLANE_CLUSTER_CLUSTER_DEATHS_H

#include <stdbool.h>
#include <stdint.h>

struct cluster;
struct member;
struct partition_set;

#define CLUSTER_NEVER UINT64_MAX

/* From when on 'member' serves nothing, by this node's clock. 0: its life is over for certain; CLUSTER_NEVER: it is thought alive,
 * or this node sees no majority.
 */
uint64_t cluster_stopped_at_ms(const struct cluster *cluster, const struct member *member);

/* Whether the member is dead or has left, or is a cache that runs and whose lease has expired. */
bool cluster_is_out(const struct cluster *cluster, const struct member *member);

/* Whether this is a cache with one copy, and most others miss it on the data network. It then asks for no lease, so that they take over. */
bool cluster_lacks_data_network(const struct cluster *cluster);

/* The dead member that may serve 'partition' all the same, and for how long yet: its owner, or who was giving or taking it. NULL:
 * there is none. '*left_ms' is CLUSTER_NEVER as long as this node sees no majority.
 */
const struct member *cluster_find_unheard_server(const struct cluster *cluster, uint32_t partition,
						 uint64_t *left_ms);

/* Whether the partition's owner is known to be dead, and nobody is about to take its data over. */
bool cluster_is_lost(const struct cluster *cluster, uint32_t partition);

/* Those of them that no request should wait for. */
void cluster_collect_lost(const struct cluster *cluster, struct partition_set *lost);

/* Whether this member is fenced, and sees no majority. */
bool cluster_is_cut_off(const struct cluster *cluster);

/* Has the routes published when time alone has changed either. */
void cluster_tick_lost(struct cluster *cluster);

/* Whether this node is a cache whose members can all vote. It then takes no partition empty without a vote: others do so by themselves, too. */
bool cluster_takes_over_caches(const struct cluster *cluster);

/* Whether members that are gone may have the partition, and all of them were caches. '*dead_ms' is for how long the last one is gone. */
bool cluster_is_left_by_caches(const struct cluster *cluster, uint32_t partition,
			       uint64_t *dead_ms);

#endif
