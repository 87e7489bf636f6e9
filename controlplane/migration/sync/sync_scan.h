/* SPDX-License-Identifier: BSD-3-Clause */
/* Fills a batch with the items of a partition that is being exported.
 *
 * Thread safety: the export's scanner calls these, as an RCU reader that is online.
 */
#ifndef CONTROLPLANE_MIGRATION_SYNC_SYNC_SCAN_H
#define CONTROLPLANE_MIGRATION_SYNC_SYNC_SCAN_H

#include "controlplane/migration/sync/sync_record.h"
#include "storage/partition.h"

/* One batch passes about so many slots at most, however few items it finds. */
#define SYNC_SCAN_SLOTS 16384u
/* So many slots are passed together, so that their items come from memory side by side. */
#define SYNC_SCAN_GROUP 16u

/* Returns the number of items that fit the batch next, however large they are, up to a group. It is
 * 0 when the batch has about 'batch_size' bytes.
 */
uint32_t sync_scan_room(const struct sync_batch_writer *writer, uint32_t batch_size);
/* Adds at most so many items, whose first 64 bytes were fetched. */
void sync_scan_add(struct sync_batch_writer *writer, const struct item *const *items,
		   uint32_t count);
/* Adds the items of the export's next slots. */
void sync_scan_fill(struct sync_batch_writer *writer, struct partition *partition,
		    uint32_t batch_size);
/* Adds the flushes that are not over to an empty batch. A cold move has no stream for them. */
void sync_scan_add_flushes(struct sync_batch_writer *writer, const struct partition *partition);

#endif
