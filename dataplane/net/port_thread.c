/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs the port's thread. It calls the driver without a lock, and holds the lock only to copy what
 * it has found.
 */
#include "dataplane/net/port_thread.h"

#include <errno.h>
#include <rte_lcore.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "dataplane/net/host/port_lower.h"
#include "dataplane/net/port_restart.h"
#include "dataplane/net/port_setup.h"
#include "storage/base/thread_start.h"

#define ROUND_NS 200000000
/* Extended counters are read, and a failed restart is repeated, once in this many checks of the
 * card.
 */
#define SLOW_ROUNDS 5u

/* These are the arguments and the result of port_open(). They are valid until 'opened' is posted.
 */
struct open_call {
	const struct port_options *options;
	const struct port_needs *needs;
	const struct failure *failure;
	int result;
};

struct port_thread {
	pthread_t pthread;
	struct open_call call;
	struct port *port;
	sem_t opened;
	/* This semaphore is posted to begin the thread's periodic checks of the card, and to end
	 * them.
	 */
	sem_t wake;
	port_count_fn *count_given;
	const void *context;
	/* The control thread sets this atomically to make the port's thread end. */
	bool must_stop;
	/* The control thread sets this atomically to restart the card with this many queues; 0 asks
	 * nothing.
	 */
	uint16_t queues_wanted;
	/* The control thread atomically stores here a method of steering packets to queues that has
	 * failed and must be replaced. PORT_STEERER_NONE asks nothing.
	 */
	uint8_t failed_steerer;

	/* The port's thread collects the card's state and counters here, before it publishes them.
	 */
	struct port_reading own_reading;
	struct port_counters own_counters;
	/* The lock guards 'reading' and 'counters'. */
	pthread_mutex_t lock;
	struct port_reading reading;
	struct port_counters counters;
	/* This is the control thread's copy of the driver's counters. */
	struct port_counters shown_counters;
};

static void copy_locked(struct port_thread *t, void *to, const void *from, size_t size)
{
	pthread_mutex_lock(&t->lock);
	memcpy(to, from, size);
	pthread_mutex_unlock(&t->lock);
}

static void wait_for(sem_t *semaphore)
{
	while (sem_wait(semaphore) < 0 && errno == EINTR)
		continue;
}

/* ---- the thread ---- */

static bool must_stop(const struct port_thread *t)
{
	return __atomic_load_n(&t->must_stop, __ATOMIC_RELAXED);
}

static void publish(struct port_thread *t)
{
	copy_locked(t, &t->reading, &t->own_reading, sizeof(t->reading));
}

static void restart(struct port_thread *t)
{
	struct port_reading *reading = &t->own_reading;

	reading->is_link_up = false;
	publish(t);
	reading->restart_result = port_restart(t->port, reading->error, sizeof(reading->error));
	reading->restarts += reading->restart_result == 0;
	memcpy(reading->mac, t->port->mac, sizeof(reading->mac));
	publish(t);
}

static void read_link(struct port_thread *t)
{
	t->own_reading.is_link_up = port_link_is_up(t->port);
	publish(t);
}

static void read_frames(struct port_thread *t)
{
	struct port_reading *reading = &t->own_reading;

	if (t->port->kind == PORT_PCI) {
		const struct rte_eth_stats stats = port_device_stats(t->port, 0);

		reading->missed = port_stats_missed(&stats);
		reading->frames.sent = stats.opackets;
		t->count_given(t->context, &reading->frames);
	} else {
		reading->missed = port_rx_missed(t->port);
	}
	reading->serial++;
	publish(t);
}

static void run_round(struct port_thread *t, bool is_slow_round)
{
	uint16_t queues = __atomic_exchange_n(&t->queues_wanted, 0, __ATOMIC_RELAXED);
	uint8_t failed =
		__atomic_exchange_n(&t->failed_steerer, PORT_STEERER_NONE, __ATOMIC_RELAXED);

	if (queues > 0)
		port_restart_with(t->port, queues);
	if (port_needs_restart(t->port) && (t->own_reading.restart_result == 0 || is_slow_round))
		restart(t);
	if (t->own_reading.restart_result < 0)
		return;
	if (failed != PORT_STEERER_NONE && failed == port_steerer(t->port))
		port_setup_next_steering(t->port->opening);
	read_link(t);
	read_frames(t);
	if (!is_slow_round || must_stop(t))
		return;
	/* Offloads are switched off repeatedly, because a card may have joined the bond or been
	 * reset.
	 */
	if (t->port->kind != PORT_PCI)
		port_lower_keep_frames_apart(t->port->device, false);
	port_counters_read(t->port, &t->own_counters);
	copy_locked(t, &t->counters, &t->own_counters, sizeof(t->counters));
}

static void rest(struct port_thread *t)
{
	struct timespec until;

	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += (until.tv_nsec + ROUND_NS) / NS_PER_S;
	until.tv_nsec = (until.tv_nsec + ROUND_NS) % NS_PER_S;
	sem_clockwait(&t->wake, CLOCK_MONOTONIC, &until);
}

static int open_port(struct port_thread *t)
{
	const struct open_call *call = &t->call;
	sigset_t bus_error;

	/* SIGBUS is unblocked, because it tells DPDK that a control group has refused a huge page.
	 */
	sigemptyset(&bus_error);
	sigaddset(&bus_error, SIGBUS);
	pthread_sigmask(SIG_UNBLOCK, &bus_error, NULL);
	if (rte_thread_register() != 0)
		return failure_set(
			call->failure, -ENOMEM,
			"DPDK has no lcore left for the port's thread: lower data.workers");
	return port_open(&t->port, call->options, call->needs, call->failure->text,
			 call->failure->size);
}

static void *run(void *context)
{
	struct port_thread *t = context;

	pthread_setname_np(pthread_self(), "port");
	t->call.result = open_port(t);
	if (t->call.result == 0)
		read_link(t);
	sem_post(&t->opened);
	wait_for(&t->wake);
	for (uint32_t round = 0; !must_stop(t); round++) {
		run_round(t, round % SLOW_ROUNDS == 0);
		rest(t);
	}
	rte_thread_unregister();
	return NULL;
}

/* ---- the control thread ---- */

static void destroy(struct port_thread *t)
{
	sem_destroy(&t->opened);
	sem_destroy(&t->wake);
	pthread_mutex_destroy(&t->lock);
	free(t);
}

/* Starts the thread, and waits until it has opened the port. The deadlines of the node's start and
 * stop end the process if the driver hangs in this function or in port_thread_stop().
 */
int port_thread_start(struct port_thread **thread, struct port **port,
		      const struct port_options *options, const struct port_needs *needs,
		      const struct failure *failure)
{
	struct port_thread *t = calloc(1, sizeof(*t));
	int result;

	if (!t)
		return failure_set(failure, -ENOMEM, "no memory for the port's thread");
	t->call = (struct open_call){ options, needs, failure, 0 };
	sem_init(&t->opened, 0, 0);
	sem_init(&t->wake, 0, 0);
	pthread_mutex_init(&t->lock, NULL);
	result = thread_start(&t->pthread, run, t);
	if (result < 0) {
		destroy(t);
		return failure_set(failure, result, "cannot start the port's thread: %s",
				   strerror(-result));
	}
	wait_for(&t->opened);
	*thread = t;
	*port = t->port;
	return t->call.result;
}

void port_thread_watch(struct port_thread *t, port_count_fn *count_given, const void *context)
{
	t->count_given = count_given;
	t->context = context;
	sem_post(&t->wake);
}

void port_thread_stop(struct port_thread *t)
{
	if (!t)
		return;
	__atomic_store_n(&t->must_stop, true, __ATOMIC_RELAXED);
	sem_post(&t->wake);
	pthread_join(t->pthread, NULL);
	destroy(t);
}

struct port_reading port_thread_reading(struct port_thread *t)
{
	struct port_reading reading;

	copy_locked(t, &reading, &t->reading, sizeof(reading));
	return reading;
}

const struct port_counters *port_thread_counters(struct port_thread *t)
{
	copy_locked(t, &t->shown_counters, &t->counters, sizeof(t->counters));
	return &t->shown_counters;
}

void port_thread_restart_with(struct port_thread *t, uint16_t queues)
{
	__atomic_store_n(&t->queues_wanted, queues, __ATOMIC_RELAXED);
}

void port_thread_give_up_steerer(struct port_thread *t, enum port_steerer steerer)
{
	__atomic_store_n(&t->failed_steerer, (uint8_t)steerer, __ATOMIC_RELAXED);
}
