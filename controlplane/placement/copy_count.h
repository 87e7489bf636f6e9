/* SPDX-License-Identifier: BSD-3-Clause */
/* Changes the number of copies in the table, when the operator or the members' options ask for it. */
#ifndef CONTROLPLANE_PLACEMENT_COPY_COUNT_H
#define CONTROLPLANE_PLACEMENT_COPY_COUNT_H

#include "controlplane/cluster/contract.h"

/* Accepts the operator's order to keep 'copies' copies of each partition. Returns 0, or a negative
 * errno with a message in 'error'. The order takes effect when the table has it.
 */
int placement_set_copies(struct cluster *cluster, int64_t copies, char *error);

/* Whether the table still lacks the number that the operator has ordered at this node. */
bool placement_is_ordering_copies(const struct cluster *cluster);

/* Returns the number of copies to show to the operator. It may be that of an order that the table
 * does not have yet, so no node may act on it.
 */
uint32_t placement_copies_ordered(const struct cluster *cluster);

/* Proposes the number of copies that the operator has ordered, or as the leader the one that the members' options ask for. */
void placement_follow_copies(struct cluster *cluster, bool repeats);

#endif
