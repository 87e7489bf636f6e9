/* SPDX-License-Identifier: BSD-3-Clause */
/* Estimates from samples how many operations each client of the data port sends to one worker.
 *
 * The worker notes the senders of a burst now and then. That burst stands for all datagrams until
 * the next sampled one, so a client that sends much in a short time is not underrated. The estimates
 * of all clients add up to what the worker has counted.
 */
#ifndef DATAPLANE_WORKER_REQUEST_SENDERS_H
#define DATAPLANE_WORKER_REQUEST_SENDERS_H

#include "dataplane/access/access_users.h"
#include "dataplane/wire/wire_node_address.h"

/* The ring has room for the samples of two seconds: those that are shown, and the next ones. */
constexpr uint32_t REQUEST_SENDERS_MAX = 1024;

/* Describes the sender of one sampled datagram. */
struct request_sender {
	/* The worker had counted so many datagrams before this burst, modulo 2^32. */
	uint32_t datagrams_before;
	struct node_address address;
	/* This is 0 for a datagram of this node or of another one, which is no client's. */
	uint8_t op_count;
	/* This is all zeros for a session in clear. */
	struct user_proof proof;
};

/* A ring of samples. All that precedes 'samples' is zero at first.
 *
 * Thread safety: the worker calls request_senders_add(). One other thread calls the rest.
 */
struct request_senders {
	/* This counts the samples that the worker has added. It is naturally atomic. */
	alignas(64) uint32_t end;
	/* The worker may overwrite the samples before this one. It is naturally atomic. */
	alignas(64) uint32_t shown_first;
	uint32_t shown_end;
	/* The worker's count of datagrams had these values around the shown period. */
	uint32_t datagrams_first;
	uint32_t datagrams_end;
	uint64_t shown_ms;
	struct request_sender samples[REQUEST_SENDERS_MAX];
};

/* Adds a sample, unless the ring is full. */
void request_senders_add(struct request_senders *senders, const struct request_sender *sample);

/* Ends a period of 'ms' milliseconds, after which the worker has counted 'datagrams'. From now on
 * request_senders_each() shows that period.
 */
void request_senders_end_period(struct request_senders *senders, uint32_t datagrams, uint64_t ms);

/* Calls 'take' for each sample of a client in the last period, with the operations per second that
 * it stands for. Returns the number of samples that it has looked at.
 */
uint32_t request_senders_each(const struct request_senders *senders,
			      void (*take)(void *context, const struct request_sender *sample,
					   uint64_t per_second),
			      void *context);

#endif
