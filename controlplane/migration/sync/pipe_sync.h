/* SPDX-License-Identifier: BSD-3-Clause */
/* The control thread's part of a full sync that a pipe carries: it opens, paces, watches and ends
 * the pipe. pipe_ends.h has the protocol. A broken pipe fails the attempt, and a catch-up makes the
 * next one cheap.
 */
#ifndef CONTROLPLANE_MIGRATION_SYNC_PIPE_SYNC_H
#define CONTROLPLANE_MIGRATION_SYNC_PIPE_SYNC_H

#include "controlplane/migration/sync/full_sync.h"

extern const struct sync_carrier pipe_carrier;

/* Returns the pipe that has awaited the sender's connection, or NULL. */
struct pipe *pipe_sync_accept(struct full_syncs *all, uint64_t sender,
			      const struct pipe_ticket *ticket);

#endif
