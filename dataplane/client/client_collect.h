/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the results of operations until the application collects them. It runs in the thread that
 * uses the handle.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_COLLECT_H
#define DATAPLANE_CLIENT_CLIENT_COLLECT_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

struct client_kept;

STAILQ_HEAD(client_kept_list, client_kept);

struct client_collector {
	/* These results have not been collected yet. The oldest comes first. */
	struct client_kept_list finished;
	uint32_t finished_count;
	/* The application may still read the values of these. */
	struct client_kept_list collected;
};

void client_collector_init(struct client_collector *collector);
void client_collector_fini(struct client_collector *collector);

static inline bool client_collector_has_results(const struct client_collector *collector)
{
	return collector->finished_count > 0;
}

#endif
