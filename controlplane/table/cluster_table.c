/* SPDX-License-Identifier: BSD-3-Clause */
/* The conditions and the effects of the commands. */
#include "controlplane/table/cluster_table.h"

#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/membership/partition_loss.h"
#include "controlplane/membership/partition_map.h"

struct cluster_table *cluster_table_create(uint32_t partition_count)
{
	struct cluster_table *table =
		calloc(1, sizeof(*table) + partition_count * sizeof(table->partitions[0]));

	if (table)
		table->partition_count = partition_count;
	return table;
}

/* The row of the node; for id 0 the first free one. NODE_COUNT_MAX: there is none. */
static uint32_t find_row(const struct cluster_table *table, uint64_t id)
{
	for (uint32_t row = 0; row < table->member_end; row++) {
		if (table->members[row].life.id == id)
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
					      const struct node_life *life)
{
	const struct table_member *member = cluster_table_find(table, life->id);

	return member && node_life_equals(&member->life, life) ? member->standing : TABLE_EXPIRED;
}

bool cluster_table_names(const struct cluster_table *table, uint64_t id)
{
	for (uint32_t p = 0; p < table->partition_count; p++) {
		for (uint32_t i = 0; i <= BACKUP_COUNT_MAX; i++) {
			if (partition_entry_life(&table->partitions[p].entry, i)->id == id)
				return true;
		}
	}
	return false;
}

/* ---- conditions ---- */

static bool allows_member(const struct cluster_table *table, const struct table_command *command)
{
	const struct table_member *row = cluster_table_find(table, command->member.life.id);

	if (command->member.life.id == 0 || command->version != (row ? row->version : 0))
		return false;
	if (command->verb == TABLE_REMOVE_MEMBER)
		return row && row->standing == TABLE_EXPIRED;
	if (!row)
		return find_row(table, 0) < NODE_COUNT_MAX;
	return node_life_equals(&row->life, &command->member.life) ||
	       (row->standing == TABLE_EXPIRED &&
		command->member.life.generation > row->life.generation);
}

static bool have_others_expired(const struct cluster_table *table,
				const struct partition_entry *entry, const struct node_life *taker)
{
	for (uint32_t i = 0; i <= BACKUP_COUNT_MAX; i++) {
		const struct node_life *life = partition_entry_life(entry, i);

		if (!node_life_equals(life, taker) &&
		    cluster_table_standing_of(table, life) != TABLE_EXPIRED)
			return false;
	}
	return true;
}

/* An owner makes new backups itself. A new owner can keep only those that have every write already. */
static bool are_backups_allowed(const struct partition_entry *entry,
				const struct table_command *command)
{
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		const struct node_life *backup = &command->backups[i];

		if (backup->id == 0 || command->verb == TABLE_SET_BACKUPS)
			continue;
		if (command->verb == TABLE_TAKE_VACANT || !partition_entry_names(entry, backup))
			return false;
	}
	return true;
}

static bool allows_partition(const struct cluster_table *table, const struct table_command *command)
{
	const struct partition_entry *entry;

	if (command->partition >= table->partition_count || table->is_settling ||
	    cluster_table_standing_of(table, &command->owner) != TABLE_ACTIVE)
		return false;
	entry = &table->partitions[command->partition].entry;
	if (entry->epoch != command->epoch || entry->change != command->change ||
	    !are_backups_allowed(entry, command))
		return false;
	if (command->verb == TABLE_SET_BACKUPS)
		return node_life_equals(&entry->owner, &command->owner);
	if (entry->epoch == PARTITION_EPOCH_MAX)
		return false;
	if (command->verb == TABLE_TAKE_COPY)
		return partition_entry_names(entry, &command->owner);
	return command->verb == TABLE_TAKE_GIVEN ||
	       have_others_expired(table, entry, &command->owner);
}

bool cluster_table_allows(const struct cluster_table *table, const struct table_command *command)
{
	switch (command->verb) {
	case TABLE_SET_MEMBER:
	case TABLE_REMOVE_MEMBER:
		return allows_member(table, command);
	case TABLE_SET_BACKUPS:
	case TABLE_TAKE_COPY:
	case TABLE_TAKE_GIVEN:
	case TABLE_TAKE_VACANT:
		return allows_partition(table, command);
	case TABLE_SET_COPIES:
		return command->version == table->copies_version && command->copies >= 1 &&
		       command->copies <= 1 + BACKUP_COUNT_MAX;
	case TABLE_ACCEPT_LOSSES:
		return command->version == table->losses_version;
	case TABLE_SETTLE:
		return table->is_settling;
	case TABLE_VERB_END:
		break;
	}
	return false;
}

/* ---- effects ---- */

static void set_member(struct cluster_table *table, uint64_t index,
		       const struct table_member *member)
{
	uint32_t row = find_row(table, member->life.id);

	if (row == NODE_COUNT_MAX)
		row = find_row(table, 0);
	table->members[row] = *member;
	table->members[row].version = index;
	table->member_end = MAX(table->member_end, row + 1);
}

static void note_losses(struct cluster_table *table, uint64_t index,
			struct table_partition *partition, uint32_t losses)
{
	if (losses == 0 || table->is_cache)
		return;
	partition->losses |= losses;
	table->losses_version = index;
}

static void set_partition(struct cluster_table *table, uint64_t index,
			  const struct table_command *command)
{
	struct table_partition *partition = &table->partitions[command->partition];
	struct partition_entry *entry = &partition->entry;

	if (command->verb == TABLE_SET_BACKUPS) {
		entry->change++;
	} else {
		entry->epoch++;
		entry->change = 0;
		entry->owner = command->owner;
	}
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++)
		entry->backups[i] = command->backups[i];
	note_losses(table, index, partition, command->losses);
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
		table->members[find_row(table, command->member.life.id)] =
			(struct table_member){ 0 };
		break;
	case TABLE_SET_COPIES:
		table->copies = command->copies;
		table->copies_version = index;
		break;
	case TABLE_ACCEPT_LOSSES:
		for (uint32_t p = 0; p < table->partition_count; p++)
			table->partitions[p].losses = 0;
		table->losses_version = index;
		break;
	case TABLE_SETTLE:
		table->is_settling = false;
		break;
	default:
		set_partition(table, index, command);
		break;
	}
	return true;
}

void cluster_table_begin_era(struct cluster_table *table, uint64_t index)
{
	table->is_settling = true;
	for (uint32_t p = 0; p < table->partition_count; p++) {
		struct table_partition *partition = &table->partitions[p];

		partition->entry.epoch =
			MIN(partition->entry.epoch + TABLE_ERA_EPOCHS, PARTITION_EPOCH_MAX);
		partition->entry.change = 0;
		note_losses(table, index, partition, LOSS_FORGOTTEN_VOTE);
	}
}
