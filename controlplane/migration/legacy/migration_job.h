/* SPDX-License-Identifier: BSD-3-Clause */
/* What the machines of both ends share. */
#ifndef CONTROLPLANE_MIGRATION_LEGACY_MIGRATION_JOB_H
#define CONTROLPLANE_MIGRATION_LEGACY_MIGRATION_JOB_H

#include "controlplane/sync/migration.h"

/* One try to move a partition. The target starts it and names it: 'job' is random and never 0,
 * 'attempt' counts from 1, every message carries both, and those of another attempt are refused.
 */
struct migration_job {
	uint64_t job;
	uint32_t attempt;
	uint32_t partition;
	uint32_t epoch;  /* the source owns the partition at it, the target at the next */
	uint8_t marks;   /* at the source: those of ITEM_MARKS that the target knows */
	uint64_t source; /* node ids */
	uint64_t source_generation;
	uint64_t target;
	uint64_t target_generation;
};

/* What is thought of the peer of a job. */
enum migration_peer {
	MIGRATION_PEER_ALIVE,
	MIGRATION_PEER_SUSPECTED_DEAD, /* declared dead by the cluster; may yet return in this life */
	MIGRATION_PEER_GONE,           /* this life is over: restarted, left or removed */
};

/* How long the fence of an attempt that follows 'fences' others holds writes back: parking_ms_max for the first ones, then longer and
 * longer, so that a partition also moves between nodes that take longer to answer each other. Workers answer RETRY to what waits for
 * over PARKED_MS_MAX, and clients ask again.
 */
uint32_t migration_fence_ms(const struct migration_options *options, uint32_t fences);
#define MIGRATION_FENCES_SHORT 4u
#define MIGRATION_FENCE_GROWTH_MAX 16u

#endif
