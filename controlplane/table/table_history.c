/* SPDX-License-Identifier: BSD-3-Clause */
/* A fork shows in the members' rows: each side must admit its own processes before they serve, and each row has the index of its last change. */
#include "controlplane/table/table_history.h"

static bool is_same_era(const struct table_copy *a, const struct table_copy *b)
{
	return raft_term_compare(a->base.era, b->base.era) == 0;
}

/* Suppose that 'ahead' has a row that was last changed at index 40, and 'behind' is at index 50. With one history, 'behind' has that row too. */
static bool has_other_old_row(const struct table_copy *ahead, const struct table_copy *behind)
{
	for (uint32_t i = 0; i < ahead->table->member_end; i++) {
		const struct table_member *row = &ahead->table->members[i], *known;

		if (row->life.id == 0 || row->version > behind->base.index)
			continue;
		known = cluster_table_find(behind->table, row->life.id);
		if (!known || known->version != row->version ||
		    !node_life_equals(&known->life, &row->life))
			return true;
	}
	return false;
}

/* With one history, the table that is further has the same process of each node, or a later one. */
static bool lacks_admission(const struct table_copy *ahead, const struct table_copy *behind)
{
	const struct table_member *admitted = cluster_table_find(behind->table, behind->holder.id);
	const struct table_member *row = cluster_table_find(ahead->table, behind->holder.id);

	return admitted && row && row->life.generation < admitted->life.generation &&
	       !node_life_equals(&row->life, &behind->holder);
}

bool table_history_has_forked(const struct table_copy *a, const struct table_copy *b)
{
	const bool is_a_ahead = is_same_era(a, b) ? a->base.index > b->base.index
						  : raft_term_compare(a->base.era, b->base.era) > 0;
	const struct table_copy *ahead = is_a_ahead ? a : b, *behind = is_a_ahead ? b : a;

	if (!is_same_era(a, b))
		return ahead->base.era_index <= behind->base.index;
	return has_other_old_row(ahead, behind) || lacks_admission(ahead, behind);
}

/* A node that still has its votes begins an era alone only on the operator's word that the others are off. That is no fork from old files. */
bool table_history_is_lone_fork(const struct table_copy *lone, const struct table_copy *other)
{
	const struct table_member *row = cluster_table_find(other->table, lone->holder.id);
	const struct raft_id voter = lone->base.voters.ids[0];

	if (lone->base.voters.count != 1 || voter.node != lone->holder.id ||
	    other->base.voters.count == 1 || !row || node_life_equals(&row->life, &lone->holder))
		return false;
	return is_same_era(lone, other) ||
	       (raft_term_compare(lone->base.era, other->base.era) > 0 && row->has_disk &&
		row->storage_id != voter.storage_id);
}

bool table_history_has_lost_voters(const struct table_copy *earlier, const struct table_copy *later)
{
	const struct raft_voters *voters = &earlier->base.voters;
	uint32_t lost = 0;

	for (uint32_t i = 0; i < voters->count; i++) {
		const struct raft_id voter = voters->ids[i];
		const struct table_member *then = cluster_table_find(earlier->table, voter.node);
		const struct table_member *now = cluster_table_find(later->table, voter.node);

		lost += now && now->storage_id != voter.storage_id &&
			(!then || now->life.generation >= then->life.generation);
	}
	return 2 * lost > voters->count;
}
