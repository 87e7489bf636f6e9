/* SPDX-License-Identifier: BSD-3-Clause */
/* Adds up the buffers of pipes and the tables of catch-ups. */
#include "controlplane/migration/sync/sync_sizes.h"

#include <sys/param.h>

#include "controlplane/migration/sync/pipe_ends.h"

/* A catch-up's table takes 5.3 bytes for each item. With items of 100 bytes, this part of the limit
 * thus suffices for partitions that fill over a quarter of the node.
 */
#define LIMIT_PER_TABLES 64u
/* The tables never raise the reserve above so much for each usual job, because a full store has to
 * fit under its limit after an upgrade.
 */
#define JOB_SIZE_MAX (UINT64_C(28) << 20)

/* A source that only drops what it gave away keeps no other one waiting. */
uint32_t sync_sources_max(uint32_t jobs)
{
	return MIN(2 * jobs, MIGRATION_JOBS_MAX);
}

uint64_t sync_reserve_bytes(uint32_t jobs, uint64_t limit)
{
	const uint64_t buffers =
		sync_sources_max(jobs) * PIPE_SOURCE_SIZE + jobs * PIPE_TARGET_SIZE;
	const uint64_t most = MAX(buffers, MIN(jobs, SYNC_JOBS_USUAL) * JOB_SIZE_MAX);

	return MIN(buffers + limit / LIMIT_PER_TABLES, most);
}

uint64_t sync_target_bytes(uint32_t jobs, uint64_t limit)
{
	return sync_reserve_bytes(jobs, limit) - sync_sources_max(jobs) * PIPE_SOURCE_SIZE;
}
