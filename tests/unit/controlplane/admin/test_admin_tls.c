/* SPDX-License-Identifier: BSD-3-Clause */
/* The limits of HTTPS handshakes, on a listener of this test. */
#include "controlplane/admin/admin_tls.h"

#include <arpa/inet.h>
#include <event2/buffer.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <signal.h>

#include "tests/unit/tls_fixture.h"

#define CLIENTS_MAX (ADMIN_TLS_HANDSHAKES_MAX + 1)

static struct tls_fixture fixture;

struct stage {
	struct world world;
	struct log log;
	struct event_base *base;
	struct evconnlistener *listener;
	struct listener_guard guard;
	struct admin_tls *tls;
	uint32_t client_count;
	uint32_t accepted;
	int clients[CLIENTS_MAX];
	struct bufferevent *connections[CLIENTS_MAX];
};

static void on_accept(struct evconnlistener *listener, evutil_socket_t fd, struct sockaddr *address,
		      int size, void *context)
{
	struct stage *stage = context;
	struct bufferevent *connection = admin_tls_accept(stage->tls);

	(void)listener, (void)address, (void)size;
	stage->connections[stage->accepted++] = connection;
	bufferevent_setfd(connection, fd);
}

/* So many clients connect, and say nothing. */
static void begin(struct stage *stage, uint32_t client_count, uint32_t handshake_ms_max)
{
	SSL_CTX *context = tls_fixture_context(&fixture, tls_fixture_files(&fixture, PEM_NODE));
	struct sockaddr_in address = { .sin_family = AF_INET,
				       .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t size = sizeof(address);

	*stage = (struct stage){ .base = event_base_new(), .client_count = client_count };
	world_os_init(&stage->world);
	stage->log = (struct log){ stderr, LOG_LEVEL_ERROR, &stage->world };
	stage->listener =
		evconnlistener_new_bind(stage->base, on_accept, stage, LEV_OPT_CLOSE_ON_FREE, 128,
					(struct sockaddr *)&address, sizeof(address));
	CU_ASSERT_FATAL(stage->listener && listener_guard_init(&stage->guard, stage->listener,
							       "admin", &stage->log) == 0);
	stage->tls = admin_tls_create(stage->base, context, &stage->guard, handshake_ms_max,
				      &stage->log);
	SSL_CTX_free(context);
	getsockname(evconnlistener_get_fd(stage->listener), (struct sockaddr *)&address, &size);
	for (uint32_t i = 0; i < client_count; i++) {
		stage->clients[i] = socket(AF_INET, SOCK_STREAM, 0);
		CU_ASSERT_FATAL(connect(stage->clients[i], (struct sockaddr *)&address, size) == 0);
	}
}

static void end(struct stage *stage)
{
	for (uint32_t i = 0; i < stage->accepted; i++)
		bufferevent_free(stage->connections[i]);
	for (uint32_t i = 0; i < stage->client_count; i++)
		close(stage->clients[i]);
	listener_guard_fini(&stage->guard);
	evconnlistener_free(stage->listener);
	admin_tls_destroy(stage->tls);
	event_base_free(stage->base);
}

static bool is_closed(int client)
{
	char bytes[16];

	return recv(client, bytes, sizeof(bytes), MSG_DONTWAIT) >= 0;
}

static void await_error(struct stage *stage)
{
	for (uint32_t i = 0; i < 20 && admin_tls_errors(stage->tls) == 0; i++)
		event_base_loop(stage->base, EVLOOP_ONCE);
}

static void a_period_accepts_only_some(void)
{
	struct stage stage;

	begin(&stage, ADMIN_TLS_ACCEPTS_MAX + 1, 1000000);
	event_base_loop(stage.base, EVLOOP_ONCE);
	CU_ASSERT_EQUAL(stage.accepted, ADMIN_TLS_ACCEPTS_MAX);
	for (uint32_t i = 0; i < 10 && stage.accepted < stage.client_count; i++)
		event_base_loop(stage.base, EVLOOP_ONCE);
	CU_ASSERT_EQUAL(stage.accepted, stage.client_count);
	end(&stage);
}

static void one_too_many_ends_the_oldest(void)
{
	struct stage stage;

	begin(&stage, CLIENTS_MAX, 1000000);
	await_error(&stage);
	CU_ASSERT_EQUAL(admin_tls_errors(stage.tls), 1);
	CU_ASSERT(is_closed(stage.clients[0]) && !is_closed(stage.clients[1]));
	end(&stage);
}

static void a_silent_client_gives_its_place_up_first(void)
{
	struct stage stage;

	begin(&stage, CLIENTS_MAX, 1000000);
	CU_ASSERT_EQUAL(send(stage.clients[0], "\x16", 1, 0), 1);
	await_error(&stage);
	CU_ASSERT(!is_closed(stage.clients[0]) && is_closed(stage.clients[1]));
	end(&stage);
}

static void a_turn_takes_one_change_of_keys(void)
{
	const uint32_t changes = 10;
	const int on = 1;
	struct stage stage;
	uint32_t turns = 0;
	SSL *client;

	begin(&stage, 1, 1000000);
	fcntl(stage.clients[0], F_SETFL, O_NONBLOCK);
	setsockopt(stage.clients[0], IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	client = tls_fixture_client(&fixture, PEM_ANN, dup(stage.clients[0]));
	for (uint32_t i = 0; i < 100 && SSL_do_handshake(client) != 1; i++)
		event_base_loop(stage.base, EVLOOP_ONCE);
	CU_ASSERT_FATAL(SSL_is_init_finished(client));
	bufferevent_enable(stage.connections[0], EV_READ);
	for (uint32_t i = 0; i < changes; i++)
		CU_ASSERT(SSL_key_update(client, SSL_KEY_UPDATE_NOT_REQUESTED) &&
			  SSL_do_handshake(client) == 1);
	CU_ASSERT_EQUAL(SSL_write(client, "ask", 3), 3);
	while (evbuffer_get_length(bufferevent_get_input(stage.connections[0])) == 0 &&
	       turns++ < 100)
		event_base_loop(stage.base, EVLOOP_ONCE);
	CU_ASSERT(turns >= changes / 2 && turns <= 100);
	SSL_free(client);
	end(&stage);
}

static void a_handshake_has_a_deadline(void)
{
	struct stage stage;

	begin(&stage, 1, 50);
	await_error(&stage);
	CU_ASSERT(admin_tls_errors(stage.tls) == 1 && is_closed(stage.clients[0]));
	end(&stage);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_period_accepts_only_some),
		UNIT_TEST(one_too_many_ends_the_oldest),
		UNIT_TEST(a_silent_client_gives_its_place_up_first),
		UNIT_TEST(a_turn_takes_one_change_of_keys),
		UNIT_TEST(a_handshake_has_a_deadline),
		{ NULL, NULL },
	};
	int code;

	signal(SIGPIPE, SIG_IGN);
	tls_fixture_init(&fixture);
	code = unit_run("admin_tls", tests);
	tls_fixture_fini(&fixture);
	return code;
}
