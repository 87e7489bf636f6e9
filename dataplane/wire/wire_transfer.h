/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides for the transfer of one large value which request comes next, and what its reply means.
 * Every client uses this state machine.
 */
#ifndef DATAPLANE_WIRE_WIRE_TRANSFER_H
#define DATAPLANE_WIRE_WIRE_TRANSFER_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/wire/wire_part.h"

/*      a read                                          a write
 *      SIZING    one GET_PART tells size and version   WRITING     PUT_PART, a window of them
 *      READING   GET_PART, a window of them            PUBLISHING  the write itself, with UPLOAD
 *         |  replaced: SIZING again                       |  NO_UPLOAD: WRITING again
 *      OVER, or LATE                                   OVER, or LATE
 *
 * The machine has no memory for the value, no clock and no socket. Its caller sends, retransmits
 * and routes:
 *
 *      while (wire_transfer_next(&transfer, now, &part))
 *              send(wire_transfer_request(&transfer, &part, &whole, buffer)), and remember 'part';
 *      for each reply: wire_transfer_take(&transfer, &part, &reply, &bytes)
 *
 * Each part that next() names comes back once, by take() or by put_back(), unless the caller
 * abandons the whole transfer.
 *
 * Thread safety: one thread at a time.
 */

#define WIRE_TRANSFER_WINDOW_MAX 64u
#define WIRE_TRANSFER_GAPS_MAX (2 * WIRE_TRANSFER_WINDOW_MAX)

enum wire_transfer_state {
	WIRE_TRANSFER_SIZING,
	WIRE_TRANSFER_READING,
	WIRE_TRANSFER_WRITING,
	/* The write that publishes the parts was handed out for sending, and may have been
	 * executed.
	 */
	WIRE_TRANSFER_PUBLISHING,
	/* The transfer has ended, and its fields 'status' and 'version' hold the result. */
	WIRE_TRANSFER_OVER,
	/* The deadline has passed; nothing was written. */
	WIRE_TRANSFER_LATE,
};

/* A part describes one request of a transfer. */
struct wire_transfer_part {
	uint32_t offset;
	/* The part has this many bytes. 0 stands for the write that publishes the parts. */
	uint32_t size;
	/* The part belongs to this attempt at the whole value. Replies to earlier ones are ignored.
	 */
	uint32_t round;
};

struct wire_transfer_range {
	uint32_t offset;
	uint32_t size;
};

struct wire_transfer_limits {
	/* A part has this many bytes. A write needs WIRE_PART_SIZE_MIN to UINT16_MAX. */
	uint32_t part_size;
	/* This many parts may be unanswered, but never more than WIRE_TRANSFER_WINDOW_MAX. */
	uint32_t window;
	/* The transfer gives up at this time, on the clock that wire_transfer_next() gets as 'now'.
	 */
	uint64_t deadline;
};

struct wire_transfer {
	/* The caller may change 'window' and 'deadline' at any time, and 'part_size' by
	 * wire_transfer_resize().
	 */
	struct wire_transfer_limits limits;
	/* If the caller sets this after wire_transfer_init_write(), the publishing write follows
	 * the last part at once, which saves a round trip. If a part is late or refused, that write
	 * gets NO_UPLOAD, and is repeated when all parts are answered.
	 */
	bool is_eager;
	/* This is the value's expected size in bytes, or 0. If the caller sets it after
	 * wire_transfer_init_read(), the read asks for that much without awaiting the first reply.
	 * If replies disagree, it restarts without a guess.
	 */
	uint32_t guess;

	/* The transfer reads a value. The caller may read this field and the following ones. */
	bool is_read;
	/* The value that is read is a hash. */
	bool is_hash;
	enum wire_transfer_state state;
	/* This is the enum wire_status, as if one reply had answered the whole operation. */
	uint8_t status;
	/* This is the version of the value that is read, or of the reply that ended the transfer.
	 */
	uint64_t version;
	/* These are the client flags of the value that is read, if they were asked for. */
	uint32_t client_flags;
	/* The value has this many bytes. A read learns that from its first reply or a descriptor.
	 */
	uint32_t total;
	/* This many bytes of the value have been transferred since the last restart. */
	uint32_t done;
	/* This many parts, of any round, are still unanswered. */
	uint32_t open;
	/* The transfer has restarted this often. */
	uint32_t round;
	uint32_t upload;

	/* The value's bytes from this offset on have not been requested or sent since the last
	 * restart.
	 */
	uint32_t next;
	uint32_t gap_count;
	/* These byte ranges of the value were refused or cut short, and must be transferred again.
	 */
	struct wire_transfer_range gaps[WIRE_TRANSFER_GAPS_MAX];
};

/* A verdict tells the caller what to do with a reply. Afterwards it calls wire_transfer_next(),
 * unless the transfer is over.
 */
enum wire_transfer_verdict {
	/* Nothing is left to do with this reply. */
	WIRE_TRANSFER_TAKEN,
	/* The reply has told the value's size. The caller makes room, and copies the reply's bytes.
	 */
	WIRE_TRANSFER_SIZED,
	/* The caller copies the bytes to their place in the value. */
	WIRE_TRANSFER_BYTES,
	/* The part was refused, as by RETRY. The caller pauses or reroutes before
	 * wire_transfer_next() returns it again.
	 */
	WIRE_TRANSFER_AGAIN,
	/* The transfer has restarted, so the caller need not await replies to its earlier parts. */
	WIRE_TRANSFER_ANEW,
};

/* This points to bytes of the value, inside a reply. */
struct wire_transfer_bytes {
	const uint8_t *bytes;
	uint32_t offset;
	uint32_t size;
};

/* Begins a read of the value that the key has when the first part is answered. It ends with
 * TOO_LARGE above WIRE_TRANSFER_SIZE_MAX bytes, and with BAD_REQUEST after a malformed reply.
 */
void wire_transfer_init_read(struct wire_transfer *transfer, struct wire_transfer_limits limits);

/* Gives a read its size and version before its first request, so that it asks for a whole window at
 * once. The caller gets no WIRE_TRANSFER_SIZED for them.
 */
void wire_transfer_skip_sizing(struct wire_transfer *transfer,
			       const struct wire_descriptor *descriptor);
/* Begins a write of 'total' bytes, at least 1, not counting client flags. 'upload' is a number that
 * the session has not used.
 */
void wire_transfer_init_write(struct wire_transfer *transfer, struct wire_transfer_limits limits,
			      uint32_t total, uint32_t upload);

/* Limits the transfer to 'range' of the value, until it restarts. It must know the value's size,
 * and have requested no part yet.
 */
void wire_transfer_narrow(struct wire_transfer *transfer, struct wire_transfer_range range);

/* Fills 'part' with the next request to send. Returns false if replies must come first, or the
 * transfer is over. It ends a transfer at its deadline, unless the publishing write is under way,
 * whose outcome only the caller can know.
 */
bool wire_transfer_next(struct wire_transfer *transfer, uint64_t now,
			struct wire_transfer_part *part);

/* Returns the operation for a part that was just named, or is sent again. 'whole' is the operation
 * as if it fitted a datagram: its key, its WIRE_CLIENT_FLAGS and, of a write, all the rest. The new
 * operation's value is written to 'value', which takes wire_transfer_value_size() bytes. If
 * 'whole->value' is NULL, the caller puts a part's bytes behind the first WIRE_PUT_PART_SIZE
 * itself, and has no client flags.
 */
struct wire_request_op wire_transfer_request(const struct wire_transfer *transfer,
					     const struct wire_transfer_part *part,
					     const struct wire_request_op *whole, uint8_t *value);
uint32_t wire_transfer_value_size(const struct wire_transfer *transfer,
				  const struct wire_transfer_part *part,
				  const struct wire_request_op *whole);

/* Handles the reply to 'part', and returns what the caller has to do. '*bytes' is set for SIZED and
 * BYTES. After a short reply, the rest is requested again, and later parts are as short.
 */
enum wire_transfer_verdict wire_transfer_take(struct wire_transfer *transfer,
					      const struct wire_transfer_part *part,
					      const struct wire_reply_op *reply,
					      struct wire_transfer_bytes *bytes);

/* Takes back a part that was not sent or is no longer awaited, so that wire_transfer_next() returns
 * it again. It must not be a publishing write that may have been executed.
 */
void wire_transfer_put_back(struct wire_transfer *transfer, const struct wire_transfer_part *part);

/* Changes the size of later parts to 'part_size' bytes, unless the transfer is publishing or over.
 * A write restarts under the unused number 'upload', since all parts of an upload have one size.
 */
void wire_transfer_resize(struct wire_transfer *transfer, uint32_t part_size, uint32_t upload);

/* Ends the transfer with 'status', unless it is over. */
void wire_transfer_stop(struct wire_transfer *transfer, uint8_t status);

static inline bool wire_transfer_is_over(const struct wire_transfer *transfer)
{
	return transfer->state >= WIRE_TRANSFER_OVER;
}

static inline bool wire_transfer_is_publication(const struct wire_transfer_part *part)
{
	return part->size == 0;
}

/* Returns whether the publishing write was issued while this part is unanswered (see 'is_eager').
 * Only the reply to that write may end the transfer then.
 */
static inline bool wire_transfer_is_overtaken(const struct wire_transfer *transfer,
					      const struct wire_transfer_part *part)
{
	return transfer->state == WIRE_TRANSFER_PUBLISHING && !wire_transfer_is_publication(part);
}

#endif
