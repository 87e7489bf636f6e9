/* SPDX-License-Identifier: BSD-3-Clause */
/* How long replication can do without a turn: for a worker that wants to sleep. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_REST_H
#define DATAPLANE_REPLICATION_REPLICATION_REST_H

#include <stdint.h>

#include "dataplane/core/core_state.h"

/* Thread safety: the worker's. All accept one without replication. */

/* By the core's clock, unless a packet or a command comes; UINT64_MAX: never. */
uint64_t replication_rest_due_ms(const struct core *core);

/* Another number whenever replication_core_housekeeping() may have new work. */
uint64_t replication_rest_mark(const struct core *core);

#endif
