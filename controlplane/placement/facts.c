/* SPDX-License-Identifier: BSD-3-Clause */
/* Builds the input of a plan from the members' records, the table and the reported sizes. */
#include "controlplane/placement/facts.h"

#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/placement/placement_state.h"
#include "controlplane/placement/plan/plan.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/partition_goal.h"
#include "storage/memory/item.h"
#include "storage/index/room.h"

/* With fewer items than this, their average size says little about those to come. */
#define ITEMS_TELLING 1000u

/* Returns the average size of an item on the members that have at least ITEMS_TELLING items, or 0
 * if none has so many.
 */
static uint64_t find_item_size(const struct cluster *cluster)
{
	struct room_need all = { 0 };

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (member && member->node.health.room.entries >= ITEMS_TELLING) {
			all.bytes += member->node.health.room.used_bytes;
			all.entries += member->node.health.room.entries;
		}
	}
	return all.bytes / MAX(all.entries, 1);
}

/* Returns how many bytes of items a member can hold, or 0 if it evicts or announces no limit. Its
 * index may be full before its memory is, which depends on the size of the items. A member with few
 * items is assumed to get items of 'item_size'.
 */
static uint64_t find_capacity(struct room room, uint32_t copies, uint64_t item_size)
{
	uint64_t more;

	if (room.evicts || room.capacity == 0)
		return 0;
	if (room.entries < ITEMS_TELLING) {
		room.entries = item_size > 0 ? 1 + room.used_bytes / item_size : 0;
		room.used_bytes = MAX(room.used_bytes, room.entries * item_size);
	}
	room_first_limit(&room, cluster_room_use(copies), &more);
	return MAX(room.used_bytes + more, 1);
}

void placement_collect_unnamed(const struct cluster *cluster, struct node_health *health)
{
	health->unnamed = (struct room_need){ 0 };
	for (uint32_t p = 0;
	     cluster_uses_table(cluster) && p < cluster_owners(cluster)->partition_count; p++) {
		const struct room_need size = placement_of(cluster)->sizes[p].own;

		if (cluster_is_mine(cluster, p) || cluster_own_entry(cluster, p)->epoch != 0)
			continue;
		health->unnamed.bytes += size.bytes;
		health->unnamed.entries += size.entries;
	}
}

struct room placement_room_of(const struct node *node)
{
	struct room room = node->health.room;
	const uint64_t bytes = MIN(node->health.unnamed.bytes, room.used_bytes);

	room.used_bytes -= bytes;
	room.free_bytes += bytes;
	room.entries -= MIN(node->health.unnamed.entries, room.entries);
	return room;
}

static int compare_ids(const void *a, const void *b)
{
	const struct plan_member *left = a, *right = b;

	return (left->id > right->id) - (left->id < right->id);
}

static void gather_members(const struct cluster *cluster, struct plan_facts *facts)
{
	uint64_t item_size = find_item_size(cluster);

	facts->member_count = 0;
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);
		const struct node *node;

		if (!cluster_is_planned_with(cluster, member))
			continue;
		node = &member->node;
		facts->members[facts->member_count++] = (struct plan_member){
			.id = node->id,
			.weight = member_is_serving(member) ? node->weight : 0,
			.memory_mb = node->memory_mb,
			.workers = MAX(node->workers, 1u),
			.zone = node->zone,
			.is_leaving = node->state != NODE_ACTIVE,
			.used = placement_room_of(node).used_bytes,
			.capacity =
				find_capacity(placement_room_of(node), facts->copies, item_size),
		};
	}
	qsort(facts->members, facts->member_count, sizeof(facts->members[0]), compare_ids);
}

static struct plan_holders find_holders(const struct cluster *cluster,
					const struct plan_facts *facts, uint32_t partition)
{
	const struct node *backups[BACKUP_COUNT_MAX];
	uint32_t count = cluster_find_backups(cluster, partition, backups), next = 1;
	struct plan_holders holders = PLAN_NO_HOLDERS;

	holders.members[0] =
		plan_find_member(facts, cluster_table_owner(cluster_owners(cluster), partition));
	for (uint32_t i = 0; i < count && holders.members[0] != PLAN_NOBODY; i++) {
		uint16_t backup = plan_find_member(facts, backups[i]->id);

		if (!plan_holders_have(&holders, backup))
			holders.members[next++] = backup;
	}
	return holders;
}

bool placement_is_held_here(const struct cluster *cluster, const struct plan_facts *facts,
			    uint32_t partition)
{
	const uint16_t *holders = facts->partitions[partition].now.members;

	for (uint32_t i = 0; i < COPY_COUNT_MAX && holders[i] != PLAN_NOBODY; i++) {
		if (facts->members[holders[i]].id == cluster_self_id(cluster))
			return true;
	}
	return false;
}

static void gather_sizes(const struct cluster *cluster, struct plan_facts *facts)
{
	uint32_t held[NODE_COUNT_MAX] = { 0 };
	uint64_t now_ms = cluster_now(cluster);

	for (uint32_t p = 0; p < facts->partition_count; p++) {
		const uint16_t *holders = facts->partitions[p].now.members;

		for (uint32_t i = 0; i < COPY_COUNT_MAX && holders[i] != PLAN_NOBODY; i++)
			held[holders[i]]++;
	}
	for (uint32_t p = 0; p < facts->partition_count; p++) {
		struct plan_partition *partition = &facts->partitions[p];
		const struct cluster_size *size = &placement_of(cluster)->sizes[p];
		uint16_t owner = partition->now.members[0];

		if (placement_is_held_here(cluster, facts, p))
			partition->size = size->own.bytes;
		else if (now_ms < size->reported_until_ms)
			partition->size = size->reported_bytes;
		else if (owner != PLAN_NOBODY)
			partition->size = facts->members[owner].used / held[owner];
	}
}

void placement_gather_facts(const struct cluster *cluster, uint32_t copies,
			    struct plan_facts *facts)
{
	facts->partition_count = cluster_owners(cluster)->partition_count;
	facts->copies = copies;
	facts->fixes_owners = facts->keeps_shares = false;
	facts->relieves = facts->relieves_owners = false;
	gather_members(cluster, facts);
	for (uint32_t p = 0; p < facts->partition_count; p++)
		facts->partitions[p] =
			(struct plan_partition){ .now = find_holders(cluster, facts, p),
						 .aimed = PLAN_NO_HOLDERS };
	gather_sizes(cluster, facts);
}

struct placement_draft *placement_begin_draft(const struct cluster *cluster, uint32_t copies)
{
	struct placement_draft *draft =
		cluster_owners(cluster)->partition_count > 0 ? malloc(sizeof(*draft)) : NULL;

	if (draft)
		placement_gather_facts(cluster, copies, &draft->facts);
	return draft;
}

struct placement_draft *placement_begin_present_draft(const struct cluster *cluster)
{
	return placement_begin_draft(cluster, 1 + cluster_backups_wanted(cluster));
}

int placement_draft_rebalance(struct placement_draft *draft)
{
	draft->facts.relieves = draft->facts.relieves_owners = true;
	return plan_make(&draft->plan, &draft->facts);
}

void placement_note_size(struct cluster *cluster, uint32_t partition, struct room_need size)
{
	placement_of(cluster)->sizes[partition].own = size;
}
