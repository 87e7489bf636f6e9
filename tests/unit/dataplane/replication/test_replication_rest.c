/* SPDX-License-Identifier: BSD-3-Clause */
/* An owner sleeps while a reply waits for its backup, and wakes in time to repeat the COPY. */
#include "dataplane/replication/replication_rest.h"

#include "tests/unit/dataplane/replication/backed_pair.h"

static void an_owner_wakes_only_to_repeat_an_unanswered_copy(void)
{
	const struct core *core;
	uint64_t began_ms;

	begin();
	core = cluster.nodes[OWNER].cores[0];
	withholds = true;
	CU_ASSERT_FALSE(ask(unit_operation(WIRE_SET, KEY, "2")));
	began_ms = core->now_ms;
	for (uint32_t i = 0; i < 3; i++) {
		uint64_t sent = core_counter_read(&core->counters, COUNT_COPIES_SENT);

		unit_cluster_advance(&cluster,
				     (uint32_t)(replication_rest_due_ms(core) - core->now_ms));
		unit_node_turn(&cluster.nodes[OWNER]);
		unit_cluster_pump(&cluster);
		CU_ASSERT_EQUAL(core_counter_read(&core->counters, COUNT_COPIES_SENT), sent + 1);
	}
	CU_ASSERT_TRUE(core->now_ms < began_ms + 50);
	withholds = false;
	pass(100);
	CU_ASSERT_TRUE(take());
	unit_cluster_destroy(&cluster);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_owner_wakes_only_to_repeat_an_unanswered_copy),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("replication_rest", tests);
}
