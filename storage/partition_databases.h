/* SPDX-License-Identifier: BSD-3-Clause */
/* The flush of one database in a partition that also has keys of others. */
#ifndef STORAGE_PARTITION_DATABASES_H
#define STORAGE_PARTITION_DATABASES_H

#include "storage/partition.h"
#include "storage/record.h"

/* Such a flush is one write, which hides the database's older items. Like expired ones, they stay in the counts and the digest until the
 * owner's sweep removes them by writes of their own. So a copy needs to know only the flush's version, in any order, and sweeps when it
 * becomes the owner.
 *
 * Thread safety: the owner's, unless a function says otherwise.
 */
struct partition_databases {
	uint32_t present; /* a bit for each result of database_of() that a counted item may have */
	uint32_t unswept; /* a bit for each database that may have hidden items; naturally atomic */
	uint32_t unseen;  /* what 'present' was before the scan, which finds its bits anew */
	struct partition_scan scan;
	uint64_t scan_version; /* of the partition when that scan began; 0: there is none */
	/* Naturally atomic. It outlasts the sweep, since a reader may still hold a hidden item. */
	uint64_t flushed[DATABASE_COUNT];
};

uint32_t partition_present_databases(const struct partition *partition);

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
