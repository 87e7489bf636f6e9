/* SPDX-License-Identifier: BSD-3-Clause */
/* The order of a session's commands, and how long they wait for a silent node. */
#include "dataplane/front/front_host.h"

#include "dataplane/replication/replication_core.h"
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

/* Node 2 answers the first commands at once. Their slots are not worth a datagram of their own. */
static void a_full_pipeline_goes_on_when_half_of_it_is_answered(void)
{
	for (uint32_t early = 100; early < FRONT_SESSION_SLOTS_MAX; early += 500) {
		struct story *story = begin_three();
		const uint32_t left = FRONT_SESSION_SLOTS_MAX - early;
		char key[16];

		story->cluster.decide = silence_node_1;
		for (uint32_t i = 0; i < 2 * FRONT_SESSION_SLOTS_MAX; i++)
			give_text(story, "mg %s q\r\n", key_in(i < early ? 2 : 1, key));
		pass_ms(story, 10);
		CU_ASSERT_EQUAL(story->front.slot_count, left > FRONT_SESSION_SLOTS_MAX / 2
								 ? left
								 : FRONT_SESSION_SLOTS_MAX);
		story->cluster.decide = NULL;
		talk(story, "mn\r\n", "MN\r\n");
		end(story);
	}
}

static void with_copies_a_pipeline_fills_its_mails(void)
{
	struct story *story = begin(1, 4);
	char key[16];

	story->cluster.nodes[0].route->keeps_copies = true;
	for (uint32_t i = 0; i < 4 * PROXY_DATAGRAM_OPERATIONS_MAX; i++)
		give_text(story, "ms %s 1 q\r\nx\r\n", nth_key_in(1 + i % 2, i, key));
	talk(story, "mn\r\n", "MN\r\n");
	for (uint32_t worker = 1; worker <= 2; worker++) {
		const struct core *core = story->cluster.nodes[0].cores[worker];

		CU_ASSERT_EQUAL(core_counter_read(&core->counters, COUNT_REQUESTS), 2);
	}
	end(story);
}

static void a_cache_waits_once_for_a_silent_owner(void)
{
	struct story *story = begin_three();
	char key[16], sibling[16], healthy[16];

	CU_ASSERT_EQUAL_FATAL(proxy_limit_wait(story->host.proxy, WAIT_MS), 0);
	story->cluster.nodes[0].route->is_cache = true;
	give_text(story, "ms %s 1\r\nx\r\nms %s 1\r\nx\r\n", key_in(1, key), key_in(2, healthy));
	talk(story, "", "HD\r\nHD\r\n");
	story->cluster.decide = silence_node_1;
	give_text(story, "mg %s\r\nms %s 1\r\ny\r\nmg %s\r\n", key, key, healthy);
	pass_ms(story, WAIT_MS - 1);
	expect(story, "");
	pass_ms(story, 4);
	expect(story, "EN\r\n" NOT_DONE "HD\r\n");

	pass_ms(story, 1000);
	give_text(story, "mg %s\r\nms %s 1\r\ny\r\nmg %s\r\n", key, key_in(4, sibling), healthy);
	pass_ms(story, 2);
	expect(story, "EN\r\n" NOT_DONE "HD\r\n");

	/* No command is needed to find the owner again, and what was refused is never sent. */
	story->cluster.decide = NULL;
	pass_ms(story, WAIT_MS);
	CU_ASSERT_EQUAL(proxy_open(story->host.proxy), 0);
	give_text(story, "mg %s v\r\nmg %s\r\n", key, sibling);
	talk(story, "", "VA 1\r\nx\r\nEN\r\n");
	end(story);
}

static void a_new_owner_is_asked_at_once(void)
{
	struct story *story = begin_three();
	char key[16];

	CU_ASSERT_EQUAL_FATAL(proxy_limit_wait(story->host.proxy, WAIT_MS), 0);
	story->cluster.decide = silence_node_1;
	give_text(story, "mg %s\r\n", key_in(1, key));
	talk(story, "", "SERVER_ERROR not done, try again\r\n");
	unit_cluster_agree(&story->cluster, 1, 2, 3);
	give_text(story, "ms %s 1\r\nx\r\n", key);
	talk(story, "", "HD\r\n");
	end(story);
}

/* ---- followers ---- */

/* Returns how many requests node 0 sends for 64 increments of a key of node 1. */
static uint64_t requests_for_increments(struct story *story)
{
	const uint64_t before = story->cluster.delivered;
	char key[16], expected[512], *at = expected;

	give_text(story, "ms %s 1 q\r\n0\r\n", key_in(1, key));
	for (uint32_t i = 1; i < 64; i++) {
		give_text(story, "incr %s 1\r\n", key);
		at += sprintf(at, "%u\r\n", i);
	}
	talk(story, "", expected);
	return (story->cluster.delivered - before) / 2;
}

static void writes_of_one_key_travel_together(void)
{
	struct story *story = begin_three();

	CU_ASSERT_EQUAL(requests_for_increments(story), 2);
	end(story);
}

/* The owner cannot append to a large value, so the front does that by further operations. */
static void a_follower_waits_for_a_command_that_needs_more_operations(void)
{
	struct story *story = begin_three();
	char key[16];

	give_text(story, "ms %s 20000\r\n%020000d\r\n", key_in(1, key), 0);
	talk(story, "", "HD\r\n");
	give_text(story, "ms %s 1 MA\r\n7\r\nms %s 1\r\n1\r\nincr %s 1\r\nmg %s v\r\n", key, key,
		  key, key);
	talk(story, "", "HD\r\nHD\r\n2\r\nVA 1\r\n2\r\n");
	end(story);
}

/* ---- order by connection ---- */

static struct story *begin_in_order(void)
{
	struct story *story = begin_three();

	story->node.settings.orders[DIALECT_MEMCACHED] = FRONT_ORDER_CONNECTION;
	front_session_init(&story->front, &story->host, &memcached_dialect);
	return story;
}

static void a_lock_is_not_released_before_the_write_that_it_guards(void)
{
	for (int size = 1; size <= 20000; size *= 20000) {
		struct story *story = begin_in_order();
		char key[16], lock[16];

		story->cluster.decide = silence_node_1;
		give_text(story, "ms %s %d\r\n%0*d\r\nmd %s\r\n", key_in(1, key), size, size, 0,
			  key_in(2, lock));
		pass_ms(story, 10);
		CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[2], "op_delete"), 0);
		story->cluster.decide = NULL;
		talk(story, "", "HD\r\nNF\r\n");
		end(story);
	}
}

static void with_copies_only_writes_of_one_partition_travel_together(void)
{
	for (uint32_t has_copies = 0; has_copies < 2; has_copies++) {
		struct story *story = begin_in_order();
		char keys[3][16];

		story->cluster.nodes[0].route->keeps_copies = has_copies;
		give_text(story, "md %s\r\nmd %s\r\nmd %s\r\n", key_in(1, keys[0]),
			  nth_key_in(1, 1, keys[1]), key_in(4, keys[2]));
		talk(story, "", "NF\r\nNF\r\nNF\r\n");
		CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[0], "forwards_sent"),
				1 + has_copies);
		end(story);
	}
}

static void reads_and_the_parts_of_a_flush_do_not_wait_for_each_other(void)
{
	struct story *story = begin_in_order();

	give_text(story, "get a b c d e f g h i j\r\n");
	pass_ms(story, 2);
	expect(story, "END\r\n");
	give_text(story, "flush_all\r\n");
	pass_ms(story, 2);
	expect(story, "OK\r\n");
	end(story);
}

/* ---- reads at any worker ---- */

/* Node 1 has partition 4 at its worker 0, and partition 1 at its worker 1. */
static struct story *begin_with_workers(bool is_in_order)
{
	struct story *story = begin(3, 2);

	story->cluster.keeps_copies = true;
	share_partitions(story);
	story->node.settings.orders[DIALECT_MEMCACHED] =
		is_in_order ? FRONT_ORDER_CONNECTION : FRONT_ORDER_KEY;
	front_session_init(&story->front, &story->host, &memcached_dialect);
	return story;
}

static void with_copies_reads_need_one_datagram_for_a_node_and_no_mail(void)
{
	struct story *story = begin_with_workers(true);
	char key[16];

	for (uint32_t p = 1; p < UNIT_CLUSTER_PARTITIONS; p++)
		give_text(story, "mg %s q\r\n", key_in(p, key));
	talk(story, "mn\r\n", "MN\r\n");
	CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[0], "forwards_sent"), 2);
	CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[0], "handed_received"), 0);
	end(story);
}

static void a_read_does_not_pass_one_that_is_repeated_at_its_worker(void)
{
	for (uint32_t is_in_order = 0; is_in_order < 2; is_in_order++) {
		struct story *story = begin_with_workers(is_in_order);
		struct core *worker = story->cluster.nodes[1].cores[1];
		char key[16], other[16], third[16];

		CU_ASSERT_FATAL(
			replication_core_prepare(
				worker, &(struct copy_settings){ 1500, false, 65536 }, true) == 0);
		worker->replication->told[1] = 0;
		story->cluster.decide = silence_node_1;
		give_text(story, "mg %s\r\nmg %s\r\nmg %s\r\n", key_in(4, other), key_in(1, key),
			  nth_key_in(4, 1, third));
		turn(story);
		story->cluster.decide = NULL;
		give_text(story, "mg %s\r\n", key);
		turn(story);
		CU_ASSERT_EQUAL(core_counter_read(&worker->counters, COUNT_OP_GET), 0);
		talk(story, "", "EN\r\nEN\r\nEN\r\nEN\r\n");
		CU_ASSERT_EQUAL(core_counter_read(&worker->counters, COUNT_OP_GET), 2);

		/* After a refusal, the next reads go straight to their workers. */
		worker->replication->told[1] = 0;
		give_text(story, "mg %s\r\nmg %s\r\n", other, key);
		talk(story, "", "EN\r\nEN\r\n");
		CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[1], "status_not_owner"), 1);
		end(story);
	}
}

/* ---- reservations ---- */

static uint8_t ignore_answer(void *context, struct proxy_request *request)
{
	(void)context, (void)request;
	return 0;
}

static void ask_to_reserve(struct story *story, struct proxy_request *request, const char *key)
{
	static struct front_caller caller = { ignore_answer };
	const struct wire_request_op op = unit_operation(WIRE_EXISTS, key, NULL);
	struct proxy_reservation reservation = { .level = 2 };

	*request = (struct proxy_request){ .caller = &caller };
	proxy_reservation_begin(story->host.proxy, &reservation);
	CU_ASSERT_FATAL(proxy_reservation_ask(story->host.proxy, &reservation, request, &op));
	turn(story);
}

/* A plain write ends in time, the next holder waits for its turn, and the partition never counts as silent. */
static void a_cache_does_not_take_a_reservation_for_silence(void)
{
	for (uint32_t wait_ms = 10; wait_ms <= WAIT_MS; wait_ms *= 5) {
		struct story *story = begin_three();
		struct proxy_request first, second;
		char key[16];

		CU_ASSERT_EQUAL_FATAL(proxy_limit_wait(story->host.proxy, wait_ms), 0);
		ask_to_reserve(story, &first, key_in(1, key));
		ask_to_reserve(story, &second, key);
		give_text(story, "ms %s 1\r\n1\r\n", key);
		pass_ms(story, wait_ms + REQUEST_LOCAL_REPEAT_MS);
		expect(story, "SERVER_ERROR not done, try again\r\n");
		pass_ms(story, 5 * WIRE_RESERVATION_MS);
		CU_ASSERT_EQUAL(second.outcome, PROXY_ANSWERED);
		CU_ASSERT_PTR_NULL(story->host.proxy->probes[1].request.caller);
		CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[0], "tcp_timeouts"), 0);
		proxy_request_end(story->host.proxy, &first);
		proxy_request_end(story->host.proxy, &second);
		end(story);
	}
}

static void a_large_append_finishes_beside_plain_writes(void)
{
	struct story *story = begin_three();
	char key[16], touch[32];

	give_text(story, "ms %s 20000\r\n%020000d\r\n", key_in(1, key), 0);
	talk(story, "", "HD\r\n");
	snprintf(touch, sizeof(touch), "touch %s 100\r\n", key);
	give_text(story, "ms %s 1 MA\r\n7\r\nmg %s s\r\n", key, key);
	run_beside(story, touch);
	talk(story, "", "HD\r\nHD s20001\r\n");
	CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[1], "keys_reserved"), 1);
	end(story);
}

static void a_closed_connection_ends_its_reservation(void)
{
	struct story *story = begin_three();
	struct unit_node *owner = &story->cluster.nodes[1];
	struct front_caller caller = { ignore_answer };
	char key[16];
	struct wire_request_op touch = unit_operation(WIRE_TOUCH, key_in(1, key), NULL);

	touch.flags = WIRE_HAS_TTL;
	touch.ttl_ms = 100000;
	give_text(story, "ms %s 20000\r\n%020000d\r\n", key, 0);
	talk(story, "", "HD\r\n");
	give_text(story, "ms %s 1 MA\r\n7\r\n", key);
	for (uint32_t i = 0; i < 100 && unit_node_counter(owner, "keys_reserved") == 0; i++) {
		struct proxy_request request = { .caller = &caller };

		CU_ASSERT_FATAL(proxy_ask_alone(story->host.proxy, &request, &touch, 0));
		turn(story);
		CU_ASSERT_FATAL(request.outcome == PROXY_ANSWERED);
		proxy_request_end(story->host.proxy, &request);
	}
	CU_ASSERT_FATAL(unit_node_counter(owner, "keys_reserved") == 1);
	story->front.dialect->close(&story->front);
	front_session_init(&story->front, &story->host, &memcached_dialect);
	give_text(story, "md %s\r\n", key);
	pass_ms(story, 5);
	expect(story, "HD\r\n");
	end(story);
}

static void a_wait_in_the_window_is_no_silence(void)
{
	struct proxy_claim claim = { .size_min = 1u << 30 };
	struct story *story = begin_three();
	struct proxy *client = story->host.proxy;
	char key[16];

	CU_ASSERT_EQUAL_FATAL(proxy_limit_wait(client, 10), 0);
	proxy_window_limit(&client->windows[1], 0);
	CU_ASSERT(proxy_window_claim(&client->windows[1], &claim, proxy_now_ms(client)));
	give_text(story, "ms %s 1200\r\n%01200d\r\n", key_in(1, key), 0);
	pass_ms(story, 15);
	expect(story, "SERVER_ERROR not done, try again\r\n");
	CU_ASSERT_PTR_NULL(client->probes[1].request.caller);
	end(story);
}

static void a_reserved_key_does_not_shrink_the_window(void)
{
	struct story *story = begin_three();
	const struct proxy_window *window = &story->host.proxy->windows[1];
	struct proxy_request holder;
	char key[16];

	ask_to_reserve(story, &holder, key_in(1, key));
	proxy_request_end(story->host.proxy, &holder);
	give_text(story, "ms %s 1200\r\n%01200d\r\n", key, 0);
	pass_ms(story, 200);
	CU_ASSERT(window->size > 0 && window->size == window->size_max && !window->is_doubtful);
	talk(story, "", "HD\r\n");
	CU_ASSERT_EQUAL(proxy_window_longest_ms(window, story->host.core->now_ms), 0);
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(writes_of_different_keys_travel_together),
		UNIT_TEST(a_command_that_waits_for_its_key_holds_up_no_other),
		UNIT_TEST(a_write_does_not_overtake_a_lost_one),
		UNIT_TEST(more_commands_than_may_wait_keep_their_order),
		UNIT_TEST(a_full_pipeline_goes_on_when_half_of_it_is_answered),
		UNIT_TEST(with_copies_a_pipeline_fills_its_mails),
		UNIT_TEST(a_cache_waits_once_for_a_silent_owner),
		UNIT_TEST(a_new_owner_is_asked_at_once),
		UNIT_TEST(writes_of_one_key_travel_together),
		UNIT_TEST(a_follower_waits_for_a_command_that_needs_more_operations),
		UNIT_TEST(a_lock_is_not_released_before_the_write_that_it_guards),
		UNIT_TEST(with_copies_only_writes_of_one_partition_travel_together),
		UNIT_TEST(reads_and_the_parts_of_a_flush_do_not_wait_for_each_other),
		UNIT_TEST(with_copies_reads_need_one_datagram_for_a_node_and_no_mail),
		UNIT_TEST(a_read_does_not_pass_one_that_is_repeated_at_its_worker),
		UNIT_TEST(a_cache_does_not_take_a_reservation_for_silence),
		UNIT_TEST(a_large_append_finishes_beside_plain_writes),
		UNIT_TEST(a_closed_connection_ends_its_reservation),
		UNIT_TEST(a_wait_in_the_window_is_no_silence),
		UNIT_TEST(a_reserved_key_does_not_shrink_the_window),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("front_entry", tests);
}
