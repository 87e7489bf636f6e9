/* SPDX-License-Identifier: BSD-3-Clause */
/* A member that is off for good: removed though it has partitions, and though no majority is left to say so. */
#include "controlplane/cluster/cluster_state.h"

#include <errno.h>

#include "controlplane/cluster/resize.h"

/* Whether 'member' may be given up; it is not NULL. */
static int check_member(const struct cluster *cluster, const struct member *member, char *error)
{
	const char *name = member->node.name;

	if (member->node.id == cluster->config.self.id)
		return refuse(
			error, -EPERM,
			"this node is running: only a member that is off can be removed like this");
	if (member_state(member) <= MEMBER_SUSPECT)
		return refuse(error, -EBUSY,
			      "%s is not known to be dead: stop it, and try again when godwitctl "
			      "nodes shows it as dead",
			      name);
	return resize_check(cluster_members(cluster), gossip_map(cluster->gossip), member->node.id,
			    &cluster->yielding, error, CLUSTER_ERROR_SIZE);
}

/* The removal takes the member out of the majority that is needed to take its partitions. So they are taken after it. */
int cluster_give_up(struct cluster *cluster, const char *name, char *error)
{
	const struct partition_map *map = gossip_map(cluster->gossip);
	uint64_t id = node_name_is_valid(name) ? node_id_of_name(name) : 0;
	const struct member *member = membership_find(cluster_members(cluster), id);
	int result;

	if (!member || member_state(member) == MEMBER_REMOVED)
		return refuse(error, -ENOENT,
			      "no member is named %.64s; godwitctl nodes lists them", name);
	result = check_member(cluster, member, error);
	if (result != 0)
		return result;
	for (uint32_t p = 0; p < map->partition_count; p++) {
		if (partition_map_owner(map, p) == id)
			partition_set_add(&cluster->given_up, p);
	}
	log_warning(cluster->options.log, "cluster",
		    cluster_backups_wanted(cluster) > 0
			    ? "removes a member that the operator reported as off for good: its "
			      "partitions without a backup are lost"
			    : "removes a member that the operator reported as off for good: its "
			      "data is lost",
		    "node=%s partitions=%u", name, cluster_count_uncopied(cluster, id));
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_REMOVE, .id = id });
	return 0;
}

/* Whether the partition's owner is still one that was removed. */
static bool is_ownerless(const struct cluster *cluster, uint32_t partition)
{
	const struct partition_map *map = gossip_map(cluster->gossip);
	const struct member *owner =
		membership_find(cluster_members(cluster), partition_map_owner(map, partition));

	return owner && member_state(owner) == MEMBER_REMOVED;
}

/* The operator says that it is off. Should it only be cut off from this node, it has stopped by then. */
static bool may_serve(const struct cluster *cluster, uint32_t partition)
{
	const struct member *owner =
		membership_find(cluster_members(cluster),
				partition_map_owner(gossip_map(cluster->gossip), partition));

	return cluster_now(cluster) < owner->heard_ms + fence_wait_ms(cluster->config.fence_ms);
}

void cluster_tick_given_up(struct cluster *cluster)
{
	const struct partition_set *given_up = &cluster->given_up;
	char error[CLUSTER_ERROR_SIZE];

	for (uint32_t p = partition_set_next(given_up, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(given_up, p + 1)) {
		if (is_ownerless(cluster, p) &&
		    (may_serve(cluster, p) || cluster_claim(cluster, p, error) != 0))
			return; /* or there is no majority yet: others are dead as well */
		partition_set_remove(&cluster->given_up, p);
	}
}
