/* SPDX-License-Identifier: BSD-3-Clause */
/* When members that are thought dead have closed their fences. */
#include "controlplane/cluster/cluster_deaths.h"

#include <string.h>

#include "controlplane/cluster/cluster_state.h"
#include "dataplane/wire/wire_format.h"

#define FENCE_MS_MAX 60000u /* of the option */
/* By then it is known whether a backup has taken over, or whom a member that has left gave its partitions. */
#define SUCCESSION_MS 3000u

/* A record from a snapshot of release 0.1.0 may lack it. */
static uint32_t fence_ms_of(const struct cluster *cluster, const struct node *node)
{
	if (node->fence_ms == 0)
		return cluster->config.fence_ms;
	return node->fence_ms < FENCE_MS_MAX ? node->fence_ms : FENCE_MS_MAX;
}

/* Whether a cache's process has surely ended. */
static bool has_ended(const struct cluster *cluster, const struct member *member)
{
	return member->node.health.settings.is_cache &&
	       cluster_is_end_proven(
		       cluster, &(struct node_life){ member->node.id, member->node.generation });
}

uint64_t cluster_stopped_at_ms(const struct cluster *cluster, const struct member *member)
{
	if (member_state(member) > MEMBER_DEAD)
		return 0;
	if (member_state(member) < MEMBER_DEAD)
		return CLUSTER_NEVER;
	if (has_ended(cluster, member))
		return 0;
	return fence_other_closed_ms(&cluster->fence, member->since_ms,
				     fence_ms_of(cluster, &member->node));
}

static bool may_have(const struct cluster *cluster, const struct member *member, uint32_t partition)
{
	return partition_map_owner(gossip_map(cluster->gossip), partition) == member->node.id ||
	       node_is_importing(&member->node, partition) ||
	       node_is_migrating(&member->node, partition);
}

const struct member *cluster_find_unheard_server(const struct cluster *cluster, uint32_t partition,
						 uint64_t *left_ms)
{
	const struct member *last = NULL;
	uint64_t until_ms = cluster_now(cluster);

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!member || member_state(member) != MEMBER_DEAD ||
		    !may_have(cluster, member, partition) ||
		    cluster_stopped_at_ms(cluster, member) <= until_ms)
			continue;
		last = member;
		until_ms = cluster_stopped_at_ms(cluster, member);
	}
	*left_ms = until_ms == CLUSTER_NEVER ? CLUSTER_NEVER : until_ms - cluster_now(cluster);
	return last;
}

/* ---- lost partitions ---- */

bool cluster_is_lost(const struct cluster *cluster, uint32_t partition)
{
	const struct member *owner =
		membership_find(cluster_members(cluster),
				partition_map_owner(gossip_map(cluster->gossip), partition));
	const struct node *backups[BACKUP_COUNT_MAX];

	if (!owner || member_state(owner) == MEMBER_ALIVE)
		return false;
	if (member_state(owner) <= MEMBER_DEAD && cluster_backups_wanted(cluster) == 0 &&
	    gossip_vote_of(cluster->gossip, partition)->accepted.backups[0].id == 0)
		return member_state(owner) == MEMBER_DEAD || has_ended(cluster, owner);
	return member_state(owner) >= MEMBER_DEAD &&
	       cluster_now(cluster) >= owner->since_ms + SUCCESSION_MS &&
	       cluster_find_backups(cluster, partition, backups) == 0;
}

/* Whether a living member is winning the partition by a vote that the map does not show yet. */
static bool is_being_taken(const struct cluster *cluster, uint32_t partition)
{
	const struct partition_entry *entry = &gossip_vote_of(cluster->gossip, partition)->accepted;
	const struct member *heir = membership_find(cluster_members(cluster), entry->owner.id);

	return entry->epoch > partition_map_epoch(gossip_map(cluster->gossip), partition) && heir &&
	       member_state(heir) == MEMBER_ALIVE;
}

void cluster_collect_lost(const struct cluster *cluster, struct partition_set *lost)
{
	partition_set_clear(lost);
	for (uint32_t p = 0; p < gossip_map(cluster->gossip)->partition_count; p++) {
		if (cluster_is_lost(cluster, p) && !is_being_taken(cluster, p))
			partition_set_add(lost, p);
	}
}

bool cluster_is_cut_off(const struct cluster *cluster)
{
	return gossip_is_joined(cluster->gossip) && !cluster_is_serving(cluster) &&
	       !cluster_sees_majority(cluster);
}

void cluster_tick_lost(struct cluster *cluster)
{
	struct partition_set lost;

	cluster_collect_lost(cluster, &lost);
	cluster->are_routes_old |= memcmp(&lost, &cluster->lost, sizeof(lost)) != 0 ||
				   cluster_is_cut_off(cluster) != cluster->is_cut_off;
}

bool cluster_takes_over_caches(const struct cluster *cluster)
{
	return node_health_allows_takeover(&cluster->config.self.health) && cluster->config.has_bus;
}

bool cluster_is_left_by_caches(const struct cluster *cluster, uint32_t partition, uint64_t *dead_ms)
{
	uint64_t owner = partition_map_owner(gossip_map(cluster->gossip), partition);

	*dead_ms = CLUSTER_NEVER;
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!member || member_state(member) < MEMBER_DEAD ||
		    !may_have(cluster, member, partition) ||
		    (member_state(member) > MEMBER_DEAD && member->node.id != owner))
			continue;
		if (!node_health_allows_takeover(&member->node.health))
			return false;
		if (cluster_now(cluster) - member->since_ms < *dead_ms)
			*dead_ms = cluster_now(cluster) - member->since_ms;
	}
	return *dead_ms != CLUSTER_NEVER;
}
