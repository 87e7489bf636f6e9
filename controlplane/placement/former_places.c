/* SPDX-License-Identifier: BSD-3-Clause */
/* The places are those of the table in the snapshot. */
#include "controlplane/placement/former_places.h"

#include <stdlib.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/placement/placement_state.h"

/* The places count for this long after the node has become a member. */
#define KEPT_MS 600000u
/* For this long, a replica goes to another place only by a plan of the leader. */
#define AWAITED_MS 10000u

void placement_recall_places(struct cluster *cluster)
{
	const struct cluster_config *config = cluster_config_of(cluster);
	struct placement *placement = placement_of(cluster);
	struct raft_position position;
	struct cluster_table *table;
	struct node_instance saver;

	if (!config->self.health.settings.evicts || placement->former)
		return;
	table = cluster_recall_table(cluster, &position, &saver);
	if (table && table->partition_count == config->partition_count)
		placement->former = calloc(table->partition_count, sizeof(*placement->former));
	for (uint32_t p = 0; table && placement->former && p < table->partition_count; p++) {
		for (uint32_t i = 0; i < COPY_COUNT_MAX; i++)
			placement->former[p].nodes[i] =
				partition_entry_instance(&table->entries[p], i)->id;
	}
	free(table);
}

const struct partition_goal *placement_former_places(const struct cluster *cluster,
						     uint32_t partition)
{
	const struct partition_goal *former = placement_of(cluster)->former;
	const struct node *backups[BACKUP_COUNT_MAX];
	uint32_t count;

	if (!former || cluster_now(cluster) >= cluster_intent(cluster)->member_ms + KEPT_MS ||
	    former[partition].nodes[0] != cluster_table_owner(cluster_owners(cluster), partition))
		return NULL;
	count = cluster_find_backups(cluster, partition, backups);
	if (count >= cluster_backups_wanted(cluster) || former[partition].nodes[1 + count] == 0)
		return NULL;
	return &former[partition];
}

bool placement_awaits_former_holder(const struct cluster *cluster, uint32_t partition)
{
	return cluster_now(cluster) < cluster_intent(cluster)->member_ms + AWAITED_MS &&
	       placement_former_places(cluster, partition);
}
