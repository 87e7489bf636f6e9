/* SPDX-License-Identifier: BSD-3-Clause */
/* A command that has begun is finished after its connection is closed, and the rest is dropped. */
#include "tests/unit/dataplane/front/front_clients.h"

/* This is over twice FRONT_SESSION_SLOTS_MAX, and an MSET of so many keys still fits a line. */
#define KEY_COUNT 2300u

static void open_with_several_keys(void)
{
	open_front(2);
	settings_of(story)->allows_several_keys = true;
}

/* A client sends 'input' while the owner of "k" hears nothing, and loses its connection. */
static void leave_stuck(const struct front_dialect *dialect, const char *input)
{
	story->cluster.decide = silence_node_1;
	CU_ASSERT_FALSE(hears(connect_saying(dialect, "", 0), input, "never", 100));
	front_connection_lose(front, front->open.youngest);
	take_turns(5);
	CU_ASSERT_PTR_NOT_NULL(front->lost.oldest);
}

static void await_the_lost(void)
{
	story->cluster.decide = NULL;
	for (uint32_t ms = 0; ms < 20000 && front->lost.oldest; ms++)
		take_turns(1);
	CU_ASSERT_PTR_NULL_FATAL(front->lost.oldest);
}

/* Returns 'head', each of KEY_COUNT numbers between 'before' and 'after', and 'tail'. */
static const char *for_all_keys(const char *head, const char *before, const char *after,
				const char *tail)
{
	static char input[64 * KEY_COUNT];
	char *at = stpcpy(input, head);

	for (uint32_t i = 0; i < KEY_COUNT; i++)
		at += sprintf(at, "%s%04u%s", before, i, after);
	stpcpy(at, tail);
	return input;
}

static bool has_keys(uint32_t count)
{
	return is_served(for_all_keys("EXISTS", " ", "", "\n"), text(":%u\r\n", count), 1000);
}

static void a_long_transaction_or_command_is_finished(void)
{
	for (int keeps_order = 0; keeps_order <= 1; keeps_order++) {
		open_with_several_keys();
		story->node.settings.orders[DIALECT_RESP] =
			keeps_order ? FRONT_ORDER_CONNECTION : FRONT_ORDER_KEY;
		leave_stuck(&resp_dialect, for_all_keys("MULTI\n", "SET ", " 1\n", "EXEC\n"));
		await_the_lost();
		CU_ASSERT_TRUE(has_keys(KEY_COUNT));
		leave_stuck(&resp_dialect, for_all_keys("DEL", " ", "", "\n"));
		await_the_lost();
		CU_ASSERT_TRUE(has_keys(0));
		leave_stuck(&resp_dialect, for_all_keys("MSET", " ", " 1", "\n"));
		await_the_lost();
		CU_ASSERT_TRUE(has_keys(KEY_COUNT));
		close_front();
	}
}

static void a_client_may_send_its_writes_and_close(void)
{
	int client;

	open_front(2);
	story->node.settings.orders[DIALECT_RESP] = FRONT_ORDER_CONNECTION;
	client = connect_saying(
		&resp_dialect,
		for_all_keys("", "SET ", " 1\n", "EVAL redis.call([[del]],KEYS[1]) 1 a\n"), 1);
	shutdown(client, SHUT_RDWR);
	take_turns(5000);
	CU_ASSERT_EQUAL(front->connection_count, 0);
	CU_ASSERT_TRUE(has_keys(KEY_COUNT));
	CU_ASSERT_TRUE(is_served("EXISTS a\n", ":0\r\n", 10));
	close_front();
}

static void the_reads_of_a_client_that_has_left_are_skipped(void)
{
	uint64_t count;

	open_with_several_keys();
	leave_stuck(&resp_dialect, for_all_keys("MULTI\n", "GET ", "\n", "SET a 2\nEXEC\n"));
	await_the_lost();
	count = unit_node_counter(&story->cluster.nodes[0], "op_get") +
		unit_node_counter(&story->cluster.nodes[1], "op_get");
	CU_ASSERT(count > 0 && count < KEY_COUNT / 2);
	CU_ASSERT_TRUE(is_served("GET a\n", "$1\r\n2\r\n", 10));
	close_front();
}

static void a_command_of_several_steps_is_finished(void)
{
	static const struct {
		const struct front_dialect *dialect;
		const char *input, *question, *answer;
	} rows[] = {
		{ &resp_dialect, "RENAME k a\n", "EXISTS k\nSTRLEN a\n", ":0\r\n:1000000\r\n" },
		{ &resp_dialect, "RENAME own k\n", "EXISTS own\nEXISTS k\n", ":0\r\n:1\r\n" },
		{ &resp_dialect, "SET k 1\nFLUSHALL\n", "DBSIZE\n", ":0\r\n" },
		{ &resp_dialect, "GETDEL k\n", "EXISTS k\n", ":0\r\n" },
		{ &resp_dialect, "GET k\nAPPEND k 1\nGET k\nAPPEND k 2\n", "STRLEN k\n",
		  ":1000002\r\n" },
		{ &resp_dialect, "MULTI\nGET k\nAPPEND own 1\nDEL a\nEXEC\n",
		  "STRLEN own\nEXISTS a\n", ":1000001\r\n:0\r\n" },
		{ &resp_dialect, "EVAL redis.call([[append]],KEYS[1],1) 1 k\nRENAME k a\n",
		  "STRLEN a\n", ":1000001\r\n" },
		{ &memcached_dialect, "append k 0 0 1\r\n1\r\n", "STRLEN k\n", ":1000001\r\n" },
		{ &memcached_dialect, "get k\r\ndelete k noreply\r\n", "EXISTS k\n", ":0\r\n" },
		{ &memcached_dialect, "gat -1 k\r\n", "EXISTS k\n", ":0\r\n" },
	};

	for (size_t i = 0; i < RTE_DIM(rows); i++) {
		bool is_done;

		open_with_several_keys();
		leave_stuck(rows[i].dialect, rows[i].input);
		await_the_lost();
		is_done = is_served(rows[i].question, rows[i].answer, 100);
		CU_ASSERT_TRUE(is_done);
		if (!is_done)
			fprintf(stderr, "  not finished: %s", rows[i].input);
		close_front();
	}
}

static void a_value_is_stored_only_if_it_has_arrived_whole(void)
{
	open_front(2);
	leave_stuck(&memcached_dialect, text("set k 0 0 50000\r\n%050000d\r\n", 1));
	await_the_lost();
	CU_ASSERT_TRUE(is_served("STRLEN k\n", ":50000\r\n", 100));
	leave_stuck(&memcached_dialect, text("get k\r\nset own 0 0 60000\r\n%050000d", 1));
	await_the_lost();
	CU_ASSERT_TRUE(is_served("STRLEN own\n", ":1000000\r\n", 100));
	close_front();
}

static void a_cache_removes_all_keys_of_a_declined_transaction(void)
{
	open_with_several_keys();
	story->cluster.nodes[0].route->is_cache = true;
	CU_ASSERT_TRUE(is_served(for_all_keys("MSET", " ", " 1", "\n"), "+OK\r\n", 1000));
	leave_stuck(&resp_dialect, for_all_keys("MULTI\n", "SET ", " 2\n", "SADD s 1\nEXEC\n"));
	await_the_lost();
	CU_ASSERT_TRUE(has_keys(0));
	close_front();
}

/* While reply slots are scarce, a flush asks one partition after the other. */
static void a_flush_is_finished_while_reply_slots_are_scarce(void)
{
	open_with_several_keys();
	CU_ASSERT_TRUE(is_served(for_all_keys("MSET", " ", " 1", "\n"), "+OK\r\n", 1000));
	story->cluster.decide = silence_node_1;
	crowd(&resp_dialect, 40, "EXISTS k\n", FRONT_SESSION_SLOTS_MAX);
	take_turns(20);
	CU_ASSERT_FATAL(front->host.free_count <= FRONT_SLOTS_RESERVE);
	leave_stuck(&memcached_dialect, "flush_all\r\n");
	await_the_lost();
	CU_ASSERT_TRUE(has_keys(0));
	close_front();
}

static void a_transaction_without_its_client_waits_for_a_reply_slot(void)
{
	uint32_t hidden_count;

	open_with_several_keys();
	leave_stuck(&resp_dialect, "MULTI\nSET k 1\nDEL own\nEXEC\n");
	hidden_count = front->host.free_count;
	front->host.free_count = 0;
	story->cluster.decide = NULL;
	take_turns(1000);
	CU_ASSERT_PTR_NOT_NULL_FATAL(front->lost.oldest);
	CU_ASSERT_PTR_NULL(front->lost.oldest->session.first);
	CU_ASSERT_EQUAL(front->core->guest.turn(front), 0);
	front->host.free_count += hidden_count;
	await_the_lost();
	CU_ASSERT_TRUE(is_served("EXISTS own\n", ":0\r\n", 10));
	close_front();
}

/* While memory is short, the value of GET leaves before the later writes have their answers. */
static void a_write_that_fails_after_the_array_has_begun_closes_the_connection(void)
{
	char byte;
	int client;

	open_with_several_keys();
	story->cluster.nodes[1].shared->backups_min = 1;
	front->host.large_size += ROOM_SIZE / 4 * 3;
	client = connect_saying(&resp_dialect, "", 0);
	CU_ASSERT_TRUE(hears(client, "MULTI\nGET a\nSET k 1\nDEL own\nEXEC\nPING\n",
			     "+QUEUED\r\n*3\r\n$1\r\n1\r\n", 100));
	take_turns(100);
	CU_ASSERT_EQUAL(read(client, &byte, 1), 0);
	front->host.large_size -= ROOM_SIZE / 4 * 3;
	CU_ASSERT_TRUE(is_served("EXISTS own\n", ":0\r\n", 10));
	close_front();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_long_transaction_or_command_is_finished),
		UNIT_TEST(a_client_may_send_its_writes_and_close),
		UNIT_TEST(the_reads_of_a_client_that_has_left_are_skipped),
		UNIT_TEST(a_command_of_several_steps_is_finished),
		UNIT_TEST(a_value_is_stored_only_if_it_has_arrived_whole),
		UNIT_TEST(a_cache_removes_all_keys_of_a_declined_transaction),
		UNIT_TEST(a_flush_is_finished_while_reply_slots_are_scarce),
		UNIT_TEST(a_transaction_without_its_client_waits_for_a_reply_slot),
		UNIT_TEST(a_write_that_fails_after_the_array_has_begun_closes_the_connection),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("front_connection", tests);
}
