/* SPDX-License-Identifier: BSD-3-Clause */
/* What this node knows of members, copies and sizes, in the form that a plan needs. */
#ifndef CONTROLPLANE_PLACEMENT_FACTS_H
#define CONTROLPLANE_PLACEMENT_FACTS_H

#include "controlplane/cluster/contract.h"
#include "controlplane/placement/plan/plan.h"
#include "storage/room.h"

/* The facts for a plan, and room for it. */
struct placement_draft {
	struct plan_facts facts;
	struct plan plan;
};

/* Describes the present places for a plan with so many copies. No partition is pinned or aimed anywhere, and no flag is set.
 *
 * A node knows the sizes of the partitions that it holds, and the planner those that were reported to it. Any other partition counts as an average one of its owner.
 */
void placement_gather_facts(const struct cluster *cluster, uint32_t copies,
			    struct plan_facts *facts);

/* The same in new memory, which the caller frees. NULL: there is none, or this node is in no cluster. */
struct placement_draft *placement_begin_draft(const struct cluster *cluster, uint32_t copies);

/* The same for as many copies as the cluster wants at present. */
struct placement_draft *placement_begin_present_draft(const struct cluster *cluster);

/* Whether this node has a copy of the partition, and so knows its items. */
bool placement_is_held_here(const struct cluster *cluster, const struct plan_facts *facts,
			    uint32_t partition);

/* Makes the plan that `godwitctl rebalance` would get. Errors as of plan_make(). */
int placement_draft_rebalance(struct placement_draft *draft);

/* Tells what this node's items of the partition take. */
void placement_note_size(struct cluster *cluster, uint32_t partition, struct room_need size);

/* How much of its room a member may give to new copies. Without backups a reserve stays free too, because the sizes are estimates. */
static inline enum room_use cluster_room_use(uint32_t copies)
{
	return copies > 1 ? ROOM_FOR_COPY : ROOM_FOR_WRITES;
}

#endif
