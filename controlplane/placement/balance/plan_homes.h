/* SPDX-License-Identifier: BSD-3-Clause */
/* Fits a plan by count to the partitions' homes (table/partition_home.h), and to the wait for a
 * stopped member (absence.h).
 */
#ifndef CONTROLPLANE_PLACEMENT_BALANCE_PLAN_HOMES_H
#define CONTROLPLANE_PLACEMENT_BALANCE_PLAN_HOMES_H

#include "controlplane/placement/facts.h"

/* Aims each displaced partition at its home, if all its holders are back. Owners change for that
 * only with 'moves_owners'. Call this before the plan is made.
 */
void plan_homes_aim(const struct cluster *cluster, bool moves_owners, struct plan_facts *facts);

/* Marks the goals of a finished plan that only bridge an absence. While a member is awaited, it
 * also takes back every new goal that the stop can do without. While the nodes are starting,
 * it takes back the detours around those that are late.
 */
void plan_homes_bridge(const struct cluster *cluster, struct placement_draft *draft);

#endif
