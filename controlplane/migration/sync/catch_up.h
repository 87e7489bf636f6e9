/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out which items a kept copy lacks, and which of its items are gone.
 *
 *      owner                                             node with a kept copy
 *      the export's scan lists fingerprints -----------> looks each one up
 *                                           <----------- a bit for each, and a sum of their contents
 *      says whether all sums were right ---------------> forgets each item that it did not find
 *      sends the items that are lacking ---------------> merges them
 *
 * The list is the export's scan, so the stream has every write behind its cursor, as in any full
 * sync. Deletes, expiry, eviction, flushes and unacknowledged writes are one case: not listed.
 *
 * A fingerprint is short, and only finds a candidate. The sums prove that the candidates are the
 * owner's items. If one is wrong, the copy forgets all its items, and the owner sends all. So a copy
 * from another era or cluster costs only bytes.
 *
 * A list has ascending fingerprints, each as its difference from the one before, in seven bits a
 * byte with the lowest first. Its answer has the sum (8 bytes) and the bits.
 *
 * Thread safety: one thread at a time uses each side, as an RCU reader that is online.
 */
#ifndef CONTROLPLANE_MIGRATION_SYNC_CATCH_UP_H
#define CONTROLPLANE_MIGRATION_SYNC_CATCH_UP_H

#include "controlplane/migration/sync/sync_scan.h"

#define CATCH_UP_LIST_COUNT 4096u
#define CATCH_UP_LIST_SIZE_MAX (10u * CATCH_UP_LIST_COUNT)
#define CATCH_UP_ANSWER_SIZE_MAX (sizeof(uint64_t) + CATCH_UP_LIST_COUNT / 8)

/* --- The owner, which needs a bit for each slot --- */

/* The owner keeps a list until its answer has come. */
struct catch_up_list {
	uint32_t count;
	struct listed_item {
		uint64_t fingerprint;
		uint64_t content;
		uint32_t slot;
	} items[CATCH_UP_LIST_COUNT];
};

struct catch_up_owner {
	struct partition *partition;
	/* This has a bit for each slot whose item the copy lacks. */
	uint8_t *lacking;
	/* No listed item is newer. */
	uint64_t version_max;
	uint64_t kept_count;
	bool has_wrong_sum;
	/* This pass sends the lacking items. */
	struct partition_scan scan;
};

/* The partition's export has begun. Returns false without memory. */
bool catch_up_owner_init(struct catch_up_owner *owner, struct partition *partition);
void catch_up_owner_fini(struct catch_up_owner *owner);

/* Lists the export's next slots, for about the work of a batch. Returns the list's size. */
size_t catch_up_list(struct catch_up_owner *owner, struct catch_up_list *list, uint8_t *bytes,
		     uint32_t batch_size);
/* Returns false if the bytes are no answer to that list. */
bool catch_up_take_answer(struct catch_up_owner *owner, const struct catch_up_list *list,
			  const uint8_t *bytes, size_t size);
/* After the last answer, this adds the next lacking items to a batch, until the scan is done. */
void catch_up_add_lacking(struct catch_up_owner *owner, struct sync_batch_writer *writer,
			  uint32_t batch_size);

/* --- The kept copy, which needs a bit and 5.3 bytes for each slot --- */

struct catch_up_copy {
	const struct partition *partition;
	/* No kept item is newer, and every write of the stream is. */
	uint64_t version_max;
	/* Each cell is 0, or has a slot plus 1 within 'slot_mask', and a part of a hash above it. */
	uint32_t *cells;
	uint32_t cell_count;
	uint32_t slot_mask;
	/* This has a bit for each slot whose item was listed. */
	uint8_t *found;
	uint64_t kept_count;
	/* These passes fill the cells, and find what was not listed. */
	struct partition_scan indexing;
	struct partition_scan sweep;
};

/* Returns the bytes of the cells for all slots of the partition. */
uint64_t catch_up_table_size(const struct partition *partition);

/* With a smaller 'table_size', the items of the last slots count as lacking. Returns false without
 * memory.
 */
bool catch_up_copy_init(struct catch_up_copy *copy, const struct partition *partition,
			uint64_t version_max, uint64_t table_size);
void catch_up_copy_fini(struct catch_up_copy *copy);

/* Takes a step of 'indexing', which must be done before the first list. */
void catch_up_index(struct catch_up_copy *copy);
/* Writes the answer to a list, and returns its size, or 0 if the list is malformed. */
size_t catch_up_answer(struct catch_up_copy *copy, const uint8_t *list, size_t size,
		       uint8_t *answer);
/* The owner has found a wrong sum, so no item counts as listed. */
void catch_up_distrust(struct catch_up_copy *copy);
/* Takes a step of 'sweep', and adds a record for shard_forget() for each item that is gone. */
void catch_up_add_unlisted(struct catch_up_copy *copy, struct sync_batch_writer *writer,
			   uint32_t batch_size);

#endif
