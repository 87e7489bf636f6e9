/* SPDX-License-Identifier: BSD-3-Clause */
/* A list of keys, page by page: each page is a short walk over the slots of one partition, or of several small ones. */
#ifndef CONTROLPLANE_ADMIN_KEY_PAGE_H
#define CONTROLPLANE_ADMIN_KEY_PAGE_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dataplane/worker/worker_key_walk.h"
#include "storage/base/reader.h"

/* Slots that a page passes at most, some 500 microseconds of the control thread, and keys that it has at most. */
#define KEY_PAGE_SLOTS_MAX 8192u
#define KEY_PAGE_KEYS_MAX 1000u
#define KEY_PAGE_PACKED_SIZE_MAX (160u << 10)
/* A page ends with the group of items that brings its records to this size. */
#define KEY_PAGE_RECORDS_SIZE (256u << 10)

/* Four numbers with points between them. */
#define KEY_CURSOR_TEXT_SIZE 48u
bool key_cursor_read(struct key_cursor *cursor, const char *text);
void key_cursor_write(const struct key_cursor *cursor, char text[KEY_CURSOR_TEXT_SIZE]);

struct key_query {
	struct key_cursor cursor;
	bool is_continued;  /* The request has named the cursor. */
	const char *prefix; /* of the keys that are wanted; any bytes */
	size_t prefix_size;
	bool is_count;  /* tell how many there are, not which */
	bool is_packed; /* The asker takes them as key_pack.h has it, and so more of them. */
	/* A packed page has whole records for the items that are not stored in parts. */
	bool has_values;
	/* key_page_make() sets this if a long Redis key may begin with the prefix, but is stored without
	 * the bytes that would tell. The page then lacks that key.
	 */
	bool is_undecided;
	/* key_page_make() sets this if a count goes on within a partition that has moved. Earlier
	 * pages have then counted some of this page's keys.
	 */
	bool is_outdated;
};

struct key_source {
	/* Returns the cursor's partition and its epoch if this node may list it, or else NULL. */
	const struct partition *(*find)(const void *context, const struct key_query *query,
					uint32_t *epoch);
	const void *context;
	struct reader *reader;
	/* This is the item clock's time. */
	uint64_t now_ms;
};

/* A page that begins in the partition that the cursor names, and goes on into the following ones while it has room
 * and the source finds them: {"count": N} or
 * {"packed": BYTES, "records_size": N, "now_ms": N}, whose string is no text and cannot be dumped. Moves the cursor, to the next partition at the end of this one. A key that is there all the
 * time is in exactly one page, unless its partition moves to another node meanwhile: then it may be in two.
 * NULL: out of memory.
 *
 * Thread safety: any registered reader, which is offline before and after.
 */
json_t *key_page_make(const struct key_source *source, struct key_query *query);

#endif
