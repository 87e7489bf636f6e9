/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts once a second which clients of a front send the most requests and hold the most memory. */
#ifndef DATAPLANE_FRONT_FRONT_CENSUS_H
#define DATAPLANE_FRONT_FRONT_CENSUS_H

#include "dataplane/front/front.h"

/* Thread safety: one core adds and publishes, and never waits. Any thread reads. */
struct front_census;

/* NULL: there is no memory. */
struct front_census *front_census_create(void);
/* Accepts NULL. */
void front_census_destroy(struct front_census *census);

/* Adds one connection. */
void front_census_add(struct front_census *census, struct front_client connection);
/* Ends a count that has lasted 'ms', and begins the next one. A count that meets a reader is dropped. */
void front_census_publish(struct front_census *census, uint64_t ms);
/* Adds the last published count to 'clients', which is all zero at first, and then has free rows between the others. */
void front_census_read(struct front_census *census,
		       struct front_client clients[FRONT_CENSUS_CLIENTS]);

#endif
