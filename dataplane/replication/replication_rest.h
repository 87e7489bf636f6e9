/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells a worker how long it may sleep without delaying replication. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_REST_H
#define DATAPLANE_REPLICATION_REPLICATION_REST_H

#include <stdint.h>

#include "dataplane/core/core_state.h"

/* Thread safety: only the worker calls these. They accept a core without replication. */

/* Returns when replication needs a turn even if nothing arrives, by the core's clock, or
 * UINT64_MAX.
 */
uint64_t replication_rest_due_ms(const struct core *core);

/* Returns a number that changes whenever replication_core_housekeeping() may have new work. */
uint64_t replication_rest_mark(const struct core *core);

#endif
