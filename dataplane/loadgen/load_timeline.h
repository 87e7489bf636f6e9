/* SPDX-License-Identifier: BSD-3-Clause */
/* Records throughput and latency over time: one point for each interval of a run. */
#ifndef DATAPLANE_LOADGEN_LOAD_TIMELINE_H
#define DATAPLANE_LOADGEN_LOAD_TIMELINE_H

#include <stdint.h>

#include "dataplane/loadgen/histogram.h"

struct timeline_point {
	/* The interval began this long after the start of the measured time. */
	double from_seconds;
	/* The interval lasted this long. */
	double seconds;
	/* This many operations were answered without an error in the interval. */
	uint64_t ops;
	/* These three latencies are 0 if no operation was answered. */
	uint64_t p50_ns;
	uint64_t p99_ns;
	uint64_t max_ns;
};

/* This holds a run's throughput and latency for each interval. One thread uses it. */
struct timeline {
	/* This is the run's latency histogram as it was at the end of the last interval. */
	struct histogram seen;
	struct histogram interval;
	/* So many errors were subtracted from the recorded intervals. */
	uint64_t errors;
	/* The intervals that were recorded so far cover this many seconds. */
	double seconds;
	uint32_t count;
	uint32_t capacity;
	struct timeline_point points[] __attribute__((counted_by(capacity)));
};

/* Creates a timeline for 'capacity' points, or returns NULL if there is no memory. The caller
 * releases it with free().
 */
struct timeline *timeline_create(uint32_t capacity);

/* Records the interval since the last call, unless the timeline is full. 'all' has the latencies of
 * the whole run, 'now_seconds' after the start of the measured time, and 'errors' of its operations
 * have failed.
 */
void timeline_add(struct timeline *timeline, const struct histogram *all, uint64_t errors,
		  double now_seconds);

#endif
