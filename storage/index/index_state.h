/* SPDX-License-Identifier: BSD-3-Clause */
/* What an index consists of. Only the files of this folder include this, and others use index.h. */
#ifndef STORAGE_INDEX_STATE_H
#define STORAGE_INDEX_STATE_H

#include <urcu-qsbr.h>

#include "storage/base/counter.h"
#include "storage/index/index.h"
#include "storage/index/index_table.h"

/* Keys that are stored under their high half are counted by its last bits. */
#define INDEX_ALTERNATE_GROUPS 256u

/* The argument of reclaim_retire() tells what a generation has retired: all of it, the views before
 * it, or else a position of its table.
 */
#define INDEX_ARGUMENT_GENERATION INDEX_ARGUMENT_MAX
#define INDEX_ARGUMENT_VIEW (INDEX_ARGUMENT_MAX - 1)

/* What readers see of a section. It is constant once it is published. */
struct index_view {
	struct index_table *previous; /* asked first; NULL when the section does not change */
	struct index_table *current;
};

/* One table with the two views that it appears in as the current one. */
struct index_generation {
	struct index_table *table;
	uint32_t name; /* in locators */
	struct index_view changing;
	struct index_view alone;
	bool is_unpublished; /* no reader uses its views any more (owner) */
};

/* A section has an equal share of the keys, in one table, or in two while it changes. */
struct index_section {
	/* This is a copy of the current table's, which spares the owner two loads for each key. */
	_Alignas(64) struct index_buckets buckets;
	struct index_view *view; /* RCU */
	struct index_generation *current;
	struct index_generation *previous;
	struct index_fill fill;
};

/* The steps of a change, which index.h explains. The housekeeper ends WANTED and UNUSED, and the owner ends the others. */
enum [[nodiscard]] index_step {
	INDEX_IDLE,
	INDEX_WANTED,
	INDEX_BUILT,
	INDEX_PUBLISHED,
	INDEX_MOVING,
	INDEX_RETIRED,
	INDEX_UNUSED,
};

struct index {
	struct index_section sections[INDEX_TABLES_MAX];
	uint64_t offset_mask; /* of a section among them, in bytes */
	uint32_t section_count;
	uint32_t capacity_min; /* of one table, as is the next */
	uint32_t capacity_max;
	uint64_t alternates; /* entries under the high half of their digest */
	struct reclaim *reclaim;
	struct item_memory *memory;
	struct index_tables tables;
	uint64_t alternate_groups[INDEX_ALTERNATE_GROUPS];

	/* Owner. */
	struct index_stats stats;
	uint64_t entry_limit;          /* see index_entry_limit(); naturally atomic */
	struct index_section *changed; /* by the present or the last change */
	struct index_section *full;    /* It has refused a key, and has not changed since. */
	bool may_overdraw;
	uint64_t expected; /* announced entries of each section */
	bool is_tight;     /* see index_expect() */
	bool has_arrivals; /* since the last review */
	/* So many entries fill half of the smallest table that has to more than double for the announced ones. */
	uint64_t arrivals_max;
	uint64_t expected_until_ms;
	uint64_t shrink_ms; /* A table is too large, and may shrink then. Otherwise this is 0. */
	uint64_t returning_bytes; /* that the items will get from such tables */
	uint64_t refused_ms;      /* No change has found memory since then. Otherwise this is 0. */
	uint64_t retry_ms;
	bool awaits_payment; /* The items' debt was the cause, so its end ends the pause. */
	/* All sections were last looked at then, with so many entries. The time is 0 if that is outdated. */
	uint64_t surveyed_ms;
	uint64_t surveyed_entries;

	/* Between the owner and the housekeeper. 'step' tells whose the next five are. */
	_Alignas(64) enum index_step step;
	uint32_t wanted;                 /* the capacity of the new table */
	bool is_smaller;                 /* than the present one */
	bool is_refused;                 /* there was no memory for it */
	struct index_generation *handed; /* the new table, and later the old one */
	uint64_t change_bytes;           /* that the change needs */
	uint64_t spare_bytes;            /* that the next change may need; naturally atomic */
	bool is_urgent; /* The change may exceed the node's limit. Naturally atomic. */

	/* Housekeeper. */
	bool has_begun;       /* The change has its memory. */
	uint64_t extra_bytes; /* borrowed for it, if it does not use the node's spare memory */
	uint64_t held_bytes;  /* borrowed for the current tables and the slots */
	/* One of these two is the change's second table, until it is destroyed. */
	const struct index_table *replaced;
	const struct index_table *built;
	uint32_t tables_made;
	char name[INDEX_NAME_SIZE];
};

/* The bits of a digest from 32 on choose its section. A table uses none of them, and hash tags cannot
 * skew them as they do the partitions. One shift and one mask give the section's offset in bytes.
 */
#define INDEX_SECTION_SHIFT 6u
static_assert(sizeof(struct index_section) == 1u << INDEX_SECTION_SHIFT,
	      "offsets are shifted numbers");

static inline struct index_section *index_section_at(const struct index *index,
						     uint64_t offset_mask, uint64_t low)
{
	return RTE_PTR_ADD(index->sections, low >> (32 - INDEX_SECTION_SHIFT) & offset_mask);
}

static inline struct index_section *index_section_of(const struct index *index,
						     struct key_digest digest)
{
	return index_section_at(index, index->offset_mask, digest.low);
}

static inline enum index_step index_step(const struct index *index)
{
	return __atomic_load_n(&index->step, __ATOMIC_ACQUIRE);
}

static inline void index_go_to(struct index *index, enum index_step step)
{
	__atomic_store_n(&index->step, step, __ATOMIC_RELEASE);
}

/* Returns the entries of the current table that are taken, or kept for those that are yet to be moved to it (owner). */
static inline uint32_t index_taken(const struct index_section *section)
{
	const struct index_table *current = section->current->table;
	const uint32_t to_move = section->previous ? section->previous->table->entry_count : 0;

	return current->entry_count + current->entry_retired + to_move;
}

/* Whether the key may be one of the few whose low half belongs to another key. */
static inline bool index_may_be_alternate(const struct index *index, struct key_digest digest)
{
	return counter_read(&index->alternates) > 0 &&
	       counter_read(&index->alternate_groups[digest.high % INDEX_ALTERNATE_GROUPS]) > 0;
}

/* Whether the section has one table, whose buckets are known (owner). */
static inline bool index_is_simple(const struct index_section *section)
{
	return !section->previous && index_buckets_are_known(&section->buckets);
}

/* Whether any key is stored under this half of a digest (owner). */
static inline bool index_has_entry(const struct index_section *section, uint64_t half)
{
	if (likely(index_is_simple(section)))
		return index_buckets_may_have(&section->buckets, half) &&
		       index_buckets_search(&section->buckets, half) >= 0;
	return index_table_position(section->current->table, half) >= 0 ||
	       (section->previous && index_table_position(section->previous->table, half) >= 0);
}

/* --- index_lookup.c --- */

/* Returns the item under this half of a digest, or NULL. */
struct item *index_find(const struct index_view *view, uint64_t half);

/* --- index.c --- */

/* Moves the entry of 'item' from the previous table of the changed section to its current one, unless that has no room. */
void index_move_entry(struct index *index, struct key_digest digest, struct item *item,
		      const struct index_mover *mover);

/* --- index_change.c --- */

/* Makes the table in 'handed' the section's current one. */
void index_publish(struct index *index, struct index_section *section);

#endif
