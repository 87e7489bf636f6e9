/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers GET and MGET straight from this node's items, without the proxy. It never waits.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_DIRECT_H
#define DATAPLANE_RESP_RESP_DIRECT_H

#include "dataplane/resp/resp_state.h"

/* Answers the GETs and MGETs at the start of the input from this node's items. Returns the bytes
 * consumed. This is read_directly() of struct front_dialect.
 */
size_t resp_direct_read(struct front_session *front, const uint8_t *bytes, size_t size,
			struct front_output *output);

#endif
