/* SPDX-License-Identifier: BSD-3-Clause */
/* The sealed frames of a pipe, over a stream of bytes that never blocks.
 *
 *      0              4      5
 *      +--------------+------+=========+-----+
 *      | payload size | kind | payload | mac |
 *      +--------------+------+=========+-----+
 *
 * Numbers are in network byte order. The payload is encrypted in place by the bus's cipher, under a
 * key that serves one pipe. The nonce is the frame's direction and number, so no frame can be
 * repeated, left out or reflected.
 *
 * Thread safety: one thread at a time uses a wire.
 */
#ifndef CONTROLPLANE_MIGRATION_SYNC_PIPE_WIRE_H
#define CONTROLPLANE_MIGRATION_SYNC_PIPE_WIRE_H

#include <stddef.h>
#include <sys/types.h>

#include "controlplane/bus/bus_cipher.h"

#define PIPE_HEADER_SIZE 5u
#define PIPE_OVERHEAD (PIPE_HEADER_SIZE + BUS_CIPHER_MAC_SIZE)

/* The numbers are on the wire. pipe_ends.h has the payloads. */
enum pipe_frame_kind {
	PIPE_BATCH = 1,
	PIPE_ACK = 2,
	PIPE_LIST = 3,
	PIPE_HAVE = 4,
	PIPE_LISTED = 5,
	PIPE_TRIAL = 6,
};

/* Both functions return a number of bytes, which is 0 if none can pass now, or -1 at the end. */
struct pipe_stream {
	ssize_t (*read)(void *context, uint8_t *bytes, size_t size);
	ssize_t (*write)(void *context, const uint8_t *bytes, size_t size);
	void *context;
};

struct pipe_frame {
	enum pipe_frame_kind kind;
	const uint8_t *payload;
	size_t size;
};

/* The owner fills in the first four fields, and the rest is zero. */
struct pipe_wire {
	struct pipe_stream stream;
	struct bus_cipher *cipher;
	uint8_t key[BUS_CIPHER_KEY_SIZE];
	bool is_opener;

	/* Nothing more can be read. If a frame was the cause, it is also malformed. */
	bool is_broken;
	bool is_malformed;
	/* The last read has found no bytes. */
	bool is_dry;
	uint64_t bytes_in;
	uint64_t bytes_out;
	uint64_t frames_in;
	uint64_t frames_out;
	/* So many bytes of the next frame have come. */
	size_t received;
	const uint8_t *unsent;
	size_t unsent_size;
};

/* Seals and sends the frame at 'bytes', whose payload stands behind the header. Nothing may be
 * unsent. The bytes are the wire's until that is so again.
 */
void pipe_wire_send(struct pipe_wire *wire, enum pipe_frame_kind kind, uint8_t *bytes,
		    size_t payload_size);
/* Sends as much of the last frame as the stream takes. */
void pipe_wire_flush(struct pipe_wire *wire);

/* Receives more of the next frame into 'bytes', which stay the same until it returns true: then the
 * frame is whole and authentic.
 */
bool pipe_wire_receive(struct pipe_wire *wire, uint8_t *bytes, size_t size_max,
		       struct pipe_frame *frame);

/* Breaks the wire for a frame that makes no sense. */
static inline void pipe_wire_refuse(struct pipe_wire *wire)
{
	wire->is_broken = wire->is_malformed = true;
}

#endif
