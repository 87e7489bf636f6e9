/* SPDX-License-Identifier: BSD-3-Clause */
/* Which of the three probes says yes in which state of a node. */
#include "controlplane/admin/node_probes.h"
#include "tests/unit/unit.h"

/* Returns "LHR", with a '-' for each of live, healthy and ready that says no. */
static const char *answers(struct probe_facts facts)
{
	static char text[4];

	text[0] = probe_why_not_live(&facts) ? '-' : 'L';
	text[1] = probe_why_not_healthy(&facts) ? '-' : 'H';
	text[2] = probe_why_not_ready(&facts) ? '-' : 'R';
	return text;
}

#define SERVING(...) answers((struct probe_facts){ .is_serving = true, __VA_ARGS__ })

static void a_new_node_is_ready_with_its_share_and_its_copies(void)
{
	CU_ASSERT_STRING_EQUAL(answers((struct probe_facts){ .is_serving = false }), "L--");
	CU_ASSERT_STRING_EQUAL(SERVING(.lacks_most_partitions = true), "L--");
	CU_ASSERT_STRING_EQUAL(SERVING(.lacks_share = true), "LH-");
	CU_ASSERT_STRING_EQUAL(SERVING(.lacking_copies = 1), "LH-");
	CU_ASSERT_STRING_EQUAL(SERVING(.lacking_copies = 1, .is_first_without_room = true), "LHR");
	CU_ASSERT_STRING_EQUAL(SERVING(.lacks_voters = true), "LH-");
	CU_ASSERT_STRING_EQUAL(SERVING(.lacks_room_for_stop = true), "LH-");
	CU_ASSERT_STRING_EQUAL(SERVING(.lacks_save = true), "LH-");
	CU_ASSERT_STRING_EQUAL(SERVING(.was_ready = false), "LHR");
}

static void a_ready_node_stays_so_while_others_are_missing(void)
{
	CU_ASSERT_STRING_EQUAL(SERVING(.was_ready = true, .lacking_copies = 1), "LHR");
	CU_ASSERT_STRING_EQUAL(SERVING(.was_ready = true, .lacks_share = true), "LHR");
	CU_ASSERT_STRING_EQUAL(SERVING(.was_ready = true, .lacks_most_partitions = true), "L-R");
}

static void only_a_long_stall_ends_liveness(void)
{
	const uint64_t long_ms = NODE_PROBES_STALLED_MS;

	CU_ASSERT_STRING_EQUAL(answers((struct probe_facts){ .was_ready = true }), "L--");
	CU_ASSERT_STRING_EQUAL(SERVING(.was_ready = true, .is_leaving = true), "L--");
	CU_ASSERT_STRING_EQUAL(SERVING(.was_ready = true, .stalled_ms = long_ms - 1), "L--");
	CU_ASSERT_STRING_EQUAL(SERVING(.was_ready = true, .stalled_ms = long_ms), "---");
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_new_node_is_ready_with_its_share_and_its_copies),
		UNIT_TEST(a_ready_node_stays_so_while_others_are_missing),
		UNIT_TEST(only_a_long_stall_ends_liveness),
		{ NULL, NULL },
	};

	return unit_run("node_probes", tests);
}
