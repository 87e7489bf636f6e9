/* SPDX-License-Identifier: BSD-3-Clause */
/* Describes a sampled or slow request. Workers write these notes, and the control thread shows them
 * to the operator.
 */
#ifndef DATAPLANE_WORKER_REQUEST_NOTE_H
#define DATAPLANE_WORKER_REQUEST_NOTE_H

#include <stdint.h>

#include "dataplane/wire/wire_node_address.h"
#include "storage/base/limits.h"

enum request_note_kind {
	/* The request is a sample of the keys that are asked for. */
	REQUEST_NOTE_KEY,
	/* The request was slow because its worker was busy, or had no CPU. */
	REQUEST_NOTE_WORKER,
	/* The request was slow because its partition was changing its owner. */
	REQUEST_NOTE_MOVE,
};

struct request_note {
	/* The note was made at this Unix time. */
	uint64_t at_ms;
	/* The request took at most this many microseconds. For REQUEST_NOTE_MOVE it waited that
	 * long.
	 */
	uint32_t us;
	/* This is the request's sender. With the address 0.0.0.0, the request came by HTTP if the
	 * port is REQUEST_LOCAL_CONTROL, and else by the TCP front.
	 */
	struct node_address client;
	/* The note stands for so many slow requests of one burst. */
	uint16_t request_count;
	/* This says why the request was noted, as an enum request_note_kind. */
	uint8_t kind;
	/* This is the request's operation, as an enum wire_opcode. */
	uint8_t opcode;
	/* The key has this many bytes, or 0 if the operation and its key are no longer known. */
	uint8_t key_size;
	uint8_t key[KEY_SIZE_MAX];
};

/* A worker keeps at most this many notes of sampled or slow requests. The control thread takes them
 * once a second.
 */
#define REQUEST_NOTES_MAX 512u

#endif
