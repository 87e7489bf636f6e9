/* SPDX-License-Identifier: BSD-3-Clause */
/* From slots to packed keys. */
#include "controlplane/admin/routes/key_page.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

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

/* Where the keys of a page go. */
struct sink {
	uint32_t count;
	uint32_t count_max;
	uint8_t *packed; /* KEY_PAGE_PACKED_SIZE_MAX bytes; NULL when the keys are only counted */
	size_t packed_size;
	/* The allocation begins here. If values are wanted, it has RECORDS_ROOM before 'packed'. */
	uint8_t *records;
	size_t records_size;
};

/* For another group. */
static bool has_room(const struct sink *sink)
{
	if (!sink->packed)
		return true;
	return sink->count + GROUP <= sink->count_max &&
	       sink->records_size < KEY_PAGE_RECORDS_SIZE &&
	       sink->packed_size + GROUP * KEY_PACK_ENTRY_SIZE_MAX <= KEY_PAGE_PACKED_SIZE_MAX;
}

static void add(struct sink *sink, const struct item *item)
{
	const struct key_entry entry = { .version = item->version,
					 .expires_at_ms = item_expires_at_ms(item),
					 .value_size = key_walk_value_size(item),
					 .key_size = item->key_size,
					 .key = item_key(item) };

	sink->packed_size =
		(size_t)(key_pack_write(sink->packed + sink->packed_size, &entry) - sink->packed);
}

/* Returns whether the item is a record of the page. Large values would keep the control thread too
 * long, and only a worker knows how to answer for memcached's stale and vacant items.
 */
static bool is_sent_whole(const struct item *item, const struct key_query *query)
{
	return query->has_values && !item_is_manifest(item) &&
	       !(item_xmeta(item).marks & (XMETA_STALE | XMETA_VACANT));
}

/* Walks until the page is full, or the walk is over. */
static void fill(struct key_walk *walk, struct key_query *query, struct sink *sink)
{
	const struct item *items[GROUP];

	while (!key_walk_is_over(walk) && has_room(sink)) {
		uint32_t count = key_walk_next(walk, items, GROUP);

		for (uint32_t i = 0; i < count; i++) {
			if (!is_wanted(items[i], query)) {
				query->is_undecided |= is_undecided(items[i], query);
				continue;
			}
			sink->count++;
			if (sink->records && is_sent_whole(items[i], query))
				sink->records_size += snapshot_scan_write_small(
					sink->records + sink->records_size, items[i]);
			else if (sink->packed)
				add(sink, items[i]);
		}
	}
}

/* Each partition counts as one group of slots at least, which limits the number of empty ones. */
static void walk_partitions(const struct key_source *source, struct key_query *query,
			    struct sink *sink)
{
	uint32_t slots_left = KEY_PAGE_SLOTS_MAX, epoch;
	const struct partition *partition;

	reader_online(source->reader);
	while (slots_left > 0 && has_room(sink) &&
	       (partition = source->find(source->context, query, &epoch))) {
		struct key_walk walk;

		query->is_outdated |=
			query->is_count && query->cursor.slot > 0 && query->cursor.epoch != epoch;
		key_walk_open(&walk, partition, epoch, &query->cursor, slots_left, source->now_ms);
		const uint32_t first_slot = walk.scan.next;

		fill(&walk, query, sink);
		key_walk_close(&walk, &query->cursor);
		slots_left -= MIN(slots_left, MAX(walk.scan.next - first_slot, GROUP));
	}
	reader_offline(source->reader);
}

/* All items of a partition are counted already. */
static json_t *count_whole(const struct key_source *source, struct key_query *query)
{
	const struct partition *partition;
	json_int_t count = 0;

	while ((partition = source->find(source->context, query, &(uint32_t){}))) {
		struct partition_stats stats;

		partition_stats(partition, &stats);
		count += (json_int_t)stats.client_items;
		query->cursor = (struct key_cursor){ .partition = query->cursor.partition + 1 };
	}
	return json_pack("{sI}", "count", count);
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

json_t *key_page_make(const struct key_source *source, struct key_query *query)
{
	struct sink sink = { .count_max =
				     query->is_packed ? KEY_PACK_COUNT_MAX : KEY_PAGE_KEYS_MAX };
	json_t *page;

	if (query->is_count && query->prefix_size == 0)
		return count_whole(source, query);
	if (!query->is_count)
		allocate_packed(&sink, query);
	if (!query->is_count && !sink.packed)
		return NULL;
	walk_partitions(source, query, &sink);
	page = query->is_count ? json_pack("{sI}", "count", (json_int_t)sink.count)
			       : pack_page(&sink, source->now_ms);
	free(sink.records);
	return page;
}
