/* SPDX-License-Identifier: BSD-3-Clause */
/* Searches for a running copy of a partition before this node recovers it. The recovery begins only
 * when each process in the partition's entry is gone, or has answered that it has no copy.
 */
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/recovery/contract.h"

/* The search is repeated at this interval. A process that has a copy does not answer, and normally
 * takes the partition over itself.
 */
#define SEARCH_MS 250u

/* Whether the table has admitted a later process of the same node.
 *
 * Generations cannot always tell: after a clock was set back, a later process has a lower one if no
 * member remembers the earlier process. But an entry names only processes that the table has
 * admitted, so any other process in that node's row has come after them.
 */
static bool has_successor(const struct replica_manager *manager,
			  const struct node_instance *instance)
{
	const struct cluster_table *table = cluster_table_of(manager->options.cluster);
	const struct table_member *row = table ? cluster_table_find(table, instance->id) : NULL;

	return row && !node_instance_equals(&row->instance, instance);
}

/* Whether the process need not be asked for a copy. That is so if it belongs to this node, was
 * replaced or removed, or has left. A process that is merely silent counts as gone only after a
 * claim, and once it has surely stopped serving.
 */
static bool is_gone(const struct replica_manager *manager, const struct node_instance *instance,
		    enum recovery_reason kind)
{
	const struct member *member = membership_find(manager->members, instance->id);

	if (instance->id == 0 || instance->id == manager->self.id)
		return true;
	if (!member)
		return kind == RECOVERY_AFTER_CLAIM;
	if (member->node.generation > instance->generation || has_successor(manager, instance) ||
	    member_is_removed(member))
		return true;
	return member->node.generation == instance->generation &&
	       (member_has_left(member) ||
		(kind == RECOVERY_AFTER_CLAIM &&
		 cluster_stopped_at_ms(manager->options.cluster, member) <= manager->now_ms));
}

/* Asks each process of the entry that may still have a copy. Returns true if none is left to ask.
 */
static bool search(struct replica_manager *manager, struct replica *replica,
		   enum recovery_reason kind)
{
	struct vacancy_side *vacancy = &replica->vacancy;
	bool is_vacant = true;

	for (uint32_t i = 0; i <= BACKUP_COUNT_MAX; i++) {
		const struct node_instance *instance = partition_entry_instance(&vacancy->entry, i);

		if (vacancy->has_nothing[i] || is_gone(manager, instance, kind))
			continue;
		is_vacant = false;
		manager_say(manager, instance->id, COPY_NOTE_SEARCH, replica, vacancy->search);
	}
	return is_vacant;
}

void vacancy_step(struct replica_manager *manager, struct replica *replica)
{
	struct cluster *cluster = manager->options.cluster;
	const enum recovery_reason reason = recovery_reason(cluster, replica->partition);
	const struct partition_entry *entry = cluster_entry(cluster, replica->partition);
	struct vacancy_side *vacancy = &replica->vacancy;

	if (reason == RECOVERY_NO_REASON)
		return;
	/* Answers about another entry do not count, so each entry gets a new search with a new number. */
	if (partition_entry_compare(entry, &vacancy->entry) != 0)
		*vacancy = (struct vacancy_side){
			.entry = *entry, .search = world_random_u64(manager->options.world) | 1
		};
	if (!manager_is_due(manager, &vacancy->ask_at_ms, SEARCH_MS) ||
	    !search(manager, replica, reason))
		return;
	/* The recovery would serve the items that it finds here. */
	if (replica->spare.kind == SPARE_KEPT) {
		backup_drop(manager, replica);
		return;
	}
	replica->entry = (struct partition_entry){ 0 };
	recovery_begin(cluster, replica->partition);
}

/* Answers another node's search if this node has no copy, or notes such an answer to its own
 * search.
 */
void vacancy_hear(struct replica_manager *manager, struct replica *replica, uint64_t from,
		  const struct copy_note *note)
{
	struct vacancy_side *vacancy = &replica->vacancy;

	if (note->kind == COPY_NOTE_SEARCH) {
		if (replica_is(replica, MANAGER_IDLE) &&
		    cluster_table_owner(cluster_owners(manager->options.cluster),
					replica->partition) != manager->self.id)
			manager_say(manager, from, COPY_NOTE_NOTHING, replica, note->copy);
		return;
	}
	for (uint32_t i = 0; i <= BACKUP_COUNT_MAX && note->copy == vacancy->search; i++) {
		const struct node_instance *instance = partition_entry_instance(&vacancy->entry, i);

		vacancy->has_nothing[i] |= instance->id == from && manager_find(manager, instance);
	}
}
