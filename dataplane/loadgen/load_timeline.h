/* SPDX-License-Identifier: BSD-3-Clause */
/* Throughput and latency over time: one point for each interval of a run. */
#ifndef DATAPLANE_LOADGEN_LOAD_TIMELINE_H
#define DATAPLANE_LOADGEN_LOAD_TIMELINE_H

#include <stdint.h>

#include "dataplane/loadgen/histogram.h"

struct timeline_point {
	double from_seconds; /* since the start of the measured time */
	double seconds;      /* that the interval took */
	uint64_t ops;        /* answered in it */
	uint64_t p50_ns;     /* of these; 0 when there is none, likewise the next two */
	uint64_t p99_ns;
	uint64_t max_ns;
};

/* Thread safety: one thread. */
struct timeline {
	struct histogram seen; /* what the points so far have counted */
	struct histogram interval;
	double seconds; /* that they cover */
	uint32_t count;
	uint32_t capacity;
	struct timeline_point points[];
};

/* Room for 'capacity' points; NULL when there is no memory. Free with free(). */
struct timeline *timeline_create(uint32_t capacity);

/* Adds what came since the last point. 'all' has the latencies of the whole run, 'now_seconds' after the start of the measured time. Does
 * nothing when there is no room.
 */
void timeline_add(struct timeline *timeline, const struct histogram *all, double now_seconds);

#endif
