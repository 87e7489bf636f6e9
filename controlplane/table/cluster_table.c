/* SPDX-License-Identifier: BSD-3-Clause */
/* The conditions and the effects of the commands. */
#include "controlplane/table/cluster_table.h"

#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/membership/partition_map.h"
#include "controlplane/table/partition_home.h"
#include "dataplane/wire/wire_partition.h"

struct cluster_table *cluster_table_create(uint32_t partition_count)
{
	struct cluster_table *table =
		calloc(1, sizeof(*table) + partition_count * (sizeof(table->entries[0]) +
							      2 * sizeof(table->goals[0])));

	if (!table)
		return NULL;
	table->partition_count = partition_count;
	table->goals = (struct partition_goal *)&table->entries[partition_count];
	table->homes = table->goals + partition_count;
	return table;
}

uint32_t cluster_table_partition_of(const struct cluster_table *table, const void *key, size_t size)
{
	return wire_place_key(key, size, table->partition_count, table->has_slots);
}

/* The row of the node; for id 0 the first free one. NODE_COUNT_MAX: there is none. */
static uint32_t find_row(const struct cluster_table *table, uint64_t id)
{
	for (uint32_t row = 0; row < table->member_end; row++) {
		if (table->members[row].instance.id == id)
			return row;
	}
	return id == 0 ? table->member_end : NODE_COUNT_MAX;
}

const struct table_member *cluster_table_find(const struct cluster_table *table, uint64_t id)
{
	uint32_t row = id != 0 ? find_row(table, id) : NODE_COUNT_MAX;

	return row < NODE_COUNT_MAX ? &table->members[row] : NULL;
}

enum table_standing cluster_table_standing_of(const struct cluster_table *table,
					      const struct node_instance *instance)
{
	const struct table_member *member = cluster_table_find(table, instance->id);

	return member && node_instance_equals(&member->instance, instance) ? member->standing
									   : TABLE_EXPIRED;
}

bool cluster_table_names(const struct cluster_table *table, uint64_t id)
{
	for (uint32_t p = 0; p < table->partition_count; p++) {
		for (uint32_t i = 0; i <= BACKUP_COUNT_MAX; i++) {
			if (partition_entry_instance(&table->entries[p], i)->id == id)
				return true;
		}
	}
	return false;
}

bool cluster_table_is_vacant(const struct cluster_table *table, uint32_t partition,
			     const struct node_instance *taker)
{
	const struct node_instance *owner = &table->entries[partition].owner;

	return node_instance_equals(owner, taker) ||
	       cluster_table_standing_of(table, owner) == TABLE_EXPIRED;
}

/* Returns the places of all instances but one, as TABLE_PLACE_BITS describes them. */
static uint32_t find_places_without(const struct partition_entry *entry,
				    const struct node_instance *dropped)
{
	uint32_t places = 0;

	for (uint32_t i = 1 + BACKUP_COUNT_MAX; i > 0; i--) {
		const struct node_instance *instance = partition_entry_instance(entry, i - 1);

		if (instance->id != 0 && !node_instance_equals(instance, dropped))
			places = places << TABLE_PLACE_BITS | i;
	}
	return places;
}

struct table_command cluster_table_unbundle(const struct cluster_table *table,
					    const struct table_command *bundle, uint32_t partition)
{
	const struct partition_entry *entry = &table->entries[partition];
	struct table_command single = { .partition = partition,
					.epoch = entry->epoch,
					.change = entry->change };
	struct partition_entry *next = &single.next;
	uint32_t places;
	bool keeps_owner;

	if (bundle->verb == TABLE_TAKE_VACANCIES) {
		single.verb = TABLE_TAKE_VACANT;
		next->epoch = entry->epoch + bundle->epoch;
		next->owner = bundle->instance;
		return single;
	}
	places = bundle->epoch ?: find_places_without(entry, &bundle->instance);
	for (uint32_t i = 0; i <= BACKUP_COUNT_MAX; i++, places >>= TABLE_PLACE_BITS) {
		const uint32_t place = places % (1u << TABLE_PLACE_BITS);

		if (place != 0)
			*(i == 0 ? &next->owner : &next->backups[i - 1]) =
				*partition_entry_instance(entry, place - 1);
	}
	keeps_owner = node_instance_equals(&next->owner, &entry->owner);
	single.verb = keeps_owner ? TABLE_SET_BACKUPS : TABLE_TAKE_COPY;
	next->epoch = keeps_owner ? entry->epoch : entry->epoch + 1;
	next->change = keeps_owner ? entry->change + 1 : 0;
	return single;
}

/* ---- conditions ---- */

static bool allows_member(const struct cluster_table *table, const struct table_command *command)
{
	const struct table_member *row = cluster_table_find(table, command->member.instance.id);

	if (command->member.instance.id == 0 || command->version != (row ? row->version : 0))
		return false;
	if (!row)
		return find_row(table, 0) < NODE_COUNT_MAX;
	return node_instance_equals(&row->instance, &command->member.instance) ||
	       row->standing == TABLE_EXPIRED;
}

static bool allows_instance(const struct cluster_table *table, const struct table_command *command)
{
	const struct table_member *row = cluster_table_find(table, command->instance.id);

	if (!row || !node_instance_equals(&row->instance, &command->instance))
		return false;
	if (command->verb == TABLE_SET_ORDER)
		return row->order != command->order;
	if (command->verb == TABLE_END_INSTANCE)
		return row->standing != TABLE_EXPIRED;
	if (command->verb == TABLE_RETIRE)
		return row->may_vote;
	return row->standing == TABLE_EXPIRED && !cluster_table_names(table, row->instance.id);
}

/* An owner makes new backups itself. A new owner can keep only those that have every write already. */
static bool keeps_only_named(const struct partition_entry *entry,
			     const struct table_command *command)
{
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		const struct node_instance *backup = &command->next.backups[i];

		if (backup->id != 0 &&
		    (command->verb != TABLE_TAKE_COPY || !partition_entry_names(entry, backup)))
			return false;
	}
	return true;
}

static bool allows_partition(const struct cluster_table *table, const struct table_command *command)
{
	const struct partition_entry *entry, *next = &command->next;
	const struct node_instance *proposer =
		command->verb == TABLE_PASS_VACANT ? &command->instance : &next->owner;

	if (command->partition >= table->partition_count || table->is_settling ||
	    cluster_table_standing_of(table, proposer) != TABLE_ACTIVE)
		return false;
	entry = &table->entries[command->partition];
	if (entry->epoch != command->epoch || entry->change != command->change)
		return false;
	if (command->verb == TABLE_SET_BACKUPS)
		return node_instance_equals(&entry->owner, proposer) &&
		       next->epoch == entry->epoch && next->change > entry->change;
	if (next->epoch <= entry->epoch || next->epoch > PARTITION_EPOCH_MAX ||
	    next->owner.id == 0 || !keeps_only_named(entry, command))
		return false;
	if (command->verb == TABLE_TAKE_COPY)
		return partition_entry_names(entry, proposer);
	return command->verb == TABLE_TAKE_GIVEN ||
	       cluster_table_is_vacant(table, command->partition, proposer);
}

static bool allows_bundle(const struct cluster_table *table, const struct table_command *bundle)
{
	const struct partition_set *set = &bundle->partitions;
	uint64_t epochs = 0;
	uint32_t changes = 0;

	for (uint32_t p = partition_set_next(set, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(set, p + 1)) {
		struct table_command single;

		if (p >= table->partition_count)
			return false;
		single = cluster_table_unbundle(table, bundle, p);
		if (!allows_partition(table, &single))
			return false;
		epochs += single.epoch;
		changes += single.change;
	}
	return !partition_set_is_empty(set) && epochs == bundle->version &&
	       changes == bundle->change;
}

static bool is_loss_news(const struct cluster_table *table, const struct partition_loss *loss)
{
	struct partition_loss merged = table->loss;

	partition_loss_merge(&merged, loss);
	return !partition_loss_equals(&merged, &table->loss);
}

static bool allows_piece(const struct cluster_table *table, const struct table_command *command)
{
	for (uint32_t i = 0; i < command->piece.count; i++) {
		if (command->piece.partitions[i] >= table->partition_count)
			return false;
	}
	return command->version == table->plan_version;
}

bool cluster_table_allows(const struct cluster_table *table, const struct table_command *command)
{
	switch (command->verb) {
	case TABLE_SET_MEMBER:
		return allows_member(table, command);
	case TABLE_REMOVE_MEMBER:
	case TABLE_END_INSTANCE:
	case TABLE_RETIRE:
	case TABLE_SET_ORDER:
		return allows_instance(table, command);
	case TABLE_SET_BACKUPS:
	case TABLE_TAKE_COPY:
	case TABLE_TAKE_GIVEN:
	case TABLE_TAKE_VACANT:
	case TABLE_PASS_VACANT:
		return allows_partition(table, command);
	case TABLE_SET_COPIES:
		return command->version == table->copies_version && command->copies >= 1 &&
		       command->copies <= 1 + BACKUP_COUNT_MAX;
	case TABLE_MERGE_LOSS:
		return is_loss_news(table, &command->loss);
	case TABLE_SETTLE:
		return table->is_settling;
	case TABLE_PLAN:
		return allows_piece(table, command);
	case TABLE_DROP_INSTANCE:
	case TABLE_TAKE_VACANCIES:
		return allows_bundle(table, command);
	case TABLE_VERB_END:
		break;
	}
	return false;
}

/* ---- effects ---- */

static void set_member(struct cluster_table *table, uint64_t index,
		       const struct table_member *member)
{
	uint32_t row = find_row(table, member->instance.id);
	enum table_order order = TABLE_NO_ORDER;

	if (row == NODE_COUNT_MAX)
		row = find_row(table, 0);
	else if (table->members[row].order == TABLE_ORDER_LEAVE ||
		 node_instance_equals(&table->members[row].instance, &member->instance))
		order = table->members[row].order;
	table->members[row] = *member;
	table->members[row].order = order;
	table->members[row].version = index;
	table->member_end = MAX(table->member_end, row + 1);
}

static void change_instance(struct cluster_table *table, uint64_t index,
			    const struct table_command *command)
{
	struct table_member *row = &table->members[find_row(table, command->instance.id)];

	row->version = index;
	if (command->verb == TABLE_END_INSTANCE)
		row->standing = TABLE_EXPIRED;
	else if (command->verb == TABLE_RETIRE)
		row->may_vote = false;
	else
		*row = (struct table_member){ 0 };
}

static void follow_goal(struct cluster_table *table, uint32_t partition,
			const struct partition_entry *entry)
{
	if (partition_set_has(&table->open_goals, partition)) {
		partition_goal_follow(&table->goals[partition], entry,
				      table->entries[partition].owner.id);
		if (!partition_goal_is_open(&table->goals[partition]))
			partition_set_remove(&table->open_goals, partition);
	}
}

/* An owner that follows itself does not count, because a cache empties a partition in that way. */
static bool is_succession(const struct partition_entry *entry, const struct table_command *command)
{
	return command->verb == TABLE_TAKE_COPY && command->next.epoch == entry->epoch + 1 &&
	       !node_instance_equals(&command->next.owner, &entry->owner);
}

static void set_entry(struct cluster_table *table, uint64_t index,
		      const struct table_command *command)
{
	const struct partition_entry *entry = &command->next;
	const uint32_t partition = command->partition;
	uint8_t *successions = &table->successions[partition];

	if (is_succession(&table->entries[partition], command))
		*successions = (uint8_t)MIN(*successions + 1, UINT8_MAX);
	else if (command->verb != TABLE_SET_BACKUPS)
		*successions = 0;
	table->pass_versions[partition] = command->verb == TABLE_PASS_VACANT ? index : 0;
	table->homes[partition] = partition_home_after_entry(table, partition, entry);
	follow_goal(table, partition, entry);
	table->entries[partition] = *entry;
}

void cluster_table_set_goal(struct cluster_table *table, uint32_t partition,
			    const struct partition_goal *goal)
{
	table->goals[partition] = *goal;
	partition_set_add(&table->open_goals, partition);
	follow_goal(table, partition, &table->entries[partition]);
}

static void take_piece(struct cluster_table *table, uint64_t index, const struct table_piece *piece)
{
	table->plan = piece->plan;
	table->plan_version = index;
	for (uint32_t i = 0; i < piece->count; i++) {
		const uint32_t p = piece->partitions[i];

		table->homes[p] = partition_home_after_goal(table, p, &piece->goals[i]);
		cluster_table_set_goal(table, p, &piece->goals[i]);
	}
}

static void apply_bundle(struct cluster_table *table, uint64_t index,
			 const struct table_command *bundle)
{
	for (uint32_t p = partition_set_next(&bundle->partitions, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(&bundle->partitions, p + 1)) {
		const struct table_command single = cluster_table_unbundle(table, bundle, p);

		set_entry(table, index, &single);
	}
}

bool cluster_table_apply(struct cluster_table *table, uint64_t index,
			 const struct table_command *command)
{
	if (!cluster_table_allows(table, command))
		return false;
	switch (command->verb) {
	case TABLE_SET_MEMBER:
		set_member(table, index, &command->member);
		break;
	case TABLE_REMOVE_MEMBER:
	case TABLE_END_INSTANCE:
	case TABLE_RETIRE:
		change_instance(table, index, command);
		break;
	case TABLE_SET_ORDER:
		table->members[find_row(table, command->instance.id)].order = command->order;
		break;
	case TABLE_SET_COPIES:
		table->copies = command->copies;
		table->copies_source = command->instance.id;
		table->copies_version = index;
		break;
	case TABLE_MERGE_LOSS:
		partition_loss_merge(&table->loss, &command->loss);
		break;
	case TABLE_SETTLE:
		table->is_settling = false;
		break;
	case TABLE_PLAN:
		take_piece(table, index, &command->piece);
		break;
	case TABLE_DROP_INSTANCE:
	case TABLE_TAKE_VACANCIES:
		apply_bundle(table, index, command);
		break;
	default:
		set_entry(table, index, command);
		break;
	}
	return true;
}

void cluster_table_begin_era(struct cluster_table *table)
{
	table->is_settling = true;
	for (uint32_t p = 0; p < table->partition_count; p++) {
		struct partition_entry *entry = &table->entries[p];

		entry->epoch = MIN(entry->epoch + TABLE_ERA_EPOCHS, PARTITION_EPOCH_MAX);
		entry->change = 0;
		table->successions[p] = 0;
		table->pass_versions[p] = 0;
	}
}

/* ---- owners ---- */

uint32_t cluster_table_count_owned(const struct cluster_table *table, uint64_t id)
{
	uint32_t count = 0;

	for (uint32_t p = 0; p < table->partition_count; p++)
		count += cluster_table_owner(table, p) == id;
	return count;
}

uint64_t cluster_table_map_version(const struct cluster_table *table)
{
	uint64_t sum = 0;

	for (uint32_t p = 0; p < table->partition_count; p++)
		sum += cluster_table_epoch(table, p);
	return sum;
}

void cluster_table_take_map(struct cluster_table *table, const struct partition_map *map,
			    uint64_t generation)
{
	table->partition_count = map->partition_count;
	for (uint32_t p = 0; p < table->partition_count; p++)
		table->entries[p] = (struct partition_entry){
			.epoch = partition_map_epoch(map, p),
			.owner = { partition_map_owner(map, p), generation },
		};
}
