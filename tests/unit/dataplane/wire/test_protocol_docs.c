/* SPDX-License-Identifier: BSD-3-Clause */
/* docs/internals/protocol.md says what the code says: its examples and its numbers. Runs in the
 * project's top folder.
 */
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_partition.h"
#include "dataplane/session/replay_window.h"
#include "dataplane/session/session.h"
#include "storage/base/limits.h"
#include "tests/unit/unit.h"

static char manual[65536];
static char prose[65536]; /* the same with one blank for each run of white space */

static void load_manual(void)
{
	FILE *file = fopen("docs/internals/protocol.md", "r");
	size_t size;

	if (!file) {
		perror("docs/internals/protocol.md");
		exit(EXIT_FAILURE);
	}
	size = fread(manual, 1, sizeof(manual) - 1, file);
	manual[size] = '\0';
	fclose(file);
	for (size_t i = 0, at = 0; i < size; i++)
		if (!isspace((unsigned char)manual[i]))
			prose[at++] = manual[i];
		else if (at > 0 && prose[at - 1] != ' ')
			prose[at++] = ' ';
}

static void says_in(const char *page, const char *text)
{
	if (!strstr(page, text)) {
		printf("docs/internals/protocol.md does not say: %s\n", text);
		CU_FAIL("missing");
	}
}

static void says(const char *text)
{
	says_in(manual, text);
}

/* A sentence, wherever its lines are broken. */
static void tells(const char *text)
{
	says_in(prose, text);
}

/* ---- examples ---- */

/* Reads the bytes of the example 'name': pairs of digits up to '|' on each line of its block.
 * Returns how many.
 */
static size_t example(const char *name, uint8_t *bytes, size_t room)
{
	char mark[64];
	const char *at;
	size_t size = 0;
	unsigned byte;
	int read;

	snprintf(mark, sizeof(mark), "<!-- example %s -->\n```\n", name);
	at = strstr(manual, mark);
	CU_ASSERT_PTR_NOT_NULL(at);
	if (!at)
		return 0;
	for (at += strlen(mark); strncmp(at, "```", 3) != 0; at = strchr(at, '\n') + 1)
		for (; size < room && sscanf(at, " %2x%n", &byte, &read) == 1 && isxdigit(*at);
		     at += read) {
			bytes[size++] = (uint8_t)byte;
			if (at[read] == ' ')
				at++;
		}
	return size;
}

static void example_is(const char *name, const uint8_t *wanted, size_t size)
{
	uint8_t bytes[512];

	CU_ASSERT_EQUAL(example(name, bytes, sizeof(bytes)), size);
	CU_ASSERT_EQUAL(memcmp(bytes, wanted, size), 0);
}

static const struct wire_header granted = {
	.session_id = 1, .token = 0x5d1c8f0e7a3b2946, .sequence = 1, .map_version = 7
};

static void request_example(void)
{
	struct wire_request_op set = { .opcode = WIRE_SET,
				       .flags = WIRE_HAS_TTL,
				       .key_size = 4,
				       .value_size = 5,
				       .ttl_ms = 60000,
				       .key = (const uint8_t *)"city",
				       .value = (const uint8_t *)"Delft" };
	struct wire_request_op increment = { .opcode = WIRE_INCREMENT,
					     .key_size = 6,
					     .value_size = 16,
					     .key = (const uint8_t *)"visits" };
	struct wire_header header = granted;
	uint8_t bytes[200], numbers[16], *at;

	wire_put_u64(numbers, 1);
	wire_put_u64(numbers + 8, 100);
	increment.value = numbers;
	header.kind = WIRE_REQUEST;
	header.op_count = 2;
	wire_header_write(bytes, &header);
	at = wire_request_op_write(bytes + WIRE_HEADER_SIZE, &set);
	at = wire_request_op_write(at, &increment);
	example_is("request", bytes, (size_t)(at - bytes));
	CU_ASSERT_EQUAL(wire_partition_of("city", 4, 64), 52);
	CU_ASSERT_EQUAL(wire_partition_of("visits", 6, 64), 41);
}

static void reply_example(void)
{
	struct wire_header header = granted;
	uint8_t bytes[200], *at;

	header.kind = WIRE_REPLY;
	header.op_count = 2;
	wire_header_write(bytes, &header);
	at = wire_reply_op_write(bytes + WIRE_HEADER_SIZE, WIRE_SET, WIRE_OK,
				 UINT64_C(1) << VERSION_SEQUENCE_BITS | 42, 0);
	at = wire_reply_op_write(at, WIRE_INCREMENT, WIRE_OK,
				 UINT64_C(1) << VERSION_SEQUENCE_BITS | 17, 8);
	wire_put_u64(at, 100);
	example_is("reply", bytes, (size_t)(at + 8 - bytes));
}

/* ---- numbers ---- */

static void row(unsigned number, const char *name)
{
	char text[64];

	snprintf(text, sizeof(text), "\n| %u | %s |", number, name);
	says(text);
}

static void kinds_opcodes_and_statuses_have_their_numbers(void)
{
	static const struct {
		unsigned number;
		const char *name;
	} rows[] = {
		{ WIRE_HELLO, "HELLO" },
		{ WIRE_HELLO_REPLY, "HELLO_REPLY" },
		{ WIRE_REQUEST, "REQUEST" },
		{ WIRE_REPLY, "REPLY" },
		{ WIRE_FORWARD, "FORWARD" },
		{ WIRE_FORWARD_REPLY, "FORWARD_REPLY" },
		{ WIRE_MAP_REQUEST, "MAP_REQUEST" },
		{ WIRE_MAP_REPLY, "MAP_REPLY" },
		{ WIRE_PING, "PING" },
		{ WIRE_PONG, "PONG" },
		{ WIRE_GOODBYE, "GOODBYE" },
		{ WIRE_COPY, "COPY" },
		{ WIRE_COPIED, "COPIED" },
		{ WIRE_GET, "GET" },
		{ WIRE_SET, "SET" },
		{ WIRE_DELETE, "DELETE" },
		{ WIRE_ADD, "ADD" },
		{ WIRE_REPLACE, "REPLACE" },
		{ WIRE_CAS, "CAS" },
		{ WIRE_INCREMENT, "INCREMENT" },
		{ WIRE_APPEND, "APPEND" },
		{ WIRE_TOUCH, "TOUCH" },
		{ WIRE_GET_AND_TOUCH, "GET_AND_TOUCH" },
		{ WIRE_EXISTS, "EXISTS" },
		{ WIRE_TTL, "TTL" },
		{ WIRE_GET_PART, "GET_PART" },
		{ WIRE_PUT_PART, "PUT_PART" },
		{ WIRE_FLUSH, "FLUSH" },
		{ WIRE_COUNT, "COUNT" },
		{ WIRE_PREPEND, "PREPEND" },
		{ WIRE_RECALL, "RECALL" },
		{ WIRE_META, "META" },
		{ WIRE_KEYS, "KEYS" },
		{ WIRE_OK, "OK" },
		{ WIRE_NOT_FOUND, "NOT_FOUND" },
		{ WIRE_EXISTS_ALREADY, "EXISTS" },
		{ WIRE_VERSION_MISMATCH, "VERSION_MISMATCH" },
		{ WIRE_NOT_A_NUMBER, "NOT_A_NUMBER" },
		{ WIRE_TOO_LARGE, "TOO_LARGE" },
		{ WIRE_NO_SPACE, "NO_SPACE" },
		{ WIRE_BAD_REQUEST, "BAD_REQUEST" },
		{ WIRE_UNSUPPORTED, "UNSUPPORTED" },
		{ WIRE_NOT_OWNER, "NOT_OWNER" },
		{ WIRE_RETRY, "RETRY" },
		{ WIRE_UNAVAILABLE, "UNAVAILABLE" },
		{ WIRE_NO_UPLOAD, "NO_UPLOAD" },
		{ WIRE_TOO_FEW_COPIES, "TOO_FEW_COPIES" },
		{ WIRE_DENIED, "DENIED" },
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		row(rows[i].number, rows[i].name);
	/* No opcode, kind or status was added without a row; NEED_HELLO needs none. */
	CU_ASSERT_EQUAL(sizeof(rows) / sizeof(rows[0]),
			WIRE_COPIED + (WIRE_OPCODE_COUNT - 1) + (WIRE_STATUS_COUNT - 1));
}

static void features_have_their_bits(void)
{
	static const struct {
		enum wire_feature feature;
		const char *gives;
	} rows[] = {
		{ WIRE_FEATURE_CLIENT_FLAGS, "request flag CLIENT_FLAGS" },
		{ WIRE_FEATURE_LARGE_VALUES, "GET_PART, PUT_PART, request flag UPLOAD" },
		{ WIRE_FEATURE_TTL_SECONDS, "request flag TTL_SECONDS" },
		{ WIRE_FEATURE_FLUSH, "FLUSH" },
		{ WIRE_FEATURE_COUNT, "COUNT" },
		{ WIRE_FEATURE_PREPEND, "PREPEND" },
		{ WIRE_FEATURE_COPIES, "RECALL" },
		{ WIRE_FEATURE_META, "META, request flag BY_CAS" },
	};
	char text[80];

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		snprintf(text, sizeof(text), "\n| 0x%02x | %s |", (unsigned)rows[i].feature,
			 rows[i].gives);
		says(text);
	}
	says("0x04 = CLIENT_FLAGS, 0x08 = UPLOAD, 0x10 = TTL_SECONDS");
}

static void limits_have_their_numbers(void)
{
	tells(" 0 u8 magic 0x47 ");
	tells(" 2 u16 key_size 1..250 ");
	tells("The largest UDP payload is `datagram_size_max`");
	tells("The node remembers the last 1,024 sequences.");
	tells("for at most 25 seconds after its first time");
	tells("sends at most 10,000 of these answers a second");
	tells("keeps at least the last 24,576 bytes of long replies of each session. Replies over "
	      "24 bytes "
	      "are long");
	tells("at least `repeat_ms` plus 5 seconds, or 30 seconds for a client that sent 0");
	tells("valid for 120 to 240 seconds");
	CU_ASSERT_EQUAL(WIRE_MAGIC, 0x47);
	CU_ASSERT_EQUAL(WIRE_HEADER_SIZE, 24);
	CU_ASSERT_EQUAL(WIRE_HELLO_BODY_SIZE, 64);
	CU_ASSERT_EQUAL(WIRE_KEY_SIZE_MAX, 250);
	CU_ASSERT_EQUAL(WIRE_RETRANSMIT_MS_MAX, 25000);
	CU_ASSERT_EQUAL(REPLAY_WINDOW_SIZE, 1024);
	CU_ASSERT_EQUAL(REPLAY_SLOT_REPLY_SIZE, 24);
	CU_ASSERT_EQUAL(WIRE_REPLAY_BYTES_MIN, 24576);
	CU_ASSERT_EQUAL(SESSION_REFUSALS_PER_SECOND, 10000);
	CU_ASSERT_EQUAL(SESSION_IDLE_MIN_MS, 30000);
	CU_ASSERT_EQUAL(SESSION_SECRET_PERIOD_MS, 120000);
	CU_ASSERT_EQUAL(PARTITION_COUNT_MAX, 4096);
}

/* Keys of lengths that XXH3 treats in different ways. */
static void partitions_of_keys_are_computed_as_shown(void)
{
	static const uint32_t sizes[] = { 1, 3, 4, 8, 9, 16, 17, 128, 129, 240, 241, 250 };
	uint8_t key[WIRE_KEY_SIZE_MAX];

	for (uint32_t i = 0; i < sizeof(key); i++)
		key[i] = (uint8_t)('0' + i % 10);
	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		uint64_t hash = XXH3_64bits(key, sizes[i]);
		char text[80];

		snprintf(text, sizeof(text), " %u  %016" PRIx64 "  %u\n", sizes[i], hash,
			 wire_partition_of(key, sizes[i], 64));
		says(text);
		CU_ASSERT_EQUAL(wire_partition_of(key, sizes[i], 4096), hash % 4096);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(request_example),
		UNIT_TEST(reply_example),
		UNIT_TEST(kinds_opcodes_and_statuses_have_their_numbers),
		UNIT_TEST(features_have_their_bits),
		UNIT_TEST(limits_have_their_numbers),
		UNIT_TEST(partitions_of_keys_are_computed_as_shown),
		{ NULL, NULL },
	};

	load_manual();
	return unit_run("protocol_docs", tests);
}
