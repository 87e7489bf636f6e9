/* SPDX-License-Identifier: BSD-3-Clause */
/* SCAN, KEYS, DBSIZE, FLUSHDB and FLUSHALL, which visit the partitions of the whole cluster. */
#ifndef DATAPLANE_RESP_RESP_WALK_H
#define DATAPLANE_RESP_RESP_WALK_H

#include "dataplane/resp/resp_state.h"

/* Bytes that the command's walk takes beside the keys that it finds. */
size_t resp_walk_size(const struct resp_command *command);

/* Bytes that the walk holds now. Accepts NULL. */
uint64_t resp_walk_held_size(const struct resp_walk *walk);

/* Makes the session's 'walk'. Returns RESP_NOTHING, or the reply that is told instead. */
struct resp_reply resp_walk_create(struct resp_session *session,
				   const struct resp_command *command);

/* Takes the answers that have come, and asks for more. Returns the reply, or RESP_NOTHING while the walk goes on. */
struct resp_reply resp_walk_run(struct resp_walk *walk);

/* No operation is on its way, or none will be answered. Accepts NULL. */
void resp_walk_destroy(struct resp_walk *walk);

/* Whether the walk could send nothing, because all parcels are in use. */
bool resp_walk_is_starved(const struct resp_walk *walk);

#endif
