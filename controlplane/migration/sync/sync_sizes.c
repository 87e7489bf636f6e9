/* SPDX-License-Identifier: BSD-3-Clause */
/* Sources, windows, and the places where a batch is. */
#include "controlplane/migration/sync/sync_sizes.h"

#include <sys/param.h>

#include "controlplane/bus/bus_channel.h"
#include "controlplane/migration/sync/migration.h"

/* A source that only drops what it gave away keeps no other one waiting. */
uint32_t sync_sources_max(uint32_t jobs)
{
	return MIN(2 * jobs, MIGRATION_JOBS_MAX);
}

/* As many as one channel holds, were all jobs to use the same one. */
uint32_t sync_window(uint32_t jobs, uint32_t batch_size)
{
	uint32_t window = BUS_CHANNEL_PENDING_MAX / (2 * batch_size * jobs);

	return MAX(MIN(window, MIGRATION_WINDOW_MAX), 1);
}

/* A source keeps each batch of its window, and has it once more, encrypted, in the channel. A target has the window's frames as they
 * came. It uses all of its buffers in turn, whatever the window, and each has a struct record for every item beside the bytes.
 */
uint64_t sync_batch_bytes(uint32_t jobs, bool has_backups)
{
	uint64_t sources = sync_sources_max(jobs) + (has_backups ? jobs : 0);
	struct migration_options options;
	uint64_t window;

	migration_options_default(&options);
	window = sync_window(jobs, options.batch_size);
	return (sources * 2 * window + jobs * (window + 2 * (uint64_t)MIGRATION_WINDOW_MAX)) *
	       options.batch_size;
}

/* A source has one batch, and the lists of a catch-up take as much as three. */
uint64_t sync_target_bytes(uint32_t jobs, bool has_backups)
{
	return sync_batch_bytes(MIN(jobs, SYNC_JOBS_USUAL), has_backups) -
	       (uint64_t)sync_sources_max(jobs) * 4 * MIGRATION_BATCH_SIZE;
}
