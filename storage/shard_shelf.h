/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps an old copy of a partition aside, while the partition takes a new copy of the same keys.
 *
 * The items on a shelf stay where they are in memory, but have no slot and no entry of the index.
 * So nothing finds, changes, expires or compacts them. The shelf takes 8 more bytes for each.
 *
 * Thread safety: the shard's owner calls these. No request may reach the partition.
 */
#ifndef STORAGE_SHARD_SHELF_H
#define STORAGE_SHARD_SHELF_H

#include "storage/shard.h"

/* Each partition has one shelf. */
struct shelf;

/* Returns that many empty shelves, which free() releases, or NULL. */
struct shelf *shard_shelves_create(uint32_t count);

/* These two functions work in slices of about 'work_max' items, and return STATUS_RETRY until they
 * are done. After STATUS_NO_SPACE the shelf is empty, and the caller must drop the partition.
 */

/* Moves a whole copy to its shelf, which is empty. The partition is then as after a drop. */
enum status shard_shelve(struct shard *shard, struct partition *partition, uint32_t work_max);
/* Makes the partition, which was dropped, the copy that it was before shard_shelve(). */
enum status shard_unshelve(struct shard *shard, struct partition *partition, uint32_t work_max);

/* Calls partition_reopen_copy(), and notes on the empty shelf what that forgets. */
void shard_reopen_copy(struct shard *shard, struct partition *partition);
/* Undoes that for a copy that was whole, if nothing has changed it. Otherwise it stays merging. */
void shard_restore_copy(struct shard *shard, struct partition *partition);

/* Empties the partition's shelf at once. Its items are freed in the background. */
void shard_clear_shelf(struct shard *shard, const struct partition *partition);

/* Frees up to 'work_max' items of cleared shelves, and returns their number. */
uint32_t shard_sweep_shelves(struct shard *shard, uint32_t work_max);

/* Whether such items are left. Any thread may ask. */
bool shard_sweeps_shelves(const struct shard *shard);

#endif
