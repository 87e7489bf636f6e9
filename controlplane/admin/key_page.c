/* SPDX-License-Identifier: BSD-3-Clause */
/* From slots to JSON. */
#include "controlplane/admin/key_page.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/util/json_bytes.h"
#include "controlplane/util/key_pack.h"
#include "storage/large_value.h"

/* Items that are fetched from memory at once. */
#define GROUP 32u

bool key_cursor_read(struct key_cursor *cursor, const char *text)
{
	int size = 0;

	return sscanf(text, "%" SCNu32 ".%" SCNu32 ".%" SCNu32 ".%" SCNu32 "%n", &cursor->partition,
		      &cursor->slot, &cursor->end, &cursor->epoch, &size) == 4 &&
	       text[size] == '\0';
}

void key_cursor_write(const struct key_cursor *cursor, char text[KEY_CURSOR_TEXT_SIZE])
{
	snprintf(text, KEY_CURSOR_TEXT_SIZE, "%" PRIu32 ".%" PRIu32 ".%" PRIu32 ".%" PRIu32,
		 cursor->partition, cursor->slot, cursor->end, cursor->epoch);
}

static bool is_wanted(const struct partition *partition, const struct item *item,
		      const struct key_query *query, uint64_t now_ms)
{
	return !(item_flags(item) & ITEM_PART) && !item_is_expired(item, now_ms) &&
	       !partition_is_flushed(partition, item, now_ms) &&
	       item->key_size >= query->prefix_size &&
	       memcmp(item_key(item), query->prefix, query->prefix_size) == 0;
}

static uint32_t value_size(const struct item *item)
{
	return item_is_manifest(item) ? large_manifest_of(item).size : item_value_size(item);
}

static int add_key(json_t *keys, const struct item *item, uint64_t now_ms)
{
	uint64_t expires_at_ms = item_expires_at_ms(item);
	json_t *key = json_object();
	json_t *ttl = expires_at_ms == 0 ? json_null()
					 : json_integer((json_int_t)(expires_at_ms - now_ms));
	int result = json_bytes_set(key, "key", item_key(item), item->key_size);

	result |= json_object_set_new(key, "size", json_integer(value_size(item)));
	result |= json_object_set_new(key, "ttl_ms", ttl);
	return json_array_append_new(keys, key) | result;
}

/* Where the keys of a page go. Both are NULL when they are only counted. */
struct sink {
	json_t *keys;
	uint8_t *packed; /* KEY_PAGE_PACKED_SIZE_MAX bytes */
	size_t packed_size;
};

/* For another group, after 'count' keys. */
static bool has_room(const struct sink *sink, int64_t count)
{
	if (!sink->packed)
		return !sink->keys || count + GROUP <= KEY_PAGE_KEYS_MAX;
	return count + GROUP <= KEY_PACK_COUNT_MAX &&
	       sink->packed_size + GROUP * KEY_PACK_ENTRY_SIZE_MAX <= KEY_PAGE_PACKED_SIZE_MAX;
}

static int add(struct sink *sink, const struct item *item, uint64_t now_ms)
{
	const struct key_entry entry = { .version = item->version,
					 .expires_at_ms = item_expires_at_ms(item),
					 .value_size = value_size(item),
					 .key_size = item->key_size,
					 .key = item_key(item) };

	if (sink->keys)
		return add_key(sink->keys, item, now_ms);
	sink->packed_size =
		(size_t)(key_pack_write(sink->packed + sink->packed_size, &entry) - sink->packed);
	return 0;
}

/* A walk that began at this epoch goes on, over no more slots than there are now; another one begins anew. */
static void open_walk(const struct partition *partition, uint32_t epoch, struct key_cursor *cursor,
		      struct partition_scan *scan)
{
	partition_scan_open(partition, scan);
	if (cursor->end != 0 && cursor->epoch == epoch) {
		scan->end = cursor->end < scan->end ? cursor->end : scan->end;
		scan->next = cursor->slot < scan->end ? cursor->slot : scan->end;
	}
	cursor->end = scan->end;
	cursor->epoch = epoch;
}

static void close_walk(const struct partition_scan *scan, struct key_cursor *cursor)
{
	cursor->slot = scan->next;
	if (partition_scan_is_done(scan))
		*cursor = (struct key_cursor){ .partition = cursor->partition + 1 };
}

/* Walks until the page is full. Negative: out of memory. */
static int64_t walk(const struct partition *partition, struct partition_scan *scan,
		    const struct key_query *query, uint64_t now_ms, struct sink *sink)
{
	uint32_t end = scan->next + KEY_PAGE_SLOTS_MAX;
	const struct item *items[GROUP];
	int64_t found = 0;
	int result = 0;

	while (scan->next < end && !partition_scan_is_done(scan) && result == 0 &&
	       has_room(sink, found)) {
		uint32_t count =
			partition_scan_next(partition, scan, end - scan->next, items, GROUP);

		for (uint32_t i = 0; i < count; i++)
			__builtin_prefetch(items[i]);
		for (uint32_t i = 0; i < count; i++) {
			if (!is_wanted(partition, items[i], query, now_ms))
				continue;
			found++;
			if (!query->is_count)
				result |= add(sink, items[i], now_ms);
		}
	}
	return result == 0 ? found : -1;
}

/* All items of a partition are counted already. */
static json_t *count_whole(const struct partition *partition, struct key_cursor *cursor)
{
	struct partition_stats stats;

	partition_stats(partition, &stats);
	*cursor = (struct key_cursor){ .partition = cursor->partition + 1 };
	return json_pack("{sI}", "count", (json_int_t)stats.items);
}

json_t *key_page_make(const struct partition *partition, struct reader *reader, uint32_t epoch,
		      uint64_t now_ms, struct key_query *query)
{
	struct partition_scan scan;
	struct sink sink = { 0 };
	json_t *page = NULL;
	int64_t found;

	if (query->is_count && query->prefix_size == 0)
		return count_whole(partition, &query->cursor);
	if (!query->is_count && query->is_packed)
		sink.packed = malloc(KEY_PAGE_PACKED_SIZE_MAX);
	else if (!query->is_count)
		sink.keys = json_array();
	if (!query->is_count && !sink.keys && !sink.packed)
		return NULL;
	reader_online(reader);
	open_walk(partition, epoch, &query->cursor, &scan);
	found = walk(partition, &scan, query, now_ms, &sink);
	close_walk(&scan, &query->cursor);
	reader_offline(reader);
	if (query->is_count)
		page = json_pack("{sI}", "count", (json_int_t)found);
	else if (sink.packed)
		page = json_pack("{so sI}", "packed",
				 json_stringn_nocheck((const char *)sink.packed, sink.packed_size),
				 "now_ms", (json_int_t)now_ms);
	else if (found >= 0)
		page = json_pack("{sO}", "keys", sink.keys);
	json_decref(sink.keys);
	free(sink.packed);
	return page;
}
