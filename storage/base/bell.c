/* SPDX-License-Identifier: BSD-3-Clause */
/* A word of state, and an eventfd. */
#include "storage/base/bell.h"

#include <errno.h>
#include <sys/eventfd.h>
#include <unistd.h>

int bell_open(struct bell *bell)
{
	int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

	if (fd < 0)
		return -errno;
	*bell = (struct bell){ .is_open = true, .fd = fd };
	return 0;
}

void bell_close(struct bell *bell)
{
	if (bell->is_open)
		close(bell->fd);
	bell->is_open = false;
}

void bell_ring_open(struct bell *bell)
{
	__atomic_thread_fence(__ATOMIC_SEQ_CST);
	if (__atomic_load_n(&bell->state, __ATOMIC_RELAXED) != BELL_RUNG &&
	    __atomic_exchange_n(&bell->state, BELL_RUNG, __ATOMIC_SEQ_CST) == BELL_ASLEEP)
		eventfd_write(bell->fd, 1);
}

bool bell_begin_sleep(struct bell *bell)
{
	uint32_t quiet = BELL_QUIET;

	return __atomic_compare_exchange_n(&bell->state, &quiet, BELL_ASLEEP, false,
					   __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST);
}

void bell_read(const struct bell *bell)
{
	eventfd_t rings;

	eventfd_read(bell->fd, &rings);
}

bool bell_reset(struct bell *bell)
{
	uint32_t before = __atomic_exchange_n(&bell->state, BELL_QUIET, __ATOMIC_SEQ_CST);

	__atomic_thread_fence(__ATOMIC_SEQ_CST);
	return before == BELL_RUNG;
}

void bell_arm(struct bell *bell)
{
	__atomic_store_n(&bell->state, BELL_ASLEEP, __ATOMIC_SEQ_CST);
	__atomic_thread_fence(__ATOMIC_SEQ_CST);
}
