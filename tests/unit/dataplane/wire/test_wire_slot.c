/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares slots with the definition of the CRC, and checks hash tags and ranges. */
#include <string.h>

#include "dataplane/wire/wire_partition.h"
#include "storage/base/limits.h"
#include "tests/unit/unit.h"

static uint32_t divide_bit_by_bit(const void *bytes, size_t size)
{
	uint32_t crc = 0;

	for (size_t i = 0; i < size; i++) {
		crc ^= (uint32_t)((const uint8_t *)bytes)[i] << 8;
		for (uint32_t bit = 0; bit < 8; bit++)
			crc = crc << 1 ^ (crc & 0x8000 ? 0x11021 : 0);
	}
	return crc % WIRE_SLOT_COUNT;
}

static uint32_t slot_of(const char *key)
{
	return wire_slot_of((const uint8_t *)key, strlen(key));
}

static void keys_of_every_size_have_their_crc(void)
{
	uint8_t key[300] = { 0 };
	uint32_t random = 1;

	CU_ASSERT_EQUAL(slot_of("123456789"), 0x31c3);
	for (size_t round = 0; round < 20 * sizeof(key); round++) {
		const size_t size = round % sizeof(key);

		for (size_t i = 0; i < size; i++) {
			random = random * 1664525 + 1013904223;
			key[i] = random >> 24 == '}' ? 0 : (uint8_t)(random >> 24);
		}
		CU_ASSERT_EQUAL_FATAL(wire_slot_of(key, size), divide_bit_by_bit(key, size));
	}
}

static void only_the_first_tag_counts_wherever_it_is(void)
{
	static const char *const rows[][2] = {
		{ "a{b}{c}", "b" }, { "a{}{c}", "a{}{c}" }, { "{{b}}", "{b" }, { "}a{b", "}a{b" }
	};
	uint8_t key[40];

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		CU_ASSERT_EQUAL(slot_of(rows[i][0]),
				divide_bit_by_bit(rows[i][1], strlen(rows[i][1])));
	for (size_t size = 3; size <= sizeof(key); size++) {
		for (size_t at = 0; at + 3 <= size; at++) {
			memset(key, 'x', size);
			key[at] = '{';
			key[at + 2] = '}';
			CU_ASSERT_EQUAL(wire_slot_of(key, size), slot_of("x"));
		}
	}
}

static void a_partition_is_a_range_in_every_database(void)
{
	static uint8_t keys[PARTITION_COUNT_MAX][WIRE_PARTITION_KEY_SIZE];

	CU_ASSERT_EQUAL(wire_place_key("123456789", 9, 64, true), 0x31c3 / 256);
	CU_ASSERT_EQUAL(wire_place_key("\377\003123456789", 11, 64, true), 0x31c3 / 256);
	wire_partition_keys(keys, PARTITION_COUNT_MAX, true);
	for (uint32_t p = 0; p < PARTITION_COUNT_MAX; p++)
		CU_ASSERT_EQUAL(
			wire_slot_partition_of(keys[p], sizeof(keys[p]), PARTITION_COUNT_MAX), p);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(keys_of_every_size_have_their_crc),
		UNIT_TEST(only_the_first_tag_counts_wherever_it_is),
		UNIT_TEST(a_partition_is_a_range_in_every_database),
		{ NULL, NULL },
	};

	return unit_run("wire_slot", tests);
}
