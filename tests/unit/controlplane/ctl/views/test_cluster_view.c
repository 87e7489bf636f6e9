/* SPDX-License-Identifier: BSD-3-Clause */
/* The views of a cluster keep the longest names whole. */
#include "controlplane/ctl/views/cluster_view.h"

#include <stdlib.h>
#include <string.h>

#include "tests/unit/unit.h"

#define NAME "n23456789012345678901234567890123456789012345678901234567890123"

static void long_names_of_voters_and_replicas_are_not_cut(void)
{
	json_t *reply =
		json_pack("{s{s[sssss]} si s[{s[ss]}]}", "table", "voters", NAME, NAME, NAME, NAME,
			  NAME, "copies", 3, "partitions", "backups", NAME, NAME);
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	cluster_view_status(reply, out);
	CU_ASSERT_EQUAL(cluster_view_partitions(reply, out), 0);
	fclose(out);
	CU_ASSERT_PTR_NOT_NULL(strstr(text, NAME ", " NAME ", " NAME ", " NAME ", " NAME "; "));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, " " NAME "," NAME " "));
	free(text);
	json_decref(reply);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(long_names_of_voters_and_replicas_are_not_cut),
		{ NULL, NULL },
	};

	return unit_run("ctl_cluster_view", tests);
}
