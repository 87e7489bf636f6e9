/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the partitions whose sequence of versions nears its end. Their owner takes them again, in the next epoch. */
#ifndef CONTROLPLANE_MIGRATION_COPIES_EPOCH_RENEWAL_H
#define CONTROLPLANE_MIGRATION_COPIES_EPOCH_RENEWAL_H

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/manager_state.h"
#include "storage/partition.h"
#include "storage/base/version.h"

/* The last quarter is left for a cluster that cannot decide at once: it lasts three days at a million writes a second. */
#define RENEWAL_SEQUENCE (UINT64_C(3) << (VERSION_SEQUENCE_BITS - 2))
#define RENEWAL_LOOK_MS 1000u

/* This also holds for a sequence that has carried under an earlier release. */
static inline bool renewal_is_due(const struct replica_manager *manager, uint32_t partition)
{
	const uint32_t epoch =
		cluster_table_epoch(cluster_owners(manager->options.cluster), partition);
	struct partition_stats stats;

	if (epoch >= PARTITION_EPOCH_MAX ||
	    !partition_set_has(cluster_held(manager->options.cluster), partition))
		return false;
	partition_stats(dataplane_partition(manager->options.dataplane, partition), &stats);
	return stats.version_last >= version_make(epoch, RENEWAL_SEQUENCE);
}

#endif
