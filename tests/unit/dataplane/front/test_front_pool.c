/* SPDX-License-Identifier: BSD-3-Clause */
/* The clients of one front share its memory, reply slots and time. */
#include <netinet/in.h>

#include "tests/unit/dataplane/front/front_clients.h"

#define LOOP "EVAL \"while true do end\" "

static uint64_t script_count(void)
{
	return front->host.counters[DIALECT_RESP].values[RESP_COUNT_SCRIPTS];
}

static void expect_reserves(void)
{
	CU_ASSERT_TRUE(is_served("GET a\n", "$1\r\n1\r\n", 20));
	CU_ASSERT_TRUE(is_served("MULTI\nGET a\nTTL a\nEXEC\n", ":-1\r\n", 20));
	CU_ASSERT_TRUE(is_served("GET page\n", "07\r\n", 20));
	CU_ASSERT_TRUE(is_served(set_large("page", 100000), "+OK\r\n", 50));
}

static void stalled_readers_leave_the_reserves_to_others(void)
{
	static const char *const inputs[] = { "get k\r\nget a\r\n", "GET k\nGET a\n",
					      "MGET k k k\n", "MULTI\nGET k\nTTL k\nEXEC\n" };

	for (uint32_t i = 0; i < RTE_DIM(inputs); i++) {
		open_front(1);
		crowd(i == 0 ? &memcached_dialect : &resp_dialect, 350, inputs[i], 100);
		expect_reserves();
		close_front();
	}
}

static void answers_that_wait_leave_their_parcels_and_stay_the_same(void)
{
	int client;

	open_front(1);
	client = connect_saying(&resp_dialect, "GET k\nGET a\nGET none\nGET a\n", 1);
	crowd(&resp_dialect, 350, text("GET k\nSET b %01000d\n", 2), 5);
	take_turns(20);
	CU_ASSERT_FALSE(proxy_is_crowded(front->host.proxy));
	CU_ASSERT(proxy_aside_size(front->host.proxy) > 0);
	CU_ASSERT_TRUE(hears(client, "", "07\r\n$1\r\n1\r\n$-1\r\n$1\r\n1\r\n", 50));
	close_front();
}

static void a_trickling_client_is_closed_only_when_others_wait(void)
{
	const char *start = "set slow 0 0 1000000\r\n";

	open_front(1);
	crowd(&memcached_dialect, ROOM_SIZE / LARGE, start, 1);
	for (uint32_t i = 0; i < 60; i++) {
		if (i == 30) {
			CU_ASSERT_EQUAL(front->connection_count, client_count);
			connect_saying(&memcached_dialect, start, 1);
			expect_reserves();
		}
		for (uint32_t j = 0; j < ROOM_SIZE / LARGE; j++)
			send(clients[j], "x", 1, MSG_NOSIGNAL);
		take_turns(100);
	}
	CU_ASSERT_EQUAL(front->connection_count, client_count - 1);
	CU_ASSERT_EQUAL(front->host.pools.waiter_count, 0);
	CU_ASSERT_EQUAL(front->host.refusals[DIALECT_MEMCACHED][FRONT_REFUSAL_SLOW].count, 1);
	close_front();
}

/* The younger request would fit beside the eight values, and the older one does not. */
static void memory_goes_to_the_oldest_request_of_any_dialect(void)
{
	int older, younger;

	open_front(1);
	CU_ASSERT_TRUE(is_served(set_large("fifth", LARGE / 5), "+OK\r\n", 50));
	crowd(&resp_dialect, ROOM_SIZE / LARGE, "GET k\n", 1);
	older = connect_saying(&memcached_dialect, "get k\r\n", 1);
	take_turns(5);
	younger = connect_saying(&resp_dialect, "GET fifth\n", 1);
	CU_ASSERT_FALSE(hears(younger, "", "07\r\n", 50));
	CU_ASSERT_TRUE(hears(clients[1], "", "07\r\n", 50));
	CU_ASSERT_TRUE(hears(older, "", "07\r\nEND\r\n", 50));
	CU_ASSERT_TRUE(hears(younger, "", "07\r\n", 50));
	close_front();
}

static void a_large_value_gets_its_turn_behind_many_stalled_readers(void)
{
	open_front(1);
	crowd(&resp_dialect, 100, "GET k\n", 1);
	CU_ASSERT_TRUE(is_served("GET k\n", "07\r\n", 6000));
	close_front();
}

/* Node 1 tells the size of its value, and then no part of it. */
static void values_that_wait_for_a_silent_node_leave_room(void)
{
	open_front(2);
	for (uint32_t i = 0; i < 20; i++)
		connect_saying(&memcached_dialect, "get k\r\n", 1);
	take_turns(1);
	story->cluster.decide = silence_node_1;
	take_turns(10);
	CU_ASSERT(front->host.pools.wanted > 0);
	CU_ASSERT_TRUE(is_served("GET own\n", "07\r\n", 500));
	close_front();
}

static void a_short_value_passes_stalled_readers_of_longer_ones(void)
{
	open_front(1);
	CU_ASSERT_TRUE(is_served(set_large("session", 12000), "+OK\r\n", 20));
	front->host.large_size_max = 1u << 20;
	crowd(&resp_dialect, 60, "GET page\n", 10);
	CU_ASSERT(front->host.pools.wanted > 0);
	CU_ASSERT_TRUE(is_served("GET session\n", "07\r\n", 5));
	close_front();
}

static void nobody_is_closed_for_a_client_that_never_reads(void)
{
	static const char filler[INPUT_SIZE];

	open_front(1);
	crowd(&resp_dialect, 2, "GET k\n", 1);
	for (uint32_t i = 0; i < 3000; i++) {
		send(clients[0], filler, sizeof(filler), MSG_NOSIGNAL);
		take_turns(1);
	}
	CU_ASSERT_TRUE(front->has_unread_pipelines);
	CU_ASSERT_TRUE(hears(clients[1], "", "07\r\n", 50));
	close_front();
}

/* Sends 'GET a' for 'ms' without reading, and returns how many bytes the node has taken. */
static size_t send_blindly(int client, uint32_t ms)
{
	static char gets[INPUT_SIZE];
	const size_t size = sizeof(gets) / 1024 * 1024;
	size_t sent = 0;

	memset(gets, ' ', size);
	for (size_t at = 0; at < size; at += 1024) {
		strcpy(gets + at, "GET k");
		gets[at + strlen("GET k")] = ' ';
		gets[at + 1023] = '\n';
	}
	for (uint32_t i = 0; i < ms; i++) {
		const size_t at = sent % 1024;

		sent += (size_t)RTE_MAX(
			send(client, gets + at, size - at, MSG_NOSIGNAL | MSG_DONTWAIT), 0);
		take_turns(1);
	}
	return sent;
}

static void a_pipeline_that_can_never_be_read_whole_is_closed(void)
{
	int client;

	open_front(1);
	client = connect_saying(&resp_dialect, "", 0);
	CU_ASSERT(send_blindly(client, 29000) < ROOM_SIZE);
	CU_ASSERT_FALSE(is_closed(client));
	send_blindly(client, 2000);
	CU_ASSERT_TRUE(is_closed(client));
	close_front();
}

static int connect_by_tcp(void)
{
	struct sockaddr_in address = { .sin_family = AF_INET,
				       .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	const int listener = socket(AF_INET, SOCK_STREAM, 0),
		  client = socket(AF_INET, SOCK_STREAM, 0);
	socklen_t size = sizeof(address);

	CU_ASSERT_FATAL(listener >= 0 && client >= 0);
	CU_ASSERT_FATAL(bind(listener, (struct sockaddr *)&address, size) == 0 &&
			listen(listener, 1) == 0 &&
			getsockname(listener, (struct sockaddr *)&address, &size) == 0 &&
			connect(client, (struct sockaddr *)&address, size) == 0);
	front_connection_open(front, &resp_dialect, accept4(listener, NULL, NULL, SOCK_NONBLOCK),
			      NULL, EPOLL_CTL_ADD);
	close(listener);
	return clients[client_count++] = client;
}

/* The front's time leaps and the kernel's does not. So the kernel has sent lately, as it does to a
 * slow reader, although the socket has not become writable.
 */
static void a_slow_reader_of_a_long_pipeline_stays(void)
{
	open_front(1);
	send_blindly(connect_by_tcp(), 1000);
	CU_ASSERT_TRUE(front->has_unread_pipelines);
	unit_cluster_advance(&story->cluster, 40000);
	take_turns(200);
	CU_ASSERT_EQUAL(front->connection_count, 1);
	close_front();
}

static void a_long_pipeline_borrows_the_memory_of_other_threads(void)
{
	int client;

	open_front(1);
	story->node.loan = (struct front_loan){ .size = 3 * (uint64_t)ROOM_SIZE, .is_taken = true };
	client = connect_saying(&resp_dialect, "", 0);
	CU_ASSERT(send_blindly(client, 1000) < ROOM_SIZE);
	CU_ASSERT_TRUE(story->node.loan.is_wanted);
	story->node.loan.is_taken = false; /* Another thread has given it back. */
	CU_ASSERT(send_blindly(client, 1000) > 2 * (size_t)ROOM_SIZE);
	story->node.loan.is_wanted = true;
	send_blindly(client, 2000);
	CU_ASSERT_FALSE(is_closed(client));
	front_connection_lose(front, front->open.oldest);
	take_turns(100);
	CU_ASSERT(story->node.loan.was_returned && !story->node.loan.is_taken);
	close_front();
}

static void a_stalled_client_keeps_the_loan_only_until_it_is_wanted(void)
{
	int client;

	open_front(1);
	story->node.loan.size = 3 * (uint64_t)ROOM_SIZE;
	client = connect_saying(&resp_dialect, "MULTI\n", 1);
	for (uint32_t i = 0; i < 2 * ROOM_SIZE / LARGE; i++)
		CU_ASSERT_TRUE(hears(client, set_large("own", LARGE), "+QUEUED\r\n", 50));
	take_turns(11000);
	CU_ASSERT_TRUE(story->node.loan.is_taken);
	story->node.loan.is_wanted = true;
	take_turns(200);
	CU_ASSERT_TRUE(is_closed(client));
	CU_ASSERT_FALSE(story->node.loan.is_taken);
	close_front();
}

/* Returns whether a transaction succeeds that has twice as many bytes as the thread's budget. */
static bool runs_long_transaction(void)
{
	const int client = connect_saying(&resp_dialect, "MULTI\n", 1);

	for (uint32_t i = 0; i < 2 * ROOM_SIZE / LARGE; i++)
		hears(client, set_large("own", LARGE), "+QUEUED\r\n", 50);
	return hears(client, "EXEC\n", "+OK\r\n", 1000);
}

static void a_long_transaction_borrows_the_memory_of_other_threads(void)
{
	open_front(1);
	CU_ASSERT_FALSE(runs_long_transaction());
	story->node.loan.size = 3 * (uint64_t)ROOM_SIZE;
	CU_ASSERT_TRUE(runs_long_transaction());
	take_turns(10);
	CU_ASSERT_FALSE(story->node.loan.is_taken);
	CU_ASSERT_EQUAL(front->host.large_size_max, ROOM_SIZE);
	close_front();
}

/* Clients that make progress hold all memory. */
static void a_pause_in_a_short_transaction_is_not_blamed(void)
{
	open_front(1);
	crowd(&resp_dialect, 1, "MULTI\nGET a\n", 1);
	front->host.large_size += 1u << 30;
	crowd(&resp_dialect, 1, "GET k\n", 1);
	take_turns(3000);
	front->host.large_size -= 1u << 30;
	CU_ASSERT_TRUE(hears(clients[0], "EXEC\n", "$1\r\n1\r\n", 5));
	close_front();
}

static void scripts_take_turns(void)
{
	static const char *const inputs[] = { LOOP "0\n", LOOP "1 x\n" LOOP "1 y\n" };

	for (uint32_t i = 0; i < RTE_DIM(inputs); i++) {
		open_front(1);
		crowd(&resp_dialect, 40, inputs[i], 1000);
		CU_ASSERT_TRUE(is_served("EVAL \"return 5\" 1 a\n", ":5\r\n", 100));
		CU_ASSERT(script_count() < 40000);
		close_front();
	}
}

/* Each script runs until its limit of time. */
static void a_transaction_yields_between_its_scripts(void)
{
	for (int key_count = 0; key_count <= 1; key_count++) {
		int client;

		open_front(1);
		client = connect_saying(&resp_dialect, "MULTI\nINCR n\n", 1);
		for (uint32_t i = 0; i < 20; i++)
			hears(client,
			      text("EVAL \"local s = '1' for i = 1, 17 do s = s .. s end "
				   "while true do tonumber(s) end\" %d n\n",
				   key_count),
			      "+QUEUED\r\n", 5);
		CU_ASSERT_FALSE(hears(client, "INCR n\nEXEC\n", ":2\r\n", 3));
		CU_ASSERT(script_count() < 10);
		CU_ASSERT_TRUE(is_served("SET n 10\n", "+OK\r\n", 3));
		CU_ASSERT_TRUE(hears(client, "", ":12\r\n", 9000));
		close_front();
	}
}

static void a_pattern_waits_for_time(void)
{
	char class[481] = "";

	open_front(1);
	for (uint32_t i = 0; i < 300; i++)
		is_served(text("SET %0240u 1\n", i), "+OK\r\n", 5);
	memset(class, 'z', sizeof(class) - 1);
	CU_ASSERT_TRUE(is_served(text("KEYS *[%sk]\n", class), "*1\r\n$1\r\nk\r\n", 5000));
	CU_ASSERT(front->host.pools.tickets > 5);
	close_front();
}

static void scripts_of_a_client_that_has_left_do_not_run(void)
{
	uint64_t before;

	open_front(1);
	crowd(&resp_dialect, 20, LOOP "1 x\n", 1000);
	CU_ASSERT(front->host.free_count < FRONT_SLOTS_MAX - 100);
	while (front->open.oldest)
		front_connection_lose(front, front->open.oldest);
	before = script_count();
	take_turns(100);
	CU_ASSERT_EQUAL(script_count(), before);
	close_front();
}

static void a_stop_spares_a_script_that_waits_for_its_turn(void)
{
	int idle, waiting;

	open_front(1);
	idle = connect_saying(&resp_dialect, "", 1);
	waiting = connect_saying(&resp_dialect, "MULTI\nEVAL return 1 a\n", 1);
	front->open.youngest->session.has_overrun = true;
	front->host.pools.time.rests_until_ms = front->core->now_ms + 50;
	CU_ASSERT_TRUE(hears(waiting, "", "+OK\r\n", 5));
	take_turns(5);
	CU_ASSERT_EQUAL(front->host.pools.waiter_count, 1);
	story->cluster.nodes[0].route->turns_away = true;
	take_turns(5);
	CU_ASSERT_TRUE(is_closed(idle));
	CU_ASSERT_TRUE(hears(waiting, "", "+QUEUED\r\n", 100));
	close_front();
}

static void a_node_without_a_lease_closes_its_connections(void)
{
	open_front(1);
	crowd(&resp_dialect, 1, "MULTI\nGET a\n", 1);
	crowd(&memcached_dialect, 1, "set slow 0 0 1000000\r\n", 1);
	story->cluster.nodes[0].route->is_long_fenced = true;
	take_turns(10);
	CU_ASSERT(is_closed(clients[0]) && is_closed(clients[1]));
	close_front();
}

static struct census_client counted_client(void)
{
	struct census_client all[CENSUS_ROWS] = { 0 };
	uint32_t i = 0;

	front_read_clients(front, front->core->now_ms, (struct census_table){ all, CENSUS_ROWS });
	while (i < CENSUS_ROWS - 1 && !all[i].protocol)
		i++;
	return all[i];
}

static void the_census_adds_up_the_connections_of_a_client(void)
{
	open_front(1);
	take_turns(1);
	crowd(&resp_dialect, 3, "GET a\n", 100);
	front_connection_lose(front, front->open.oldest);
	crowd(&resp_dialect, 1, "GET k\n", 1);
	take_turns(FRONT_CENSUS_MS);
	CU_ASSERT(counted_client().requests == 301 && counted_client().connection_count == 3);
	take_turns(3 * FRONT_CENSUS_MS);
	CU_ASSERT(counted_client().requests == 0 && counted_client().held_size > LARGE);
	CU_ASSERT(counted_client().idle_ms > 3 * FRONT_CENSUS_MS);
	close_front();
}

static void the_census_finds_a_slow_cluster_client_beside_a_busy_one(void)
{
	open_front(1);
	take_turns(1);
	crowd(&resp_dialect, 1, "PING\n", 2);
	CU_ASSERT_EQUAL(front_read_gap_ms(front), 0);
	crowd(&resp_cluster_dialect, 1, "PING\n", 500);
	crowd(&resp_cluster_dialect, 1, "PING\n", 5);
	CU_ASSERT_EQUAL(front_read_gap_ms(front), FRONT_CENSUS_MS);
	take_turns(FRONT_CENSUS_MS);
	CU_ASSERT_EQUAL(front_read_gap_ms(front), FRONT_CENSUS_MS / 5);
	take_turns(FRONT_CENSUS_MS);
	CU_ASSERT_EQUAL(front_read_gap_ms(front), 1);
	while (front->open.oldest)
		front_connection_lose(front, front->open.oldest);
	take_turns(FRONT_CENSUS_MS);
	CU_ASSERT_EQUAL(front_read_gap_ms(front), 0);
	close_front();
}

static void waiting_transactions_leave_room_for_a_small_one(void)
{
	open_front(1);
	front->host.large_size_max = 1u << 20;
	crowd(&resp_dialect, 390, text("MULTI\nGET k\nECHO %08000d\nEXEC\n", 0), 1);
	CU_ASSERT_TRUE(is_served(text("MULTI\nECHO %08000d\nTTL a\nEXEC\n", 0), ":-1\r\n", 20));
	close_front();
}

static void walks_wait_apart_from_writes(void)
{
	open_front(2);
	front->host.large_size_max = 1u << 20;
	story->cluster.decide = silence_node_1;
	crowd(&resp_dialect, 200, "KEYS *\n", 1);
	CU_ASSERT(front->host.pools.wanted > 0);
	CU_ASSERT_TRUE(is_served(set_large("own", 100000), "+OK\r\n", 50));
	CU_ASSERT_TRUE(is_served(set_large("own", 200000), "+OK\r\n", 50));
	close_front();
}

static void long_pipelines_that_wait_leave_entries_to_others(void)
{
	open_front(2);
	story->cluster.decide = silence_node_1;
	crowd(&resp_dialect, 100, "GETDEL k\n", FRONT_SESSION_SLOTS_MAX);
	take_turns(20);
	CU_ASSERT(front->host.free_count <= FRONT_SLOTS_RESERVE);
	CU_ASSERT_TRUE(is_served("EXISTS own\n", ":1\r\n", 20));
	close_front();
}

/* Each of these would take all of FRONT_SESSION_SLOTS_MAX or FRONT_SESSION_WAITING_MAX alone. */
static void stalled_pipelines_leave_a_share_to_the_next(void)
{
	uint32_t before;

	open_front(2);
	story->cluster.decide = silence_node_1;
	crowd(&resp_dialect, 16, "EXISTS k\n", FRONT_SESSION_SLOTS_MAX);
	before = front->host.free_count;
	crowd(&resp_dialect, 1, "EXISTS k\n", FRONT_SESSION_SLOTS_MAX);
	CU_ASSERT(before - front->host.free_count > 100);
	close_front();

	open_front(2);
	story->cluster.decide = silence_node_1;
	crowd(&resp_dialect, 4, "DEL k\n", FRONT_SESSION_SLOTS_MAX);
	before = front->host.waiting_count;
	crowd(&resp_dialect, 1, "DEL k\n", FRONT_SESSION_SLOTS_MAX);
	CU_ASSERT(front->host.waiting_count - before >= 16);
	close_front();
}

static void without_stages_long_values_leave_room_for_shorter_ones(void)
{
	open_front(1);
	front->host.pools.memory.has_stages = false;
	front->host.large_size_max = 4 * LARGE + 10000;
	crowd(&memcached_dialect, 10, "get k\r\n", 1);
	crowd(&memcached_dialect, 1,
	      text("set slow 0 0 %u\r\n", front_value_size_max(&front->host)), 1);
	CU_ASSERT_TRUE(hears(connect_saying(&memcached_dialect, "", 0), "get page\r\n",
			     "07\r\nEND\r\n", 20));
	close_front();
}

static void a_value_fits_beside_the_appends_that_wait_for_it(void)
{
	struct front_allocation allocation = { .size = LARGE };
	struct front_host *host;

	open_front(1);
	host = &front->host;
	host->pools.memory.has_stages = false;
	host->large_size = front_memory_limit(host, FRONT_STAGE_COMMAND) - LARGE / 2;
	CU_ASSERT_EQUAL(front_memory_ask_for_value(host, FRONT_NO_WAKER, &allocation), FRONT_WAIT);
	host->added_size = host->large_size;
	CU_ASSERT_EQUAL(front_memory_ask_for_value(host, FRONT_NO_WAKER, &allocation), FRONT_GO);
	host->added_size = host->large_size = 0;
	close_front();
}

static bool runs_for(struct front_session *session, uint64_t ns)
{
	if (!front_time_ask(session, FRONT_NO_WAKER))
		return false;
	front_time_count(session, ns);
	return true;
}

/* The long run stands for one that the kernel has interrupted. */
static void a_record_of_short_runs_passes_new_and_busy_sessions(void)
{
	struct front_session known, busy, fresh;

	open_front(1);
	known = busy = fresh = (struct front_session){ .host = &front->host };
	for (uint32_t i = 0; i < 10; i++)
		CU_ASSERT_TRUE(runs_for(&known, i < 9 ? 1000 : 5 * FRONT_TURN_NS));
	front_pools_renew_time(&front->host.pools);
	while (runs_for(&busy, FRONT_TURN_NS))
		;
	CU_ASSERT_FALSE(runs_for(&fresh, 1000));
	CU_ASSERT_TRUE(runs_for(&known, 1000));
	close_front();
}

/* After a while the first client closes only its sending side, and the second one ends its connection. */
static void a_client_that_gives_up_loses_its_read(void)
{
	static const char *const inputs[] = { "GET own\n", "KEYS *\n" };
	uint32_t count;

	for (uint32_t i = 0; i < RTE_DIM(inputs); i++) {
		open_front(2);
		story->cluster.decide = silence_node_1;
		front->host.large_size += i == 0 ? 1u << 30 : 0;
		crowd(&resp_dialect, 2, inputs[i], 1);
		take_turns(300);
		count = front->node->connection_count;
		shutdown(clients[0], SHUT_WR);
		shutdown(clients[1], SHUT_RDWR);
		take_turns(2);
		CU_ASSERT(!is_closed(clients[0]) && front->node->connection_count == count - 1);
		front->host.large_size -= i == 0 ? 1u << 30 : 0;
		close_front();
	}
}

static void a_client_that_is_sent_away_gets_its_whole_reply(void)
{
	char keys[1601] = "";

	for (uint32_t i = 0; i < sizeof(keys) - 1; i++)
		keys[i] = " z"[i % 2];
	open_front(1);
	crowd(&resp_dialect, 1, text("MGET k%s a\n", keys), 1);
	crowd(&memcached_dialect, 1, text("get k%s a\r\n", keys), 1);
	story->cluster.nodes[0].route->is_long_fenced = true;
	take_turns(10);
	CU_ASSERT_TRUE(hears(clients[0], "", "$-1\r\n$1\r\n1\r\n", 200));
	CU_ASSERT_TRUE(hears(clients[1], "", "\r\n1\r\nEND\r\n", 200));
	CU_ASSERT(is_closed(clients[0]) && is_closed(clients[1]));
	close_front();
}

/* One front keeps its connections, and those of the other end at once. */
static void a_connection_goes_to_the_front_with_the_fewest(void)
{
	static struct front other;
	const int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
	struct sockaddr_storage name = { .ss_family = AF_UNIX };
	socklen_t size = sizeof(name);

	CU_ASSERT_FATAL(listener >= 0);
	CU_ASSERT_FATAL(bind(listener, (void *)&name, sizeof(name.ss_family)) == 0 &&
			listen(listener, 1) == 0 &&
			getsockname(listener, (void *)&name, &size) == 0);
	open_front(1);
	other.epoll = epoll_create1(0);
	story->node.fronts[0] = &other;
	story->node.limits.connections_max = CLIENTS_MAX;
	for (uint32_t i = 0; i < 6; i++) {
		clients[client_count++] = socket(AF_UNIX, SOCK_STREAM, 0);
		CU_ASSERT_FATAL(clients[i] >= 0);
		CU_ASSERT_FATAL(connect(clients[i], (void *)&name, size) == 0);
		front_accept_some(front, &memcached_dialect, listener, false);
		if (front->open.oldest)
			front_connection_lose(front, front->open.oldest);
	}
	CU_ASSERT(other.dealt_count == 1 && front->dealt_count == 0);
	close(other.epoll);
	close(listener);
	close_front();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(stalled_readers_leave_the_reserves_to_others),
		UNIT_TEST(answers_that_wait_leave_their_parcels_and_stay_the_same),
		UNIT_TEST(a_trickling_client_is_closed_only_when_others_wait),
		UNIT_TEST(memory_goes_to_the_oldest_request_of_any_dialect),
		UNIT_TEST(a_large_value_gets_its_turn_behind_many_stalled_readers),
		UNIT_TEST(values_that_wait_for_a_silent_node_leave_room),
		UNIT_TEST(a_short_value_passes_stalled_readers_of_longer_ones),
		UNIT_TEST(nobody_is_closed_for_a_client_that_never_reads),
		UNIT_TEST(a_pause_in_a_short_transaction_is_not_blamed),
		UNIT_TEST(scripts_take_turns),
		UNIT_TEST(a_stop_spares_a_script_that_waits_for_its_turn),
		UNIT_TEST(a_transaction_yields_between_its_scripts),
		UNIT_TEST(a_pattern_waits_for_time),
		UNIT_TEST(scripts_of_a_client_that_has_left_do_not_run),
		UNIT_TEST(a_node_without_a_lease_closes_its_connections),
		UNIT_TEST(the_census_adds_up_the_connections_of_a_client),
		UNIT_TEST(the_census_finds_a_slow_cluster_client_beside_a_busy_one),
		UNIT_TEST(waiting_transactions_leave_room_for_a_small_one),
		UNIT_TEST(walks_wait_apart_from_writes),
		UNIT_TEST(a_pipeline_that_can_never_be_read_whole_is_closed),
		UNIT_TEST(a_slow_reader_of_a_long_pipeline_stays),
		UNIT_TEST(a_stalled_client_keeps_the_loan_only_until_it_is_wanted),
		UNIT_TEST(a_long_pipeline_borrows_the_memory_of_other_threads),
		UNIT_TEST(a_long_transaction_borrows_the_memory_of_other_threads),
		UNIT_TEST(long_pipelines_that_wait_leave_entries_to_others),
		UNIT_TEST(stalled_pipelines_leave_a_share_to_the_next),
		UNIT_TEST(without_stages_long_values_leave_room_for_shorter_ones),
		UNIT_TEST(a_value_fits_beside_the_appends_that_wait_for_it),
		UNIT_TEST(a_record_of_short_runs_passes_new_and_busy_sessions),
		UNIT_TEST(a_client_that_gives_up_loses_its_read),
		UNIT_TEST(a_client_that_is_sent_away_gets_its_whole_reply),
		UNIT_TEST(a_connection_goes_to_the_front_with_the_fewest),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("front_pool", tests);
}
