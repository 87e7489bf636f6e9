/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks at whether each partition would survive the death of a node. */
#include "controlplane/cluster/cluster_check_parts.h"
#include "controlplane/cluster/cluster_state.h"
#include "dataplane/wire/wire_format.h"

static uint32_t count_keepers(const struct findings *f)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(f->cluster)); i++) {
		const struct member *member = cluster_check_living(f, i);

		count += member && member->node.state == NODE_ACTIVE && member->node.weight > 0;
	}
	return count;
}

static void check_missing(struct findings *f, uint32_t wanted)
{
	const struct node *backups[BACKUP_COUNT_MAX];
	uint32_t count = 0, first = 0;

	for (uint32_t p = 0; p < gossip_map(f->cluster->gossip)->partition_count; p++) {
		if (cluster_find_backups(f->cluster, p, backups) < wanted && count++ == 0)
			first = p;
	}
	if (count == 0)
		return;
	cluster_check_found(
		f, "copies_missing", "%u partitions have fewer than %u copies, the first is %u: %s",
		count, wanted + 1, first,
		count_keepers(f) > wanted
			? "do not stop a node until they are copied; if this message stays, the "
			  "log of the owner says why"
			: "start or add nodes with a cluster.weight above 0, one for each copy");
}

static void check_setting(struct findings *f)
{
	const struct member *old =
		membership_find_lacking(cluster_members(f->cluster), WIRE_FEATURE_COPIES);

	if (old && gossip_self(f->cluster->gossip)->backups > 0)
		cluster_check_found(f, "copies_unsupported",
				    "partitions have no backups, because %s runs a release without "
				    "copies: upgrade it",
				    old->node.name);
}

void cluster_check_copies(struct findings *f)
{
	uint32_t wanted = cluster_backups_wanted(f->cluster);

	check_setting(f);
	if (wanted == 0)
		return;
	check_missing(f, wanted);
	if (cluster_count_members(f->cluster) == 2)
		cluster_check_found(f, "no_failover",
				    "two members cannot fail over: if one dies, the other keeps "
				    "the data but stops serving. "
				    "Add a third node; with cluster.weight: 0 it only votes");
}
