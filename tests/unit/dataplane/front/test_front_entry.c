/* SPDX-License-Identifier: BSD-3-Clause */
/* The order of a session's commands, and how long they wait for a silent node. */
#include "dataplane/front/front_entry.h"

#include "tests/unit/dataplane/memcached/memcached_story.h"

#define WAIT_MS 250u

/* Node p % 3 owns partition p. */
static struct story *begin_three(void)
{
	struct story *story = begin(3, 1);

	share_partitions(story);
	return story;
}

static void writes_of_different_keys_travel_together(void)
{
	struct story *story = begin_three();
	uint64_t before = story->cluster.delivered;

	for (uint32_t i = 0; i < 3000; i++)
		give_text(story, "set k%u 0 0 1 noreply\r\nx\r\n", i);
	talk(story, "mn\r\n", "MN\r\n");
	CU_ASSERT(story->cluster.delivered - before < 200);
	end(story);
}

static void a_command_that_waits_for_its_key_holds_up_no_other(void)
{
	struct story *story = begin_three();
	const struct core *other = story->cluster.nodes[2].cores[0];
	char key[16], free_key[16];

	key_in(1, key);
	story->cluster.decide = silence_node_1;
	give_text(story, "ms %s 1\r\n5\r\nma %s v\r\nmg %s v\r\nms %s 1\r\nx\r\n", key, key, key,
		  key_in(2, free_key));
	pass_ms(story, 10);
	expect(story, "");
	CU_ASSERT_EQUAL(core_counter_read(&other->counters, COUNT_OP_SET), 1);
	story->cluster.decide = NULL;
	talk(story, "", "HD\r\nVA 1\r\n6\r\nVA 1\r\n6\r\nHD\r\n");
	end(story);
}

static void a_write_does_not_overtake_a_lost_one(void)
{
	struct story *story = begin_three();
	char key[16];

	story->cluster.decide = silence_node_1;
	give_text(story, "ms %s 1\r\n1\r\n", key_in(1, key));
	turn(story);
	story->cluster.decide = NULL;
	give_text(story, "ms %s 1\r\n2\r\n", key);
	talk(story, "", "HD\r\nHD\r\n");
	give_text(story, "mg %s v\r\n", key);
	talk(story, "", "VA 1\r\n2\r\n");
	end(story);
}

static void more_commands_than_may_wait_keep_their_order(void)
{
	struct story *story = begin_three();
	char key[16], expected[4096], *at = expected;

	give_text(story, "ms %s 1 q\r\n0\r\n", key_in(1, key));
	for (uint32_t i = 1; i <= 2 * FRONT_SESSION_WAITING_MAX; i++) {
		give_text(story, "incr %s 1\r\n", key);
		at += sprintf(at, "%u\r\n", i);
	}
	turn(story);
	CU_ASSERT(story->front.waiting_count <= FRONT_SESSION_WAITING_MAX);
	talk(story, "", expected);
	end(story);
}

static void a_cache_waits_once_for_a_silent_owner(void)
{
	struct story *story = begin_three();
	char key[16], sibling[16], healthy[16];

	CU_ASSERT_EQUAL_FATAL(core_client_limit_wait(story->host.client, WAIT_MS), 0);
	story->cluster.nodes[0].route->is_cache = true;
	give_text(story, "ms %s 1\r\nx\r\nms %s 1\r\nx\r\n", key_in(1, key), key_in(2, healthy));
	talk(story, "", "HD\r\nHD\r\n");
	story->cluster.decide = silence_node_1;
	give_text(story, "mg %s\r\nms %s 1\r\ny\r\nmg %s\r\n", key, key, healthy);
	pass_ms(story, WAIT_MS - 1);
	expect(story, "");
	pass_ms(story, 4);
	expect(story, "EN\r\nNS\r\nHD\r\n");

	pass_ms(story, 1000);
	give_text(story, "mg %s\r\nms %s 1\r\ny\r\nmg %s\r\n", key, key_in(4, sibling), healthy);
	pass_ms(story, 2);
	expect(story, "EN\r\nNS\r\nHD\r\n");

	/* No command is needed to find the owner again, and what was refused is never sent. */
	story->cluster.decide = NULL;
	pass_ms(story, WAIT_MS);
	CU_ASSERT_EQUAL(core_client_open(story->host.client), 0);
	give_text(story, "mg %s v\r\nmg %s\r\n", key, sibling);
	talk(story, "", "VA 1\r\nx\r\nEN\r\n");
	end(story);
}

static void a_new_owner_is_asked_at_once(void)
{
	struct story *story = begin_three();
	char key[16];

	CU_ASSERT_EQUAL_FATAL(core_client_limit_wait(story->host.client, WAIT_MS), 0);
	story->cluster.decide = silence_node_1;
	give_text(story, "mg %s\r\n", key_in(1, key));
	talk(story, "", "SERVER_ERROR not done, try again\r\n");
	unit_cluster_agree(&story->cluster, 1, 2, 3);
	give_text(story, "ms %s 1\r\nx\r\n", key);
	talk(story, "", "HD\r\n");
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(writes_of_different_keys_travel_together),
		UNIT_TEST(a_command_that_waits_for_its_key_holds_up_no_other),
		UNIT_TEST(a_write_does_not_overtake_a_lost_one),
		UNIT_TEST(more_commands_than_may_wait_keep_their_order),
		UNIT_TEST(a_cache_waits_once_for_a_silent_owner),
		UNIT_TEST(a_new_owner_is_asked_at_once),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("front_entry", tests);
}
