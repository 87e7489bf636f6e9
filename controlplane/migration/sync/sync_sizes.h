/* SPDX-License-Identifier: BSD-3-Clause */
/* Computes how many pipes a node has for its migration.jobs, and the memory that they take. */
#ifndef CONTROLPLANE_MIGRATION_SYNC_SYNC_SIZES_H
#define CONTROLPLANE_MIGRATION_SYNC_SYNC_SIZES_H

#include <stdint.h>

/* This is the default of migration.jobs. A node with more workers gets a job for each. */
#define SYNC_JOBS_USUAL 4u
#define SYNC_JOBS_BY_WORKERS_MAX 32u

/* Partitions that may move away at the same time. */
uint32_t sync_sources_max(uint32_t jobs);

/* Returns the bytes that a node sets aside for all its pipes if node.memory_max is 'limit'. */
uint64_t sync_reserve_bytes(uint32_t jobs, uint64_t limit);

/* Returns the part of that reserve for the targets of pipes, and the tables of their catch-ups. */
uint64_t sync_target_bytes(uint32_t jobs, uint64_t limit);

#endif
