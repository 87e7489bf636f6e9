/* SPDX-License-Identifier: BSD-3-Clause */
/* Counting without a sign, prepending, client flags that every change keeps, and times to live in seconds. */
#include <stdio.h>
#include <string.h>

#include "dataplane/wire/decimal.h"
#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_opcode.h"
#include "tests/unit/dataplane/worker/story.h"

/* ---- COUNT ---- */

static struct wire_request_op count_operation(const char *key, uint64_t delta, uint8_t mode,
					      uint8_t value[WIRE_COUNT_INITIAL_SIZE])
{
	struct wire_request_op op = unit_operation(WIRE_COUNT, key, NULL);

	wire_put_u64(value, delta);
	value[WIRE_AT_COUNT_MODE] = mode;
	op.value = value;
	op.value_size = WIRE_COUNT_SIZE;
	return op;
}

static struct wire_reply_op count(struct story *story, const char *key, uint64_t delta,
				  uint8_t mode)
{
	uint8_t value[WIRE_COUNT_INITIAL_SIZE];

	return one(story, count_operation(key, delta, mode, value));
}

static struct wire_reply_op count_or(struct story *story, const char *key, uint64_t initial,
				     uint32_t ttl_ms)
{
	uint8_t value[WIRE_COUNT_INITIAL_SIZE];
	struct wire_request_op op = count_operation(key, 1, 0, value);

	wire_put_u64(value + WIRE_COUNT_SIZE, initial);
	op.value_size = WIRE_COUNT_INITIAL_SIZE;
	op.flags = WIRE_HAS_TTL;
	op.ttl_ms = ttl_ms;
	return one(story, op);
}

static void check_count(struct wire_reply_op reply, uint64_t number)
{
	CHECK_STATUS(reply, WIRE_OK);
	CU_ASSERT_EQUAL_FATAL(reply.value_size, 8);
	CU_ASSERT_EQUAL(wire_get_u64(reply.value), number);
}

static void count_wraps_at_the_top_and_ends_at_zero(void)
{
	struct story story;

	story_begin(&story);
	CHECK_STATUS(count(&story, "n", 1, 0), WIRE_NOT_FOUND);
	check_count(count_or(&story, "n", UINT64_MAX, 0), UINT64_MAX);
	check_value(simple(&story, WIRE_GET, "n", NULL), "18446744073709551615");
	check_count(count(&story, "n", 3, 0), 2);
	check_count(count_or(&story, "n", 100, 0), 3); /* it is there: counted on */
	check_count(count(&story, "n", 2, WIRE_COUNT_DOWN), 1);
	check_count(count(&story, "n", UINT64_MAX, WIRE_COUNT_DOWN), 0);
	check_value(simple(&story, WIRE_GET, "n", NULL), "0");
	check_count(count(&story, "n", 0, WIRE_COUNT_DOWN), 0);
	simple(&story, WIRE_SET, "n", "-1");
	CHECK_STATUS(count(&story, "n", 1, 0), WIRE_NOT_A_NUMBER);
	check_value(simple(&story, WIRE_GET, "n", NULL), "-1");
	CU_ASSERT_EQUAL(unit_node_counter(&story.node, "op_count"), 8);
	story_end(&story);
}

static void count_keeps_the_expiry_or_sets_it(void)
{
	uint8_t value[WIRE_COUNT_INITIAL_SIZE];
	struct wire_request_op op;
	struct story story;

	story_begin(&story);
	check_count(count_or(&story, "n", 5, 100), 5);
	check_count(count_or(&story, "n", 5, 1000), 6);
	check_number(simple(&story, WIRE_TTL, "n", NULL), 100);
	op = count_operation("n", 1, WIRE_COUNT_SETS_TTL, value);
	op.flags = WIRE_HAS_TTL | WIRE_TTL_SECONDS;
	op.ttl_ms = 7;
	check_count(one(&story, op), 7);
	check_number(simple(&story, WIRE_TTL, "n", NULL), 7000);
	op.flags = 0;
	check_count(one(&story, op), 8);
	check_number(simple(&story, WIRE_TTL, "n", NULL), (int64_t)WIRE_TTL_NEVER);
	story_end(&story);
}

static void count_may_ask_for_one_version(void)
{
	uint8_t value[WIRE_COUNT_INITIAL_SIZE];
	struct wire_request_op op = count_operation("n", 1, 0, value);
	struct wire_reply_op reply;
	struct story story;

	story_begin(&story);
	op.flags = WIRE_HAS_VERSION;
	op.version = simple(&story, WIRE_SET, "n", "1").version;
	check_count(reply = one(&story, op), 2);
	CHECK_STATUS(one(&story, op), WIRE_VERSION_MISMATCH);
	CU_ASSERT_EQUAL(story.replies[0].version, reply.version);
	check_value(simple(&story, WIRE_GET, "n", NULL), "2");
	story_end(&story);
}

static void a_count_of_another_form_is_refused(void)
{
	uint8_t value[WIRE_COUNT_INITIAL_SIZE] = { 0 };
	struct story story;

	story_begin(&story);
	simple(&story, WIRE_SET, "n", "1");
	for (uint32_t size = 0; size <= sizeof(value); size++) {
		struct wire_request_op op = count_operation("n", 0, 0, value);
		bool is_form = size == WIRE_COUNT_SIZE || size == WIRE_COUNT_INITIAL_SIZE;

		op.value_size = size;
		CHECK_STATUS(one(&story, op), is_form ? WIRE_OK : WIRE_BAD_REQUEST);
	}
	CHECK_STATUS(count(&story, "n", 0, WIRE_COUNT_MODES_KNOWN + 1), WIRE_BAD_REQUEST);
	story_end(&story);
}

static void unsigned_text_may_have_blanks_behind_it(void)
{
	static const struct {
		const char *text;
		bool is_number;
		uint64_t number;
	} cases[] = {
		{ "0", true, 0 },
		{ "007", true, 7 },
		{ "9 ", true, 9 },
		{ "9                        ", true, 9 },
		{ "18446744073709551615", true, UINT64_MAX },
		{ "18446744073709551616", false, 0 },
		{ "99999999999999999999", false, 0 },
		{ "", false, 0 },
		{ " ", false, 0 },
		{ " 1", false, 0 },
		{ "1 2", false, 0 },
		{ "-0", false, 0 },
		{ "+1", false, 0 },
		{ "1x", false, 0 },
	};
	uint8_t text[DECIMAL_SIZE_MAX];
	uint64_t number;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		CU_ASSERT_EQUAL(decimal_read_unsigned((const uint8_t *)cases[i].text,
						      (uint32_t)strlen(cases[i].text), &number),
				cases[i].is_number);
		if (cases[i].is_number)
			CU_ASSERT_EQUAL(number, cases[i].number);
	}
	CU_ASSERT_EQUAL(decimal_write_unsigned(text, UINT64_MAX), 20);
	CU_ASSERT_EQUAL(memcmp(text, "18446744073709551615", 20), 0);
}

/* ---- PREPEND ---- */

static void prepend_grows_a_value_in_front(void)
{
	struct story story;
	char half[801];

	story_begin(&story);
	memset(half, 'h', sizeof(half) - 1);
	half[sizeof(half) - 1] = '\0';
	CHECK_STATUS(simple(&story, WIRE_PREPEND, "k", "head"), WIRE_NOT_FOUND);
	with_ttl(&story, WIRE_SET, "k", "tail", 500);
	CHECK_STATUS(simple(&story, WIRE_PREPEND, "k", "head+"), WIRE_OK);
	check_value(simple(&story, WIRE_GET, "k", NULL), "head+tail");
	CHECK_STATUS(simple(&story, WIRE_PREPEND, "k", ""), WIRE_OK);
	check_value(simple(&story, WIRE_GET, "k", NULL), "head+tail");
	check_number(simple(&story, WIRE_TTL, "k", NULL), 500);
	simple(&story, WIRE_SET, "k", half);
	CHECK_STATUS(simple(&story, WIRE_PREPEND, "k", half), WIRE_TOO_LARGE);
	check_value(simple(&story, WIRE_GET, "k", NULL), half);
	story_end(&story);
}

/* ---- client flags ---- */

/* A write whose value ends with client flags. */
static struct wire_reply_op flagged(struct story *story, uint8_t opcode, const char *key,
				    const char *value, uint32_t client_flags)
{
	struct wire_request_op op = unit_operation(opcode, key, NULL);
	uint8_t bytes[2048];

	snprintf((char *)bytes, sizeof(bytes), "%s", value);
	wire_put_u32(bytes + strlen(value), client_flags);
	op.value = bytes;
	op.value_size = (uint32_t)strlen(value) + WIRE_CLIENT_FLAGS_SIZE;
	op.flags = WIRE_CLIENT_FLAGS;
	return one(story, op);
}

/* What the key has: its value, and the flags when they are asked for and not 0. */
static void check_flagged(struct story *story, const char *key, const char *value,
			  uint32_t client_flags)
{
	struct wire_request_op op = unit_operation(WIRE_GET, key, NULL);
	struct wire_reply_op reply;
	uint32_t size = (uint32_t)strlen(value);

	check_value(simple(story, WIRE_GET, key, NULL), value);
	CU_ASSERT_EQUAL(story->replies[0].flags, 0);
	op.flags = WIRE_CLIENT_FLAGS;
	reply = one(story, op);
	CHECK_STATUS(reply, WIRE_OK);
	CU_ASSERT_EQUAL(reply.flags, client_flags ? WIRE_REPLY_CLIENT_FLAGS : 0);
	CU_ASSERT_EQUAL_FATAL(reply.value_size, size + (client_flags ? 4 : 0));
	CU_ASSERT_EQUAL(memcmp(reply.value, value, size), 0);
	if (client_flags)
		CU_ASSERT_EQUAL(wire_get_u32(reply.value + size), client_flags);
}

static void every_change_keeps_the_client_flags(void)
{
	struct story story;
	struct wire_request_op touch = unit_operation(WIRE_GET_AND_TOUCH, "k", NULL);

	story_begin(&story);
	CHECK_STATUS(flagged(&story, WIRE_ADD, "k", "7", UINT32_MAX), WIRE_OK);
	check_flagged(&story, "k", "7", UINT32_MAX);
	increment(&story, "k", 1);
	check_flagged(&story, "k", "8", UINT32_MAX);
	count(&story, "k", 1, 0);
	check_flagged(&story, "k", "9", UINT32_MAX);
	simple(&story, WIRE_APPEND, "k", "0");
	simple(&story, WIRE_PREPEND, "k", "1");
	check_flagged(&story, "k", "190", UINT32_MAX);
	with_ttl(&story, WIRE_TOUCH, "k", NULL, 100);
	check_flagged(&story, "k", "190", UINT32_MAX);
	touch.flags = WIRE_HAS_TTL | WIRE_CLIENT_FLAGS;
	touch.ttl_ms = 200;
	CU_ASSERT_EQUAL(one(&story, touch).flags, WIRE_REPLY_CLIENT_FLAGS);
	check_flagged(&story, "k", "190", UINT32_MAX);
	CHECK_STATUS(flagged(&story, WIRE_REPLACE, "k", "", 1), WIRE_OK);
	check_flagged(&story, "k", "", 1);
	CHECK_STATUS(flagged(&story, WIRE_SET, "k", "v", 0), WIRE_OK);
	check_flagged(&story, "k", "v", 0);
	flagged(&story, WIRE_SET, "k", "v", 2);
	simple(&story, WIRE_SET, "k", "plain");
	check_flagged(&story, "k", "plain", 0);
	story_end(&story);
}

static void a_write_without_room_for_its_client_flags_is_refused(void)
{
	struct wire_request_op set = unit_operation(WIRE_SET, "k", "123");
	struct story story;
	char largest[2048];
	uint32_t size;

	story_begin(&story);
	set.flags = WIRE_CLIENT_FLAGS;
	CHECK_STATUS(one(&story, set), WIRE_BAD_REQUEST);
	CHECK_STATUS(simple(&story, WIRE_GET, "k", NULL), WIRE_NOT_FOUND);
	size = story.node.shared->value_size_max -
	       100; /* the request needs more room than the reply */
	memset(largest, 'v', size);
	largest[size] = '\0';
	CHECK_STATUS(flagged(&story, WIRE_SET, "k", largest, 3), WIRE_OK);
	largest[97] = '\0';
	CHECK_STATUS(simple(&story, WIRE_APPEND, "k", largest), WIRE_TOO_LARGE);
	largest[96] = '\0';
	CHECK_STATUS(simple(&story, WIRE_APPEND, "k", largest), WIRE_OK);
	memset(largest, 'v', size + 96);
	largest[size + 96] = '\0';
	check_flagged(&story, "k", largest, 3);
	story_end(&story);
}

/* ---- seconds ---- */

static void a_ttl_may_count_seconds(void)
{
	struct wire_request_op set = unit_operation(WIRE_SET, "k", "v");
	struct story story;

	story_begin(&story);
	set.flags = WIRE_HAS_TTL | WIRE_TTL_SECONDS;
	set.ttl_ms = 2;
	CHECK_STATUS(one(&story, set), WIRE_OK);
	check_number(simple(&story, WIRE_TTL, "k", NULL), 2000);
	unit_node_advance(&story.node, 1999);
	check_value(simple(&story, WIRE_GET, "k", NULL), "v");
	unit_node_advance(&story.node, 1);
	CHECK_STATUS(simple(&story, WIRE_GET, "k", NULL), WIRE_NOT_FOUND);
	set.ttl_ms = UINT32_MAX;
	CHECK_STATUS(one(&story, set), WIRE_OK);
	check_number(simple(&story, WIRE_TTL, "k", NULL), INT64_C(1000) * UINT32_MAX);
	set.ttl_ms = 0;
	CHECK_STATUS(one(&story, set), WIRE_OK);
	check_number(simple(&story, WIRE_TTL, "k", NULL), (int64_t)WIRE_TTL_NEVER);
	set.flags = WIRE_TTL_SECONDS; /* of a ttl that is not there */
	CHECK_STATUS(one(&story, set), WIRE_OK);
	check_number(simple(&story, WIRE_TTL, "k", NULL), (int64_t)WIRE_TTL_NEVER);
	story_end(&story);
}

/* All memory belongs to one size class, and extended metadata needs another. */
static void a_full_node_touches_without_xmeta(void)
{
	struct wire_request_op touch = unit_operation(WIRE_TOUCH, "k00000", NULL);
	struct wire_request_op get = unit_operation(WIRE_GET, "k00000", NULL);
	uint8_t trailer[WIRE_META_SIZE];
	struct wire_reply_op touched;
	char key[16], value[201] = { 0 };
	struct story story;
	uint32_t count = 0;

	story_begin_sized(&story, 1u << 20);
	memset(value, 'v', sizeof(value) - 1);
	do {
		unit_node_settle_once(&story.node); /* lets the index grow */
		snprintf(key, sizeof(key), "k%05u", count++);
	} while (with_ttl(&story, WIRE_SET, key, value, 9000).status == WIRE_OK);
	CHECK_STATUS(simple(&story, WIRE_DELETE, "k00001", NULL), WIRE_OK);
	touch.flags = get.flags = WIRE_HAS_TTL | WIRE_BY_CAS;
	touch.ttl_ms = 20000;
	get.ttl_ms = 30000;
	wire_meta_wrap(&get, trailer, &(struct wire_meta){ 0 });
	for (uint32_t i = 0; i < 2; i++) {
		unit_node_settle(&story.node);
		touched = one(&story, i ? get : touch);
		CHECK_STATUS(touched, WIRE_OK);
		CU_ASSERT_EQUAL(touched.version,
				simple(&story, WIRE_EXISTS, "k00000", NULL).version);
		check_number(simple(&story, WIRE_TTL, "k00000", NULL), i ? 30000 : 20000);
	}
	story_end(&story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(count_wraps_at_the_top_and_ends_at_zero),
		UNIT_TEST(count_keeps_the_expiry_or_sets_it),
		UNIT_TEST(count_may_ask_for_one_version),
		UNIT_TEST(a_count_of_another_form_is_refused),
		UNIT_TEST(unsigned_text_may_have_blanks_behind_it),
		UNIT_TEST(prepend_grows_a_value_in_front),
		UNIT_TEST(every_change_keeps_the_client_flags),
		UNIT_TEST(a_write_without_room_for_its_client_flags_is_refused),
		UNIT_TEST(a_ttl_may_count_seconds),
		UNIT_TEST(a_full_node_touches_without_xmeta),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("request_update", tests);
}
