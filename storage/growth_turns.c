/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts the indexes that grow, and holds the others back. */
#include "storage/growth_turns.h"

#include "storage/index/index.h"
#include "storage/shard_state.h"

void growth_turns_count(struct growth_turns *turns, const struct shard *shard)
{
	const struct index_progress index = index_progress(shard->index);

	turns->building += index.is_building;
	turns->due += index.has_two_tables && index.is_due;
	turns->in_advance += index.has_two_tables && !index.is_due;
	turns->has_waiting |= !index.has_two_tables && index.is_due && index.is_wanted;
}

/* An index that does not need its table yet also waits for those that do. */
static bool may_begin(const struct growth_turns *turns, const struct index_progress *index)
{
	uint32_t ahead = turns->due + (index->is_due ? 0 : turns->in_advance);

	return !index->has_two_tables && turns->building < GROWTH_BUILDING_MAX &&
	       ahead < GROWTH_SECOND_TABLES_MAX;
}

bool growth_turns_housekeeping(struct growth_turns *turns, struct shard *shard)
{
	const struct index_progress before = index_progress(shard->index);
	bool has_worked;

	index_hold_back(shard->index, !may_begin(turns, &before));
	index_hurry(shard->index, turns->has_waiting && turns->due >= GROWTH_SECOND_TABLES_MAX);
	has_worked = shard_housekeeping(shard);
	if (!before.has_two_tables)
		growth_turns_count(turns, shard);
	return has_worked;
}
