/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements memcached's protocols as a dialect of the front. The first byte of a connection
 * chooses between text and binary.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_SESSION_H
#define DATAPLANE_MEMCACHED_MEMCACHED_SESSION_H

#include "dataplane/memcached/memcached_state.h"

extern const struct front_dialect memcached_dialect;

#endif
