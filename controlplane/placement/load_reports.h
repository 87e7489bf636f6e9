/* SPDX-License-Identifier: BSD-3-Clause */
/* Says which member plans the balancing by load, and carries load reports between the members. */
#ifndef CONTROLPLANE_PLACEMENT_LOAD_REPORTS_H
#define CONTROLPLANE_PLACEMENT_LOAD_REPORTS_H

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/load_message.h"

/* Returns the member that makes plans. That is the table's leader, or this node while it knows no
 * living leader.
 */
const struct node *placement_planner(const struct cluster *cluster);

/* Whether all living members have cluster.balance: load. */
bool placement_balances_load(const struct cluster *cluster);

/* Returns a living member that has cluster.balance: load if 'is_load' is true, and otherwise one
 * with another mode. Returns NULL if there is none.
 */
const struct node *placement_find_by_mode(const struct cluster *cluster, bool is_load);

struct placement_load_listener {
	void *context;
	/* This is called with each report of the member 'id'. It may read the cluster's state, but
	 * must not change it.
	 */
	void (*heard)(void *context, uint64_t id, const struct load_report *message);
	/* This is called after each change of the table, and at each tick. It may read the
	 * cluster's state, and call placement_set_yielding().
	 */
	void (*see_goals)(void *context);
};

void placement_listen_to_load(struct cluster *cluster, struct placement_load_listener listener);

/* Sends a load report to the member 'id', which may be this node. The report may get lost. */
void placement_tell_load(struct cluster *cluster, uint64_t id, const struct load_report *message);

/* Handles a load report of the member 'id'. It notes the sizes of the partitions that this member
 * owns, and passes the report to the listener.
 */
void placement_hear_load(struct cluster *cluster, uint64_t id, const struct load_report *message);

#endif
