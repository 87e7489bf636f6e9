/* SPDX-License-Identifier: BSD-3-Clause */
/* What is no item is refused with its line, its member and the cause. */
#include "controlplane/ctl/bulk/item_reader.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#define NOW_MS UINT64_C(1800000000000)
#define GOOD "{\"key\": \"k\", \"value\": \"v\"}"
#define WITH(members) "{\"key\": \"k\", " members "}"
#define VALUE_AND(members) WITH("\"value\": \"v\", " members)

static struct item_reader *open_bytes(const void *bytes, size_t size)
{
	int fd = memfd_create("lines", MFD_CLOEXEC);

	CU_ASSERT_FATAL(fd >= 0 && pwrite(fd, bytes, size, 0) == (ssize_t)size);
	return item_reader_create(fd, NOW_MS);
}

static void close_reader(struct item_reader *reader)
{
	close(reader->scan.input.fd);
	item_reader_destroy(reader);
}

static void expect_refusal(const char *bytes, size_t size, uint64_t line, const char *member,
			   const char *cause)
{
	struct item_reader *reader = open_bytes(bytes, size);
	enum item_reader_outcome outcome;
	struct item_line item;
	bool is_right;

	while ((outcome = item_reader_next(reader, &item)) == ITEM_READER_ITEM)
		;
	is_right = outcome == ITEM_READER_BAD && reader->scan.line == line &&
		   strcmp(reader->member ? reader->member : "", member) == 0 &&
		   strstr(reader->scan.problem, cause);
	if (!is_right)
		fprintf(stderr, "%.80s: %s\n", bytes, reader->scan.problem);
	CU_ASSERT(is_right);
	close_reader(reader);
}

static void a_refusal_names_line_member_and_cause(void)
{
	static const struct {
		const char *text;
		const char *member;
		const char *cause;
	} rows[] = {
		{ VALUE_AND("\"ttl\": 60"), "", "unknown member \"ttl\"" },
		{ VALUE_AND("\"tll_ms\": 60"), "", "unknown member \"tll_ms\"" },
		{ VALUE_AND("\"ttl_ms\": 1, \"id\": null"), "", "unknown member \"id\"" },
		{ VALUE_AND("\"version\": 7"), "", "unknown member \"version\"" },
		{ VALUE_AND("\"ttl_ms\u200b\": 1"), "", "member \"ttl_ms\\xe2\\x80\\x8b\"" },
		{ WITH("\"Value\": \"v\""), "", "unknown member \"Value\"" },
		{ VALUE_AND("\"ttl_ms\": -1"), "ttl_ms", "null for none, not -1" },
		{ VALUE_AND("\"ttl_ms\": Infinity"), "ttl_ms", "null for none, not Infinity" },
		{ VALUE_AND("\"ttl_ms\": NaN"), "ttl_ms", "null for none, not NaN" },
		{ VALUE_AND("\"ttl_ms\": false"), "ttl_ms", "not false" },
		{ VALUE_AND("\"ttl_ms\": 1.2.3"), "ttl_ms", "not 1.2.3" },
		{ VALUE_AND("\"ttl_ms\": 18446744073709551617"), "ttl_ms", "136 years" },
		{ VALUE_AND("\"ttl_ms\": 18446744073709551615.5"), "ttl_ms", "136 years" },
		{ VALUE_AND("\"ttl_ms\": \"never\""), "ttl_ms", "null for none, not \"never\"" },
		{ VALUE_AND("\"ttl_ms\": \"\""), "ttl_ms", "null for none, not \"\"" },
		{ VALUE_AND("\"ttl_ms\": \"60s\""), "ttl_ms", "only digits" },
		{ VALUE_AND("\"ttl_ms\": \"60,000\""), "ttl_ms", "only digits" },
		{ VALUE_AND("\"ttl_ms\": \"60.000\""), "ttl_ms", "only digits" },
		{ VALUE_AND("\"ttl_ms\": \"60\u00a0000\""), "ttl_ms", "not \"60\\xc2\\xa0000\"" },
		{ VALUE_AND("\"ttl_ms\": \"6\\u00000\""), "ttl_ms", "only digits" },
		{ VALUE_AND("\"ttl_ms\": 60,000"), "", "not '000}'" },
		{ VALUE_AND("\"ttl_ms\": 0"), "ttl_ms", "write null" },
		{ VALUE_AND("\"ttl_ms\": [1]"), "ttl_ms", "expected a number" },
		{ VALUE_AND("\"expires_at_ms\": 1800000000"), "expires_at_ms", "since 1970" },
		{ VALUE_AND("\"expires_at_ms\": 1800000000000000"), "expires_at_ms", "since 1970" },
		{ VALUE_AND("\"expires_at_ms\": 1.80001E+12"), "expires_at_ms", "an exponent" },
		{ VALUE_AND("\"flags\": 4294967296"), "flags", "whole number" },
		{ VALUE_AND("\"flags\": 0x10"), "flags", "not 0x10" },
		{ VALUE_AND("\"flags\": 1.5"), "flags", "whole number" },
		{ VALUE_AND("\"value\": \"w\""), "value", "twice" },
		{ VALUE_AND("\"value_base64\": \"dg==\""), "value_base64", "another member" },
		{ VALUE_AND("\"packed_hash\": \"\""), "packed_hash", "another member" },
		{ WITH("\"value\": \"\", \"value_base64\": \"dg==\""), "value_base64", "another" },
		{ WITH("\"packed_hash\": \"\""), "packed_hash", "1 to 1000 fields" },
		{ WITH("\"value\": 17"), "value", "quotation marks, not 17" },
		{ WITH("\"value\": null"), "value", "missing" },
		{ WITH("\"value\": 1.50"), "value", "quotation marks, not 1.50" },
		{ WITH("\"value\": {\"a\": 1}"), "value", "not an object" },
		{ WITH("\"value\": \"gr\xfc\""), "value", "byte 3 (0xfc) is not UTF-8" },
		{ WITH("\"value\": \"\\udcfc\""), "value", "half of a character" },
		{ WITH("\"value\": \"C:\\dir\""), "value", "after a backslash" },
		{ WITH("\"value\": \"a\tb\""), "value", "write it as \\u0009" },
		{ WITH("\"value\": \"a\nb\""), "value", "the line ends" },
		{ WITH("\"value_base64\": \"b'QQ=='\""), "value_base64", "byte 2" },
		{ WITH("\"value_base64\": \"QQ==QQ==\""), "value_base64", "behind a '='" },
		{ WITH("\"value_base64\": \"QUJDR\""), "value_base64", "its end is missing" },
		{ "{\"key\": \"\", \"value\": \"v\"}", "key", "empty" },
		{ "{\"key\": \"k\", \"value\": \"v\"\n" GOOD, "value", "expected ',' or '}'" },
		{ "{\"key\": \"k\", \"value\": \"v", "value", "cut off" },
		{ "[" GOOD "]", "", "not an array: pipe the input through jq -c '.[]'" },
		{ GOOD ",\n" GOOD, "", "not ','" },
		{ "{'key': 'k'}", "", "in double quotation marks, not ''key'" },
		{ "{\u201ckey\u201d: 1}", "",
		  "'\\xe2\\x80\\x9ckey\\xe2\\x80\\x9d: 1}': JSON has only" },
		{ "\xff\xfe{", "", "not UTF-8; convert it with iconv" },
		{ "\x1a", "", "not '\\x1a'" },
		{ "key;value", "", "expected JSON" },
		{ "\xef\xbb", "", "expected JSON" },
		{ "\x1f\x8b\x08", "", "zcat" },
	};
	char text[256];

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		int size = snprintf(text, sizeof(text), GOOD "\r\n\n%s", rows[i].text);

		expect_refusal(text, (size_t)size, 3, rows[i].member, rows[i].cause);
	}
	expect_refusal(GOOD "\n\0" GOOD, 2 * sizeof(GOOD), 2, "", "zero byte");
	expect_refusal((const char *)u"" GOOD, 2 * strlen(GOOD), 1, "", "iconv -f UTF-16");
}

static void expect_times(const char *text, uint64_t expires_at_ms, uint64_t ttl_ms)
{
	struct item_reader *reader = open_bytes(text, strlen(text));
	struct item_line item;

	CU_ASSERT_EQUAL_FATAL(item_reader_next(reader, &item), ITEM_READER_ITEM);
	CU_ASSERT(item.value_size == 1 && item.value[0] == 'v' && item.flags == 0);
	CU_ASSERT(item.expires_at_ms == expires_at_ms && item.ttl_ms == ttl_ms);
	CU_ASSERT_EQUAL(item_reader_next(reader, &item), ITEM_READER_END);
	close_reader(reader);
}

static void what_has_one_meaning_is_taken(void)
{
	expect_times("\ufeff\r\n" GOOD "\r\n \t\r\n\ufeff", 0, 0);
	expect_times(VALUE_AND("\"ttl_ms\": null, \"expires_at_ms\": null, \"flags\": null"), 0, 0);
	expect_times(VALUE_AND("\"value_base64\": null, \"packed_hash\": null"), 0, 0);
	expect_times(WITH("\"value\": null, \"value_base64\": \"dg==\""), 0, 0);
	expect_times(VALUE_AND("\"ttl_ms\": \"5000\", \"flags\": \"0\""), 0, 5000);
	expect_times(VALUE_AND("\"ttl_ms\": 5000.0, \"flags\": 0.00"), 0, 5000);
	expect_times(VALUE_AND("\"ttl_ms\": 0.25"), 0, 1);
	expect_times(VALUE_AND("\"expires_at_ms\": 1800000000000.5"), NOW_MS + 1, 0);
	expect_times(VALUE_AND("\"\\u0074tl_ms\": 7"), 0, 7);
}

static void what_is_too_long_is_not_read_to_its_end(void)
{
	static const char start[] = "{\"key\": \"k\", \"value\": \"";
	size_t size = (16u << 20) + 200000;
	char *text = malloc(size);

	CU_ASSERT_PTR_NOT_NULL_FATAL(text);
	memset(text, 'v', size);
	memcpy(text, start, sizeof(start) - 1);
	expect_refusal(text, size, 1, "value", "more than 16777216 bytes");
	memset(text + 9, 'k', 20);
	expect_refusal(text, size, 1, "key", "more than 250 bytes");
	free(text);
}

/* Each read() of this socket gives one byte. */
static void characters_may_be_split_between_reads(void)
{
	static const char text[] =
		"\ufeff{\"key\":\"k\",\"flags\":17,\"value\":\"\U0001f600\\u00e4\"}";
	struct item_reader *reader;
	struct item_line item;
	int ends[2];

	CU_ASSERT_FATAL(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends) == 0);
	for (size_t i = 0; i < sizeof(text) - 1; i++)
		CU_ASSERT_EQUAL(write(ends[1], text + i, 1), 1);
	close(ends[1]);
	reader = item_reader_create(ends[0], NOW_MS);
	CU_ASSERT_EQUAL_FATAL(item_reader_next(reader, &item), ITEM_READER_ITEM);
	CU_ASSERT_EQUAL(item.flags, 17);
	CU_ASSERT(item.value_size == 6 && memcmp(item.value, "\U0001f600\u00e4", 6) == 0);
	CU_ASSERT_EQUAL(item_reader_next(reader, &item), ITEM_READER_END);
	close_reader(reader);
}

static void each_item_can_be_reached_from_its_start_line(void)
{
	static const char text[] = "\n{\"key\": \"1\",\n\"value\": \"1\"\n} " GOOD "\n"
				   "{\"key\": \"3\", \"value\": \"3\"}\n";
	static const uint64_t start_lines[] = { 2, 2, 5 };
	struct item_reader *reader = open_bytes(text, strlen(text));
	struct item_line item;

	for (size_t i = 0; i < 3; i++) {
		CU_ASSERT_EQUAL(item_reader_next(reader, &item), ITEM_READER_ITEM);
		CU_ASSERT_EQUAL(reader->start_line, start_lines[i]);
	}
	close_reader(reader);
	reader = open_bytes(text, strlen(text));
	CU_ASSERT(item_reader_start_at(reader, 5));
	CU_ASSERT(item_reader_next(reader, &item) == ITEM_READER_ITEM && item.key[0] == '3');
	CU_ASSERT_EQUAL(item_reader_next(reader, &item), ITEM_READER_END);
	close_reader(reader);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_refusal_names_line_member_and_cause),
		UNIT_TEST(what_has_one_meaning_is_taken),
		UNIT_TEST(what_is_too_long_is_not_read_to_its_end),
		UNIT_TEST(characters_may_be_split_between_reads),
		UNIT_TEST(each_item_can_be_reached_from_its_start_line),
		{ NULL, NULL },
	};

	return unit_run("item_reader", tests);
}
