/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes the replies to memcached's text and meta commands. A reply has at most
 * MEMCACHED_REPLY_SIZE_MAX bytes beside its value.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_REPLY_H
#define DATAPLANE_MEMCACHED_MEMCACHED_REPLY_H

#include "dataplane/memcached/memcached_command.h"

/* A result is the outcome of a command, from which each protocol makes its reply. */
enum [[nodiscard]] memcached_result {
	MEMCACHED_DONE,
	/* There is no such item. */
	MEMCACHED_ABSENT,
	/* The item exists, so add has stored nothing. */
	MEMCACHED_PRESENT,
	/* The item's CAS value differs from the one that the command requires. */
	MEMCACHED_CHANGED,
	MEMCACHED_NO_NUMBER,
	MEMCACHED_TOO_LARGE,
	MEMCACHED_NO_MEMORY,
	/* The command was not done, because no owner answered in time. */
	MEMCACHED_NOT_YET,
	/* The command was not done in time, although the owner answers. This never becomes a miss.
	 */
	MEMCACHED_BUSY,
	/* The command may or may not have been done. */
	MEMCACHED_UNKNOWN,
	/* Not all nodes of the cluster support the command. */
	MEMCACHED_REFUSED,
	MEMCACHED_TOO_FEW_COPIES,
	/* The value does not end where its size says. */
	MEMCACHED_BAD_DATA,
	MEMCACHED_RESULT_COUNT,
};

/* A form keeps the fields of a command that are needed later to format its reply. */
struct memcached_form {
	/* This is an enum memcached_verb. */
	uint8_t verb;
	/* This is a meta command, so 'meta' is filled. */
	bool is_meta;
	/* This is a binary command, so 'binary' is filled. */
	bool is_binary;
	bool is_quiet;
	bool wants_cas;
	bool has_cas;
	bool has_expiry;
	/* The counter is decremented. */
	bool is_down;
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
	/* This is an enum memcached_result. */
	uint8_t result;
	/* Only the reply's head is written. The caller sends the value afterwards. */
	bool is_value_apart;
	/* These bits of enum wire_reply_flag tell mg whether the item is stale or was read before,
	 * and which client is to recompute it.
	 */
	uint8_t marks;
	uint32_t key_size;
	uint32_t value_size;
	uint32_t client_flags;
	const uint8_t *key;
	const uint8_t *value;
	uint64_t cas;
	/* This is a counter's new value. */
	uint64_t number;
	/* The item has this many seconds left, or -1 if it never expires. */
	int64_t ttl_s;
};

/* A reply takes at most this many bytes in addition to the item's value. */
#define MEMCACHED_REPLY_SIZE_MAX 640u

/* Writes the answer to a text or meta command, which may be nothing; returns the byte behind it. */
uint8_t *memcached_reply_write(uint8_t *at, const struct memcached_form *form,
			       const struct memcached_answer *answer);

/* Returns the error line for an enum memcached_result, or NULL if the result is no error. */
const char *memcached_reply_error(uint8_t result);

#endif
