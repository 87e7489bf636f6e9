/* SPDX-License-Identifier: BSD-3-Clause */
/* Provides the thread that calls a card's driver. Such a call can take seconds, and the control
 * thread must go on gossiping.
 */
#ifndef DATAPLANE_NET_PORT_THREAD_H
#define DATAPLANE_NET_PORT_THREAD_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/net/failure.h"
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

/* This is what the thread has found out last. */
struct port_reading {
	/* This is false while the card is set up again. */
	bool is_link_up;
	/* This counts dropped frames, as port_rx_missed() does. */
	uint64_t missed;
	/* This grows each time that 'frames' is read. */
	uint64_t serial;
	struct port_trial_counts frames;
	/* This counts the successful restarts. */
	uint32_t restarts;
	/* The last restart returned this: 0, or -errno with one line in 'error'. */
	int restart_result;
	char error[512];
	/* The port has this address since its last restart. */
	uint8_t mac[6];
};

/* Fills counts->given. The thread calls it right after it has read counts->sent, so both are of the
 * same moment.
 */
typedef void port_count_fn(const void *context, struct port_trial_counts *counts);

/* The other kinds of port never wait for hardware, so they need no thread. */
static inline bool port_thread_is_needed(const struct port_options *options)
{
	return options->kind == PORT_PCI || options->kind == PORT_AF_XDP || options->bypass;
}

/* Works like port_open(). The caller stops '*thread' in the end, also after a failure, and closes
 * '*port' after that.
 */
int port_thread_start(struct port_thread **thread, struct port **port,
		      const struct port_options *options, const struct port_needs *needs,
		      const struct failure *failure);

/* Lets the thread begin its periodic checks of the card. 'context' must live until
 * port_thread_stop().
 */
void port_thread_watch(struct port_thread *thread, port_count_fn *count_given, const void *context);

/* Accepts NULL. */
void port_thread_stop(struct port_thread *thread);

struct port_reading port_thread_reading(struct port_thread *thread);

/* The counters are about a second old. The next call overwrites them. */
const struct port_counters *port_thread_counters(struct port_thread *thread);

/* Asks the thread to set the card up again, as port_restart_with() describes. */
void port_thread_restart_with(struct port_thread *thread, uint16_t queues);

/* Asks the thread to try the next way of steering, if the card still has 'steerer'. port_steerer()
 * changes when that is done.
 */
void port_thread_give_up_steerer(struct port_thread *thread, enum port_steerer steerer);

#endif
