/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the file of snapshot/kept_file.h beside the snapshot.
 *
 * The file stays until the node's first save. So it outlives a kill during the catch-up, and never
 * takes the room of a save. Whatever else has its name stays as it is.
 */
#ifndef CONTROLPLANE_DAEMON_KEPT_DAEMON_H
#define CONTROLPLANE_DAEMON_KEPT_DAEMON_H

#include "controlplane/snapshot/contract.h"

/* Loads the file if there is one. */
void kept_daemon_load(const struct kept_file_options *options, const char *snapshot,
		      struct partition_set *loaded);

/* Removes the file if there is one. */
void kept_daemon_remove(const char *snapshot);

#endif
