/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts the keys of each database in a partition, and flushes one database beside the others. */
#ifndef STORAGE_PARTITION_DATABASES_H
#define STORAGE_PARTITION_DATABASES_H

#include "storage/partition.h"
#include "storage/record.h"

/* This describes the items of one database among the partition's 'items'. Both fields are naturally atomic. */
struct database_keys {
	uint64_t count;
	/* None of them expires before this time. It rises only when 'count' has been 0. */
	uint64_t expires_first_ms;
};

/* The flush of a database is one write, which hides the database's older items. Like expired ones, they stay in the counts and the digest until the
 * owner's sweep removes them by writes of their own. So a copy needs to know only the flush's version, in any order, and sweeps when it
 * becomes the owner.
 *
 * Thread safety: the owner's, unless a function says otherwise.
 */
struct partition_databases {
	/* The index is a result of database_of(). */
	struct database_keys keys[DATABASE_COUNT + 1];
	uint32_t unswept; /* a bit for each database that may have hidden items; naturally atomic */
	struct partition_scan scan;
	uint64_t scan_version; /* of the partition when that scan began; 0: there is none */
	/* Naturally atomic. It outlasts the sweep, since a reader may still hold a hidden item. */
	uint64_t flushed[DATABASE_COUNT];
};

/* Notes the expiry of an item that is counted in 'keys'. */
static inline void database_keys_note_expiry(struct database_keys *keys, const struct item *item)
{
	if (item_has_expiry(item) && item_expires_at_ms(item) < keys->expires_first_ms)
		__atomic_store_n(&keys->expires_first_ms, item_expires_at_ms(item),
				 __ATOMIC_RELAXED);
}

/* Returns a bit for each result of database_of() that a counted item has. */
uint32_t partition_present_databases(const struct partition *partition);

/* A database has 'count' items in a partition. If a flag is set, some of them may be absent for
 * readers already, and only await a sweep.
 */
struct database_count {
	uint32_t count;
	bool may_include_expired;
	bool may_include_flushed;
};

/* Reads the counter of a database. 'now_ms' is by the item clock. Any reader may call it. */
struct database_count partition_count_database(const struct partition *partition, uint32_t database,
					       uint64_t now_ms);

/* Takes a record of record_of_database_flush(), and tells those who watch the partition. */
void partition_flush_database(struct partition *partition, const struct record *record);

/* Any reader may call these three. */
bool partition_hides(const struct partition *partition, const struct item *item);
bool partition_has_hidden_items(const struct partition *partition);
/* Stores the flushes that a new copy has to know, and returns their number. */
uint32_t partition_unswept_flushes(const struct partition *partition,
				   struct record records[DATABASE_COUNT]);

/* Passes up to 'slot_max' further slots, and stores their hidden items, which the caller removes before the next call. Returns how many. */
uint32_t partition_next_hidden(struct partition *partition, uint32_t slot_max, struct item **items);

/* For a copy that is equal to a partition without hidden items. */
void partition_note_swept(struct partition *partition);

/* For a partition whose versions may begin anew. */
void partition_forget_databases(struct partition *partition);

#endif
