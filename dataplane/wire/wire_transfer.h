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
	/* The caller has got the final write, which may have been executed. */
	WIRE_TRANSFER_PUBLISHING,
	/* 'status' and 'version' are the result. */
	WIRE_TRANSFER_OVER,
	/* The deadline has passed; nothing was written. */
	WIRE_TRANSFER_LATE,
};

/* A part describes one request of a transfer. */
struct wire_transfer_part {
	uint32_t offset;
	/* A size of 0 stands for the write that publishes the parts. */
	uint32_t size;
	/* Parts of an earlier round are ignored. */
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
	/* The deadline is in the unit of the caller's 'now'. */
	uint64_t deadline;
};

struct wire_transfer {
	/* The caller may change 'window' and 'deadline' at any time, and 'part_size' by
	 * wire_transfer_resize().
	 */
	struct wire_transfer_limits limits;
	/* The caller may set this after wire_transfer_init_write(). The write then follows its last
	 * part at once, which saves a round trip. If a part is late or refused, the write gets
	 * NO_UPLOAD, and is named again when all parts are answered.
	 */
	bool is_eager;
	/* The caller may set this after wire_transfer_init_read(). The read then asks for this many
	 * bytes at once, and the first reply tells size and version. If another reply disagrees
	 * with that one, a new round begins without a guess.
	 */
	uint32_t guess;

	/* The caller may read these. */
	bool is_read;
	/* The value that is read is a hash. */
	bool is_hash;
	enum wire_transfer_state state;
	/* This is the enum wire_status, as if one reply had answered the whole operation. */
	uint8_t status;
	/* This is the version of the value that is read, or of the reply that ended the transfer.
	 */
	uint64_t version;
	/* These are the flags of the value that is read, if they were asked for. */
	uint32_t client_flags;
	/* The value has this many bytes. That is not known while SIZING. */
	uint32_t total;
	/* This many bytes have arrived in this round. */
	uint32_t done;
	/* This many parts, of any round, are still unanswered. */
	uint32_t open;
	/* The transfer has restarted this often. */
	uint32_t round;
	uint32_t upload;

	/* No part of this round has covered the bytes from this offset on. */
	uint32_t next;
	uint32_t gap_count;
	/* These ranges before 'next' must be requested again. */
	struct wire_transfer_range gaps[WIRE_TRANSFER_GAPS_MAX];
};

/* A verdict tells the caller what to do with a reply. Afterwards it calls wire_transfer_next(),
 * unless the transfer is over.
 */
enum wire_transfer_verdict {
	/* Nothing is left to do with this reply. */
	WIRE_TRANSFER_TAKEN,
	/* 'total' is new. The caller makes room for the value, and goes on as for BYTES. */
	WIRE_TRANSFER_SIZED,
	/* The caller copies the bytes to their place in the value. */
	WIRE_TRANSFER_BYTES,
	/* The part was refused, as by RETRY. The caller pauses or reroutes before
	 * wire_transfer_next() returns it again.
	 */
	WIRE_TRANSFER_AGAIN,
	/* A new round has begun: open parts are useless, and may be put back at once. */
	WIRE_TRANSFER_ANEW,
};

/* This points to bytes of the value, inside a reply. */
struct wire_transfer_bytes {
	const uint8_t *bytes;
	uint32_t offset;
	uint32_t size;
};

/* Reads the value that the key has when the first part is answered. One of more than
 * WIRE_TRANSFER_SIZE_MAX bytes is TOO_LARGE, and a reply that makes no sense BAD_REQUEST.
 */
void wire_transfer_init_read(struct wire_transfer *transfer, struct wire_transfer_limits limits);

/* Gives a read its size and version before its first request, so that it asks for a whole window at
 * once. The caller gets no WIRE_TRANSFER_SIZED for them.
 */
void wire_transfer_skip_sizing(struct wire_transfer *transfer,
			       const struct wire_descriptor *descriptor);
/* Writes 'total' bytes, 1 or more, without the client flags. 'upload' is a number that the session
 * has not used.
 */
void wire_transfer_init_write(struct wire_transfer *transfer, struct wire_transfer_limits limits,
			      uint32_t total, uint32_t upload);

/* A transfer that knows its size, and has named no part yet, moves only 'range' in this round. */
void wire_transfer_narrow(struct wire_transfer *transfer, struct wire_transfer_range range);

/* Names the next request. Returns false if there is none before more parts come back, or the
 * transfer is over. It becomes LATE here, but not while PUBLISHING: only the caller knows what
 * became of a write without a reply.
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

/* Takes the reply to 'part'. '*bytes' is set for SIZED and BYTES. The rest of a short part is named
 * again, and later parts are as short.
 */
enum wire_transfer_verdict wire_transfer_take(struct wire_transfer *transfer,
					      const struct wire_transfer_part *part,
					      const struct wire_reply_op *reply,
					      struct wire_transfer_bytes *bytes);

/* 'part' was not sent, or its reply is no longer awaited: next() names its bytes again. Not for a
 * write that may have been executed.
 */
void wire_transfer_put_back(struct wire_transfer *transfer, const struct wire_transfer_part *part);

/* Later parts have 'part_size' bytes. A read goes on. A write begins a new round as 'upload',
 * another unused number, since all parts of an upload have one size. Nothing happens while
 * PUBLISHING, or later.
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
