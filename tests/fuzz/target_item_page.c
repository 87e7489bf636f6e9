/* SPDX-License-Identifier: BSD-3-Clause */
/* The pages of records and keys that godwitctl backup reads. */
#include "controlplane/ctl/bulk/item_page.h"
#include "tests/fuzz/fuzz.h"

static void walk(json_t *json)
{
	struct snapshot_record record;
	struct key_entry entry;
	struct item_page page;

	if (item_page_open(&page, json)) {
		while (item_page_next_record(&page, &record))
			FUZZ_CHECK(record.key_size > 0 && record.value + record.value_size <=
								  page.bytes + page.records_size);
		while (item_page_next_key(&page, &entry))
			FUZZ_CHECK(entry.key > page.bytes + page.records_size &&
				   entry.key + entry.key_size <= page.bytes + page.size);
		FUZZ_CHECK(page.at <= page.size);
	}
	item_page_close(&page);
	json_decref(json);
}

/* An input is a page in JSON, and also the size of the records followed by a packed page. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_reader reader = fuzz_reader(data, size);
	const int records_size = (int16_t)fuzz_u16(&reader);

	walk(json_loadb((const char *)data, size, 0, NULL));
	walk(json_pack("{si so}", "records_size", records_size, "packed",
		       json_stringn_nocheck((const char *)reader.at, fuzz_left(&reader))));
	return 0;
}
