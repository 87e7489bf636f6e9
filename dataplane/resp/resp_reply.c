/* SPDX-License-Identifier: BSD-3-Clause */
/* Builds replies, and encodes them in versions 2 and 3 of Redis' protocol. Every reply is a head,
 * its bytes if it has any, and CRLF.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_reply.h"

#include <stdarg.h>
#include <stdio.h>

#include "dataplane/front/front_large.h"

static_assert(DECIMAL_SIZE_MAX + 3 <= RESP_HEAD_SIZE_MAX, "a mark, a number and CRLF");

struct resp_reply resp_line(struct front_host *host, enum resp_kind kind, const char *format, ...)
{
	struct resp_reply reply;
	va_list arguments;
	char text[256];

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	for (char *at = text; *at; at++) {
		if ((uint8_t)*at < ' ')
			*at = ' ';
	}
	reply = resp_string(text, strlen(text));
	if (resp_reply_keep(host, &reply))
		reply.kind = (uint8_t)kind;
	/* NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape): resp_reply_keep() has copied or dropped 'text'. */
	return reply;
}

struct resp_reply resp_exec_error(struct front_host *host, struct resp_reply reply)
{
	struct resp_reply marked;

	if (reply.kind != RESP_ERROR)
		return reply;
	marked = resp_line(host, RESP_ERROR, "-1 %.*s", (int)reply.size, reply.bytes);
	marked.refusal = reply.refusal;
	return marked.is_owned ? marked : reply;
}

struct resp_reply resp_no_memory(void)
{
	return resp_refusal(FRONT_REFUSAL_NO_MEMORY,
			    "OOM the command or its reply finds no room in transit: use fewer keys "
			    "at once, or raise storage.memory");
}

struct resp_reply resp_failure(uint8_t outcome, uint8_t status)
{
	if (outcome == PROXY_UNKNOWN)
		return resp_refusal(FRONT_REFUSAL_CLUSTER,
				    "ERR may be done or not: read before you repeat it");
	if (outcome != PROXY_ANSWERED)
		return resp_refusal(FRONT_REFUSAL_CLUSTER,
				    "TRYAGAIN not done: the key's owner is away or busy");
	switch (status) {
	case WIRE_TOO_LARGE:
		return resp_refusal(
			FRONT_REFUSAL_TOO_LARGE,
			"ERR string exceeds maximum allowed size (storage.value_size_max)");
	case WIRE_NO_SPACE:
		return resp_refusal(FRONT_REFUSAL_NO_MEMORY,
				    "OOM command not allowed when used memory > the node's limit, "
				    "which godwitctl cluster check names.");
	case WIRE_TOO_FEW_COPIES:
		return resp_refusal(
			FRONT_REFUSAL_CLUSTER,
			"TRYAGAIN not done: there are fewer copies than cluster.copies_min");
	default:
		return resp_refusal(
			FRONT_REFUSAL_CLUSTER,
			"ERR not all nodes of the cluster can do this yet: finish the upgrade");
	}
}

bool resp_reply_keep(struct front_host *host, struct resp_reply *reply)
{
	uint8_t *copy;

	if (reply->kind != RESP_STRING || reply->is_owned)
		return true;
	copy = front_block_resize(host, NULL, reply->size);
	if (!copy) {
		*reply = resp_no_memory();
		return false;
	}
	reply->bytes = memcpy(copy, reply->bytes, reply->size);
	reply->is_owned = true;
	return true;
}

static inline uint8_t *write_number(uint8_t *at, uint8_t mark, int64_t number)
{
	*at++ = mark;
	if (number < 0 || number > 99)
		return at + decimal_write(at, number);
	if (number > 9)
		*at++ = (uint8_t)('0' + number / 10);
	*at++ = (uint8_t)('0' + number % 10);
	return at;
}

static __rte_always_inline uint8_t *write_head(uint8_t *at, const struct resp_reply *reply,
					       bool is_resp3)
{
	switch (reply->kind) {
	case RESP_STRING:
		return mempcpy(write_number(at, '$', reply->size), "\r\n", 2);
	case RESP_STATUS:
		return mempcpy(at, "+", 1);
	case RESP_ERROR:
		return mempcpy(at, "-", 1);
	case RESP_NULL:
	case RESP_NULL_ARRAY:
		return is_resp3 ? mempcpy(at, "_", 1)
				: mempcpy(at, reply->kind == RESP_NULL ? "$-1" : "*-1", 3);
	case RESP_INTEGER:
		return write_number(at, ':', reply->number);
	case RESP_ARRAY:
		return write_number(at, '*', reply->number);
	case RESP_MAP:
		return is_resp3 ? write_number(at, '%', reply->number)
				: write_number(at, '*', 2 * reply->number);
	default:
		return at;
	}
}

static __rte_always_inline uint8_t *write_whole(uint8_t *at, const struct resp_reply *reply,
						bool is_resp3)
{
	at = write_head(at, reply, is_resp3);
	if (reply->size > 0)
		at = mempcpy(at, reply->bytes, reply->size);
	return mempcpy(at, "\r\n", 2);
}

uint8_t *resp_reply_put(uint8_t *at, struct resp_reply reply, bool is_resp3)
{
	return write_whole(at, &reply, is_resp3);
}

uint8_t *resp_reply_put_length(uint8_t *at, uint32_t size)
{
	return write_head(at, &(struct resp_reply){ .kind = RESP_STRING, .size = size }, false);
}

void resp_reply_encode(struct front_host *host, struct resp_buffer *buffer, struct resp_reply reply,
		       bool is_resp3)
{
	uint8_t head[RESP_HEAD_SIZE_MAX] = { 0 };

	resp_buffer_add(host, buffer, head, (size_t)(write_head(head, &reply, is_resp3) - head));
	resp_buffer_add(host, buffer, reply.bytes, reply.size);
	resp_buffer_add(host, buffer, "\r\n", 2);
	resp_reply_replace(host, &reply, resp_nothing());
}

struct resp_reply resp_reply_of_buffer(struct front_host *host, struct resp_buffer *buffer)
{
	const struct resp_reply reply = { .kind = RESP_ENCODED,
					  .is_owned = true,
					  .size = buffer->size - 2,
					  .bytes = buffer->bytes };

	if (buffer->has_failed) {
		resp_buffer_clear(host, buffer);
		return resp_no_memory();
	}
	*buffer = (struct resp_buffer){ 0 };
	return reply;
}

bool resp_reply_write_pieces(const struct resp_reply *reply, struct iovec *pieces, uint32_t count,
			     uint32_t *sent, struct front_output *output)
{
	const struct front_session *session = output->session;
	uint8_t head[RESP_HEAD_SIZE_MAX], end[] = { '\r', '\n' };

	pieces[0] = (struct iovec){ head, (size_t)(write_head(head, reply, false) - head) };
	pieces[count - 1] = (struct iovec){ end, sizeof(end) };
	if (!front_large_send(output, pieces, count, sent, session && session->slot_count == 1))
		return false;
	*sent = 0;
	return true;
}

static __rte_noinline bool write_large(const struct resp_reply *reply, uint32_t *sent,
				       struct front_output *output)
{
	struct iovec pieces[3] = { [1] = { (void *)(uintptr_t)reply->bytes, reply->size } };

	return resp_reply_write_pieces(reply, pieces, RTE_DIM(pieces), sent, output);
}

bool resp_reply_write(const struct resp_reply *reply, bool is_resp3, uint32_t *sent,
		      struct front_output *output)
{
	uint8_t *at = output->bytes + output->used;

	if (unlikely(reply->kind == RESP_NOTHING))
		return true;
	if (unlikely(reply->size > FRONT_PAGE_SIZE_MAX))
		return write_large(reply, sent, output);
	output->used = (size_t)(write_whole(at, reply, is_resp3) - output->bytes);
	return true;
}
