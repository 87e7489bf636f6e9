/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts copies by the table. */
#include "controlplane/migration/copies/refill.h"

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/keeper_state.h"

#define LOOK_MS 1000u

static bool lacks_copy(const struct keeper *keeper, uint32_t partition)
{
	const struct partition_entry *entry = cluster_entry(keeper->options.cluster, partition);
	uint32_t count = 0;

	for (uint32_t i = 0; i <= BACKUP_COUNT_MAX; i++)
		count += keeper_find(keeper, partition_entry_life(entry, i)) != NULL;
	return count <= keeper->backups_wanted;
}

void refill_look(struct keeper *keeper)
{
	uint32_t count = 0;

	if (!keeper->is_able || !keeper_is_due(keeper, &keeper->refill.look_at_ms, LOOK_MS))
		return;
	for (uint32_t p = 0; p < cluster_owners(keeper->options.cluster)->partition_count; p++) {
		if (lacks_copy(keeper, p))
			return;
		count += partition_entry_names(cluster_entry(keeper->options.cluster, p),
					       &keeper->self);
	}
	keeper->refill.is_known = true;
	keeper->refill.copy_count = count;
}

bool refill_covers(const struct keeper *keeper, uint32_t partition)
{
	uint32_t others =
		keeper->role_count - !replica_is(&keeper->replica[partition], KEEPER_IDLE);

	return lacks_copy(keeper, partition) &&
	       (!keeper->refill.is_known || others < keeper->refill.copy_count);
}
