/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers in, bytes out: what memcached's clients are sent. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_REPLY_H
#define DATAPLANE_MEMCACHED_MEMCACHED_REPLY_H

#include "dataplane/memcached/memcached_command.h"

/* What became of a command. */
enum memcached_result {
	MEMCACHED_DONE,
	MEMCACHED_ABSENT,     /* there is no such item */
	MEMCACHED_PRESENT,    /* there is one: add stores nothing */
	MEMCACHED_CHANGED,    /* it has another version */
	MEMCACHED_NOT_STORED, /* a cache has no owner for it */
	MEMCACHED_NO_NUMBER,
	MEMCACHED_TOO_LARGE,
	MEMCACHED_NO_MEMORY,
	MEMCACHED_NOT_YET, /* not done, for too long: a partition has no owner that answers */
	MEMCACHED_BUSY, /* not done, for too long, although the owner answers: never sent as a miss */
	MEMCACHED_UNKNOWN, /* it may have been done */
	MEMCACHED_REFUSED, /* not all nodes can do it */
	MEMCACHED_TOO_FEW_COPIES,
	MEMCACHED_BAD_DATA, /* the value has another end than its size says */
	MEMCACHED_RESULT_COUNT,
};

/* What is kept of a command until its answer is there. */
struct memcached_form {
	uint8_t verb;   /* enum memcached_verb */
	bool is_meta;   /* then 'meta' is filled */
	bool is_binary; /* then 'binary' is filled */
	bool is_quiet;
	bool wants_cas;
	bool has_cas;
	bool has_expiry;
	bool is_down; /* decr */
	struct memcached_meta meta;
	struct memcached_binary binary;
};

static inline void memcached_form_fill(struct memcached_form *form,
				       const struct memcached_command *command)
{
	form->verb = command->verb;
	form->is_meta = command->is_meta;
	form->is_binary = command->is_binary;
	form->is_quiet = command->is_quiet;
	form->wants_cas = command->wants_cas;
	form->has_cas = command->has_cas;
	form->has_expiry = command->has_expiry;
	form->is_down = command->is_down;
	if (command->is_binary)
		form->binary = command->binary;
	if (command->is_meta)
		form->meta = command->meta;
}

struct memcached_answer {
	uint8_t result;      /* enum memcached_result */
	bool is_value_apart; /* the value and its end are not written, but follow */
	uint8_t marks;       /* of mg: enum wire_reply_flag */
	uint32_t key_size;
	uint32_t value_size;
	uint32_t client_flags;
	const uint8_t *key;
	const uint8_t *value;
	uint64_t cas;
	uint64_t number; /* of COUNT */
	int64_t ttl_s;   /* -1 = never expires */
};

/* Bytes that an answer takes beside its value. */
#define MEMCACHED_REPLY_SIZE_MAX 640u

/* Writes the answer to a text or meta command, which may be nothing; returns the byte behind it. */
uint8_t *memcached_reply_write(uint8_t *at, const struct memcached_form *form,
			       const struct memcached_answer *answer);

/* The line for a result that is an error, whatever the command; NULL: it is none. */
const char *memcached_reply_error(uint8_t result);

#endif
