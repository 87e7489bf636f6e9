/* SPDX-License-Identifier: BSD-3-Clause */
/* A member that is off for good: removed though it has partitions, and though no majority is left to say so. */
#include "controlplane/cluster/cluster_state.h"

#include <errno.h>

#include "controlplane/cluster/resize.h"
#include "controlplane/table/table_leader.h"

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

/* The voters may be able to decide only when this one is known to be off. So its partitions are taken after the removal. */
int cluster_give_up(struct cluster *cluster, const char *name, char *error)
{
	const struct partition_map *map = gossip_map(cluster->gossip);
	uint64_t id = cluster_id_of_name(cluster, name);
	const struct member *member = membership_find(cluster_members(cluster), id);
	uint32_t place = cluster_uses_table(cluster)
				 ? raft_voters_find(&cluster_raft(cluster)->saved.base.voters, id)
				 : RAFT_VOTER_COUNT_MAX;
	int result;

	if ((!member || member_state(member) == MEMBER_REMOVED) && place == RAFT_VOTER_COUNT_MAX)
		return refuse(error, -ENOENT,
			      "no member is named %.64s; godwitctl nodes lists them", name);
	result = member ? check_member(cluster, member, error) : 0;
	if (result != 0)
		return result;
	if (place < RAFT_VOTER_COUNT_MAX)
		cluster->off[place] = id;
	cluster->has_given_up_early |= !cluster_uses_table(cluster);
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

void cluster_note_owner(struct cluster *cluster, const struct partition_owner *owner)
{
	for (uint32_t place = 0; place < RAFT_VOTER_COUNT_MAX; place++) {
		if (cluster->off[place] == owner->owner)
			partition_set_add(&cluster->given_up, owner->partition);
	}
}

/* Whether the partition's owner is still one that was removed, or that only the table knows. */
static bool is_ownerless(const struct cluster *cluster, uint32_t partition)
{
	const struct partition_map *map = gossip_map(cluster->gossip);
	const struct member *owner =
		membership_find(cluster_members(cluster), partition_map_owner(map, partition));

	return !owner || member_state(owner) == MEMBER_REMOVED;
}

/* The operator says that it is off. Should it only be cut off from this node, it has stopped by then. */
static bool may_serve(const struct cluster *cluster, uint32_t partition)
{
	const struct member *owner =
		membership_find(cluster_members(cluster),
				partition_map_owner(gossip_map(cluster->gossip), partition));

	return owner && cluster_now(cluster) <
				owner->heard_ms + table_lease_wait_ms(cluster->config.fence_ms);
}

/* A member that started after the operator's order may have brought a map in which the removed member owns further partitions. */
static void give_up_by_first_table(struct cluster *cluster)
{
	cluster->has_given_up_early = false;
	for (uint32_t p = 0; p < cluster->config.partition_count; p++) {
		const struct member *owner = membership_find(cluster_members(cluster),
							     cluster_entry(cluster, p)->owner.id);

		if (owner && member_state(owner) == MEMBER_REMOVED)
			partition_set_add(&cluster->given_up, p);
	}
}

void cluster_tick_given_up(struct cluster *cluster)
{
	const struct partition_set *given_up = &cluster->given_up;
	char error[CLUSTER_ERROR_SIZE];

	if (!cluster_uses_table(cluster))
		return;
	if (cluster->has_given_up_early)
		give_up_by_first_table(cluster);
	for (uint32_t p = partition_set_next(given_up, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(given_up, p + 1)) {
		if (is_ownerless(cluster, p) && !may_serve(cluster, p))
			cluster_propose(cluster,
					&(struct table_command){
						.verb = TABLE_END_LIFE,
						.life = cluster_entry(cluster, p)->owner });
		if (is_ownerless(cluster, p) &&
		    (may_serve(cluster, p) || cluster_claim(cluster, p, error) != 0))
			return; /* or there is no majority yet: others are dead as well */
		partition_set_remove(&cluster->given_up, p);
	}
}
