/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads some partitions from the node's present snapshot while the node runs: to copy them into the next file, or to load them again. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_PREVIOUS_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_PREVIOUS_H

#include "controlplane/membership/partition_set.h"
#include "storage/snapshot/snapshot_reader.h"

/* Thread safety: one thread at a time. All functions but snapshot_previous_row() wait for the disk.
 */
struct snapshot_previous {
	struct snapshot_reader reader; /* 'problem' explains an outcome that is not GOOD or NONE */
	struct snapshot_info info;
	struct snapshot_partition *rows[PARTITION_COUNT_MAX]; /* by partition; NULL = not read */
	uint64_t seen[PARTITION_COUNT_MAX];                   /* records that were read */
};

/* Opens the file at 'path', whose head must have 'id', to read those of the 'wanted' partitions that it has. The caller closes it whatever the
 * outcome is.
 */
enum snapshot_outcome snapshot_previous_open(struct snapshot_previous *previous, const char *path,
					     uint64_t id, const struct partition_set *wanted);
void snapshot_previous_close(struct snapshot_previous *previous);

/* Reads the next section of a wanted partition into 'buffer', and skips damaged ones. NONE: that was all. */
enum snapshot_outcome snapshot_previous_next(struct snapshot_previous *previous,
					     struct snapshot_section *section,
					     struct snapshot_buffer *buffer);

/* Returns the partition's row if all its records have been read, else NULL. 'epoch_last' is 0, and 'saved_ms' is set. */
const struct snapshot_partition *snapshot_previous_row(const struct snapshot_previous *previous,
						       uint32_t partition);

#endif
