/* SPDX-License-Identifier: BSD-3-Clause */
/* A set of numbers of slabs, in which the lowest and the highest are found quickly. */
#ifndef STORAGE_SLAB_SET_H
#define STORAGE_SLAB_SET_H

#include <stdbool.h>
#include <stdint.h>

#define SLAB_SET_NONE UINT32_MAX

/* A range from 'first' to 'end' does not include 'end'.
 *
 * Thread safety: any thread, without a lock. A search may miss a number that is added meanwhile.
 * Whoever removes a number sees all that was written before it was added.
 */
struct slab_set {
	/* Each number has one bit. */
	uint64_t *words;
	/* Each group of 4,096 numbers has at most so many members. Searches skip empty groups. */
	uint32_t *counts;
};

/* Makes an empty set for the numbers below 'end'. Returns false without memory. */
bool slab_set_init(struct slab_set *set, uint32_t end);
/* Accepts a zeroed object, and one whose slab_set_init() has failed. */
void slab_set_fini(struct slab_set *set);

void slab_set_add(struct slab_set *set, uint32_t first, uint32_t end);
bool slab_set_has(const struct slab_set *set, uint32_t number);
/* Returns whether the set had the number. Of several callers, only one gets true. */
bool slab_set_remove(struct slab_set *set, uint32_t number);

/* These return a member within the range, or SLAB_SET_NONE. The last one also removes it. */
uint32_t slab_set_lowest(const struct slab_set *set, uint32_t first, uint32_t end);
uint32_t slab_set_highest(const struct slab_set *set, uint32_t first, uint32_t end);
uint32_t slab_set_take_lowest(struct slab_set *set, uint32_t first, uint32_t end);

#endif
