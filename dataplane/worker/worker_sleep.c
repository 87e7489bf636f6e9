/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a core sleep until another thread, a frame or a TCP client wakes it. */
#include "dataplane/worker/worker_sleep.h"

#include <poll.h>
#include <rte_cycles.h>

#include "dataplane/net/port_wake.h"
#include "dataplane/worker/request_watch.h"

bool worker_sleep_is_woken(const struct core *core)
{
	return !core_is_worker(core) || core->shared->port->wakes;
}

bool worker_sleep_is_in_guest(const struct core *core)
{
	const struct core_shared *shared = core->shared;

	return !core_is_worker(core) ||
	       (core->guest.wait && shared->port->datagrams && shared->idle_adaptive);
}

int worker_sleep_port_fd(const struct core *core)
{
	return core_is_worker(core) ? port_wake_fd(core->shared->port, core->index) : -1;
}

static void wait_in_guest(struct core *core, uint32_t ns)
{
	if (core->guest.wait(core->guest.context, ns))
		core->is_port_empty = false;
}

void worker_sleep_look(struct core *core)
{
	if (core->guest.wait && worker_sleep_is_in_guest(core))
		wait_in_guest(core, 0);
}

static bool wait_for_all(struct core *core, uint32_t ns, bool watches_port)
{
	enum { BELL, PORT, GUEST };
	struct pollfd watched[] = {
		[BELL] = { .fd = core->bell.fd, .events = POLLIN },
		[PORT] = { .fd = watches_port ? worker_sleep_port_fd(core) : -1, .events = POLLIN },
		[GUEST] = { .fd = core->guest.wait ? core->guest.fd : -1, .events = POLLIN },
	};
	const struct timespec limit = { .tv_nsec = ns };

	if (ppoll(watched, RTE_DIM(watched), &limit, NULL) <= 0)
		return false;
	if (watched[BELL].revents)
		bell_read(&core->bell);
	if (watched[PORT].revents & POLLERR)
		port_wake_clear_error(watched[PORT].fd);
	if (watched[GUEST].revents && core->guest.wait)
		core->guest.wait(core->guest.context, 0);
	return watched[PORT].revents != 0;
}

/* Sleeps for at most 'ns', offline for RCU. Returns whether ppoll() has reported the port.
 *
 * A thread that publishes routes waits for a sleeping core only if that has parked requests, which
 * must see each set of routes. Going online has a full fence, as dataplane_barrier_passed() has, so
 * the next turn finds the routes of any thread that saw the core asleep.
 */
static bool wait_offline(struct core *core, uint32_t ns, bool watches_port)
{
	uint64_t routes_seen = core->routes_seen;
	bool has_frames = false;

	core_count(&core->counters, COUNT_SLEEPS);
	if (core->parking.count == 0)
		__atomic_store_n(&core->routes_seen, UINT64_MAX, __ATOMIC_RELEASE);
	reader_offline(core->reader);
	if (core->guest.wait && worker_sleep_is_in_guest(core))
		wait_in_guest(core, ns);
	else
		has_frames = wait_for_all(core, ns, watches_port);
	__atomic_store_n(&core->routes_seen, routes_seen, __ATOMIC_RELAXED);
	reader_online(core->reader);
	request_watch_wake(core, rte_rdtsc(), ns);
	return has_frames;
}

bool worker_sleep(struct core *core, uint32_t ns, bool watches_port)
{
	bool has_frames = false;

	if (bell_begin_sleep(&core->bell))
		has_frames = wait_offline(core, ns, watches_port);
	else
		worker_sleep_look(core);
	if (bell_reset(&core->bell))
		core->calm_until_ms = 0;
	return has_frames;
}
