/* SPDX-License-Identifier: BSD-3-Clause */
/* Memory that a worker uses from its start on, and that the housekeeper makes resident just ahead of it. */
#ifndef STORAGE_RESIDENT_RANGE_H
#define STORAGE_RESIDENT_RANGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/base/mapping.h"

/* A worker that writes to a new page waits while the kernel clears it: milliseconds, when a hypervisor has to find a huge one. But what
 * is resident ahead is memory that holds nothing. So the lead grows with what is used and with how fast that grows, and the first pages may be small ones.
 *
 * Thread safety: one thread, the housekeeper; any may call resident_range_bytes().
 */
struct resident_range {
	uint8_t *start;
	size_t size;
	size_t small_size; /* the first so many bytes are in small pages until all are resident */
	size_t lead;       /* bytes ahead in huge pages: from a quarter to 8 times this */
	size_t used;       /* at the last advance */
	size_t resident;   /* the first so many bytes are; naturally atomic */
	bool is_reserved;  /* it lies in reserved huge pages; its owner sets this */
};

/* 'small_size' and 'lead': see above. The range is part of a mapping. Nothing is made resident yet. */
void resident_range_init(struct resident_range *range, uint8_t *start, size_t size,
			 size_t small_size, size_t lead);

/* The first 'used' bytes are in use: makes what follows resident, a few MiB per call. Returns whether it did anything. */
bool resident_range_advance(struct resident_range *range, size_t used);

/* Moves the end of the range within what it once had. Beyond it, nothing is made resident and the
 * kernel makes no new huge page, so the caller may discard pages there.
 */
void resident_range_resize(struct resident_range *range, size_t size);

/* Notes that the caller has discarded all but the first 'size' bytes. */
void resident_range_forget(struct resident_range *range, size_t size);

static inline size_t resident_range_bytes(const struct resident_range *range)
{
	return __atomic_load_n(&range->resident, __ATOMIC_RELAXED);
}

#endif
