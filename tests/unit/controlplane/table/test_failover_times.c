/* SPDX-License-Identifier: BSD-3-Clause */
/* No setting, and no age of a table, makes a wait shorter than the lease that it waits for. */
#include "controlplane/table/failover_times.h"

#include <stdlib.h>

#include "tests/unit/unit.h"

static void the_default_outwaits_every_setting(void)
{
	CU_ASSERT(failover_times(0).stream_lease_ms == 1500 && failover_times(0).claim_ms == 3250);
	CU_ASSERT_EQUAL(failover_lease_wait_ms(0, 5000), 11000);
	for (uint32_t ms = FAILOVER_MS_MIN; ms <= FAILOVER_MS_MAX; ms++) {
		CU_ASSERT(failover_times(ms).claim_ms <= failover_times(0).claim_ms);
		CU_ASSERT(failover_lease_wait_ms(ms, 5000) <= failover_lease_wait_ms(0, 5000));
	}
}

static void the_row_of_an_earlier_instance_shortens_no_wait(void)
{
	struct cluster_table *table = cluster_table_create(1);

	CU_ASSERT_PTR_NOT_NULL_FATAL(table);
	table->members[table->member_end++] =
		(struct table_member){ .instance = { 1, 1 }, .failover_ms = FAILOVER_MS_MIN };
	CU_ASSERT_EQUAL(failover_times_of(table, &(struct node_instance){ 1, 1 }).claim_ms, 700);
	CU_ASSERT_EQUAL(failover_times_of(table, &(struct node_instance){ 1, 2 }).claim_ms, 3250);
	CU_ASSERT_EQUAL(failover_times_of(table, &(struct node_instance){ 2, 1 }).claim_ms, 3250);
	free(table);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_default_outwaits_every_setting),
		UNIT_TEST(the_row_of_an_earlier_instance_shortens_no_wait),
		{ 0 },
	};

	return unit_run("failover_times", tests);
}
