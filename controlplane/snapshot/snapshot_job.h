/* SPDX-License-Identifier: BSD-3-Clause */
/* Work on a snapshot, done by a thread of its own: the control thread must not wait for a disk. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_JOB_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_JOB_H

#include <pthread.h>

#include "dataplane/dataplane.h"

/* Thread safety: the thread that begins it fills it in, and leaves it and what the work uses alone while 'is_running'. */
struct snapshot_job {
	/* 'reader' is offline; NULL without 'dataplane', or without memory. */
	void (*work)(void *context, struct reader *reader);
	void *context;
	struct dataplane *dataplane; /* whose items it reads; NULL = none */
	int end_fd; /* This eventfd is signalled when the work is done. It may be 0, for none. */

	bool is_running; /* from begin to end */
	bool is_done;    /* naturally atomic */
	pthread_t thread;
};

/* 0 or -errno. */
int snapshot_job_begin(struct snapshot_job *job);
bool snapshot_job_is_done(struct snapshot_job *job);
/* Waits until it is done, if it runs. */
void snapshot_job_end(struct snapshot_job *job);

/* The work calls this to offer its CPU to other threads, as a mover does: see give_way.h. */
void snapshot_job_pause(void);

#endif
