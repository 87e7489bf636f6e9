/* SPDX-License-Identifier: BSD-3-Clause */
/* Executes KEYS, which lists one page of a partition's keys: see wire_keys.h.
 *
 * Thread safety: only the core's own thread runs this.
 */
#ifndef DATAPLANE_WORKER_REQUEST_KEYS_H
#define DATAPLANE_WORKER_REQUEST_KEYS_H

#include "dataplane/worker/request_execution.h"

void request_keys(const struct execution *e);

#endif
