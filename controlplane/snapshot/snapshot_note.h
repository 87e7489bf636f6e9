/* SPDX-License-Identifier: BSD-3-Clause */
/* A look at a snapshot, and changes on their way to its end, by a thread: the control thread must not wait for a disk. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_NOTE_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_NOTE_H

#include "controlplane/membership/gossip_message.h"
#include "controlplane/snapshot/snapshot_job.h"
#include "storage/snapshot_file.h"

#define SNAPSHOT_NOTE_STATE_SIZE                                                                   \
	(SNAPSHOT_ROOM_BEFORE + GOSSIP_STATE_SIZE_MAX + SNAPSHOT_ROOM_BEHIND)

/* Thread safety: the control thread fills it in, and leaves it and the file alone while the job runs. */
struct snapshot_note {
	struct snapshot_file *file;
	struct snapshot_head head;
	bool is_look; /* it adds nothing */
	/* What the node knows of its cluster, SNAPSHOT_ROOM_BEFORE bytes into memory of SNAPSHOT_NOTE_STATE_SIZE that the note frees; NULL: it adds the changes instead. */
	uint8_t *state;
	uint32_t state_size;
	uint32_t count;
	struct snapshot_change changes[PARTITION_COUNT_MAX];

	struct snapshot_job job;
	int error;
	enum snapshot_presence presence;
};

/* Begins snapshot_file_look() and the addition to the file. 0 or -errno. */
int snapshot_note_begin(struct snapshot_note *note);
/* Waits until it is done. 0 or -errno. */
int snapshot_note_end(struct snapshot_note *note);

#endif
