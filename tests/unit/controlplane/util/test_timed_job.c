/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks who destroys a job, and when. The code under test calls pthread_create, and that word
 * brings this file into `make check-threads`.
 */
#include "controlplane/util/timed_job.h"

#include <semaphore.h>

#include "tests/unit/unit.h"

#define PATIENCE_MS 60000u

struct gated_job {
	struct timed_job job;
	sem_t gate;
	sem_t destroyed;
	int result;
};

static void work(void *argument)
{
	struct gated_job *gated = argument;

	sem_wait(&gated->gate);
	gated->result = 7;
}

static void destroy(void *argument)
{
	struct gated_job *gated = argument;

	sem_post(&gated->destroyed);
}

static void start_blocked(struct gated_job *gated)
{
	sem_init(&gated->gate, 0, 0);
	sem_init(&gated->destroyed, 0, 0);
	CU_ASSERT_FATAL(timed_job_start(&gated->job, work, destroy));
	CU_ASSERT_FALSE(timed_job_wait(&gated->job, deadline_after_ms(1)));
}

static void a_job_that_was_given_up_lives_until_its_work_ends(void)
{
	const struct timespec until = deadline_after_ms(PATIENCE_MS);
	static struct gated_job gated;

	start_blocked(&gated);
	timed_job_release(&gated.job);
	CU_ASSERT_EQUAL(sem_trywait(&gated.destroyed), -1);
	sem_post(&gated.gate);
	CU_ASSERT_EQUAL(sem_clockwait(&gated.destroyed, CLOCK_MONOTONIC, &until), 0);
}

static void a_result_stays_until_the_job_is_released(void)
{
	static struct gated_job gated;

	start_blocked(&gated);
	sem_post(&gated.gate);
	CU_ASSERT(timed_job_wait(&gated.job, deadline_after_ms(PATIENCE_MS)));
	CU_ASSERT(timed_job_wait(&gated.job, deadline_after_ms(0)));
	CU_ASSERT_EQUAL(gated.result, 7);
	CU_ASSERT_EQUAL(sem_trywait(&gated.destroyed), -1);
	timed_job_release(&gated.job);
	CU_ASSERT_EQUAL(sem_trywait(&gated.destroyed), 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_job_that_was_given_up_lives_until_its_work_ends),
		UNIT_TEST(a_result_stays_until_the_job_is_released),
		{ NULL, NULL },
	};

	return unit_run("timed_job", tests);
}
