/* SPDX-License-Identifier: BSD-3-Clause */
/* One client of memcached's protocol, text or binary: its bytes become operations, their answers its replies, in order. Without sockets and clocks. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_SESSION_H
#define DATAPLANE_MEMCACHED_MEMCACHED_SESSION_H

#include "dataplane/memcached/memcached_state.h"

extern const struct front_dialect memcached_dialect;

#endif
