/* SPDX-License-Identifier: BSD-3-Clause */
/* The table of limits and docs/reference/limits.md name only counters and options that exist, and agree with each other. */
#include "controlplane/cluster/cluster_counters.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/health/limit_table.h"

#include <stdio.h>
#include <string.h>

#include "controlplane/admin/http/admin_http.h"
#include "controlplane/config/options.h"
#include "controlplane/membership/node_health.h"
#include "controlplane/util/log_writer.h"
#include "dataplane/core/core_counters.h"
#include "dataplane/memcached/memcached_counters.h"
#include "dataplane/resp/resp_node.h"
#include "tests/unit/unit.h"

#define PAGE_SIZE_MAX 32768u
#define COUNTER_COLUMN 4u
#define CHECK_COLUMN 5u

/* The port counts missed frames itself; node_watch.c and the metrics give that number these names. */
static bool is_counter(const char *name)
{
	const struct counter_table *const tables[] = {
		&core_counter_table, &cluster_counter_table,    &memcached_counter_table,
		&log_counter_table,  &admin_http_counter_table, &resp_counter_table
	};

	for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
		for (uint32_t row = 0; row < tables[i]->row_count; row++) {
			if (strcmp(tables[i]->rows[row].name, name) == 0)
				return true;
		}
	}
	return strcmp(name, "port_missed") == 0 || strcmp(name, "godwit_port_missed_total") == 0;
}

static void each_row_has_its_counter_its_option_and_a_bit_of_its_own(void)
{
	uint32_t troubles = 0;

	for (const struct limit_row *row = limit_rows; row < limit_rows + limit_row_count; row++) {
		CU_ASSERT_TRUE(is_counter(row->counter));
		CU_ASSERT_TRUE(!row->option || options_has_key(row->option));
		CU_ASSERT_EQUAL(troubles & row->trouble, 0);
		CU_ASSERT_EQUAL(row->trouble == 0, row->check_looks == 0);
		CU_ASSERT_EQUAL(row->over == NULL, row->log_looks == 0);
		troubles |= row->trouble;
	}
}

/* Checks the names between backticks. Returns the bits of the limits whose counters they are. */
static uint32_t check_cell(char *cell, bool has_counters)
{
	uint32_t troubles = 0;

	while (strsep(&cell, "`") && cell) {
		const char *name = strsep(&cell, "`");
		bool exists = has_counters ? is_counter(name)
					   : !strchr(name, '.') || options_has_key(name);

		if (!exists)
			fprintf(stderr, "docs/reference/limits.md names %s, which does not exist\n",
				name);
		CU_ASSERT_TRUE(exists);
		for (uint32_t i = 0; i < limit_row_count && has_counters; i++) {
			if (strstr(name, limit_rows[i].counter))
				troubles |= limit_rows[i].trouble;
		}
	}
	return troubles;
}

static uint32_t check_line(char *line)
{
	uint32_t troubles = 0;
	char *cell;

	for (uint32_t column = 0; (cell = strsep(&line, "|")); column++) {
		if (column == CHECK_COLUMN)
			CU_ASSERT_EQUAL(strstr(cell, "`limit_reached`") != NULL,
					troubles >= NODE_TROUBLE_LIMIT_FIRST);
		troubles |= check_cell(cell, column == COUNTER_COLUMN);
	}
	return troubles;
}

static void the_page_has_each_limit_and_names_only_what_exists(void)
{
	static char page[PAGE_SIZE_MAX];
	FILE *file = fopen("docs/reference/limits.md", "r");
	uint32_t troubles = 0;
	char *rest = page, *line;

	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	CU_ASSERT(fread(page, 1, sizeof(page) - 1, file) < sizeof(page) - 1);
	fclose(file);
	while ((line = strsep(&rest, "\n"))) {
		if (line[0] == '|')
			troubles |= check_line(line + 1);
	}
	for (uint32_t i = 0; i < limit_row_count; i++)
		CU_ASSERT_EQUAL(troubles & limit_rows[i].trouble, limit_rows[i].trouble);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(each_row_has_its_counter_its_option_and_a_bit_of_its_own),
		UNIT_TEST(the_page_has_each_limit_and_names_only_what_exists),
		{ NULL, NULL },
	};

	return unit_run("limit_table", tests);
}
