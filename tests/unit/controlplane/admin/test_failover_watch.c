/* SPDX-License-Identifier: BSD-3-Clause */
/* Which failovers a node remembers, and whom it names as the one that failed. */
#include "controlplane/admin/failover_watch.h"

#include "tests/unit/controlplane/membership/unit_member.h"
#include "tests/unit/unit.h"

static struct failover_watch watch;
static struct membership *members;
static struct partition_map map;

static void step(const struct membership_event *event)
{
	struct membership_actions actions;

	membership_step(members, 1000, event, &actions);
}

static void give(uint32_t first, uint32_t count, const char *name)
{
	for (uint32_t p = first; p < first + count; p++)
		partition_map_claim(&map, p, partition_map_epoch(&map, p), node_id_of_name(name));
}

/* This node is a. b owns partitions 0 to 31, c the others. */
static void begin(void)
{
	const struct membership_options options = { .seed = 1, .node_count_max = 16 };
	const struct node nodes[] = { unit_member("a"), unit_member("b"), unit_member("c") };

	memset(&watch, 0, sizeof(watch));
	CU_ASSERT_EQUAL_FATAL(membership_create(&members, &options, &nodes[0], 1000), 0);
	for (size_t i = 1; i < 3; i++)
		step(&(struct membership_event){ .kind = MEMBERSHIP_RECORD,
						 .node = &nodes[i],
						 .record = (const uint8_t *)"r",
						 .record_size = 1 });
	partition_map_init(&map, 64);
	partition_map_bootstrap(&map, nodes[1].id);
	give(32, 32, "c");
	failover_watch_look(&watch, 0, members, &map, 2000);
}

static void expect(uint64_t now_ms, const char *text)
{
	json_t *json = failover_watch_json(&watch, now_ms), *expected = json_loads(text, 0, NULL);

	CU_ASSERT_TRUE(json_equal(json, expected));
	json_decref(expected);
	json_decref(json);
}

static void moves_are_no_failovers_and_steps_of_one_are_one(void)
{
	begin();
	give(0, 4, "a");
	failover_watch_look(&watch, 0, members, &map, 4000);
	expect(4000, "[]");
	give(32, 3, "a");
	failover_watch_look(&watch, 3, members, &map, 6000);
	give(35, 2, "a");
	failover_watch_look(&watch, 5, members, &map, 8000);
	failover_watch_look(&watch, 6, members, &map, 10000);
	expect(11000, "[{\"from\": null, \"partitions\": 1, \"ms_ago\": 1000},"
		      " {\"from\": \"c\", \"partitions\": 5, \"ms_ago\": 5000}]");
	membership_destroy(members);
}

static void the_dead_one_is_named_beside_a_larger_move(void)
{
	const struct membership_rumor dead = { .id = node_id_of_name("c"),
					       .generation = 1,
					       .incarnation = 1,
					       .kind = RUMOR_DEAD,
					       .from_count = 1,
					       .from = { node_id_of_name("a") } };

	begin();
	step(&(struct membership_event){ .kind = MEMBERSHIP_RUMOR, .rumor = &dead });
	give(20, 14, "a");
	failover_watch_look(&watch, 2, members, &map, 4000);
	expect(4000, "[{\"from\": \"c\", \"partitions\": 2, \"ms_ago\": 0}]");
	membership_destroy(members);
}

static void in_doubt_nobody_is_named(void)
{
	begin();
	give(0, 2, "c");
	give(0, 2, "a");
	failover_watch_look(&watch, 2, members, &map, 4000);
	give(31, 2, "a");
	failover_watch_look(&watch, 3, members, &map, 6000);
	expect(6000, "[{\"from\": null, \"partitions\": 3, \"ms_ago\": 2000}]");
	membership_destroy(members);
}

static void the_latest_are_kept(void)
{
	json_t *json;

	begin();
	for (uint32_t i = 1; i <= 20; i++) {
		give(i, 1, "a");
		failover_watch_look(&watch, i, members, &map, i * UINT64_C(10000));
	}
	json = failover_watch_json(&watch, 200000);
	CU_ASSERT_EQUAL(json_array_size(json), FAILOVER_WATCH_KEPT);
	for (size_t i = 0; i < json_array_size(json); i++)
		CU_ASSERT_EQUAL(
			json_integer_value(json_object_get(json_array_get(json, i), "ms_ago")),
			(json_int_t)i * 10000);
	json_decref(json);
	membership_destroy(members);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(moves_are_no_failovers_and_steps_of_one_are_one),
		UNIT_TEST(the_dead_one_is_named_beside_a_larger_move),
		UNIT_TEST(in_doubt_nobody_is_named),
		UNIT_TEST(the_latest_are_kept),
		{ NULL, NULL },
	};

	return unit_run("failover_watch", tests);
}
