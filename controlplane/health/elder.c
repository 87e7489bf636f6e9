/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds a member that was admitted before this process. It compares the versions of the table's rows, so it depends on no clock. */
#include "controlplane/health/elder.h"

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/table/cluster_table.h"

static bool runs_with_weight(const struct cluster *cluster, const struct node_instance *instance)
{
	const struct member *member = membership_find(cluster_members(cluster), instance->id);

	return member_is_present(member) && member->node.weight > 0 &&
	       member->node.generation == instance->generation;
}

bool cluster_has_elder(const struct cluster *cluster, struct cluster_elder *elder)
{
	const struct cluster_table *table = cluster_table_of(cluster);
	const struct table_member *own =
		table ? cluster_table_find(table, cluster_self_id(cluster)) : NULL;

	if (!own || !cluster_has_lease(cluster))
		return table != NULL;
	if (!elder->is_admitted)
		*elder = (struct cluster_elder){ .is_admitted = true, .own_version = own->version };
	if (runs_with_weight(cluster, &elder->instance))
		return true;
	for (uint32_t row = 0; row < table->member_end; row++) {
		if (table->members[row].version < elder->own_version &&
		    runs_with_weight(cluster, &table->members[row].instance)) {
			elder->instance = table->members[row].instance;
			return true;
		}
	}
	return false;
}
