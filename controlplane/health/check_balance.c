/* SPDX-License-Identifier: BSD-3-Clause */
/* Advises about a load or a use of memory that no plan can even out. */
#include <stdio.h>
#include <stdlib.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/health/findings.h"
#include "controlplane/placement/contract.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/util/printable.h"

/* The check gives advice if one member will be full before this percentage of the cluster's memory is used. */
#define USABLE_PERCENT_MIN 65u

static void check_hot_key(struct findings *f, const struct node_key *key)
{
	const struct cluster_table *owners = cluster_owners(f->cluster);
	char text[4 * KEY_SIZE_MAX + 1], name[NODE_NAME_SIZE];
	uint32_t partition;
	FILE *stream;

	if (key->size == 0 || owners->partition_count == 0 ||
	    !(stream = fmemopen(text, sizeof(text), "w")))
		return;
	printable_write(key->bytes, key->size, "", stream);
	fclose(stream);
	partition = cluster_table_partition_of(owners, key->bytes, key->size);
	cluster_check_notice(f, "hot_key",
			     "the key \"%s\" in partition %u gives a worker of %s more than its "
			     "share of the load, and no move can divide a key: cache its value in "
			     "the clients, or store it under several keys (see godwitctl hot)",
			     text, partition,
			     membership_name(cluster_members(f->cluster),
					     cluster_table_owner(owners, partition), name));
}

/* Advises if one member will be full long before the others, even after rebalancing. The cause is then in the zones, the
 * weights, the number of copies or one large partition.
 */
static void check_usable_memory(struct findings *f)
{
	struct placement_outlook outlook;
	struct placement_draft *draft;

	/* Too few partitions cannot be spread evenly in any case. cluster_advise_partitions() is the advice for that. */
	if (cluster_owners(f->cluster)->partition_count <
	    2 * cluster_count_takers(f->cluster, 0, 0))
		return;
	draft = placement_begin_present_draft(f->cluster);
	outlook = placement_find_outlook(f->cluster, draft, false);
	if (outlook.first && outlook.usable_percent < USABLE_PERCENT_MIN)
		outlook = placement_find_outlook(f->cluster, draft, true);
	free(draft);
	if (outlook.first && outlook.usable_percent < USABLE_PERCENT_MIN)
		cluster_check_notice(
			f, "fills_first",
			"%s will be full when only %u %% of the cluster's memory is used, because "
			"zones, weights, large partitions or the number of copies give it more "
			"than its memory bears: give it more memory, or add a node to its zone",
			outlook.first->name, outlook.usable_percent);
}

void cluster_advise_balance(struct findings *f)
{
	const struct node *with = placement_find_by_mode(f->cluster, true);
	const struct node *without = placement_find_by_mode(f->cluster, false);

	check_hot_key(f, &placement_planner(f->cluster)->balance.hot_key);
	check_usable_memory(f);
	if (with && without)
		cluster_check_notice(
			f, "balance_differs",
			"cluster.balance is load at %s, but not at %s: partitions move "
			"by their load only when all members have it",
			with->name, without->name);
}
