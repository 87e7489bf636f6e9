/* SPDX-License-Identifier: BSD-3-Clause */
/* How long requests take: histograms by operation, of one worker or of several together. */
#ifndef DATAPLANE_WORKER_REQUEST_TIMES_H
#define DATAPLANE_WORKER_REQUEST_TIMES_H

#include <stdint.h>

#include "dataplane/wire/wire_format.h"
#include "storage/base/counter.h"

/* A histogram of request times has this many upper limits of buckets, from 100 ns to 8 s. Each
 * decade has 1, 1.2, 1.5, 2, 2.5, 3, 4, 5, 6 and 8. A limit belongs to its bucket. One more bucket
 * takes all longer times.
 */
#define REQUEST_TIME_LIMITS 80u
#define REQUEST_TIME_BUCKETS (REQUEST_TIME_LIMITS + 1u)

/* These are the upper limits of all buckets but the last, in ascending order. */
extern const uint64_t request_time_limits_ns[REQUEST_TIME_LIMITS];

/* Returns the index of the histogram's bucket for a duration of 'ns'. */
uint32_t request_time_bucket(uint64_t ns);

/* Counts requests by their duration. All zero is an empty histogram.
 *
 * Thread safety: one thread records. Any other one may merge from it meanwhile, and finds each
 * number as it was before or after.
 */
struct request_histogram {
	uint64_t sum_ns;
	uint64_t buckets[REQUEST_TIME_BUCKETS];
};

/* Adds 'count' requests that took 'ns' each; 'bucket' is that of 'ns'. */
static inline void request_histogram_record(struct request_histogram *histogram, uint32_t bucket,
					    uint64_t ns, uint64_t count)
{
	counter_add(&histogram->buckets[bucket], count);
	counter_add(&histogram->sum_ns, ns * count);
}

/* Adds the counts of 'from' to 'into'. Another thread may be writing 'from'. */
void request_histogram_merge(struct request_histogram *into, const struct request_histogram *from);

/* Leaves what was recorded since 'earlier', an older copy of the same histogram. */
void request_histogram_subtract(struct request_histogram *histogram,
				const struct request_histogram *earlier);

uint64_t request_histogram_count(const struct request_histogram *histogram);

/* The time that 'percent' (0..100) of the requests did not exceed, estimated between the limits of
 * its bucket as Prometheus' histogram_quantile() does; 0 when there were none.
 */
uint64_t request_histogram_percentile_ns(const struct request_histogram *histogram, double percent);

/* One histogram for each operation, and for what requests wait for. */
enum request_time {
	/* The histograms below this index, one at each opcode - WIRE_GET, time requests from
	 * arrival to reply.
	 */
	REQUEST_TIME_OPERATIONS = WIRE_OPCODE_COUNT - WIRE_GET,
	/* This has the times for which requests waited while their partition changed its owner. */
	REQUEST_TIME_PARKED = REQUEST_TIME_OPERATIONS,
	/* This has the times of over a millisecond in which a worker did not look for requests: it
	 * had no CPU, or was busy.
	 */
	REQUEST_TIME_PAUSE,
	/* This histogram times a worker's slices of work on moves, during which requests wait. */
	REQUEST_TIME_SLICE,
	REQUEST_TIME_COUNT
};

struct request_times {
	struct request_histogram of[REQUEST_TIME_COUNT];
};

/* Returns the name of a histogram of enum request_time, such as "get" or "parked". */
const char *request_time_name(uint32_t time);

void request_times_merge(struct request_times *into, const struct request_times *from);
void request_times_subtract(struct request_times *times, const struct request_times *earlier);

/* Adds up the histograms of all operations. */
void request_times_sum(const struct request_times *times, struct request_histogram *sum);

/* Which of the histograms has the times of 'opcode'. */
static inline uint32_t request_time_of(enum wire_opcode opcode)
{
	return (uint32_t)opcode - WIRE_GET;
}

#endif
