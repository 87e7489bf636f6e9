/* SPDX-License-Identifier: BSD-3-Clause */
/* The transfer of one large value, for every client: which request comes next, and what its reply means. */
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
 * The machine has no memory for the value, no clock and no socket. Its caller sends, retransmits and routes:
 *
 *      while (wire_transfer_next(&transfer, now, &part))
 *              send(wire_transfer_request(&transfer, &part, &whole, buffer)), and remember 'part';
 *      for each reply: wire_transfer_take(&transfer, &part, &reply, &bytes)
 *
 * Each part that next() names comes back once, by take() or by put_back(), unless the caller abandons the whole transfer.
 *
 * Thread safety: one thread at a time.
 */

#define WIRE_TRANSFER_WINDOW_MAX 64u
#define WIRE_TRANSFER_GAPS_MAX (2 * WIRE_TRANSFER_WINDOW_MAX)

enum wire_transfer_state {
	WIRE_TRANSFER_SIZING,
	WIRE_TRANSFER_READING,
	WIRE_TRANSFER_WRITING,
	WIRE_TRANSFER_PUBLISHING, /* the write was named, and may have been executed */
	WIRE_TRANSFER_OVER,       /* 'status' and 'version' are the result */
	WIRE_TRANSFER_LATE,       /* the deadline has passed; nothing was written */
};

/* One request. */
struct wire_transfer_part {
	uint32_t offset;
	uint32_t size;  /* 0 = the write that publishes the parts */
	uint32_t round; /* parts of an earlier round are ignored */
};

struct wire_transfer_range {
	uint32_t offset;
	uint32_t size;
};

struct wire_transfer_limits {
	uint32_t part_size; /* bytes; for a write WIRE_PART_SIZE_MIN..UINT16_MAX */
	uint32_t window;    /* open parts; more than WIRE_TRANSFER_WINDOW_MAX count as that */
	uint64_t deadline;  /* in the unit of the caller's 'now' */
};

struct wire_transfer {
	/* The caller may change 'window' and 'deadline' at any time, and 'part_size' by wire_transfer_resize(). */
	struct wire_transfer_limits limits;
	/* The caller may set this after wire_transfer_init_write(). The write then follows its last part at once, which saves a round trip.
	 * If a part is late or refused, the write gets NO_UPLOAD, and is named again when all parts are answered.
	 */
	bool is_eager;
	/* The caller may set this after wire_transfer_init_read(). The read then asks for so many bytes
	 * at once, and the first reply tells size and version. If another reply disagrees with that
	 * one, a new round begins without a guess.
	 */
	uint32_t guess;

	/* The caller may read these. */
	bool is_read;
	bool is_hash; /* of the value that is read */
	enum wire_transfer_state state;
	uint8_t status;   /* enum wire_status, as if one reply had answered the whole operation */
	uint64_t version; /* of the value that is read, or from the reply that ended it */
	uint32_t client_flags; /* of the value that is read, if they were asked for */
	uint32_t total;        /* bytes of the value; not known while SIZING */
	uint32_t done;         /* bytes that have arrived in this round */
	uint32_t open;         /* parts that have not come back, of any round */
	uint32_t round;        /* how often it began again */
	uint32_t upload;

	uint32_t next; /* offset of the first byte that no part of this round has named */
	uint32_t gap_count;
	struct wire_transfer_range
		gaps[WIRE_TRANSFER_GAPS_MAX]; /* before 'next', to be named again */
};

/* What a reply means. After each, look whether the transfer is over; if not, call next(). */
enum wire_transfer_verdict {
	WIRE_TRANSFER_TAKEN, /* nothing is left to do with this reply */
	WIRE_TRANSFER_SIZED, /* 'total' is new: make room for it, then as BYTES */
	WIRE_TRANSFER_BYTES, /* copy the bytes to their place in the value */
	WIRE_TRANSFER_AGAIN, /* RETRY, NOT_OWNER or UNAVAILABLE: next() names the part again, so pause or reroute first */
	WIRE_TRANSFER_ANEW, /* a new round has begun: open parts are useless, and may be put back at once */
};

/* Bytes of the value, inside a reply. */
struct wire_transfer_bytes {
	const uint8_t *bytes;
	uint32_t offset;
	uint32_t size;
};

/* Reads the value that the key has when the first part is answered. One of more than WIRE_TRANSFER_SIZE_MAX bytes is TOO_LARGE, and a
 * reply that makes no sense BAD_REQUEST.
 */
void wire_transfer_init_read(struct wire_transfer *transfer, struct wire_transfer_limits limits);

/* A read that has named no part yet begins with the described version, and asks for a whole window
 * at once. No SIZED tells its size.
 */
void wire_transfer_skip_sizing(struct wire_transfer *transfer,
			       const struct wire_descriptor *descriptor);
/* Writes 'total' bytes, 1 or more, without the client flags. 'upload' is a number that the session has not used. */
void wire_transfer_init_write(struct wire_transfer *transfer, struct wire_transfer_limits limits,
			      uint32_t total, uint32_t upload);

/* A transfer that knows its size, and has named no part yet, moves only 'range' in this round. */
void wire_transfer_narrow(struct wire_transfer *transfer, struct wire_transfer_range range);

/* Names the next request. False: there is none before more parts come back, or the transfer is over. It becomes LATE here, but not while
 * PUBLISHING: only the caller knows what became of a write without a reply.
 */
bool wire_transfer_next(struct wire_transfer *transfer, uint64_t now,
			struct wire_transfer_part *part);

/* The operation for a part that was just named, or is sent again. 'whole' is the operation as if it fitted a datagram: its key, its WIRE_CLIENT_FLAGS and,
 * of a write, all the rest. The new operation's value is written to 'value', which takes wire_transfer_value_size() bytes. If
 * 'whole->value' is NULL, the caller puts a part's bytes behind the first WIRE_PUT_PART_SIZE itself, and has no client flags.
 */
struct wire_request_op wire_transfer_request(const struct wire_transfer *transfer,
					     const struct wire_transfer_part *part,
					     const struct wire_request_op *whole, uint8_t *value);
uint32_t wire_transfer_value_size(const struct wire_transfer *transfer,
				  const struct wire_transfer_part *part,
				  const struct wire_request_op *whole);

/* Takes the reply to 'part'. '*bytes' is set for SIZED and BYTES. The rest of a short part is named again, and later parts are as short. */
enum wire_transfer_verdict wire_transfer_take(struct wire_transfer *transfer,
					      const struct wire_transfer_part *part,
					      const struct wire_reply_op *reply,
					      struct wire_transfer_bytes *bytes);

/* 'part' was not sent, or its reply is no longer awaited: next() names its bytes again. Not for a write that may have been executed. */
void wire_transfer_put_back(struct wire_transfer *transfer, const struct wire_transfer_part *part);

/* Later parts have 'part_size' bytes. A read goes on. A write begins a new round as 'upload', another unused number, since all parts of an
 * upload have one size. Nothing happens while PUBLISHING, or later.
 */
void wire_transfer_resize(struct wire_transfer *transfer, uint32_t part_size, uint32_t upload);

/* Ends it with 'status', unless it is over. */
void wire_transfer_stop(struct wire_transfer *transfer, uint8_t status);

static inline bool wire_transfer_is_over(const struct wire_transfer *transfer)
{
	return transfer->state >= WIRE_TRANSFER_OVER;
}

static inline bool wire_transfer_is_publication(const struct wire_transfer_part *part)
{
	return part->size == 0;
}

/* Whether an eager write was named while this part is open. Only the answer to that write may end the transfer then. */
static inline bool wire_transfer_is_overtaken(const struct wire_transfer *transfer,
					      const struct wire_transfer_part *part)
{
	return transfer->state == WIRE_TRANSFER_PUBLISHING && !wire_transfer_is_publication(part);
}

#endif
