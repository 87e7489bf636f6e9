/* SPDX-License-Identifier: BSD-3-Clause */
/* A thread that waits for signals, and looks at the start between them. */
#include "controlplane/daemon/process/start_guard.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "storage/base/thread_start.h"

/* How often the thread looks. */
#define LOOK_NS 100000000
/* The log's thread needs far less to write the last lines. */
#define LAST_LINES_NS 50000000

enum start_action start_watch_look(struct start_watch *watch, const char *module, const char *step,
				   int signal, uint64_t now_ms)
{
	uint64_t long_ms = watch->told_ms ? 2 * watch->told_ms : START_LONG_MS;

	if (signal && watch->signal)
		return START_GIVE_UP;
	if (signal) {
		watch->signal = signal;
		watch->signal_ms = now_ms;
		return START_STOP;
	}
	if (watch->signal && now_ms - watch->signal_ms >= START_STOP_MS)
		return START_GIVE_UP;
	if (module != watch->module || step != watch->step || watch->step_ms == 0) {
		watch->module = module;
		watch->step = step;
		watch->step_ms = now_ms;
		watch->told_ms = 0;
	} else if (now_ms - watch->step_ms >= long_ms) {
		watch->told_ms = now_ms - watch->step_ms;
		return START_TELL;
	}
	return START_GO_ON;
}

/* ---- the thread ---- */

static const char *step_of(const struct start_watch *watch)
{
	return watch->step ? watch->step : "start";
}

static void tell(const struct start_guard *guard, uint64_t now_ms)
{
	const struct start_watch *watch = &guard->watch;

	log_warning(guard->log, watch->module,
		    watch->signal ? "this step still holds up the end of the node"
				  : "this step of the start takes long: the node waits for it, and "
				    "SIGTERM ends it",
		    "step=\"%s\" seconds=%" PRIu64, step_of(watch),
		    (now_ms - watch->step_ms) / 1000);
}

/* Not exit(): that would wait for what the starting thread holds. */
static void give_up(const struct start_guard *guard, int signal)
{
	const struct timespec moment = { 0, LAST_LINES_NS };
	const struct start_watch *watch = &guard->watch;

	log_error(guard->log, watch->module,
		  signal ? "a second signal: the node exits in the middle of this step"
			 : "this step does not end: the node exits in the middle of it",
		  "step=\"%s\"", step_of(watch));
	guard->clean();
	nanosleep(&moment, NULL);
	_exit(signal ? 128 + signal : EXIT_FAILURE);
}

static void look(struct start_guard *guard, int signal)
{
	uint64_t now_ms = world_now_ms(guard->log->world);
	uint64_t progress = __atomic_load_n(&guard->progress, __ATOMIC_RELAXED);

	if (progress != guard->progress_seen)
		guard->watch.step_ms = 0; /* as if the step began now */
	guard->progress_seen = progress;
	switch (start_watch_look(&guard->watch, __atomic_load_n(&guard->module, __ATOMIC_RELAXED),
				 __atomic_load_n(&guard->step, __ATOMIC_RELAXED), signal, now_ms)) {
	case START_GO_ON:
		break;
	case START_TELL:
		tell(guard, now_ms);
		break;
	case START_STOP:
		__atomic_store_n(&guard->signal, signal, __ATOMIC_RELEASE);
		log_info(guard->log, "node", "stopping before it has started", "signal=%s",
			 strsignal(signal));
		break;
	case START_GIVE_UP:
		give_up(guard, signal);
	}
}

/* The process ignores it, so that it can only come from the starting thread, for this thread alone. */
#define SIGNAL_OF_END SIGUSR1

static void *wait_for_signals(void *argument)
{
	const struct timespec pause = { .tv_nsec = LOOK_NS };
	struct start_guard *guard = argument;
	sigset_t signals = guard->signals;
	int signal;

	sigaddset(&signals, SIGNAL_OF_END);
	while ((signal = sigtimedwait(&signals, NULL, &pause)) != SIGNAL_OF_END)
		look(guard, signal > 0 ? signal : 0);
	return NULL;
}

/* With all signals blocked: the thread takes those that it waits for. */
static bool start_thread(struct start_guard *guard)
{
	int error = thread_start(&guard->thread, wait_for_signals, guard);

	if (error == 0)
		pthread_setname_np(guard->thread, "start");
	return error == 0;
}

void start_guard_begin(struct start_guard *guard, const struct log *log, void (*clean)(void))
{
	*guard = (struct start_guard){ .log = log, .module = "node", .clean = clean };
	sigemptyset(&guard->signals);
	sigaddset(&guard->signals, SIGTERM);
	sigaddset(&guard->signals, SIGINT);
	/* all threads that are started from here on leave them to the one that waits */
	pthread_sigmask(SIG_BLOCK, &guard->signals, &guard->before);
	guard->is_running = start_thread(guard);
	if (!guard->is_running)
		pthread_sigmask(SIG_SETMASK, &guard->before, NULL);
}

bool start_guard_enter(struct start_guard *guard, const char *module)
{
	__atomic_store_n(&guard->step, NULL, __ATOMIC_RELAXED);
	__atomic_store_n(&guard->module, module, __ATOMIC_RELAXED);
	return __atomic_load_n(&guard->signal, __ATOMIC_ACQUIRE) == 0;
}

int start_guard_end(struct start_guard *guard)
{
	if (guard->is_running) {
		pthread_kill(guard->thread, SIGNAL_OF_END);
		pthread_join(guard->thread, NULL);
	}
	guard->is_running = false;
	return guard->signal;
}

void start_guard_hand_over(struct start_guard *guard)
{
	int signal = start_guard_end(guard);

	pthread_sigmask(SIG_SETMASK, &guard->before, NULL);
	if (signal)
		raise(signal);
}
