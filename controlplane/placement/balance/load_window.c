/* SPDX-License-Identifier: BSD-3-Clause */
/* A ring of sums. */
#include "controlplane/placement/balance/load_window.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

struct load_window *load_window_create(uint32_t partition_count, uint32_t seconds)
{
	uint32_t slice_s = howmany(seconds, LOAD_SLICE_MAX), slice_max = howmany(seconds, slice_s);
	struct load_window *window =
		malloc(sizeof(*window) + (slice_max + 1) * partition_count * sizeof(float));

	if (window)
		*window = (struct load_window){ partition_count, slice_s, slice_max, 0 };
	return window;
}

/* Where the slice begins that is so much older than the one being filled. */
static size_t start_of(const struct load_window *window, uint32_t age)
{
	return (window->seconds / window->slice_s - age) % (window->slice_max + 1) *
	       window->partition_count;
}

void load_window_add(struct load_window *window, const double *loads)
{
	float *sums = &window->sums[start_of(window, 0)];
	bool is_first = window->seconds++ % window->slice_s == 0;

	for (uint32_t p = 0; p < window->partition_count; p++)
		sums[p] = (is_first ? 0 : sums[p]) + (float)loads[p];
}

uint32_t load_window_count(const struct load_window *window)
{
	return (uint32_t)MIN(window->seconds / window->slice_s, window->slice_max);
}

void load_window_mean(const struct load_window *window, uint32_t first, uint32_t count,
		      double *loads)
{
	assert(count > 0 && first + count <= load_window_count(window));
	for (uint32_t i = 0; i < count; i++) {
		const float *sums = &window->sums[start_of(window, 1 + first + i)];

		for (uint32_t p = 0; p < window->partition_count; p++)
			loads[p] = (i == 0 ? 0 : loads[p]) +
				   (double)sums[p] / (count * window->slice_s);
	}
}
