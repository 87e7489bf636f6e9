/* SPDX-License-Identifier: BSD-3-Clause */
/* Single requests that workers note for those who look at the node. */
#ifndef DATAPLANE_WORKER_REQUEST_NOTE_H
#define DATAPLANE_WORKER_REQUEST_NOTE_H

#include <stdint.h>

#include "dataplane/wire/wire_node_address.h"
#include "storage/limits.h"

enum request_note_kind {
	REQUEST_NOTE_KEY,    /* any request: a sample of the keys that are asked for */
	REQUEST_NOTE_WORKER, /* slow: its worker was busy, or had no CPU */
	REQUEST_NOTE_MOVE,   /* slow: its partition was changing its owner */
};

struct request_note {
	uint64_t at_ms; /* unix time */
	uint32_t us;    /* that it took at most; of REQUEST_NOTE_MOVE, that it waited */
	/* 0.0.0.0: it came by HTTP if the port is REQUEST_LOCAL_CONTROL, else by memcached's protocol */
	struct node_address client;
	uint16_t request_count; /* slow ones of the same burst: this one stands for them */
	uint8_t kind;           /* enum request_note_kind */
	uint8_t opcode;         /* enum wire_opcode */
	uint8_t key_size;       /* 0: what was asked is not known any more */
	uint8_t key[KEY_SIZE_MAX];
};

/* Notes of one worker that wait for the control thread, which takes them once a second. */
#define REQUEST_NOTES_MAX 512u

#endif
