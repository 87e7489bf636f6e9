/* SPDX-License-Identifier: BSD-3-Clause */
/* How far ahead, and in which pages. */
#include "storage/memory/resident_range.h"

#include <sys/param.h>

#define STEP_SIZE_MAX ((size_t)4 << 20)

/* The lead is a share of what is used. A small page is made in microseconds, so little will do there. */
#define SMALL_LEAD_MIN ((size_t)64 << 10)
#define SMALL_LEAD_SHARE 8u
#define HUGE_LEAD_SHARE 512u
/* In huge pages the lead also lasts for so many calls at the pace since the last one. */
#define HUGE_LEAD_CALLS 4u
#define HUGE_LEAD_DIVISOR_MAX 4u
#define HUGE_LEAD_FACTOR_MAX 8u

static void use_huge_pages(const struct resident_range *range)
{
	size_t first = range->resident < range->small_size ? range->small_size : 0;

	if (range->small_size < range->size)
		mapping_use_huge_pages(range->start + first, range->size - first);
}

static void join_small_pages(const struct resident_range *range)
{
	use_huge_pages(range);
	mapping_join_pages(range->start, range->small_size);
}

void resident_range_init(struct resident_range *range, uint8_t *start, size_t size,
			 size_t small_size, size_t lead)
{
	*range = (struct resident_range){
		.start = start, .size = size, .small_size = small_size, .lead = lead
	};
	use_huge_pages(range);
}

static size_t lead_at(const struct resident_range *range, size_t used)
{
	size_t by_pace = HUGE_LEAD_CALLS * (used - MIN(used, range->used));
	size_t least = MAX(used / HUGE_LEAD_SHARE, range->lead / HUGE_LEAD_DIVISOR_MAX);

	if (used < range->small_size)
		return SMALL_LEAD_MIN + MIN(used / SMALL_LEAD_SHARE, range->lead);
	return MIN(MAX(by_pace, least), HUGE_LEAD_FACTOR_MAX * range->lead);
}

/* Of the page in which the first 'size' bytes end. */
static size_t page_end(const struct resident_range *range, size_t size)
{
	uintptr_t start = (uintptr_t)range->start;
	size_t unit = size <= range->small_size ? SMALL_LEAD_MIN : MAPPING_HUGE_PAGE_SIZE;

	return MIN(mapping_round_up(start + size, unit) - start, range->size);
}

bool resident_range_advance(struct resident_range *range, size_t used)
{
	size_t first = range->resident;
	size_t end = page_end(range, MIN(used + lead_at(range, used), first + STEP_SIZE_MAX));

	range->used = used;
	if (first >= end)
		return false;
	mapping_touch(range->start + first, end - first);
	__atomic_store_n(&range->resident, end, __ATOMIC_RELAXED);
	if (first < range->small_size && end >= range->small_size)
		join_small_pages(range);
	return true;
}

void resident_range_resize(struct resident_range *range, size_t size)
{
	if (size == range->size)
		return;
	if (size < range->size && !range->is_reserved) {
		size_t last =
			size - MIN(size, (uintptr_t)(range->start + size) % MAPPING_HUGE_PAGE_SIZE);

		mapping_use_small_pages(range->start + last, range->size - last);
	}
	range->size = size;
	use_huge_pages(range);
}

void resident_range_forget(struct resident_range *range, size_t size)
{
	__atomic_store_n(&range->resident, MIN(range->resident, size), __ATOMIC_RELAXED);
}
