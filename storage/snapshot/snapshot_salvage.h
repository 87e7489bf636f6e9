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
	void *context;
	/* The items of a partition are left out if this is set, and true at the partition's index. */
	const bool *is_left_out;
	/* Unless this is NULL, it is read instead of the file. */
	const struct snapshot_input *input;
	/* If 'take' sets this, the reading ends after the present section. */
	bool is_cancelled;

	/* The result: */
	struct snapshot_head head; /* all 0 if it is damaged */
	uint64_t items;
	char problem[SNAPSHOT_PROBLEM_SIZE]; /* the first one; "" = none */
};

/* Reads all of the file at 'path' and skips damaged blocks. It takes the items that a start could use, which include those of former
 * partitions. If the list of partitions is damaged, it takes flushed and abandoned items too. Returns GOOD, or the outcome that goes with 'problem'.
 */
enum snapshot_outcome snapshot_salvage(struct snapshot_salvage *salvage, const char *path);

#endif
