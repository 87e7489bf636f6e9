/* SPDX-License-Identifier: BSD-3-Clause */
/* Who claims which partition. Members may differ on that: the vote of cluster_claim() lets one of them win. */
#include "controlplane/migration/cache_takeover.h"

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_copies.h"
#include "controlplane/cluster/cluster_deaths.h"
#include "controlplane/migration/copies/backup_choice.h"
#include "controlplane/migration/migrator_host.h"
#include "controlplane/migration/partition_claim.h"

/* If the heir has not taken a partition for so long, it is drawn anew. */
#define TURN_MS 20000u

static bool is_heir(const struct cluster *cluster, uint32_t partition, uint64_t turn)
{
	const struct membership *members = gossip_membership(cluster_gossip(cluster));
	uint32_t lot = partition + (uint32_t)turn * PARTITION_COUNT_MAX;
	const struct member *best = NULL;
	double least = 0;

	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);
		double drawn;

		if (!member || member_state(member) != MEMBER_ALIVE ||
		    member->node.state != NODE_ACTIVE || member->node.weight == 0 ||
		    !node_health_allows_takeover(&member->node.health))
			continue;
		drawn = backup_draw(&(struct backup_candidate){ .id = member->node.id,
								.weight = member->node.weight },
				    lot);
		if ((!best || drawn < least) &&
		    cluster_is_active(cluster, &(struct node_life){ member->node.id,
								    member->node.generation })) {
			best = member;
			least = drawn;
		}
	}
	return best && best->node.id == membership_self(members)->id;
}

static bool falls_here(const struct cluster *cluster, uint32_t partition)
{
	const struct node *self = gossip_self(cluster_gossip(cluster));
	uint64_t dead_ms;

	if (!cluster_is_left_by_caches(cluster, partition, &dead_ms) ||
	    cluster_vacancy(cluster, partition) == CLUSTER_VACANCY_FORCED)
		return false;
	/* Nobody else may claim what this node is moving or owns. */
	if (node_is_importing(self, partition) || node_is_migrating(self, partition) ||
	    cluster_is_lost_here(cluster, partition))
		return true;
	return cluster_is_lost(cluster, partition) &&
	       is_heir(cluster, partition, dead_ms / TURN_MS);
}

/* What has arrived of a move before its writes were held back lacks later deletes. True: such an import is given up. */
static bool cancel_import(struct migrator *migrator, uint32_t partition)
{
	char error[MIGRATOR_ERROR_SIZE];

	if (!migrator_has_unfenced_copy(migrator, partition))
		return false;
	migrator_cancel(migrator, partition, error);
	return true;
}

void cache_takeover_run(struct cluster *cluster, struct migrator *migrator,
			struct partition_set *claimed)
{
	struct partition_claims claims;

	partition_set_clear(claimed);
	if (!cluster_takes_over_caches(cluster))
		return;
	for (uint32_t p = 0; p < gossip_map(cluster_gossip(cluster))->partition_count; p++) {
		if (falls_here(cluster, p) && !cancel_import(migrator, p) &&
		    partition_claim(cluster, migrator, p, &claims) == 0)
			partition_set_add(claimed, p);
	}
}
