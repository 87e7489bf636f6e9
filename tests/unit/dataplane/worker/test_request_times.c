/* SPDX-License-Identifier: BSD-3-Clause */
/* Buckets, and what is read from histograms. */
#include "dataplane/worker/request_times.h"

#include <string.h>

#include "tests/unit/unit.h"

static void record(struct request_histogram *histogram, uint64_t ns, uint64_t count)
{
	request_histogram_record(histogram, request_time_bucket(ns), ns, count);
}

static void a_limit_belongs_to_the_bucket_below_it(void)
{
	CU_ASSERT_EQUAL(request_time_bucket(0), 0);
	for (uint32_t i = 0; i < REQUEST_TIME_LIMITS; i++) {
		CU_ASSERT_EQUAL(request_time_bucket(request_time_limits_ns[i]), i);
		CU_ASSERT_EQUAL(request_time_bucket(request_time_limits_ns[i] + 1), i + 1);
	}
	CU_ASSERT_EQUAL(request_time_bucket(UINT64_MAX), REQUEST_TIME_BUCKETS - 1);
}

static void limits_are_round_numbers(void)
{
	static const uint64_t some[] = { 100, 1000, 2500, 5000, 1000000, 2500000, 5000000000 };

	for (uint32_t i = 1; i < REQUEST_TIME_LIMITS; i++)
		CU_ASSERT_TRUE(request_time_limits_ns[i] > request_time_limits_ns[i - 1]);
	for (uint32_t i = 0; i < sizeof(some) / sizeof(some[0]); i++)
		CU_ASSERT_EQUAL(request_time_limits_ns[request_time_bucket(some[i])], some[i]);
}

static void a_percentile_lies_in_its_bucket(void)
{
	struct request_histogram histogram = { 0 };

	CU_ASSERT_EQUAL(request_histogram_percentile_ns(&histogram, 50), 0);
	record(&histogram, 1100, 98);
	record(&histogram, 4500000, 2);
	CU_ASSERT_EQUAL(request_histogram_count(&histogram), 100);
	CU_ASSERT_EQUAL(histogram.sum_ns, 98 * 1100 + 2 * 4500000);
	CU_ASSERT_EQUAL(request_histogram_percentile_ns(&histogram, 49), 1100);
	CU_ASSERT_EQUAL(request_histogram_percentile_ns(&histogram, 98), 1200);
	CU_ASSERT_EQUAL(request_histogram_percentile_ns(&histogram, 99), 4500000);
	CU_ASSERT_EQUAL(request_histogram_percentile_ns(&histogram, 100), 5000000);
}

static void what_no_limit_holds_counts_as_the_last_one(void)
{
	struct request_histogram histogram = { 0 };

	record(&histogram, UINT64_C(60000000000), 1);
	CU_ASSERT_EQUAL(request_histogram_percentile_ns(&histogram, 50), 8000000000);
}

static void histograms_add_up_and_subtract(void)
{
	static struct request_times a, b, sums;
	struct request_histogram all;

	record(&a.of[request_time_of(WIRE_GET)], 700, 5);
	record(&a.of[request_time_of(WIRE_SET)], 900, 1);
	record(&a.of[REQUEST_TIME_PAUSE], 9000000, 1);
	record(&b.of[request_time_of(WIRE_GET)], 700, 2);
	request_times_merge(&sums, &a);
	request_times_merge(&sums, &b);
	CU_ASSERT_EQUAL(request_histogram_count(&sums.of[request_time_of(WIRE_GET)]), 7);
	request_times_sum(&sums, &all);
	CU_ASSERT_EQUAL(request_histogram_count(&all), 8);
	CU_ASSERT_EQUAL(all.sum_ns, 7 * 700 + 900);
	request_times_subtract(&sums, &a);
	CU_ASSERT_EQUAL(memcmp(&sums, &b, sizeof(b)), 0);
}

static void each_has_the_name_of_its_counter(void)
{
	CU_ASSERT_STRING_EQUAL(request_time_name(request_time_of(WIRE_GET)), "get");
	CU_ASSERT_STRING_EQUAL(request_time_name(request_time_of(WIRE_PREPEND)), "prepend");
	CU_ASSERT_STRING_EQUAL(request_time_name(REQUEST_TIME_PARKED), "parked");
	CU_ASSERT_STRING_EQUAL(request_time_name(REQUEST_TIME_PAUSE), "pause");
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_limit_belongs_to_the_bucket_below_it),
		UNIT_TEST(limits_are_round_numbers),
		UNIT_TEST(a_percentile_lies_in_its_bucket),
		UNIT_TEST(what_no_limit_holds_counts_as_the_last_one),
		UNIT_TEST(histograms_add_up_and_subtract),
		UNIT_TEST(each_has_the_name_of_its_counter),
		{ 0 },
	};

	return unit_run("request_times", tests);
}
