/* SPDX-License-Identifier: BSD-3-Clause */
/* Where and in which order the handshakes of HTTPS are done. Their limits are tested with the thread, in test_front_handshakes.c. */
#include "controlplane/admin/http/admin_tls.h"

#include <signal.h>
#include <sys/socket.h>

#include "dataplane/front/front.h"
#include "tests/unit/tls_fixture.h"

#define STALLED_COUNT (7 * ADMIN_TLS_HANDSHAKES_MAX)

static struct tls_fixture fixture;

static uint64_t read_still_clock(void *context)
{
	(void)context;
	return 0;
}

static void adopt(void *count, int fd, struct tls_stream *stream)
{
	++*(uint32_t *)count;
	tls_stream_destroy(stream);
	close(fd);
}

static int connect_to(struct admin_tls *tls, const char *first_bytes)
{
	int pair[2];

	CU_ASSERT_FATAL(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
	CU_ASSERT(send(pair[0], first_bytes, strlen(first_bytes), 0) >= 0);
	admin_tls_accept(tls, pair[1]);
	return pair[0];
}

/* The event loop does not run until the client's handshake is complete. */
static void a_prober_passes_a_storm_without_the_control_thread(void)
{
	SSL_CTX *context = tls_fixture_context(&fixture, tls_fixture_files(&fixture, PEM_NODE));
	struct event_base *base = event_base_new();
	const struct world world = { .now_ms = read_still_clock };
	const struct log log = { stderr, LOG_LEVEL_ERROR, &world };
	uint32_t adopted = 0;
	struct admin_tls *tls = admin_tls_create(base, context, adopt, &adopted, &log);
	int stalled[STALLED_COUNT];
	SSL *prober;

	CU_ASSERT_PTR_NOT_NULL_FATAL(tls);
	/* A storm leaves a client 200 ms, and an emulator needs longer for a first handshake. */
	prober = tls_fixture_client(&fixture, PEM_ANN, connect_to(tls, ""));
	CU_ASSERT_EQUAL_FATAL(SSL_do_handshake(prober), 1);
	while (adopted == 0 && admin_tls_errors(tls) == 0)
		event_base_loop(base, EVLOOP_ONCE);
	SSL_free(prober);
	CU_ASSERT_EQUAL(adopted, 1);
	adopted = 0;
	for (uint32_t i = 0; i < STALLED_COUNT; i++)
		stalled[i] = connect_to(tls, "\x16");
	admin_tls_note_prober(tls, FRONT_CLIENT_UNIX);
	prober = tls_fixture_client(&fixture, PEM_ANN, connect_to(tls, ""));
	CU_ASSERT_EQUAL_FATAL(SSL_do_handshake(prober), 1);
	while (adopted == 0 && admin_tls_errors(tls) < STALLED_COUNT)
		event_base_loop(base, EVLOOP_ONCE);
	CU_ASSERT(adopted == 1 && admin_tls_errors(tls) < STALLED_COUNT * 3 / 4);
	admin_tls_destroy(tls);
	for (uint32_t i = 0; i < STALLED_COUNT; i++)
		close(stalled[i]);
	SSL_free(prober);
	SSL_CTX_free(context);
	event_base_free(base);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_prober_passes_a_storm_without_the_control_thread),
		{ NULL, NULL },
	};
	int code;

	signal(SIGPIPE, SIG_IGN);
	tls_fixture_init(&fixture);
	code = unit_run("admin_tls", tests);
	tls_fixture_fini(&fixture);
	return code;
}
