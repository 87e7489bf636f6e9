/* SPDX-License-Identifier: BSD-3-Clause */
/* Each of the two threads sets one flag when it is done, and so learns whether it is the last. */
#include "controlplane/util/timed_job.h"

#include "storage/base/thread_start.h"

static void *run_job(void *argument)
{
	struct timed_job *job = argument;

	job->work(job);
	if (atomic_exchange(&job->is_one_done, true))
		job->destroy(job);
	return NULL;
}

bool timed_job_start(struct timed_job *job, void (*work)(void *job), void (*destroy)(void *job))
{
	job->work = work;
	job->destroy = destroy;
	if (thread_start(&job->thread, run_job, job) == 0)
		return true;
	destroy(job);
	return false;
}

bool timed_job_wait(struct timed_job *job, struct timespec until)
{
	if (!job->is_joined &&
	    pthread_clockjoin_np(job->thread, NULL, CLOCK_MONOTONIC, &until) == 0)
		job->is_joined = true;
	return atomic_load(&job->is_one_done);
}

void timed_job_release(struct timed_job *job)
{
	if (!job->is_joined)
		pthread_detach(job->thread);
	if (atomic_exchange(&job->is_one_done, true))
		job->destroy(job);
}
