/* SPDX-License-Identifier: BSD-3-Clause */
/* Who claims which partition. Members may differ on that: the vote of recovery_claim() lets one of them win. */
#include "controlplane/migration/cache_takeover.h"

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/backup_choice.h"
#include "controlplane/migration/migrator_host.h"
#include "controlplane/migration/partition_claim.h"
#include "controlplane/recovery/contract.h"

/* If the heir has not taken a partition for so long, it is drawn anew. */
#define TURN_MS 20000u

static bool is_heir(const struct cluster *cluster, uint32_t partition, uint64_t turn)
{
	const struct membership *members = cluster_members(cluster);
	uint32_t lot = partition + (uint32_t)turn * PARTITION_COUNT_MAX;
	const struct member *best = NULL;
	double least = 0;

	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);
		double drawn;

		if (!member_may_take_over(cluster, member) || member->node.weight == 0 ||
		    cluster_is_shunned(cluster, member) ||
		    !node_health_allows_takeover(&member->node.health))
			continue;
		drawn = backup_draw(&(struct backup_candidate){ .id = member->node.id,
								.weight = member->node.weight },
				    lot);
		if (!best || drawn < least) {
			best = member;
			least = drawn;
		}
	}
	return best && best->node.id == membership_self(members)->id;
}

static bool falls_here(const struct cluster *cluster, uint32_t partition)
{
	const struct node *self = cluster_self(cluster);
	uint64_t dead_ms;

	if (!recovery_is_left_by_caches(cluster, partition, &dead_ms) ||
	    recovery_reason(cluster, partition) == RECOVERY_AFTER_CLAIM)
		return false;
	/* Nobody else may claim what this node is moving or owns. */
	if (node_is_importing(self, partition) || node_is_migrating(self, partition) ||
	    recovery_is_lost_here(cluster, partition))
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
	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++) {
		if (falls_here(cluster, p) && !cancel_import(migrator, p) &&
		    partition_claim(cluster, migrator, p, &claims) == 0)
			partition_set_add(claimed, p);
	}
}
