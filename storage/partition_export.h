/* SPDX-License-Identifier: BSD-3-Clause */
/* A partition on its way to another node: a scan by another thread, and the writes it will not see.
 */
#ifndef STORAGE_PARTITION_EXPORT_H
#define STORAGE_PARTITION_EXPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/memory/item.h"
#include "storage/partition.h"
#include "storage/record.h"

/* While a partition migrates, its owner serves on and another thread, the scanner, walks its slots
 * once, up to those that were in use at the beginning. A key whose slot the scan has passed, or
 * will never reach, is "migrated": each write to it, and each removal, is shipped by the
 * owner. So scan and shipped writes together are the partition, whatever happens in between:
 *
 *      slots:   0 ........ cursor ............ end ............
 *               | migrated |  the scan's, yet  | migrated     |
 *
 * Nothing falls between the two:
 *
 *      owner, writing slot s            scanner, passing slot s
 *      1  slots[s] = item               1  cursor = s + 1
 *      2  full fence                    2  full fence
 *      3  read cursor: s < cursor?      3  read slots[s]
 *         then ship the write
 *
 * "slots[s]" is the slot and the entry of the index that it names: a write changes one of them, and the scanner reads both.
 *
 * Of two full fences one comes first in the single order of all of them. If it is the owner's, the
 * scanner's read sees the item, or a later one, of which the same is true. If it is the scanner's,
 * the owner's read sees the cursor behind s, and the write is shipped. Both may happen: the
 * record arrives twice, and versions make that harmless. A removal is a write of "nothing": either
 * the scanner finds the slot without the item, or a tombstone is shipped. Writes before the
 * export began are before it in the owner's program order, and the scanner begins after the owner
 * said so.
 *
 * A flush is shipped wherever the cursor is, and ends the scan: every key is migrated from then on. So no scanned item is newer than a flush that the
 * target has yet to get. It takes no older record after the flush: the scanner may have read an item just before. A flush that is yet to come is
 * shipped when the export begins.
 *
 * A key that is removed and inserted again may change its slot across the cursor in either
 * direction; each of its writes obeys the rule for the slot it was made in, and the newest version
 * wins.
 *
 * Thread safety: functions marked (owner) are called by the worker that owns the partition, those
 * marked (scanner) by one other thread, a registered RCU reader, between the owner's begin and end.
 */
struct partition_export {
	/* Called within the write. It must not write to the shard. */
	void (*ship)(struct partition_export *export, const struct record *record);
};

/* From now on writes are shipped (owner). The scan leaves out items that are older than the version 'since'. The partition has no other export, and
 * no scanner of an earlier one.
 */
void partition_begin_export(struct partition *partition, struct partition_export *export,
			    uint64_t since);
/* Nothing is shipped any more; without an export it does nothing (owner). A scanner may still finish its batch. */
void partition_end_export(struct partition *partition);

/* NULL: it has none (owner). */
struct partition_export *partition_export_of(const struct partition *partition);

/* Whether writes to the slot are to be shipped: the scan has passed it, or will not reach it
 * (owner).
 */
bool partition_is_key_migrated(const struct partition *partition, uint32_t slot);

/* The scan passes all slots up to 'slot' now; to be called before their items are read (scanner). */
void partition_mark_key_migrated(struct partition *partition, uint32_t slot);

/* Passes up to 'slot_max' slots and stores the items it finds there in 'items', which has room for as
 * many; returns how many (scanner). They live until the caller's next quiescent state. Expired items
 * are among them, for they count until they are swept; tombstones and flushed items are not. The items of the next
 * 'slot_max' slots are on their way from memory when it returns.
 */
uint32_t partition_export_take(struct partition *partition, uint32_t slot_max,
			       const struct item **items);

/* Returns the number of slots that the scan passes in all (scanner). */
uint32_t partition_export_slot_count(const struct partition *partition);

/* Whether every slot was passed, or a flush has ended the scan (scanner). */
bool partition_export_is_done(const struct partition *partition);

/* Whether the parts of large values may be written now: they must leave room for the writes that cannot be put off (owner). */
bool partition_export_has_room(const struct partition *partition);

/* Records that were shipped since the export began. Any thread. */
uint64_t partition_export_shipped(const struct partition *partition);

/* --- For partition.c --- */

/* After 'item' was published in its slot, or removed from it by the write 'removal' (0: published);
 * the partition has an export (owner).
 */
void partition_export_write(struct partition *partition, const struct item *item, uint64_t removal);

/* After partition_flush(); likewise. */
void partition_export_flush(struct partition *partition, uint64_t version, uint64_t at_ms);

#endif
