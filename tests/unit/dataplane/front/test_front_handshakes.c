/* SPDX-License-Identifier: BSD-3-Clause */
/* The thread of the handshakes, with this test as its front. */
#include "dataplane/core/core_clock.h"
#include "dataplane/front/front.h"

#include <poll.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "tests/unit/gauge_files.h"
#include "tests/unit/tls_fixture.h"

#define PATIENCE_MS 10000
#define NEVER_MS 1000000

static struct tls_fixture fixture;

struct stage {
	struct front_handshakes *handshakes;
	int epoll;
	uint32_t connection_count;
	uint32_t dealt_count;
};

static void begin(struct stage *stage, struct front_handshake_limits limits)
{
	SSL_CTX *context = tls_fixture_context(&fixture, tls_fixture_files(&fixture, PEM_NODE));

	stage->connection_count = 0;
	stage->epoll = epoll_create1(0);
	CU_ASSERT_FATAL(front_handshakes_create(&stage->handshakes, context, &limits,
						&stage->connection_count) == 0);
	SSL_CTX_free(context);
}

static void end(struct stage *stage)
{
	front_handshakes_destroy(stage->handshakes);
	close(stage->epoll);
}

static SSL *connect_client(struct stage *stage)
{
	struct front_incoming *arrival = calloc(1, sizeof(*arrival));
	int fds[2];

	CU_ASSERT_FATAL(arrival && socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
	__atomic_add_fetch(&stage->connection_count, 1, __ATOMIC_RELAXED);
	arrival->dealt_count = &stage->dealt_count;
	arrival->fd = fds[0];
	arrival->epoll = stage->epoll;
	arrival->event = (uintptr_t)arrival;
	CU_ASSERT_FATAL(front_handshakes_begin(stage->handshakes, arrival));
	return tls_fixture_client(&fixture, PEM_ANN, fds[1]);
}

/* Sends the client's first message, and returns whether the answer comes within 'ms'. */
static bool is_answered(SSL *client, int ms)
{
	struct pollfd answer = { SSL_get_fd(client), POLLIN, 0 };
	BIO *nothing = BIO_new(BIO_s_mem());

	/* The client does not see the answer yet, so its handshake stays unfinished. */
	SSL_set0_rbio(client, nothing);
	SSL_do_handshake(client);
	SSL_set0_rbio(client, BIO_new_socket(answer.fd, BIO_NOCLOSE));
	return poll(&answer, 1, ms) == 1;
}

static void finish(SSL *client)
{
	struct pollfd answer = { SSL_get_fd(client), POLLIN, 0 };

	for (uint32_t i = 0; i < 5 && SSL_do_handshake(client) != 1; i++)
		poll(&answer, 1, PATIENCE_MS);
}

/* Waits again after EINTR, with which epoll_wait() fails when a stopped process goes on. */
static int await_event(const struct stage *stage, struct epoll_event *event, int ms)
{
	return (int)TEMP_FAILURE_RETRY(epoll_wait(stage->epoll, event, 1, ms));
}

/* 'outcome' is "done", "left", or a part of the failure. */
static void expect_arrival(const struct stage *stage, const char *outcome)
{
	struct epoll_event event;
	struct front_incoming *arrival;

	CU_ASSERT_EQUAL_FATAL(await_event(stage, &event, PATIENCE_MS), 1);
	arrival = (void *)(uintptr_t)event.data.u64;
	CU_ASSERT_PTR_NOT_NULL(strstr(arrival->tls       ? "done"
				      : arrival->failure ? arrival->failure
							 : "left",
				      outcome));
	front_incoming_destroy(arrival);
}

static void a_handshake_has_a_deadline(void)
{
	struct stage stage;
	SSL *client;

	begin(&stage, (struct front_handshake_limits){ 4, 100, NEVER_MS, 0 });
	client = connect_client(&stage);
	expect_arrival(&stage, "too long");
	SSL_free(client);
	client = connect_client(&stage);
	is_answered(client, 0);
	expect_arrival(&stage, "too long");
	SSL_free(client);
	end(&stage);
}

static void no_handshake_begins_while_memory_is_short(void)
{
	struct gauge_files files;
	struct stage stage;
	SSL *client;

	gauge_files_open(&files, 0, NULL);
	gauge_files_set_resident(&files, GAUGE_LIMIT_MIB);
	memory_gauge_measure(files.gauge);
	begin(&stage, (struct front_handshake_limits){ 4, NEVER_MS, NEVER_MS, 0 });
	front_handshakes_set_gauge(stage.handshakes, files.gauge);
	client = connect_client(&stage);
	CU_ASSERT_FALSE(is_answered(client, 200));
	gauge_files_set_resident(&files, 1);
	memory_gauge_measure(files.gauge);
	finish(client);
	expect_arrival(&stage, "done");
	SSL_free(client);
	end(&stage);
	gauge_files_close(&files);
}

static void further_handshakes_wait_for_a_place(void)
{
	struct stage stage;
	SSL *silent, *first, *second;

	begin(&stage, (struct front_handshake_limits){ 1, NEVER_MS, NEVER_MS, 0 });
	silent = connect_client(&stage);
	first = connect_client(&stage);
	second = connect_client(&stage);
	CU_ASSERT_TRUE(is_answered(first, PATIENCE_MS));
	CU_ASSERT_FALSE(is_answered(second, 300));
	finish(first);
	expect_arrival(&stage, "done");
	finish(second);
	expect_arrival(&stage, "done");
	SSL_free(silent);
	expect_arrival(&stage, "left");
	SSL_free(first);
	SSL_free(second);
	end(&stage);
}

static void a_slow_handshake_gives_way(void)
{
	struct stage stage;
	SSL *slow, *next, *left_over;

	begin(&stage, (struct front_handshake_limits){ 1, NEVER_MS, 50, 0 });
	slow = connect_client(&stage);
	next = connect_client(&stage);
	left_over = connect_client(&stage);
	CU_ASSERT_TRUE(is_answered(slow, PATIENCE_MS));
	is_answered(next, 0);
	expect_arrival(&stage, "while others waited");
	finish(next);
	expect_arrival(&stage, "done");
	end(&stage);
	CU_ASSERT_EQUAL(read(SSL_get_fd(left_over), &(char){ 0 }, 1), 0);
	SSL_free(slow);
	SSL_free(next);
	SSL_free(left_over);
}

static void a_client_that_has_left_gets_no_signature(void)
{
	struct stage stage;
	SSL *first, *second;

	begin(&stage, (struct front_handshake_limits){ 1, NEVER_MS, NEVER_MS, 0 });
	first = connect_client(&stage);
	second = connect_client(&stage);
	CU_ASSERT_TRUE(is_answered(first, PATIENCE_MS));
	is_answered(second, 0);
	shutdown(SSL_get_fd(second), SHUT_WR);
	SSL_free(first);
	expect_arrival(&stage, "");
	expect_arrival(&stage, "");
	CU_ASSERT(read(SSL_get_fd(second), &(char){ 0 }, 1) <= 0);
	SSL_free(second);
	end(&stage);
}

/* Of four slow handshakes, the first and the last one get the full time. */
static void haste_comes_to_an_end(void)
{
	struct stage stage;
	SSL *clients[5];
	uint64_t began_ns;

	begin(&stage, (struct front_handshake_limits){ 1, NEVER_MS, 500, 0 });
	began_ns = core_clock_read_ns(CLOCK_MONOTONIC);
	for (uint32_t i = 0; i < 5; i++) {
		clients[i] = connect_client(&stage);
		is_answered(clients[i], 0);
	}
	for (uint32_t i = 0; i < 4; i++)
		expect_arrival(&stage, "while others waited");
	CU_ASSERT((core_clock_read_ns(CLOCK_MONOTONIC) - began_ns) / 1000000 > 1150);
	end(&stage);
	for (uint32_t i = 0; i < 5; i++)
		SSL_free(clients[i]);
}

/* Such a client begins all handshakes of its pool before it finishes one. */
static void a_slow_handshake_goes_on_while_connections_are_unused(void)
{
	struct stage stage;
	SSL *clients[4];

	begin(&stage, (struct front_handshake_limits){ 1, NEVER_MS, 20, 7 });
	for (uint32_t i = 0; i < 4; i++) {
		clients[i] = connect_client(&stage);
		CU_ASSERT_TRUE(is_answered(clients[i], PATIENCE_MS));
	}
	finish(clients[0]);
	expect_arrival(&stage, "done");
	end(&stage);
	for (uint32_t i = 0; i < 4; i++)
		SSL_free(clients[i]);
}

static void silent_clients_give_way_when_connections_are_scarce(void)
{
	struct stage stage;
	SSL *first, *second;

	begin(&stage, (struct front_handshake_limits){ 1, NEVER_MS, 10, 2 });
	first = connect_client(&stage);
	CU_ASSERT_EQUAL(await_event(&stage, &(struct epoll_event){ 0 }, 150), 0);
	second = connect_client(&stage);
	expect_arrival(&stage, "scarce");
	expect_arrival(&stage, "scarce");
	SSL_free(first);
	SSL_free(second);
	end(&stage);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_handshake_has_a_deadline),
		UNIT_TEST(haste_comes_to_an_end),
		UNIT_TEST(a_client_that_has_left_gets_no_signature),
		UNIT_TEST(no_handshake_begins_while_memory_is_short),
		UNIT_TEST(further_handshakes_wait_for_a_place),
		UNIT_TEST(a_slow_handshake_gives_way),
		UNIT_TEST(a_slow_handshake_goes_on_while_connections_are_unused),
		UNIT_TEST(silent_clients_give_way_when_connections_are_scarce),
		{ NULL, NULL },
	};
	int code;

	signal(SIGPIPE, SIG_IGN);
	tls_fixture_init(&fixture);
	code = unit_run("front_handshakes", tests);
	tls_fixture_fini(&fixture);
	return code;
}
