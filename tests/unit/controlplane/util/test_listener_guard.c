/* SPDX-License-Identifier: BSD-3-Clause */
/* A listener without a free descriptor, and with one again. */
#include "controlplane/util/listener_guard.h"
#include "tests/unit/unit.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

static void on_connection(struct evconnlistener *listener, evutil_socket_t fd,
			  struct sockaddr *from, int size, void *context)
{
	(void)listener;
	(void)from;
	(void)size;
	close(fd);
	++*(uint32_t *)context;
}

static void run_for_ms(struct event_base *base, uint32_t ms)
{
	const struct timeval time = { ms / 1000, ms % 1000 * 1000 };

	event_base_loopexit(base, &time);
	event_base_dispatch(base);
}

static int connect_to(struct evconnlistener *listener)
{
	struct sockaddr_in address;
	socklen_t size = sizeof(address);
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	CU_ASSERT_FATAL(fd >= 0);
	getsockname(evconnlistener_get_fd(listener), (struct sockaddr *)&address, &size);
	CU_ASSERT_EQUAL(connect(fd, (const struct sockaddr *)&address, size), 0);
	return fd;
}

/* Descriptors that may be opened from here on; returns the limit there was. */
static struct rlimit limit_descriptors(bool is_none)
{
	struct rlimit before, now;
	int next = dup(0);

	close(next);
	getrlimit(RLIMIT_NOFILE, &before);
	now = before;
	if (is_none)
		now.rlim_cur = (rlim_t)next;
	setrlimit(RLIMIT_NOFILE, &now);
	return before;
}

static void a_connection_waits_until_there_is_a_descriptor(void)
{
	const struct sockaddr_in address = { .sin_family = AF_INET,
					     .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	struct event_base *base = event_base_new();
	struct listener_guard guard;
	struct evconnlistener *listener;
	uint32_t accepted = 0;
	struct rlimit before;
	struct world world;
	char *lines = NULL;
	size_t size;
	struct log log = { open_memstream(&lines, &size), LOG_LEVEL_INFO, &world };
	int client;

	world_os_init(&world);
	listener = evconnlistener_new_bind(base, on_connection, &accepted, LEV_OPT_CLOSE_ON_FREE, 8,
					   (const struct sockaddr *)&address, sizeof(address));
	CU_ASSERT_PTR_NOT_NULL_FATAL(listener);
	CU_ASSERT_EQUAL(listener_guard_init(&guard, listener, "test", &log), 0);
	client = connect_to(listener);
	before = limit_descriptors(true);
	run_for_ms(base, 3 * LISTENER_REST_MS);
	CU_ASSERT_EQUAL(accepted, 0);
	CU_ASSERT_PTR_NOT_NULL(
		strstr(lines, "warning test: cannot accept new connections: all file"));
	setrlimit(RLIMIT_NOFILE, &before);
	for (uint32_t i = 0; i < 20 && accepted == 0; i++)
		run_for_ms(base, LISTENER_REST_MS);
	CU_ASSERT_EQUAL(accepted, 1);
	listener_guard_fini(&guard);
	evconnlistener_free(listener);
	event_base_free(base);
	close(client);
	fclose(log.stream);
	free(lines);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_connection_waits_until_there_is_a_descriptor),
		{ NULL, NULL },
	};

	return unit_run("listener_guard", tests);
}
