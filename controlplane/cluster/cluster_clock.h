/* SPDX-License-Identifier: BSD-3-Clause */
/* Drives a node's item clock: gives it the members' wall clocks, and gives the workers its time. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_CLOCK_H
#define CONTROLPLANE_CLUSTER_CLUSTER_CLOCK_H

#include "controlplane/membership/item_clock.h"

/* Thread safety: none; the control thread owns the cluster. */
struct cluster;
struct findings;

const struct item_clock *cluster_clock(const struct cluster *cluster);
/* How far this machine's wall clock is ahead of the cluster's calendar; 0 until the item clock is set. */
int64_t cluster_clock_offset_ms(const struct cluster *cluster);

/* --- For the other files of this folder --- */

/* Call this when the gossip machine was created. */
void cluster_clock_init(struct cluster *cluster);
/* Sets the clock if the node could serve, and tells the workers. Call it before routes are published. */
void cluster_clock_publish(struct cluster *cluster);
/* Follows the members' wall clocks, and announces this node's. */
void cluster_clock_tick(struct cluster *cluster);
/* Names the members whose clocks differ from the cluster's. */
void cluster_check_clocks(struct findings *findings);

#endif
