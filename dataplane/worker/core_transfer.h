/* SPDX-License-Identifier: BSD-3-Clause */
/* A large value on its way through the node's client: wire_transfer names the parts, core_client brings them there. */
#ifndef DATAPLANE_WORKER_CORE_TRANSFER_H
#define DATAPLANE_WORKER_CORE_TRANSFER_H

#include "dataplane/wire/wire_transfer.h"
#include "dataplane/worker/core_client.h"

/* Its owner calls core_transfer_take() and core_transfer_ask() whenever a part was answered, until core_transfer_is_over(). That is so at the
 * deadline at the latest, and for a write that was sent by then CORE_TRANSFER_LAST_MS later.
 *
 * Thread safety: that of its client.
 */

#define CORE_TRANSFER_PARTS_MAX 32u
#define CORE_TRANSFER_LAST_MS 1500u

/* By what an upload is known to its owner. One transfer has it at a time. */
struct core_upload {
	uint64_t token;  /* from core_client_draw_token() */
	uint32_t number; /* of the last one */
	bool is_taken;
};

struct core_transfer;

struct core_part {
	struct core_question question; /* first, so that it leads to the part; 'is_part' is set */
	struct core_transfer *transfer;
	struct wire_transfer_part part;
};

/* Where the 'total' bytes of a value that is read are to be put. It is asked again if the read begins again. NULL ends the read: with
 * WIRE_RETRY, unless the function has stopped the machine itself.
 */
typedef uint8_t *core_transfer_room(void *context, uint32_t total);

struct core_transfer {
	/* The owner sets these, and the rest to zero. */
	struct core_client *client;
	core_transfer_room *room;
	void *context;

	struct wire_transfer machine; /* has the result; the owner may change its window */
	uint8_t outcome; /* enum core_outcome; unless ANSWERED, the status is the last refusal */
	struct wire_request_op whole;
	struct core_upload *upload; /* of a write, until it is over */
	uint8_t *bytes;             /* of a read */
	uint32_t open;              /* bit i: parts[i] is in use */
	struct core_part parts[CORE_TRANSFER_PARTS_MAX];
};

/* Begins to read the key of 'get', with its client flags if that asks for them. The key outlives the transfer. No part is open. */
void core_transfer_read(struct core_transfer *transfer, const struct wire_request_op *get,
			uint64_t deadline_ms);

/* Likewise a write, whose value outlives the transfer, by one of 'uploads'. False: all are taken, and nothing has changed. */
bool core_transfer_write(struct core_transfer *transfer, const struct wire_request_op *write,
			 struct core_upload *uploads, uint32_t upload_count, uint64_t deadline_ms);

/* Takes the parts that were answered. Returns how many. */
uint32_t core_transfer_take(struct core_transfer *transfer);

/* Asks for up to 'count_max' more. Returns how many; if that leaves none open, it has to be called again without an answer. */
uint32_t core_transfer_ask(struct core_transfer *transfer, uint32_t count_max);

/* Gives it up: it is over after the client's next poll. */
void core_transfer_cancel(struct core_transfer *transfer);

/* Forgets the open parts, none of which will be answered any more, and gives its upload back. Returns how many there were. */
uint32_t core_transfer_fini(struct core_transfer *transfer);

static inline bool core_transfer_is_over(const struct core_transfer *transfer)
{
	return wire_transfer_is_over(&transfer->machine) && transfer->open == 0;
}

/* The context of the transfer whose part it is. */
static inline void *core_transfer_context(const struct core_question *question)
{
	return ((const struct core_part *)question)->transfer->context;
}

#endif
