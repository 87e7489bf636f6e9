/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs work that cannot be interrupted, such as a lookup of a name, on a thread of its own. The
 * caller can thus give up on it.
 */
#ifndef CONTROLPLANE_UTIL_TIMED_JOB_H
#define CONTROLPLANE_UTIL_TIMED_JOB_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "controlplane/util/deadline.h"

/* This is the first field of a zeroed struct with the work's data, which both functions get.
 *
 * Thread safety: the caller may read the results once timed_job_wait() has returned true. Whichever
 * of the two threads is done last calls destroy().
 */
struct timed_job {
	void (*work)(void *job);
	void (*destroy)(void *job);
	pthread_t thread;
	bool is_joined;
	atomic_bool is_one_done;
};

/* Starts the work. If there is no thread, it destroys the job and returns false. */
bool timed_job_start(struct timed_job *job, void (*work)(void *job), void (*destroy)(void *job));
/* Returns whether the work has ended, at the latest at the deadline 'until'. */
bool timed_job_wait(struct timed_job *job, struct timespec until);
/* Gives the job up without waiting, whether or not its work has ended. */
void timed_job_release(struct timed_job *job);

#endif
