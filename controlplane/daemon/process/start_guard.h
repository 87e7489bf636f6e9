/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a signal end a node at any moment of its start, and names the step that takes long. */
#ifndef CONTROLPLANE_DAEMON_PROCESS_START_GUARD_H
#define CONTROLPLANE_DAEMON_PROCESS_START_GUARD_H

#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

#include "controlplane/util/log.h"

/* A driver, or a call of the kernel, may never return. So while a node starts, SIGTERM and SIGINT go to a thread of their own:
 *
 *	the first  -> the step under way ends; what was started is stopped
 *	           -> or it does not end within START_STOP_MS: the process exits with 1
 *	the second -> the process exits at once, with 128 plus its number
 *
 * What the process held is then the kernel's to give back, as after a crash: the node can be started again.
 */

/* A step is said to take long after that time, and each time it has doubled. */
#define START_LONG_MS 5000u
/* For the step under way, and for stopping what was started. */
#define START_STOP_MS 5000u

/* ---- what to do; pure ---- */

struct start_watch {
	const char *module, *step; /* as seen at the last look */
	uint64_t step_ms;          /* when that was first seen */
	uint64_t told_ms; /* how long it had taken when the log last said so; 0 = it did not */
	int signal;       /* the first one, 0 = none */
	uint64_t signal_ms;
};

enum [[nodiscard]] start_action {
	START_GO_ON,
	START_TELL,    /* the step takes long */
	START_STOP,    /* a signal came: the start is not to go on */
	START_GIVE_UP, /* exit now */
};

/* 'module' and 'step' are constants of the program; 'signal' came since the last look, 0 = none. */
enum start_action start_watch_look(struct start_watch *watch, const char *module, const char *step,
				   int signal, uint64_t now_ms);

/* ---- the thread ---- */

/* Thread safety: one thread starts the node and calls the functions. */
struct start_guard {
	const struct log *log;
	const char *module; /* naturally atomic, as are the next three */
	const char *step;   /* of the module; NULL = it has none. May be written by whoever works */
	uint64_t progress;  /* the same; while it changes, the step does not take long */
	int signal;
	void (*clean)(void); /* before the process exits in the middle of the start */
	struct start_watch watch;
	uint64_t progress_seen;
	pthread_t thread;
	bool is_running;
	sigset_t signals, before;
};

/* Begins to watch. 'clean' removes what the kernel leaves of a process that exits in the middle of its start; the starting thread may be
 * anywhere then. Without memory for a thread the start goes on unwatched, and signals end the process as they do without a handler.
 */
void start_guard_begin(struct start_guard *guard, const struct log *log, void (*clean)(void));

/* The node begins with that module. False when a signal has come: then stop. */
bool start_guard_enter(struct start_guard *guard, const char *module);

/* The node has started: signals are its control loop's from here on, also one that has just come. */
void start_guard_hand_over(struct start_guard *guard);

/* The node has not started, and what was started is stopped. Returns the signal that ended it, or 0. The process must end next: signals are
 * not let in any more. After start_guard_hand_over() it does nothing.
 */
int start_guard_end(struct start_guard *guard);

#endif
