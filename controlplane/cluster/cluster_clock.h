/* SPDX-License-Identifier: BSD-3-Clause */
/* Drives a node's item clock: gives it the members' wall clocks, and gives the workers its time. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_CLOCK_H
#define CONTROLPLANE_CLUSTER_CLUSTER_CLOCK_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/membership/item_clock.h"

/* Thread safety: none; the control thread owns the cluster. */

const struct item_clock *cluster_clock(const struct cluster *cluster);
/* How far this machine's wall clock is ahead of the cluster's calendar; 0 until the item clock is set. */
int64_t cluster_clock_offset_ms(const struct cluster *cluster);

/* Call this when the gossip machine was created. */
void cluster_clock_init(struct cluster *cluster);
/* Sets the clock if the node could serve, and tells the workers. Call it before routes are published. */
void cluster_clock_publish(struct cluster *cluster);
/* Follows the members' wall clocks, and announces this node's. */
void cluster_clock_tick(struct cluster *cluster);
/* The check names a clock that is further off than this, as the alert GodwitClockDiffers does. */
#define CLUSTER_CLOCK_DIFFERS_MS 2000

/* Finds how far another member's wall clock is ahead of the item clock. Returns false if that is not known. */
bool cluster_find_clock_ahead(const struct cluster *cluster, const struct node *node,
			      int64_t *ahead_ms);

#endif
