/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts once a second which clients of a front send the most requests and hold the most memory.
 * Counting never waits for a reader.
 *
 * The front's thread fills one table while any thread reads the other.
 */
#ifndef DATAPLANE_FRONT_FRONT_CENSUS_H
#define DATAPLANE_FRONT_FRONT_CENSUS_H

#include "dataplane/front/front.h"

struct front_census;

/* Creates an empty census of clients. Returns NULL if there is no memory. */
struct front_census *front_census_create(void);
/* Frees the census. Accepts NULL. */
void front_census_destroy(struct front_census *census);

void front_census_add(struct front_census *census, struct front_client connection);
/* Publishes the clients that were counted in the last 'ms' milliseconds, and begins a new count. If
 * another thread is reading just now, the count is dropped.
 */
void front_census_publish(struct front_census *census, uint64_t ms);
/* Adds the last published clients to the hash table 'clients', which the caller zeroes before the
 * first call. Unused rows remain between the others.
 */
void front_census_read(struct front_census *census,
		       struct front_client clients[FRONT_CENSUS_CLIENTS]);

#endif
