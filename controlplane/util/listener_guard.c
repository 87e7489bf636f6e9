/* SPDX-License-Identifier: BSD-3-Clause */
/* Disables a listener when accept() fails, and enables it by a timer. */
#include "controlplane/util/listener_guard.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#define RESERVE_MIN 24u
#define RESERVE_MAX 1024u

int listener_open(struct evconnlistener **listener, struct event_base *base,
		  const struct node_address *address, int backlog, evconnlistener_cb accept,
		  void *context)
{
	const int fd = node_address_socket(address, SOCK_STREAM | SOCK_NONBLOCK), on = 1;
	int result;

	if (fd < 0)
		return -errno;
	node_socket_keep_alive(fd);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	errno = 0;
	*listener = node_address_bind(fd, address) == 0
			    ? evconnlistener_new(base, accept, context,
						 LEV_OPT_CLOSE_ON_EXEC | LEV_OPT_CLOSE_ON_FREE,
						 backlog, fd)
			    : NULL;
	if (*listener)
		return 0;
	result = errno ? -errno : -ENOMEM;
	close(fd);
	return result;
}

uint64_t listener_reserve(uint64_t files)
{
	return MAX(RESERVE_MIN, MIN(files / 8, RESERVE_MAX));
}

/* The context is that of the listener's own callback, which may be libevent's. */
static void on_error(struct evconnlistener *listener, void *context)
{
	(void)context;
	evconnlistener_disable(listener);
}

/* Or -1. */
static int lowest_free_descriptor(const struct listener_guard *guard)
{
	int fd = fcntl(evconnlistener_get_fd(guard->listener), F_DUPFD_CLOEXEC, 0);

	if (fd >= 0)
		close(fd);
	return fd;
}

/* The kernel gives the lowest free number, so the reserve is the highest numbers. A node whose threads have taken a part of it shares the rest. */
static bool has_free_descriptor(const struct listener_guard *guard)
{
	int fd = lowest_free_descriptor(guard);
	struct rlimit files;
	uint64_t reserve;

	if (fd < 0)
		return false;
	if (guard->first_free == 0 || getrlimit(RLIMIT_NOFILE, &files) != 0)
		return true;
	reserve = files.rlim_cur - MIN((uint64_t)guard->first_free, files.rlim_cur);
	return (uint64_t)fd + MIN(reserve, listener_reserve(files.rlim_cur)) / 2 < files.rlim_cur;
}

void listener_guard_leave_reserve(struct listener_guard *guard)
{
	if (guard->first_free == 0)
		guard->first_free = MAX(lowest_free_descriptor(guard), 0);
	if (!has_free_descriptor(guard))
		evconnlistener_disable(guard->listener);
}

void listener_guard_pause(struct listener_guard *guard, bool is_paused)
{
	if (!guard->timer || guard->is_paused == is_paused)
		return;
	guard->is_paused = is_paused;
	if (is_paused)
		evconnlistener_disable(guard->listener);
	else if (has_free_descriptor(guard))
		evconnlistener_enable(guard->listener);
}

static void on_timer(evutil_socket_t fd, short events, void *context)
{
	struct listener_guard *guard = context;

	(void)fd;
	(void)events;
	if (guard->is_paused)
		return;
	if (has_free_descriptor(guard)) {
		evconnlistener_enable(guard->listener);
		return;
	}
	guard->rests++;
	log_warning(guard->log, guard->module,
		    "cannot accept new connections: all file descriptors are in use or "
		    "reserved; close some connections, or start the node with a higher "
		    "limit (ulimit -n, LimitNOFILE=)");
}

int listener_guard_init(struct listener_guard *guard, struct evconnlistener *listener,
			const char *module, const struct log *log)
{
	const struct timeval rest = { 0, LISTENER_REST_MS * 1000 };

	*guard = (struct listener_guard){ .listener = listener, .log = log, .module = module };
	guard->timer =
		event_new(evconnlistener_get_base(listener), -1, EV_PERSIST, on_timer, guard);
	if (!guard->timer || event_add(guard->timer, &rest) != 0) {
		listener_guard_fini(guard);
		return -ENOMEM;
	}
	evconnlistener_set_error_cb(listener, on_error);
	return 0;
}

void listener_guard_fini(struct listener_guard *guard)
{
	if (guard->timer)
		event_free(guard->timer);
	guard->timer = NULL;
}
