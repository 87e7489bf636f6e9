/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out whether this node is cut off on the data network, and which end of a broken link gives way. */
#ifndef CONTROLPLANE_CLUSTER_DATA_NETWORK_H
#define CONTROLPLANE_CLUSTER_DATA_NETWORK_H

#include "controlplane/cluster/cluster.h"
#include "dataplane/core/peer_path.h"

/* Whether clients should turn to other nodes, because for some seconds this node has not served or has been cut off on the data network. */
bool cluster_sends_clients_away(const struct cluster *cluster);

/* Measures how long this node has been of no use to clients, and marks the routes as outdated when it begins or ceases to send
 * them away. Each tick calls this.
 */
void cluster_tick_fence(struct cluster *cluster);

/* Whether this node is a cache with one copy that most members cannot reach on the data network. It then asks for no lease, so
 * that the others take its partitions over.
 */
bool cluster_lacks_data_network(const struct cluster *cluster);

/* Whether neither of the two reports that it misses the other on the data network. */
bool nodes_are_linked(const struct node *a, const struct node *b);

/* Returns what 'node' reports of its path to 'other'. */
enum peer_symptom node_symptom_towards(const struct node *node, const struct node *other);

/* Returns the worse of the symptoms that the two report of each other, without any blame. */
enum peer_symptom nodes_symptom(const struct node *a, const struct node *b);

/* Whether a path of this node has a fault that can hold messages of the bus up. */
bool cluster_has_bad_path(const struct cluster *cluster);

/* Whether 'end' goes on when its link to 'other' is broken. That is the end with fewer broken links, else the leader, and else the one with the
 * lower id. Only if cluster_uses_table().
 */
bool cluster_prefers_end(const struct cluster *cluster, const struct node *end,
			 const struct node *other);

/* Whether the member should own nothing because of a broken link. 'member' may be NULL.
 *
 * For example, a and b miss each other, and c reaches both. Both have moved their backups to c, but neither can forward a request to the other.
 * So b changes places with its backups, and then sends its clients away. The clients of a and c reach all keys.
 */
bool cluster_gives_way(const struct cluster *cluster, const struct member *member);

#endif
