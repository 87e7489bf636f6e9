/* SPDX-License-Identifier: BSD-3-Clause */
/* Records are counted for each partition, so damage costs only the partitions that it has hit. */
#include "controlplane/snapshot/snapshot_former.h"

#include <stdio.h>
#include <string.h>

enum snapshot_outcome snapshot_former_open(struct snapshot_former *former, const char *path,
					   uint64_t id, const struct partition_set *wanted)
{
	struct snapshot_info *info = &former->info;
	enum snapshot_outcome outcome;

	memset(former, 0, sizeof(*former));
	outcome = snapshot_reader_open(&former->reader, path);
	if (outcome == SNAPSHOT_NONE ||
	    (outcome == SNAPSHOT_GOOD && former->reader.head.id != id)) {
		snprintf(former->reader.problem, SNAPSHOT_PROBLEM_SIZE,
			 "it was removed or replaced");
		return SNAPSHOT_FOREIGN;
	}
	if (outcome == SNAPSHOT_GOOD)
		outcome = snapshot_reader_info(&former->reader, info);
	if (outcome != SNAPSHOT_GOOD)
		return outcome;
	for (uint32_t i = 0; i < info->row_count + info->former_count; i++) {
		struct snapshot_partition *row = &info->rows[i];

		if (!partition_set_has(wanted, row->partition))
			continue;
		row->epoch_last = 0;
		if (row->saved_ms == 0)
			row->saved_ms = former->reader.head.saved_ms;
		former->rows[row->partition] = row;
	}
	return SNAPSHOT_GOOD;
}

void snapshot_former_close(struct snapshot_former *former)
{
	snapshot_reader_close(&former->reader);
	snapshot_info_free(&former->info);
}

enum snapshot_outcome snapshot_former_next(struct snapshot_former *former,
					   struct snapshot_section *section,
					   struct snapshot_buffer *buffer)
{
	enum snapshot_outcome outcome;

	do
		outcome = snapshot_reader_next_of(&former->reader, former->rows, section, buffer);
	while (outcome == SNAPSHOT_DAMAGED);
	if (outcome == SNAPSHOT_GOOD)
		former->seen[section->partition] += section->count;
	return outcome;
}

const struct snapshot_partition *snapshot_former_row(const struct snapshot_former *former,
						     uint32_t partition)
{
	const struct snapshot_partition *row = former->rows[partition];

	return row && former->seen[partition] == row->items ? row : NULL;
}
