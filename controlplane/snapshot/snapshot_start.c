/* SPDX-License-Identifier: BSD-3-Clause */
/* Only a load shows exactly whether the items fit, so a failed one is undone and repeated. */
#include "controlplane/snapshot/snapshot_start.h"

#include <assert.h>

#include "controlplane/recovery/contract.h"

static uint32_t count_replicas(const struct snapshot_info *info, const struct cluster *cluster)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < info->row_count; i++)
		count += recovery_is_saved_replica(cluster, info->rows[i].partition,
						   info->rows[i].epoch_last);
	return count;
}

static void make_replicas_former(struct snapshot_info *info, const struct cluster *cluster)
{
	for (struct snapshot_partition *row = info->rows; row < info->rows + info->row_count;
	     row++) {
		if (recovery_is_saved_replica(cluster, row->partition, row->epoch_last))
			row->epoch_last = 0;
	}
	snapshot_info_sort_rows(info);
}

enum snapshot_outcome snapshot_start_load(const struct snapshot_load_options *options,
					  struct snapshot_info *info, struct cluster *cluster,
					  struct snapshot_loaded *loaded)
{
	const struct snapshot_reader start = *options->reader;
	struct snapshot_load_options first = *options;
	enum snapshot_outcome outcome;
	uint32_t replica_count;

	assert(info == options->info);
	recovery_recall_saved_table(cluster);
	replica_count = count_replicas(info, cluster);
	first.keeps_reserve = replica_count > 0;
	outcome = snapshot_load(&first, loaded);
	if (outcome != SNAPSHOT_NONE || replica_count == 0)
		return outcome;
	make_replicas_former(info, cluster);
	log_warning(cluster_log(cluster), "snapshot",
		    "its saved replicas do not fit into memory, so it starts without them",
		    "partitions=%u", replica_count);
	snapshot_load_undo(options);
	*options->reader = start;
	return snapshot_load(options, loaded);
}
