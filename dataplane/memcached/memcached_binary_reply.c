/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes the responses of memcached's binary protocol. Each response repeats the opcode and the
 * opaque of its request.
 *
 * It has no state of its own, so any thread may use it.
 */
#include "dataplane/memcached/memcached_binary_reply.h"

#include "dataplane/wire/wire_codec.h"

/* A store reports this CAS value if its item has expired at once, and so has none. Clients would
 * take 0 for a failure.
 */
#define CAS_OF_NO_ITEM UINT64_MAX

struct header {
	/* This is an enum binary_status. */
	uint8_t status;
	uint8_t extras_size;
	uint32_t key_size;
	uint32_t value_size;
	uint64_t cas;
};

static uint8_t *write_header(uint8_t *at, const struct memcached_binary *request,
			     struct header header)
{
	at[BINARY_AT_MAGIC] = BINARY_RESPONSE;
	at[BINARY_AT_OPCODE] = request->opcode;
	wire_put_u16(at + BINARY_AT_KEY_SIZE, (uint16_t)header.key_size);
	at[BINARY_AT_EXTRAS_SIZE] = header.extras_size;
	at[BINARY_AT_DATA_TYPE] = 0;
	wire_put_u16(at + BINARY_AT_STATUS, header.status);
	wire_put_u32(at + BINARY_AT_BODY_SIZE,
		     header.extras_size + header.key_size + header.value_size);
	wire_put_u32(at + BINARY_AT_OPAQUE, request->opaque);
	wire_put_u64(at + BINARY_AT_CAS, header.cas);
	return at + BINARY_HEADER_SIZE;
}

static uint8_t *write_bytes(uint8_t *at, const void *bytes, size_t size)
{
	return size > 0 ? mempcpy(at, bytes, size) : at;
}

static uint8_t *write_message(uint8_t *at, const struct memcached_binary *request, uint8_t status,
			      const char *text, size_t size)
{
	const struct header header = { .status = status, .value_size = (uint32_t)size };

	return write_bytes(write_header(at, request, header), text, size);
}

/* ---- what went wrong ---- */

/* Returns the text that memcached sends with an enum binary_status, or NULL if it has none. */
static const char *message_of(uint8_t status)
{
	static const char *const messages[UINT8_MAX + 1] = {
		[BINARY_NOT_FOUND] = "Not found",
		[BINARY_EXISTS] = "Data exists for key.",
		[BINARY_TOO_LARGE] = "Too large.",
		[BINARY_INVALID] = "Invalid arguments",
		[BINARY_NOT_STORED] = "Not stored.",
		[BINARY_NO_NUMBER] = "Non-numeric server-side value for incr or decr",
		[BINARY_AUTH_FAILED] = "Auth failure.",
		[BINARY_UNKNOWN_COMMAND] = "Unknown command",
		[BINARY_NO_MEMORY] = "Out of memory",
	};

	return messages[status];
}

static const uint8_t statuses[MEMCACHED_RESULT_COUNT] = {
	[MEMCACHED_DONE] = BINARY_OK,
	[MEMCACHED_ABSENT] = BINARY_NOT_FOUND,
	[MEMCACHED_PRESENT] = BINARY_EXISTS,
	[MEMCACHED_CHANGED] = BINARY_EXISTS,
	[MEMCACHED_NO_NUMBER] = BINARY_NO_NUMBER,
	[MEMCACHED_TOO_LARGE] = BINARY_TOO_LARGE,
	[MEMCACHED_NO_MEMORY] = BINARY_NO_MEMORY,
	[MEMCACHED_NOT_YET] = BINARY_TEMPORARY_FAILURE,
	[MEMCACHED_BUSY] = BINARY_TEMPORARY_FAILURE,
	[MEMCACHED_UNKNOWN] = BINARY_INTERNAL_ERROR,
	[MEMCACHED_REFUSED] = BINARY_NOT_SUPPORTED,
	[MEMCACHED_TOO_FEW_COPIES] = BINARY_TEMPORARY_FAILURE,
	[MEMCACHED_BAD_DATA] = BINARY_INVALID,
};

/* Writes the error response for 'result', and returns its end. An error that memcached lacks gets
 * the message of the text protocol, without its first word and its CRLF.
 */
static uint8_t *write_failure(uint8_t *at, const struct memcached_form *form, uint8_t result)
{
	bool extends = memcached_verb_extends(form->verb);
	uint8_t status =
		extends && result == MEMCACHED_ABSENT ? BINARY_NOT_STORED : statuses[result];
	const char *text = message_of(status);

	if (!text) {
		text = memcached_reply_error(result);
		text += strcspn(text, " ") + 1;
	}
	return write_message(at, &form->binary, status, text, strcspn(text, "\r"));
}

uint8_t *memcached_binary_reply_fail(uint8_t *at, const struct memcached_binary *request,
				     uint8_t result)
{
	return write_header(at, request, (struct header){ .status = statuses[result] });
}

/* ---- results ---- */

/* Writes the response to a get, gat or touch that has found its item. */
static uint8_t *write_item(uint8_t *at, const struct memcached_form *form,
			   const struct memcached_answer *answer)
{
	const struct header header = {
		.extras_size = sizeof(answer->client_flags),
		.key_size = form->binary.wants_key ? answer->key_size : 0,
		.value_size = form->verb == MEMCACHED_GET ? answer->value_size : 0,
		.cas = answer->cas,
	};

	at = write_header(at, &form->binary, header);
	wire_put_u32(at, answer->client_flags);
	at = write_bytes(at + header.extras_size, answer->key, header.key_size);
	return answer->is_value_apart ? at : write_bytes(at, answer->value, header.value_size);
}

static uint8_t *write_miss(uint8_t *at, const struct memcached_form *form,
			   const struct memcached_answer *answer)
{
	struct header header = { .status = BINARY_NOT_FOUND };

	if (form->is_quiet)
		return at;
	if (!form->binary.wants_key)
		return write_failure(at, form, MEMCACHED_ABSENT);
	header.key_size = answer->key_size;
	return write_bytes(write_header(at, &form->binary, header), answer->key, header.key_size);
}

static uint8_t *write_done(uint8_t *at, const struct memcached_form *form,
			   const struct memcached_answer *answer)
{
	struct header header = { 0 };

	if (form->is_quiet)
		return at;
	if (form->verb != MEMCACHED_DELETE && form->verb != MEMCACHED_FLUSH)
		header.cas = answer->cas != 0 ? answer->cas : CAS_OF_NO_ITEM;
	if (form->verb != MEMCACHED_COUNT)
		return write_header(at, &form->binary, header);
	header.value_size = sizeof(answer->number);
	at = write_header(at, &form->binary, header);
	wire_put_u64(at, answer->number);
	return at + header.value_size;
}

uint8_t *memcached_binary_reply_write(uint8_t *at, const struct memcached_form *form,
				      const struct memcached_answer *answer)
{
	bool is_read = form->verb == MEMCACHED_GET || form->verb == MEMCACHED_TOUCH;

	if (answer->result == MEMCACHED_DONE)
		return is_read ? write_item(at, form, answer) : write_done(at, form, answer);
	if (answer->result == MEMCACHED_ABSENT && is_read)
		return write_miss(at, form, answer);
	return write_failure(at, form, answer->result);
}

uint8_t *memcached_binary_reply_say(uint8_t *at, const struct memcached_binary *request,
				    const char *text)
{
	if (!text)
		text = message_of(request->status);
	return write_message(at, request, request->status, text, text ? strlen(text) : 0);
}

/* ---- stats ---- */

#define STAT "STAT "
#define STAT_SIZE (sizeof(STAT) - 1)

uint8_t *memcached_binary_reply_stats(uint8_t *at, size_t room,
				      const struct memcached_binary *request, const uint8_t *lines,
				      size_t size)
{
	const uint8_t *last = at + room - BINARY_HEADER_SIZE;
	const uint8_t *end = lines + size;

	if (size >= 5 && memcmp(lines, "ERROR", 5) == 0)
		return write_failure(at, &(struct memcached_form){ .binary = *request },
				     MEMCACHED_ABSENT);
	while ((size_t)(end - lines) > STAT_SIZE && memcmp(lines, STAT, STAT_SIZE) == 0) {
		const uint8_t *name = lines + STAT_SIZE;
		const uint8_t *line_end = memchr(name, '\r', (size_t)(end - name));
		const uint8_t *blank =
			line_end ? memchr(name, ' ', (size_t)(line_end - name)) : NULL;
		struct header header = { 0 };

		if (!blank || BINARY_HEADER_SIZE + (line_end - name) - 1 > last - at)
			break;
		header.key_size = (uint32_t)(blank - name);
		header.value_size = (uint32_t)(line_end - blank - 1);
		at = write_header(at, request, header);
		at = write_bytes(at, name, header.key_size);
		at = write_bytes(at, blank + 1, header.value_size);
		lines = line_end + 2;
	}
	return write_header(at, request, (struct header){ 0 });
}
