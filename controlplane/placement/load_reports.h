/* SPDX-License-Identifier: BSD-3-Clause */
/* The cluster's part in balancing by load: who plans, and the way of reports. */
#ifndef CONTROLPLANE_PLACEMENT_LOAD_REPORTS_H
#define CONTROLPLANE_PLACEMENT_LOAD_REPORTS_H

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/load_message.h"

/* The table's leader, or this node while it knows none. */
const struct node *placement_planner(const struct cluster *cluster);

/* Whether all living members have cluster.balance: load. */
bool placement_balances_load(const struct cluster *cluster);

struct placement_load_listener {
	void *context;
	/* Must not call the cluster, except to look. */
	void (*heard)(void *context, uint64_t id, const struct load_report *message);
	/* After each change of the table, and at each tick. It may also call placement_set_yielding(). */
	void (*see_goals)(void *context);
};

void placement_listen_to_load(struct cluster *cluster, struct placement_load_listener listener);

/* To a member, or to this node itself. It may get lost. */
void placement_tell_load(struct cluster *cluster, uint64_t id, const struct load_report *message);

void placement_hear_load(struct cluster *cluster, uint64_t id, const struct load_report *message);

/* A living member that has cluster.balance: load, or one that has not; NULL = none. */
const struct node *placement_find_by_mode(const struct cluster *cluster, bool is_load);

#endif
