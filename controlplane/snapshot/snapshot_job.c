/* SPDX-License-Identifier: BSD-3-Clause */
/* One short-lived thread for each job. The simulation has a stand-in for this file. */
#include "controlplane/snapshot/snapshot_job.h"

#include <sys/eventfd.h>

#include "controlplane/util/give_way.h"
#include "dataplane/worker/worker_thread_slice.h"
#include "storage/base/thread_start.h"

/* With a longer time slice, a thread that polls would keep the CPU for its whole turn at each offer. */
#define SLICE_NS 100000

static void *run(void *context)
{
	struct snapshot_job *job = context;
	struct reader *reader = NULL;
	const int end_fd = job->end_fd;

	if (job->dataplane) {
		reader = dataplane_reader_register(job->dataplane, "snapshot");
		thread_slice_set(SLICE_NS);
	}
	job->work(job->context, reader);
	if (reader)
		dataplane_reader_unregister(reader);
	__atomic_store_n(&job->is_done, true, __ATOMIC_RELEASE);
	if (end_fd > 0)
		eventfd_write(end_fd, 1);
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
	static thread_local struct give_way way;

	give_way_offer(&way);
}
