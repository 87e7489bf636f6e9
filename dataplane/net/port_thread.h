/* SPDX-License-Identifier: BSD-3-Clause */
/* Provides the thread that calls a card's driver. Such a call can take seconds, and the control
 * thread must go on gossiping.
 */
#ifndef DATAPLANE_NET_PORT_THREAD_H
#define DATAPLANE_NET_PORT_THREAD_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/net/host/failure.h"
#include "dataplane/net/port.h"
#include "dataplane/net/port_counters.h"
#include "dataplane/net/port_trial.h"

/* The thread opens the port, because DPDK runs a driver's timers only in the thread that started
 * the card. It then reads the link and the counters again and again, and sets the card up anew
 * after a reset or a removal.
 *
 * Thread safety: the control thread calls these functions. Only start and stop wait for the driver.
 */
struct port_thread;

/* This is the card's state as the port's thread has last read it. */
struct port_reading {
	/* The card's link is up. This is false while the card restarts. */
	bool is_link_up;
	/* This counts the incoming frames that were dropped before a worker could receive them. */
	uint64_t missed;
	/* This counts how often the port's thread has read the card's counts of frames. */
	uint64_t serial;
	struct port_trial_counts frames;
	/* This counts the successful restarts of the card. */
	uint32_t restarts;
	/* The last restart returned this: 0, or -errno with one line in 'error'. */
	int restart_result;
	char error[512];
	/* The port has this address since its last restart. */
	uint8_t mac[6];
};

/* Writes to counts->given how many frames each transmit queue was given. The port's thread calls it
 * right after it has read the card's count of sent frames, so that both match.
 */
typedef void port_count_fn(const void *context, struct port_trial_counts *counts);

/* Returns whether the port needs a thread for calls of its driver, which may wait for hardware. */
static inline bool port_thread_is_needed(const struct port_options *options)
{
	return options->kind == PORT_PCI || options->kind == PORT_AF_XDP || options->bypass;
}

/* Starts a thread that opens the port, and returns 0 or -errno. The caller stops '*thread' in the
 * end, also after a failure, and closes '*port' after that.
 */
int port_thread_start(struct port_thread **thread, struct port **port,
		      const struct port_options *options, const struct port_needs *needs,
		      const struct failure *failure);

/* Lets the thread begin its periodic checks of the card. 'context' must live until
 * port_thread_stop().
 */
void port_thread_watch(struct port_thread *thread, port_count_fn *count_given, const void *context);

/* Stops the port's thread, waits for it and frees it. Accepts NULL. */
void port_thread_stop(struct port_thread *thread);

struct port_reading port_thread_reading(struct port_thread *thread);

/* Returns the driver's counters, which are about a second old. The next call overwrites them. */
const struct port_counters *port_thread_counters(struct port_thread *thread);

/* Asks the port's thread to restart the card with at most 'queues' queues. */
void port_thread_restart_with(struct port_thread *thread, uint16_t queues);

/* Asks the thread to try the next way of steering, if the card still has 'steerer'. port_steerer()
 * changes when that is done.
 */
void port_thread_give_up_steerer(struct port_thread *thread, enum port_steerer steerer);

#endif
