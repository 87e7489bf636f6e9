/* SPDX-License-Identifier: BSD-3-Clause */
/* The one housekeeping thread of a node, and its deputy for grace periods. */
#include "storage/memory/grace_thread.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>
#include <urcu-qsbr.h>

#include "storage/base/thread_start.h"

#define REST_MS_MAX 2000u
/* The deputy looks for a wanted grace period at this interval while the callback runs. */
#define DEPUTY_INTERVAL_NS 2000000

struct grace_thread {
	struct grace_period *period;
	struct grace_thread_options options;
	pthread_t pthread;
	pthread_t deputy;
	int deputy_timer;
	pthread_mutex_t period_lock; /* of 'started' and 'completed', between these two threads */
	bool must_stop;
};

static bool is_wanted(const struct grace_period *period)
{
	return __atomic_load_n(&period->wanted, __ATOMIC_RELAXED) > period->completed;
}

/* The fence orders the new 'started' before the wait, for cores that did not see it (see bag_close
 * in reclaim.c).
 */
static void wait_for_readers(struct grace_period *period)
{
	uint64_t number = period->started + 1;

	__atomic_store_n(&period->started, number, __ATOMIC_RELAXED);
	__atomic_thread_fence(__ATOMIC_SEQ_CST);
	synchronize_rcu();
	__atomic_store_n(&period->completed, number, __ATOMIC_RELEASE);
}

static void end_wanted_period(struct grace_thread *thread)
{
	pthread_mutex_lock(&thread->period_lock);
	if (is_wanted(thread->period))
		wait_for_readers(thread->period);
	pthread_mutex_unlock(&thread->period_lock);
}

/* The interval 0 stops the timer. */
static void set_deputy_timer(const struct grace_thread *thread, long interval_ns)
{
	const struct timespec interval = { .tv_nsec = interval_ns };

	timerfd_settime(thread->deputy_timer, 0, &(struct itimerspec){ interval, interval }, NULL);
}

static void *deputy_main(void *argument)
{
	struct grace_thread *thread = argument;
	uint64_t ticks;

	while (!__atomic_load_n(&thread->must_stop, __ATOMIC_ACQUIRE)) {
		if (read(thread->deputy_timer, &ticks, sizeof(ticks)) > 0)
			end_wanted_period(thread);
	}
	return NULL;
}

/* Returns whether there was work. */
static bool keep_house(const struct grace_thread *thread)
{
	bool has_worked;

	if (!thread->options.housekeeping)
		return false;
	set_deputy_timer(thread, DEPUTY_INTERVAL_NS);
	has_worked = thread->options.housekeeping(thread->options.context);
	set_deputy_timer(thread, 0);
	return has_worked;
}

static void sleep_us(uint32_t us)
{
	struct timespec pause = { .tv_sec = us / 1000000, .tv_nsec = us % 1000000 * 1000 };

	clock_nanosleep(CLOCK_MONOTONIC, 0, &pause, NULL);
}

static void rest(const struct grace_thread_options *options)
{
	const uint64_t ms =
		options->patience_ms ? options->patience_ms(options->context) : UINT64_MAX;
	struct bell *bell = options->bell;
	struct pollfd watched = { .fd = bell->fd, .events = POLLIN };

	if (bell_begin_sleep(bell) && poll(&watched, 1, (int)MIN(ms, REST_MS_MAX)) > 0)
		bell_read(bell);
}

/* The bell is reset before 'must_stop' is read, as before any look for work. */
static void *grace_main(void *argument)
{
	struct grace_thread *thread = argument;
	const struct grace_thread_options *options = &thread->options;
	bool may_rest = options->bell && options->bell->is_open;
	bool is_quiet = false;

	while (!__atomic_load_n(&thread->must_stop, __ATOMIC_ACQUIRE)) {
		bool has_worked = keep_house(thread);

		end_wanted_period(thread);
		/* A pause follows each ring. It bounds the rate of grace periods, and a busy core rings meanwhile without a system call. */
		if (!has_worked && is_quiet)
			rest(options);
		else if (!has_worked)
			sleep_us(options->sleep_us);
		is_quiet = may_rest && !bell_reset(options->bell);
	}
	return NULL;
}

/* The housekeeping thread has ended or never began, so nobody else sets the timer. */
static void destroy(struct grace_thread *thread, bool has_deputy)
{
	__atomic_store_n(&thread->must_stop, true, __ATOMIC_RELEASE);
	if (has_deputy) {
		set_deputy_timer(thread, DEPUTY_INTERVAL_NS);
		pthread_join(thread->deputy, NULL);
	}
	if (thread->deputy_timer >= 0)
		close(thread->deputy_timer);
	free(thread);
}

int grace_thread_start(struct grace_thread **thread_out, struct grace_period *period,
		       const struct grace_thread_options *options)
{
	struct grace_thread *thread = calloc(1, sizeof(*thread));
	int error;

	*thread_out = NULL;
	if (!thread)
		return -ENOMEM;
	thread->period = period;
	thread->options = *options;
	if (thread->options.sleep_us == 0)
		thread->options.sleep_us = GRACE_SLEEP_US_DEFAULT;
	thread->period_lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	thread->deputy_timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
	error = thread->deputy_timer < 0 ? -errno
					 : thread_start(&thread->deputy, deputy_main, thread);
	if (error) {
		destroy(thread, false);
		return error;
	}
	error = thread_start(&thread->pthread, grace_main, thread);
	if (error) {
		destroy(thread, true);
		return error;
	}
	pthread_setname_np(thread->deputy, "grace-deputy");
	pthread_setname_np(thread->pthread, "grace");
	*thread_out = thread;
	return 0;
}

void grace_thread_stop(struct grace_thread *thread)
{
	if (!thread)
		return;
	__atomic_store_n(&thread->must_stop, true, __ATOMIC_RELEASE);
	if (thread->options.bell)
		bell_ring(thread->options.bell);
	pthread_join(thread->pthread, NULL);
	destroy(thread, true);
}
