/* SPDX-License-Identifier: BSD-3-Clause */
/* A courier: a thread that scans, encrypts and sends batches, or receives and decrypts them, over a channel of its own. */
#ifndef CONTROLPLANE_SYNC_COURIER_H
#define CONTROLPLANE_SYNC_COURIER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "controlplane/bus/bus_channel.h"
#include "dataplane/dataplane.h"

/* A courier decides nothing. The control thread hands it calls, which it runs in order, and takes the frames that it received. No call
 * waits for the network: the channel queues what the socket does not take.
 *
 * Thread safety: the control thread calls all functions, but for those marked (in a call).
 */
struct courier;

/* All zero is one that is done. It must not move or go before it is done. */
struct courier_call {
	void (*run)(void *context, struct courier *courier);
	void *context;
	struct courier_call *next;
	bool is_pending; /* naturally atomic */
};

static inline bool courier_call_is_done(const struct courier_call *call)
{
	return !__atomic_load_n(&call->is_pending, __ATOMIC_ACQUIRE);
}

/* A frame that came; who takes it frees it. */
struct courier_frame {
	struct courier_frame *next;
	size_t size;
	uint8_t bytes[];
};

/* Starts the thread on the caller's CPUs. It writes to the eventfd 'bell' when a call is done, a frame has come or its channel has ended.
 * NULL when there is no memory, descriptor or thread for it.
 */
struct courier *courier_create(struct dataplane *dataplane, int bell);
/* Runs the calls that are left, then ends the thread and its channel. Accepts NULL. */
void courier_destroy(struct courier *courier);

/* 'call' is done. */
void courier_submit(struct courier *courier, struct courier_call *call);

/* Takes over a detached channel, and the 'crypto' to use for it. The courier has none. */
void courier_take_channel(struct courier *courier, struct bus_channel *channel,
			  struct bus_crypto *crypto);
/* Begins to end the channel. */
void courier_close_channel(struct courier *courier);
/* False: it has ended, and the courier may take another one. */
bool courier_has_channel(const struct courier *courier);

/* The oldest frame that came; NULL: none. */
struct courier_frame *courier_take_frame(struct courier *courier);

/* Adds to '*counters' the bytes on the wire since the last call. */
void courier_take_counts(struct courier *courier, struct bus_channel_counters *counters);
uint64_t courier_cpu_us(const struct courier *courier);

/* The thread's; offline between calls (in a call). */
struct reader *courier_reader(const struct courier *courier);
/* Encrypts a frame and queues it; without a channel it is lost (in a call). */
void courier_send(struct courier *courier, const uint8_t *bytes, size_t size);

#endif
