/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks at whether the other members could take the items of a member that is stopped. */
#include <stdlib.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/cluster/resize.h"
#include "controlplane/health/findings.h"
#include "controlplane/placement/contract.h"
#include "controlplane/table/cluster_table.h"
#include "storage/index/room.h"

/* Adds a notice if stopping 'node' would lose items, and returns whether it has added one. 'takers' is the number of all
 * members that take partitions.
 */
static bool check_stop(struct findings *f, const struct node *node, uint32_t takers)
{
	const struct member *taker =
		membership_find(cluster_members(f->cluster), node->health.full_taker);
	enum room_limit limit = (enum room_limit)node->health.taker_limit;

	if (!node->health.hands_over || node->health.room.entries == 0 ||
	    cluster_table_count_owned(cluster_owners(f->cluster), node->id) == 0)
		return false;
	if (takers <= 1 && cluster_count_takers(f->cluster, node->id, 0) == 0) {
		cluster_check_notice(
			f, "handover_no_room",
			"%s would lose its items if it were stopped, because no other "
			"member can take them: add a node with a cluster.weight above 0 "
			"before you stop it",
			node->name);
		return true;
	}
	if (taker)
		cluster_check_notice(
			f, "handover_no_room",
			"%s would lose items if it were stopped, because %s would lack "
			"%s to take its share (%s): add a node or delete items before "
			"you stop a node",
			node->name, taker->node.name, room_limit_lack(limit),
			room_limit_option(limit));
	return taker != NULL;
}

/* Adds a notice if the other members would have no room to replace some member's copies. Stopping that member would lose no
 * items, but would leave partitions with too few backups.
 */
static void check_copies(struct findings *f, uint32_t takers)
{
	struct placement_draft *draft;
	const struct node *needed = NULL;

	if (takers <= cluster_backups_wanted(f->cluster) + 1)
		return;
	draft = placement_begin_present_draft(f->cluster);
	if (draft && placement_find_outlook(f->cluster, draft, false).first)
		needed = placement_find_indispensable(f->cluster, draft);
	free(draft);
	if (needed)
		cluster_check_notice(f, "copies_no_room",
				     "if %s stopped or died, the other nodes would have no room to "
				     "replace its copies: add a node or delete items",
				     needed->name);
}

/* Adds a notice if a member is stopping or leaving already, and the others have no room for its copies. Returns whether it has
 * added one. Only the first such member is tried, because each try makes a whole plan.
 */
static bool check_waiting_member(struct findings *f)
{
	const struct node *node = resize_find_leaving(cluster_members(f->cluster));

	if (!node || node->health.settings.is_cache || node->id == placement_awaited(f->cluster) ||
	    !placement_find_lack_without(f->cluster, node->id).node)
		return false;
	cluster_check_notice(f, "copies_no_room",
			     "%s is %s, but the other nodes have no room to replace its "
			     "copies: if this message stays, add a node or delete items",
			     node->name, node_is_stopping(node) ? "stopping" : "leaving");
	return true;
}

/* A node that is alone is not checked, because it cannot hand over in any case. Only the first member at risk is reported,
 * since the remedy is the same for all.
 */
void cluster_check_stops(struct findings *f)
{
	const struct membership *members = cluster_members(f->cluster);
	uint32_t takers = cluster_count_takers(f->cluster, 0, 0);

	if (cluster_backups_wanted(f->cluster) > 0) {
		if (!check_waiting_member(f))
			check_copies(f, takers);
		return;
	}
	if (membership_live_count(members) < 2)
		return;
	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = cluster_check_living(f, i);

		if (member && check_stop(f, &member->node, takers))
			return;
	}
}
