/* SPDX-License-Identifier: BSD-3-Clause */
/* Where and in which order the handshakes of HTTPS are done. Their limits are tested with the thread, in test_front_handshakes.c. */
#include "controlplane/admin/http/admin_tls.h"

#include <fcntl.h>
#include <linux/sockios.h>
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "dataplane/core/core_clock.h"
#include "dataplane/front/front.h"
#include "tests/unit/tls_fixture.h"

#define STALLED_COUNT (7 * ADMIN_TLS_HANDSHAKES_MAX)
#define PATIENCE_MS 60000

static struct tls_fixture fixture;
/* While this is not 0, the monotonic clock stands at this time. */
static _Atomic long monotonic_ms;

/* This replaces the C library's function, so that a handshake ages only when the test says so. */
int clock_gettime(clockid_t id, struct timespec *time)
{
	const long ms = monotonic_ms;

	if (id != CLOCK_MONOTONIC || ms == 0)
		return (int)syscall(SYS_clock_gettime, id, time);
	*time = (struct timespec){ ms / 1000, ms % 1000 * 1000000 };
	return 0;
}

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

static bool has_event(int fd, short event, int wait_ms)
{
	return poll(&(struct pollfd){ .fd = fd, .events = event }, 1, wait_ms) == 1;
}

/* Waits until the client's handshake has begun, which takes its bytes out of the socket. */
static void await_handshake(int fd)
{
	int unread = 1;

	for (int ms = 0; ms < PATIENCE_MS && ioctl(fd, SIOCOUTQ, &unread) == 0 && unread > 0; ms++)
		usleep(1000);
	CU_ASSERT_EQUAL_FATAL(unread, 0);
}

/* Connects a client, and returns when it waits in line. The thread takes events in their order, so
 * that is true once it has dismissed a later client, which leaves without a byte.
 */
static SSL *join_line(struct admin_tls *tls)
{
	const int fd = connect_to(tls, "");
	SSL *client = tls_fixture_client(&fixture, PEM_ANN, fd);
	int later;

	fcntl(fd, F_SETFL, O_NONBLOCK);
	CU_ASSERT_EQUAL(SSL_get_error(client, SSL_do_handshake(client)), SSL_ERROR_WANT_READ);
	fcntl(fd, F_SETFL, 0);
	later = connect_to(tls, "");
	shutdown(later, SHUT_WR);
	CU_ASSERT_TRUE(has_event(later, POLLRDHUP, PATIENCE_MS));
	close(later);
	return client;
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
	monotonic_ms = (long)(core_clock_read_ns(CLOCK_MONOTONIC) / 1000000);
	for (uint32_t i = 0; i < STALLED_COUNT; i++)
		stalled[i] = connect_to(tls, "\x16");
	await_handshake(stalled[ADMIN_TLS_HANDSHAKES_MAX - 1]);
	admin_tls_note_prober(tls, FRONT_CLIENT_UNIX);
	prober = join_line(tls);
	/* The running handshakes make way, and the prober is answered before the last one has. */
	monotonic_ms += FRONT_HANDSHAKE_CROWDED_MS_MAX;
	CU_ASSERT_TRUE(has_event(stalled[ADMIN_TLS_HANDSHAKES_MAX - 1], POLLRDHUP, PATIENCE_MS));
	CU_ASSERT_TRUE_FATAL(has_event(SSL_get_fd(prober), POLLIN, 0));
	CU_ASSERT_EQUAL_FATAL(SSL_do_handshake(prober), 1);
	while (adopted + admin_tls_errors(tls) <= ADMIN_TLS_HANDSHAKES_MAX)
		event_base_loop(base, EVLOOP_ONCE);
	CU_ASSERT(adopted == 1 && admin_tls_errors(tls) == ADMIN_TLS_HANDSHAKES_MAX);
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
