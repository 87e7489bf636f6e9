/* SPDX-License-Identifier: BSD-3-Clause */
/* Lists the clients of the data port for the control plane. The control thread reads the workers'
 * sessions and samples while they change, so a listing takes no time of a worker.
 *
 * A client is listed at the node to which it sends, also for requests that are forwarded. Nodes have
 * no sessions at each other, so they are not listed.
 *
 * Thread safety: the control thread calls these functions.
 */
#ifndef DATAPLANE_INSPECT_INSPECT_CLIENTS_H
#define DATAPLANE_INSPECT_INSPECT_CLIENTS_H

#include "dataplane/access/access_census.h"

struct dataplane;
struct reader;

/* A session counts as silent after this time without a datagram. No ticket lasts longer. */
constexpr uint64_t CLIENT_SILENT_MS = 3'600'000;

/* One slice of a walk looks at about so many sessions and samples. */
constexpr uint32_t CLIENT_WALK_SLICE = 2048;

/* Says how far a listing has come. All zeros are its beginning. */
struct client_walk {
	/* The samples of so many workers have been added. */
	uint32_t sampled_count;
	uint32_t worker;
	uint32_t slot;
};

/* Ends the period of 'ms' milliseconds, at least 1, whose rates the next listings show. */
void dataplane_end_client_period(struct dataplane *dataplane, uint64_t ms);

/* Adds the next slice of the clients to 'table'. Returns whether the walk is complete. It then has
 * met every session that was open all the time. 'reader' is the caller's, and is offline.
 */
bool dataplane_walk_clients(const struct dataplane *dataplane, struct reader *reader,
			    struct client_walk *walk, struct census_table table);

/* Returns for how long a client may have been idle, and still surely has its session. Sessions are
 * lost when the node starts, and when a full table replaces them.
 */
uint64_t dataplane_client_history_ms(const struct dataplane *dataplane);

/* Returns the node's users, or NULL if it has none. They live until dataplane_set_users() is called. */
const struct users *dataplane_users(const struct dataplane *dataplane);

#endif
