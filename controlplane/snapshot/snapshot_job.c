/* SPDX-License-Identifier: BSD-3-Clause */
/* One short-lived thread for each job. The simulation has a stand-in for this file. */
#include "controlplane/snapshot/snapshot_job.h"

#include <time.h>

#include "dataplane/worker/worker_thread_slice.h"
#include "storage/base/thread_start.h"

#define PAUSE_NS 100000

static void *run(void *context)
{
	struct snapshot_job *job = context;
	struct reader *reader = NULL;

	if (job->dataplane) {
		reader = dataplane_reader_register(job->dataplane, "snapshot");
		/* or each pause lasts the whole turn of a thread that polls */
		thread_slice_set(PAUSE_NS);
	}
	job->work(job->context, reader);
	if (reader)
		dataplane_reader_unregister(reader);
	__atomic_store_n(&job->is_done, true, __ATOMIC_RELEASE);
	return NULL;
}

int snapshot_job_begin(struct snapshot_job *job)
{
	int error;

	job->is_done = false;
	error = thread_start(&job->thread, run, job);
	job->is_running = error == 0;
	if (error == 0)
		pthread_setname_np(job->thread, "snapshot");
	return error;
}

bool snapshot_job_is_done(struct snapshot_job *job)
{
	return __atomic_load_n(&job->is_done, __ATOMIC_ACQUIRE);
}

void snapshot_job_end(struct snapshot_job *job)
{
	if (job->is_running)
		pthread_join(job->thread, NULL);
	job->is_running = false;
}

void snapshot_job_pause(void)
{
	nanosleep(&(struct timespec){ 0, PAUSE_NS }, NULL);
}
