/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers to bytes, as memcached 1.6 says them; base64 and times. */
#include "dataplane/memcached/memcached_reply.h"

#include <stdio.h>
#include <string.h>

#include "dataplane/memcached/memcached_base64.h"
#include "dataplane/memcached/memcached_expiry.h"
#include "tests/unit/unit.h"

/* An answer about the key 'key', with the value 'hi', version 9, client flags 7 and 30 seconds left; of COUNT: 12. */
static void check(struct memcached_form form, enum memcached_result result, const char *expected)
{
	const struct memcached_answer answer = {
		.result = (uint8_t)result,
		.key = (const uint8_t *)"key",
		.key_size = 3,
		.value = (const uint8_t *)"hi",
		.value_size = result == MEMCACHED_DONE ? 2 : 0,
		.client_flags = 7,
		.cas = 9,
		.number = 12,
		.ttl_s = 30,
	};
	char text[MEMCACHED_REPLY_SIZE_MAX + 4];

	*memcached_reply_write((uint8_t *)text, &form, &answer) = '\0';
	CU_ASSERT_STRING_EQUAL(text, expected);
	if (strcmp(text, expected) != 0)
		fprintf(stderr, "  '%s' instead of '%s'\n", text, expected);
}

static struct memcached_form text(enum memcached_verb verb)
{
	return (struct memcached_form){ .verb = (uint8_t)verb };
}

static void tells_text_commands(void)
{
	struct memcached_form gets = text(MEMCACHED_GET);
	struct memcached_form quiet = text(MEMCACHED_SET);

	gets.wants_cas = true;
	quiet.is_quiet = true;
	check(text(MEMCACHED_GET), MEMCACHED_DONE, "VALUE key 7 2\r\nhi\r\n");
	check(gets, MEMCACHED_DONE, "VALUE key 7 2 9\r\nhi\r\n");
	check(text(MEMCACHED_GET), MEMCACHED_ABSENT, "");
	check(text(MEMCACHED_SET), MEMCACHED_DONE, "STORED\r\n");
	check(text(MEMCACHED_SET), MEMCACHED_ABSENT, "NOT_FOUND\r\n"); /* cas */
	check(text(MEMCACHED_SET), MEMCACHED_CHANGED, "EXISTS\r\n");
	check(text(MEMCACHED_SET), MEMCACHED_TOO_LARGE,
	      "SERVER_ERROR object too large for cache\r\n");
	check(text(MEMCACHED_SET), MEMCACHED_NO_MEMORY,
	      "SERVER_ERROR out of memory storing object\r\n");
	check(text(MEMCACHED_ADD), MEMCACHED_PRESENT, "NOT_STORED\r\n");
	check(text(MEMCACHED_REPLACE), MEMCACHED_ABSENT, "NOT_STORED\r\n");
	check(text(MEMCACHED_APPEND), MEMCACHED_ABSENT, "NOT_STORED\r\n");
	check(text(MEMCACHED_DELETE), MEMCACHED_DONE, "DELETED\r\n");
	check(text(MEMCACHED_DELETE), MEMCACHED_ABSENT, "NOT_FOUND\r\n");
	check(text(MEMCACHED_COUNT), MEMCACHED_DONE, "12\r\n");
	check(text(MEMCACHED_COUNT), MEMCACHED_ABSENT, "NOT_FOUND\r\n");
	check(text(MEMCACHED_COUNT), MEMCACHED_NO_NUMBER,
	      "CLIENT_ERROR cannot increment or decrement non-numeric value\r\n");
	check(text(MEMCACHED_TOUCH), MEMCACHED_DONE, "TOUCHED\r\n");
	check(text(MEMCACHED_TOUCH), MEMCACHED_ABSENT, "NOT_FOUND\r\n");
	check(text(MEMCACHED_FLUSH), MEMCACHED_DONE, "OK\r\n");
	for (int result = 0; result < MEMCACHED_RESULT_COUNT; result++)
		check(quiet, (enum memcached_result)result, "");
}

static struct memcached_form meta(enum memcached_verb verb, const char *returns, bool wants_value)
{
	struct memcached_form form = { .verb = (uint8_t)verb, .is_meta = true };

	form.meta.wants_value = wants_value;
	form.meta.return_count = (uint8_t)strlen(returns);
	memcpy(form.meta.returns, returns, strlen(returns));
	form.meta.opaque_size = 2;
	memcpy(form.meta.opaque, "op", 2);
	return form;
}

static void tells_meta_commands(void)
{
	struct memcached_form binary = meta(MEMCACHED_GET, "kO", false);
	struct memcached_form quiet = meta(MEMCACHED_GET, "k", false);

	binary.meta.has_binary_key = true;
	quiet.is_quiet = true;
	check(meta(MEMCACHED_GET, "", false), MEMCACHED_DONE, "HD\r\n");
	check(meta(MEMCACHED_GET, "tfsckO", true), MEMCACHED_DONE,
	      "VA 2 t30 f7 s2 c9 kkey Oop\r\nhi\r\n");
	check(meta(MEMCACHED_GET, "Okt", true), MEMCACHED_ABSENT, "EN Oop kkey\r\n");
	check(binary, MEMCACHED_DONE, "HD ka2V5 b Oop\r\n");
	check(quiet, MEMCACHED_DONE, "HD kkey\r\n");
	check(quiet, MEMCACHED_ABSENT, "");
	check(quiet, MEMCACHED_NOT_YET, "SERVER_ERROR not done, try again\r\n");
	check(meta(MEMCACHED_SET, "ck", false), MEMCACHED_DONE, "HD c9 kkey\r\n");
	check(meta(MEMCACHED_SET, "kc", false), MEMCACHED_CHANGED, "EX kkey c0\r\n");
	check(meta(MEMCACHED_SET, "c", false), MEMCACHED_ABSENT, "NF c0\r\n");
	check(meta(MEMCACHED_ADD, "", false), MEMCACHED_PRESENT, "NS\r\n");
	check(meta(MEMCACHED_REPLACE, "", false), MEMCACHED_ABSENT, "NS\r\n");
	check(meta(MEMCACHED_APPEND, "", false), MEMCACHED_ABSENT, "NS\r\n");
	check(meta(MEMCACHED_DELETE, "kO", false), MEMCACHED_DONE, "HD kkey Oop\r\n");
	check(meta(MEMCACHED_DELETE, "O", false), MEMCACHED_ABSENT, "NF Oop\r\n");
	check(meta(MEMCACHED_COUNT, "tc", true), MEMCACHED_DONE, "VA 2 t30 c9\r\n12\r\n");
	check(meta(MEMCACHED_COUNT, "tO", true), MEMCACHED_ABSENT, "NF Oop\r\n");
	check(meta(MEMCACHED_DEBUG, "", false), MEMCACHED_DONE, "ME key exp=30 cas=9 size=2\r\n");
	check(meta(MEMCACHED_DEBUG, "", false), MEMCACHED_ABSENT, "EN\r\n");
	quiet = meta(MEMCACHED_SET, "", false);
	quiet.is_quiet = true;
	check(quiet, MEMCACHED_DONE, "");
	check(quiet, MEMCACHED_CHANGED, "EX\r\n");
}

static void base64_comes_back(void)
{
	uint64_t seed = 7;
	uint8_t bytes[187], again[187 + 3], coded[256];

	for (size_t size = 1; size <= sizeof(bytes); size++) {
		for (size_t i = 0; i < size; i++)
			bytes[i] = (uint8_t)unit_random(&seed);
		CU_ASSERT_EQUAL(memcached_base64_write(coded, bytes, size) - coded,
				MEMCACHED_BASE64_SIZE(size));
		CU_ASSERT_EQUAL(memcached_base64_read(coded, MEMCACHED_BASE64_SIZE(size), again),
				size);
		CU_ASSERT_EQUAL(memcmp(bytes, again, size), 0);
	}
}

static void base64_is_strict(void)
{
	static const char *const wrong[] = { "",     "Y",        "YQ",   "YQ=",  "Y===",   "====",
					     "YQ=a", "YQ==YQ==", "Y!==", "Y Q=", "YWJ\xff" };
	uint8_t bytes[16];

	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		CU_ASSERT_EQUAL(
			memcached_base64_read((const uint8_t *)wrong[i], strlen(wrong[i]), bytes),
			0);
	CU_ASSERT_EQUAL(memcached_base64_read((const uint8_t *)"YQ==", 4, bytes), 1);
	CU_ASSERT_EQUAL(bytes[0], 'a');
	/* The unused bits before the padding need not be zero. */
	CU_ASSERT_EQUAL(memcached_base64_read((const uint8_t *)"YWJjYR==", 8, bytes), 4);
	CU_ASSERT_EQUAL(memcmp(bytes, "abca", 4), 0);
}

#define NOW_MS UINT64_C(1797596185500)

static void check_expiry(int64_t said, bool is_over, uint8_t flags, uint32_t ttl)
{
	struct memcached_expiry expiry = memcached_expiry_read(said, NOW_MS);

	CU_ASSERT_EQUAL(expiry.is_over, is_over);
	CU_ASSERT_EQUAL(expiry.flags, flags);
	CU_ASSERT_EQUAL(expiry.ttl, ttl);
}

static void times_are_memcached_s(void)
{
	const uint8_t seconds = WIRE_HAS_TTL | WIRE_TTL_SECONDS;

	check_expiry(0, false, WIRE_HAS_TTL, 0);
	check_expiry(1, false, WIRE_HAS_TTL, 1000);
	check_expiry(2592000, false, WIRE_HAS_TTL, 2592000000u);
	check_expiry(2592001, true, 0, 0); /* in January 1970 */
	check_expiry(-1, true, 0, 0);
	check_expiry(4294967295, true, 0, 0);
	check_expiry(2147483648, true, 0, 0);
	check_expiry(1797596185, true, 0, 0);
	check_expiry(1797596186, false, WIRE_HAS_TTL, 500);
	check_expiry(1797596185 + 86400 * 60, false, seconds, 86400 * 60 - 1);
	check_expiry(INT32_MAX, false, seconds, INT32_MAX - 1797596186);
	check_expiry(INT64_C(4294967296), false, WIRE_HAS_TTL, 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(tells_text_commands),   UNIT_TEST(tells_meta_commands),
		UNIT_TEST(base64_comes_back),     UNIT_TEST(base64_is_strict),
		UNIT_TEST(times_are_memcached_s), { NULL, NULL },
	};

	return unit_run("memcached_reply", tests);
}
