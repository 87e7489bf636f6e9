/* SPDX-License-Identifier: BSD-3-Clause */
/* Workers skip the table of operations for plain GETs and SETs: the table must agree. */
#include "dataplane/wire/wire_opcode.h"

#include "tests/unit/unit.h"

static void compare_with_table(const struct wire_request_op *op)
{
	CU_ASSERT_EQUAL(wire_opcode_judge(op, 0), WIRE_OK);
	CU_ASSERT_EQUAL(wire_opcode_rule(op->opcode)->is_write, op->opcode == WIRE_SET);
	CU_ASSERT_EQUAL(wire_opcode_reply_size(op->opcode), WIRE_REPLY_OP_SIZE);
	CU_ASSERT_FALSE(wire_opcode_is_part(op->opcode));
}

static void plain_operations_agree_with_the_table(void)
{
	static const uint32_t sizes[] = { 0, 1, UINT16_MAX, UINT16_MAX + 1 };
	uint32_t plain = 0;

	for (uint32_t both = 0; both <= UINT16_MAX; both++) {
		for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
			const struct wire_request_op op = { .opcode = (uint8_t)(both >> 8),
							    .flags = (uint8_t)both,
							    .value_size = sizes[i] };

			if (!wire_opcode_is_plain(&op) && !wire_opcode_is_valid_get(&op))
				continue;
			compare_with_table(&op);
			plain++;
		}
	}
	/* These are GETs with four sets of flags, and SETs of three sizes with and without a ttl. */
	CU_ASSERT_EQUAL(plain, 10);
}

/* A node of release 0.7.0 has announced these, and decides by them whether a member is too old. */
static void members_announce_the_features_of_the_last_release(void)
{
	CU_ASSERT_EQUAL(WIRE_FEATURES_OF_MEMBERS & 0x66b5cffc, 0x66b5cffc);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(plain_operations_agree_with_the_table),
		UNIT_TEST(members_announce_the_features_of_the_last_release),
		{ NULL, NULL },
	};

	return unit_run("wire_opcode", tests);
}
