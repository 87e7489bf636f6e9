/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts copies by the table. */
#include "controlplane/migration/copies/refill.h"

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/manager_state.h"

#define LOOK_MS 1000u

static bool lacks_copy(const struct replica_manager *manager, uint32_t partition)
{
	const struct partition_entry *entry = cluster_entry(manager->options.cluster, partition);
	uint32_t count = 0;

	for (uint32_t i = 0; i <= BACKUP_COUNT_MAX; i++)
		count += manager_find(manager, partition_entry_instance(entry, i)) != NULL;
	return count <= manager->backups_wanted;
}

void refill_look(struct replica_manager *manager)
{
	uint32_t count = 0;

	if (!manager->is_able || !manager_is_due(manager, &manager->refill.look_at_ms, LOOK_MS))
		return;
	for (uint32_t p = 0; p < cluster_owners(manager->options.cluster)->partition_count; p++) {
		if (lacks_copy(manager, p))
			return;
		count += partition_entry_names(cluster_entry(manager->options.cluster, p),
					       &manager->self);
	}
	manager->refill.is_known = true;
	manager->refill.copy_count = count;
}

bool refill_covers(const struct replica_manager *manager, uint32_t partition)
{
	uint32_t others =
		manager->role_count - !replica_is(&manager->replica[partition], MANAGER_IDLE);

	return lacks_copy(manager, partition) &&
	       (!manager->refill.is_known || others < manager->refill.copy_count);
}
