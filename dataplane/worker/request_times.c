/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the buckets of request times, merges histograms, and estimates percentiles. */
#include "dataplane/worker/request_times.h"

#include <assert.h>

#include "dataplane/core/core_counters.h"

#define DECADE(ns)                                                                                 \
	UINT64_C(ns), UINT64_C(ns) * 12 / 10, UINT64_C(ns) * 15 / 10, UINT64_C(ns) * 2,            \
		UINT64_C(ns) * 25 / 10, UINT64_C(ns) * 3, UINT64_C(ns) * 4, UINT64_C(ns) * 5,      \
		UINT64_C(ns) * 6, UINT64_C(ns) * 8

const uint64_t request_time_limits_ns[] = {
	DECADE(100),     DECADE(1000),     DECADE(10000),     DECADE(100000),
	DECADE(1000000), DECADE(10000000), DECADE(100000000), DECADE(1000000000),
};

/* Counts the limits below 'ns' by a binary search, without branches that could be mispredicted. */
uint32_t request_time_bucket(uint64_t ns)
{
	const uint64_t *limits = request_time_limits_ns;
	uint32_t first = 0;

	for (uint32_t left = REQUEST_TIME_LIMITS; left > 1;) {
		uint32_t half = left / 2;

		first += ns > limits[first + half - 1] ? half : 0;
		left -= half;
	}
	return first + (ns > limits[first]);
}

void request_histogram_merge(struct request_histogram *into, const struct request_histogram *from)
{
	into->sum_ns += counter_read(&from->sum_ns);
	for (uint32_t i = 0; i < REQUEST_TIME_BUCKETS; i++)
		into->buckets[i] += counter_read(&from->buckets[i]);
}

void request_histogram_subtract(struct request_histogram *histogram,
				const struct request_histogram *earlier)
{
	histogram->sum_ns -= earlier->sum_ns;
	for (uint32_t i = 0; i < REQUEST_TIME_BUCKETS; i++)
		histogram->buckets[i] -= earlier->buckets[i];
}

uint64_t request_histogram_count(const struct request_histogram *histogram)
{
	uint64_t count = 0;

	for (uint32_t i = 0; i < REQUEST_TIME_BUCKETS; i++)
		count += histogram->buckets[i];
	return count;
}

/* Returns the nanoseconds below which 'share' (0..1) of a bucket's requests stay, if spread evenly.
 */
static uint64_t between_limits(uint32_t bucket, double share)
{
	uint64_t low = bucket ? request_time_limits_ns[bucket - 1] : 0;

	if (bucket == REQUEST_TIME_LIMITS)
		return low;
	return low + (uint64_t)((double)(request_time_limits_ns[bucket] - low) * share);
}

uint64_t request_histogram_percentile_ns(const struct request_histogram *histogram, double percent)
{
	double wanted = percent / 100.0 * (double)request_histogram_count(histogram);
	uint32_t last = 0;
	double seen = 0;

	assert(percent >= 0 && percent <= 100);
	for (uint32_t i = 0; i < REQUEST_TIME_BUCKETS; i++) {
		double count = (double)histogram->buckets[i];

		if (count == 0)
			continue;
		if (seen + count >= wanted)
			return between_limits(i, (wanted - seen) / count);
		seen += count;
		last = i;
	}
	return seen > 0 ? between_limits(last, 1) : 0;
}

const char *request_time_name(uint32_t time)
{
	static const char *const waits[] = { "parked", "pause", "slice" };

	if (time >= REQUEST_TIME_OPERATIONS)
		return waits[time - REQUEST_TIME_OPERATIONS];
	return core_counter_table.rows[COUNT_OP_GET + time].name + sizeof("op_") - 1;
}

void request_times_merge(struct request_times *into, const struct request_times *from)
{
	for (uint32_t i = 0; i < REQUEST_TIME_COUNT; i++)
		request_histogram_merge(&into->of[i], &from->of[i]);
}

void request_times_subtract(struct request_times *times, const struct request_times *earlier)
{
	for (uint32_t i = 0; i < REQUEST_TIME_COUNT; i++)
		request_histogram_subtract(&times->of[i], &earlier->of[i]);
}

void request_times_sum(const struct request_times *times, struct request_histogram *sum)
{
	*sum = (struct request_histogram){ 0 };
	for (uint32_t i = 0; i < REQUEST_TIME_OPERATIONS; i++)
		request_histogram_merge(sum, &times->of[i]);
}
