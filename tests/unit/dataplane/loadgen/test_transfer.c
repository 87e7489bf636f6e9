/* SPDX-License-Identifier: BSD-3-Clause */
/* Values in parts, against a server of one value that puts off, forgets and overwrites. */
#include "dataplane/loadgen/transfer.h"

#include "dataplane/loadgen/value_pattern.h"
#include "dataplane/wire/wire_part.h"
#include "tests/unit/unit.h"

#define SIZE 20001u
#define DATAGRAM_SIZE 1400u
#define PARTS 15u
#define WINDOW 4u
#define KEY 3u

static const struct operation_format format = { .key_size = 16, .large_size = SIZE };

struct server {
	uint32_t requests;
	uint32_t trouble_at; /* the request that meets 'trouble' */
	uint8_t trouble;     /* a status; VERSION_MISMATCH = the value is overwritten */
	uint64_t version;
	uint8_t value[SIZE];
	uint8_t reply[DATAGRAM_SIZE];
};

static struct wire_reply_op execute(struct server *server, const struct wire_request_op *op)
{
	struct wire_reply_op reply = { .version = server->version, .value = server->reply };

	if (op->opcode == WIRE_PUT_PART) {
		memcpy(server->value + wire_put_part_read(op->value).offset,
		       op->value + WIRE_PUT_PART_SIZE, op->value_size - WIRE_PUT_PART_SIZE);
	} else if (op->opcode == WIRE_GET_PART) {
		struct wire_get_part part = wire_get_part_read(op->value);
		uint32_t size = part.size < SIZE - part.offset ? part.size : SIZE - part.offset;

		wire_put_u32(server->reply, SIZE);
		memcpy(server->reply + WIRE_PART_TOTAL_SIZE, server->value + part.offset, size);
		reply.value_size = WIRE_PART_TOTAL_SIZE + size;
	} else {
		CU_ASSERT(op->opcode == WIRE_SET && op->flags == WIRE_UPLOAD);
		reply.version = ++server->version;
	}
	return reply;
}

static void answer(struct server *server, struct transfer *transfer, uint32_t step)
{
	uint8_t request[DATAGRAM_SIZE - WIRE_HEADER_SIZE];
	const uint8_t *end = transfer_write(transfer, step, request);
	uint8_t trouble = server->requests++ == server->trouble_at ? server->trouble : WIRE_OK;
	struct wire_reply_op reply = { .status = trouble };
	struct wire_request_op op = { .value = request };

	CU_ASSERT_FATAL(wire_request_op_read(request, end, &op) == end);
	if (trouble == WIRE_NO_UPLOAD)
		memset(server->value, 0, SIZE);
	if (trouble == WIRE_VERSION_MISMATCH)
		value_pattern_write(server->value, SIZE, KEY, ++server->version);
	if (trouble == WIRE_OK || trouble == WIRE_VERSION_MISMATCH)
		reply = execute(server, &op);
	transfer_take(transfer, step, &reply);
}

/* The requests of a window are answered in reverse order. Returns the status; a value that arrived is checked. */
static uint8_t run(uint8_t kind, uint8_t trouble, uint32_t trouble_at)
{
	struct server server = { .trouble = trouble, .trouble_at = trouble_at };
	uint8_t bytes[SIZE] = { 0 };
	struct transfer transfer = {
		.format = &format,
		.operation = { .key = KEY, .number = 77, .kind = kind, .space = KEY_SPACE_LARGE },
		.datagram_size = DATAGRAM_SIZE,
		.bytes = bytes,
		.room = SIZE,
	};

	value_pattern_write(server.value, SIZE, KEY, server.version);
	for (uint32_t round = 0; round < 4 * PARTS; round++) {
		uint32_t steps[WINDOW], count = 0;

		while (count < WINDOW && transfer_next(&transfer, &steps[count]))
			count++;
		while (count > 0)
			answer(&server, &transfer, steps[--count]);
	}
	CU_ASSERT(transfer_is_over(&transfer));
	if (transfer.result.status != WIRE_OK)
		return transfer.result.status;
	if (kind == OPERATION_SET_LARGE)
		value_pattern_write(bytes, SIZE, KEY, 77);
	CU_ASSERT(memcmp(bytes, server.value, SIZE) == 0);
	CU_ASSERT_EQUAL(transfer.result.version, server.version);
	return WIRE_OK;
}

static void any_step_may_be_put_off(void)
{
	for (uint32_t at = 0; at <= PARTS; at++) {
		CU_ASSERT_EQUAL(run(OPERATION_SET_LARGE, WIRE_RETRY, at), WIRE_OK);
		CU_ASSERT_EQUAL(run(OPERATION_GET_LARGE, WIRE_NOT_OWNER, at), WIRE_OK);
	}
}

static void a_lost_upload_is_sent_again(void)
{
	CU_ASSERT_EQUAL(run(OPERATION_SET_LARGE, WIRE_NO_UPLOAD, PARTS), WIRE_OK);
}

static void an_overwritten_value_is_read_again(void)
{
	for (uint32_t at = 0; at < PARTS; at++)
		CU_ASSERT_EQUAL(run(OPERATION_GET_LARGE, WIRE_VERSION_MISMATCH, at), WIRE_OK);
}

static void a_refusal_is_the_result(void)
{
	CU_ASSERT_EQUAL(run(OPERATION_SET_LARGE, WIRE_NO_SPACE, 5), WIRE_NO_SPACE);
	CU_ASSERT_EQUAL(run(OPERATION_GET_LARGE, WIRE_NOT_FOUND, 5), WIRE_NOT_FOUND);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(any_step_may_be_put_off),
		UNIT_TEST(a_lost_upload_is_sent_again),
		UNIT_TEST(an_overwritten_value_is_read_again),
		UNIT_TEST(a_refusal_is_the_result),
		{ NULL, NULL },
	};

	return unit_run("transfer", tests);
}
