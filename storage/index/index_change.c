/* SPDX-License-Identifier: BSD-3-Clause */
/* The owner's part of a change: it chooses the table and its size, publishes the new one, and moves the entries. */
#include "storage/index/index_state.h"

/* A table has to be too large for so long, unless the items need its memory. */
#define SHRINK_PATIENCE_MS 10000u
/* They do when less than this part of their memory is free. */
#define SHORT_SHARE 3u
/* Announced entries are awaited until none have come for so long. */
#define EXPECTED_PATIENCE_MS 60000u
/* An index counts as full when no change has found memory for so long. The pauses between its attempts grow up to the second number. */
#define REFUSED_PATIENCE_MS 250u
#define REFUSED_PAUSE_MS_MAX 1000u

/* --- Which table changes next --- */

static uint32_t capacity_of(const struct index_section *section)
{
	return section->current->table->entry_max;
}

static struct index_fill fill_of(const struct index *index, const struct index_section *section)
{
	return index->is_tight ? INDEX_FILL_TIGHT : section->fill;
}

static uint32_t expected_capacity(const struct index *index, const struct index_section *section)
{
	return RTE_MIN(index_plan_capacity(fill_of(index, section), index->expected),
		       index->capacity_max);
}

/* A table shrinks only to a size that has room for a seventh more entries, so that it does not soon grow again. */
static uint32_t wanted_capacity(const struct index *index, const struct index_section *section)
{
	const uint32_t capacity = capacity_of(section);
	const uint64_t taken = index_taken(section);
	uint32_t wanted = RTE_MIN(capacity, index_plan_capacity(section->fill, taken + taken / 7));

	if (section == index->full ||
	    taken >= index_plan_entries(fill_of(index, section), capacity))
		wanted = RTE_MIN(capacity * 2 + 1, index->capacity_max);
	wanted = RTE_MAX(wanted, index->capacity_min);
	return RTE_MAX(wanted, expected_capacity(index, section));
}

static bool is_fuller(const struct index_section *a, const struct index_section *b)
{
	return (uint64_t)index_taken(a) * capacity_of(b) >
	       (uint64_t)index_taken(b) * capacity_of(a);
}

/* A table takes all that DPDK has reserved while it is built, and again while it is destroyed. */
static uint64_t bytes_to_change(const struct index_section *section, uint32_t wanted)
{
	return index_table_bytes_to_build(RTE_MAX(capacity_of(section), wanted));
}

/* The node holds what a table needs to shrink. The rest for its growth is borrowed gradually, with the last quarter of the entries before it. */
static uint64_t bytes_for_next_change(const struct index *index,
				      const struct index_section *section)
{
	const uint32_t capacity = capacity_of(section);
	const uint64_t due = index_plan_entries(section->fill, capacity);
	const uint64_t left =
		section == index->full ? 0 : due - RTE_MIN(due, (uint64_t)index_taken(section));
	const uint64_t least = bytes_to_change(section, capacity);
	const uint64_t most =
		bytes_to_change(section, RTE_MIN(capacity * 2 + 1, index->capacity_max));

	return 4 * left >= due ? least : most - (most - least) * 4 * left / due;
}

struct survey {
	struct index_section *fullest;
	struct index_section
		*to_grow; /* the last one that refused a key, else the fullest that should */
	struct index_section *to_shrink; /* the emptiest one that should, or NULL */
	uint64_t surplus_places;         /* of all that should shrink */
	uint64_t spare_bytes;
	uint64_t arrivals_max;
};

static struct survey survey_sections(struct index *index)
{
	struct survey survey = { .fullest = index->sections, .arrivals_max = UINT64_MAX };

	for (uint32_t i = 0; i < index->section_count; i++) {
		struct index_section *section = &index->sections[i];
		const uint32_t wanted = wanted_capacity(index, section);

		if (is_fuller(section, survey.fullest))
			survey.fullest = section;
		if (wanted > capacity_of(section) &&
		    (!survey.to_grow || is_fuller(section, survey.to_grow)))
			survey.to_grow = section;
		if (wanted < capacity_of(section) &&
		    (!survey.to_shrink || is_fuller(survey.to_shrink, section)))
			survey.to_shrink = section;
		survey.surplus_places +=
			capacity_of(section) - RTE_MIN(wanted, capacity_of(section));
		survey.spare_bytes =
			RTE_MAX(survey.spare_bytes, bytes_for_next_change(index, section));
		if (expected_capacity(index, section) / 2 > capacity_of(section))
			survey.arrivals_max =
				RTE_MIN(survey.arrivals_max,
					(uint64_t)capacity_of(section) / 2 * index->section_count);
	}
	if (index->full && capacity_of(index->full) < index->capacity_max)
		survey.to_grow = index->full;
	return survey;
}

static void ask_for_table(struct index *index, struct index_section *section)
{
	index->changed = section;
	index->wanted = wanted_capacity(index, section);
	index->is_smaller = index->wanted < capacity_of(section);
	index->change_bytes = bytes_to_change(section, index->wanted);
	index->surveyed_ms = 0;
	index_go_to(index, INDEX_WANTED);
}

/* Announced entries may never come, so they get no second attempt. */
static void note_refusal(struct index *index, uint64_t now_ms)
{
	index->is_refused = false;
	index->expected = 0;
	index->awaits_payment = item_memory_is_in_debt(index->memory);
	index->refused_ms = index->refused_ms ?: now_ms;
	index->retry_ms =
		now_ms + 1 + RTE_MIN((now_ms - index->refused_ms) / 4, REFUSED_PAUSE_MS_MAX);
}

static bool is_stuck(const struct index *index)
{
	return index->refused_ms != 0 &&
	       index->surveyed_ms >= index->refused_ms + REFUSED_PATIENCE_MS;
}

static void note_entry_limit(struct index *index, const struct index_section *fullest)
{
	uint64_t limit = UINT64_MAX;

	if (is_stuck(index) || capacity_of(fullest) == index->capacity_max)
		limit = (index_entries(index) + 1) * capacity_of(fullest) /
			(fullest->current->table->entry_count + 1);
	__atomic_store_n(&index->entry_limit, limit, __ATOMIC_RELAXED);
}

/* A store's writes wait for the memory of tables that are about to shrink, instead of being refused. */
static void note_returning(struct index *index, uint64_t places)
{
	const bool will_return = item_memory_spare_bytes(index->memory) == 0 && !is_stuck(index);
	const uint64_t bytes = will_return ? places * INDEX_BUCKET_BYTES_PER_PLACE : 0;

	if (bytes != index->returning_bytes)
		item_memory_note_returning(index->memory,
					   (int64_t)(bytes - index->returning_bytes));
	index->returning_bytes = bytes;
}

/* A table that has refused a key may have got room by removals since. */
static void review_full(struct index *index)
{
	if (index->full && index_taken(index->full) < capacity_of(index->full) / 8 * 7)
		index->full = NULL;
	if (!index->full)
		__atomic_store_n(&index->is_urgent, false, __ATOMIC_RELAXED);
}

static void review_expected(struct index *index, uint64_t now_ms)
{
	if (index->has_arrivals)
		index->expected_until_ms = now_ms + EXPECTED_PATIENCE_MS;
	index->has_arrivals = false;
	if (now_ms < index->expected_until_ms)
		return;
	index->expected = 0;
	index->is_tight = false;
}

static bool is_memory_short(const struct item_memory *memory)
{
	return item_memory_spare_bytes(memory) == 0 &&
	       item_memory_slabs_free(memory) < item_memory_slab_count(memory) / SHORT_SHARE;
}

static __rte_noinline void begin_change(struct index *index, uint64_t now_ms)
{
	struct survey survey;

	index->surveyed_ms = now_ms;
	index->surveyed_entries = index->stats.entries;
	review_expected(index, now_ms);
	if (index->is_refused)
		note_refusal(index, now_ms);
	if (index->awaits_payment && !item_memory_is_in_debt(index->memory)) {
		index->awaits_payment = false;
		index->retry_ms = 0;
	}
	review_full(index);
	survey = survey_sections(index);
	index->arrivals_max = survey.arrivals_max;
	__atomic_store_n(&index->spare_bytes, index->is_tight ? 0 : survey.spare_bytes,
			 __ATOMIC_RELAXED);
	if (!survey.to_grow && !survey.to_shrink)
		index->refused_ms = 0;
	note_entry_limit(index, survey.fullest);
	note_returning(index, survey.surplus_places);
	if (!survey.to_shrink || index->shrink_ms == 0)
		index->shrink_ms = survey.to_shrink ? now_ms + SHRINK_PATIENCE_MS : 0;
	if (index->refused_ms != 0 && now_ms < index->retry_ms)
		return;
	if (survey.to_grow)
		ask_for_table(index, survey.to_grow);
	else if (survey.to_shrink && (now_ms >= index->shrink_ms || is_memory_short(index->memory)))
		ask_for_table(index, survey.to_shrink);
}

/* --- The steps --- */

void index_publish(struct index *index, struct index_section *section)
{
	struct index_generation *old = section->current, *built = index->handed;
	const struct index_table *table = built->table;
	const uint32_t count = index->section_count;

	index->handed = NULL;
	section->previous = old;
	section->current = built;
	section->buckets = table->buckets;
	built->changing.previous = old ? old->table : NULL;
	built->name = old ? (old->name + count) % (count * INDEX_GENERATIONS)
			  : (uint32_t)(section - index->sections);
	rcu_assign_pointer(index->tables.by_name[built->name], built->table);
	counter_add(&index->stats.capacity,
		    (uint64_t)table->entry_max - (old ? old->table->entry_max : 0));
	__atomic_store_n(&index->stats.is_growing, old != NULL, __ATOMIC_RELAXED);
	__atomic_store_n(&index->stats.is_plain, !index_buckets_are_known(&table->buckets),
			 __ATOMIC_RELAXED);
	rcu_assign_pointer(section->view, &built->changing);
}

static void end_move(struct index *index, struct index_section *section)
{
	struct index_generation *previous = section->previous;

	rcu_assign_pointer(section->view, &section->current->alone);
	section->previous = NULL;
	__atomic_store_n(&index->stats.is_growing, false, __ATOMIC_RELAXED);
	counter_add(&index->stats.grown, previous->table->entry_max < capacity_of(section));
	index_go_to(index, INDEX_RETIRED);
	reclaim_retire(index->reclaim, previous, INDEX_ARGUMENT_GENERATION);
}

/* Entries may have come while a smaller table was built. */
static void take_built(struct index *index)
{
	__atomic_store_n(&index->is_urgent, false, __ATOMIC_RELAXED);
	index->refused_ms = 0;
	__atomic_store_n(&index->entry_limit, UINT64_MAX, __ATOMIC_RELAXED);
	if (index->changed->current->table->entry_count >= index->wanted / 8 * 7) {
		index_go_to(index, INDEX_UNUSED);
		return;
	}
	if (index->full == index->changed)
		index->full = NULL;
	index_publish(index, index->changed);
	if (index->changed->previous->table->entry_count == 0) {
		end_move(index, index->changed);
		return;
	}
	index_go_to(index, INDEX_PUBLISHED);
	reclaim_retire(index->reclaim, index->changed->current, INDEX_ARGUMENT_VIEW);
}

/* The sections are surveyed once in a millisecond, and sooner if many keys come. */
void index_review(struct index *index, uint64_t now_ms)
{
	const enum index_step step = index_step(index);

	if (step == INDEX_BUILT)
		take_built(index);
	else if (step == INDEX_IDLE &&
		 (now_ms != index->surveyed_ms ||
		  index->stats.entries > index->surveyed_entries + index->stats.capacity / 128))
		begin_change(index, now_ms);
}

uint64_t index_review_due_ms(const struct index *index, uint64_t now_ms)
{
	uint64_t due_ms = index->shrink_ms ?: UINT64_MAX;

	if (index_is_changing(index) || index->surveyed_ms == 0)
		return now_ms + 1;
	if (index->refused_ms != 0)
		due_ms = index->retry_ms > now_ms ? index->retry_ms : due_ms;
	if (index->expected != 0 || index->is_tight)
		due_ms = RTE_MIN(due_ms, index->expected_until_ms);
	return RTE_MAX(due_ms, now_ms + 1);
}

uint32_t index_previous_name(const struct index *index)
{
	return index->changed->previous->name;
}

/* Fetches both buckets of a key in the table that its entry leaves, and both in the one that it enters. */
static void prefetch_move(const struct index_section *section, uint64_t half)
{
	index_buckets_prefetch_both(&section->buckets, half);
	index_buckets_prefetch_both(&section->previous->table->buckets, half);
}

void index_move(struct index *index, const struct key_digest *digests, struct item *const *items,
		uint32_t count, const struct index_mover *mover)
{
	const struct index_table *previous = index->changed->previous->table;

	for (uint32_t i = 0; i < RTE_MIN(count, INDEX_PREFETCH_KEYS); i++)
		prefetch_move(index->changed, digests[i].low);
	for (uint32_t i = 0; i < count; i++) {
		if (i + INDEX_PREFETCH_KEYS < count)
			prefetch_move(index->changed, digests[i + INDEX_PREFETCH_KEYS].low);
		index_move_entry(index, digests[i], items[i], mover);
	}
	if (previous->entry_count == 0)
		end_move(index, index->changed);
}

void index_reclaimed(struct index *index, void *object, uint32_t argument)
{
	struct index_generation *generation = object;

	if (argument == INDEX_ARGUMENT_VIEW) {
		index_go_to(index, INDEX_MOVING);
	} else if (argument == INDEX_ARGUMENT_GENERATION) {
		generation->is_unpublished = true;
	} else {
		index_table_free_position(generation->table, (int32_t)argument);
		generation->table->entry_retired--;
	}
	if (generation->is_unpublished && generation->table->entry_retired == 0) {
		index->handed = generation;
		index_go_to(index, INDEX_UNUSED);
	}
}

/* --- What the shard tells and asks --- */

void index_expect(struct index *index, uint64_t entries, bool is_tight)
{
	index->expected = RTE_MAX(index->expected, entries / index->section_count);
	index->is_tight |= is_tight;
	index->has_arrivals = true;
	index->surveyed_ms = 0;
	index->arrivals_max = survey_sections(index).arrivals_max;
}

void index_note_arrival(struct index *index)
{
	index->has_arrivals = true;
}

bool index_is_about_to_grow(const struct index *index)
{
	return (index->stats.entries >= index->arrivals_max || index->full) &&
	       index_entry_limit(index) == UINT64_MAX;
}

bool index_is_changing(const struct index *index)
{
	return index_step(index) != INDEX_IDLE;
}

bool index_awaits_housekeeper(const struct index *index)
{
	return index_step(index) == INDEX_WANTED || index_step(index) == INDEX_UNUSED;
}

bool index_has_previous(const struct index *index)
{
	return index->stats.is_growing;
}

bool index_is_moving(const struct index *index)
{
	return index_has_previous(index) && index_step(index) == INDEX_MOVING;
}

bool index_awaits_reclaim(const struct index *index)
{
	return index_step(index) == INDEX_PUBLISHED || index_step(index) == INDEX_RETIRED ||
	       (index->full && index->full->current->table->entry_retired > 0);
}
