/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives the file of snapshot/kept_file.h its place beside the snapshot, its time and its room.
 *
 * The file exists from a stop to the first save after the next start. So it outlives a kill during
 * the catch-up, and never takes the room of a save. Whatever else has its name stays as it is.
 */
#ifndef CONTROLPLANE_DAEMON_KEPT_DAEMON_H
#define CONTROLPLANE_DAEMON_KEPT_DAEMON_H

#include "controlplane/snapshot/contract.h"

/* Writes the file if that is due, for 'time_ms' at most. 'options' must have 'goes_on'. */
void kept_daemon_save(const struct kept_file_options *options, const char *snapshot,
		      uint32_t time_ms);

/* Loads the file if there is one. */
void kept_daemon_load(const struct kept_file_options *options, const char *snapshot,
		      struct partition_set *loaded);

/* Removes the file if there is one. */
void kept_daemon_remove(const char *snapshot);

#endif
