/* SPDX-License-Identifier: BSD-3-Clause */
/* One version for each database, and one scan for all. */
#include "storage/partition_databases.h"

#include <sys/param.h>

#include "storage/base/counter.h"
#include "storage/partition_export.h"
#include "storage/partition_layout.h"
#include "storage/partition_listener.h"

static uint64_t flushed_of(const struct partition *partition, uint32_t database)
{
	return __atomic_load_n(&partition->databases.flushed[database], __ATOMIC_RELAXED);
}

static uint32_t unswept_of(const struct partition *partition)
{
	return __atomic_load_n(&partition->databases.unswept, __ATOMIC_RELAXED);
}

uint32_t partition_present_databases(const struct partition *partition)
{
	uint32_t present = 0;

	for (uint32_t i = 0; i <= DATABASE_COUNT; i++)
		present |= (uint32_t)(partition->databases.keys[i].count > 0) << i;
	return present;
}

struct database_count partition_count_database(const struct partition *partition, uint32_t database,
					       uint64_t now_ms)
{
	const struct database_keys *keys = &partition->databases.keys[database];
	const uint64_t flush_at_ms = partition_flush_at_ms(partition);
	const uint64_t former_ms = __atomic_load_n(&partition->former_clock_ms, __ATOMIC_RELAXED);
	struct database_count found = { .count = (uint32_t)counter_read(&keys->count) };

	if (found.count == 0)
		return found;
	found.may_include_expired = counter_read(&keys->expires_first_ms) <= MAX(now_ms, former_ms);
	found.may_include_flushed = (unswept_of(partition) >> database & 1) ||
				    (flush_at_ms != 0 && flush_at_ms <= now_ms);
	return found;
}

void partition_flush_database(struct partition *partition, const struct record *record)
{
	struct partition_databases *databases = &partition->databases;
	const uint32_t database = record->value[0];

	assert(record_flushes_database(record));
	if (record->version <= databases->flushed[database])
		return;
	__atomic_store_n(&databases->flushed[database], record->version, __ATOMIC_RELAXED);
	__atomic_store_n(&databases->unswept, databases->unswept | 1u << database,
			 __ATOMIC_RELAXED);
	partition_note_version(partition, record->version);
	if (partition->export)
		partition->export->ship(partition->export, record);
	if (partition->listener)
		partition->listener->flushed(partition->listener, record);
}

/* Parts go with their manifest, and tombstones have a sweep of their own. */
bool partition_hides(const struct partition *partition, const struct item *item)
{
	const uint32_t database = item_flags(item) & (ITEM_PART | ITEM_TOMBSTONE)
					  ? DATABASE_COUNT
					  : database_of(item);

	return database < DATABASE_COUNT && item->version < flushed_of(partition, database);
}

bool partition_has_hidden_items(const struct partition *partition)
{
	return unswept_of(partition) != 0;
}

/* A later flush of the whole partition has taken the hidden items with it, and a copy would refuse a record from before it. */
uint32_t partition_unswept_flushes(const struct partition *partition,
				   struct record records[DATABASE_COUNT])
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < DATABASE_COUNT; i++) {
		if ((unswept_of(partition) >> i & 1) &&
		    flushed_of(partition, i) > partition_flushed(partition))
			records[count++] = record_of_database_flush(flushed_of(partition, i), i);
	}
	return count;
}

/* A flush that came during the scan needs another one. */
static void end_scan(struct partition_databases *databases)
{
	uint32_t unswept = 0;

	for (uint32_t i = 0; i < DATABASE_COUNT; i++)
		unswept |= (uint32_t)(databases->flushed[i] > databases->scan_version) << i;
	__atomic_store_n(&databases->unswept, unswept, __ATOMIC_RELAXED);
	databases->scan_version = 0;
}

uint32_t partition_next_hidden(struct partition *partition, uint32_t slot_max, struct item **items)
{
	struct partition_databases *databases = &partition->databases;
	uint32_t count, hidden = 0;

	if (databases->scan_version == 0) {
		databases->scan_version = partition_version(partition);
		partition_scan_open(partition, &databases->scan);
	}
	if (partition_scan_is_done(&databases->scan)) {
		end_scan(databases);
		return 0;
	}
	count = partition_scan_next(partition, &databases->scan, slot_max,
				    (const struct item **)items, slot_max);
	for (uint32_t i = 0; i < count; i++)
		__builtin_prefetch(items[i]);
	for (uint32_t i = 0; i < count; i++) {
		if (items[i]->version <= partition_flushed(partition))
			continue;
		if (partition_hides(partition, items[i]))
			items[hidden++] = items[i];
	}
	return hidden;
}

void partition_note_swept(struct partition *partition)
{
	__atomic_store_n(&partition->databases.unswept, 0, __ATOMIC_RELAXED);
	partition->databases.scan_version = 0;
}

void partition_forget_databases(struct partition *partition)
{
	for (uint32_t i = 0; i < DATABASE_COUNT; i++)
		__atomic_store_n(&partition->databases.flushed[i], 0, __ATOMIC_RELAXED);
	end_scan(&partition->databases);
}
