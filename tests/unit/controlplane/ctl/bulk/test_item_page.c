/* SPDX-License-Identifier: BSD-3-Clause */
/* A page without packed bytes is good only if it asks the caller to wait. */
#include "controlplane/ctl/bulk/item_page.h"
#include "tests/unit/unit.h"

static bool is_read_as_empty(const char *text)
{
	json_t *json = json_loads(text, 0, nullptr);
	struct snapshot_record record;
	struct key_entry entry;
	struct item_page page;
	const bool is_empty = item_page_open(&page, json) &&
			      !item_page_next_record(&page, &record) &&
			      !item_page_next_key(&page, &entry) && item_page_is_over(&page);

	item_page_close(&page);
	json_decref(json);
	return is_empty;
}

static void the_page_of_an_unserved_partition_is_empty(void)
{
	CU_ASSERT_TRUE(is_read_as_empty("{\"keys\": [], \"retry_after_ms\": 100}"));
	CU_ASSERT_FALSE(is_read_as_empty("{\"keys\": []}"));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_page_of_an_unserved_partition_is_empty),
		{},
	};

	return unit_run("item_page", tests);
}
