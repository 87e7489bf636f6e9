/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements Redis' protocol as a dialect of the front. It speaks versions 2 and 3. The node's
 * 'states' must hold a struct resp_node for it.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_SESSION_H
#define DATAPLANE_RESP_RESP_SESSION_H

#include "dataplane/front/front_dialect.h"

extern const struct front_dialect resp_dialect;
/* This variant sends its clients to the owners of their keys: see resp_redirect.h. */
extern const struct front_dialect resp_cluster_dialect;

/* Returns the most bytes that Redis' protocol needs on 'front_count' threads, beside their
 * connections. It uses no state.
 */
uint64_t resp_bytes_max(uint64_t front_count, uint64_t value_size_max);

#endif
