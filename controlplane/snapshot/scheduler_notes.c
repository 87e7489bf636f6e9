/* SPDX-License-Identifier: BSD-3-Clause */
/* The control thread plans a note, and a job looks at the file and appends the note. */
#include "controlplane/snapshot/scheduler_notes.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <rte_common.h>

#include "controlplane/join/contract.h"
#include "controlplane/recovery/contract.h"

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

/* Begins snapshot_file_look() and the addition to the file. 0 or -errno. */
static int snapshot_note_begin(struct snapshot_note *note, int end_fd)
{
	int error;

	note->job = (struct snapshot_job){ .work = work, .context = note, .end_fd = end_fd };
	error = snapshot_job_begin(&note->job);
	if (error != 0)
		free_state(note);
	return error;
}

/* Waits until it is done. 0 or -errno. */
static int snapshot_note_end(struct snapshot_note *note)
{
	snapshot_job_end(&note->job);
	free_state(note);
	return note->error;
}

/* ---- the real file ---- */

/* The file cannot be relied on. What was loaded from it is still here, and the next save writes it
 * again. The previously owned partitions of a file that was only changed stay on offer: that save
 * copies them if the file's id and checksums are still right.
 */
static void forget_file(struct snapshot_scheduler *scheduler, bool is_gone)
{
	scheduler->status.head =
		(struct snapshot_head){ .id = is_gone ? 0 : scheduler->status.head.id };
	memset(scheduler->ledger.filed, 0, sizeof(scheduler->ledger.filed));
	partition_set_clear(&scheduler->scanned);
	for (uint32_t p = 0; is_gone && p < scheduler->ledger.partition_count; p++) {
		if (!snapshot_restore_row(scheduler->options.restore, p))
			recovery_offer_snapshot(scheduler->options.cluster, p, 0);
	}
}

void scheduler_conclude_look(struct snapshot_scheduler *scheduler, enum snapshot_presence presence)
{
	char text[LOG_LINE_SIZE];

	if (!snapshot_watch_see(&scheduler->watch, presence,
				!scheduler_is_waiting(scheduler) ||
					scheduler->options.head.saved_ms != 0,
				now_of(scheduler)))
		return;
	if (presence == SNAPSHOT_IS_TOUCHED) {
		if (!scheduler_is_borrowed(scheduler))
			log_info(scheduler->options.log, "snapshot",
				 "the file's links or rights were set, so this node saves again");
		return;
	}
	snprintf(text, sizeof(text), "%s, so this node saves again%s", scheduler->watch.trouble,
		 presence == SNAPSHOT_IS_OTHER
			 ? " and keeps that file. To use another snapshot, stop the node first"
			 : "");
	log_warning(scheduler->options.log, "snapshot", text, "path=\"%s\" wait_ms=%" PRIu64,
		    scheduler->path,
		    RTE_MAX(scheduler->watch.repair_at_ms, now_of(scheduler)) - now_of(scheduler));
	forget_file(scheduler, presence != SNAPSHOT_IS_CHANGED);
}

/* ---- notes ---- */

/* A mark that follows the first write is late for those before it. With copies every loss is told, so there it comes first. */
bool scheduler_marks_in_advance(const struct snapshot_scheduler *scheduler)
{
	return cluster_backups_wanted(scheduler->options.cluster) > 0 && !scheduler->is_stopped;
}

/* The epochs that a restore notes hide why it suspects a loss, so the mark comes before them. */
static bool must_mark_first(const struct snapshot_scheduler *scheduler)
{
	const struct snapshot_restore *restore = scheduler->options.restore;

	return !scheduler->is_marked && scheduler->watch.presence == SNAPSHOT_IS_INTACT &&
	       snapshot_restore_is_taking(restore) && snapshot_restore_suspects_loss(restore);
}

/* The next start has to know whether a crash has cost writes. Nothing is added to the file during a save, so it is marked before one. */
static bool must_mark(const struct snapshot_scheduler *scheduler, bool is_save_due)
{
	const struct snapshot_ledger *ledger = &scheduler->ledger;

	if (scheduler->is_marked)
		return false;
	if (scheduler->watch.presence == SNAPSHOT_IS_INTACT &&
	    scheduler_marks_in_advance(scheduler) &&
	    (snapshot_restore_is_taking(scheduler->options.restore) ||
	     !scheduler_is_waiting(scheduler)))
		return true;
	if (scheduler->watch.presence == SNAPSHOT_IS_INTACT && is_save_due &&
	    !scheduler->is_stopped && snapshot_ledger_covered(ledger) > 0)
		return true;
	for (uint32_t p = 0; p < ledger->partition_count; p++) {
		if (ledger->filed[p].epoch_last != 0 && ledger->present[p].epoch_last != 0 &&
		    scheduler_version_of(scheduler, p) > scheduler->versions[p])
			return true;
	}
	return false;
}

bool scheduler_may_note_members(const struct snapshot_scheduler *scheduler)
{
	const struct gossip *gossip = cluster_gossip(scheduler->options.cluster);

	return scheduler->watch.presence == SNAPSHOT_IS_INTACT && gossip_is_joined(gossip) &&
	       scheduler->cluster_filed == gossip_cluster_id(gossip) &&
	       scheduler_stays_member(scheduler->options.cluster);
}

/* A save may be far off, and none is made during a restore. */
bool scheduler_must_note_members(const struct snapshot_scheduler *scheduler)
{
	return scheduler->member_changes != scheduler->member_changes_filed &&
	       scheduler_may_note_members(scheduler) && !scheduler->is_stopped;
}

int scheduler_plan_members(struct snapshot_scheduler *scheduler)
{
	uint8_t *state = malloc(SNAPSHOT_NOTE_STATE_SIZE);
	int size = state ? cluster_give_state(scheduler->options.cluster, false, GOSSIP_EXTENT_ALL,
					      state + SNAPSHOT_ROOM_BEFORE, GOSSIP_STATE_SIZE_MAX)
			 : -ENOMEM;

	if (size < 0) {
		free(state);
		return size;
	}
	scheduler->note.state = state;
	scheduler->note.state_size = (uint32_t)size;
	scheduler->member_changes_planned = scheduler->member_changes;
	return 0;
}

static void fail_note(struct snapshot_scheduler *scheduler, int error)
{
	scheduler->note_at_ms = now_of(scheduler) + RETRY_MS;
	scheduler->save_at_ms = now_of(scheduler);
	if (error != -EMLINK && scheduler->watch.presence == SNAPSHOT_IS_INTACT)
		log_warning(scheduler->options.log, "snapshot",
			    "cannot add to the file, and saves a new one", "reason=\"%s\"",
			    strerror(-error));
}

void scheduler_end_note(struct snapshot_scheduler *scheduler)
{
	struct snapshot_note *note = &scheduler->note;
	bool has_members = note->state != NULL;
	int error = snapshot_note_end(note);

	if (error == 0 && has_members) {
		scheduler->member_changes_filed = scheduler->member_changes_planned;
	} else if (error == 0 && !note->is_look) {
		snapshot_ledger_note(&scheduler->ledger, note->changes, note->count);
		scheduler->is_marked |= note->count == 0;
	}
	scheduler_conclude_look(scheduler, note->presence);
	if (error != 0)
		fail_note(scheduler, error);
}

bool scheduler_begin_note(struct snapshot_scheduler *scheduler, bool is_save_due)
{
	struct snapshot_note *note = &scheduler->note;
	bool has_members = scheduler_must_note_members(scheduler);
	bool marks = must_mark_first(scheduler);
	int error;

	note->count =
		marks ? 0
		      : snapshot_ledger_changes(&scheduler->ledger,
						!scheduler_has_orphans(scheduler), note->changes);
	marks |= must_mark(scheduler, is_save_due);
	note->is_look = scheduler_is_borrowed(scheduler) ||
			(!has_members && note->count == 0 && !marks) ||
			now_of(scheduler) < scheduler->note_at_ms;
	if (note->is_look &&
	    (scheduler->is_ordered || now_of(scheduler) < scheduler->watch.look_at_ms))
		return false;
	note->file = scheduler->options.file;
	note->head = scheduler->status.head;
	scheduler->watch.look_at_ms = now_of(scheduler) + SNAPSHOT_LOOK_MS;
	error = has_members && !note->is_look ? scheduler_plan_members(scheduler) : 0;
	if (error == 0)
		error = snapshot_note_begin(note, scheduler->options.job_end_fd);
	if (error != 0 && !note->is_look)
		fail_note(scheduler, error);
	return error == 0;
}

bool scheduler_note_and_wait(struct snapshot_scheduler *scheduler)
{
	struct snapshot_note *note = &scheduler->note;

	note->is_look = false;
	note->file = scheduler->options.file;
	note->head = scheduler->status.head;
	if (snapshot_note_begin(note, scheduler->options.job_end_fd) != 0)
		return false;
	scheduler_end_note(scheduler);
	return note->error == 0 && note->presence == SNAPSHOT_IS_INTACT;
}
