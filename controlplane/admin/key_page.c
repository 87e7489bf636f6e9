/* SPDX-License-Identifier: BSD-3-Clause */
/* From slots to JSON. */
#include "controlplane/admin/key_page.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/util/json_bytes.h"
#include "controlplane/util/key_pack.h"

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

static bool is_wanted(const struct item *item, const struct key_query *query)
{
	return item->key_size >= query->prefix_size &&
	       memcmp(item_key(item), query->prefix, query->prefix_size) == 0;
}

static int add_key(json_t *keys, const struct item *item, uint64_t now_ms)
{
	uint64_t expires_at_ms = item_expires_at_ms(item);
	json_t *key = json_object();
	json_t *ttl = expires_at_ms == 0 ? json_null()
					 : json_integer((json_int_t)(expires_at_ms - now_ms));
	int result = json_bytes_set(key, "key", item_key(item), item->key_size);

	result |= json_object_set_new(key, "size", json_integer(key_walk_value_size(item)));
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
					 .value_size = key_walk_value_size(item),
					 .key_size = item->key_size,
					 .key = item_key(item) };

	if (sink->keys)
		return add_key(sink->keys, item, now_ms);
	sink->packed_size =
		(size_t)(key_pack_write(sink->packed + sink->packed_size, &entry) - sink->packed);
	return 0;
}

/* Walks until the page is full. Negative: out of memory. */
static int64_t fill(struct key_walk *walk, const struct key_query *query, struct sink *sink)
{
	const struct item *items[GROUP];
	int64_t found = 0;
	int result = 0;

	while (!key_walk_is_over(walk) && result == 0 && has_room(sink, found)) {
		uint32_t count = key_walk_next(walk, items, GROUP);

		for (uint32_t i = 0; i < count; i++) {
			if (!is_wanted(items[i], query))
				continue;
			found++;
			if (!query->is_count)
				result |= add(sink, items[i], walk->now_ms);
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
	return json_pack("{sI}", "count", (json_int_t)stats.client_items);
}

json_t *key_page_make(const struct partition *partition, struct reader *reader, uint32_t epoch,
		      uint64_t now_ms, struct key_query *query)
{
	struct key_walk walk;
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
	key_walk_open(&walk, partition, epoch, &query->cursor, KEY_PAGE_SLOTS_MAX, now_ms);
	found = fill(&walk, query, &sink);
	key_walk_close(&walk, &query->cursor);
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
