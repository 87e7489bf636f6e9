/* SPDX-License-Identifier: BSD-3-Clause */
/* The hand-over is the cluster's; here it gets its time, and what is left is counted. */
#include "controlplane/daemon/process/node_stop.h"
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/migration/copies/last_copy.h"
#include "controlplane/recovery/contract.h"

#include <inttypes.h>

/* For the good-byes of a node that has handed over everything. */
#define GRACE_S 10u

struct left {
	uint32_t partitions;
	uint64_t items;
};

/* Whether this node has the partition, and no other one that is thought alive has. */
static bool is_only_here(const struct node_stop *stop, uint32_t partition)
{
	const struct node *backups[BACKUP_COUNT_MAX];
	uint32_t count = cluster_find_backups(stop->cluster, partition, backups);

	if (partition_set_has(cluster_held(stop->cluster), partition))
		return count == 0;
	return (recovery_has_last_old_copy(stop->cluster, partition) ||
		(count == 1 && backups[0] == cluster_self(stop->cluster))) &&
	       last_copy_is_here(stop->copies, stop->cluster, partition, true);
}

static struct left count_left(const struct node_stop *stop)
{
	struct left left = { 0, 0 };

	for (uint32_t p = 0; p < cluster_owners(stop->cluster)->partition_count; p++) {
		struct partition_stats stats;

		if (!is_only_here(stop, p))
			continue;
		partition_stats(dataplane_partition(stop->dataplane, p), &stats);
		left.partitions++;
		left.items += stats.client_items;
	}
	return left;
}

static bool has_items(const struct node_stop *stop)
{
	for (uint32_t p = 0; p < cluster_owners(stop->cluster)->partition_count; p++) {
		struct partition_stats stats;

		partition_stats(dataplane_partition(stop->dataplane, p), &stats);
		if (stats.client_items > 0)
			return true;
	}
	return false;
}

static void log_loss(const struct node_stop *stop)
{
	const struct left left = count_left(stop);
	const struct cluster_config *config = cluster_config_of(stop->cluster);
	const char *obstacle = cluster_stop_obstacle(stop->cluster);

	cluster_tell_loss(stop->cluster, left.items);
	/* A cache that stands alone is expected to end with its items. */
	if (left.items > 0 && (config->has_bus || !cluster_config_is_cache(config)))
		log_warning(stop->log, "node",
			    "items are lost: they were kept in memory only, and no other node has "
			    "taken them over",
			    "items=%" PRIu64 " partitions=%u reason=\"%s\"", left.items,
			    left.partitions, obstacle ? obstacle : "this node is in no cluster");
}

void node_stop_hand_over(const struct node_stop *stop)
{
	bool is_saved = cluster_config_of(stop->cluster)->has_snapshots; /* what is left, later */

	control_loop_guard_stop(stop->handover_ms / 1000 + GRACE_S);
	cluster_stop(stop->cluster, stop->handover_ms, has_items(stop));
	control_loop_run(stop->loop);
	if (!is_saved)
		log_loss(stop);
}
