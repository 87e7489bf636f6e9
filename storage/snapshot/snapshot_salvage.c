/* SPDX-License-Identifier: BSD-3-Clause */
/* One pass over all sections, which goes on behind damage. */
#include "storage/snapshot/snapshot_salvage.h"

#include <stdio.h>
#include <stdlib.h>

struct pass {
	struct snapshot_salvage *salvage;
	struct snapshot_reader reader;
	struct snapshot_info info;
	bool has_rows;
	enum snapshot_outcome outcome;
};

static void note(struct pass *pass, enum snapshot_outcome outcome, const char *problem)
{
	if (outcome == SNAPSHOT_GOOD || pass->outcome != SNAPSHOT_GOOD)
		return;
	pass->outcome = outcome;
	snprintf(pass->salvage->problem, SNAPSHOT_PROBLEM_SIZE, "%s", problem);
}

/* Returns NULL if the section's items are not to be taken. */
static const struct snapshot_partition *find_row(const struct pass *pass,
						 const struct snapshot_section *section)
{
	static const struct snapshot_partition unknown;
	const bool *is_left_out = pass->salvage->is_left_out;

	if (!pass->has_rows)
		return &unknown;
	for (uint32_t i = 0; i < pass->info.row_count + pass->info.previous_count; i++) {
		const struct snapshot_partition *row = &pass->info.rows[i];

		if (row->partition == section->partition && section->number >= row->first_section &&
		    !(is_left_out && is_left_out[row->partition]))
			return row;
	}
	return NULL;
}

/* A flush that is yet to come ends the item's life, as its own time to live does. */
static void take_record(struct snapshot_salvage *salvage, const struct snapshot_partition *row,
			struct snapshot_record *record)
{
	if (row->flush_at_ms != 0 &&
	    (record->expires_at_ms == 0 || record->expires_at_ms > row->flush_at_ms))
		record->expires_at_ms = row->flush_at_ms;
	if (record->version <= row->flushed ||
	    (record->expires_at_ms != 0 && record->expires_at_ms <= salvage->now_ms))
		return;
	salvage->items++;
	if (salvage->take)
		salvage->take(salvage->context, record);
}

static void take_section(struct pass *pass, const struct snapshot_section *section,
			 const uint8_t *contents)
{
	const struct snapshot_partition *row = find_row(pass, section);
	struct snapshot_record record;
	size_t offset = 0;

	if (!row)
		return;
	while (snapshot_record_next(contents, section->size, &offset, &record))
		take_record(pass->salvage, row, &record);
	if (offset < section->size)
		note(pass, SNAPSHOT_DAMAGED, "a section has something that is no item");
}

static void take_sections(struct pass *pass)
{
	struct snapshot_buffer buffer = { 0 };
	struct snapshot_section section;
	enum snapshot_outcome outcome;

	do {
		outcome = snapshot_reader_next(&pass->reader, &section, &buffer);
		if (outcome == SNAPSHOT_GOOD)
			take_section(pass, &section, buffer.bytes);
		else if (outcome != SNAPSHOT_NONE)
			note(pass, outcome, pass->reader.problem);
	} while ((outcome == SNAPSHOT_GOOD || outcome == SNAPSHOT_DAMAGED) &&
		 !pass->salvage->is_cancelled);
	free(buffer.bytes);
}

enum snapshot_outcome snapshot_salvage(struct snapshot_salvage *salvage, const char *path)
{
	struct pass pass = { .salvage = salvage };
	enum snapshot_outcome outcome =
		snapshot_reader_open_input(&pass.reader, path, salvage->input);

	salvage->head = pass.reader.head;
	salvage->items = 0;
	salvage->problem[0] = '\0';
	note(&pass, outcome, pass.reader.problem);
	if (outcome != SNAPSHOT_GOOD && outcome != SNAPSHOT_DAMAGED)
		return outcome;
	outcome = snapshot_reader_info(&pass.reader, &pass.info);
	note(&pass, outcome, pass.reader.problem);
	pass.has_rows =
		outcome == SNAPSHOT_GOOD || pass.info.row_count + pass.info.previous_count > 0;
	if (outcome != SNAPSHOT_TOO_NEW)
		take_sections(&pass);
	snapshot_info_free(&pass.info);
	snapshot_reader_close(&pass.reader);
	return pass.outcome;
}
