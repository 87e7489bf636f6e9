/* SPDX-License-Identifier: BSD-3-Clause */
/* Gathers what this node knows of members, copies and sizes, in the form that plan/ needs. */
#ifndef CONTROLPLANE_PLACEMENT_FACTS_H
#define CONTROLPLANE_PLACEMENT_FACTS_H

#include "controlplane/cluster/contract.h"
#include "controlplane/placement/plan/plan.h"
#include "storage/index/room.h"

/* Notes how many bytes and index entries this node's copy of the partition takes. */
void placement_note_size(struct cluster *cluster, uint32_t partition, struct room_need size);

/* Notes in 'health', which has this node's room, how much the copies take that no entry names. */
void placement_collect_unnamed(const struct cluster *cluster, struct node_health *health);

/* Returns the member's room as it would be without those copies. A plan charges a new copy in
 * full, so the part that is there already must not count a second time.
 */
struct room placement_room_of(const struct node *node);

/* Fills 'facts' with the members and the present places of all copies, as the input for a plan with
 * 'copies' copies. No partition is pinned or has a goal, and all flags are false.
 *
 * A node knows the sizes of the partitions that it holds, and the planner also knows those that
 * were reported to it. Any other partition gets the average size of its owner's copies.
 */
void placement_gather_facts(const struct cluster *cluster, uint32_t copies,
			    struct plan_facts *facts);

/* Whether this node has a copy of the partition, and so knows its items. */
bool placement_is_held_here(const struct cluster *cluster, const struct plan_facts *facts,
			    uint32_t partition);

/* Returns how much of its room a member may give to new copies. Without backups a reserve stays
 * free too, because the sizes are estimates.
 */
static inline enum room_use cluster_room_use(uint32_t copies)
{
	return copies > 1 ? ROOM_FOR_COPY : ROOM_FOR_WRITES;
}

/* Holds the input of a plan together with its result. */
struct placement_draft {
	struct plan_facts facts;
	struct plan plan;
};

/* Allocates a draft, and fills it by placement_gather_facts(). The caller frees it. Returns NULL if
 * there is no memory, or if this node is in no cluster.
 */
struct placement_draft *placement_begin_draft(const struct cluster *cluster, uint32_t copies);

/* Calls placement_begin_draft() with the number of copies that the cluster wants at present. */
struct placement_draft *placement_begin_present_draft(const struct cluster *cluster);

/* Makes the plan that `godwitctl rebalance` would get. It fails like plan_make(). */
int placement_draft_rebalance(struct placement_draft *draft);

#endif
