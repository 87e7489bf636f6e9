/* SPDX-License-Identifier: BSD-3-Clause */
/* From slots to JSON. */
#include "controlplane/admin/routes/key_page.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/util/json_bytes.h"
#include "controlplane/util/key_pack.h"
#include "dataplane/resp/resp_key.h"
#include "storage/snapshot/snapshot_scan.h"

/* Items that are fetched from memory at once. */
#define GROUP 32u
#define RECORDS_ROOM (KEY_PAGE_RECORDS_SIZE + GROUP * SNAPSHOT_SMALL_SIZE_MAX)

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

/* Returns whether the item's key is shortened, and the prefix goes on behind its kept bytes. */
static bool is_undecided(const struct item *item, const struct key_query *query)
{
	return query->prefix_size > RESP_KEY_KEPT_SIZE &&
	       resp_key_is_shortened((struct resp_word){ item_key(item), item->key_size }) &&
	       memcmp(item_key(item), query->prefix, RESP_KEY_KEPT_SIZE) == 0;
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
	/* The allocation begins here. If values are wanted, it has RECORDS_ROOM before 'packed'. */
	uint8_t *records;
	size_t records_size;
};

/* For another group, after 'count' keys. */
static bool has_room(const struct sink *sink, int64_t count)
{
	if (!sink->packed)
		return !sink->keys || count + GROUP <= KEY_PAGE_KEYS_MAX;
	return count + GROUP <= KEY_PACK_COUNT_MAX && sink->records_size < KEY_PAGE_RECORDS_SIZE &&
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
	assert(sink->packed);
	sink->packed_size =
		(size_t)(key_pack_write(sink->packed + sink->packed_size, &entry) - sink->packed);
	return 0;
}

/* Returns whether the item is a record of the page. Large values would keep the control thread too
 * long, and only a worker knows how to answer for memcached's stale and vacant items.
 */
static bool is_sent_whole(const struct item *item, const struct key_query *query)
{
	return query->has_values && !item_is_manifest(item) &&
	       !(item_xmeta(item).marks & (XMETA_STALE | XMETA_VACANT));
}

/* Walks until the page is full. Negative: out of memory. */
static int64_t fill(struct key_walk *walk, struct key_query *query, struct sink *sink)
{
	const struct item *items[GROUP];
	int64_t found = 0;
	int result = 0;

	while (!key_walk_is_over(walk) && result == 0 && has_room(sink, found)) {
		uint32_t count = key_walk_next(walk, items, GROUP);

		for (uint32_t i = 0; i < count; i++) {
			if (!is_wanted(items[i], query)) {
				query->is_undecided |= is_undecided(items[i], query);
				continue;
			}
			found++;
			if (sink->records && is_sent_whole(items[i], query))
				sink->records_size += snapshot_scan_write_small(
					sink->records + sink->records_size, items[i]);
			else if (!query->is_count)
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

static void allocate_packed(struct sink *sink, const struct key_query *query)
{
	const size_t room = query->has_values ? RECORDS_ROOM : 0;

	sink->records = malloc(room + KEY_PAGE_PACKED_SIZE_MAX);
	sink->packed = sink->records ? sink->records + room : NULL;
}

static json_t *pack_page(const struct sink *sink, uint64_t now_ms)
{
	memmove(sink->records + sink->records_size, sink->packed, sink->packed_size);
	return json_pack("{so sI sI}", "packed",
			 json_stringn_nocheck((const char *)sink->records,
					      sink->records_size + sink->packed_size),
			 "records_size", (json_int_t)sink->records_size, "now_ms",
			 (json_int_t)now_ms);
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
		allocate_packed(&sink, query);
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
		page = pack_page(&sink, now_ms);
	else if (found >= 0)
		page = json_pack("{sO}", "keys", sink.keys);
	json_decref(sink.keys);
	free(sink.records);
	return page;
}
