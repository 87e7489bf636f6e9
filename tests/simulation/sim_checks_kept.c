/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks that a kept copy is only a hint (invariant 28), and removes some of its items to show it. */
#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/recovery/recovery_state.h"
#include "storage/shard_copy.h"
#include "tests/simulation/sim_state.h"

#define INVARIANT 28u
#define TURNS_PER_REMOVAL 100u

static void remove_any_item(struct sim *sim, const struct sim_node *node, struct partition *copy)
{
	struct partition_scan scan;
	const struct item *item;

	partition_scan_open(copy, &scan);
	scan.next = sim_below(sim, scan.end + 1);
	if (partition_scan_next(copy, &scan, 1, &item, 1) == 1) {
		const struct record record = record_of_removal(item, item->version);

		shard_forget(sim_node_core_of(node, partition_number(copy))->shard, copy, &record,
			     1);
	}
}

void sim_check_kept(struct sim *sim, uint32_t index)
{
	const struct sim_node *node = sim->servers[index].node;
	const struct replica_manager *manager = migrator_manager(node->migrator);

	for (uint32_t p = 0; manager->replica && p < sim->partition_count; p++) {
		struct partition *copy = unit_dataplane_partition(&node->dataplane, p);
		const struct replica *replica = &manager->replica[p];
		const bool is_kept =
			replica->spare.kind == SPARE_KEPT && replica_is(replica, MANAGER_IDLE);
		const bool catches_up = replica->held.way == SYNC_BY_CATCH_UP &&
					replica_is(replica, MANAGER_FOLLOWING) &&
					partition_is_merging(copy);

		if (replica->spare.kind == SPARE_OLD && !replica->has_command &&
		    partition_is_merging(copy))
			sim_history_violate(
				&sim->history, INVARIANT,
				"node %u takes a changed copy of partition %u for a last resort",
				index, p);
		if (!is_kept && !catches_up)
			continue;
		if (sim_node_serves(node, p) || !partition_is_merging(copy) ||
		    replica->entry.epoch != 0 ||
		    (recovery_of(node->cluster)->offers.old_versions[p] != 0 &&
		     replica->spare.kind != SPARE_COMPARED) ||
		    recovery_stage(node->cluster, p) != RECOVERY_IDLE)
			sim_history_violate(
				&sim->history, INVARIANT,
				"node %u serves, names or offers its kept copy of partition %u",
				index, p);
		else if (is_kept && !sim->options.script && sim_below(sim, TURNS_PER_REMOVAL) == 0)
			remove_any_item(sim, node, copy);
	}
}
