/* SPDX-License-Identifier: BSD-3-Clause */
/* One short-lived thread for each note. */
#include "controlplane/snapshot/snapshot_note.h"

#include "controlplane/snapshot/snapshot_thread.h"

static void *run(void *context)
{
	struct snapshot_note *note = context;

	note->presence = snapshot_file_look(note->file);
	note->error = note->is_look ? 0
				    : snapshot_file_note(note->file, &note->head, note->changes,
							 note->count);
	__atomic_store_n(&note->is_done, true, __ATOMIC_RELEASE);
	return NULL;
}

int snapshot_note_begin(struct snapshot_note *note)
{
	int error;

	note->is_done = false;
	error = snapshot_thread_start(&note->thread, run, note);
	note->is_running = error == 0;
	return error;
}

bool snapshot_note_is_done(const struct snapshot_note *note)
{
	return __atomic_load_n(&note->is_done, __ATOMIC_ACQUIRE);
}

int snapshot_note_end(struct snapshot_note *note)
{
	pthread_join(note->thread, NULL);
	note->is_running = false;
	return note->error;
}
