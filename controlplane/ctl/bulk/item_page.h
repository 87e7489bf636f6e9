/* SPDX-License-Identifier: BSD-3-Clause */
/* Decodes a packed page of GET /v1/keys: see util/key_pack.h. */
#ifndef CONTROLPLANE_CTL_ITEM_PAGE_H
#define CONTROLPLANE_CTL_ITEM_PAGE_H

#include <jansson.h>

#include "controlplane/util/key_pack.h"
#include "storage/snapshot/snapshot_format.h"

struct item_page {
	uint8_t *bytes;
	size_t size;
	/* The records end here, and the entries of the other keys begin. */
	size_t records_size;
	/* The next record or entry is at this offset. */
	size_t at;
};

/* Returns false if the page makes no sense, or memory is out. Close it in any case. */
bool item_page_open(struct item_page *page, const json_t *json);
void item_page_close(struct item_page *page);

/* Read all records first, and then all keys. What these return is borrowed from the page. */
bool item_page_next_record(struct item_page *page, struct snapshot_record *record);
bool item_page_next_key(struct item_page *page, struct key_entry *entry);

/* Returns whether all was read, so that neither function has stopped at a damaged place. */
static inline bool item_page_is_over(const struct item_page *page)
{
	return page->at == page->size;
}

#endif
