/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the table's members in line with what gossip and the operator know of them. */
#ifndef CONTROLPLANE_CLUSTER_TABLE_MEMBERS_H
#define CONTROLPLANE_CLUSTER_TABLE_MEMBERS_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/table/cluster_table.h"

/* Tells the table which lives have ended, and forgets members that are gone and hold nothing. */
void cluster_tend_members(struct cluster *cluster);

/* The row that the member would have, as far as its record tells. */
struct table_member cluster_describe_row(const struct node *node);

#endif
