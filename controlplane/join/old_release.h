/* SPDX-License-Identifier: BSD-3-Clause */
/* Ends a node that was upgraded too early, because a member still runs a release before 0.7.0.
 *
 * Such a node can get in without meeting that member: a member of 0.7.0 admits both, and a node
 * with a snapshot continues its cluster by itself. The member's record alone proves nothing,
 * because it may come from the snapshots of a cluster that was stopped for its upgrade. So the node
 * calls the member, and asks for no lease until the member has a newer record or counts as dead.
 *
 * Thread safety: none; the control thread calls these.
 */
#ifndef CONTROLPLANE_JOIN_OLD_RELEASE_H
#define CONTROLPLANE_JOIN_OLD_RELEASE_H

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/partition_entry.h"

/* Calls the member that cluster_find_old_member_in_way() names. */
void old_release_tick(struct cluster *cluster);

/* A process of a release that is too old has answered a call. This node exits if it has never had
 * a lease. Otherwise it may have the only copy of some items, so it only logs the refusal.
 */
void old_release_meet(struct cluster *cluster, const char *name, struct node_instance instance);

#endif
