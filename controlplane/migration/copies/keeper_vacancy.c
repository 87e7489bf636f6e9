/* SPDX-License-Identifier: BSD-3-Clause */
/* A partition is taken without its data only when no life that the newest entry names has any. */
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/keeper_state.h"
#include "controlplane/recovery/contract.h"

/* Between two times that a life is asked for data: as a rule it has them, and is about to claim. */
#define SEARCH_MS 250u

/* Whether the entry is newer than the one that was searched by. */
static bool learn(const struct keeper *keeper, struct vacancy_side *vacancy,
		  const struct partition_entry *entry)
{
	if (partition_entry_compare(entry, &vacancy->entry) <= 0)
		return false;
	*vacancy = (struct vacancy_side){ .entry = *entry,
					  .search = world_random_u64(keeper->options.world) | 1 };
	return true;
}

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

static void step_idle(struct keeper *keeper, struct replica *replica, enum recovery_reason kind)
{
	uint32_t epoch =
		cluster_table_epoch(cluster_owners(keeper->options.cluster), replica->partition);
	struct vacancy_side *vacancy = &replica->vacancy;

	learn(keeper, vacancy, cluster_entry(keeper->options.cluster, replica->partition));
	if (!keeper_is_due(keeper, &vacancy->ask_at_ms, SEARCH_MS) ||
	    (vacancy->entry.epoch >= epoch && !search(keeper, replica, kind)))
		return;
	replica->entry = (struct partition_entry){ 0 };
	keeper_move(keeper, replica, KEEPER_VACATING);
	ownership_take(keeper, replica, &vacancy->entry);
}

void vacancy_step(struct keeper *keeper, struct replica *replica)
{
	enum recovery_reason kind = recovery_reason(keeper->options.cluster, replica->partition);

	if (replica_is(replica, KEEPER_IDLE)) {
		if (kind != RECOVERY_NO_REASON)
			step_idle(keeper, replica, kind);
	} else if (replica_proposal_is(replica, PROPOSAL_DECIDED)) {
		if (ownership_fill_vacancy(keeper, replica))
			keeper_move(keeper, replica, KEEPER_IDLE);
	} else if (learn(keeper, &replica->vacancy, &replica->proposal.rival) ||
		   replica_proposal_is(replica, PROPOSAL_LOST) ||
		   (kind == RECOVERY_NO_REASON && !replica->proposal.may_be_decided)) {
		keeper_move(keeper, replica, KEEPER_IDLE);
	}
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
