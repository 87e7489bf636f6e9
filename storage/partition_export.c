/* SPDX-License-Identifier: BSD-3-Clause */
/* The scan's cursor, and the writes behind it. */
#include "storage/partition_export.h"

#include <assert.h>
#include <urcu-qsbr.h>

#include "storage/base/counter.h"
#include "storage/partition_layout.h"
#include "storage/partition_listener.h"

/* --- The owner --- */

void partition_begin_export(struct partition *partition, struct partition_export *export,
			    uint64_t since)
{
	struct record flushes[DATABASE_COUNT];

	assert(!partition->export);
	partition->export = export;
	partition->scan_cursor = 0;
	partition->scan_end = (uint32_t)partition->slot_count;
	partition->scan_since = since;
	partition->is_scan_flushed = false;
	counter_subtract(&partition->shipped, partition->shipped);
	partition_note_watchers(partition);
	if (partition->flush_at_ms != 0)
		partition_export_flush(partition, partition->version_last, partition->flush_at_ms);
	for (uint32_t i = partition_unswept_flushes(partition, flushes); i > 0; i--)
		export->ship(export, &flushes[i - 1]);
}

void partition_end_export(struct partition *partition)
{
	partition->export = NULL;
	partition_note_watchers(partition);
}

struct partition_export *partition_export_of(const struct partition *partition)
{
	return partition->export;
}

bool partition_is_key_migrated(const struct partition *partition, uint32_t slot)
{
	return slot < __atomic_load_n(&partition->scan_cursor, __ATOMIC_RELAXED) ||
	       slot >= partition->scan_end || partition->is_scan_flushed;
}

bool partition_export_has_room(const struct partition *partition)
{
	const struct partition_listener *listener = partition->listener;

	return !listener || listener->has_room(listener);
}

uint64_t partition_export_shipped(const struct partition *partition)
{
	return counter_read(&partition->shipped);
}

static void ship(struct partition *partition, const struct record *record)
{
	counter_add(&partition->shipped, 1);
	partition->export->ship(partition->export, record);
}

/* After an earlier scan the target may have any key, wherever the cursor is. */
void partition_export_write(struct partition *partition, const struct item *item, uint64_t removal)
{
	struct record record = removal ? record_of_removal(item, removal) : record_of_item(item);

	__atomic_thread_fence(__ATOMIC_SEQ_CST);
	if (partition_is_key_migrated(partition, item->slot) ||
	    (removal && partition->scan_since != 0))
		ship(partition, &record);
}

void partition_export_flush(struct partition *partition, uint64_t version, uint64_t at_ms)
{
	struct record record = record_of_flush(version, at_ms);

	if (at_ms == 0)
		__atomic_store_n(&partition->is_scan_flushed, true, __ATOMIC_RELAXED);
	ship(partition, &record);
}

/* --- The scanner --- */

void partition_mark_key_migrated(struct partition *partition, uint32_t slot)
{
	__atomic_store_n(&partition->scan_cursor, slot + 1, __ATOMIC_RELAXED);
	__atomic_thread_fence(__ATOMIC_SEQ_CST);
}

/* The words of up to '*count' slots, as far as they are in the scan and in one chunk. */
static const uint32_t *words_from(const struct partition *partition, uint32_t first,
				  uint32_t *count)
{
	uint32_t end = RTE_MIN((first | (SLOT_CHUNK_SLOTS - 1)) + 1, partition->scan_end);

	*count = first < end ? RTE_MIN(*count, end - first) : 0;
	return first < end ? partition_slot_at(partition, first) : NULL;
}

/* Fetches the items of the next 'count' slots, and the entries of as many behind them. A hint: what is there when the scan comes may be something else. */
static void prefetch_from(const struct partition *partition, uint32_t first, uint32_t count)
{
	const struct index_tables *tables = partition->tables;
	uint32_t later = count;
	const uint32_t *words = words_from(partition, first + count, &later);

	for (uint32_t i = 0; i < later; i++) {
		uint32_t word = __atomic_load_n(&words[i], __ATOMIC_ACQUIRE);

		if (word & SLOT_USED)
			index_locator_prefetch(tables, word >> 1);
	}
	words = words_from(partition, first, &count);
	for (uint32_t i = 0; i < count; i++)
		item_prefetch(partition_word_item(partition, &words[i]));
}

static bool is_wanted(const struct item *item, uint64_t since)
{
	return item->version >= since && !(item_flags(item) & ITEM_TOMBSTONE);
}

/* Who has read an item that was published after a flush sees that there was one. */
static bool is_flushed(const struct partition *partition)
{
	__atomic_thread_fence(__ATOMIC_ACQUIRE);
	return __atomic_load_n(&partition->is_scan_flushed, __ATOMIC_RELAXED);
}

uint32_t partition_export_take(struct partition *partition, uint32_t slot_max,
			       const struct item **items)
{
	uint32_t first = partition->scan_cursor;
	uint32_t left = partition->scan_end - first;
	uint32_t end = first + (slot_max < left ? slot_max : left);
	uint64_t since = partition_flushed(partition) + 1;
	uint32_t count = 0;

	if (first == end)
		return 0;
	if (since < partition->scan_since)
		since = partition->scan_since;
	partition_mark_key_migrated(partition, end - 1);
	prefetch_from(partition, end, slot_max);
	for (uint32_t run; (run = end - first) > 0; first += run) {
		const uint32_t *words = words_from(partition, first, &run);

		for (uint32_t i = 0; i < run; i++) {
			const struct item *item = partition_word_item(partition, &words[i]);

			if (item && is_wanted(item, since))
				items[count++] = item;
		}
	}
	return is_flushed(partition) ? 0 : count;
}

bool partition_export_is_done(const struct partition *partition)
{
	return partition->scan_cursor >= partition->scan_end || is_flushed(partition);
}

uint32_t partition_export_slot_count(const struct partition *partition)
{
	return partition->scan_end;
}
