/* SPDX-License-Identifier: BSD-3-Clause */
/* Starts a thread that writes to a snapshot. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_THREAD_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_THREAD_H

#include <pthread.h>
#include <signal.h>

/* It takes no signals, which are for the control thread. 0 or -errno. */
static inline int snapshot_thread_start(pthread_t *thread, void *(*run)(void *), void *context)
{
	sigset_t all, before;
	int error;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	error = pthread_create(thread, NULL, run, context);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (error == 0)
		pthread_setname_np(*thread, "snapshot");
	return -error;
}

#endif
