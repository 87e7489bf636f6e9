/* SPDX-License-Identifier: BSD-3-Clause */
/* Memory beyond a store's limit, for writes that replace a value by one that is no larger. */
#ifndef STORAGE_SHARD_LOAN_H
#define STORAGE_SHARD_LOAN_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/base/status.h"

struct shard;

/* What a write does to the item of its key. */
enum item_change {
	ITEM_GROWS, /* the key is new, or gets a longer value */
	ITEM_IS_LABELED, /* the value is no longer, but a first expiry, flags or extended metadata need a larger block */
	ITEM_FITS,
	ITEM_IS_SCRIPT, /* the key is new, but locks cannot be released without it */
};

/* Items are immutable, so the new one exists beside the old one until a grace period has passed. A full shard borrows slabs for that: one
 * for each class of sizes and those of its uploads, at most. Until they are given back, it has no room for more bytes of items than
 * it had before. Else new keys would take the borrowed blocks. A shard that evicts never borrows.
 *
 * Thread safety: owner core only.
 */
struct shard_loan {
	bool is_open;
	/* The last write without memory will get it when half-empty slabs have been given back. */
	bool awaits_compaction;
	enum item_change change; /* of the write that is being made; ITEM_GROWS between writes */
	uint64_t slabs_before;
	uint64_t bytes_before;
	uint64_t script_day;   /* by the item clock */
	uint32_t script_count; /* of that day */
};

/* Until the next call, new items and parts are for such a write. Call it with ITEM_GROWS when they are made. */
void shard_loan_allow(struct shard *shard, enum item_change change);
bool shard_loan_is_open(const struct shard *shard);
/* Returns STATUS_OK if the loan lets the items grow by 'size' bytes, and else the answer to the write. */
enum status shard_loan_room(const struct shard *shard, uint32_t size);

/* Whether a full shard takes one more script as ITEM_IS_SCRIPT. It takes only a few in a day, after which scripts expire. */
bool shard_loan_admit_script(struct shard *shard);
/* Counts such a script once it has got its memory. */
void shard_loan_count_script(struct shard *shard);

/* --- For the shard's own files --- */

/* As item_pool_alloc(), when that has failed. NULL: the write may not borrow, or not now. */
struct item *shard_loan_allocate(struct shard *shard, uint32_t size);
/* Has slabs emptied while the node is beyond its limit, and ends the loan when it no longer is. */
void shard_loan_repay(struct shard *shard);

/* While the reserve is open for a restore, new items may borrow so much. A store with one copy has
 * no reserve, and the same items need a few slabs more or less when they lie differently.
 */
#define SHARD_LOAN_RESTORE_BYTES (512u << 10)

#endif
