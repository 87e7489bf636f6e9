/* SPDX-License-Identifier: BSD-3-Clause */
/* How a joining node takes the cluster's number of partitions. */
#ifndef CONTROLPLANE_JOIN_GREETING_H
#define CONTROLPLANE_JOIN_GREETING_H

#include "controlplane/bus/bus_close.h"
#include "controlplane/bus/bus_greeting.h"
#include "controlplane/cluster/contract.h"

/* A member of any release refuses a node with another number, and its greeting has its own. The node's memory is laid out by that number, so
 * the node ends with CLUSTER_END_OTHER_PARTITIONS and starts anew. It does that only once, and not if its snapshot has items.
 *
 * A number that is set stays. But in release 0.2.0 a node with 64 set could join members that had none set, so it still can.
 *
 * Thread safety: the control thread alone.
 */

/* Whether the joining node will come back with this member's number. */
bool cluster_is_followed_by(const struct cluster *cluster, const struct bus_peer *joining);

/* Ends this joining node if 'close' has a number that it takes. Returns whether it has ended for that reason, now or before. */
bool cluster_follow_partitions(struct cluster *cluster, const struct bus_close *close);

/* The number that the node is to start anew with; 0: there is none. */
uint32_t cluster_partitions_found(const struct cluster *cluster);

/* Whether the node waits for the first answer of a seed, which may make it start anew. */
bool cluster_awaits_partitions(const struct cluster *cluster);

/* Whether the options lack the seeds that the node asks, so that its next life has to be told them. */
bool cluster_has_other_seeds(const struct cluster *cluster);

/* What this node says of itself when a channel is opened. */
void cluster_introduce(const struct cluster *cluster, struct bus_peer *self);

/* Whether this node is in no cluster yet, and has items that it keeps only if it creates the cluster. */
bool cluster_brings_items(const struct cluster *cluster);

#endif
