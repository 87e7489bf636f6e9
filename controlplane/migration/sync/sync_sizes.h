/* SPDX-License-Identifier: BSD-3-Clause */
/* What follows from migration.jobs: how many batches are under way, and the memory that they take. All is pure. */
#ifndef CONTROLPLANE_MIGRATION_SYNC_SYNC_SIZES_H
#define CONTROLPLANE_MIGRATION_SYNC_SYNC_SIZES_H

#include <stdbool.h>
#include <stdint.h>

/* This is the default of migration.jobs. The memory that windows need for so many jobs holds the
 * pipes of SYNC_JOBS_BY_WORKERS_MAX jobs.
 */
#define SYNC_JOBS_USUAL 4u
#define SYNC_JOBS_BY_WORKERS_MAX 32u

/* Returns the part of sync_batch_bytes() that the targets of pipes may take. */
uint64_t sync_target_bytes(uint32_t jobs, bool has_backups);

/* Partitions that may move away at the same time. */
uint32_t sync_sources_max(uint32_t jobs);

/* Batches that one source has under way at most. */
uint32_t sync_window(uint32_t jobs, uint32_t batch_size);

/* Of the batches of a node that gives and takes all it may, with full windows. Items with less than 30 bytes of key and value take more,
 * and so do new backups that come from several nodes at once.
 */
uint64_t sync_batch_bytes(uint32_t jobs, bool has_backups);

#endif
