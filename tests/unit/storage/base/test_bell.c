/* SPDX-License-Identifier: BSD-3-Clause */
/* A bell misses no work, and calls the kernel only for a thread that sleeps. */
#include "storage/base/bell.h"

#include <poll.h>
#include <pthread.h>

#include "tests/unit/unit.h"

#define ROUNDS 2000u
#define LOST_MS 60000

static bool is_readable(const struct bell *bell, int wait_ms)
{
	return poll(&(struct pollfd){ .fd = bell->fd, .events = POLLIN }, 1, wait_ms) == 1;
}

static void a_ring_before_a_sleep_prevents_it(void)
{
	struct bell bell;

	CU_ASSERT_EQUAL_FATAL(bell_open(&bell), 0);
	bell_ring(&bell);
	CU_ASSERT_FALSE(is_readable(&bell, 0));
	CU_ASSERT_FALSE(bell_begin_sleep(&bell));
	CU_ASSERT_TRUE(bell_reset(&bell));
	CU_ASSERT_TRUE(bell_begin_sleep(&bell));
	CU_ASSERT_FALSE(bell_reset(&bell));
	bell_close(&bell);
}

static void an_armed_bell_is_written_once_whatever_came_before(void)
{
	struct bell bell;

	CU_ASSERT_EQUAL_FATAL(bell_open(&bell), 0);
	bell_ring(&bell);
	for (int round = 0; round < 2; round++) {
		bell_arm(&bell);
		CU_ASSERT_FALSE(is_readable(&bell, 0));
		bell_ring(&bell);
		CU_ASSERT_TRUE(is_readable(&bell, 0));
		bell_read(&bell);
		bell_ring(&bell);
	}
	bell_close(&bell);
}

static void only_the_first_ring_of_a_sleep_is_written(void)
{
	struct bell bell;

	CU_ASSERT_EQUAL_FATAL(bell_open(&bell), 0);
	CU_ASSERT_TRUE(bell_begin_sleep(&bell));
	bell_ring(&bell);
	CU_ASSERT_TRUE(is_readable(&bell, 0));
	bell_read(&bell);
	bell_ring(&bell);
	CU_ASSERT_FALSE(is_readable(&bell, 0));
	bell_close(&bell);
}

/* Two threads count in turns, and each sleeps while it is the other's. */
struct player {
	struct bell bell;
	struct player *other;
	uint32_t *count;
	uint32_t first;
	bool has_missed;
};

static void *play(void *context)
{
	struct player *player = context;

	for (uint32_t own = player->first; own < ROUNDS && !player->has_missed; own += 2) {
		while (__atomic_load_n(player->count, __ATOMIC_RELAXED) != own &&
		       !player->has_missed) {
			if (bell_begin_sleep(&player->bell)) {
				player->has_missed = !is_readable(&player->bell, LOST_MS);
				bell_read(&player->bell);
			}
			bell_reset(&player->bell);
		}
		__atomic_store_n(player->count, own + 1, __ATOMIC_RELAXED);
		bell_ring(&player->other->bell);
	}
	return NULL;
}

static void threads_that_wake_each_other_miss_nothing(void)
{
	uint32_t count = 0;
	struct player a = { .count = &count }, b = { .other = &a, .count = &count, .first = 1 };
	pthread_t thread;

	a.other = &b;
	CU_ASSERT_EQUAL_FATAL(bell_open(&a.bell), 0);
	CU_ASSERT_EQUAL_FATAL(bell_open(&b.bell), 0);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, play, &b), 0);
	play(&a);
	pthread_join(thread, NULL);
	CU_ASSERT_FALSE(a.has_missed || b.has_missed);
	CU_ASSERT_EQUAL(count, ROUNDS);
	bell_close(&a.bell);
	bell_close(&b.bell);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_ring_before_a_sleep_prevents_it),
		UNIT_TEST(an_armed_bell_is_written_once_whatever_came_before),
		UNIT_TEST(only_the_first_ring_of_a_sleep_is_written),
		UNIT_TEST(threads_that_wake_each_other_miss_nothing),
		{ NULL, NULL },
	};

	return unit_run("bell", tests);
}
