/* SPDX-License-Identifier: BSD-3-Clause */
/* Builds the greeting with which this node opens a bus channel, and lets a joining node adopt the
 * number of partitions in a member's greeting.
 *
 * A member of any release refuses a node with another number of partitions. The node's memory is
 * laid out by that number, so it ends with CLUSTER_END_OTHER_PARTITIONS and starts anew with the
 * member's. It does that only once. Its snapshot is then treated as any file of another cluster.
 *
 * A node keeps a number that storage.partitions sets explicitly. The exception is a cluster that has
 * chosen more by itself: see options_yield_partitions().
 *
 * Thread safety: none; the control thread calls these.
 */
#ifndef CONTROLPLANE_JOIN_GREETING_H
#define CONTROLPLANE_JOIN_GREETING_H

#include "controlplane/bus/bus_close.h"
#include "controlplane/bus/bus_greeting.h"
#include "controlplane/cluster/contract.h"

/* Fills 'self' with what this node says about itself when a channel is opened. */
void cluster_introduce(const struct cluster *cluster, struct bus_peer *self);

/* Whether this node is in no cluster yet, and has items that it keeps only if it creates the cluster. */
bool cluster_brings_items(const struct cluster *cluster);

/* ---- adopting the cluster's number of partitions ---- */

/* Whether the node waits for the first answer of a seed, which may make it start anew. */
bool cluster_awaits_partitions(const struct cluster *cluster);

/* Ends this joining process if 'close' is a refusal with a number of partitions that it can adopt.
 * Returns whether it is ending for that reason, by this call or an earlier one.
 */
bool cluster_follow_partitions(struct cluster *cluster, const struct bus_close *close);

/* Whether this node can start anew with 'count' partitions, because no option has set its number. */
bool cluster_may_take_partitions(const struct cluster *cluster, uint32_t count);

/* Ends the process, so that it starts anew with the cluster's 'count' partitions. */
void cluster_take_partitions(struct cluster *cluster, uint32_t count);

/* Returns the number of partitions with which the node is to start anew, or 0 if it need not. */
uint32_t cluster_partitions_found(const struct cluster *cluster);

/* Whether the node asks seeds that are not in its options. If it starts anew, the next process has
 * to be given them.
 */
bool cluster_has_other_seeds(const struct cluster *cluster);

/* Whether a joining node that this member refuses for its number of partitions will come back with
 * the right number.
 */
bool cluster_is_followed_by(const struct cluster *cluster, const struct bus_peer *joining);

#endif
