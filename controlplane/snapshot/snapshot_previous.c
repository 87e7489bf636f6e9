/* SPDX-License-Identifier: BSD-3-Clause */
/* Records are counted for each partition, so damage costs only the partitions that it has hit. */
#include "controlplane/snapshot/snapshot_previous.h"

#include <stdio.h>
#include <string.h>

enum snapshot_outcome snapshot_previous_open(struct snapshot_previous *previous, const char *path,
					     uint64_t id, const struct partition_set *wanted)
{
	struct snapshot_info *info = &previous->info;
	enum snapshot_outcome outcome;

	memset(previous, 0, sizeof(*previous));
	outcome = snapshot_reader_open(&previous->reader, path);
	if (outcome == SNAPSHOT_NONE ||
	    (outcome == SNAPSHOT_GOOD && previous->reader.head.id != id)) {
		snprintf(previous->reader.problem, SNAPSHOT_PROBLEM_SIZE,
			 "it was removed or replaced");
		return SNAPSHOT_FOREIGN;
	}
	if (outcome == SNAPSHOT_GOOD)
		outcome = snapshot_reader_info(&previous->reader, info);
	if (outcome != SNAPSHOT_GOOD)
		return outcome;
	for (uint32_t i = 0; i < info->row_count + info->previous_count; i++) {
		struct snapshot_partition *row = &info->rows[i];

		if (!partition_set_has(wanted, row->partition))
			continue;
		row->epoch_last = 0;
		if (row->saved_ms == 0)
			row->saved_ms = previous->reader.head.saved_ms;
		previous->rows[row->partition] = row;
	}
	return SNAPSHOT_GOOD;
}

void snapshot_previous_close(struct snapshot_previous *previous)
{
	snapshot_reader_close(&previous->reader);
	snapshot_info_free(&previous->info);
}

enum snapshot_outcome snapshot_previous_next(struct snapshot_previous *previous,
					     struct snapshot_section *section,
					     struct snapshot_buffer *buffer)
{
	enum snapshot_outcome outcome;

	do
		outcome =
			snapshot_reader_next_of(&previous->reader, previous->rows, section, buffer);
	while (outcome == SNAPSHOT_DAMAGED);
	if (outcome == SNAPSHOT_GOOD)
		previous->seen[section->partition] += section->count;
	return outcome;
}

const struct snapshot_partition *snapshot_previous_row(const struct snapshot_previous *previous,
						       uint32_t partition)
{
	const struct snapshot_partition *row = previous->rows[partition];

	return row && previous->seen[partition] == row->items ? row : NULL;
}
