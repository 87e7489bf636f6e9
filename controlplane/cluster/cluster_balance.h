/* SPDX-License-Identifier: BSD-3-Clause */
/* The cluster's part in balancing by load: who plans, and the way of reports. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_BALANCE_H
#define CONTROLPLANE_CLUSTER_CLUSTER_BALANCE_H

#include "controlplane/cluster/cluster.h"

/* The table's leader, or this node while it knows none. */
const struct node *cluster_planner(const struct cluster *cluster);

/* Whether all living members have cluster.balance: load. */
bool cluster_balances_load(const struct cluster *cluster);

struct cluster_load_listener {
	void *context;
	/* Must not call the cluster, except to look. */
	void (*heard)(void *context, uint64_t id, const struct load_report *message);
	/* After each change of the table, and at each tick. It may also call cluster_set_yielding(). */
	void (*see_goals)(void *context);
};

void cluster_listen_to_load(struct cluster *cluster, struct cluster_load_listener listener);

/* To a member, or to this node itself. It may get lost. */
void cluster_tell_load(struct cluster *cluster, uint64_t id, const struct load_report *message);

/* Puts it into this node's record. */
void cluster_announce_balance(struct cluster *cluster, const struct node_balance *balance);

/* Moves of these partitions end when the members change, so they keep no node from leaving or being removed. */
void cluster_set_yielding(struct cluster *cluster, const struct partition_set *partitions);
const struct partition_set *cluster_yielding(const struct cluster *cluster);

#endif
