/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes the replies to memcached's text and meta commands. They have the form that memcached 1.6
 * gives them.
 *
 * It has no state of its own, so any thread may use it.
 */
#include "dataplane/memcached/memcached_reply.h"

#include "dataplane/memcached/memcached_base64.h"
#include "dataplane/memcached/memcached_number.h"
#include "dataplane/wire/wire_format.h"

static uint8_t *write_bytes(uint8_t *at, const void *bytes, size_t size)
{
	memcpy(at, bytes, size);
	return at + size;
}

static uint8_t *write_value(uint8_t *at, const uint8_t *value, uint32_t size)
{
	if (size > 0)
		at = write_bytes(at, value, size);
	return write_bytes(at, "\r\n", 2);
}

static uint8_t *write_answer(uint8_t *at, const struct memcached_answer *answer)
{
	return answer->is_value_apart ? at : write_value(at, answer->value, answer->value_size);
}

const char *memcached_reply_error(uint8_t result)
{
	static const char *const errors[MEMCACHED_RESULT_COUNT] = {
		[MEMCACHED_NO_NUMBER] =
			"CLIENT_ERROR cannot increment or decrement non-numeric value\r\n",
		[MEMCACHED_TOO_LARGE] = "SERVER_ERROR object too large for cache\r\n",
		[MEMCACHED_NO_MEMORY] = "SERVER_ERROR out of memory storing object\r\n",
		[MEMCACHED_NOT_YET] = "SERVER_ERROR not done, try again\r\n",
		[MEMCACHED_BUSY] = "SERVER_ERROR not done, try again\r\n",
		[MEMCACHED_UNKNOWN] = "SERVER_ERROR may be done or not\r\n",
		[MEMCACHED_REFUSED] =
			"SERVER_ERROR not all nodes of the cluster can do this yet\r\n",
		[MEMCACHED_TOO_FEW_COPIES] = "SERVER_ERROR not done, too few copies\r\n",
		[MEMCACHED_BAD_DATA] = "CLIENT_ERROR bad data chunk\r\n",
	};

	return errors[result];
}

/* ---- text commands ---- */

static uint8_t *write_item(uint8_t *at, const struct memcached_form *form,
			   const struct memcached_answer *answer)
{
	if (answer->result != MEMCACHED_DONE)
		return at;
	at = write_bytes(at, "VALUE ", 6);
	at = write_bytes(at, answer->key, answer->key_size);
	*at++ = ' ';
	at = memcached_write_u64(at, answer->client_flags);
	*at++ = ' ';
	at = memcached_write_u64(at, answer->value_size);
	if (form->wants_cas) {
		*at++ = ' ';
		at = memcached_write_u64(at, answer->cas);
	}
	at = write_bytes(at, "\r\n", 2);
	return write_answer(at, answer);
}

static const char *line_of(uint8_t verb, uint8_t result)
{
	switch (verb) {
	case MEMCACHED_DELETE:
		return result == MEMCACHED_DONE ? "DELETED\r\n" : "NOT_FOUND\r\n";
	case MEMCACHED_TOUCH:
		return result == MEMCACHED_DONE ? "TOUCHED\r\n" : "NOT_FOUND\r\n";
	case MEMCACHED_FLUSH:
		return "OK\r\n";
	case MEMCACHED_COUNT:
		return "NOT_FOUND\r\n";
	default:
		break;
	}
	switch (result) {
	case MEMCACHED_DONE:
		return "STORED\r\n";
	case MEMCACHED_CHANGED:
		return "EXISTS\r\n";
	default:
		return result == MEMCACHED_ABSENT && verb == MEMCACHED_SET ? "NOT_FOUND\r\n"
									   : "NOT_STORED\r\n";
	}
}

static uint8_t *write_line(uint8_t *at, const struct memcached_form *form,
			   const struct memcached_answer *answer)
{
	if (form->is_quiet)
		return at;
	if (form->verb != MEMCACHED_COUNT || answer->result != MEMCACHED_DONE)
		return memcached_write_text(at, line_of(form->verb, answer->result));
	at = memcached_write_u64(at, answer->number);
	return write_bytes(at, "\r\n", 2);
}

/* ---- meta commands ---- */

static const char *code_of(uint8_t verb, uint8_t result)
{
	switch (result) {
	case MEMCACHED_DONE:
		return "HD";
	case MEMCACHED_CHANGED:
		return "EX";
	case MEMCACHED_PRESENT:
		return "NS";
	default:
		break;
	}
	switch (verb) {
	case MEMCACHED_GET:
	case MEMCACHED_DEBUG:
		return "EN";
	case MEMCACHED_REPLACE:
	case MEMCACHED_APPEND:
	case MEMCACHED_PREPEND:
		return "NS";
	default:
		return "NF";
	}
}

static uint8_t *write_key(uint8_t *at, const struct memcached_form *form,
			  const struct memcached_answer *answer)
{
	if (!form->meta.has_binary_key)
		return write_bytes(at, answer->key, answer->key_size);
	at = memcached_base64_write(at, answer->key, answer->key_size);
	return write_bytes(at, " b", 2);
}

static uint8_t *write_seconds(uint8_t *at, int64_t seconds)
{
	return seconds < 0 ? write_bytes(at, "-1", 2) : memcached_write_u64(at, (uint64_t)seconds);
}

static uint8_t *write_return(uint8_t *at, char letter, const struct memcached_form *form,
			     const struct memcached_answer *answer)
{
	*at++ = ' ';
	*at++ = (uint8_t)letter;
	switch (letter) {
	case 'k':
		return write_key(at, form, answer);
	case 'O':
		return write_bytes(at, form->meta.opaque, form->meta.opaque_size);
	case 't':
		return write_seconds(at, answer->ttl_s);
	case 'f':
		return memcached_write_u64(at, answer->client_flags);
	case 'h':
		return memcached_write_text(at, answer->marks & WIRE_REPLY_USED ? "1" : "0");
	/* The flag l, the seconds since the last read, is always 0: items do not record that. */
	case 'l':
		return memcached_write_text(at, "0");
	case 's':
		return memcached_write_u64(at, answer->value_size);
	default:
		return memcached_write_u64(at, answer->result == MEMCACHED_DONE ? answer->cas : 0);
	}
}

/* Writes the return flags. A failed mg or ma returns only the key and the opaque. A failed ms
 * returns the CAS value 0.
 */
static uint8_t *write_returns(uint8_t *at, const struct memcached_form *form,
			      const struct memcached_answer *answer)
{
	bool returns_all = answer->result == MEMCACHED_DONE ||
			   (form->verb != MEMCACHED_GET && form->verb != MEMCACHED_COUNT);

	for (uint32_t i = 0; i < form->meta.return_count; i++) {
		char letter = form->meta.returns[i];

		if (returns_all || letter == 'k' || letter == 'O')
			at = write_return(at, letter, form, answer);
	}
	return at;
}

static uint8_t *write_marks(uint8_t *at, uint8_t marks)
{
	if (marks & WIRE_REPLY_TAKEN)
		at = memcached_write_text(at, " Z");
	if (marks & WIRE_REPLY_STALE)
		at = memcached_write_text(at, " X");
	return marks & WIRE_REPLY_WON ? memcached_write_text(at, " W") : at;
}

static bool is_suppressed(const struct memcached_form *form, uint8_t result)
{
	if (!form->is_quiet)
		return false;
	return form->verb == MEMCACHED_GET ? result != MEMCACHED_DONE : result == MEMCACHED_DONE;
}

static uint8_t *write_meta(uint8_t *at, const struct memcached_form *form,
			   const struct memcached_answer *answer)
{
	bool has_value = answer->result == MEMCACHED_DONE && form->meta.wants_value &&
			 (form->verb == MEMCACHED_GET || form->verb == MEMCACHED_COUNT);
	uint8_t digits[MEMCACHED_NUMBER_SIZE_MAX];
	uint32_t value_size = answer->value_size;

	if (is_suppressed(form, answer->result))
		return at;
	if (form->verb == MEMCACHED_COUNT)
		value_size = (uint32_t)(memcached_write_u64(digits, answer->number) - digits);
	if (has_value) {
		at = write_bytes(at, "VA ", 3);
		at = memcached_write_u64(at, value_size);
	} else {
		at = write_bytes(at, code_of(form->verb, answer->result), 2);
	}
	at = write_returns(at, form, answer);
	if (form->verb == MEMCACHED_GET && answer->result == MEMCACHED_DONE)
		at = write_marks(at, answer->marks);
	at = write_bytes(at, "\r\n", 2);
	if (!has_value)
		return at;
	return form->verb == MEMCACHED_COUNT ? write_value(at, digits, value_size)
					     : write_answer(at, answer);
}

/* Writes the reply to the meta command me. */
static uint8_t *write_debug(uint8_t *at, const struct memcached_form *form,
			    const struct memcached_answer *answer)
{
	if (answer->result != MEMCACHED_DONE)
		return write_bytes(at, "EN\r\n", 4);
	at = write_bytes(at, "ME ", 3);
	at = write_key(at, form, answer);
	at = memcached_write_text(at, " exp=");
	at = write_seconds(at, answer->ttl_s);
	at = memcached_write_text(at, " cas=");
	at = memcached_write_u64(at, answer->cas);
	at = memcached_write_text(at, " size=");
	at = memcached_write_u64(at, answer->value_size);
	return write_bytes(at, "\r\n", 2);
}

/* ---- all ---- */

uint8_t *memcached_reply_write(uint8_t *at, const struct memcached_form *form,
			       const struct memcached_answer *answer)
{
	const char *error = memcached_reply_error(answer->result);

	if (error)
		return form->is_quiet && !form->is_meta ? at : memcached_write_text(at, error);
	if (form->verb == MEMCACHED_DEBUG)
		return write_debug(at, form, answer);
	if (form->is_meta)
		return write_meta(at, form, answer);
	return form->verb == MEMCACHED_GET ? write_item(at, form, answer)
					   : write_line(at, form, answer);
}
