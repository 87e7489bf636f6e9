/* SPDX-License-Identifier: BSD-3-Clause */
/* What people write and what they do not get away with. */
#include "dataplane/wire/wire_text_value.h"

#include "tests/unit/unit.h"

static uint32_t port_of(const char *text)
{
	uint16_t port;

	return text_port(text, text + strlen(text), &port) ? port : 0;
}

static void ports_are_whole_numbers(void)
{
	static const char *const bad[] = { "", "0", "65536", "-1", "+1", " 1", "1 ", "0x10", "1a" };

	CU_ASSERT_EQUAL(port_of("1"), 1);
	CU_ASSERT_EQUAL(port_of("65535"), 65535);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		CU_ASSERT_EQUAL(port_of(bad[i]), 0);
}

static void addresses_end_where_they_are_told_to(void)
{
	const char *text = "10.1.2.3/24";
	uint32_t ipv4 = 0;

	CU_ASSERT_TRUE(text_ipv4(text, strchr(text, '/'), &ipv4));
	CU_ASSERT_EQUAL(ipv4, 0x0a010203);
	CU_ASSERT_FALSE(text_ipv4(text, text + strlen(text), &ipv4));
	CU_ASSERT_FALSE(text_ipv4(text, text, &ipv4));
	text = "10.1.2.3.4.5.6.7.8";
	CU_ASSERT_FALSE(text_ipv4(text, text + strlen(text), &ipv4));
}

/* The sum of 'last' - 'first' + 1 over the list; 0 when it is none. */
static uint64_t cpus_of(const char *text)
{
	uint64_t first, last, count = 0;

	do {
		if (!text_cpus(&text, &first, &last))
			return 0;
		count += last - first + 1;
	} while (*text);
	return count;
}

static void cpus_are_numbers_and_ranges(void)
{
	static const char *const bad[] = { "",    ",",  "1,",  "1, ", ",1",
					   "3-1", "1-", "1 2", "a",   "1,x" };

	CU_ASSERT_EQUAL(cpus_of("7"), 1);
	CU_ASSERT_EQUAL(cpus_of("1,2, 8-11 ,13"), 7);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		CU_ASSERT_EQUAL(cpus_of(bad[i]), 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(ports_are_whole_numbers),
		UNIT_TEST(addresses_end_where_they_are_told_to),
		UNIT_TEST(cpus_are_numbers_and_ranges),
		{ NULL, NULL },
	};

	return unit_run("wire_text_value", tests);
}
