/* SPDX-License-Identifier: BSD-3-Clause */
/* A partition is taken without its data only when no life that the newest entry names has any. */
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/keeper_state.h"
#include "controlplane/recovery/contract.h"

/* Between two times that a life is asked for data: as a rule it has them, and is about to claim. */
#define SEARCH_MS 250u

/* Generations cannot always tell: after a clock was set back, a later process has a lower one if no member's gossip remembers the earlier
 * process. An entry names only lives that the table has admitted, so any other life in that node's row has come after them.
 */
static bool has_successor(const struct keeper *keeper, const struct node_life *life)
{
	const struct cluster_table *table = cluster_table_of(keeper->options.cluster);
	const struct table_member *row = table ? cluster_table_find(table, life->id) : NULL;

	return row && !node_life_equals(&row->life, life);
}

/* Whether the life's memory is gone, or the operator has given it up. */
static bool is_gone(const struct keeper *keeper, const struct node_life *life,
		    enum recovery_reason kind)
{
	const struct member *member = membership_find(keeper->members, life->id);

	if (life->id == 0 || life->id == keeper->self.id)
		return true;
	if (!member)
		return kind == RECOVERY_AFTER_CLAIM;
	if (member->node.generation > life->generation || has_successor(keeper, life) ||
	    member_state(member) == MEMBER_REMOVED)
		return true;
	return member->node.generation == life->generation &&
	       (member_state(member) == MEMBER_LEFT ||
		(kind == RECOVERY_AFTER_CLAIM &&
		 cluster_stopped_at_ms(keeper->options.cluster, member) <= keeper->now_ms));
}

/* Asks those who may have data. True: there are none. */
static bool search(struct keeper *keeper, struct replica *replica, enum recovery_reason kind)
{
	struct vacancy_side *vacancy = &replica->vacancy;
	bool is_vacant = true;

	for (uint32_t i = 0; i <= BACKUP_COUNT_MAX; i++) {
		const struct node_life *life = partition_entry_life(&vacancy->entry, i);

		if (vacancy->has_nothing[i] || is_gone(keeper, life, kind))
			continue;
		is_vacant = false;
		keeper_say(keeper, life->id, COPY_NOTE_SEARCH, replica, vacancy->search);
	}
	return is_vacant;
}

void vacancy_step(struct keeper *keeper, struct replica *replica)
{
	struct cluster *cluster = keeper->options.cluster;
	const enum recovery_reason reason = recovery_reason(cluster, replica->partition);
	const struct partition_entry *entry = cluster_entry(cluster, replica->partition);
	struct vacancy_side *vacancy = &replica->vacancy;

	if (reason == RECOVERY_NO_REASON)
		return;
	/* Answers about another entry do not count, so each entry gets a new search with a new number. */
	if (partition_entry_compare(entry, &vacancy->entry) != 0)
		*vacancy = (struct vacancy_side){
			.entry = *entry, .search = world_random_u64(keeper->options.world) | 1
		};
	if (!keeper_is_due(keeper, &vacancy->ask_at_ms, SEARCH_MS) ||
	    !search(keeper, replica, reason))
		return;
	replica->entry = (struct partition_entry){ 0 };
	recovery_begin(cluster, replica->partition);
}

void vacancy_hear(struct keeper *keeper, struct replica *replica, uint64_t from,
		  const struct copy_note *note)
{
	struct vacancy_side *vacancy = &replica->vacancy;

	if (note->kind == COPY_NOTE_SEARCH) {
		if (replica_is(replica, KEEPER_IDLE) &&
		    cluster_table_owner(cluster_owners(keeper->options.cluster),
					replica->partition) != keeper->self.id)
			keeper_say(keeper, from, COPY_NOTE_NOTHING, replica, note->copy);
		return;
	}
	for (uint32_t i = 0; i <= BACKUP_COUNT_MAX && note->copy == vacancy->search; i++) {
		const struct node_life *life = partition_entry_life(&vacancy->entry, i);

		vacancy->has_nothing[i] |= life->id == from && keeper_find(keeper, life);
	}
}
