/* SPDX-License-Identifier: BSD-3-Clause */
/* The items that can be read from a snapshot, whole or damaged, without a node. */
#ifndef STORAGE_SNAPSHOT_SALVAGE_H
#define STORAGE_SNAPSHOT_SALVAGE_H

#include "storage/snapshot/snapshot_reader.h"

struct snapshot_salvage {
	/* The caller's: */
	uint64_t now_ms; /* unix; items that have expired by then are left out */
	/* Called for each item, which lives as long as the call. NULL: they are only counted. */
	void (*take)(void *context, const struct snapshot_record *record);
	/* Called for each partition that the file has. May be NULL. */
	void (*take_partition)(void *context, uint32_t partition);
	void *context;
	/* Unless this is NULL, it is read instead of the file. */
	const struct snapshot_input *input;

	/* The result: */
	struct snapshot_head head; /* all 0 if it is damaged */
	uint64_t items;
	uint32_t partition_count;            /* of the cluster; 0 = not known */
	char problem[SNAPSHOT_PROBLEM_SIZE]; /* the first one; "" = none */
};

/* Reads all of the file at 'path' and skips damaged blocks. Items that were flushed or moved to another node are left out, unless the list of
 * partitions is damaged. Returns GOOD, or the outcome that goes with 'problem'.
 */
enum snapshot_outcome snapshot_salvage(struct snapshot_salvage *salvage, const char *path);

#endif
