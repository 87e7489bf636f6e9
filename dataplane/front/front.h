/* SPDX-License-Identifier: BSD-3-Clause */
/* The connections of one core: sockets in, sockets out. */
#ifndef DATAPLANE_FRONT_FRONT_H
#define DATAPLANE_FRONT_FRONT_H

#include "dataplane/front/front_census.h"
#include "dataplane/front/front_node.h"

/* Makes the node's next front, as the guest of 'core'. 0 or -errno. */
int front_create(struct front_node *node, struct core *core);
/* Closes its connections. The core does not run. Accepts NULL. */
void front_destroy(struct front *front);

/* Accepts what connects to the listening socket 'fd', which stays the caller's, and deals it out to all workers. Any thread. 0 or -errno. */
int front_listen(struct front *front, int fd, enum front_dialect_index dialect, bool is_tls);

/* As front_census_read(). Any thread. */
void front_read_clients(const struct front *front, struct front_client *clients);

#endif
