/* SPDX-License-Identifier: BSD-3-Clause */
/* Computes each point of a timeline from the growth of the run's latency histogram. */
#include "dataplane/loadgen/load_timeline.h"

#include <stdlib.h>
#include <sys/param.h>

struct timeline *timeline_create(uint32_t capacity)
{
	struct timeline *timeline =
		calloc(1, sizeof(*timeline) + capacity * sizeof(timeline->points[0]));

	if (timeline)
		timeline->capacity = capacity;
	return timeline;
}

void timeline_add(struct timeline *timeline, const struct histogram *all, uint64_t errors,
		  double now_seconds)
{
	struct histogram *interval = &timeline->interval;
	uint64_t failed;

	if (timeline->count == timeline->capacity)
		return;
	*interval = *all;
	histogram_take_interval(interval, &timeline->seen);
	/* A running worker counts an error before its latency, which the next interval then has. */
	failed = MIN(errors - timeline->errors, histogram_count(interval));
	timeline->errors += failed;
	timeline->points[timeline->count++] = (struct timeline_point){
		.from_seconds = timeline->seconds,
		.seconds = now_seconds - timeline->seconds,
		.ops = histogram_count(interval) - failed,
		.p50_ns = histogram_percentile(interval, 50.0),
		.p99_ns = histogram_percentile(interval, 99.0),
		.max_ns = interval->max,
	};
	timeline->seconds = now_seconds;
}
