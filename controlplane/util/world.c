/* SPDX-License-Identifier: BSD-3-Clause */
/* The real world, the kernel's clocks and random numbers; and what can be derived from any. */
#include "controlplane/util/world.h"

#include <assert.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>

static uint64_t clock_us(clockid_t clock)
{
	struct timespec time;

	clock_gettime(clock, &time);
	return (uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_nsec / 1000;
}

static uint64_t os_now_ms(void *context)
{
	(void)context;
	return clock_us(CLOCK_MONOTONIC) / 1000;
}

static uint64_t os_unix_ms(void *context)
{
	(void)context;
	return clock_us(CLOCK_REALTIME) / 1000;
}

static uint64_t os_uptime_ms(void *context)
{
	(void)context;
	return clock_us(CLOCK_BOOTTIME) / 1000;
}

/* The kernel's id is a random UUID. Its first group and its last one are enough. */
static uint64_t read_boot_id(void)
{
	FILE *file = fopen("/proc/sys/kernel/random/boot_id", "re");
	char text[40] = "";
	bool is_read = file && fgets(text, sizeof(text), file);

	if (file)
		fclose(file);
	return is_read ? strtoull(text, NULL, 16) << 32 ^ strtoull(text + 24, NULL, 16) : 0;
}

static uint64_t os_cpu_us(void *context)
{
	(void)context;
	return clock_us(CLOCK_THREAD_CPUTIME_ID);
}

/* getrandom fails only for a bad pointer or a kernel without it: nothing a node could go on with.
 */
static void os_random_bytes(void *context, void *bytes, size_t size)
{
	uint8_t *at = bytes;

	(void)context;
	while (size > 0) {
		ssize_t got = getrandom(at, size, 0);

		if (got < 0 && errno == EINTR)
			continue;
		if (got < 0)
			abort();
		at += got;
		size -= (size_t)got;
	}
}

void world_os_init(struct world *world)
{
	*world = (struct world){
		.now_ms = os_now_ms,
		.unix_ms = os_unix_ms,
		.random_bytes = os_random_bytes,
		.cpu_us = os_cpu_us,
		.uptime_ms = os_uptime_ms,
		.boot_id = read_boot_id(),
	};
}

uint64_t world_random_below(const struct world *world, uint64_t bound)
{
	uint64_t random, excess;

	assert(bound > 0);
	/* 2^64 mod bound: numbers under it would make the low results likelier. */
	excess = (0 - bound) % bound;
	do {
		random = world_random_u64(world);
	} while (random < excess);
	return random % bound;
}
