/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the table's members in line with what gossip and the operator know of them. */
#ifndef CONTROLPLANE_CLUSTER_TABLE_MEMBERS_H
#define CONTROLPLANE_CLUSTER_TABLE_MEMBERS_H

#include "controlplane/cluster/contract.h"
#include "controlplane/table/cluster_table.h"

/* Tells the table which processes have ended. The leader also removes members that hold nothing and have been away for
 * cluster.forget_ms.
 */
void cluster_tend_members(struct cluster *cluster);

/* Returns a row of the table that is filled from the node's gossip record. A record has no storage id, so the row has
 * TABLE_STORAGE_ID_UNKNOWN.
 */
struct table_member cluster_describe_row(const struct node *node);

#endif
