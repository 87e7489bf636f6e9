/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares the set with an array. test_item_pool.c has several threads take from one. */
#include "storage/memory/slab_set.h"

#include <sys/param.h>

#include "tests/unit/unit.h"

#define END 13000u

static bool model[END];

static uint32_t model_find(uint32_t first, uint32_t end, bool is_highest)
{
	for (uint32_t i = 0; i < end - first; i++) {
		const uint32_t number = is_highest ? end - 1 - i : first + i;

		if (model[number])
			return number;
	}
	return SLAB_SET_NONE;
}

/* The set is nearly empty most of the time, so that searches cross empty words and groups. */
static void random_changes_and_searches_match_an_array(void)
{
	uint64_t random = 1;
	struct slab_set set;

	CU_ASSERT_FATAL(slab_set_init(&set, END));
	for (uint32_t step = 0; step < 20000; step++) {
		const uint32_t a = (uint32_t)(unit_random(&random) % END);
		const uint32_t b = (uint32_t)(unit_random(&random) % (END + 1));
		const uint32_t first = MIN(a, b), end = MAX(a, b);
		const uint32_t added_end = MIN(a + (step % 1000 ? step % 3 == 0 : 200), END);
		const uint32_t lowest = model_find(first, end, false);

		CU_ASSERT_EQUAL_FATAL(slab_set_highest(&set, first, end),
				      model_find(first, end, true));
		CU_ASSERT_EQUAL_FATAL(slab_set_take_lowest(&set, first, end), lowest);
		if (lowest != SLAB_SET_NONE)
			model[lowest] = false;
		CU_ASSERT_EQUAL_FATAL(slab_set_has(&set, a), model[a]);
		CU_ASSERT_EQUAL_FATAL(slab_set_remove(&set, a), model[a]);
		model[a] = false;
		slab_set_add(&set, a, added_end);
		slab_set_add(&set, a, added_end);
		for (uint32_t i = a; i < added_end; i++)
			model[i] = true;
	}
	while (slab_set_take_lowest(&set, 0, END) != SLAB_SET_NONE)
		;
	CU_ASSERT_EQUAL(set.counts[0] | set.counts[1] | set.counts[2] | set.counts[3], 0);
	slab_set_fini(&set);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(random_changes_and_searches_match_an_array),
		{ NULL, NULL },
	};

	return unit_run("slab_set", tests);
}
