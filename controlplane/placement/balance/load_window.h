/* SPDX-License-Identifier: BSD-3-Clause */
/* The load of each partition during the last seconds, in slices of equal length. */
#ifndef CONTROLPLANE_PLACEMENT_BALANCE_LOAD_WINDOW_H
#define CONTROLPLANE_PLACEMENT_BALANCE_LOAD_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

#define LOAD_SLICE_MAX 20u

/* Thread safety: none. */
struct load_window {
	uint32_t partition_count;
	uint32_t slice_s;
	uint32_t slice_max;
	uint64_t seconds; /* added so far; 0 empties it */
	float sums[];     /* a ring of one more slice than that, for the one that is being filled */
};

/* Of at least 'seconds', which is not 0. NULL without memory. free() ends it. */
struct load_window *load_window_create(uint32_t partition_count, uint32_t seconds);

/* The loads of one more second, by partition. */
void load_window_add(struct load_window *window, const double *loads);

/* Whole slices that it has. */
uint32_t load_window_count(const struct load_window *window);

/* Fills 'loads' with the mean of 'count' slices, from 'first' on; 0 is the newest. */
void load_window_mean(const struct load_window *window, uint32_t first, uint32_t count,
		      double *loads);

#endif
