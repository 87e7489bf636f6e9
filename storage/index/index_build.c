/* SPDX-License-Identifier: BSD-3-Clause */
/* Builds and destroys the tables of an index, and borrows their memory from the items. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/memory/index_spare.h"
#include "storage/index/index_state.h"

/* The spare memory changes in steps of this size. */
#define SPARE_STEP (UINT64_C(1) << 17)
/* A node has at most so many second tables, because each takes one of DPDK's lists of memory segments. */
#define CHANGES_MAX 16u

/* --- Tables --- */

static void generation_destroy(struct index_generation *generation)
{
	if (generation)
		index_table_destroy(generation->table);
	free(generation);
}

/* Takes one step towards a table in 'handed'. Returns as index_table_build() does. */
static int build(struct index *index, uint32_t capacity)
{
	struct index_generation *generation = index->handed ?: calloc(1, sizeof(*generation));
	char name[INDEX_NAME_SIZE + 7];
	int error;

	if (!generation)
		return -ENOMEM;
	if (!generation->table) {
		snprintf(name, sizeof(name), "%s_%u", index->name, index->tables_made++ % 1000000);
		generation->table = index_table_create(name, capacity);
		generation->alone.current = generation->changing.current = generation->table;
	}
	error = generation->table ? index_table_build(generation->table) : -ENOMEM;
	index->handed = error == -ENOMEM ? NULL : generation;
	if (error == -ENOMEM)
		generation_destroy(generation);
	return error;
}

/* --- Memory --- */

static void set_loan(struct item_memory *memory, uint64_t *loan, uint64_t bytes)
{
	if (bytes > *loan)
		item_memory_borrow_anyway(memory, bytes - *loan);
	else if (bytes < *loan)
		item_memory_repay(memory, *loan - bytes);
	*loan = bytes;
}

/* The spare memory follows the index that needs the most. Another index raises it again if that one lowers it too far. */
static void settle_spare(struct index *index)
{
	struct index_spare *spare = item_memory_index_spare(index->memory);
	const uint64_t bytes =
		RTE_ALIGN(__atomic_load_n(&index->spare_bytes, __ATOMIC_RELAXED), SPARE_STEP);

	if (bytes > spare->bytes)
		spare->largest = index;
	else if (spare->largest != index || spare->user || bytes + SPARE_STEP >= spare->bytes)
		return;
	set_loan(index->memory, &spare->bytes, bytes);
}

/* Makes the entries resident that are used next, and borrows for them. Returns whether it has made any.
 * No table that a view names is destroyed but by the calling thread.
 */
static bool settle_tables(struct index *index, uint64_t slot_bytes)
{
	const struct index_table *second = index->built;
	uint64_t bytes = 0;
	bool has_worked = false;

	for (uint32_t i = 0; i < index->section_count; i++) {
		const struct index_view *view = rcu_dereference(index->sections[i].view);

		has_worked |= index_table_prefault(view->current);
		bytes += index_table_resident_bytes(view->current);
		if (view->current == index->built)
			second = index->replaced;
	}
	__atomic_store_n(&index->stats.resident_bytes,
			 bytes + (second ? index_table_resident_bytes(second) : 0),
			 __ATOMIC_RELAXED);
	/* The memory of a change does not cover what a shrinking table has had. */
	if (!index->has_begun || bytes + slot_bytes > index->held_bytes)
		set_loan(index->memory, &index->held_bytes, bytes + slot_bytes);
	return has_worked;
}

/* A change uses the node's spare memory. While the items still owe a part of that, only a table that
 * shrinks does, because it pays the debt. Other indexes change beside it if memory is free. Returns 0, -EBUSY if the change has to wait for another one, or -ENOMEM.
 */
static int take_memory(struct index *index)
{
	struct index_spare *spare = item_memory_index_spare(index->memory);
	const bool fits_spare = index->change_bytes <= spare->bytes;

	if (spare->changes == CHANGES_MAX)
		return -EBUSY;
	if (spare->is_growth_barred && !index->is_smaller &&
	    !__atomic_load_n(&index->is_urgent, __ATOMIC_RELAXED))
		return -ENOMEM;
	if (!spare->user && fits_spare &&
	    (index->is_smaller || !item_memory_is_in_debt(index->memory)))
		spare->user = index;
	else if (item_memory_borrow(index->memory, index->change_bytes))
		index->extra_bytes = index->change_bytes;
	else if (spare->changes > 0 && fits_spare)
		return -EBUSY;
	else if (__atomic_load_n(&index->is_urgent, __ATOMIC_RELAXED))
		set_loan(index->memory, &index->extra_bytes, index->change_bytes);
	else
		return -ENOMEM;
	spare->changes++;
	index->has_begun = true;
	index->replaced = rcu_dereference(index->changed->view)->current;
	return 0;
}

/* Destroys the table that is not needed, and gives the change's memory back. */
static void end_change(struct index *index)
{
	struct index_spare *spare = item_memory_index_spare(index->memory);

	generation_destroy(index->handed);
	index->handed = NULL;
	index->built = NULL;
	set_loan(index->memory, &index->extra_bytes, 0);
	if (spare->user == index)
		spare->user = NULL;
	spare->changes -= index->has_begun;
	index->has_begun = false;
}

/* --- The housekeeper's steps --- */

/* Returns whether the housekeeper or the owner should go on at once. */
static bool build_wanted(struct index *index)
{
	int error = index->has_begun ? 0 : take_memory(index);

	if (error == 0)
		error = build(index, index->wanted);
	index->built = index->handed ? index->handed->table : NULL;
	if (error == 0) {
		index_go_to(index, INDEX_BUILT);
	} else if (error == -ENOMEM) {
		end_change(index);
		index->is_refused = true;
		index_go_to(index, INDEX_IDLE);
	}
	return error != -EBUSY;
}

bool index_housekeeping(struct index *index, uint64_t slot_bytes)
{
	const enum index_step step = index_step(index);
	bool has_worked = step == INDEX_UNUSED;

	if (step == INDEX_UNUSED) {
		end_change(index);
		index_go_to(index, INDEX_IDLE);
	}
	has_worked |= settle_tables(index, slot_bytes);
	settle_spare(index);
	return (step == INDEX_WANTED && build_wanted(index)) || has_worked;
}

/* --- Life --- */

static int create_sections(struct index *index, const struct index_options *options)
{
	for (uint32_t i = 0; i < options->table_count; i++) {
		int error;

		do
			error = build(index, index->capacity_min);
		while (error == -EAGAIN);
		if (error != 0)
			return error;
		index->sections[i].fill = index_plan_fill(
			i, options->table_count, options->worker_index, options->worker_count);
		index_publish(index, &index->sections[i]);
	}
	settle_tables(index, 0);
	index->arrivals_max = UINT64_MAX;
	index->spare_bytes = index_table_bytes_to_build(index->capacity_min);
	settle_spare(index);
	return 0;
}

int index_create(struct index **result, const struct index_options *options)
{
	const uint32_t count = options->table_count;
	struct index *index;
	int error;

	*result = NULL;
	if (strlen(options->name) >= sizeof(index->name) || !rte_is_power_of_2(count) ||
	    count > INDEX_TABLES_MAX)
		return -EINVAL;
	index = aligned_alloc(64, sizeof(*index));
	if (!index)
		return -ENOMEM;
	*index = (struct index){
		.offset_mask = (uint64_t)(count - 1) << INDEX_SECTION_SHIFT,
		.section_count = count,
		.capacity_min =
			rte_align32pow2(
				RTE_MAX(RTE_MIN(options->capacity_min, INDEX_ENTRY_MAX) / count,
					INDEX_TABLE_ENTRY_MIN) +
				1) -
			1,
		.capacity_max = INDEX_ENTRY_MAX / count,
		.reclaim = options->reclaim,
		.memory = options->memory,
		.tables.name_bits = rte_log2_u32(count * INDEX_GENERATIONS),
		.entry_limit = UINT64_MAX,
	};
	snprintf(index->name, sizeof(index->name), "%s", options->name);
	error = create_sections(index, options);
	if (error == 0)
		*result = index;
	else
		index_destroy(index);
	return error;
}

void index_destroy(struct index *index)
{
	struct index_spare *spare;

	if (!index)
		return;
	end_change(index);
	for (uint32_t i = 0; i < index->section_count; i++) {
		generation_destroy(index->sections[i].previous);
		generation_destroy(index->sections[i].current);
	}
	set_loan(index->memory, &index->held_bytes, 0);
	item_memory_note_returning(index->memory, -(int64_t)index->returning_bytes);
	spare = item_memory_index_spare(index->memory);
	if (spare->largest == index)
		set_loan(index->memory, &spare->bytes, 0);
	free(index);
}
