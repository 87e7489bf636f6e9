/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives the workers their routes and their lease at the end of each turn. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_ROUTING_H
#define CONTROLPLANE_CLUSTER_CLUSTER_ROUTING_H

#include "controlplane/cluster/cluster.h"

/* Shows the present map to the workers. */
void cluster_publish(struct cluster *cluster);

void cluster_run(struct cluster *cluster, const struct gossip_event *event);

/* The end of every turn: the workers and the clock learn what it brought. */
void cluster_settle(struct cluster *cluster);

/* Has the routes published when time alone has changed either. */
void cluster_tick_lost(struct cluster *cluster);

/* Before the node knows any map: nobody owns anything. */
int cluster_publish_nothing(struct cluster *cluster);

#endif
