/* SPDX-License-Identifier: BSD-3-Clause */
/* The mover threads, which copy items for the control plane. A node has up to one for each worker.
 *
 * A thread starts when all others have a task, and has the CPUs of the control thread. It gives each
 * of its tasks a step in turn, and sleeps while none is due.
 *
 * Thread safety: the control thread calls these functions.
 */
#ifndef CONTROLPLANE_MIGRATION_MOVERS_H
#define CONTROLPLANE_MIGRATION_MOVERS_H

#include <event2/event.h>

#include "controlplane/migration/sync/mover_wish.h"
#include "dataplane/dataplane.h"

struct mover_task {
	/* This is a socket that does not block, or -1. */
	int fd;
	/* A mover calls this. It must not block, and leaves the thread's reader offline. */
	struct mover_wish (*step)(struct mover_task *task, struct reader *reader);
	/* The control thread calls this after the last step, or from movers_destroy(). */
	void (*done)(struct mover_task *task);

	/* The other fields are private. */
	struct mover *mover;
	struct mover_task *next;
	struct mover_wish wish;
	uint64_t due_us;
	bool is_woken;
};

struct movers_options {
	struct event_base *base;
	struct dataplane *dataplane;
	/* The event loop calls this when a task has news, or is done. */
	void (*hear)(void *context);
	void *context;
};

struct movers;

/* Returns NULL without memory or a file descriptor. */
struct movers *movers_create(const struct movers_options *options);
/* Ends all threads after their present steps. It accepts NULL. */
void movers_destroy(struct movers *movers);

/* Gives the task to the thread that has the fewest. Returns false if none can take it. */
bool movers_add(struct movers *movers, struct mover_task *task);
/* Makes the next step of a task due, whose done() has not been called yet. */
void movers_wake(struct mover_task *task);

/* Returns the CPU time that all movers have used. */
uint64_t movers_cpu_us(const struct movers *movers);

#endif
