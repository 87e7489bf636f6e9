/* SPDX-License-Identifier: BSD-3-Clause */
/* One job for each note. */
#include "controlplane/snapshot/snapshot_note.h"

static void work(void *context, struct reader *reader)
{
	struct snapshot_note *note = context;

	(void)reader;
	note->presence = snapshot_file_look(note->file);
	note->error = note->is_look ? 0
				    : snapshot_file_note(note->file, &note->head, note->changes,
							 note->count);
}

int snapshot_note_begin(struct snapshot_note *note)
{
	note->job = (struct snapshot_job){ .work = work, .context = note };
	return snapshot_job_begin(&note->job);
}

int snapshot_note_end(struct snapshot_note *note)
{
	snapshot_job_end(&note->job);
	return note->error;
}
