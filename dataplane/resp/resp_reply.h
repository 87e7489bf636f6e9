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
	/* Integers, arrays and maps use the reply's 'number'. The elements of an array, and the
	 * pairs of a map, are the replies that follow.
	 */
	RESP_INTEGER,
	RESP_ARRAY,
	RESP_MAP,
	/* Statuses, errors and strings have their text in the reply's 'bytes'. */
	RESP_STATUS,
	RESP_ERROR,
	RESP_STRING,
	/* The bytes are encoded replies, without their last CRLF. */
	RESP_ENCODED,
};

struct resp_reply {
	/* This is the reply's type, an enum resp_kind. */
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

/* The encoded type and length at the start of a reply take at most so many bytes. */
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

static inline struct resp_reply resp_text(const char *text)
{
	return resp_string(text, strlen(text));
}

static inline struct resp_reply resp_string_or_null(struct resp_word word)
{
	return word.at ? resp_string(word.at, word.size) : resp_null();
}

/* Returns a status reply. 'text' is not copied and must be a constant, as for resp_refusal() and
 * resp_error().
 */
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

/* Returns whether the reply is an error for a size limit or a missing feature of Godwit. Redis
 * would have run the command, and a repetition would fail again.
 */
static inline bool resp_reply_is_limit(const struct resp_reply *reply)
{
	return reply->kind == RESP_ERROR && (reply->refusal == FRONT_REFUSAL_TOO_LARGE ||
					     reply->refusal == FRONT_REFUSAL_MISSING);
}

/* Returns a reply that owns the formatted text. The text is cut to 255 bytes, and control
 * characters become blanks.
 */
__attribute__((format(printf, 3, 4))) struct resp_reply
resp_line(struct front_host *host, enum resp_kind kind, const char *format, ...);

/* Returns an error of EXEC with "-1 " before its text, and any other reply unchanged. 'reply' must
 * own no memory. php-redis 5 takes any reply of EXEC for an array and waits for the elements,
 * unless it begins with a negative count.
 */
struct resp_reply resp_exec_error(struct front_host *host, struct resp_reply reply);

/* The error for a command or a reply that finds no memory in the front. */
struct resp_reply resp_no_memory(void);

/* The error for an operation with this enum proxy_outcome and, if it was answered, this enum
 * wire_status.
 */
struct resp_reply resp_failure(uint8_t outcome, uint8_t status);

/* Makes a string reply own a copy of its bytes. Without memory it turns the reply into an OOM
 * error, and returns false.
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

/* Writes the head of a string, "$size" and CRLF, and returns its end. */
uint8_t *resp_reply_put_length(uint8_t *at, uint32_t size);

/* Adds the reply's bytes to a buffer, and frees what it owns. */
void resp_reply_encode(struct front_host *host, struct resp_buffer *buffer, struct resp_reply reply,
		       bool is_resp3);

/* Returns one reply that takes over all encoded replies in 'buffer', and leaves the buffer empty.
 */
struct resp_reply resp_reply_of_buffer(struct front_host *host, struct resp_buffer *buffer);

/* Encodes the reply into 'output', which must have the host's 'output_size_min' bytes free. Returns
 * false if a large reply needs another call. '*sent' counts its bytes, and is 0 at first.
 */
bool resp_reply_write(const struct resp_reply *reply, bool is_resp3, uint32_t *sent,
		      struct front_output *output);
/* Sends a large reply whose bytes are in 'pieces', and returns false if it needs another call. The
 * caller leaves the first and the last piece free for the head and CRLF. '*sent' counts the bytes
 * sent, and is 0 at first.
 */
bool resp_reply_write_pieces(const struct resp_reply *reply, struct iovec *pieces, uint32_t count,
			     uint32_t *sent, struct front_output *output);

#endif
