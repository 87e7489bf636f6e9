/* SPDX-License-Identifier: BSD-3-Clause */
/* Changes the number of copies in the table, when the operator or the members' options ask for it. */
#ifndef CONTROLPLANE_PLACEMENT_COPY_COUNT_H
#define CONTROLPLANE_PLACEMENT_COPY_COUNT_H

#include "controlplane/cluster/contract.h"

/* The number of copies to show. It includes an order that the table does not have yet, on which no node may act. */
uint32_t placement_copies_ordered(const struct cluster *cluster);

/* The operator's order; as the others in cluster.h. */
int placement_set_copies(struct cluster *cluster, int64_t copies, char *error);

/* Proposes the number of copies that the operator has ordered, or as the leader the one that the members' options ask for. */
void placement_follow_copies(struct cluster *cluster, bool repeats);

/* Whether the table still lacks the number that the operator has ordered at this node. */
bool placement_is_ordering_copies(const struct cluster *cluster);

#endif
