/* SPDX-License-Identifier: BSD-3-Clause */
/* Adds up the memory that items will take in each partition, and asks the cluster for that room:
 * see placement/restore_room.h.
 */
#ifndef CONTROLPLANE_CTL_ROOM_CHECK_H
#define CONTROLPLANE_CTL_ROOM_CHECK_H

#include "controlplane/ctl/bulk/admin_retry.h"
#include "controlplane/ctl/bulk/item_line.h"
#include "controlplane/ctl/bulk/loss_watch.h"
#include "storage/memory/item.h"

struct room_check {
	uint32_t partition_count;
	bool has_slots;
	/* Items that have expired at this Unix time take no room. */
	uint64_t now_ms;
	int64_t bytes[PARTITION_COUNT_MAX];
	int64_t entries[PARTITION_COUNT_MAX];
	/* An item of each size takes so much of a slab, in 1/ROOM_CHECK_SCALE bytes like 'bytes'. */
	uint32_t slab_shares[ITEM_SIZE_MAX + 1];
};
#define ROOM_CHECK_SCALE 256u

/* 'cluster' is the answer to GET /v1/cluster. */
void room_check_init(struct room_check *check, const json_t *cluster);

/* 'count' is 1 for an item that will come, and -1 for one that it will replace. */
void room_check_add(struct room_check *check, const struct item_line *item, int count);

/* Sets the amounts to an estimate for all items, of which each partition gets the same share. */
void room_check_spread(struct room_check *check, double bytes, double entries);

enum [[nodiscard]] room_verdict {
	ROOM_SUFFICES,
	/* The cluster has not answered, or its moves do not end. */
	ROOM_UNCHECKED,
	ROOM_NEEDS_EVICTIONS,
	ROOM_LACKS,
};

#define ROOM_TEXT_UNCHECKED "the cluster has not confirmed that the items fit"

/* Waits a few seconds if a member had items that it had not yet announced when 'watch' was opened.
 * The cluster judges by announcements, so it would take their memory for free. Call this once before
 * the following functions.
 */
void room_check_await_announcements(const struct loss_watch *watch);

/* Moves no partition, and prints nothing. It also returns ROOM_LACKS if the room is only tight. */
enum room_verdict room_check_glance(const struct room_check *check, struct admin_retry *retry);

/* With 'may_move', partitions first move to where they will fit. The last two verdicts come
 * after a line to retry->ctl->err.
 */
enum room_verdict room_check_judge(const struct room_check *check, struct admin_retry *retry,
				   bool may_move);

#endif
