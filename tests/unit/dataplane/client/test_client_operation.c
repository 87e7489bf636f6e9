/* SPDX-License-Identifier: BSD-3-Clause */
/* Operations are checked, and encoded as the wire draws them. */
#include "dataplane/client/client_operation.h"

#include <stdlib.h>

#include "dataplane/wire/wire_codec.h"
#include "tests/unit/unit.h"

static struct client_operation *made;
static struct client_spares no_spares;

static struct wire_request_op encode(const struct godwit_operation *wanted)
{
	struct wire_request_op op = { 0 };
	const uint8_t *end;

	free(made);
	made = NULL;
	CU_ASSERT_EQUAL_FATAL(client_operation_create(&made, wanted, &no_spares), GODWIT_OK);
	end = wire_request_op_read(made->wire, made->wire + made->wire_size, &op);
	CU_ASSERT_PTR_EQUAL(end, made->wire + made->wire_size);
	CU_ASSERT_EQUAL(op.opcode, wanted->opcode & 0xff);
	CU_ASSERT_EQUAL(op.key_size, wanted->key_size);
	CU_ASSERT_EQUAL(memcmp(client_operation_key(made), wanted->key, wanted->key_size), 0);
	CU_ASSERT_PTR_EQUAL(op.key, client_operation_key(made));
	return op;
}

static void fields_are_sent_as_the_opcode_asks(void)
{
	struct godwit_operation wanted = { .key = "key", .key_size = 3 };
	struct wire_request_op op;

	for (int opcode = GODWIT_OP_GET; opcode <= GODWIT_OP_TTL; opcode++) {
		static const uint8_t flags[] = { 0,
						 0,
						 WIRE_HAS_TTL,
						 WIRE_HAS_VERSION,
						 WIRE_HAS_TTL,
						 WIRE_HAS_TTL,
						 WIRE_HAS_TTL | WIRE_HAS_VERSION,
						 WIRE_HAS_TTL,
						 0,
						 WIRE_HAS_TTL,
						 WIRE_HAS_TTL,
						 0,
						 0 };
		const bool is_read = opcode == GODWIT_OP_GET || opcode >= GODWIT_OP_EXISTS;

		wanted.opcode = (enum godwit_opcode)opcode;
		wanted.ttl_ms = flags[opcode] & WIRE_HAS_TTL || is_read ? 9 : 0;
		wanted.version = flags[opcode] & WIRE_HAS_VERSION || is_read ? 8 : 0;
		op = encode(&wanted);
		CU_ASSERT_EQUAL(op.flags, flags[opcode]);
		CU_ASSERT_EQUAL(op.ttl_ms, op.flags & WIRE_HAS_TTL ? 9 : 0);
		CU_ASSERT_EQUAL(op.version, op.flags & WIRE_HAS_VERSION ? 8 : 0);
		CU_ASSERT_EQUAL(op.value_size, opcode == GODWIT_OP_INCREMENT ? 8 : 0);
	}
}

static void a_write_that_would_drop_its_version_or_ttl_is_refused(void)
{
	static const struct godwit_operation writes[] = {
		{ .opcode = GODWIT_OP_SET, .version = 8 },
		{ .opcode = GODWIT_OP_ADD, .version = 8 },
		{ .opcode = GODWIT_OP_REPLACE_FLAGS, .version = 8 },
		{ .opcode = GODWIT_OP_INCREMENT, .version = 8 },
		{ .opcode = GODWIT_OP_APPEND, .version = 8 },
		{ .opcode = GODWIT_OP_TOUCH, .version = 8 },
		{ .opcode = GODWIT_OP_GET_AND_TOUCH, .version = 8 },
		{ .opcode = GODWIT_OP_COUNT, .version = GODWIT_NO_VERSION },
		{ .opcode = GODWIT_OP_APPEND, .ttl_ms = 9 },
		{ .opcode = GODWIT_OP_PREPEND, .ttl_ms = 9 },
		{ .opcode = GODWIT_OP_DELETE, .ttl_ms = 9 },
	};

	for (size_t i = 0; i < sizeof(writes) / sizeof(writes[0]); i++) {
		struct godwit_operation wanted = writes[i];
		struct client_operation *none = NULL;

		wanted.key = "k";
		wanted.key_size = 1;
		CU_ASSERT_EQUAL(client_operation_create(&none, &wanted, &no_spares),
				GODWIT_INVALID_ARGUMENT);
	}
}

static void never_expiring_is_said_only_where_it_must_be(void)
{
	struct godwit_operation wanted = { .opcode = GODWIT_OP_SET, .key = "k", .key_size = 1 };

	CU_ASSERT_EQUAL(encode(&wanted).flags, 0);
	wanted.opcode = GODWIT_OP_TOUCH;
	CU_ASSERT_EQUAL(encode(&wanted).flags, WIRE_HAS_TTL);
	wanted.opcode = GODWIT_OP_GET_AND_TOUCH;
	CU_ASSERT_EQUAL(encode(&wanted).flags, WIRE_HAS_TTL);
	wanted.opcode = GODWIT_OP_DELETE;
	CU_ASSERT_EQUAL(encode(&wanted).flags, 0);
}

static void increments_carry_delta_and_initial(void)
{
	struct godwit_operation wanted = { .opcode = GODWIT_OP_INCREMENT,
					   .key = "k",
					   .key_size = 1,
					   .delta = -2,
					   .initial = INT64_MIN };
	struct wire_request_op op = encode(&wanted);

	CU_ASSERT_EQUAL(op.value_size, 8);
	CU_ASSERT_EQUAL((int64_t)wire_get_u64(op.value), -2);
	wanted.has_initial = true;
	op = encode(&wanted);
	CU_ASSERT_EQUAL(op.value_size, 16);
	CU_ASSERT_EQUAL((int64_t)wire_get_u64(op.value + 8), INT64_MIN);
}

static void counts_carry_their_direction(void)
{
	struct godwit_operation wanted = { .opcode = GODWIT_OP_COUNT,
					   .key = "k",
					   .key_size = 1,
					   .delta = -2,
					   .initial = 7 };
	struct wire_request_op op = encode(&wanted);

	CU_ASSERT_EQUAL(op.value_size, WIRE_COUNT_SIZE);
	CU_ASSERT_EQUAL(wire_get_u64(op.value), 2);
	CU_ASSERT_EQUAL(op.value[WIRE_AT_COUNT_MODE], WIRE_COUNT_DOWN);
	wanted.delta = 3;
	wanted.has_initial = true;
	op = encode(&wanted);
	CU_ASSERT_EQUAL(op.value_size, WIRE_COUNT_INITIAL_SIZE);
	CU_ASSERT_EQUAL(wire_get_u64(op.value), 3);
	CU_ASSERT_EQUAL(op.value[WIRE_AT_COUNT_MODE], 0);
	CU_ASSERT_EQUAL(wire_get_u64(op.value + WIRE_COUNT_SIZE), 7);
}

static void client_flags_stand_behind_the_value(void)
{
	struct godwit_operation wanted = { .opcode = GODWIT_OP_SET_FLAGS,
					   .key = "k",
					   .key_size = 1,
					   .value = "ab",
					   .value_size = 2,
					   .delta = UINT32_MAX };
	struct client_operation *none = NULL;
	struct wire_request_op op = encode(&wanted);

	CU_ASSERT_EQUAL(op.flags, WIRE_CLIENT_FLAGS);
	CU_ASSERT_EQUAL(op.value_size, 6);
	CU_ASSERT_EQUAL(memcmp(op.value, "ab", 2), 0);
	CU_ASSERT_EQUAL(wire_get_u32(op.value + 2), UINT32_MAX);
	wanted.delta = 0; /* as every node knows it */
	op = encode(&wanted);
	CU_ASSERT_EQUAL(op.flags, 0);
	CU_ASSERT_EQUAL(op.value_size, 2);
	wanted.delta = (int64_t)UINT32_MAX + 1;
	CU_ASSERT_EQUAL(client_operation_create(&none, &wanted, &no_spares),
			GODWIT_INVALID_ARGUMENT);
	wanted = (struct godwit_operation){ .opcode = GODWIT_OP_GET_FLAGS,
					    .key = "k",
					    .key_size = 1 };
	CU_ASSERT_EQUAL(encode(&wanted).flags, WIRE_CLIENT_FLAGS);
	wanted.opcode = (enum godwit_opcode)(0x100 | GODWIT_OP_DELETE);
	CU_ASSERT_EQUAL(client_operation_create(&none, &wanted, &no_spares),
			GODWIT_INVALID_ARGUMENT);
	wanted.opcode = (enum godwit_opcode)WIRE_GET_PART; /* the library's own */
	CU_ASSERT_EQUAL(client_operation_create(&none, &wanted, &no_spares),
			GODWIT_INVALID_ARGUMENT);
}

static void what_the_wire_cannot_say_is_refused(void)
{
	static char bytes[70000];
	struct godwit_operation wanted = { .opcode = GODWIT_OP_SET, .key = bytes, .key_size = 251 };
	struct client_operation *none = NULL;

	CU_ASSERT_EQUAL(client_operation_create(&none, &wanted, &no_spares),
			GODWIT_INVALID_ARGUMENT);
	wanted.key_size = 0;
	CU_ASSERT_EQUAL(client_operation_create(&none, &wanted, &no_spares),
			GODWIT_INVALID_ARGUMENT);
	wanted.key_size = 1;
	wanted.value_size = 1;
	CU_ASSERT_EQUAL(client_operation_create(&none, &wanted, &no_spares),
			GODWIT_INVALID_ARGUMENT);
	wanted.value = bytes;
	wanted.value_size = (16 << 20) + 1;
	CU_ASSERT_EQUAL(client_operation_create(&none, &wanted, &no_spares), GODWIT_TOO_LARGE);
	wanted.value_size = 1;
	wanted.opcode = GODWIT_OP_GET; /* takes no value */
	CU_ASSERT_EQUAL(client_operation_create(&none, &wanted, &no_spares),
			GODWIT_INVALID_ARGUMENT);
	wanted.value_size = 0;
	wanted.opcode = (enum godwit_opcode)0;
	CU_ASSERT_EQUAL(client_operation_create(&none, &wanted, &no_spares),
			GODWIT_INVALID_ARGUMENT);
	wanted.opcode = GODWIT_OP_CAS; /* without a version */
	CU_ASSERT_EQUAL(client_operation_create(&none, &wanted, &no_spares),
			GODWIT_INVALID_ARGUMENT);
	CU_ASSERT_PTR_NULL(none);
}

static void a_long_time_to_live_is_sent_in_seconds(void)
{
	static const struct {
		uint64_t ttl_ms;
		uint32_t sent;
		uint8_t flags;
	} rows[] = {
		{ UINT64_C(31536000499), 31536000, WIRE_HAS_TTL | WIRE_TTL_SECONDS },
		{ UINT32_MAX, UINT32_MAX, WIRE_HAS_TTL },
		{ GODWIT_TTL_MS_MAX, UINT32_MAX, WIRE_HAS_TTL | WIRE_TTL_SECONDS },
		{ GODWIT_NO_TTL, 0, 0 },
	};
	struct godwit_operation wanted = { .opcode = GODWIT_OP_COUNT, .key = "k", .key_size = 1 };

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct client_operation *operation;
		struct wire_request_op op = { 0 };

		CU_ASSERT_EQUAL(godwit_operation_set_ttl(&wanted, rows[i].ttl_ms), GODWIT_OK);
		CU_ASSERT_EQUAL_FATAL(client_operation_create(&operation, &wanted, &no_spares),
				      GODWIT_OK);
		wire_request_op_read(operation->wire, operation->wire + operation->wire_size, &op);
		CU_ASSERT_EQUAL(op.opcode, WIRE_COUNT);
		CU_ASSERT_EQUAL(op.value_size, WIRE_COUNT_SIZE);
		CU_ASSERT_EQUAL(op.flags, rows[i].flags);
		CU_ASSERT_EQUAL(op.ttl_ms, rows[i].sent);
		free(operation);
	}
	CU_ASSERT_EQUAL(godwit_operation_set_ttl(&wanted, GODWIT_TTL_MS_MAX + 1),
			GODWIT_INVALID_ARGUMENT);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(fields_are_sent_as_the_opcode_asks),
		UNIT_TEST(a_write_that_would_drop_its_version_or_ttl_is_refused),
		UNIT_TEST(never_expiring_is_said_only_where_it_must_be),
		UNIT_TEST(increments_carry_delta_and_initial),
		UNIT_TEST(counts_carry_their_direction),
		UNIT_TEST(client_flags_stand_behind_the_value),
		UNIT_TEST(what_the_wire_cannot_say_is_refused),
		UNIT_TEST(a_long_time_to_live_is_sent_in_seconds),
		{ NULL, NULL },
	};
	int code = unit_run("client_operation", tests);

	free(made);
	return code;
}
