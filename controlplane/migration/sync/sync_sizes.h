/* SPDX-License-Identifier: BSD-3-Clause */
/* What follows from migration.jobs: how many batches are under way, and the memory that they take. All is pure. */
#ifndef CONTROLPLANE_MIGRATION_SYNC_SYNC_SIZES_H
#define CONTROLPLANE_MIGRATION_SYNC_SYNC_SIZES_H

#include <stdbool.h>
#include <stdint.h>

/* Partitions that may move away at the same time. */
uint32_t sync_sources_max(uint32_t jobs);

/* Batches that one source has under way at most. */
uint32_t sync_window(uint32_t jobs, uint32_t batch_size);

/* Of the batches of a node that gives and takes all it may, with full windows. Items with less than 30 bytes of key and value take more,
 * and so do new backups that come from several nodes at once.
 */
uint64_t sync_batch_bytes(uint32_t jobs, bool has_backups);

#endif
