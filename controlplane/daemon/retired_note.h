/* SPDX-License-Identifier: BSD-3-Clause */
/* The file by which a retired host stays out of its cluster: see join/retirement.h.
 *
 * The note is the file of votes under another name. So it needs no free space, and one atomic step
 * both keeps the host out and takes its votes away. When the operator deletes the note, the host
 * joins as a new member.
 *
 * Thread safety: these functions share no state.
 */
#ifndef CONTROLPLANE_DAEMON_RETIRED_NOTE_H
#define CONTROLPLANE_DAEMON_RETIRED_NOTE_H

#include "controlplane/config/options.h"
#include "controlplane/util/log.h"

/* Turns the file at 'votes_path' into the note, and logs how to let the host in. It waits a second
 * at most for the disk. If that fails, or the path is null, it logs that the host may join again.
 */
void retired_note_write(const char *votes_path, struct log *log);

/* Whether a node with these options must not start. If so, it logs how to let the host in. */
[[nodiscard]] bool retired_note_keeps_out(const struct options *options, struct log *log);

#endif
