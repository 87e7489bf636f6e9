/* SPDX-License-Identifier: BSD-3-Clause */
/* The registry of readers. */
#include "storage/base/reader.h"

#include <pthread.h>

#include "tests/unit/unit.h"

static struct reader_registry *registry_create(void)
{
	struct reader_registry *registry;

	CU_ASSERT_EQUAL_FATAL(reader_registry_create(&registry), 0);
	return registry;
}

/* A thread of its own, because liburcu registers a thread once. */
static void *register_and_leave(void *argument)
{
	struct reader *reader = reader_register(argument, "passing");

	if (!reader)
		return NULL;
	reader_quiescent(reader);
	reader_unregister(reader);
	return reader;
}

static void *in_a_thread(void *(*run)(void *), void *argument)
{
	pthread_t thread;
	void *result;

	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, run, argument), 0);
	pthread_join(thread, &result);
	return result;
}

static void test_a_place_is_used_again(void)
{
	struct reader_registry *registry = registry_create();
	struct reader *first = in_a_thread(register_and_leave, registry);

	CU_ASSERT_PTR_NOT_NULL_FATAL(first);
	for (uint32_t i = 0; i < 2 * READER_COUNT_MAX; i++)
		CU_ASSERT_PTR_EQUAL(in_a_thread(register_and_leave, registry), first);
	reader_registry_destroy(registry);
	reader_registry_destroy(NULL);
}

struct crowd {
	struct reader_registry *registry;
	pthread_barrier_t all_in;
};

static void *register_and_wait(void *argument)
{
	struct crowd *crowd = argument;
	struct reader *reader = reader_register(crowd->registry, "member");

	if (reader)
		reader_offline(reader);
	pthread_barrier_wait(&crowd->all_in);
	if (reader)
		reader_unregister(reader);
	return reader;
}

static void test_the_registry_is_bounded_and_places_are_distinct(void)
{
	struct crowd crowd = { .registry = registry_create() };
	pthread_t threads[READER_COUNT_MAX + 1];
	void *places[READER_COUNT_MAX + 1];
	uint32_t refused = 0;

	pthread_barrier_init(&crowd.all_in, NULL, READER_COUNT_MAX + 1);
	for (uint32_t i = 0; i <= READER_COUNT_MAX; i++)
		CU_ASSERT_EQUAL_FATAL(pthread_create(&threads[i], NULL, register_and_wait, &crowd),
				      0);
	for (uint32_t i = 0; i <= READER_COUNT_MAX; i++) {
		pthread_join(threads[i], &places[i]);
		refused += places[i] == NULL;
		for (uint32_t j = 0; places[i] && j < i; j++)
			CU_ASSERT(places[i] != places[j]);
	}
	CU_ASSERT_EQUAL(refused, 1);
	pthread_barrier_destroy(&crowd.all_in);
	reader_registry_destroy(crowd.registry);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(test_a_place_is_used_again),
		UNIT_TEST(test_the_registry_is_bounded_and_places_are_distinct),
		{ NULL, NULL },
	};

	return unit_run("reader", tests);
}
