/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the results of operations until the application collects them. It runs in the thread that
 * uses the handle.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_COLLECT_H
#define DATAPLANE_CLIENT_CLIENT_COLLECT_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/client/client_operation.h"
#include "dataplane/client/client_values.h"

struct client_collector {
	/* The results of these operations have not been collected yet. The oldest comes first. */
	struct client_operation_list finished;
	uint32_t finished_count;
	struct client_values values;
	/* The application may still read values in these blocks, until it collects again. */
	struct client_value *collected;
};

void client_collector_init(struct client_collector *collector);
void client_collector_fini(struct client_collector *collector, struct client_spares *spares);

/* Takes over an operation that has ended. It keeps its result in place of its request's bytes, so
 * the outcome of a write never lacks memory.
 */
void client_collector_keep(struct client_collector *collector, struct client_operation *operation,
			   const struct godwit_result *result);

static inline bool client_collector_has_results(const struct client_collector *collector)
{
	return collector->finished_count > 0;
}

#endif
