/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the file true between two saves. It looks whether the file is still in place, and appends
 * notes: changed partitions, changed members, and the mark that the file is outdated.
 */
#ifndef CONTROLPLANE_SNAPSHOT_SCHEDULER_NOTES_H
#define CONTROLPLANE_SNAPSHOT_SCHEDULER_NOTES_H

#include "controlplane/snapshot/scheduler_state.h"

/* False: there is nothing to note and no look is due, or it cannot be done. */
bool scheduler_begin_note(struct snapshot_scheduler *scheduler, bool is_save_due);
/* Waits for the note under way, and records its outcome. */
void scheduler_end_note(struct snapshot_scheduler *scheduler);
/* Appends the planned note, and returns whether the file is intact and has it. */
bool scheduler_note_and_wait(struct snapshot_scheduler *scheduler);
/* Puts what the node knows of its cluster into the next note. Returns 0 or -errno. */
int scheduler_plan_members(struct snapshot_scheduler *scheduler);
bool scheduler_may_note_members(const struct snapshot_scheduler *scheduler);
/* Whether the members have changed, and a note has to tell the file so. */
bool scheduler_must_note_members(const struct snapshot_scheduler *scheduler);
/* Logs and plans a new save if a look has found the file disturbed. */
void scheduler_conclude_look(struct snapshot_scheduler *scheduler, enum snapshot_presence presence);
/* Whether the file is marked as outdated before the first write. */
bool scheduler_marks_in_advance(const struct snapshot_scheduler *scheduler);

#endif
