/* SPDX-License-Identifier: BSD-3-Clause */
/* Starts a thread that writes to a snapshot. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_THREAD_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_THREAD_H

#include <pthread.h>

#include "storage/thread_start.h"

/* As thread_start(), and names it. */
static inline int snapshot_thread_start(pthread_t *thread, void *(*run)(void *), void *context)
{
	int error = thread_start(thread, run, context);

	if (error == 0)
		pthread_setname_np(*thread, "snapshot");
	return error;
}

#endif
