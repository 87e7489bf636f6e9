/* SPDX-License-Identifier: BSD-3-Clause */
/* One operation whose value fits no datagram: which request comes next, and what its reply means. */
#ifndef LOADGEN_TRANSFER_H
#define LOADGEN_TRANSFER_H

#include "dataplane/loadgen/operation.h"

/* A step is one request. Those for parts are named by their offsets; this one is the write that ends an upload. */
#define TRANSFER_PUBLISH UINT32_MAX

/* Knows neither sockets nor time. The caller fills the first group and leaves the rest zero.
 *
 * Thread safety: one thread at a time.
 */
struct transfer {
	const struct operation_format *format;
	struct operation operation;
	uint32_t datagram_size;
	uint32_t upload; /* another number for each transfer of a session */
	uint8_t *bytes;  /* gets a value that is read; NULL = it is not kept */
	uint32_t room;   /* the largest value that is read */

	uint32_t total; /* bytes of the value; 0 = not known yet */
	uint32_t next;  /* offset of the next part */
	uint32_t open;  /* steps without a reply */
	bool goes_back; /* to 'next', when no step is open */
	bool has_result;
	struct wire_reply_op result; /* as if the operation had been answered in one piece */
};

/* Takes the next step. False: there is none before more replies have come. */
bool transfer_next(struct transfer *transfer, uint32_t *step);

/* Writes the request operation of an open step; returns the byte behind it. */
uint8_t *transfer_write(const struct transfer *transfer, uint32_t step, uint8_t *at);

/* Takes the reply to a step. False: it was in vain, and steps will be repeated. */
bool transfer_take(struct transfer *transfer, uint32_t step, const struct wire_reply_op *reply);

/* Takes no more steps; the result is 'status' unless there is one already. */
void transfer_stop(struct transfer *transfer, uint8_t status);

static inline bool transfer_is_over(const struct transfer *transfer)
{
	return transfer->has_result && transfer->open == 0;
}

#endif
