/* SPDX-License-Identifier: BSD-3-Clause */
/* A munmap() that waits for pollers. */
#include "dataplane/net/port_guard.h"

#include <linux/membarrier.h>
#include <pthread.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#define GUARD_SETS_MAX 64u

/* How long to wait where the kernel has no membarrier: stores become visible in far less. */
#define FALLBACK_US 2000u
/* Naps are counted, not time: a process that was stopped as a whole has not waited. */
#define NAP_US 100u
#define NAPS_MAX (PORT_GUARD_WAIT_MS * 1000 / NAP_US)

struct guard_set {
	const struct port_guard *guards; /* NULL = vacant */
	uint32_t count;
};

/* File-level state, alas: munmap() is one for the whole process, and is told nothing but an address. */
static pthread_mutex_t sets_lock = PTHREAD_MUTEX_INITIALIZER;
static struct guard_set sets[GUARD_SETS_MAX];
static uint32_t set_count; /* naturally atomic; 0 in a process without memif ports */

/* Every store that any thread of this process made before is visible to this one, and the other way round. */
static void fence_all_threads(void)
{
	if (syscall(SYS_membarrier, MEMBARRIER_CMD_PRIVATE_EXPEDITED, 0, 0) < 0)
		usleep(FALLBACK_US);
}

bool port_guards_open(struct port_guard *guards, uint32_t count)
{
	uint32_t i = 0;

	syscall(SYS_membarrier, MEMBARRIER_CMD_REGISTER_PRIVATE_EXPEDITED, 0, 0);
	pthread_mutex_lock(&sets_lock);
	while (i < GUARD_SETS_MAX && sets[i].guards)
		i++;
	if (i < GUARD_SETS_MAX) {
		sets[i] = (struct guard_set){ guards, count };
		__atomic_store_n(&set_count, set_count + 1, __ATOMIC_RELEASE);
	}
	pthread_mutex_unlock(&sets_lock);
	return i < GUARD_SETS_MAX;
}

void port_guards_close(const struct port_guard *guards)
{
	pthread_mutex_lock(&sets_lock);
	for (uint32_t i = 0; i < GUARD_SETS_MAX; i++) {
		if (sets[i].guards != guards)
			continue;
		sets[i].guards = NULL;
		__atomic_store_n(&set_count, set_count - 1, __ATOMIC_RELEASE);
	}
	pthread_mutex_unlock(&sets_lock);
}

/* Waits until the burst that is under way, if any, has ended. False: it has not. */
static bool wait_for_burst(const struct port_guard *guard)
{
	uint32_t bursts = __atomic_load_n(&guard->bursts, __ATOMIC_ACQUIRE);

	for (uint32_t naps = 0; naps < NAPS_MAX; naps++) {
		if (bursts % 2 == 0 || __atomic_load_n(&guard->bursts, __ATOMIC_ACQUIRE) != bursts)
			return true;
		usleep(NAP_US);
	}
	return false;
}

static bool wait_for_bursts(const struct port_guard *guards, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		if (!wait_for_burst(&guards[i]))
			return false;
	return true;
}

bool port_guards_wait(const struct port_guard *guards, uint32_t count)
{
	syscall(SYS_membarrier, MEMBARRIER_CMD_REGISTER_PRIVATE_EXPEDITED, 0, 0);
	fence_all_threads();
	return wait_for_bursts(guards, count);
}

__attribute__((unused)) static bool wait_for_pollers(void)
{
	bool have_ended = true;

	fence_all_threads();
	pthread_mutex_lock(&sets_lock);
	for (uint32_t i = 0; i < GUARD_SETS_MAX && have_ended; i++)
		have_ended = !sets[i].guards || wait_for_bursts(sets[i].guards, sets[i].count);
	pthread_mutex_unlock(&sets_lock);
	return have_ended;
}

/* Takes the place of libc's, also for shared libraries: the driver is one. Not under ThreadSanitizer, whose runtime calls
 * munmap() with its locks held.
 */
#ifndef __SANITIZE_THREAD__
int munmap(void *address, size_t size)
{
	if (__atomic_load_n(&set_count, __ATOMIC_ACQUIRE) > 0 && !wait_for_pollers())
		return 0; /* the memory stays mapped */
	return (int)syscall(SYS_munmap, address, size);
}
#endif
