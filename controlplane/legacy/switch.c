/* SPDX-License-Identifier: BSD-3-Clause */
/* From the votes of all members to the table, once in a cluster's life.
 *
 * 1. The member with the lowest id begins when all members run, can use the table, and move or restore nothing.
 * 2. Each member that hears of it gives no further vote. It notes that in its state file, and then says so in its record.
 * 3. When the first has the votes of all, it makes the first table from each partition's newest entry.
 *
 * Owners serve throughout. Nothing changes hands from 2 to 3, so a member that dies then must be started again or removed. No step is undone.
 */
#include <stdlib.h>
#include <string.h>

#include "controlplane/cluster/cluster_state.h"
#include "dataplane/wire/wire_format.h"

/* NULL: no member that counts has this index. */
static const struct member *member_at(const struct cluster *cluster, uint32_t index)
{
	const struct member *member = membership_at(cluster_members(cluster), index);

	return member && member_may_serve_again(member) ? member : NULL;
}

static bool is_first(const struct cluster *cluster)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		if (member_at(cluster, i) &&
		    member_at(cluster, i)->node.id < cluster->config.self.id)
			return false;
	}
	return true;
}

const struct member *legacy_find_obstacle(const struct cluster *cluster, const char **reason)
{
	const struct member *absent = NULL;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = member_at(cluster, i);

		*reason = "runs an earlier release: upgrade it, or remove it";
		if (member && !(member->node.features & WIRE_FEATURE_TABLE))
			return member;
		if (member && member_state(member) != MEMBER_ALIVE)
			absent = member;
	}
	*reason = "is away: start it again, or remove it";
	return absent;
}

/* The first table lets every life expire that is not a member's present one. */
static bool has_overlap(const struct cluster *cluster)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = member_at(cluster, i);

		if (member && member->node.health.overlap_count > 0)
			return true;
	}
	return false;
}

/* The first table would show the epochs of that member's unfinished votes, and its snapshot would seem outdated. */
static bool is_any_restoring(const struct cluster *cluster)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = member_at(cluster, i);

		if (member && member->node.health.troubles & NODE_TROUBLE_RESTORING)
			return true;
	}
	return false;
}

static bool may_begin(const struct cluster *cluster)
{
	struct partition_set moving;
	const char *reason;

	if (!cluster_has_lease(cluster) || !is_first(cluster) ||
	    legacy_find_obstacle(cluster, &reason) || has_overlap(cluster) ||
	    is_any_restoring(cluster))
		return false;
	cluster_collect_moving(cluster, &moving);
	return partition_set_is_empty(&moving);
}

static bool has_begun(const struct cluster *cluster)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (member && member->node.way != NODE_WAY_VOTES)
			return true;
	}
	return false;
}

static void end_votes(struct cluster *cluster, bool begins)
{
	struct node self = *gossip_self(cluster->gossip);

	if (self.way != NODE_WAY_VOTES || !(self.features & WIRE_FEATURE_TABLE) ||
	    !(cluster->table.node || begins || has_begun(cluster)) || !table_driver_open(cluster) ||
	    !cluster->table.has_saved)
		return;
	log_info(cluster->options.log, "cluster",
		 "all members run this release, so the cluster switches to its table: release "
		 "0.2.0 can no longer join");
	self.way = NODE_WAY_SWITCHING;
	cluster_step(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}

/* Only a minority may have accepted the entry. The next claim would have built on it all the same, because it hears the same votes. */
static struct partition_entry find_first_entry(const struct cluster *cluster, uint32_t partition)
{
	const struct partition_owner *owner = &gossip_map(cluster->gossip)->partitions[partition];
	const struct partition_entry *entry = cluster_entry(cluster, partition);
	const struct member *member = membership_find(cluster_members(cluster), owner->owner);

	if (entry->epoch > owner->epoch ||
	    (entry->epoch == owner->epoch && entry->owner.id == owner->owner))
		return *entry;
	return (struct partition_entry){ .epoch = owner->epoch,
					 .owner = { owner->owner,
						    member ? member->node.generation : 0 } };
}

static void make_first_table(struct cluster *cluster)
{
	struct cluster_table *table = cluster_table_create(cluster->config.partition_count);

	if (!table)
		return;
	table->copies = cluster_copies_in_records(cluster);
	for (uint32_t p = 0; p < table->partition_count; p++)
		table->entries[p] = find_first_entry(cluster, p);
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (cluster_is_counted(member))
			table->members[table->member_end++] = table_driver_describe(&member->node);
	}
	table_driver_found(cluster, table);
	table_driver_run(cluster);
}

/* Returns whether this node has the last votes of all members. With 'asks' it asks those that are missing. */
static bool gather(struct cluster *cluster, bool asks)
{
	bool has_all = true;

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = member_at(cluster, i);

		if (!member || cluster->legacy.gathered[i] == member->node.id)
			continue;
		has_all = false;
		if (asks && member_state(member) == MEMBER_ALIVE)
			cluster_exchange(cluster, &member->node.control, GOSSIP_SCOPE_ALL,
					 (struct cluster_exchange_purpose){
						 .kind = CLUSTER_EXCHANGE_GOSSIP });
	}
	return has_all;
}

static void go_on(struct cluster *cluster, bool asks)
{
	if (gossip_self(cluster->gossip)->way == NODE_WAY_SWITCHING &&
	    !cluster->legacy.has_seen_table && is_first(cluster) && gather(cluster, asks) &&
	    !has_overlap(cluster))
		make_first_table(cluster);
}

/* The first table may have ended with its maker. The states of all members have to show that nobody has it. */
static void forget_lost_table(struct cluster *cluster)
{
	if (!cluster->legacy.has_seen_table ||
	    cluster_now(cluster) - cluster->legacy.table_seen_ms <= cluster->config.fence_ms)
		return;
	cluster->legacy.has_seen_table = false;
	memset(cluster->legacy.gathered, 0, sizeof(cluster->legacy.gathered));
}

void legacy_tick_switch(struct cluster *cluster)
{
	forget_lost_table(cluster);
	end_votes(cluster, !cluster->table.node && may_begin(cluster));
	go_on(cluster, true);
}

void legacy_hear_state(struct cluster *cluster)
{
	end_votes(cluster, false);
	for (uint32_t i = 1;
	     cluster->table.node && i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = member_at(cluster, i);

		if (member && member->node.id == cluster->legacy.fencing.teller &&
		    cluster->legacy.fencing.is_teller_switching)
			cluster->legacy.gathered[i] = member->node.id;
	}
	go_on(cluster, false);
}

void legacy_see_table(struct cluster *cluster)
{
	if (!cluster->legacy.has_seen_table)
		cluster->legacy.last_lease_ms =
			cluster->lease.is_held ? cluster->lease.until_ms : 0;
	cluster->legacy.has_seen_table = true;
	cluster->legacy.table_seen_ms = cluster_now(cluster);
}

bool legacy_may_hold_leases(const struct cluster *cluster)
{
	uint32_t waiting = 0;

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		waiting += cluster_is_counted(member) && member->node.way == NODE_WAY_SWITCHING;
	}
	return 2 * waiting > cluster_count_members(cluster);
}
