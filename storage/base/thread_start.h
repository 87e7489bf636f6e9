/* SPDX-License-Identifier: BSD-3-Clause */
/* Starting a thread that takes no signals: these are the control thread's. */
#ifndef STORAGE_THREAD_START_H
#define STORAGE_THREAD_START_H

#include <pthread.h>
#include <signal.h>

/* 0, or the negative error of pthread_create(). */
static inline int thread_start(pthread_t *thread, void *(*run)(void *), void *argument)
{
	sigset_t all, old;
	int error;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &old);
	error = pthread_create(thread, NULL, run, argument);
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	return -error;
}

#endif
