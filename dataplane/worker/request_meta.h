/* SPDX-License-Identifier: BSD-3-Clause */
/* Executes META, which carries memcached's meta commands: see wire_meta.h.
 *
 * Thread safety: only the core's own thread runs this.
 */
#ifndef DATAPLANE_WORKER_REQUEST_META_H
#define DATAPLANE_WORKER_REQUEST_META_H

#include "dataplane/wire/wire_format.h"

struct execution;
typedef void request_handler(const struct execution *e);

/* Executes and answers a META, which wraps another operation with memcached's meta flags.
 * 'handlers' execute the writes that a META may hold, by opcode; NULL for all others.
 */
void request_meta(const struct execution *e, request_handler *const handlers[WIRE_OPCODE_COUNT]);

#endif
