/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares the text of a page with what jansson prints for the same keys. */
#include "controlplane/admin/routes/key_json.h"

#include <stdlib.h>
#include <string.h>

#include "controlplane/util/json_bytes.h"
#include "controlplane/util/key_pack.h"
#include "tests/unit/unit.h"

static constexpr uint64_t NOW_MS = 1000;

static char *print(const uint8_t *packed, size_t packed_size)
{
	json_t *page = json_pack("{sI ss}", "now_ms", (json_int_t)NOW_MS, "next", "1.0.0.0");
	size_t size;
	char *text;

	json_bytes_set_base64(page, "packed", packed, packed_size);
	text = key_json_print(page, &size);
	if (text)
		text[size] = '\0';
	json_decref(page);
	return text;
}

/* Key i has the bytes 'k' and i, and every second one expires. */
static void expect_the_text_of_jansson(uint32_t count)
{
	json_t *keys = json_array(), *page = json_pack("{so ss}", "keys", keys, "next", "1.0.0.0");
	uint8_t packed[256 * (KEY_PACK_HEAD_SIZE + 2)], *end = packed;
	char *expected, *text;

	for (uint32_t i = 0; i < count; i++) {
		const uint8_t bytes[] = { 'k', (uint8_t)i };
		json_t *key = json_object();

		end = key_pack_write(end, &(struct key_entry){ 1, i % 2 ? NOW_MS + i : 0, i,
							       sizeof(bytes), bytes });
		json_bytes_set(key, "key", bytes, sizeof(bytes));
		json_object_set_new(key, "size", json_integer(i));
		json_object_set_new(key, "ttl_ms", i % 2 ? json_integer(i) : json_null());
		json_array_append_new(keys, key);
	}
	expected = json_dumps(page, JSON_INDENT(2));
	text = print(packed, (size_t)(end - packed));
	CU_ASSERT_PTR_NOT_NULL_FATAL(text);
	CU_ASSERT_EQUAL_FATAL(strncmp(text, expected, strlen(expected)), 0);
	CU_ASSERT_STRING_EQUAL(text + strlen(expected), "\n");
	free(text);
	free(expected);
	json_decref(page);
}

static void a_page_looks_like_every_other_reply(void)
{
	expect_the_text_of_jansson(0);
	expect_the_text_of_jansson(1);
	expect_the_text_of_jansson(256);
}

/* These entries make the longest text for their size. */
static void keys_of_escapes_with_the_largest_numbers_fit(void)
{
	uint8_t key[UINT8_MAX], packed[40 * KEY_PACK_ENTRY_SIZE_MAX];

	memset(key, 0x1f, sizeof(key));
	for (uint32_t size = 0; size <= UINT8_MAX; size++) {
		uint8_t *end = packed;

		for (uint32_t i = 0; i < 40; i++)
			end = key_pack_write(end, &(struct key_entry){ 1, NOW_MS - 1, UINT32_MAX,
								       (uint8_t)size, key });
		char *text = print(packed, (size_t)(end - packed));

		CU_ASSERT_FATAL(text && strstr(text, "18446744073709551615\n    }\n  ],"));
		free(text);
	}
}

static void a_page_that_is_cut_off_has_no_text(void)
{
	CU_ASSERT_PTR_NULL(print((const uint8_t[KEY_PACK_HEAD_SIZE]){}, KEY_PACK_HEAD_SIZE - 1));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_page_looks_like_every_other_reply),
		UNIT_TEST(keys_of_escapes_with_the_largest_numbers_fit),
		UNIT_TEST(a_page_that_is_cut_off_has_no_text),
		{},
	};

	return unit_run("key_json", tests);
}
