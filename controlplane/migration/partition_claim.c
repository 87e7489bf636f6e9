/* SPDX-License-Identifier: BSD-3-Clause */
/* An operator's claims: by the migration of the partition that is under way here, or else by the map. */
#include "controlplane/migration/partition_claim.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/migrator.h"
#include "controlplane/recovery/contract.h"

/* A member that has just joined may be in the map before its record comes. */
static int need_known_owner(const struct cluster *cluster, uint32_t partition,
			    struct partition_claims *claims)
{
	uint64_t owner = cluster_table_owner(cluster_owners(cluster), partition);

	if (owner == 0 || membership_find(cluster_members(cluster), owner) ||
	    !cluster_is_active(cluster, &cluster_entry(cluster, partition)->owner))
		return 0;
	claims->wait_s = 1;
	return refuse(
		claims->error, -EAGAIN,
		"this node does not know the owner of partition %u yet: try again in a second",
		partition);
}

/* Both ways of a claim rely on this: no node that is cut off serves the partition. */
static int need_abandoned(const struct cluster *cluster, uint32_t partition,
			  struct partition_claims *claims)
{
	uint64_t left_ms;
	const struct member *server = recovery_find_unheard_server(cluster, partition, &left_ms);

	if (!server)
		return 0;
	if (left_ms == CLUSTER_NEVER)
		return refuse(claims->error, -EAGAIN,
			      "this node cannot reach a majority of the voters, so it must not "
			      "take partitions: start %s again, or start an empty node with "
			      "node.name %s in its place; or, if it is off for good, run godwitctl "
			      "cluster remove %s --is-off",
			      server->node.name, server->node.name, server->node.name);
	claims->wait_s = (uint32_t)((left_ms + 999) / 1000);
	return refuse(claims->error, -EAGAIN,
		      "%s does not answer, but if it is only cut off it may still serve the "
		      "partition for %u s: try again after that time",
		      server->node.name, claims->wait_s);
}

static int take(struct cluster *cluster, struct migrator *migrator, uint32_t partition,
		struct partition_claims *claims)
{
	int result = 0;

	if (partition < cluster_owners(cluster)->partition_count)
		result = need_known_owner(cluster, partition, claims);
	if (result == 0 && partition < cluster_owners(cluster)->partition_count)
		result = need_abandoned(cluster, partition, claims);
	if (result == 0) {
		result = migrator_claim(migrator, partition, claims->error);
		if (result == -ENOENT)
			result = recovery_claim(cluster, partition, claims->error);
	}
	claims->count += result == 0;
	if (result == 0)
		partition_set_add(&claims->partitions, partition);
	return result;
}

int partition_claim(struct cluster *cluster, struct migrator *migrator, uint32_t partition,
		    struct partition_claims *claims)
{
	*claims = (struct partition_claims){ 0 };
	return take(cluster, migrator, partition, claims);
}

static void add_count(struct partition_claims *claims)
{
	size_t size = strlen(claims->error);

	if (claims->count > 0)
		snprintf(claims->error + size, sizeof(claims->error) - size,
			 "; %u other partitions were claimed", claims->count);
}

int partition_claim_all_of(struct cluster *cluster, struct migrator *migrator, const char *name,
			   struct partition_claims *claims)
{
	const struct cluster_table *owners = cluster_owners(cluster);
	uint64_t id = cluster_id_of_name(cluster, name);
	int result = 0;

	*claims = (struct partition_claims){ 0 };
	for (uint32_t p = 0; id != 0 && result == 0 && p < owners->partition_count; p++) {
		if (cluster_table_owner(owners, p) == id)
			result = take(cluster, migrator, p, claims);
	}
	if (result != 0)
		add_count(claims);
	else if (claims->count == 0)
		result = refuse(claims->error, -ENOENT,
				"%.64s owns no partition; see godwitctl partitions", name);
	return result;
}
