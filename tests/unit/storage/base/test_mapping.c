/* SPDX-License-Identifier: BSD-3-Clause */
/* What the kernel does with memory that a mapping gives back. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/base/mapping.h"
#include "tests/unit/unit.h"

/* Returns the number behind 'name' at the start of a line, or 0. */
static uint64_t number_in(const char *path, const char *name)
{
	FILE *file = fopen(path, "r");
	uint64_t number = 0;
	char line[256];

	while (file && fgets(line, sizeof(line), file)) {
		if (strncmp(line, name, strlen(name)) == 0)
			number = strtoull(line + strlen(name), NULL, 10);
	}
	if (file)
		fclose(file);
	return number;
}

/* A huge page that is not split stays charged to the control group as a whole. */
static void a_part_of_a_huge_page_is_freed_at_once(void)
{
	const size_t part = 16 * MAPPING_PAGE_SIZE;
	struct mapping mapping;
	uint64_t huge_kb, splits;
	uint8_t *page;

	CU_ASSERT_FATAL(mapping_init(&mapping, 2 * MAPPING_HUGE_PAGE_SIZE) == 0);
	page = mapping.start + (0 - (uintptr_t)mapping.start) % MAPPING_HUGE_PAGE_SIZE;
	mapping_use_huge_pages(page, MAPPING_HUGE_PAGE_SIZE);
	huge_kb = number_in("/proc/self/smaps_rollup", "AnonHugePages:");
	memset(page, 1, MAPPING_HUGE_PAGE_SIZE);
	if (number_in("/proc/self/smaps_rollup", "AnonHugePages:") > huge_kb) {
		splits = number_in("/proc/vmstat", "thp_split_page ");
		mapping_discard(page + part, part);
		CU_ASSERT(number_in("/proc/vmstat", "thp_split_page ") > splits);
		CU_ASSERT(page[part - 1] == 1 && page[part] == 0 && page[2 * part] == 1);
	} else {
		unit_skip("the kernel has given no transparent huge page");
	}
	mapping_fini(&mapping);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_part_of_a_huge_page_is_freed_at_once),
		{ NULL, NULL },
	};

	return unit_run("mapping", tests);
}
