/* SPDX-License-Identifier: BSD-3-Clause */
/* An eventfd beside the worker's socket. */
#include "dataplane/worker/core_bell.h"

#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "dataplane/worker/core_loop.h"

static void wait_for_ring(void *context, uint32_t ns)
{
	const struct core_bell *bell = context;
	struct pollfd watched[] = { { .fd = bell->fd, .events = POLLIN },
				    { .fd = core_socket(bell->core), .events = POLLIN } };
	const struct timespec limit = { .tv_nsec = ns };
	eventfd_t rings;

	if (ppoll(watched, RTE_DIM(watched), &limit, NULL) > 0 && watched[0].revents)
		eventfd_read(bell->fd, &rings);
}

static void ring(void *context)
{
	const struct core_bell *bell = context;

	eventfd_write(bell->fd, 1);
}

int core_bell_open(struct core_bell *bell, struct core *core)
{
	bell->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (bell->fd < 0)
		return -errno;
	bell->core = core;
	core->guest = (struct core_guest){ .wait = wait_for_ring, .wake = ring, .context = bell };
	return 0;
}

void core_bell_close(struct core_bell *bell)
{
	if (!bell->core)
		return;
	bell->core->guest = (struct core_guest){ 0 };
	bell->core = NULL;
	close(bell->fd);
}
