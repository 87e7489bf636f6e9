/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers plain reads of all three protocols straight from this node's items, without the proxy. It
 * never waits.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_DIRECT_H
#define DATAPLANE_MEMCACHED_MEMCACHED_DIRECT_H

#include "dataplane/memcached/memcached_state.h"

/* Answers the plain reads at the start of the input from this node's items. Returns the bytes
 * consumed.
 */
size_t memcached_direct_read(struct front_session *front, const uint8_t *bytes, size_t size,
			     struct front_output *output);

#endif
