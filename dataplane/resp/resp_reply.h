/* SPDX-License-Identifier: BSD-3-Clause */
/* Builds replies, and encodes them in versions 2 and 3 of Redis' protocol. A reply that finds no
 * memory becomes an OOM error.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_REPLY_H
#define DATAPLANE_RESP_RESP_REPLY_H

#include "dataplane/resp/resp_buffer.h"
#include "dataplane/resp/resp_parser.h"
#include "dataplane/wire/decimal.h"

enum resp_kind {
	/* This stands for no reply, or for no error. Nothing is sent. */
	RESP_NOTHING,
	RESP_NULL,
	RESP_NULL_ARRAY,
	/* These have a number. The elements of an array, and the pairs of a map, are the replies
	 * that follow.
	 */
	RESP_INTEGER,
	RESP_ARRAY,
	RESP_MAP,
	/* These have bytes. */
	RESP_STATUS,
	RESP_ERROR,
	RESP_STRING,
	/* The bytes are encoded replies, without their last CRLF. */
	RESP_ENCODED,
};

struct resp_reply {
	/* This is an enum resp_kind. */
	uint8_t kind;
	/* An error is logged under this enum front_refusal_kind. With FRONT_REFUSAL_KINDS it is not
	 * logged.
	 */
	uint8_t refusal;
	/* The reply must free 'bytes'. Otherwise they are constant or borrowed. */
	bool is_owned;
	uint32_t size;
	union {
		int64_t number;
		const uint8_t *bytes;
	};
};

/* The type and the length before a reply's bytes take at most so much. */
#define RESP_HEAD_SIZE_MAX 24u

#define RESP_SYNTAX "ERR syntax error"
#define RESP_NO_INTEGER "ERR value is not an integer or out of range"
#define RESP_OVERFLOW "ERR increment or decrement would overflow"

static inline struct resp_reply resp_number(enum resp_kind kind, int64_t number)
{
	return (struct resp_reply){ .kind = (uint8_t)kind, .number = number };
}

static inline struct resp_reply resp_integer(int64_t number)
{
	return resp_number(RESP_INTEGER, number);
}

static inline struct resp_reply resp_null(void)
{
	return resp_number(RESP_NULL, 0);
}

static inline struct resp_reply resp_nothing(void)
{
	return resp_number(RESP_NOTHING, 0);
}

static inline struct resp_reply resp_string(const void *bytes, size_t size)
{
	return (struct resp_reply){ .kind = RESP_STRING, .size = (uint32_t)size, .bytes = bytes };
}

static inline struct resp_reply resp_string_or_null(struct resp_word word)
{
	return word.at ? resp_string(word.at, word.size) : resp_null();
}

/* The next three functions do not copy 'text', so it must be a constant. */
static inline struct resp_reply resp_status(const char *text)
{
	return (struct resp_reply){ .kind = RESP_STATUS,
				    .size = (uint32_t)strlen(text),
				    .bytes = (const uint8_t *)text };
}

static inline struct resp_reply resp_refusal(enum front_refusal_kind kind, const char *text)
{
	struct resp_reply reply = resp_status(text);

	reply.kind = RESP_ERROR;
	reply.refusal = (uint8_t)kind;
	return reply;
}

static inline struct resp_reply resp_error(const char *text)
{
	return resp_refusal(FRONT_REFUSAL_COMMAND, text);
}

/* Whether it is an error for a command that Redis would have carried out, and that would fail
 * again.
 */
static inline bool resp_reply_is_limit(const struct resp_reply *reply)
{
	return reply->kind == RESP_ERROR && (reply->refusal == FRONT_REFUSAL_TOO_LARGE ||
					     reply->refusal == FRONT_REFUSAL_MISSING);
}

/* An owned status or error of at most 255 bytes, in which control characters have become blanks. */
__attribute__((format(printf, 3, 4))) struct resp_reply
resp_line(struct front_host *host, enum resp_kind kind, const char *format, ...);

/* Returns a constant reply of EXEC in the form for a client that waits for each reply of its
 * transaction. php-redis 5 is one. It takes any reply for an array and waits for the elements,
 * unless the reply begins with a negative count. So an error gets "-1 " before it.
 */
struct resp_reply resp_exec_error(struct front_host *host, struct resp_reply reply);

/* The error for a command or a reply that finds no memory in the front. */
struct resp_reply resp_no_memory(void);

/* The error for an operation with this enum proxy_outcome and, if it was answered, this enum
 * wire_status.
 */
struct resp_reply resp_failure(uint8_t outcome, uint8_t status);

/* Copies the bytes that a string has borrowed. Returns false if there is no memory, and the reply
 * has become that error.
 */
bool resp_reply_keep(struct front_host *host, struct resp_reply *reply);

/* Frees what '*reply' owns, and replaces it. */
static inline void resp_reply_replace(struct front_host *host, struct resp_reply *reply,
				      struct resp_reply by)
{
	if (unlikely(reply->is_owned))
		front_block_free(host, reply->bytes);
	*reply = by;
}

/* Writes the reply's bytes, and returns their end. */
uint8_t *resp_reply_put(uint8_t *at, struct resp_reply reply, bool is_resp3);

/* Writes only what comes before the bytes of a string. */
uint8_t *resp_reply_put_length(uint8_t *at, uint32_t size);

/* Adds the reply's bytes to a buffer, and frees what it owns. */
void resp_reply_encode(struct front_host *host, struct resp_buffer *buffer, struct resp_reply reply,
		       bool is_resp3);

/* Takes the replies that were encoded into the buffer, which is empty afterwards. */
struct resp_reply resp_reply_of_buffer(struct front_host *host, struct resp_buffer *buffer);

/* Adds the reply to an output that has 'output_size_min' left. '*sent' is 0 at first. Returns false
 * if a large reply needs another call.
 */
bool resp_reply_write(const struct resp_reply *reply, bool is_resp3, uint32_t *sent,
		      struct front_output *output);
/* Does the same for a large reply whose bytes are in 'pieces'. The first and the last piece are
 * left free for this function.
 */
bool resp_reply_write_pieces(const struct resp_reply *reply, struct iovec *pieces, uint32_t count,
			     uint32_t *sent, struct front_output *output);

#endif
