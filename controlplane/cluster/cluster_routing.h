/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives the workers their routes and their lease at the end of each turn. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_ROUTING_H
#define CONTROLPLANE_CLUSTER_CLUSTER_ROUTING_H

#include "controlplane/cluster/cluster.h"

/* Runs a whole turn for one event: it steps gossip, runs the table, and calls cluster_settle(). The table is not run for an
 * event that only changes this node's record.
 */
void cluster_run(struct cluster *cluster, const struct gossip_event *event);

/* Ends a turn: gives the workers the clocks, new routes if theirs are outdated, and the lease's deadline. */
void cluster_settle(struct cluster *cluster);

/* Builds routes from the present owners, and gives them and the lease to the workers. If that fails, the routes stay marked as
 * outdated, and the next turn tries again.
 */
void cluster_publish(struct cluster *cluster);

/* Gives the workers their first routes, in which no partition has an owner. Returns 0 or -ENOMEM. */
int cluster_publish_nothing(struct cluster *cluster);

/* Marks the routes as outdated if cluster_is_lost() or cluster_is_cut_off() now answer differently than when the routes were
 * built. Each tick calls this, because both answers can change with time alone, without any event.
 */
void cluster_tick_lost(struct cluster *cluster);

#endif
