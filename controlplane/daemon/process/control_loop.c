/* SPDX-License-Identifier: BSD-3-Clause */
/* The control thread's event loop over libevent. */
#include "controlplane/daemon/process/control_loop.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "controlplane/daemon/process/signals.h"
#include "dataplane/core/core_clock.h"

struct timer {
	struct event *event;
	void (*run)(void *context);
	void *context;
	uint64_t interval_us;
	uint64_t at_us;
};

struct control_loop {
	struct event_base *base;
	struct event *signals[2];
	int signal; /* that ended the loop, 0 = none yet */
	bool is_ended;
	uint32_t timer_count;
	struct timer timers[CONTROL_LOOP_TIMER_MAX];
};

static void on_signal(evutil_socket_t signal, short events, void *context)
{
	struct control_loop *loop = context;

	(void)events;
	loop->signal = (int)signal;
	event_base_loopbreak(loop->base);
}

#define BEAT_US (CONTROL_LOOP_BEAT_MS * UINT64_C(1000))

static uint64_t now_us(void)
{
	return core_clock_read_ns(CLOCK_MONOTONIC) / 1000;
}

/* libevent counts from when it last read the clock. That is made later than this reading, so that no timer comes early. */
static int set_to(struct event *timer, uint64_t at_us)
{
	uint64_t from_us = now_us();
	uint64_t wait_us = at_us > from_us ? at_us - from_us : 0;
	const struct timeval wait = { (time_t)(wait_us / 1000000),
				      (suseconds_t)(wait_us % 1000000) };

	event_base_update_cache_time(event_get_base(timer));
	return event_add(timer, &wait) == 0 ? 0 : -ENOMEM;
}

int control_loop_set_to_beat(struct event *timer, uint32_t after_ms)
{
	return set_to(timer, ((now_us() + after_ms * UINT64_C(1000)) / BEAT_US + 1) * BEAT_US);
}

int control_loop_set_to_ms(struct event *timer, uint64_t at_ms)
{
	return set_to(timer, at_ms * 1000);
}

/* A whole interval from now, and then on to a beat, or to an even part of one. */
static uint64_t first_time_us(uint64_t interval_us)
{
	uint64_t step_us = interval_us < BEAT_US ? interval_us : BEAT_US;

	return ((now_us() + interval_us) / step_us + 1) * step_us;
}

static void on_timer(evutil_socket_t fd, short events, void *context)
{
	struct timer *timer = context;

	(void)fd;
	(void)events;
	timer->at_us += timer->interval_us;
	if (timer->at_us <= now_us()) /* what was missed is not made up for */
		timer->at_us = first_time_us(timer->interval_us);
	set_to(timer->event, timer->at_us);
	timer->run(timer->context);
}

/* The loop may be busy when the first one comes, or not run yet. */
static bool let_second_end_process(int signal)
{
	struct sigaction action;

	if (sigaction(signal, NULL, &action) != 0)
		return false;
	action.sa_flags |= (int)SA_RESETHAND;
	return sigaction(signal, &action, NULL) == 0;
}

static bool add_signals(struct control_loop *loop)
{
	static const int numbers[] = { SIGTERM, SIGINT };

	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
		loop->signals[i] = evsignal_new(loop->base, numbers[i], on_signal, loop);
		if (!loop->signals[i] || evsignal_add(loop->signals[i], NULL) != 0 ||
		    !let_second_end_process(numbers[i]))
			return false;
	}
	signal(SIGPIPE, SIG_IGN);
	return true;
}

/* With timers of the clock that counts nanoseconds: the one that libevent takes otherwise moves every 4 ms, and who waits for a millisecond
 * would wait for it.
 */
static struct event_base *create_base(void)
{
	struct event_config *config = event_config_new();
	struct event_base *base = NULL;

	if (config && event_config_set_flag(config, EVENT_BASE_FLAG_PRECISE_TIMER) == 0)
		base = event_base_new_with_config(config);
	if (config)
		event_config_free(config);
	return base;
}

struct control_loop *control_loop_create(void)
{
	struct control_loop *loop = calloc(1, sizeof(*loop));

	if (!loop)
		return NULL;
	loop->base = create_base();
	if (!loop->base || !add_signals(loop)) {
		control_loop_destroy(loop);
		return NULL;
	}
	return loop;
}

void control_loop_destroy(struct control_loop *loop)
{
	if (!loop)
		return;
	for (uint32_t i = 0; i < loop->timer_count; i++)
		event_free(loop->timers[i].event);
	for (size_t i = 0; i < sizeof(loop->signals) / sizeof(loop->signals[0]); i++) {
		if (loop->signals[i])
			event_free(loop->signals[i]);
	}
	if (loop->base)
		event_base_free(loop->base);
	free(loop);
}

struct event_base *control_loop_base(struct control_loop *loop)
{
	return loop->base;
}

int control_loop_every(struct control_loop *loop, uint32_t interval_ms, void (*run)(void *context),
		       void *context)
{
	uint64_t interval_us = interval_ms * UINT64_C(1000);
	struct timer *timer = &loop->timers[loop->timer_count];

	if (loop->timer_count == CONTROL_LOOP_TIMER_MAX)
		return -ENOSPC;
	*timer = (struct timer){ NULL, run, context, interval_us, first_time_us(interval_us) };
	timer->event = evtimer_new(loop->base, on_timer, timer);
	if (!timer->event)
		return -ENOMEM;
	loop->timer_count++;
	return set_to(timer->event, timer->at_us);
}

bool control_loop_is_ending(const struct control_loop *loop)
{
	return loop->signal != 0 || loop->is_ended;
}

int control_loop_run(struct control_loop *loop)
{
	int signal;

	while (!control_loop_is_ending(loop))
		event_base_dispatch(loop->base);
	signal = loop->signal;
	loop->signal = 0;
	loop->is_ended = false;
	return signal;
}

void control_loop_end(struct control_loop *loop)
{
	loop->is_ended = true;
	event_base_loopbreak(loop->base);
}

/* Who reads stderr may stand still: then the line is left out, and should the pipe fill up in between, the next alarm ends the process. */
static void write_late(void)
{
	static const char late[] =
		"godwitd: could not stop in time: exits without finishing open requests\n";
	struct pollfd output = { .fd = STDERR_FILENO, .events = POLLOUT };
	sigset_t alarms;

	signals_let_end(SIGALRM);
	sigemptyset(&alarms);
	sigaddset(&alarms, SIGALRM);
	pthread_sigmask(SIG_UNBLOCK, &alarms, NULL);
	alarm(1);
	if (poll(&output, 1, 0) == 1 && write(STDERR_FILENO, late, sizeof(late) - 1) < 0)
		_exit(EXIT_FAILURE);
}

/* An alarm that a process sent (its code is not above 0) does not mean that the time is over. */
static void exit_at_once(int signal, siginfo_t *about, void *context)
{
	(void)context;
	if (signal != SIGALRM)
		_exit(128 + signal);
	if (about->si_code <= 0)
		return;
	write_late();
	_exit(EXIT_FAILURE);
}

void control_loop_guard_stop(uint32_t seconds)
{
	const struct sigaction action = { .sa_sigaction = exit_at_once,
					  .sa_flags = SA_SIGINFO | SA_RESTART };

	sigaction(SIGTERM, &action, NULL);
	sigaction(SIGINT, &action, NULL);
	sigaction(SIGALRM, &action, NULL);
	alarm(seconds);
}
