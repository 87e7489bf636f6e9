/* SPDX-License-Identifier: BSD-3-Clause */
/* Versions, counts, modes and scans. partition_slots.c hands out the slots. */
#include "storage/partition.h"

#include <assert.h>
#include <endian.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <urcu-qsbr.h>

#include "storage/base/counter.h"
#include "storage/large_value.h"
#include "storage/partition_export.h"
#include "storage/partition_layout.h"
#include "storage/partition_listener.h"
#include "storage/memory/slot_space.h"
#include "storage/base/version.h"

/* A scan for one table's entries prefetches the chunk that begins so many slots later. */
#define SLOTS_AHEAD (4 * SLOT_CHUNK_SLOTS)

struct partition *partition_create(uint32_t number, uint32_t index, struct slot_space *space,
				   const struct index_tables *tables)
{
	struct partition *partition = aligned_alloc(64, sizeof(*partition));

	if (!partition)
		return NULL;
	*partition = (struct partition){
		.chunks = slot_space_directory(space, index),
		.vacant_first = SLOT_NONE,
		.number = number,
		.space = space,
		.tables = tables,
	};
	return partition;
}

void partition_destroy(struct partition *partition)
{
	free(partition);
}

uint32_t partition_number(const struct partition *partition)
{
	return partition->number;
}

void partition_stats(const struct partition *partition, struct partition_stats *stats)
{
	const uint64_t items = counter_read(&partition->items);
	const uint64_t scripts = counter_read(&partition->scripts);

	*stats = (struct partition_stats){
		.items = items,
		/* The worker may have changed both counters between the two reads. */
		.client_items = items > scripts ? items - scripts : 0,
		.item_bytes = counter_read(&partition->item_bytes),
		.slots = counter_read(&partition->slot_count),
		.version_last = counter_read(&partition->version_last),
		.digest = counter_read(&partition->digest),
		.tombstones = counter_read(&partition->tombstones),
		.parts = counter_read(&partition->parts),
		.manifests = counter_read(&partition->manifests),
	};
}

uint32_t partition_epoch(const struct partition *partition)
{
	return __atomic_load_n(&partition->epoch, __ATOMIC_RELAXED);
}

uint64_t partition_version(const struct partition *partition)
{
	return counter_read(&partition->version_last);
}

void partition_set_epoch(struct partition *partition, uint32_t epoch)
{
	assert(epoch >= partition->epoch);
	__atomic_store_n(&partition->epoch, epoch, __ATOMIC_RELAXED);
}

void partition_set_sequence_first(struct partition *partition, uint64_t sequence)
{
	partition->sequence_first = sequence;
}

uint64_t partition_version_next(struct partition *partition)
{
	uint64_t base = version_make(partition->epoch, 0);
	uint64_t last = partition->version_last;
	uint64_t next = (likely(last > base) ? last : base + partition->sequence_first) + 1;

	__atomic_store_n(&partition->version_last, next, __ATOMIC_RELAXED);
	return next;
}

void partition_slot_link(struct partition *partition, const struct item *item, uint32_t locator)
{
	__atomic_store_n(partition_slot_at(partition, item->slot), locator << 1 | SLOT_USED,
			 __ATOMIC_RELEASE);
}

/* The minute that means "never" is given as the one before it. */
static uint16_t minute_of(uint64_t at_ms)
{
	uint16_t minute = (uint16_t)(at_ms >> MINUTE_MS_BITS);

	return minute == SLOT_MINUTE_NEVER ? UINT16_MAX : minute;
}

static bool is_key(const struct item *item)
{
	return !(item_flags(item) & (ITEM_TOMBSTONE | ITEM_PART));
}

static __attribute__((noinline)) void note_expiry(struct partition *partition,
						  const struct item *item, const struct item *old)
{
	struct slot_space *space = partition->space;

	if (old && is_key(old) && item_has_expiry(old) &&
	    item_expires_at_ms(old) <= item_expires_at_ms(item))
		return;
	if (is_key(item))
		database_keys_note_expiry(&partition->databases.keys[database_of(item)], item);
	*partition_minute_at(partition, item->slot) = minute_of(item_expires_at_ms(item));
	if (!space->has_minutes)
		__atomic_store_n(&space->has_minutes, true, __ATOMIC_RELAXED);
}

/* Items that are counted otherwise than most. */
#define ITEM_UNUSUAL (ITEM_TOMBSTONE | ITEM_LARGE)

/* In these three functions, 'count' is 1, or -1 when the item goes. */
static inline void count_key(struct partition *partition, const struct item *item, uint64_t count)
{
	struct database_keys *keys = &partition->databases.keys[database_of(item)];

	if (unlikely(keys->count == 0))
		__atomic_store_n(&keys->expires_first_ms, UINT64_MAX, __ATOMIC_RELAXED);
	counter_add(&keys->count, count);
}

static void count_item(struct partition *partition, const struct item *item, uint64_t count)
{
	counter_add(&partition->items, count);
	if (unlikely(database_item_is_script(item)))
		counter_add(&partition->scripts, count);
}

static void count_unusual(struct partition *partition, const struct item *item, uint64_t count)
{
	if (item_flags(item) & ITEM_TOMBSTONE) {
		counter_add(&partition->tombstones, count);
		return;
	}
	counter_add(&partition->digest, count * version_digest(item->version));
	if (item_flags(item) & ITEM_PART) {
		counter_add(&partition->parts, count);
		return;
	}
	counter_add(&partition->manifests, count);
	count_item(partition, item, count);
	counter_add(&partition->item_bytes,
		    count * ((uint64_t)item->key_size + large_manifest_of(item).size));
}

static void count_in(struct partition *partition, const struct item *item)
{
	if (unlikely(item_flags(item) & ITEM_UNUSUAL)) {
		count_unusual(partition, item, 1);
		return;
	}
	count_item(partition, item, 1);
	counter_add(&partition->item_bytes, item_payload_size(item));
	counter_add(&partition->digest, version_digest(item->version));
}

static void count_out(struct partition *partition, const struct item *item)
{
	if (unlikely(item_flags(item) & ITEM_UNUSUAL)) {
		count_unusual(partition, item, UINT64_MAX);
		return;
	}
	count_item(partition, item, UINT64_MAX);
	counter_subtract(&partition->item_bytes, item_payload_size(item));
	counter_subtract(&partition->digest, version_digest(item->version));
}

static void count_replaced(struct partition *partition, const struct item *item,
			   const struct item *old)
{
	counter_add(&partition->item_bytes,
		    (uint64_t)item_payload_size(item) - item_payload_size(old));
	counter_add(&partition->digest,
		    version_digest(item->version) - version_digest(old->version));
}

/* A copy made by compaction is the same write, which was shipped already or will be scanned. */
static bool is_new_write(const struct item *item, const struct item *old)
{
	return !old || old->version != item->version;
}

static __attribute__((noinline)) void tell_put(struct partition *partition, const struct item *item,
					       const struct item *old)
{
	if (partition->export)
		partition_export_write(partition, item, 0);
	if (partition->listener)
		partition->listener->put(partition->listener, item, old);
}

static void tell_removed(struct partition *partition, const struct item *item, uint64_t version)
{
	if (partition->export)
		partition_export_write(partition, item, version);
	if (partition->listener)
		partition->listener->removed(partition->listener, item, version);
}

/* This serves a new key, an unusual item, and an item that gains or loses its expiry, because only an item with one can be a script. */
static __attribute__((noinline)) void
count_and_tell(struct partition *partition, const struct item *item, const struct item *old)
{
	const bool was_key = old && is_key(old);

	/* A key that stays is not counted out and in, because DBSIZE reads that count meanwhile. */
	if (is_key(item) != was_key)
		count_key(partition, item, was_key ? UINT64_MAX : 1);
	if (old)
		count_out(partition, old);
	count_in(partition, item);
	if (partition->is_watched && is_new_write(item, old))
		tell_put(partition, item, old);
}

void partition_note_put(struct partition *partition, const struct item *item,
			const struct item *old)
{
	if (unlikely(!old || ((item_flags(item) | item_flags(old)) & ITEM_UNUSUAL) ||
		     item_has_expiry(item) != item_has_expiry(old))) {
		count_and_tell(partition, item, old);
	} else {
		count_replaced(partition, item, old);
		if (unlikely(partition->is_watched) && is_new_write(item, old))
			tell_put(partition, item, old);
	}
	/* This comes last, because a database's first key resets its earliest expiry. */
	if (item_has_expiry(item))
		note_expiry(partition, item, old);
}

static bool is_empty(const struct partition *partition)
{
	return partition->items == 0 && partition->tombstones == 0 && partition->parts == 0;
}

void partition_slot_release(struct partition *partition, const struct item *item, uint64_t version)
{
	partition_slot_return(partition, item->slot);
	if (is_key(item))
		count_key(partition, item, UINT64_MAX);
	count_out(partition, item);
	if (is_empty(partition))
		partition_forget_slots(partition);
	if (unlikely(partition->is_watched) && version != 0)
		tell_removed(partition, item, version);
}

/* --- Flushes --- */

/* By the clock of the owner before. */
static bool has_expired_before(const struct partition *partition, const struct item *item)
{
	return item_is_expired(item,
			       __atomic_load_n(&partition->former_clock_ms, __ATOMIC_RELAXED)) &&
	       item->version <= __atomic_load_n(&partition->former_version, __ATOMIC_RELAXED);
}

/* A reader that has found an item written after a flush was carried out sees that it was: it does not take the flush for one yet to come. */
bool partition_is_flushed(const struct partition *partition, const struct item *item,
			  uint64_t now_ms)
{
	uint64_t at_ms;

	__atomic_thread_fence(__ATOMIC_ACQUIRE);
	at_ms = __atomic_load_n(&partition->flush_at_ms, __ATOMIC_ACQUIRE);
	return (at_ms != 0 && at_ms <= now_ms) || item->version <= partition_flushed(partition) ||
	       has_expired_before(partition, item) || partition_hides(partition, item);
}

uint64_t partition_flushed(const struct partition *partition)
{
	return __atomic_load_n(&partition->flushed, __ATOMIC_RELAXED);
}

uint64_t partition_flush_at_ms(const struct partition *partition)
{
	return __atomic_load_n(&partition->flush_at_ms, __ATOMIC_RELAXED);
}

static void set_flushed(struct partition *partition, uint64_t version, uint64_t at_ms)
{
	if (at_ms == 0)
		__atomic_store_n(&partition->flushed, version, __ATOMIC_RELAXED);
	__atomic_store_n(&partition->flush_at_ms, at_ms, __ATOMIC_RELEASE);
}

/* All its items are older, so that their counts change as a whole. */
void partition_flush(struct partition *partition, uint64_t version, uint64_t at_ms)
{
	const struct record record = record_of_flush(version, at_ms);

	set_flushed(partition, version, at_ms);
	if (at_ms == 0) {
		partition->is_flushing = true;
		for (uint32_t i = 0; i <= DATABASE_COUNT; i++)
			__atomic_store_n(&partition->databases.keys[i].count, 0, __ATOMIC_RELAXED);
		counter_add(&partition->tombstones, partition->items + partition->parts);
		counter_subtract(&partition->items, partition->items);
		counter_subtract(&partition->item_bytes, partition->item_bytes);
		counter_subtract(&partition->digest, partition->digest);
		counter_subtract(&partition->scripts, partition->scripts);
		counter_subtract(&partition->parts, partition->parts);
		counter_subtract(&partition->manifests, partition->manifests);
	}
	if (partition->export)
		partition_export_flush(partition, version, at_ms);
	if (partition->listener)
		partition->listener->flushed(partition->listener, &record);
}

bool partition_is_flushing(const struct partition *partition)
{
	return partition->is_flushing;
}

void partition_end_flushing(struct partition *partition)
{
	partition->is_flushing = false;
}

void partition_note_flushed(const struct partition *partition, struct item *item)
{
	if (item->version <= partition->flushed && !(item_flags(item) & ITEM_TOMBSTONE))
		item_flag_set(item, ITEM_TOMBSTONE);
}

bool partition_flush_import(struct partition *partition, const struct partition_scan *scan,
			    uint64_t version, uint64_t at_ms)
{
	bool is_done = partition_scan_is_done(scan);

	partition->drop_next = is_done ? 0 : scan->next;
	if (is_done) {
		set_flushed(partition, version, at_ms);
		partition_note_version(partition, version);
	}
	return is_done;
}

/* --- Copies --- */

struct partition_listener *partition_listen(struct partition *partition,
					    struct partition_listener *listener)
{
	struct partition_listener *before = partition->listener;

	partition->listener = listener;
	partition_note_watchers(partition);
	return before;
}

void partition_set_tidying(struct partition *partition, bool is_tidying)
{
	partition->is_tidying = is_tidying;
}

bool partition_is_tidying(const struct partition *partition)
{
	return partition->is_tidying;
}

bool partition_tell_used(struct partition *partition, const struct item *item)
{
	return !partition->is_watched || !partition->listener ||
	       partition->listener->used(partition->listener, item);
}

void partition_tell_parts_removed(struct partition *partition, uint64_t id, uint32_t count,
				  uint64_t version)
{
	if (partition->listener)
		partition->listener->parts_removed(partition->listener, id, count, version);
}

static void forget_writes(struct partition *partition)
{
	__atomic_store_n(&partition->version_last, 0, __ATOMIC_RELAXED);
	set_flushed(partition, 0, 0);
	partition_forget_databases(partition);
}

void partition_reopen_copy(struct partition *partition)
{
	assert(partition->is_copy && !partition->is_flushing);
	forget_writes(partition);
	partition_begin_merging(partition);
}

void partition_begin_merging(struct partition *partition)
{
	__atomic_store_n(&partition->is_merging, true, __ATOMIC_RELAXED);
	partition_become_copy(partition);
}

void partition_begin_copy(struct partition *partition, bool is_merging)
{
	partition_begin_import(partition);
	__atomic_store_n(&partition->is_copy, true, __ATOMIC_RELEASE);
	__atomic_store_n(&partition->is_merging, is_merging, __ATOMIC_RELAXED);
}

bool partition_is_merging(const struct partition *partition)
{
	/* The control thread asks, too. */
	return __atomic_load_n(&partition->is_merging, __ATOMIC_RELAXED);
}

void partition_end_merging(struct partition *partition)
{
	__atomic_store_n(&partition->is_merging, false, __ATOMIC_RELAXED);
	partition->is_flushing |= partition->tombstones > 0;
}

void partition_become_copy(struct partition *partition)
{
	assert(!partition->export && !partition->listener);
	partition->mode = PARTITION_STAGING;
	__atomic_store_n(&partition->is_copy, true, __ATOMIC_RELEASE);
}

bool partition_is_copy(const struct partition *partition)
{
	return __atomic_load_n(&partition->is_copy, __ATOMIC_ACQUIRE); /* any reader asks */
}

void partition_keep_clock(struct partition *partition, uint64_t clock_ms)
{
	__atomic_store_n(&partition->former_clock_ms, clock_ms, __ATOMIC_RELAXED);
	__atomic_store_n(&partition->former_version, partition->version_last, __ATOMIC_RELAXED);
}

void partition_rest(struct partition *partition, bool is_resting)
{
	partition->is_resting = is_resting;
}

bool partition_is_resting(const struct partition *partition)
{
	return partition->mode != PARTITION_LIVE || partition->is_resting;
}

/* --- Migration --- */

bool partition_is_frozen(const struct partition *partition)
{
	return partition->mode != PARTITION_LIVE;
}

void partition_freeze(struct partition *partition)
{
	assert(partition->mode != PARTITION_STAGING);
	partition->mode = PARTITION_FROZEN;
}

void partition_thaw(struct partition *partition)
{
	assert(partition->mode != PARTITION_STAGING);
	partition->mode = PARTITION_LIVE;
}

void partition_begin_import(struct partition *partition)
{
	assert(is_empty(partition) && !partition->export);
	partition->mode = PARTITION_STAGING;
	forget_writes(partition);
}

bool partition_is_importing(const struct partition *partition)
{
	return partition->mode == PARTITION_STAGING;
}

void partition_note_version(struct partition *partition, uint64_t version)
{
	if (version_is_newer(version, partition->version_last))
		__atomic_store_n(&partition->version_last, version, __ATOMIC_RELAXED);
}

void partition_finalize_import(struct partition *partition, uint32_t epoch, uint64_t version)
{
	assert(partition->mode == PARTITION_STAGING);
	partition_note_version(partition, version);
	partition_set_epoch(partition, epoch);
	partition->mode = PARTITION_LIVE;
	__atomic_store_n(&partition->is_copy, false, __ATOMIC_RELEASE);
	__atomic_store_n(&partition->is_merging, false, __ATOMIC_RELAXED);
}

void partition_drop_open(const struct partition *partition, struct partition_scan *scan)
{
	scan->end = (uint32_t)partition->slot_count;
	scan->next = MIN(partition->drop_next, scan->end);
}

bool partition_drop_close(struct partition *partition, const struct partition_scan *scan)
{
	bool is_dropped = is_empty(partition);

	partition->drop_next = is_dropped || partition_scan_is_done(scan) ? 0 : scan->next;
	if (is_dropped) {
		partition->mode = PARTITION_LIVE;
		__atomic_store_n(&partition->is_copy, false, __ATOMIC_RELEASE);
		__atomic_store_n(&partition->is_merging, false, __ATOMIC_RELAXED);
		set_flushed(partition, 0, 0);
		partition_forget_databases(partition);
	}
	return is_dropped;
}

void partition_scan_open(const struct partition *partition, struct partition_scan *scan)
{
	scan->next = 0;
	scan->end = (uint32_t)__atomic_load_n(&partition->slot_count, __ATOMIC_ACQUIRE);
}

/* Whether it is the minute of 'now_ms' or one before: within half a cycle of 50 days. */
static bool is_due(uint16_t minute, uint64_t now_ms)
{
	uint16_t now = (uint16_t)(now_ms >> MINUTE_MS_BITS);

	return minute != SLOT_MINUTE_NEVER && (int16_t)(uint16_t)(minute - now) <= 0;
}

/* The slot's item if it may be expired, else NULL. */
static const struct item *item_if_due(const struct partition *partition, uint32_t slot,
				      uint64_t now_ms)
{
	uint16_t *minute = partition_minute_at(partition, slot);
	const struct item *item;

	if (!is_due(*minute, now_ms))
		return NULL;
	item = partition_slot_item(partition, slot);
	*minute = SLOT_MINUTE_NEVER;
	if (item && item_has_expiry(item))
		*minute = minute_of(MIN(item_expires_at_ms(item),
					now_ms + ((uint64_t)MINUTES_AHEAD_MAX << MINUTE_MS_BITS)));
	return is_due(*minute, now_ms) ? item : NULL;
}

uint64_t partition_scan_horizon_ms(uint64_t now_ms)
{
	return ((now_ms >> MINUTE_MS_BITS) + 1) << MINUTE_MS_BITS;
}

/* Walks on while 'items' has room, over at most 'slot_max' slots. 'now_ms' is 0: takes all items,
 * else those that may be expired.
 */
static inline uint32_t collect(const struct partition *partition, struct partition_scan *scan,
			       uint64_t now_ms, uint32_t slot_max, const struct item **items,
			       uint32_t item_max)
{
	uint32_t left = scan->end - scan->next;
	uint32_t end = scan->next + (slot_max < left ? slot_max : left);
	uint32_t slot = scan->next;
	uint32_t count = 0;

	for (; slot < end && count < item_max; slot++) {
		const struct item *item = now_ms == 0 ? partition_slot_item(partition, slot)
						      : item_if_due(partition, slot, now_ms);

		if (item)
			items[count++] = item;
	}
	scan->next = slot;
	return count;
}

uint32_t partition_scan_next(const struct partition *partition, struct partition_scan *scan,
			     uint32_t slot_max, const struct item **items, uint32_t item_max)
{
	return collect(partition, scan, 0, slot_max, items, item_max);
}

uint32_t partition_scan_next_expired(const struct partition *partition, struct partition_scan *scan,
				     uint64_t now_ms, uint32_t slot_max, const struct item **items,
				     uint32_t item_max)
{
	return collect(partition, scan, now_ms, slot_max, items, item_max);
}

/* The chunks of a partition are scattered, so the processor cannot guess which one a scan reads next. */
static void prefetch_chunk_ahead(const struct partition *partition,
				 const struct partition_scan *scan, uint32_t slot)
{
	const uint32_t *words;

	if (slot % SLOT_CHUNK_SLOTS != 0 || scan->end - slot <= SLOTS_AHEAD)
		return;
	words = partition_slot_at(partition, slot + SLOTS_AHEAD);
	for (uint32_t i = 0; i < SLOT_CHUNK_SLOTS; i += RTE_CACHE_LINE_SIZE / sizeof(*words))
		__builtin_prefetch(&words[i]);
	__builtin_prefetch(&words[SLOT_CHUNK_SLOTS - 1]);
}

/* Returns a bit for each word of a chunk that equals 'wanted' under 'mask'. The compiler compares
 * several words at once, and each multiplication gathers the lowest bits of eight bytes in its highest byte.
 */
static uint64_t match_words(const uint32_t *words, uint32_t mask, uint32_t wanted)
{
	uint8_t is_equal[SLOT_CHUNK_SLOTS];
	uint64_t matches = 0;

	static_assert(SLOT_CHUNK_SLOTS == 64, "the result has a bit for each slot of a chunk");
	for (uint32_t i = 0; i < SLOT_CHUNK_SLOTS; i++)
		is_equal[i] = (words[i] & mask) == wanted;
	for (uint32_t i = 0; i < SLOT_CHUNK_SLOTS; i += 8) {
		uint64_t eight;

		memcpy(&eight, &is_equal[i], sizeof(eight));
		matches |= le64toh(eight) * UINT64_C(0x0102040810204080) >> 56 << i;
	}
	return matches;
}

/* A slot's word tells the table, so the other items are not touched. */
uint32_t partition_scan_next_in_table(const struct partition *partition,
				      struct partition_scan *scan, uint32_t name, uint32_t slot_max,
				      const struct item **items, uint32_t item_max)
{
	const uint32_t mask = (2u << partition->tables->name_bits) - 1,
		       wanted = name << 1 | SLOT_USED;
	const uint32_t end = scan->next + MIN(slot_max, scan->end - scan->next);
	uint32_t locators[SHARD_BATCH_MAX], count = 0, slot = scan->next;

	assert(item_max <= SHARD_BATCH_MAX);
	while (slot < end && count < item_max) {
		const uint32_t first = slot - slot % SLOT_CHUNK_SLOTS;
		const uint32_t *words = partition_slot_at(partition, first);
		uint64_t matches = match_words(words, mask, wanted) & UINT64_MAX << (slot - first);

		prefetch_chunk_ahead(partition, scan, slot);
		slot = MIN(first + SLOT_CHUNK_SLOTS, end);
		matches &= UINT64_MAX >> (first + SLOT_CHUNK_SLOTS - slot);
		for (; matches != 0 && count < item_max; matches &= matches - 1) {
			locators[count] = words[__builtin_ctzll(matches)] >> 1;
			index_locator_prefetch(partition->tables, locators[count++]);
		}
		if (matches != 0)
			slot = first + (uint32_t)__builtin_ctzll(matches);
	}
	scan->next = slot;
	for (uint32_t i = 0; i < count; i++)
		items[i] = index_locator_item(partition->tables, locators[i]);
	return count;
}
