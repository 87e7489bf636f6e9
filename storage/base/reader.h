/* SPDX-License-Identifier: BSD-3-Clause */
/* The RCU readers of one node. */
#ifndef STORAGE_READER_H
#define STORAGE_READER_H

#include <stdbool.h>
#include <stdint.h>
#include <urcu-qsbr.h>

#include "storage/base/limits.h"

/* Workers, a mover for each, the control plane, and tests. */
#define READER_COUNT_MAX (2 * WORKER_COUNT_MAX + 16u)

/* One thread registered with liburcu (QSBR): what it found under RCU stays valid until its next
 * quiescent state. It must pass one in each turn of its loop, or go offline before it sleeps: else
 * no memory is freed in the whole process.
 *
 * Thread safety: all functions on a reader are called by its own thread.
 */
struct reader {
	const char *name; /* NULL while the place is vacant */
};

/* Thread safety: reader_register() and reader_unregister() by any thread. */
struct reader_registry;

/* 0 or -ENOMEM. */
int reader_registry_create(struct reader_registry **registry);
/* When all readers have left. Accepts NULL. */
void reader_registry_destroy(struct reader_registry *registry);

/* Registers the calling thread, which is online then. NULL when READER_COUNT_MAX threads are
 * registered. 'name' outlives the registry. A thread has one reader, whatever the number of nodes
 * in its process.
 */
struct reader *reader_register(struct reader_registry *registry, const char *name);
void reader_unregister(struct reader *reader);

/* The caller holds nothing that it found under RCU. */
static inline void reader_quiescent(struct reader *reader)
{
	(void)reader;
	rcu_quiescent_state();
}

/* Before a sleep or a call that may block: the thread is not waited for until reader_online(), and
 * must find nothing.
 */
static inline void reader_offline(struct reader *reader)
{
	(void)reader;
	rcu_thread_offline();
}

static inline void reader_online(struct reader *reader)
{
	(void)reader;
	rcu_thread_online();
}

#endif
