/* SPDX-License-Identifier: BSD-3-Clause */
/* Careless clients of the HTTP server, on pairs of sockets and with a clock that the test moves. */
#include "controlplane/admin/http/http_server.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/unit/gauge_files.h"
#include "tests/unit/unit.h"

#define CLIENTS_MAX 64u
#define VALUE_SIZE 100000u
#define TOKEN "0123456789abcdef"
#define LOGIN " HTTP/1.1\r\nAuthorization: Bearer " TOKEN "\r\n"
#define PUT "PUT /items/4f9a17c2" LOGIN
#define PUT_LARGE PUT "Content-Length: 100000\r\n\r\n"
#define PUT_CHUNKS PUT "Transfer-Encoding: chunked\r\n\r\n"
#define PUT_SMALL PUT "Content-Length: 2\r\n\r\nab"
#define PUT_RANGE PUT "Content-Length: 2\r\nContent-Range: bytes "
#define POST "POST /order" LOGIN "Content-Type: application/json\r\n"
#define POST_JSON POST "Content-Length: "
#define PROBE "GET /v1/live HTTP/1.1\r\n\r\n"

static struct stage {
	uint64_t now_ms;
	uint32_t call_ms; /* that each handler takes */
	uint32_t calls;
	uint32_t places; /* of the handler; 0: it has no limit */
	struct world world;
	struct log log;
	char *logged;
	size_t logged_size;
	struct event_base *base;
	struct admin_router router;
	struct http_server *server;
	int clients[CLIENTS_MAX];
	uint32_t client_count;
	struct admin_reply *kept[CLIENTS_MAX];
	uint32_t kept_count;
	char key[32]; /* of the last call */
	char heard[4096];
} stage;

static char filler[VALUE_SIZE + 1];

static uint64_t read_clock(void *context)
{
	(void)context;
	return stage.now_ms;
}

static void handle(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	(void)context;
	if (stage.places > 0 && stage.kept_count == stage.places && http_server_put_off(reply))
		return;
	stage.calls++;
	snprintf(stage.key, sizeof(stage.key), "%s", request->rest);
	stage.now_ms += stage.call_ms;
	reply->content_type = "text/plain";
	evbuffer_add_printf(reply->text, "got %zu.", request->size);
	if (strcmp(request->rest, "large") == 0)
		evbuffer_add(reply->text, filler, VALUE_SIZE);
	reply->is_deferred = strcmp(request->rest, "later") == 0;
	if (reply->is_deferred)
		stage.kept[stage.kept_count++] = reply;
}

static void begin_with(struct http_limits limits)
{
	static const struct admin_route raw[] = { { ADMIN_PUT, "/items/*", handle },
						  { ADMIN_GET, "/items/*", handle },
						  { ADMIN_GET, NULL, NULL } };
	static const struct admin_route json[] = { { ADMIN_GET, "/v1/live", handle },
						   { ADMIN_POST, "/order", handle },
						   { ADMIN_GET, NULL, NULL } };
	const struct http_server_options options = { &stage.router, &stage.log, .limits = limits };

	stage = (struct stage){ .world = { .now_ms = read_clock, .unix_ms = read_clock },
				.base = event_base_new(),
				.router = { .value_size_max = VALUE_SIZE,
					    .table_count = 2,
					    .tables = { { raw, NULL, true },
							{ json, NULL, false } } } };
	stage.log = (struct log){ open_memstream(&stage.logged, &stage.logged_size), LOG_LEVEL_INFO,
				  &stage.world };
	secret_token_set(&stage.router.token, TOKEN, strlen(TOKEN));
	stage.server = http_server_create(stage.base, &options);
	CU_ASSERT_PTR_NOT_NULL_FATAL(stage.server);
}

/* The large pool has room for one value. */
static void begin(void)
{
	begin_with((struct http_limits){ .small_size_max = 256 << 10,
					 .large_size_max = VALUE_SIZE * 3 / 2,
					 .small_value_size_max = 20000 });
}

static void end(void)
{
	http_server_destroy(stage.server);
	while (stage.kept_count > 0)
		admin_reply_finish(stage.kept[--stage.kept_count]);
	for (uint32_t i = 0; i < stage.client_count; i++)
		close(stage.clients[i]);
	event_base_free(stage.base);
	fclose(stage.log.stream);
	free(stage.logged);
}

static void send_bytes(int client, const char *bytes, size_t size)
{
	CU_ASSERT_EQUAL(send(client, bytes, size, MSG_NOSIGNAL), (ssize_t)size);
	event_base_loop(stage.base, EVLOOP_NONBLOCK);
}

static void say(int client, const char *text)
{
	send_bytes(client, text, strlen(text));
}

/* A new client sends 'text', and so many bytes behind it. */
static int client_with(const char *text, size_t filler_size)
{
	int pair[2];

	CU_ASSERT_FATAL(stage.client_count < CLIENTS_MAX &&
			socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0);
	setsockopt(pair[1], SOL_SOCKET, SO_SNDBUF, &(int){ 16384 }, sizeof(int));
	stage.clients[stage.client_count++] = pair[0];
	http_server_adopt(stage.server, pair[1], NULL);
	say(pair[0], text);
	send_bytes(pair[0], filler, filler_size);
	return pair[0];
}

static bool hears(int client, const char *part)
{
	const ssize_t size = recv(client, stage.heard, sizeof(stage.heard) - 1, 0);

	stage.heard[size > 0 ? size : 0] = '\0';
	return strstr(stage.heard, part) != NULL;
}

static bool is_closed(int client)
{
	return send(client, "", 0, MSG_NOSIGNAL) < 0;
}

static bool has_logged(const char *part)
{
	fflush(stage.log.stream);
	return strstr(stage.logged, part) != NULL;
}

/* Once nothing else is to do, the next event is the look at the deadlines. */
static void pass(uint32_t ms)
{
	event_base_loop(stage.base, EVLOOP_NONBLOCK);
	stage.now_ms += ms;
	event_base_loop(stage.base, EVLOOP_ONCE);
	event_base_loop(stage.base, EVLOOP_NONBLOCK);
}

static void admitted_connections_and_their_requests_are_listed(void)
{
	struct census_client rows[16] = {};
	uint32_t count = 0;

	begin();
	say(client_with(PUT_SMALL, 0), PUT_SMALL);
	client_with(PUT_SMALL, 0);
	client_with(PROBE, 0);
	client_with("GET /items/a HTTP/1.1\r\n\r\n", 0);
	pass(500);
	http_server_end_client_period(stage.server, 500);
	http_server_read_clients(stage.server, (struct census_table){ rows, 16 });
	for (const struct census_client *row = rows; row < rows + 16; row++) {
		if (!row->protocol)
			continue;
		count++;
		CU_ASSERT_STRING_EQUAL(row->user, "(token)");
		CU_ASSERT(row->connection_count == 2 && row->requests == 6);
	}
	CU_ASSERT_EQUAL(count, 1);
	end();
}

static void the_head_is_judged_before_the_body(void)
{
	int client;

	begin();
	client = client_with("PUT /items/a HTTP/1.1\r\nContent-Length: 100000\r\n\r\n", 0);
	CU_ASSERT(hears(client, " 401 "));
	send_bytes(client, filler, VALUE_SIZE);
	CU_ASSERT(recv(client, stage.heard, 1, 0) < 0);
	pass(1000);
	CU_ASSERT(recv(client, stage.heard, 1, 0) == 0);
	CU_ASSERT(hears(client_with(PUT "Content-Length: 100001\r\n\r\n", 0), "at most 100000"));
	CU_ASSERT(hears(client_with("POST /order" LOGIN "Content-Length: 100001\r\n\r\n", 0),
			" 413 "));
	CU_ASSERT(hears(client_with("GET /v1/live HTTP/1.1\r\nContent-Length: 16385\r\n\r\n", 0),
			" 413 "));
	client = client_with("GET /items/a HTTP/1.1\r\n\r\n", 0);
	CU_ASSERT(hears(client, " 401 ") && stage.calls == 0);
	say(client, PUT "Expect: 100-continue\r\nContent-Length: 2\r\n\r\n");
	CU_ASSERT(hears(client, " 100 "));
	say(client, "ab");
	CU_ASSERT(hears(client, "got 2."));
	end();
}

static void chunks_and_heads_have_limits(void)
{
	int client;

	begin();
	client = client_with(PUT_CHUNKS "1\r\na\r\n1869f\r\n", VALUE_SIZE - 1);
	say(client, "\r\n0\r\nAuthorization: none\r\n\r\n");
	CU_ASSERT(hears(client, "got 100000."));
	say(client, PUT_CHUNKS "3 ; x = y \r\n\n\r\r\r\n0;z\r\nNote: 1\n\n");
	CU_ASSERT(hears(client, "got 3."));
	CU_ASSERT(hears(client_with(PUT_CHUNKS "ffffff\r\n", VALUE_SIZE + 1), " 413 "));
	CU_ASSERT(hears(client_with(PUT_CHUNKS "0\r\nLong: ", 83000), " 400 "));
	CU_ASSERT(hears(client_with(PUT "Long: ", 17000), "at most 16384 bytes"));
	end();
}

static void an_unclear_length_hides_no_request(void)
{
	static const char *const unclear[] = {
		PUT "Content-Length: 1\r\nContent-Length: 2\r\n\r\nab",
		PUT "Content-Length : 2\r\n\r\nab",
		PUT "Content-Length:\r\n\r\nab",
		PUT "Content-Length: 1\r\n 2\r\n\r\nab",
		PUT "Other: a\rContent-Length: 2\r\n\r\nab",
		PUT "Transfer-Encoding: identity\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
		PUT "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
		PUT "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
		PUT_CHUNKS "2\r\nabXY0\r\n\r\n",
		PUT_CHUNKS "2\r\nabc\n0\r\n\r\n",
		PUT_CHUNKS "2\r\nab\rX0\r\n\r\n",
		PUT_CHUNKS "2\rXab\r\n0\r\n\r\n",
		PUT_CHUNKS "2;x\ny\r\nab\r\n0\r\n\r\n",
		PUT_CHUNKS "2\r\nab\r\n0;x\ny\r\n\r\n",
		PUT_CHUNKS "2\r\nab\r\n0\r\n\rX",
		PUT_CHUNKS "2\r\nab\r\n0\r\nno colon\r\n\r\n",
	};

	begin();
	for (size_t i = 0; i < sizeof(unclear) / sizeof(unclear[0]); i++)
		CU_ASSERT(hears(client_with(unclear[i], 0), " 400 "));
	CU_ASSERT_EQUAL(stage.calls, 0);
	end();
}

static void a_part_of_a_value_is_refused(void)
{
	begin();
	CU_ASSERT(hears(client_with(PUT_RANGE "6-7/8\r\n\r\nab", 0), " 400 "));
	CU_ASSERT(hears(client_with(PUT_RANGE "0-1/8\r\n\r\nab", 0), " 400 "));
	CU_ASSERT_EQUAL(stage.calls, 0);
	CU_ASSERT(hears(client_with(PUT_RANGE "0-1/2\r\n\r\nab", 0), "got 2."));
	end();
}

static void a_body_without_a_length_is_refused(void)
{
	begin();
	CU_ASSERT(hears(client_with(POST "\r\n{\"delay_ms\":60000}", 0), " 411 "));
	CU_ASSERT(hears(client_with(PUT "\r\nHello", 0), " 411 "));
	CU_ASSERT(hears(client_with(PUT "\r\n\r\n7", 0), " 411 "));
	CU_ASSERT_EQUAL(stage.calls, 0);
	CU_ASSERT(hears(client_with(POST "\r\n", 0), " 200 "));
	CU_ASSERT(hears(client_with(PUT "\r\n\r\nDEL", 0), "got 0."));
	CU_ASSERT(hears(client_with(PUT "\r\n" PUT_SMALL, 0), "got 2."));
	end();
}

static void requests_come_in_all_forms(void)
{
	int client;

	begin();
	client = client_with("", 0);
	for (const char *at = PUT "Empty:\r\nContent-Length: 2 \r\n\r\nab"; *at; at++)
		send_bytes(client, at, 1);
	CU_ASSERT(hears(client, "got 2."));
	say(client,
	    PUT "Connection: Upgrade\r\nUpgrade: h2c\r\nContent-Length: 1\r\n\r\na" PUT_SMALL);
	CU_ASSERT(hears(client, "got 1.HTTP/1.1 200") && strstr(stage.heard, "got 2."));
	say(client, "GET /items/\xc3\xa4\"" LOGIN "\r\n");
	CU_ASSERT(hears(client, "got 0."));
	say(client, "GET /v1/live HTTP/1.0\r\n\r\n");
	CU_ASSERT(hears(client, "Content-Length: 6\r\n") && recv(client, stage.heard, 1, 0) == 0);
	end();
}

static void large_bodies_wait_in_line_and_small_ones_pass(void)
{
	int stalled, second, third;

	begin();
	stalled = client_with(PUT_LARGE, VALUE_SIZE / 2);
	second = client_with(PUT_LARGE, VALUE_SIZE - 1);
	third = client_with(PUT_LARGE, VALUE_SIZE);
	CU_ASSERT(hears(client_with(PUT_SMALL, 0), "got 2.") && stage.calls == 1);
	CU_ASSERT(hears(client_with(PUT "Content-Length: 20000\r\n\r\n", 20000), "got 20000."));
	pass(HTTP_STALL_MS - 1);
	say(stalled, "a");
	CU_ASSERT_FALSE(hears(stalled, "HTTP"));
	pass(1);
	CU_ASSERT(hears(stalled, "not applied") && stage.calls == 2);
	say(second, "a");
	CU_ASSERT(hears(second, "got 100000.") && hears(third, "got 100000."));
	end();
}

static void an_unread_reply_stops_its_pipeline_and_gives_way(void)
{
	int deaf, writer;

	begin();
	deaf = client_with("GET /items/large" LOGIN "\r\n" PROBE, 0);
	pass(HTTP_STALL_MS);
	CU_ASSERT(stage.calls == 1 && !is_closed(deaf));
	writer = client_with(PUT_LARGE, VALUE_SIZE);
	pass(0);
	CU_ASSERT(is_closed(deaf) && hears(writer, "got 100000.") && has_logged("closed a slow"));
	end();
}

static void a_large_reply_is_reserved_before_it_is_made(void)
{
	int writer;

	begin();
	client_with("GET /items/later" LOGIN "\r\n", 0);
	writer = client_with(PUT_LARGE, VALUE_SIZE - 1);
	CU_ASSERT_EQUAL(admin_reply_reserve(stage.kept[0], VALUE_SIZE), -ENOBUFS);
	admin_reply_finish(stage.kept[--stage.kept_count]);
	say(writer, "a");
	CU_ASSERT_FATAL(stage.kept_count == 1 && !hears(stage.clients[0], "HTTP"));
	CU_ASSERT_EQUAL(admin_reply_reserve(stage.kept[0], VALUE_SIZE), 0);
	writer = client_with(PUT_LARGE, VALUE_SIZE);
	pass(ADMIN_TIMEOUT_S * 1000);
	CU_ASSERT_FALSE(hears(writer, "HTTP"));
	pass(50000);
	CU_ASSERT(hears(writer, " 503 "));
	writer = client_with(PUT_LARGE, VALUE_SIZE);
	http_server_wind_down(stage.server);
	pass(500);
	CU_ASSERT(hears(writer, " 503 "));
	end();
}

static void a_path_may_have_blanks_and_a_head_many_lines(void)
{
	int client;

	begin();
	client = client_with("GET /items/a HTTP/1.0 \tb" LOGIN, 0);
	for (uint32_t i = 0; i < 4000; i++)
		say(client, "a: b\r\n");
	say(client, "\r\n");
	CU_ASSERT(hears(client, "HTTP/1.1 200"));
	CU_ASSERT_STRING_EQUAL(stage.key, "a HTTP/1.0 \tb");
	CU_ASSERT(hears(client_with("GET /items/a b\r\n", 0), " 400 "));
	CU_ASSERT(hears(client_with("GET /v1/live\r\n", 0), " 400 "));
	end();
}

static void large_json_waits_for_the_memory_to_parse_it(void)
{
	int writer, client;

	begin();
	writer = client_with(PUT_LARGE, VALUE_SIZE - 1);
	client = client_with(POST_JSON "30010\r\n\r\n{\"a\":\"\\\"", 0);
	for (uint32_t i = 0; i < 1000; i++)
		say(client, ",,,,,,,,,,");
	send_bytes(client, filler, 20000);
	say(client, "\"}");
	CU_ASSERT_FALSE(hears(client, "HTTP"));
	say(writer, "a");
	CU_ASSERT(hears(client, " 200 "));
	say(client, POST_JSON "15009\r\n\r\n{\"a\":[");
	for (uint32_t i = 0; i < 5000; i++)
		say(client, "{},");
	say(client, "0]}");
	CU_ASSERT(hears(client, "at most 8192 elements"));
	end();
}

static void unfinished_heads_give_way_to_all_others(void)
{
	uint32_t open_count = 0;
	int writer;

	begin();
	writer = client_with(PUT "Content-Length: 16000\r\n\r\n", 15999);
	for (uint32_t i = 0; i < 40; i++, stage.now_ms++)
		client_with("GET /", 16000);
	for (uint32_t i = 0; i < stage.client_count; i++)
		open_count += !is_closed(stage.clients[i]);
	CU_ASSERT(open_count <= 16);
	say(writer, "a");
	CU_ASSERT(hears(writer, "got 16000.") && hears(client_with(PROBE, 0), " 200 "));
	end();
}

static void what_waits_in_sockets_counts(void)
{
	begin();
	for (uint32_t i = 0; i < 6; i++, stage.now_ms++)
		client_with(PUT_LARGE, VALUE_SIZE - 1);
	CU_ASSERT(hears(stage.clients[1], " 503 "));
	end();
}

static uint64_t lend(void *is_lent, bool is_wanted)
{
	*(bool *)is_lent = is_wanted;
	return is_wanted ? 4 * VALUE_SIZE : 0;
}

static void a_busy_server_borrows_and_repays(void)
{
	bool is_lent = false;

	begin();
	http_server_set_lender(stage.server, (struct admin_lender){ lend, &is_lent, NULL });
	client_with(PUT_LARGE, VALUE_SIZE - 1);
	CU_ASSERT(hears(client_with(PUT_LARGE, VALUE_SIZE), "got 100000.") && is_lent);
	pass(60000);
	CU_ASSERT_FALSE(is_lent);
	end();
}

/* The gauge of gauge_files.h finds memory short above 90 MiB, and its limit exceeded above 100. */
enum { AMPLE_MIB = 10, NEARLY_SHORT_MIB = 90, SHORT_MIB = 95, OVER_MIB = 101 };

static void set_resident(const struct gauge_files *files, uint32_t mib)
{
	gauge_files_set_resident(files, mib);
	memory_gauge_measure(files->gauge);
	stage.now_ms++;
}

/* The pools could take every client. At least, the large one has room for one value. */
static void begin_with_gauge(struct gauge_files *files, uint32_t resident_mib, uint64_t extra_size)
{
	begin_with((struct http_limits){ .small_size_max = 64 << 20,
					 .large_size_max = 64 << 20,
					 .small_value_size_max = 20000,
					 .small_size_min = 256 << 10,
					 .large_size_min = VALUE_SIZE * 3 / 2,
					 .extra_size = extra_size });
	gauge_files_open(files, 0, NULL);
	set_resident(files, resident_mib);
	http_server_set_lender(stage.server, (struct admin_lender){ .gauge = files->gauge });
}

static void large_bodies_wait_while_the_node_has_no_room(void)
{
	struct gauge_files files;
	int second;

	begin_with_gauge(&files, NEARLY_SHORT_MIB, 0);
	client_with(PUT_LARGE, VALUE_SIZE - 1);
	second = client_with(PUT_LARGE, VALUE_SIZE);
	CU_ASSERT_EQUAL(stage.calls, 0);
	set_resident(&files, AMPLE_MIB);
	pass(1);
	CU_ASSERT(hears(second, "got 100000."));
	end();
	gauge_files_close(&files);
}

static void extra_memory_lasts_until_memory_is_short(void)
{
	struct gauge_files files;

	begin_with_gauge(&files, NEARLY_SHORT_MIB, VALUE_SIZE);
	client_with(PUT_LARGE, VALUE_SIZE - 1);
	CU_ASSERT(hears(client_with(PUT_LARGE, VALUE_SIZE), "got 100000."));
	set_resident(&files, SHORT_MIB);
	CU_ASSERT_FALSE(hears(client_with(PUT_LARGE, VALUE_SIZE), "got 100000."));
	end();
	gauge_files_close(&files);
}

static void unfinished_heads_give_way_when_the_room_shrinks(void)
{
	struct gauge_files files;

	begin_with_gauge(&files, AMPLE_MIB, 0);
	for (uint32_t i = 0; i < 40; i++, stage.now_ms++)
		client_with("GET /items/a HTTP/1.1\r\nLong: ", 15000);
	CU_ASSERT_FALSE(is_closed(stage.clients[0]));
	set_resident(&files, SHORT_MIB);
	CU_ASSERT(hears(client_with(PROBE, 0), " 200 "));
	CU_ASSERT(is_closed(stage.clients[0]));
	end();
	gauge_files_close(&files);
}

/* Three uploads stall. Returns how many are refused after so long with so much resident memory. */
static uint64_t uploads_refused_at(uint32_t resident_mib, uint32_t ms)
{
	struct gauge_files files;
	uint64_t count;

	begin_with_gauge(&files, AMPLE_MIB, 0);
	for (uint32_t i = 0; i < 3; i++)
		client_with(PUT_LARGE, VALUE_SIZE - 1);
	set_resident(&files, resident_mib);
	pass(0);
	pass(ms);
	count = http_server_counts(stage.server).memory_full;
	end();
	gauge_files_close(&files);
	return count;
}

static void uploads_give_way_to_a_node_that_lacks_memory(void)
{
	CU_ASSERT_EQUAL(uploads_refused_at(AMPLE_MIB, HTTP_STALL_MS), 0);
	CU_ASSERT_EQUAL(uploads_refused_at(SHORT_MIB, HTTP_STALL_MS / 2), 0);
	CU_ASSERT_EQUAL(uploads_refused_at(SHORT_MIB, HTTP_STALL_MS), 2);
	CU_ASSERT_EQUAL(uploads_refused_at(OVER_MIB, 0), 2);
}

static void open_requests_leave_room_for_probes(void)
{
	begin();
	for (uint32_t i = 0; i < 20; i++, stage.now_ms += 20)
		say(client_with("GET /items/later" LOGIN "Long: ", 15000), "\r\n\r\n");
	CU_ASSERT(hears(stage.clients[stage.kept_count], " 503 "));
	CU_ASSERT(hears(client_with(PROBE, 0), " 200 "));
	end();
}

static void a_head_cannot_trickle(void)
{
	int head, body;

	begin();
	head = client_with("GET /", 0);
	body = client_with(PUT_LARGE, 1);
	pass(ADMIN_TIMEOUT_S * 1000 - 1);
	say(head, "a");
	say(body, "a");
	pass(1);
	CU_ASSERT(is_closed(head) && !is_closed(body));
	end();
}

static void a_pipeline_leaves_the_thread_to_other_work(void)
{
	static const char pipeline[] = PROBE PROBE PROBE PROBE PROBE PROBE;

	begin();
	stage.call_ms = HTTP_TURN_MS;
	CU_ASSERT(send(client_with("", 0), pipeline, strlen(pipeline), 0) > 0);
	event_base_loop(stage.base, EVLOOP_ONCE);
	CU_ASSERT(stage.calls <= 2);
	event_base_loop(stage.base, EVLOOP_NONBLOCK);
	CU_ASSERT_EQUAL(stage.calls, 6);
	end();
}

static void the_log_has_commands_and_refusals_but_no_key(void)
{
	begin();
	client_with("GET /items/4f9a17c2 HTTP/1.1\r\n\r\nGET /item/4f9a17c2" LOGIN "\r\n"
		    "GET /v1/live?prefix=4f9a17c2" LOGIN "\r\n" PUT_SMALL "POST /order" LOGIN
		    "Content-Type: application/json\r\nContent-Length: 7\r\n\r\n{\"n\":1}",
		    0);
	CU_ASSERT(has_logged("refused status=401 path=\"/items/*\" method=GET client=unix user=-"));
	CU_ASSERT(has_logged("user=(token) method=POST path=\"/order\" status=200 body={\"n\":1}"));
	CU_ASSERT_FALSE(has_logged("4f9a17c2"));
	end();
}

static void a_small_request_waits_for_a_place_apart_from_pipelines(void)
{
	int client;

	begin();
	stage.places = 1;
	for (uint32_t i = 0; i < 20; i++)
		client_with("GET /items/later" LOGIN "\r\nGET /items/later" LOGIN "\r\n", 0);
	client = client_with(PUT_SMALL, 0);
	CU_ASSERT_FALSE(hears(client, "HTTP"));
	for (uint32_t i = 0; i < 2; i++) {
		admin_reply_finish(stage.kept[--stage.kept_count]);
		event_base_loop(stage.base, EVLOOP_NONBLOCK);
	}
	CU_ASSERT(hears(client, "got 2."));
	pass(ADMIN_TIMEOUT_S * 1000);
	CU_ASSERT(hears(stage.clients[19], " 503 "));
	client = client_with(PUT_SMALL, 0);
	http_server_wind_down(stage.server);
	event_base_loop(stage.base, EVLOOP_NONBLOCK);
	CU_ASSERT(hears(client, "not applied"));
	end();
}

static void a_connection_between_small_requests_is_spared(void)
{
	int client;

	begin();
	client = client_with(PUT_SMALL, 0);
	stage.now_ms += 1000;
	for (uint32_t i = 0; i < 6; i++)
		client_with(PUT_LARGE, VALUE_SIZE - 1);
	CU_ASSERT(http_server_counts(stage.server).memory_full > 0 && !is_closed(client));
	end();
}

/* The first clients fill the reserve of modest connections, and the last ones overdraw the pool. */
static void a_new_connection_is_spared_although_the_reserve_is_full(void)
{
	int probe;

	begin();
	for (uint32_t i = 0; i < 20; i++)
		client_with(PUT "Content-Length: 9000\r\n\r\n", 0);
	probe = client_with("", 0);
	stage.now_ms += 100;
	for (uint32_t i = 0; i < 10; i++)
		client_with(PUT "Content-Length: 19000\r\n\r\n", 0);
	CU_ASSERT(http_server_counts(stage.server).memory_full > 0 && !is_closed(probe));
	end();
}

static void a_header_that_could_be_read_in_two_ways_is_refused(void)
{
	begin();
	CU_ASSERT(hears(client_with(PUT "Host: a\r\nhost: b\r\n\r\n", 0), "two hosts"));
	CU_ASSERT(hears(client_with(PUT "Host : a\r\n\r\n", 0), " 400 "));
	CU_ASSERT(hears(client_with(PUT "If-None-Match\t: *\r\n\r\n", 0), " 400 "));
	CU_ASSERT_EQUAL(stage.calls, 0);
	CU_ASSERT(
		hears(client_with(PUT "Content-Type : text/plain\r\nConnection : close\r\n\r\n", 0),
		      "got 0."));
	end();
}

static void a_wrong_method_learns_the_right_ones(void)
{
	begin();
	CU_ASSERT(hears(client_with("PUT /order" LOGIN "\r\n", 0), "\r\nAllow: POST\r\n"));
	end();
}

static void the_client_says_whether_its_connection_stays(void)
{
	begin();
	CU_ASSERT(hears(client_with(PUT "Connection: close\r\n\r\n", 0), "Connection: close"));
	CU_ASSERT(hears(client_with("GET /v1/live HTTP/1.0\r\n\r\n", 0), "Connection: close"));
	CU_ASSERT(hears(client_with("GET /v1/live HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", 0),
			"Connection: keep-alive"));
	end();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_head_is_judged_before_the_body),
		UNIT_TEST(admitted_connections_and_their_requests_are_listed),
		UNIT_TEST(chunks_and_heads_have_limits),
		UNIT_TEST(an_unclear_length_hides_no_request),
		UNIT_TEST(a_part_of_a_value_is_refused),
		UNIT_TEST(a_body_without_a_length_is_refused),
		UNIT_TEST(requests_come_in_all_forms),
		UNIT_TEST(large_bodies_wait_in_line_and_small_ones_pass),
		UNIT_TEST(an_unread_reply_stops_its_pipeline_and_gives_way),
		UNIT_TEST(a_large_reply_is_reserved_before_it_is_made),
		UNIT_TEST(unfinished_heads_give_way_to_all_others),
		UNIT_TEST(open_requests_leave_room_for_probes),
		UNIT_TEST(a_head_cannot_trickle),
		UNIT_TEST(a_pipeline_leaves_the_thread_to_other_work),
		UNIT_TEST(the_log_has_commands_and_refusals_but_no_key),
		UNIT_TEST(what_waits_in_sockets_counts),
		UNIT_TEST(a_busy_server_borrows_and_repays),
		UNIT_TEST(large_bodies_wait_while_the_node_has_no_room),
		UNIT_TEST(extra_memory_lasts_until_memory_is_short),
		UNIT_TEST(unfinished_heads_give_way_when_the_room_shrinks),
		UNIT_TEST(uploads_give_way_to_a_node_that_lacks_memory),
		UNIT_TEST(a_small_request_waits_for_a_place_apart_from_pipelines),
		UNIT_TEST(a_connection_between_small_requests_is_spared),
		UNIT_TEST(a_path_may_have_blanks_and_a_head_many_lines),
		UNIT_TEST(large_json_waits_for_the_memory_to_parse_it),
		UNIT_TEST(a_new_connection_is_spared_although_the_reserve_is_full),
		UNIT_TEST(a_header_that_could_be_read_in_two_ways_is_refused),
		UNIT_TEST(a_wrong_method_learns_the_right_ones),
		UNIT_TEST(the_client_says_whether_its_connection_stays),
		{ NULL, NULL },
	};

	memset(filler, 'x', sizeof(filler));
	return unit_run("http_server", tests);
}
