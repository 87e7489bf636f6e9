/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells the operator of what polling threads only count: the counters of limit_table.h that grow. */
#ifndef CONTROLPLANE_HEALTH_COUNTER_WATCH_H
#define CONTROLPLANE_HEALTH_COUNTER_WATCH_H

#include <stdint.h>

#include "controlplane/health/limit_table.h"
#include "controlplane/config/options.h"
#include "controlplane/util/log.h"

/* A counter that has not grown for so long does so no more. */
#define COUNTER_WATCH_QUIET_MS 30000u

/* One line when a counter of the table begins to grow, one when that is over.
 *
 * Thread safety: control thread only.
 */
struct counter_watch {
	const struct log *log;
	const struct options *options;
	struct counter_episode {
		uint64_t value;    /* at the last look */
		uint64_t before;   /* when it began */
		uint64_t looks;    /* at which it had grown; 0 = there is no episode */
		uint64_t begun_ms; /* the first of them */
		uint64_t grown_ms; /* the last of them */
	} episodes[LIMIT_ROW_COUNT_MAX];
};

void counter_watch_init(struct counter_watch *watch, const struct log *log,
			const struct options *options);

/* Called about once a second for each counter; those that are not in the table are passed over. */
void counter_watch_look(struct counter_watch *watch, const char *counter, uint64_t value);

/* The bits of node_health.troubles for the limits that were reached lately. */
uint32_t counter_watch_troubles(const struct counter_watch *watch);

#endif
