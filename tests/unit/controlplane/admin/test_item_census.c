/* SPDX-License-Identifier: BSD-3-Clause */
/* Each key counts once, whoever has copies of it and whoever is silent. */
#include "controlplane/admin/item_census.h"

#include "tests/unit/unit.h"

#define A "{\"name\": \"a\", \"partition_items\": [10, 19, 0]}"
#define B "{\"name\": \"b\", \"partition_items\": [9, 20, 5]}"
#define SILENT_A "{\"name\": \"a\", \"error\": \"no answer\"}"

static void expect(const char *nodes_text, const char *map_text, int items, int uncounted,
		   int lacking)
{
	json_t *nodes = json_loads(nodes_text, 0, NULL), *map = json_loads(map_text, 0, NULL);
	json_t *census = item_census(nodes, map);
	json_t *expected = json_pack("{si si si}", "items", items, "partitions_uncounted",
				     uncounted, "partitions_lacking_copies", lacking);

	CU_ASSERT_TRUE(json_equal(census, expected));
	json_decref(expected);
	json_decref(census);
	json_decref(map);
	json_decref(nodes);
}

#define ENTRY(owner, state, backups)                                                               \
	"{\"owner\": \"" owner "\", \"state\": \"" state "\", \"backups\": [" backups "]}"
#define MAP(copies, entries) "{\"copies\": " #copies ", \"partitions\": [" entries "]}"

static void the_owner_counts_and_else_a_backup(void)
{
	const char *map = MAP(2, ENTRY("a", "owned", "\"b\"") "," ENTRY("b", "owned", "\"a\""));

	expect("[" A "," B "]", map, 30, 0, 0);
	expect("[" SILENT_A "," B "]", map, 29, 0, 0);
	expect("[" SILENT_A "]", map, 0, 2, 0);
}

static void a_copy_that_is_not_in_step_does_not_count(void)
{
	expect("[" B "]", MAP(2, ENTRY("a", "lost", "") "," ENTRY("b", "owned", "")), 20, 1, 2);
	expect("[" B "]", MAP(1, ENTRY("a", "lost", "") "," ENTRY("b", "owned", "")), 20, 1, 1);
}

static void a_partition_that_has_just_moved_is_found(void)
{
	expect("[" A "," B "]",
	       MAP(1,
		   ENTRY("a", "owned", "") "," ENTRY("b", "owned", "") "," ENTRY("a", "owned", "")),
	       35, 0, 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_owner_counts_and_else_a_backup),
		UNIT_TEST(a_copy_that_is_not_in_step_does_not_count),
		UNIT_TEST(a_partition_that_has_just_moved_is_found),
		{ NULL, NULL },
	};

	return unit_run("item_census", tests);
}
