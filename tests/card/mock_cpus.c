/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a program see $MOCK_CPUS CPUs. It is preloaded, and answers the calls about affinity.
 *
 * Threads go on running on the real CPUs. What each has asked for is in a file of the folder
 * $MOCK_MACHINE, so taskset shows it. A thread that has not asked has all CPUs.
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int open_affinity(pid_t thread, int flags)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/affinity.%d", getenv("MOCK_MACHINE") ?: "",
		 thread ?: gettid());
	return open(path, flags | O_CLOEXEC, 0600);
}

static size_t cpu_count(void)
{
	return strtoul(getenv("MOCK_CPUS") ?: "1", NULL, 10);
}

int sched_getaffinity(pid_t thread, size_t size, cpu_set_t *set)
{
	const int fd = open_affinity(thread, O_RDONLY);

	CPU_ZERO_S(size, set);
	if (fd < 0 || read(fd, set, size) <= 0) {
		for (size_t cpu = 0; cpu < cpu_count(); cpu++)
			CPU_SET_S(cpu, size, set);
	}
	return fd < 0 ? 0 : close(fd);
}

int sched_setaffinity(pid_t thread, size_t size, const cpu_set_t *set)
{
	cpu_set_t granted = { 0 };
	int fd;

	for (size_t cpu = 0; cpu < cpu_count(); cpu++) {
		if (CPU_ISSET_S(cpu, size, set))
			CPU_SET(cpu, &granted);
	}
	if (CPU_COUNT(&granted) == 0) {
		errno = EINVAL;
		return -1;
	}
	fd = open_affinity(thread, O_WRONLY | O_CREAT);
	if (fd < 0 || write(fd, &granted, sizeof(granted)) < 0)
		abort();
	return close(fd);
}

/* The number of a thread's clock contains that of the thread. One that has ended gets -1. */
static pid_t number_of(pthread_t thread)
{
	clockid_t clock;

	return pthread_getcpuclockid(thread, &clock) == 0 ? (pid_t)(~(unsigned)clock >> 3) : -1;
}

int pthread_getaffinity_np(pthread_t thread, size_t size, cpu_set_t *set)
{
	return sched_getaffinity(number_of(thread), size, set);
}

int pthread_setaffinity_np(pthread_t thread, size_t size, const cpu_set_t *set)
{
	return sched_setaffinity(number_of(thread), size, set) == 0 ? 0 : errno;
}

/* taskset sizes its sets by asking the kernel directly, so it would see only the real CPUs. */
long syscall(long number, ...)
{
	long (*const real)(long, ...) = dlsym(RTLD_NEXT, "syscall");
	va_list list;
	long a[6];

	if (number == SYS_sched_getaffinity)
		return sizeof(cpu_set_t);
	va_start(list, number);
	for (int i = 0; i < 6; i++)
		a[i] = va_arg(list, long);
	va_end(list);
	return real(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}
