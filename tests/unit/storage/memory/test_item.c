/* SPDX-License-Identifier: BSD-3-Clause */
/* The layout of an item: all parts come back, and only what is there takes memory. */
#include "storage/memory/item.h"

#include <string.h>

#include "storage/record.h"
#include "tests/unit/unit.h"

#define NOW_MS UINT64_C(1700000000000)

/* Writes an item between bytes that must stay as they are, and reads it back. */
static void check_item(uint32_t key_size, uint32_t value_size, struct item_attributes attributes)
{
	static _Alignas(8) uint8_t bytes[ITEM_SIZE_MAX + 8];
	uint32_t size = item_size_for(key_size, value_size, attributes);
	struct item *item = (struct item *)(void *)bytes;
	struct record record;

	memset(bytes, 0xa5, sizeof(bytes));
	item_lay_out(item, key_size, value_size, attributes);
	memset(item->bytes, 'k', key_size);
	memset(item_value_unpublished(item), 'v', value_size);
	CU_ASSERT_EQUAL(item_size(item), size);
	CU_ASSERT_EQUAL(item_value_size(item), value_size);
	CU_ASSERT_EQUAL(item_payload_size(item), key_size + value_size);
	CU_ASSERT_EQUAL(item_expires_at_ms(item), attributes.expires_at_ms);
	CU_ASSERT_EQUAL(item_client_flags(item), attributes.client_flags);
	CU_ASSERT_EQUAL(item->flags, 0xa5);
	CU_ASSERT_EQUAL(bytes[size], 0xa5);
	record = record_of_item(item);
	CU_ASSERT_EQUAL(record.expires_at_ms, attributes.expires_at_ms);
	CU_ASSERT_EQUAL(record.client_flags, attributes.client_flags);
	CU_ASSERT_EQUAL(record.value_size, value_size);
}

static void all_parts_come_back(void)
{
	static const uint64_t expiries[] = { 0, 1, NOW_MS, (UINT64_C(1) << 48) - 1 };
	static const uint32_t client_flags[] = { 0, 1, 0x12345678, UINT32_MAX };
	static const uint32_t value_sizes[] = { 0, 1, 32, 255, 256, VALUE_SIZE_MAX };

	for (uint32_t i = 0; i < 4 * 4 * 6; i++) {
		struct item_attributes attributes = { .expires_at_ms = expiries[i % 4],
						      .client_flags = client_flags[i / 4 % 4] };

		check_item(1, value_sizes[i / 16], attributes);
		check_item(16, value_sizes[i / 16], attributes);
		check_item(KEY_SIZE_MAX, value_sizes[i / 16], attributes);
	}
}

static void a_small_item_is_one_cache_line(void)
{
	struct item_attributes attributes = { 0 };

	CU_ASSERT_EQUAL(item_size_for(16, 32, attributes), 64);
	attributes.expires_at_ms = NOW_MS;
	CU_ASSERT_EQUAL(item_size_for(16, 32, attributes), 70);
	attributes.client_flags = 1;
	CU_ASSERT_EQUAL(item_size_for(16, 32, attributes), 74);
}

static void an_item_expires_when_it_says(void)
{
	_Alignas(8) uint8_t bytes[ITEM_HEADER_SIZE + ITEM_EXPIRY_SIZE] = { 0 };
	struct item *item = (struct item *)(void *)bytes;

	CU_ASSERT_FALSE(item_is_expired(item, UINT64_MAX));
	item_lay_out(item, 0, 0, (struct item_attributes){ .expires_at_ms = NOW_MS });
	CU_ASSERT_FALSE(item_is_expired(item, NOW_MS - 1));
	CU_ASSERT_TRUE(item_is_expired(item, NOW_MS));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(all_parts_come_back),
		UNIT_TEST(a_small_item_is_one_cache_line),
		UNIT_TEST(an_item_expires_when_it_says),
		{ NULL, NULL },
	};

	return unit_run("item", tests);
}
