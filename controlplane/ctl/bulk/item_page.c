/* SPDX-License-Identifier: BSD-3-Clause */
/* Brings every form of a page into the packed one, and walks through that. */
#include "controlplane/ctl/bulk/item_page.h"

#include <stdlib.h>

#include "controlplane/ctl/command.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/util/json_bytes.h"
#include "dataplane/client/godwit.h"

/* The page of an older release. */
static uint8_t *pack_keys(const json_t *keys, size_t *size)
{
	uint8_t *packed = malloc(json_array_size(keys) * KEY_PACK_ENTRY_SIZE_MAX + 1), *at = packed;
	uint64_t now_ms = command_unix_ms();

	for (size_t i = 0; at && i < json_array_size(keys); i++) {
		const json_t *key = json_array_get(keys, i);
		uint64_t ttl_ms = json_integer_at(key, "ttl_ms");
		size_t key_size = 0;
		uint8_t *bytes = json_bytes_get(key, "key", &key_size);
		const struct key_entry entry = { .expires_at_ms = ttl_ms ? now_ms + ttl_ms : 0,
						 .value_size =
							 (uint32_t)json_integer_at(key, "size"),
						 .key_size = (uint8_t)key_size,
						 .key = bytes };

		at = bytes && key_size <= GODWIT_KEY_SIZE_MAX ? key_pack_write(at, &entry) : NULL;
		free(bytes);
	}
	if (!at) {
		free(packed);
		return NULL;
	}
	*size = (size_t)(at - packed);
	return packed;
}

bool item_page_open(struct item_page *page, const json_t *json)
{
	const json_t *keys = json_object_get(json, "keys");

	*page = (struct item_page){ .records_size = json_integer_at(json, "records_size") };
	page->bytes =
		keys ? pack_keys(keys, &page->size) : json_bytes_get(json, "packed", &page->size);
	return page->bytes && page->records_size <= page->size;
}

void item_page_close(struct item_page *page)
{
	free(page->bytes);
}

bool item_page_next_record(struct item_page *page, struct snapshot_record *record)
{
	return page->at < page->records_size &&
	       snapshot_record_next(page->bytes, page->records_size, &page->at, record);
}

bool item_page_next_key(struct item_page *page, struct key_entry *entry)
{
	const uint8_t *next =
		key_pack_read(page->bytes + page->at, page->bytes + page->size, entry);

	if (!next || page->at < page->records_size)
		return false;
	page->at = (size_t)(next - page->bytes);
	return true;
}
