/* SPDX-License-Identifier: BSD-3-Clause */
/* The index of one shard: key -> item, in a table that a larger or smaller one replaces while both serve. */
#ifndef STORAGE_INDEX_H
#define STORAGE_INDEX_H

#include <rte_common.h>
#include <stdbool.h>
#include <stdint.h>

#include "storage/index/index_plan.h"
#include "storage/memory/item.h"
#include "storage/memory/item_memory.h"
#include "storage/memory/item_pool.h"
#include "storage/base/key.h"
#include "storage/memory/reclaim.h"
#include "storage/base/status.h"

/* Growth, in the order it happens:
 *
 *      owner        asks for a larger table when the current one fills up, or when entries are announced
 *      housekeeper  builds it; nobody waits for that
 *      owner        publishes {previous, current}: inserts go to current, lookups ask previous,
 *                   then current
 *      owner        once no reader uses an older view, index_is_moving(): walks over all items and
 *                   has index_move() move their entries: add to current, then remove from previous,
 *                   so that a reader who missed in previous finds them in current
 *      owner        publishes {none, current} when previous is empty, and retires previous
 *      housekeeper  destroys it after the grace period
 *
 * The index shrinks by the same steps, when index_review() has asked for a smaller table.
 *
 * A key is stored under the low half of its digest, or under the high half when the tables take the low
 * half for that of another key. Found items are compared with the whole key, always.
 *
 * Thread safety: one thread, the owner, calls the functions marked (owner); one thread, perhaps
 * another, those marked (housekeeper); any registered RCU reader may look up and read statistics
 * meanwhile.
 */
struct index;

struct index_options {
	const char *name;          /* at most 12 characters, unique in the process */
	uint32_t capacity_initial; /* entries; rounded up to what a table can have */
	uint32_t capacity_min;     /* it does not shrink below this */
	uint32_t entries_planned;  /* no larger table is asked for until there are more */
	bool owner_evicts;         /* the owner is a cache: it removes entries whenever index_is_cramped(), so a full table asks for a retry */
	struct reclaim *reclaim;   /* the owner's; its free function calls index_reclaimed() */
	struct item_memory
		*memory; /* lends index_bytes_max() for each table; NULL = nobody has to */
	struct index_budget budget;
	const struct item_pool *pool; /* has its items; NULL if it neither evicts nor is reviewed */
};

struct index_stats {
	uint64_t capacity; /* entries of the current table */
	uint64_t entries;
	uint64_t grown;          /* growths completed */
	uint64_t moved;          /* entries moved by growth */
	uint64_t collisions;     /* writes refused: both halves of the key's digest are taken */
	uint64_t resident_bytes; /* of its tables */
	bool is_growing;
	bool is_plain; /* the layout of the current rte_hash is not known: see index_buckets.h */
};

/* 0, -ENOMEM or -EINVAL. */
int index_create(struct index **index, const struct index_options *options);
/* Only when no reader is left and the owner's reclaim was destroyed. Accepts NULL. */
void index_destroy(struct index *index);

/* Looks up 'count' keys, at most SHARD_BATCH_MAX: items[i] is what keys[i] maps to, or NULL.
 * Touches the items.
 */
void index_lookup(const struct index *index, const struct key_ref *keys, uint32_t count,
		  struct item **items);

/* Looks keys[i] up in indexes[i], so that the cache misses of all indexes overlap. */
void index_lookup_across(const struct index *const *indexes, const struct key_ref *keys,
			 uint32_t count, struct item **items);

/* index_lookup() by the owner, who has other work while memory is fetched (owner). Keys go in groups of INDEX_GROUP_KEYS; step n takes
 * group n, n - 1, n - 2 and n - 3 each one stage further:
 *
 *      stage 0   fetches the key's bucket
 *      stage 1   reads the bucket, fetches the entry
 *      stage 2   reads the entry, fetches the item
 *      stage 3   compares the item's key: items[i] is what the key maps to, or NULL, and positions[i] is for index_replace_at().
 *                It fetches the item's end, and with 'reads_values' the value too
 *
 * Steps are numbered from 0, one after the other. Keys may be added to a group until its stage 0, and keys be written between
 * steps: each stage sees the index as it is then.
 */
#define INDEX_GROUP_KEYS 16u
#define INDEX_LAST_STAGE 3u
void index_lookup_step(struct index *index, const struct key_ref *keys, uint32_t count,
		       uint32_t step, struct item **items, int32_t *positions, bool reads_values);

/* Fetches the buckets of a key that is about to be inserted or removed (owner). Call it INDEX_PREFETCH_KEYS keys ahead: a processor
 * drops fetches when too many come at once.
 */
#define INDEX_PREFETCH_KEYS 4u
void index_prefetch(const struct index *index, struct key_digest digest, bool inserts);

/* Looks up one key that is probably not there (owner). '*position' becomes INDEX_VACANT or -1. */
#define INDEX_VACANT (-2)
struct item *index_lookup_new(const struct index *index, const struct key_ref *key,
			      int32_t *position);

/* Maps a key that index_lookup() did not find to 'item' (owner). On another outcome than STATUS_OK
 * nothing changed: STATUS_RETRY when there is no room and a larger table is on its way, removed entries still wait for their grace period, or the owner evicts,
 * STATUS_NO_SPACE when there is no room otherwise, or both halves of the key's digest belong to other keys.
 * 'position' is -1, or what index_lookup_new() has told since the last insert, which spares a search. See index_table.h for '*locator'.
 */
enum status index_insert(struct index *index, const struct key_ref *key, int32_t position,
			 struct item *item, uint32_t *locator);

/* Announces 'count' more entries, of items that take 'item_size' bytes each (owner). The index grows to their table in one step, as far as
 * the budget holds them. If there is no memory for that, it forgets them.
 */
void index_expect(struct index *index, uint64_t count, uint64_t item_size);

/* Whether a table is being built that will be used at once (owner). Entries that can wait should: each would have to be moved, and would
 * take a place from those that cannot wait.
 */
bool index_is_about_to_grow(const struct index *index);

/* The tables that its locators name. They stay at this address. */
struct index_tables;
const struct index_tables *index_tables(const struct index *index);

/* Makes the entry of 'old' point to 'item', which has the same key (owner). */
void index_replace(struct index *index, struct key_digest digest, const struct item *old,
		   struct item *item);

/* The same without another lookup where possible: 'position' is of the lookup, since the last quiescent state, that found
 * 'old' or what it replaced.
 */
void index_replace_at(struct index *index, struct key_digest digest, int32_t position,
		      const struct item *old, struct item *item);

/* Removes the entry of 'old' (owner). */
void index_remove(struct index *index, struct key_digest digest, const struct item *old);

/* Called by the free function of 'reclaim' for what the index retired: everything whose argument is
 * at most INDEX_ARGUMENT_MAX (owner).
 */
#define INDEX_ARGUMENT_MAX (UINT32_C(1) << 31)
void index_reclaimed(struct index *index, void *object, uint32_t argument);

/* Publishes the larger table when it is built, if it was announced or the current one is three quarters full (owner). Inserts do it too; called
 * now and then, growth does not wait for the next one.
 */
void index_grow_when_due(struct index *index);

/* Tells a cache's index whether all its items can be evicted, so that more may go for a larger table (owner). */
void index_note_evictable(struct index *index, bool is_all_evictable);

/* Asks for a smaller table when index_shrink.h says so, and publishes it when it is built (owner).
 * The caller holds no position of a lookup, because that could lie outside the smaller table. Its
 * slots take 'slot_bytes'.
 */
void index_review(struct index *index, uint64_t now_ms, uint64_t slot_bytes);
/* When an owner without other work has to call that again, or UINT64_MAX. */
uint64_t index_review_due_ms(const struct index *index, uint64_t now_ms);

/* Whether the housekeeper has yet to build a smaller table (owner). */
bool index_wants_smaller(const struct index *index);
/* Whether a smaller table is begun, and the larger one not yet destroyed (housekeeper). */
bool index_is_shrinking(const struct index *index);
/* Whether two tables are published (owner). */
bool index_has_previous(const struct index *index);

/* Whether entries should go before more come (owner). That is so when the table is nearly full and a larger one could not be built.
 * With 'owner_evicts', it is also so when the largest possible table is nearly full.
 */
bool index_is_cramped(const struct index *index);

/* Whether the last attempt to build a larger table has failed, and the next one does not wait for its turn. Any thread, as the next two. */
bool index_cannot_grow(const struct index *index);
/* Two numbers of index_stats(), for callers that ask in each turn. */
uint64_t index_entries(const struct index *index);
uint64_t index_capacity(const struct index *index);

/* While this is allowed, index_insert() fills the table to its last place, and then has a larger one built beyond the node's limit (owner). */
void index_allow_overdraft(struct index *index, bool is_allowed);

/* Whether a table waits to be built beyond the node's limit. */
bool index_is_urgent(const struct index *index);

/* Whether a table could not be built several times: the housekeeper counts its calls until the next attempt. */
bool index_retries_build(const struct index *index);

/* Whether inserts may soon be refused unless what the index has retired is freed: positions of a table that cannot grow, or the view
 * before a growth (owner).
 */
bool index_awaits_reclaim(const struct index *index);

/* Whether the index waits for a larger table, or for a grace period that inserts depend on (owner). */
bool index_is_pressed(const struct index *index);

/* Whether entries wait to be moved (owner). */
bool index_is_moving(const struct index *index);

/* Who keeps the locators. It is told of each new one while the old one is still valid. */
struct index_mover {
	void (*moved)(void *context, const struct item *item, uint32_t locator);
	void *context;
};

/* Moves the entries of 'items', at most SHARD_BATCH_MAX, that are still in the previous table;
 * digests[i] is of the key of items[i] (owner). Ends the growth when none is left. An entry for
 * which the current table has no room stays.
 */
void index_move(struct index *index, const struct key_digest *digests, struct item *const *items,
		uint32_t count, const struct index_mover *mover);

/* Builds and destroys tables, one step of some milliseconds per call (housekeeper). Returns whether
 * it did anything.
 */
bool index_housekeeping(struct index *index);

/* This is how far an index has come on its way to a larger table. */
struct index_progress {
	bool is_wanted; /* the owner has asked for a table, and no attempt has failed */
	bool is_building;
	bool has_two_tables; /* from the start of the building until the old table is destroyed */
	bool is_due; /* it will use the larger table as soon as that is built, or has begun to */
};

/* The housekeeper calls these two. While an index is held back, index_housekeeping() begins no new table. */
struct index_progress index_progress(const struct index *index);
void index_hold_back(struct index *index, bool is_held_back);

/* The housekeeper says that other indexes wait for the end of this one's growth, and the owner asks. */
void index_hurry(struct index *index, bool is_hurried);
bool index_is_hurried(const struct index *index);

void index_stats(const struct index *index, struct index_stats *stats);

#endif
