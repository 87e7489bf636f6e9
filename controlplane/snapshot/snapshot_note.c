/* SPDX-License-Identifier: BSD-3-Clause */
/* One job for each note. */
#include "controlplane/snapshot/snapshot_note.h"

#include <stdlib.h>

static int add(struct snapshot_note *note)
{
	struct snapshot_section section = { .kind = SNAPSHOT_CLUSTER, .size = note->state_size };

	if (!note->state)
		return snapshot_file_note(note->file, &note->head, note->changes, note->count);
	return snapshot_file_extend(note->file, &note->head, &section,
				    note->state + SNAPSHOT_ROOM_BEFORE);
}

static void free_state(struct snapshot_note *note)
{
	free(note->state);
	note->state = NULL;
}

static void work(void *context, struct reader *reader)
{
	struct snapshot_note *note = context;

	(void)reader;
	note->presence = snapshot_file_look(note->file);
	note->error = note->is_look ? 0 : add(note);
}

int snapshot_note_begin(struct snapshot_note *note)
{
	int error;

	note->job = (struct snapshot_job){ .work = work, .context = note };
	error = snapshot_job_begin(&note->job);
	if (error != 0)
		free_state(note);
	return error;
}

int snapshot_note_end(struct snapshot_note *note)
{
	snapshot_job_end(&note->job);
	free_state(note);
	return note->error;
}
