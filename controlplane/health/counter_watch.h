/* SPDX-License-Identifier: BSD-3-Clause */
/* Logs when a counter of limit_table.h grows. The polling threads cannot log, so they only count when they reach a limit. */
#ifndef CONTROLPLANE_HEALTH_COUNTER_WATCH_H
#define CONTROLPLANE_HEALTH_COUNTER_WATCH_H

#include <stdint.h>

#include "controlplane/health/limit_table.h"
#include "controlplane/config/options.h"
#include "controlplane/util/log.h"

/* An episode ends when its counter has not grown for this long. */
#define COUNTER_WATCH_QUIET_MS 30000u

/* The watch logs one line when a counter has begun to grow, and one when it has stopped. The time of growth is called an
 * episode.
 *
 * Thread safety: control thread only.
 */
struct counter_watch {
	const struct log *log;
	const struct options *options;
	struct counter_episode {
		uint64_t value;    /* The counter had this value at the last look. */
		uint64_t before;   /* It had this value before the episode began. */
		uint64_t looks;    /* It has grown at this many looks. 0 means no episode. */
		uint64_t begun_ms; /* The episode's first growth was seen at this time. */
		uint64_t grown_ms; /* Its latest growth was seen at this time. */
	} episodes[LIMIT_ROW_COUNT_MAX];
};

void counter_watch_init(struct counter_watch *watch, const struct log *log,
			const struct options *options);

/* Compares a counter with its previous value. Call this about once a second for each counter. Those that limit_table.h does not
 * list are ignored.
 */
void counter_watch_look(struct counter_watch *watch, const char *counter, uint64_t value);

/* Returns the bits of node_health.troubles for the limits that were reached lately. */
uint32_t counter_watch_troubles(const struct counter_watch *watch);

#endif
