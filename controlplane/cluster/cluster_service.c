/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out whether a partition is served, from its entry in the table and from what is known about its owner. */
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/table/cluster_table.h"

/* After an owner has died or left, its partitions do not count as lost for this long. That gives this node time to learn that a
 * backup has taken over, or to whom the owner has handed them.
 */
#define SUCCESSION_MS 3000u

/* ---- any partition ---- */

/* Whether the owner is reported as lost. A suspect owner usually still serves, so it is not. Without a majority, though, this
 * node is slow to declare anybody dead and cannot reach the owner meanwhile, so a suspicion is enough.
 */
static bool is_lost(const struct cluster *cluster, const struct member *owner)
{
	return !member_may_run(cluster, owner) ||
	       (member_is_suspected(owner) && !cluster_sees_majority(cluster));
}

static enum cluster_service find_own_service(const struct cluster *cluster, uint32_t partition)
{
	if (!cluster_is_serving(cluster))
		return CLUSTER_OWNER_FENCED;
	if (cluster_may_serve(cluster, partition))
		return CLUSTER_SERVED;
	return cluster_now(cluster) < cluster->hand_over_ends_ms[partition] ? CLUSTER_HANDING_OVER
									    : CLUSTER_OWNER_FENCED;
}

enum cluster_service cluster_service_of(const struct cluster *cluster, uint32_t partition)
{
	const struct gossip *gossip = cluster_gossip(cluster);
	const struct member *owner = membership_find(
		gossip_membership(gossip), cluster_table_owner(cluster_owners(cluster), partition));
	bool serves;

	if (!owner || is_lost(cluster, owner))
		return CLUSTER_OWNER_LOST;
	if (owner->node.id == gossip_self(gossip)->id)
		return find_own_service(cluster, partition);
	serves = !(owner->node.health.troubles & NODE_TROUBLE_FENCED) &&
		 !member_has_lost_lease(cluster, owner);
	return serves ? CLUSTER_SERVED : CLUSTER_OWNER_FENCED;
}

/* Whether a cache's process has surely ended. */
static bool has_ended(const struct cluster *cluster, const struct member *member)
{
	return member->node.health.settings.is_cache && member_is_end_proven(cluster, member);
}

bool cluster_is_lost(const struct cluster *cluster, uint32_t partition)
{
	const struct member *owner = membership_find(
		cluster_members(cluster), cluster_table_owner(cluster_owners(cluster), partition));
	const struct node *backups[BACKUP_COUNT_MAX];

	if (owner && cluster_cache_standing(cluster, owner) != TABLE_ACTIVE &&
	    cluster_find_backups(cluster, partition, backups) == 0)
		return true;
	if (!owner || member_is_heard(owner))
		return false;
	if (member_is_counted(owner) && cluster_backups_wanted(cluster) == 0 &&
	    cluster_entry(cluster, partition)->backups[0].id == 0)
		return member_is_unreached(owner) || has_ended(cluster, owner);
	return member_is_absent(owner) && cluster_now(cluster) >= owner->since_ms + SUCCESSION_MS &&
	       cluster_find_backups(cluster, partition, backups) == 0;
}

/* Whether all members are alive, and no cache among them has lost its lease. No partition can be lost then. */
static bool are_all_alive(const struct cluster *cluster)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (member && (!member_is_heard(member) ||
			       cluster_cache_standing(cluster, member) != TABLE_ACTIVE))
			return false;
	}
	return true;
}

void cluster_collect_lost(const struct cluster *cluster, struct partition_set *lost)
{
	partition_set_clear(lost);
	if (are_all_alive(cluster))
		return;
	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++) {
		if (cluster_is_lost(cluster, p))
			partition_set_add(lost, p);
	}
}

/* ---- the partitions of this node ---- */

const struct partition_set *cluster_held(const struct cluster *cluster)
{
	return &cluster->held;
}

void cluster_set_held(struct cluster *cluster, uint32_t partition, bool is_held)
{
	partition_set_remove(&cluster->outdated, partition);
	if (is_held)
		partition_set_add(&cluster->held, partition);
	else
		partition_set_remove(&cluster->held, partition);
	cluster->are_routes_old = true;
}

/* The replica manager gives up a partition that the table has given to another owner only at its
 * next step. A new lease may arrive before that step, so holding the partition is not enough: the
 * table is checked here too.
 */
bool cluster_may_serve(const struct cluster *cluster, uint32_t partition)
{
	return partition_set_has(&cluster->held, partition) &&
	       !cluster_is_voted_out(cluster, partition) &&
	       !partition_set_has(&cluster->unreported, partition);
}

void cluster_note_hand_over(struct cluster *cluster, uint32_t partition, bool is_under_way)
{
	uint64_t *ends_ms = &cluster->hand_over_ends_ms[partition];

	*ends_ms = is_under_way ? *ends_ms ?: cluster_now(cluster) + CLUSTER_HAND_OVER_MS : 0;
}

void cluster_note_takeover(struct cluster *cluster, uint32_t partition, bool is_under_way)
{
	if (is_under_way)
		partition_set_add(&cluster->taking_over, partition);
	else
		partition_set_remove(&cluster->taking_over, partition);
}

bool cluster_is_taking_over(const struct cluster *cluster, uint32_t partition)
{
	return partition_set_has(&cluster->taking_over, partition) ||
	       cluster_now(cluster) < cluster->hand_over_ends_ms[partition];
}

void cluster_withhold(struct cluster *cluster, uint32_t partition)
{
	partition_set_add(&cluster->unreported, partition);
}

void cluster_end_withholding(struct cluster *cluster)
{
	cluster->are_routes_old |= !partition_set_is_empty(&cluster->unreported);
	partition_set_clear(&cluster->unreported);
}

bool cluster_may_all_be_stale(const struct cluster *cluster)
{
	return cluster->may_all_be_stale;
}

void cluster_note_stale_dropped(struct cluster *cluster)
{
	cluster->may_all_be_stale = false;
	cluster->are_routes_old = true;
}
