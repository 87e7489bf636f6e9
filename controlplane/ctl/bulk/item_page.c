/* SPDX-License-Identifier: BSD-3-Clause */
/* Walks through a packed page. */
#include "controlplane/ctl/bulk/item_page.h"

#include <stdlib.h>

#include "controlplane/ctl/text/json_path.h"
#include "controlplane/util/json_bytes.h"

bool item_page_open(struct item_page *page, const json_t *json)
{
	*page = (struct item_page){ .records_size = json_integer_at(json, "records_size") };
	/* While nobody serves a partition, its page has no bytes, and only asks the caller to wait. */
	page->bytes = json_integer_at(json, "retry_after_ms") > 0
			      ? calloc(1, 1)
			      : json_bytes_get(json, "packed", &page->size);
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
