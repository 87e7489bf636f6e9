/* SPDX-License-Identifier: BSD-3-Clause */
/* The median of measured values. */
#ifndef TESTS_BENCH_BENCH_MEDIAN_H
#define TESTS_BENCH_BENCH_MEDIAN_H

#include <stdint.h>
#include <stdlib.h>

/* Of two doubles, for qsort(). */
static inline int bench_compare(const void *a, const void *b)
{
	double x = *(const double *)a;
	double y = *(const double *)b;

	return (x > y) - (x < y);
}

static inline int bench_compare_u32(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a;
	uint32_t y = *(const uint32_t *)b;

	return (x > y) - (x < y);
}

/* Leaves the values sorted. */
static inline double bench_median(double *values, uint32_t count)
{
	qsort(values, count, sizeof(values[0]), bench_compare);
	return values[count / 2];
}

#endif
