/* SPDX-License-Identifier: BSD-3-Clause */
/* Executes KEYS; see wire_keys.h. */
#ifndef DATAPLANE_WORKER_REQUEST_KEYS_H
#define DATAPLANE_WORKER_REQUEST_KEYS_H

#include "dataplane/worker/request_execution.h"

void request_keys(const struct execution *e);

#endif
