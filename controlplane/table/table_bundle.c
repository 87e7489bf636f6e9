/* SPDX-License-Identifier: BSD-3-Clause */
/* Makes and merges bundles. cluster_table.c applies them. */
#include "controlplane/table/table_bundle.h"

#include <assert.h>
#include <string.h>

static void add_partition(struct table_command *bundle, const struct cluster_table *table,
			  uint32_t partition)
{
	if (partition_set_has(&bundle->partitions, partition))
		return;
	partition_set_add(&bundle->partitions, partition);
	bundle->version += table->entries[partition].epoch;
	bundle->change += table->entries[partition].change;
}

/* Returns an instance that 'entry' names and 'next' does not, or one with id 0. */
static struct node_instance find_dropped(const struct partition_entry *entry,
					 const struct partition_entry *next)
{
	for (uint32_t i = 0; i <= BACKUP_COUNT_MAX; i++) {
		const struct node_instance *instance = partition_entry_instance(entry, i);

		if (instance->id != 0 && !partition_entry_names(next, instance))
			return *instance;
	}
	return (struct node_instance){ 0 };
}

/* Returns the places that the instances of 'next' have in 'entry', as TABLE_PLACE_BITS describes
 * them.
 */
static uint32_t find_places(const struct partition_entry *entry, const struct partition_entry *next)
{
	uint32_t places = 0;

	static_assert(2 + BACKUP_COUNT_MAX == 1u << TABLE_PLACE_BITS, "each value names a place");
	for (uint32_t to = 0; to <= BACKUP_COUNT_MAX; to++) {
		const struct node_instance *instance = partition_entry_instance(next, to);

		for (uint32_t from = 0; instance->id != 0 && from <= BACKUP_COUNT_MAX; from++) {
			if (node_instance_equals(instance, partition_entry_instance(entry, from)))
				places |= (1 + from) << to * TABLE_PLACE_BITS;
		}
	}
	return places;
}

static bool stands_for(const struct table_command *bundle, const struct cluster_table *table,
		       const struct table_command *command)
{
	const struct table_command single =
		cluster_table_unbundle(table, bundle, command->partition);

	assert(single.epoch == command->epoch && single.change == command->change);
	return single.verb == command->verb &&
	       memcmp(&single.next, &command->next, sizeof(single.next)) == 0;
}

bool table_bundle_make(struct table_command *bundle, const struct cluster_table *table,
		       const struct table_command *command)
{
	const struct partition_entry *next = &command->next;

	if (command->verb == TABLE_TAKE_VACANT)
		*bundle = (struct table_command){ .verb = TABLE_TAKE_VACANCIES,
						  .instance = next->owner,
						  .epoch = next->epoch - command->epoch };
	else if (command->verb == TABLE_TAKE_COPY || command->verb == TABLE_SET_BACKUPS)
		*bundle = (struct table_command){
			.verb = TABLE_DROP_INSTANCE,
			.instance = find_dropped(&table->entries[command->partition], next)
		};
	else
		return false;
	partition_set_clear(&bundle->partitions);
	add_partition(bundle, table, command->partition);
	if (bundle->verb == TABLE_DROP_INSTANCE && !stands_for(bundle, table, command))
		bundle->epoch = find_places(&table->entries[command->partition], next);
	return bundle->instance.id != 0 && stands_for(bundle, table, command);
}

bool table_bundle_merge(struct table_command *bundle, const struct cluster_table *table,
			const struct table_command *other)
{
	if (!table_verb_is_bundle(bundle->verb) || bundle->verb != other->verb ||
	    bundle->epoch != other->epoch ||
	    !node_instance_equals(&bundle->instance, &other->instance))
		return false;
	for (uint32_t p = partition_set_next(&other->partitions, 0); p < table->partition_count;
	     p = partition_set_next(&other->partitions, p + 1))
		add_partition(bundle, table, p);
	return true;
}

bool table_bundle_deposes(const struct cluster_table *table, const struct table_command *command)
{
	for (uint32_t p = 0; command->verb == TABLE_DROP_INSTANCE && p < table->partition_count;
	     p++) {
		if (partition_set_has(&command->partitions, p) &&
		    node_instance_equals(&table->entries[p].owner, &command->instance))
			return true;
	}
	return false;
}
