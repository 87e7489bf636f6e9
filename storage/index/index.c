/* SPDX-License-Identifier: BSD-3-Clause */
/* Lookups, writes, and growing or shrinking by a second table. */
#include "storage/index/index.h"

#include <assert.h>
#include <errno.h>
#include <rte_branch_prediction.h>
#include <rte_prefetch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <urcu-qsbr.h>

#include "storage/base/counter.h"
#include "storage/index/index_shrink.h"
#include "storage/index/index_table.h"
#include "storage/index/room.h"
#include "storage/memory/slot_space.h"

#define NAME_SIZE 20
#define LINE_SIZE 64u

/* So many bytes of an item are fetched ahead of a read. The processor follows a longer copy by itself. */
#define FETCHED_SIZE_MAX (8 * LINE_SIZE)

/* At least so many entries are left when the next table is asked for, because building takes about the same time for all small tables. */
#define ENTRIES_LEFT_AT_REQUEST (1u << 15)

/* Keys that are stored under their high half are counted by its last bits. */
#define ALTERNATE_GROUPS 256u

/* Housekeeping calls between two attempts to build a table that failed: doubles up to this. */
#define BUILD_PAUSE_MAX 1024u

/* The owner asks again for a smaller table after so long, and less often while it sleeps. */
#define SHRINK_RETRY_MS 8u
#define SHRINK_SLEEP_MS 250u
/* A store leaves this part of the items' memory free for writes while its index shrinks. */
#define SHRINK_SPARE_SHARE 16u
/* A cache stops evicting for a table when so many housekeeping calls have brought no slab. It then leaves out as many attempts. */
#define VAIN_CALLS_MAX 4096u
/* A cache evicts for a table only if that takes at most so many 24ths of its slabs, because the rest
 * may hold replicas, which it cannot evict. A larger table for the smallest items takes more, so a
 * cache that can evict all its items keeps only some slabs for writes.
 */
#define DEBT_SHARE 16u
#define DEBT_SHARE_ALL_EVICTABLE 21u

/* An announced size leaves out the expiry, which can put a small item into the next class of blocks. */
#define UNANNOUNCED_ITEM_BYTES 8u

/* What can be retired, told by the argument: a whole generation, the views before it, else a
 * position of its table.
 */
#define ARGUMENT_GENERATION INDEX_ARGUMENT_MAX
#define ARGUMENT_VIEW (INDEX_ARGUMENT_MAX - 1)

/* What readers see. Constant once published. */
struct index_view {
	struct index_table *previous; /* asked first; NULL when the index does not grow */
	struct index_table *current;
};

/* One table with the two views that it appears in as the current one. */
struct generation {
	struct index_table *table;
	uint32_t number; /* of growths before it became the current one (owner) */
	struct index_view growing;
	struct index_view alone;
	bool is_settled;     /* no reader uses an older view any more (owner) */
	bool is_unpublished; /* no reader uses its views any more (owner) */
	bool is_evicted_for; /* a cache has evicted items to build it, so it is used at once */
	struct generation *next_unused;
	uint64_t borrowed_bytes;
};

struct index {
	struct index_view *view; /* RCU */
	uint64_t alternates;     /* entries under the high half of their digest */
	struct generation *current;
	struct generation *previous;
	struct reclaim *reclaim;
	struct item_memory *memory;
	const struct item_pool *pool;
	struct index_budget budget;
	uint32_t entries_planned;
	uint32_t expected; /* the capacity for announced entries; 0 = none. Naturally atomic */
	bool has_asked_for_expected;
	bool owner_evicts;
	bool may_overdraw;
	struct index_stats stats;
	uint64_t alternate_groups[ALTERNATE_GROUPS];
	struct index_tables tables;
	/* By partition: during a growth, the owner last found one of its keys in the current table. */
	bool was_in_current[PARTITION_COUNT_MAX];
	struct index_shrink shrink;
	uint64_t shrink_retry_ms;

	/* Between the owner and the housekeeper. */
	_Alignas(64) uint32_t wanted; /* entries; set by the owner, cleared when built */
	bool is_urgent;               /* set by the owner: it may exceed the node's limit */
	bool is_all_evictable;        /* set by the owner: see index_note_evictable() */
	uint64_t margin_wanted;       /* set with a smaller 'wanted': see margin_to_destroy() */
	struct generation *built;     /* set by the housekeeper, taken by the owner */
	struct generation *unused;    /* a stack: pushed by the owner, emptied by the housekeeper */

	/* Housekeeper. */
	struct generation *unfinished; /* being built */
	uint32_t build_pause; /* 'last_pause' while that failure counts, else 0; naturally atomic */
	uint32_t last_pause; /* calls to skip after the last failure; 0 = a table was built since */
	uint32_t build_skip;
	uint32_t tables_made;
	uint32_t table_count; /* that exist now */
	uint64_t margin_borrowed; /* until the larger table is destroyed */
	uint64_t returning_bytes; /* the items get so many back then, or more */
	uint32_t vain_calls;      /* that have waited for eviction since 'slabs_seen' changed */
	uint32_t slabs_seen;
	bool has_shrunk; /* the last table that it began was a smaller one */
	bool is_held_back;
	bool is_hurried;         /* naturally atomic */
	uint64_t resident_bytes; /* naturally atomic */
	char name[NAME_SIZE - 7];
};

/* --- Life --- */

static void repay(const struct index *index, uint64_t bytes)
{
	if (index->memory)
		item_memory_repay(index->memory, bytes);
}

static void repay_margin(struct index *index)
{
	if (index->margin_borrowed == 0)
		return;
	repay(index, index->margin_borrowed);
	item_memory_note_returning(index->memory, -(int64_t)index->returning_bytes);
	index->margin_borrowed = 0;
}

/* What a built table keeps of its loan. A cache that skips a size has a small table to destroy, and needs no margin for that. */
static uint64_t bytes_to_keep(const struct index *index, uint32_t entry_max)
{
	const uint64_t before = index_capacity(index);

	if (!index->owner_evicts || before == 0 || before > entry_max / 4)
		return index_bytes_max(entry_max);
	return ((uint64_t)entry_max + 1) *
	       (sizeof(struct index_bucket) / INDEX_BUCKET_KEYS + sizeof(uint64_t) + SLOT_BYTES);
}

static int build_table(struct index *index, struct generation *generation)
{
	struct index_table *table = generation->table;
	size_t before = index_table_resident_bytes(table);
	int error = index_table_build(table);

	counter_add(&index->resident_bytes, index_table_resident_bytes(table) - before);
	if (error == 0) {
		uint64_t kept = table->buckets.first ? bytes_to_keep(index, table->entry_max)
						     : index_bytes_max(table->entry_max);

		repay(index, generation->borrowed_bytes - kept);
		generation->borrowed_bytes = kept;
	}
	return error;
}

static bool prefault_table(struct index *index, struct index_table *table)
{
	size_t before = index_table_resident_bytes(table);

	if (!index_table_prefault(table))
		return false;
	counter_add(&index->resident_bytes, index_table_resident_bytes(table) - before);
	return true;
}

static void generation_destroy(struct index *index, struct generation *generation)
{
	if (!generation)
		return;
	if (generation->table)
		counter_subtract(&index->resident_bytes,
				 index_table_resident_bytes(generation->table));
	index_table_destroy(generation->table);
	repay(index, generation->borrowed_bytes);
	free(generation);
	index->table_count--;
}

static bool borrow(const struct index *index, uint32_t entry_max)
{
	if (!index->memory)
		return true;
	if (!__atomic_load_n(&index->is_urgent, __ATOMIC_RELAXED))
		return item_memory_borrow(index->memory, index_table_bytes_to_build(entry_max));
	item_memory_borrow_anyway(index->memory, index_table_bytes_to_build(entry_max));
	return true;
}

/* The table is yet to be built. What was borrowed for it is repaid with it, also when this fails. */
static struct generation *generation_create(struct index *index, uint32_t entry_max)
{
	struct generation *generation = calloc(1, sizeof(*generation));
	char name[NAME_SIZE];

	if (!generation) {
		repay(index, index_table_bytes_to_build(entry_max));
		return NULL;
	}
	index->table_count++;
	generation->borrowed_bytes = index_table_bytes_to_build(entry_max);
	snprintf(name, sizeof(name), "%s_%u", index->name, index->tables_made++ % 1000000);
	generation->table = index_table_create(name, entry_max);
	if (!generation->table) {
		generation_destroy(index, generation);
		return NULL;
	}
	generation->alone.current = generation->table;
	generation->growing.current = generation->table;
	return generation;
}

/* The first table, built at once. */
static struct generation *generation_create_built(struct index *index, uint32_t entry_max)
{
	struct generation *generation =
		borrow(index, entry_max) ? generation_create(index, entry_max) : NULL;
	int error = generation ? -EAGAIN : -ENOMEM;

	while (error == -EAGAIN)
		error = build_table(index, generation);
	if (error == 0)
		return generation;
	generation_destroy(index, generation);
	return NULL;
}

int index_create(struct index **result, const struct index_options *options)
{
	struct index *index;

	*result = NULL;
	if (strlen(options->name) >= sizeof(index->name))
		return -EINVAL;
	index = aligned_alloc(64, sizeof(*index));
	if (!index)
		return -ENOMEM;
	*index = (struct index){ .reclaim = options->reclaim, .memory = options->memory };
	index->entries_planned = options->entries_planned;
	index->pool = options->pool;
	index->budget = options->budget;
	index->owner_evicts = options->owner_evicts;
	index->shrink =
		(struct index_shrink){ index_plan_capacity(options->capacity_min), options->budget,
				       options->owner_evicts, .announced = options->entries_planned,
				       .is_loading = options->entries_planned > 0 };
	snprintf(index->name, sizeof(index->name), "%s", options->name);
	index->current =
		generation_create_built(index, index_plan_capacity(options->capacity_initial));
	if (!index->current) {
		free(index);
		return -ENOMEM;
	}
	index->stats.capacity = index->current->table->entry_max;
	index->stats.is_plain = !index->current->table->buckets.first;
	index->current->is_settled = true;
	index->view = &index->current->alone;
	index->tables.by_generation[0] = index->current->table;
	*result = index;
	return 0;
}

static void destroy_unused(struct index *index, struct generation *generation)
{
	while (generation) {
		struct generation *next = generation->next_unused;

		generation_destroy(index, generation);
		generation = next;
	}
}

void index_destroy(struct index *index)
{
	if (!index)
		return;
	destroy_unused(index, index->unused);
	generation_destroy(index, index->unfinished);
	generation_destroy(index, index->built);
	generation_destroy(index, index->previous);
	generation_destroy(index, index->current);
	repay_margin(index);
	free(index);
}

/* --- Lookup --- */

static inline bool is_item_of(const struct item *item, const struct key_ref *key)
{
	return key_bytes_equal(item->bytes, item->key_size, key->bytes, key->size);
}

/* Previous before current, because an entry moves from the one to the other: a reader who asked the
 * other way round could miss it in both.
 */
static struct item *find(const struct index_view *view, uint64_t digest)
{
	struct item *item = NULL;

	if (view->previous)
		item = index_table_find(view->previous, digest);
	return item ? item : index_table_find(view->current, digest);
}

/* Whether the key may be one of the few whose low half belongs to another key. */
static bool may_be_alternate(const struct index *index, struct key_digest digest)
{
	return counter_read(&index->alternates) > 0 &&
	       counter_read(&index->alternate_groups[digest.high % ALTERNATE_GROUPS]) > 0;
}

/* What the key maps to under 'half', where 'found' was found. While the owner moves entries, a reader can meet the tag of one key with
 * the entry of another, which passes for the key's once in a million times. So another key's item counts only when it is found twice.
 */
static struct item *confirm(const struct index *index, const struct key_ref *key, uint64_t half,
			    struct item *found)
{
	if (found && !is_item_of(found, key))
		found = find(rcu_dereference(index->view), half);
	return found && is_item_of(found, key) ? found : NULL;
}

static __attribute__((noinline)) struct item *
find_otherwise(const struct index *index, const struct key_ref *key, struct item *candidate)
{
	struct item *item = confirm(index, key, key->digest.low, candidate);

	/* An entry that moves to its high half is counted before it leaves the previous table. */
	__atomic_thread_fence(__ATOMIC_ACQUIRE);
	if (item || !may_be_alternate(index, key->digest))
		return item;
	return confirm(index, key, key->digest.high,
		       find(rcu_dereference(index->view), key->digest.high));
}

/* Tries the key's likeliest entry first, which touches fewer cache lines than rte_hash does. */
static struct item *find_one(const struct index_view *view, uint64_t digest)
{
	const struct index_buckets *buckets = &view->current->buckets;
	struct item *item = NULL;

	if (!view->previous && buckets->first)
		item = index_buckets_guessed(buckets, digest, index_buckets_guess(buckets, digest));
	NOTE_ITEM_FOUND(item);
	item_prefetch(item);
	return item ? item : find(view, digest);
}

static void find_all(const struct index_view *view, const struct key_ref *keys, uint32_t count,
		     struct item **items)
{
	uint64_t digests[SHARD_BATCH_MAX];

	assert(count > 0 && count <= SHARD_BATCH_MAX);
	if (count == 1) {
		items[0] = find_one(view, keys[0].digest.low);
		return;
	}
	for (uint32_t i = 0; i < count; i++)
		digests[i] = keys[i].digest.low;
	if (!view->previous) {
		index_table_find_bulk(view->current, digests, count, items);
		return;
	}
	index_table_find_bulk(view->previous, digests, count, items);
	index_table_find_missing(view->current, digests, count, items);
}

/* Fetches an item from its second LINE_SIZE bytes up to byte 'size_max', and its end, where the expiry is. */
static inline void fetch_rest(const struct item *item, uint32_t size_max)
{
	uint32_t last = ITEM_HEADER_SIZE + item_payload_size(item) + ITEM_EXPIRY_SIZE - 1;

	for (uint32_t at = 2 * LINE_SIZE - 1; at < RTE_MIN(last, size_max); at += LINE_SIZE)
		rte_prefetch0(RTE_PTR_ADD(item, at));
	rte_prefetch0(RTE_PTR_ADD(item, last));
}

/* Makes what the keys map to of what is under the low halves of their digests. 'size_max' is for fetch_rest(). */
static __rte_always_inline void compare_keys(const struct index *index, const struct key_ref *keys,
					     uint32_t count, struct item **items, uint32_t size_max)
{
	for (const struct key_ref *key = keys; key < keys + count; key++, items++) {
		if (likely(*items && is_item_of(*items, key))) {
			if (item_may_exceed(*items, LINE_SIZE))
				fetch_rest(*items, size_max);
		} else if (*items || counter_read(&index->alternates) > 0) {
			*items = find_otherwise(index, key, *items);
		}
	}
}

void index_lookup(const struct index *index, const struct key_ref *keys, uint32_t count,
		  struct item **items)
{
	if (count == 0)
		return;
	find_all(rcu_dereference(index->view), keys, count, items);
	compare_keys(index, keys, count, items, FETCHED_SIZE_MAX);
}

void index_lookup_across(const struct index *const *indexes, const struct key_ref *keys,
			 uint32_t count, struct item **items)
{
	const struct index_buckets *buckets[SHARD_BATCH_MAX];
	int32_t guesses[SHARD_BATCH_MAX];

	for (uint32_t i = 0; i < count; i++) {
		const struct index_view *view = rcu_dereference(indexes[i]->view);
		const bool may_guess = !view->previous && view->current->buckets.first;

		buckets[i] = may_guess ? &view->current->buckets : NULL;
		if (may_guess)
			index_buckets_prefetch(buckets[i], keys[i].digest.low);
	}
	for (uint32_t i = 0; i < count; i++)
		guesses[i] = buckets[i] ? index_buckets_guess(buckets[i], keys[i].digest.low) : -1;
	for (uint32_t i = 0; i < count; i++) {
		items[i] = index_buckets_guessed(buckets[i], keys[i].digest.low, guesses[i]);
		NOTE_ITEM_FOUND(items[i]);
		if (!items[i])
			items[i] = find(rcu_dereference(indexes[i]->view), keys[i].digest.low);
		item_prefetch(items[i]);
	}
	for (uint32_t i = 0; i < count; i++)
		compare_keys(indexes[i], &keys[i], 1, &items[i], FETCHED_SIZE_MAX);
}

/* --- Lookup by the owner --- */

/* Of the only table; NULL while the index grows, or when they are not known. */
static const struct index_buckets *own_buckets(const struct index *index)
{
	const struct index_buckets *buckets = &index->current->table->buckets;

	return !index->previous && buckets->first ? buckets : NULL;
}

/* The keys that 'step' takes to 'stage': those from 'first' on, before 'end'. */
struct group {
	size_t first;
	size_t end;
};

static struct group group_at(uint32_t step, uint32_t stage, uint32_t count)
{
	uint32_t first = step < stage ? count : (step - stage) * INDEX_GROUP_KEYS;
	uint32_t end = first + INDEX_GROUP_KEYS;

	return (struct group){ first, end < count ? end : count };
}

/* Each stage is a short loop of its own: a processor looks for the pages of several fetches at once only if they follow closely. */
static void fetch_buckets(struct index_buckets buckets, const struct key_ref *keys,
			  struct group group)
{
	for (size_t i = group.first; i < group.end; i++)
		index_buckets_prefetch(&buckets, keys[i].digest.low);
}

static void read_buckets(struct index_buckets buckets, const struct key_ref *keys,
			 struct group group, int32_t *positions)
{
	for (size_t i = group.first; i < group.end; i++)
		positions[i] = index_buckets_guess(&buckets, keys[i].digest.low);
}

static void read_entries(const struct index_buckets *all, const struct key_ref *keys,
			 struct group group, struct item **items, int32_t *positions)
{
	const struct index_buckets buckets = *all;

	for (size_t i = group.first; i < group.end; i++) {
		uint64_t digest = keys[i].digest.low;
		struct item *item = index_buckets_guessed(&buckets, digest, positions[i]);

		if (unlikely(!item)) {
			positions[i] = index_buckets_search(all, digest);
			item = index_buckets_guessed(&buckets, digest, positions[i]);
		}
		items[i] = item;
		item_prefetch(item);
	}
}

/* Stage 2 without the stages before it. */
static void find_items(const struct index *index, const struct key_ref *keys, struct group group,
		       struct item **items)
{
	if (group.first < group.end)
		find_all(index->view, keys + group.first, (uint32_t)(group.end - group.first),
			 items + group.first);
}

static void forget_positions(struct group group, int32_t *positions)
{
	for (size_t i = group.first; i < group.end; i++)
		positions[i] = -1;
}

/* An insert reads both buckets of the key. A removal mostly finds the key in the first. */
static void fetch_for(const struct index_buckets *buckets, uint64_t digest, bool inserts)
{
	if (!buckets->first)
		return;
	index_buckets_prefetch(buckets, digest);
	if (inserts)
		rte_prefetch0(&buckets->first[index_secondary(buckets, digest)]);
}

static const struct index_buckets *buckets_of(const struct index *index, bool is_current)
{
	return &(is_current ? index->current : index->previous)->table->buckets;
}

/* Stage 2 of one key while the index grows. It reads the bucket again, because the entry may have moved since stage 1. */
static inline struct item *find_in_either(struct index *index, const struct key_ref *key,
					  int32_t *position)
{
	bool is_current = index->was_in_current[key->partition];
	const struct index_buckets *buckets = buckets_of(index, is_current);
	const uint64_t digest = key->digest.low;
	int32_t found = index_buckets_guess(buckets, digest);
	struct item *item = index_buckets_guessed(buckets, digest, found);

	if (unlikely(!item)) {
		found = index_buckets_search(buckets, digest);
		if (found < 0) {
			is_current = !is_current;
			buckets = buckets_of(index, is_current);
			found = index_buckets_search(buckets, digest);
		}
		item = index_buckets_guessed(buckets, digest, found);
		if (item)
			index->was_in_current[key->partition] = is_current;
	}
	*position = is_current ? found : -1;
	return item;
}

/* Stages 0 to 2 while the index grows. Entries move partition by partition, so a key is nearly always in the table where the last key of
 * its partition was. Asking that table first keeps a hit at three misses of the cache.
 */
static void step_in_two_tables(struct index *index, const struct key_ref *keys, uint32_t count,
			       uint32_t step, struct item **items, int32_t *positions)
{
	const struct index_buckets both[] = { *buckets_of(index, false), *buckets_of(index, true) };
	struct group group = group_at(step, 2, count);

	for (size_t i = group.first; i < group.end; i++) {
		items[i] = find_in_either(index, &keys[i], &positions[i]);
		item_prefetch(items[i]);
	}
	group = group_at(step, 1, count);
	for (size_t i = group.first; i < group.end; i++) {
		bool is_current = index->was_in_current[keys[i].partition];

		if (index_buckets_guess(&both[is_current], keys[i].digest.low) < 0)
			fetch_for(&both[!is_current], keys[i].digest.low, true);
	}
	group = group_at(step, 0, count);
	for (size_t i = group.first; i < group.end; i++)
		index_buckets_prefetch(&both[index->was_in_current[keys[i].partition]],
				       keys[i].digest.low);
}

/* Stages 0 to 2 without own_buckets(). Stage 1 leaves no position, because the next step may have one table again. */
static __rte_noinline void step_otherwise(struct index *index, const struct key_ref *keys,
					  uint32_t count, uint32_t step, struct item **items,
					  int32_t *positions)
{
	if (index->previous && buckets_of(index, false)->first && buckets_of(index, true)->first) {
		step_in_two_tables(index, keys, count, step, items, positions);
	} else {
		find_items(index, keys, group_at(step, 2, count), items);
		forget_positions(group_at(step, 2, count), positions);
	}
	forget_positions(group_at(step, 1, count), positions);
}

void index_lookup_step(struct index *index, const struct key_ref *keys, uint32_t count,
		       uint32_t step, struct item **items, int32_t *positions, bool reads_values)
{
	const struct index_buckets *buckets = own_buckets(index);
	struct group last = group_at(step, INDEX_LAST_STAGE, count);

	if (last.first < last.end)
		compare_keys(index, keys + last.first, (uint32_t)(last.end - last.first),
			     items + last.first, reads_values ? FETCHED_SIZE_MAX : 3 * LINE_SIZE);
	if (unlikely(!buckets)) {
		step_otherwise(index, keys, count, step, items, positions);
		return;
	}
	read_entries(buckets, keys, group_at(step, 2, count), items, positions);
	read_buckets(*buckets, keys, group_at(step, 1, count), positions);
	fetch_buckets(*buckets, keys, group_at(step, 0, count));
}

static inline bool has_entry(const struct index *index, uint64_t digest)
{
	const struct index_buckets *buckets = own_buckets(index);

	if (likely(buckets))
		return index_buckets_may_have(buckets, digest) &&
		       index_buckets_search(buckets, digest) >= 0;
	return index_table_position(index->current->table, digest) >= 0 ||
	       (index->previous && index_table_position(index->previous->table, digest) >= 0);
}

void index_prefetch(const struct index *index, struct key_digest digest, bool inserts)
{
	if (index->previous)
		fetch_for(&index->previous->table->buckets, digest.low, inserts);
	fetch_for(&index->current->table->buckets, digest.low, inserts);
}

struct item *index_lookup_new(const struct index *index, const struct key_ref *key,
			      int32_t *position)
{
	struct item *item = NULL;

	*position = has_entry(index, key->digest.low) ? -1 : INDEX_VACANT;
	if (*position != INDEX_VACANT || may_be_alternate(index, key->digest))
		index_lookup(index, key, 1, &item);
	return item;
}

/* --- Writes --- */

/* Entries of the current table that are taken, or kept for those that are yet to be moved to it. */
static uint32_t taken(const struct index *index)
{
	const struct index_table *current = index->current->table;
	uint32_t to_move = index->previous ? index->previous->table->entry_count : 0;

	return current->entry_count + current->entry_retired + to_move;
}

/* With fewer entries taken than this, a table of that capacity asks for no larger one. Under a limit it asks earlier, because the items
 * are taking the memory to build that.
 */
static uint32_t taken_at_request(const struct index *index, uint32_t capacity)
{
	return capacity - RTE_MAX(RTE_MIN(ENTRIES_LEFT_AT_REQUEST, capacity / 2),
				  index->budget.shared_bytes ? capacity / 4 : capacity / 8);
}

/* Whether a table is wanted or built. 'built' is stored before 'wanted' is cleared, so they are read in the opposite order. */
static bool has_asked(const struct index *index)
{
	return __atomic_load_n(&index->wanted, __ATOMIC_ACQUIRE) != 0 ||
	       __atomic_load_n(&index->built, __ATOMIC_ACQUIRE);
}

static void ask_for(struct index *index, uint32_t capacity)
{
	index->has_asked_for_expected = true;
	__atomic_store_n(&index->is_urgent, false, __ATOMIC_RELAXED);
	__atomic_store_n(&index->wanted, RTE_MAX(capacity, index->expected), __ATOMIC_RELEASE);
}

static uint64_t mean_item_size(const struct index *index)
{
	struct item_pool_stats pool;

	if (!index->pool)
		return 0;
	item_pool_stats(index->pool, &pool);
	return pool.bytes_allocated / RTE_MAX(pool.items, 1u);
}

/* A store makes no guess from its present items: if larger ones followed, it would refuse some for the sake of an empty table. */
static uint32_t next_capacity(const struct index *index, uint32_t capacity)
{
	if (!index->owner_evicts)
		return capacity * 2 + 1;
	return index_plan_next(index->budget, mean_item_size(index), capacity);
}

/* Asks the housekeeper for the next table in time. */
static void request_table(struct index *index)
{
	const uint32_t capacity = index->current->table->entry_max;

	if (taken(index) < taken_at_request(index, capacity) ||
	    taken(index) <= index->entries_planned || capacity >= INDEX_TABLE_ENTRY_MAX)
		return;
	if (!has_asked(index))
		ask_for(index, next_capacity(index, capacity));
}

static void publish_built(struct index *index, struct generation *built)
{
	__atomic_store_n(&index->built, NULL, __ATOMIC_RELAXED);
	index->previous = index->current;
	index->current = built;
	built->growing.previous = index->previous->table;
	built->number = index->previous->number + 1;
	rcu_assign_pointer(index->tables.by_generation[built->number % INDEX_GENERATIONS],
			   built->table);
	__atomic_store_n(&index->stats.is_growing, true, __ATOMIC_RELAXED);
	__atomic_store_n(&index->stats.capacity, built->table->entry_max, __ATOMIC_RELAXED);
	__atomic_store_n(&index->stats.is_plain, !built->table->buckets.first, __ATOMIC_RELAXED);
	rcu_assign_pointer(index->view, &built->growing);
	reclaim_retire(index->reclaim, built, ARGUMENT_VIEW);
}

/* Makes the larger table that was built the current one. False when there is none, or the last
 * growth still runs.
 */
static bool start_growth(struct index *index)
{
	struct generation *built = __atomic_load_n(&index->built, __ATOMIC_ACQUIRE);

	if (!built || index->previous || built->table->entry_max < index_capacity(index))
		return false;
	index->shrink.grown_item_size = mean_item_size(index);
	publish_built(index, built);
	return true;
}

static void finish_growth(struct index *index)
{
	struct generation *previous = index->previous;

	rcu_assign_pointer(index->view, &index->current->alone);
	index->previous = NULL;
	__atomic_store_n(&index->stats.is_growing, false, __ATOMIC_RELAXED);
	counter_add(&index->stats.grown, previous->table->entry_max < index_capacity(index));
	reclaim_retire(index->reclaim, previous, ARGUMENT_GENERATION);
}

bool index_is_cramped(const struct index *index)
{
	const struct index_table *table = index->current->table;

	if (table->entry_count <= table->entry_max / 8 * 7)
		return false;
	/* An owner that does not evict may fill the largest table to its end. */
	return index_cannot_grow(index) ||
	       (index->owner_evicts && table->entry_max >= INDEX_TABLE_ENTRY_MAX);
}

bool index_cannot_grow(const struct index *index)
{
	return __atomic_load_n(&index->build_pause, __ATOMIC_RELAXED) != 0;
}

uint64_t index_entries(const struct index *index)
{
	return counter_read(&index->stats.entries);
}

uint64_t index_capacity(const struct index *index)
{
	return counter_read(&index->stats.capacity);
}

void index_allow_overdraft(struct index *index, bool is_allowed)
{
	index->may_overdraw = is_allowed;
}

bool index_is_pressed(const struct index *index)
{
	return __atomic_load_n(&index->wanted, __ATOMIC_RELAXED) != 0 || index_awaits_reclaim(index);
}

bool index_is_urgent(const struct index *index)
{
	return __atomic_load_n(&index->is_urgent, __ATOMIC_RELAXED) &&
	       __atomic_load_n(&index->wanted, __ATOMIC_RELAXED) != 0;
}

bool index_retries_build(const struct index *index)
{
	return __atomic_load_n(&index->build_pause, __ATOMIC_RELAXED) > 1;
}

bool index_awaits_reclaim(const struct index *index)
{
	const struct index_table *table = index->current->table;

	if (index->previous)
		return !index->current->is_settled;
	return table->entry_retired > 0 && taken(index) > table->entry_max / 8 * 7;
}

bool index_is_moving(const struct index *index)
{
	/* A reader that still holds the view before the growth knows only the previous table:
	 * nothing may leave it yet.
	 */
	return index->previous && index->current->is_settled;
}

/* Adds an entry to the current table. False: that has no room. */
static bool add(struct index *index, uint64_t half, struct item *item, uint32_t *locator)
{
	int32_t position = index_table_add(index->current->table, half, item);

	*locator = index_locator(index->current->number, position);
	return position >= 0;
}

/* 'count' is 1, or -1 when the key goes. */
static void count_alternate(struct index *index, struct key_digest digest, uint64_t count)
{
	counter_add(&index->alternates, count);
	counter_add(&index->alternate_groups[digest.high % ALTERNATE_GROUPS], count);
}

/* Readers ask previous first: until the removal they find the entry there, after it in current. Likewise the old locator is valid until
 * the new one is published.
 *
 * A smaller table tells fewer digests apart. If it takes 'half' for that of another key, the entry
 * moves to the high half of its digest. If that is taken too, it stays until one of the keys goes.
 */
static void move_entry(struct index *index, struct key_digest digest, uint64_t half,
		       struct item *item, const struct index_mover *mover)
{
	const struct index_table *table = index->current->table;
	const bool collides = table->entry_max < index->previous->table->entry_max &&
			      index_table_position(table, half) >= 0;
	uint32_t locator;

	if ((collides && has_entry(index, digest.high)) ||
	    !add(index, collides ? digest.high : half, item, &locator))
		return;
	if (collides)
		count_alternate(index, digest, 1);
	mover->moved(mover->context, item, locator);
	index_table_remove(index->previous->table, half);
	counter_add(&index->stats.moved, 1);
}

void index_move(struct index *index, const struct key_digest *digests, struct item *const *items,
		uint32_t count, const struct index_mover *mover)
{
	struct index_table *previous = index->previous->table;
	uint64_t low[SHARD_BATCH_MAX];
	struct item *found[SHARD_BATCH_MAX];

	for (uint32_t i = 0; i < count; i++) {
		low[i] = digests[i].low;
		fetch_for(&index->current->table->buckets, low[i], true);
	}
	if (count > 0)
		index_table_find_bulk(previous, low, count, found);
	for (uint32_t i = 0; i < count; i++) {
		if (found[i] == items[i])
			move_entry(index, digests[i], digests[i].low, items[i], mover);
		else if (may_be_alternate(index, digests[i]) &&
			 index_table_find(previous, digests[i].high) == items[i])
			move_entry(index, digests[i], digests[i].high, items[i], mover);
	}
	if (previous->entry_count == 0)
		finish_growth(index);
}

/* Whether a new key leaves room for what is to be moved: were that given away, the growth could never
 * end. The last eighth of a table is not sure to be had. Nor is a table filled to its last places when no larger one comes: the
 * search for each takes tens of microseconds.
 */
static bool leaves_room(const struct index *index)
{
	uint32_t entry_max = index->current->table->entry_max;

	if (index->previous)
		return taken(index) < entry_max / 8 * 7;
	return taken(index) < room_entries_usable(entry_max, ROOM_FOR_OWNER) ||
	       !index_is_cramped(index) || index->may_overdraw;
}

/* A table that is on its way is used first, even if it is too small. The expected one is asked for once, whatever comes of that. */
static __rte_noinline void grow_to_expected(struct index *index)
{
	start_growth(index);
	if (index_capacity(index) >= index->expected ||
	    (index->has_asked_for_expected && !has_asked(index))) {
		__atomic_store_n(&index->expected, 0, __ATOMIC_RELAXED);
	} else if (!has_asked(index)) {
		ask_for(index, index->expected);
	}
}

void index_grow_when_due(struct index *index)
{
	if (unlikely(index->expected != 0))
		grow_to_expected(index);
	else if (taken(index) >= index->current->table->entry_max / 4 * 3)
		start_growth(index);
}

void index_expect(struct index *index, uint64_t count, uint64_t item_size)
{
	const bool is_limited = index->budget.shared_bytes != 0;
	const uint64_t arriving = RTE_MIN(count, INDEX_TABLE_ENTRY_MAX);
	/* Under a limit the present entries do not count, because they may be evicted or given away meanwhile. */
	const uint64_t entries = arriving + (is_limited ? 0 : index_entries(index));
	/* A store under a limit takes only a table without which the entries cannot fit. */
	const bool is_tight = is_limited && !index->owner_evicts;
	uint32_t capacity = index_plan_capacity(entries);

	if (!is_tight && entries >= taken_at_request(index, capacity))
		capacity = capacity * 2 + 1;
	if (is_limited && index->owner_evicts)
		item_size = RTE_MAX(item_size + UNANNOUNCED_ITEM_BYTES, mean_item_size(index));
	capacity = RTE_MIN(capacity, index_plan_last(index->budget, item_size));
	index_shrink_announce(&index->shrink, arriving + index_entries(index));
	/* An announcement may be wrong, and a full store has no memory to shrink its table. */
	while (capacity > INDEX_TABLE_ENTRY_MIN &&
	       index_bytes_max(capacity) > index->budget.item_bytes / 2)
		capacity /= 2;
	if (capacity <= index_capacity(index) || capacity <= index->expected ||
	    index_cannot_grow(index))
		return;
	__atomic_store_n(&index->expected, capacity, __ATOMIC_RELAXED);
	index->has_asked_for_expected = false;
	grow_to_expected(index);
}

bool index_is_about_to_grow(const struct index *index)
{
	return has_asked(index) && !index->previous && !index_cannot_grow(index) &&
	       (index->expected != 0 || index_entries(index) >= index_capacity(index) / 8 * 7);
}

/* Adds to the current table, and starts to use a larger one when it is time or there is no room. */
static __rte_noinline bool add_or_grow(struct index *index, uint64_t digest, struct item *item,
				       uint32_t *locator)
{
	bool is_added;

	index_grow_when_due(index);
	is_added = (leaves_room(index) && add(index, digest, item, locator)) ||
		   (start_growth(index) && add(index, digest, item, locator));
	request_table(index);
	return is_added;
}

/* Whether an insert refused now may soon succeed: the last growth still runs, a larger table is built,
 * or being built without failure so far.
 */
static bool awaits_table(const struct index *index)
{
	/* The housekeeper stores 'built' before it clears 'wanted', so they are read in the opposite order. */
	if (__atomic_load_n(&index->wanted, __ATOMIC_ACQUIRE) != 0 && !index_cannot_grow(index))
		return true;
	return index->previous || __atomic_load_n(&index->built, __ATOMIC_ACQUIRE);
}

/* Lets the housekeeper build the wanted table beyond the node's limit. False: none is wanted, or the host has no memory for it. */
static bool urge_table(struct index *index)
{
	request_table(index); /* the request may have been given up just now */
	if (__atomic_load_n(&index->wanted, __ATOMIC_ACQUIRE) == 0)
		return awaits_table(index); /* it may have been built just now */
	__atomic_store_n(&index->is_urgent, true, __ATOMIC_RELAXED);
	return !index_retries_build(index);
}

/* The answer to an insert that has found no room. An owner that evicts gets room sooner or later, at the latest when a grace period frees
 * the positions of the entries that it has evicted.
 */
static enum status refuse_insert(struct index *index)
{
	if (awaits_table(index) || (index->may_overdraw && urge_table(index)))
		return STATUS_RETRY;
	return index->owner_evicts || index_awaits_reclaim(index) ? STATUS_RETRY : STATUS_NO_SPACE;
}

/* Stores the entry under a half that no other key has. */
static inline enum status insert_half(struct index *index, uint64_t digest, struct item *item,
				      uint32_t *locator)
{
	const uint32_t capacity = index->current->table->entry_max;
	bool is_roomy = !index->previous && taken(index) + 1 < taken_at_request(index, capacity);

	if (unlikely(!is_roomy || !add(index, digest, item, locator)) &&
	    !add_or_grow(index, digest, item, locator))
		return refuse_insert(index);
	counter_add(&index->stats.entries, 1);
	return STATUS_OK;
}

enum status index_insert(struct index *index, const struct key_ref *key, int32_t position,
			 struct item *item, uint32_t *locator)
{
	enum status status;

	if (likely(position == INDEX_VACANT) || !has_entry(index, key->digest.low))
		return insert_half(index, key->digest.low, item, locator);
	if (has_entry(index, key->digest.high)) {
		counter_add(&index->stats.collisions, 1);
		return STATUS_NO_SPACE;
	}
	/* Before the entry, so that no reader finds the low half taken and does not look further.
	 */
	count_alternate(index, key->digest, 1);
	status = insert_half(index, key->digest.high, item, locator);
	if (status != STATUS_OK)
		count_alternate(index, key->digest, UINT64_MAX);
	return status;
}

/* The half of 'digest' that 'item' is stored under. */
static uint64_t half_of(const struct index *index, struct key_digest digest,
			const struct item *item)
{
	if (!may_be_alternate(index, digest) || find(index->view, digest.low) == item)
		return digest.low;
	return digest.high;
}

const struct index_tables *index_tables(const struct index *index)
{
	return &index->tables;
}

__attribute__((noinline)) void index_replace(struct index *index, struct key_digest digest,
					     const struct item *old, struct item *item)
{
	uint64_t half = half_of(index, digest, old);
	bool is_updated =
		(index->previous && index_table_update(index->previous->table, half, item)) ||
		index_table_update(index->current->table, half, item);

	assert(is_updated);
	(void)is_updated;
}

/* Why the position is the entry's when that points to 'old'. It was found in the current table, or a growth has begun since. In that case
 * the current table has only new keys, because nothing moves before a quiescent state of the owner. An item has one live
 * entry; one that was removed is not used for another key before a grace period, and what it points to is retired.
 */
void index_replace_at(struct index *index, struct key_digest digest, int32_t position,
		      const struct item *old, struct item *item)
{
	if (!index->current->table->entries ||
	    !index_table_update_at(index->current->table, position, old, item))
		index_replace(index, digest, old, item);
}

/* A position of the previous table is not retired: nothing will be added there. */
static void remove_half(struct index *index, uint64_t half)
{
	int32_t position;

	if (index->previous && index_table_remove(index->previous->table, half) >= 0)
		return;
	position = index_table_remove(index->current->table, half);
	assert(position >= 0);
	index->current->table->entry_retired++;
	reclaim_retire(index->reclaim, index->current, (uint32_t)position);
}

void index_remove(struct index *index, struct key_digest digest, const struct item *old)
{
	uint64_t half = half_of(index, digest, old);

	remove_half(index, half);
	if (half != digest.low)
		count_alternate(index, digest, UINT64_MAX);
	counter_subtract(&index->stats.entries, 1);
}

/* --- After a grace period --- */

static void push_unused(struct index *index, struct generation *generation)
{
	struct generation *first = __atomic_load_n(&index->unused, __ATOMIC_RELAXED);

	do {
		generation->next_unused = first;
	} while (!__atomic_compare_exchange_n(&index->unused, &first, generation, false,
					      __ATOMIC_RELEASE, __ATOMIC_RELAXED));
}

void index_reclaimed(struct index *index, void *object, uint32_t argument)
{
	struct generation *generation = object;

	if (argument == ARGUMENT_VIEW) {
		generation->is_settled = true;
	} else if (argument == ARGUMENT_GENERATION) {
		generation->is_unpublished = true;
	} else {
		index_table_free_position(generation->table, (int32_t)argument);
		generation->table->entry_retired--;
	}
	if (generation->is_unpublished && generation->table->entry_retired == 0)
		push_unused(index, generation);
}

/* --- Shrinking --- */

/* A table takes more than its loan while it is destroyed, and the slots are still there. In a
 * growth the unused part of the next table covers that.
 */
static uint64_t margin_to_destroy(const struct index *index, uint64_t slot_bytes)
{
	const uint32_t capacity = index->current->table->entry_max;

	return index_table_bytes_to_build(capacity) - index->current->borrowed_bytes +
	       RTE_MIN(slot_bytes, capacity * SLOT_BYTES);
}

static uint64_t free_bytes(const struct index *index)
{
	return (uint64_t)item_memory_slabs_free(index->memory) * ITEM_SLAB_SIZE;
}

/* A store has to shrink its table while it still has the memory for a second one. */
static bool is_memory_short(const struct index *index)
{
	const uint64_t all = (uint64_t)item_memory_slab_count(index->memory) * ITEM_SLAB_SIZE;

	return item_memory_spare_bytes(index->memory) == 0 &&
	       free_bytes(index) < index->current->borrowed_bytes + all / 3;
}

/* An index that has wanted to shrink for long asks less often. */
static uint64_t shrink_pause_ms(const struct index *index, uint64_t now_ms)
{
	const uint64_t waited_ms = now_ms + INDEX_SHRINK_PATIENCE_MS - index->shrink.due_ms;

	return SHRINK_RETRY_MS + RTE_MIN(waited_ms / 256, INDEX_SHRINK_PATIENCE_MS);
}

/* The entries may have changed while the table was built. */
static void review_built(struct index *index, struct generation *built, uint64_t entries)
{
	const uint32_t capacity = index->current->table->entry_max;
	const bool is_smaller = built->table->entry_max < capacity;

	entries = RTE_MAX(entries, index->shrink.announced);
	if (is_smaller && entries < built->table->entry_max / 8 * 7) {
		index->entries_planned = 0;
		publish_built(index, built);
	} else if (!is_smaller && built->is_evicted_for) {
		start_growth(index);
	} else if (is_smaller || entries < taken_at_request(index, capacity) / 8 * 7) {
		__atomic_store_n(&index->built, NULL, __ATOMIC_RELAXED);
		push_unused(index, built);
	}
}

void index_note_evictable(struct index *index, bool is_all_evictable)
{
	__atomic_store_n(&index->is_all_evictable, is_all_evictable, __ATOMIC_RELAXED);
}

/* The pool also counts the items of shelves and uploads, which may get entries at any time. */
void index_review(struct index *index, uint64_t now_ms, uint64_t slot_bytes)
{
	struct generation *built = __atomic_load_n(&index->built, __ATOMIC_ACQUIRE);
	struct index_shrink_facts facts;
	struct item_pool_stats pool;
	uint32_t capacity;

	item_pool_stats(index->pool, &pool);
	facts = (struct index_shrink_facts){
		.capacity = index->current->table->entry_max,
		.entries = pool.items,
		.item_size = mean_item_size(index),
		.free_bytes = free_bytes(index),
		.is_short = is_memory_short(index),
	};
	capacity = index_shrink_step(&index->shrink, now_ms, &facts);
	if (index->previous)
		return;
	if (built) {
		review_built(index, built, pool.items);
	} else if (capacity < facts.capacity && !has_asked(index) && index->expected == 0 &&
		   now_ms >= index->shrink_retry_ms) {
		index->shrink_retry_ms = now_ms + shrink_pause_ms(index, now_ms);
		index->margin_wanted = margin_to_destroy(index, slot_bytes);
		ask_for(index, capacity);
	}
}

uint64_t index_review_due_ms(const struct index *index, uint64_t now_ms)
{
	const struct index_shrink *shrink = &index->shrink;

	if (shrink->due_ms != 0)
		return now_ms + SHRINK_SLEEP_MS + shrink_pause_ms(index, now_ms);
	return shrink->announced != 0 ? now_ms + INDEX_SHRINK_AWAIT_MS : UINT64_MAX;
}

bool index_wants_smaller(const struct index *index)
{
	const uint32_t wanted = __atomic_load_n(&index->wanted, __ATOMIC_RELAXED);

	return wanted != 0 && wanted < index_capacity(index);
}

bool index_is_shrinking(const struct index *index)
{
	return index->margin_borrowed != 0;
}

bool index_has_previous(const struct index *index)
{
	return index->previous != NULL;
}

/* --- Housekeeping --- */

static void set_pause(struct index *index, uint32_t pause)
{
	index->last_pause = pause;
	__atomic_store_n(&index->build_pause, pause, __ATOMIC_RELAXED);
}

/* Attempts become rarer while they fail. */
static void pause_building(struct index *index)
{
	uint32_t pause = index->last_pause ? index->last_pause * 2 : 1;

	generation_destroy(index, index->unfinished);
	index->unfinished = NULL;
	if (pause > BUILD_PAUSE_MAX)
		pause = BUILD_PAUSE_MAX;
	set_pause(index, pause);
	index->build_skip = pause;
}

/* Borrows for the largest table up to 'wanted' that there is memory for, and returns its capacity, or 0. Beyond the node's limit the index
 * only doubles.
 */
static uint32_t borrow_up_to(const struct index *index, uint32_t wanted)
{
	const uint32_t twice = (uint32_t)index_capacity(index) * 2 + 1;

	for (; wanted > twice; wanted /= 2) {
		if (!index->memory ||
		    item_memory_borrow(index->memory, index_table_bytes_to_build(wanted)))
			return wanted;
	}
	return borrow(index, twice) ? twice : 0;
}

/* Whether the owner can do without the table that it has asked for. */
static bool is_needless(const struct index *index)
{
	const uint64_t entries = index_entries(index);

	return !index_is_urgent(index) &&
	       (entries <= index->entries_planned ||
		entries < taken_at_request(index, (uint32_t)index_capacity(index)));
}

/* Gives up a needless table that could not be built, and returns whether it did. The owner asks again when its table fills up. */
static bool forget_if_needless(struct index *index)
{
	if (index->last_pause == 0 || !is_needless(index))
		return false;
	set_pause(index, 0);
	__atomic_store_n(&index->wanted, 0, __ATOMIC_RELEASE);
	return true;
}

/* A full cache gets the memory for a table as a debt, which the shards pay by eviction. Slabs in
 * reserved huge pages cannot be set aside. The debt takes at most 'share_max' 24ths of the slabs.
 * Returns whether it has borrowed.
 */
static bool borrow_by_eviction(struct index *index, uint64_t bytes, uint64_t share_max)
{
	struct item_memory_stats memory;

	if (!index->owner_evicts || item_memory_is_in_debt(index->memory))
		return false;
	if (index->vain_calls >= VAIN_CALLS_MAX && ++index->vain_calls < 2 * VAIN_CALLS_MAX)
		return false;
	index->vain_calls = 0;
	item_memory_stats(index->memory, &memory);
	if (memory.huge_pages || bytes / ITEM_SLAB_SIZE > memory.slab_count * share_max / 24)
		return false;
	item_memory_borrow_anyway(index->memory, bytes);
	return true;
}

/* Returns 0 when the table may be built, -EBUSY until then, and -ENOMEM if eviction is stuck. */
static int await_eviction(struct index *index)
{
	if (!index->unfinished->is_evicted_for || !item_memory_is_in_debt(index->memory))
		return 0;
	if (item_memory_slab_count(index->memory) < index->slabs_seen)
		index->vain_calls = 0;
	index->slabs_seen = item_memory_slab_count(index->memory);
	return ++index->vain_calls < VAIN_CALLS_MAX ? -EBUSY : -ENOMEM;
}

static void begin_table(struct index *index, uint32_t capacity, bool is_evicted_for)
{
	index->has_shrunk = capacity < index_capacity(index);
	index->unfinished = generation_create(index, capacity);
	if (index->unfinished)
		index->unfinished->is_evicted_for = is_evicted_for;
}

/* Borrows for a smaller table and begins it, or returns false. */
static bool begin_smaller(struct index *index, uint32_t capacity)
{
	const uint64_t bytes = index_table_bytes_to_build(capacity) + index->margin_wanted;
	const uint64_t beyond = bytes - RTE_MIN(bytes, item_memory_spare_bytes(index->memory));
	const bool has_room = beyond == 0 || item_memory_slabs_free(index->memory) >
						     beyond / ITEM_SLAB_SIZE +
							     item_memory_slab_count(index->memory) /
								     SHRINK_SPARE_SHARE;
	const bool is_lent = has_room && item_memory_borrow(index->memory, bytes);

	if (!is_lent && !borrow_by_eviction(index, bytes, DEBT_SHARE))
		return false;
	index->margin_borrowed = index->margin_wanted;
	index->returning_bytes = is_lent ? beyond : 0;
	item_memory_note_returning(index->memory, (int64_t)index->returning_bytes);
	begin_table(index, capacity, !is_lent);
	return true;
}

/* A worker of a cache can have more than its share, if the others need less. */
static struct index_budget reachable_budget(const struct index *index)
{
	const uint64_t bytes = index_entries(index) * mean_item_size(index) + free_bytes(index);

	return (struct index_budget){
		RTE_MAX(index->budget.item_bytes, bytes),
		RTE_MAX(index->budget.shared_bytes,
			bytes + index_bytes_max((uint32_t)index_capacity(index))),
	};
}

/* Borrows for a larger table and begins it, or returns false. */
static bool begin_larger(struct index *index, uint32_t wanted)
{
	const uint32_t present = (uint32_t)index_capacity(index), twice = present * 2 + 1;
	const bool is_limited_cache = index->owner_evicts && index->budget.shared_bytes != 0;
	const uint64_t debt_share = __atomic_load_n(&index->is_all_evictable, __ATOMIC_RELAXED)
					      ? DEBT_SHARE_ALL_EVICTABLE
					      : DEBT_SHARE;
	uint32_t capacity;

	/* The memory that a cache has gained by shrinking is free at first, but is meant for items. */
	if (is_limited_cache && index->has_shrunk && !index_is_urgent(index) &&
	    index_plan_last(reachable_budget(index), mean_item_size(index)) <= present)
		return false;
	/* After a failure the items have taken the memory that a larger step was planned with. */
	capacity = borrow_up_to(index, index->last_pause == 0 ? wanted : 0);
	if (capacity == 0 && (!is_limited_cache || index_entries(index) < present / 32 * 27 ||
			      !index_plan_is_worth_evicting(reachable_budget(index),
							    mean_item_size(index), present) ||
			      !borrow_by_eviction(index, index_table_bytes_to_build(twice),
						  debt_share)))
		return false;
	begin_table(index, capacity ?: twice, capacity == 0);
	return true;
}

/* One step towards the table that the owner wants. */
static bool build_wanted(struct index *index)
{
	uint32_t wanted = __atomic_load_n(&index->wanted, __ATOMIC_ACQUIRE);
	const bool is_smaller = wanted < index_capacity(index);
	int error;

	if (wanted == 0)
		return false;
	if (index->build_skip > 0) {
		index->build_skip--;
		return false;
	}
	/* The memory for another attempt may be free only because the items that needed the table have left. */
	if (!index->unfinished && forget_if_needless(index))
		return false;
	/* A wish for a smaller table does not wait, because it would stand in the way of a growth. */
	if (!index->unfinished && is_smaller &&
	    (index->is_held_back || index->table_count > 1 || !begin_smaller(index, wanted))) {
		set_pause(index, 0);
		__atomic_store_n(&index->wanted, 0, __ATOMIC_RELEASE);
		return false;
	}
	if (!index->unfinished && index->is_held_back) {
		/* A failure counts until the next attempt is due, because its cause may be gone by then. */
		__atomic_store_n(&index->build_pause, 0, __ATOMIC_RELAXED);
		return false;
	}
	if (!index->unfinished && !is_smaller && !begin_larger(index, wanted)) {
		/* a failure, but it has cost nothing, and the next call may ask again */
		set_pause(index, 1);
		forget_if_needless(index);
		return false;
	}
	error = index->unfinished ? await_eviction(index) ?: build_table(index, index->unfinished)
				  : -ENOMEM;
	if (error == -EAGAIN || error == -EBUSY)
		return error == -EAGAIN;
	if (error != 0) {
		pause_building(index);
		forget_if_needless(index);
		return false;
	}
	set_pause(index, 0);
	__atomic_store_n(&index->built, index->unfinished, __ATOMIC_RELEASE);
	__atomic_store_n(&index->wanted, 0, __ATOMIC_RELEASE);
	index->unfinished = NULL;
	return true;
}

bool index_housekeeping(struct index *index)
{
	struct generation *unused = __atomic_exchange_n(&index->unused, NULL, __ATOMIC_ACQUIRE);
	bool destroyed = unused != NULL;
	bool prefaulted;

	destroy_unused(index, unused);
	if (index->table_count == 1)
		repay_margin(index);
	/* No table that a view names is destroyed but here. */
	prefaulted = prefault_table(index, rcu_dereference(index->view)->current);
	return build_wanted(index) || destroyed || prefaulted;
}

struct index_progress index_progress(const struct index *index)
{
	bool has_unused_table =
		index->unfinished || __atomic_load_n(&index->built, __ATOMIC_RELAXED);

	return (struct index_progress){
		.is_wanted = __atomic_load_n(&index->wanted, __ATOMIC_RELAXED) != 0 &&
			     index->last_pause == 0,
		.is_building = index->unfinished != NULL,
		.has_two_tables = index->table_count > 1,
		.is_due = index_entries(index) >= index_capacity(index) / 4 * 3 ||
			  __atomic_load_n(&index->expected, __ATOMIC_RELAXED) != 0 ||
			  (index->table_count > 1 && !has_unused_table),
	};
}

void index_hold_back(struct index *index, bool is_held_back)
{
	index->is_held_back = is_held_back;
}

void index_hurry(struct index *index, bool is_hurried)
{
	__atomic_store_n(&index->is_hurried, is_hurried, __ATOMIC_RELAXED);
}

bool index_is_hurried(const struct index *index)
{
	return __atomic_load_n(&index->is_hurried, __ATOMIC_RELAXED);
}

void index_stats(const struct index *index, struct index_stats *stats)
{
	*stats = (struct index_stats){
		.capacity = counter_read(&index->stats.capacity),
		.entries = counter_read(&index->stats.entries),
		.grown = counter_read(&index->stats.grown),
		.moved = counter_read(&index->stats.moved),
		.collisions = counter_read(&index->stats.collisions),
		.resident_bytes = counter_read(&index->resident_bytes),
		.is_growing = __atomic_load_n(&index->stats.is_growing, __ATOMIC_RELAXED),
		.is_plain = __atomic_load_n(&index->stats.is_plain, __ATOMIC_RELAXED),
	};
}
