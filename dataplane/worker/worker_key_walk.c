/* SPDX-License-Identifier: BSD-3-Clause */
/* Scans a partition's slots, and skips parts, scripts, and expired or flushed items. */
#include "dataplane/worker/worker_key_walk.h"

#include "storage/memory/database.h"
#include "storage/large_value.h"

/* Resumes the scan at the cursor, or at slot 0 if the cursor is new or the partition's epoch has
 * changed.
 */
void key_walk_open(struct key_walk *walk, const struct partition *partition, uint32_t epoch,
		   struct key_cursor *cursor, uint32_t slot_max, uint64_t now_ms)
{
	struct partition_scan *scan = &walk->scan;

	partition_scan_open(partition, scan);
	if (cursor->end != 0 && cursor->epoch == epoch) {
		scan->end = cursor->end < scan->end ? cursor->end : scan->end;
		scan->next = cursor->slot < scan->end ? cursor->slot : scan->end;
	}
	cursor->end = scan->end;
	cursor->epoch = epoch;
	walk->partition = partition;
	walk->end = scan->next + slot_max;
	walk->now_ms = now_ms;
}

static bool is_shown(const struct key_walk *walk, const struct item *item)
{
	return !(item_flags(item) & ITEM_PART) && !item_is_expired(item, walk->now_ms) &&
	       !partition_is_flushed(walk->partition, item, walk->now_ms) &&
	       !database_item_is_script(item);
}

uint32_t key_walk_next(struct key_walk *walk, const struct item **items, uint32_t item_max)
{
	uint32_t count = partition_scan_next(walk->partition, &walk->scan,
					     walk->end - walk->scan.next, items, item_max);
	uint32_t shown = 0;

	for (uint32_t i = 0; i < count; i++)
		__builtin_prefetch(items[i]);
	for (uint32_t i = 0; i < count; i++) {
		if (is_shown(walk, items[i]))
			items[shown++] = items[i];
	}
	return shown;
}

void key_walk_close(const struct key_walk *walk, struct key_cursor *cursor)
{
	static const uint32_t skip_work_max = 256;
	struct partition_scan scan = walk->scan;

	partition_scan_skip_holes(walk->partition, &scan, skip_work_max);
	cursor->slot = scan.next;
	if (partition_scan_is_done(&scan))
		*cursor = (struct key_cursor){ .partition = cursor->partition + 1 };
}
