/* SPDX-License-Identifier: BSD-3-Clause */
/* Lists the keys of this node's partitions, for metadump, mgdump and cachedump. Other ports store
 * keys of any bytes, so a key that would break a line is encoded or left out.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/memcached/memcached_listing.h"

#include <assert.h>
#include <string.h>

#include "dataplane/front/front_dialect.h"
#include "dataplane/memcached/memcached_base64.h"
#include "dataplane/memcached/memcached_command.h"
#include "dataplane/memcached/memcached_number.h"

/* A listing fetches GROUP items at once. Percent-encoding may triple a key's size in its line. */
#define GROUP 16u
#define LINE_SIZE_MAX (3u * UINT8_MAX + 128u)
#define GROUP_SIZE_MAX (GROUP * LINE_SIZE_MAX + sizeof("END\r\n"))
static_assert(GROUP_SIZE_MAX <= MEMCACHED_LISTING_ROOM_MIN, "each piece makes progress");

/* Writes the key with percent-encoding, as in a URL. */
static uint8_t *write_encoded(uint8_t *at, const uint8_t *key, uint32_t size)
{
	for (uint32_t i = 0; i < size; i++) {
		uint8_t byte = key[i], letter = byte | 0x20;

		if ((letter >= 'a' && letter <= 'z') || (byte >= '0' && byte <= '9') ||
		    (byte != 0 && strchr("-._~", byte))) {
			*at++ = byte;
			continue;
		}
		*at++ = '%';
		*at++ = (uint8_t)"0123456789ABCDEF"[byte >> 4];
		*at++ = (uint8_t)"0123456789ABCDEF"[byte & 15];
	}
	return at;
}

static bool is_word(const struct item *item)
{
	const uint8_t *key = item_key(item);

	for (uint32_t i = 0; i < item->key_size; i++) {
		if (key[i] <= ' ' || key[i] == 0x7f)
			return false;
	}
	return true;
}

/* Returns the item's expiry as Unix time, or 0 if it has none. */
static uint64_t expiry_s(const struct front_host *host, const struct item *item)
{
	if (!item_has_expiry(item))
		return 0;
	return (item_expires_at_ms(item) - front_item_ms(host) + front_calendar_ms(host) + 999) /
	       1000;
}

/* Writes an item's line of metadump, and returns its end. 'la' is always 0, because items do not
 * record when they were last read.
 */
static uint8_t *write_metadump(uint8_t *at, const struct item *item, uint64_t expiry)
{
	at = write_encoded(memcached_write_text(at, "key="), item_key(item), item->key_size);
	at = memcached_write_text(at, " exp=");
	at = expiry == 0 ? memcached_write_text(at, "-1") : memcached_write_u64(at, expiry);
	at = memcached_write_u64(memcached_write_text(at, " la=0 cas="), item_xmeta(item).cas);
	at = memcached_write_text(at, " fetch=no cls=1 size=");
	at = memcached_write_u64(at, (uint64_t)item->key_size + key_walk_value_size(item));
	return memcached_write_text(at, "\n");
}

static uint8_t *write_mgdump(uint8_t *at, const struct item *item, uint64_t expiry)
{
	(void)expiry;
	at = memcached_write_text(at, "mg ");
	if (is_word(item))
		return memcached_write_text(mempcpy(at, item_key(item), item->key_size), "\r\n");
	return memcached_write_text(memcached_base64_write(at, item_key(item), item->key_size),
				    " b\r\n");
}

/* Writes an item's line of cachedump, and returns its end. A key with spaces or control characters
 * is left out, because this format cannot encode it.
 */
static uint8_t *write_cachedump(uint8_t *at, const struct item *item, uint64_t expiry)
{
	if (!is_word(item))
		return at;
	at = mempcpy(memcached_write_text(at, "ITEM "), item_key(item), item->key_size);
	at = memcached_write_u64(memcached_write_text(at, " ["), key_walk_value_size(item));
	at = memcached_write_u64(memcached_write_text(at, " b; "), expiry);
	return memcached_write_text(at, " s]\r\n");
}

static const struct {
	uint8_t *(*write)(uint8_t *at, const struct item *item, uint64_t expiry);
	const char *end;
} forms[] = {
	[MEMCACHED_LIST_METADUMP] = { write_metadump, "END\r\n" },
	[MEMCACHED_LIST_MGDUMP] = { write_mgdump, "EN\r\n" },
	[MEMCACHED_LIST_CACHEDUMP] = { write_cachedump, "END\r\n" },
};

static uint8_t *write_items(struct memcached_listing *listing, const struct front_host *host,
			    uint8_t *at, const uint8_t *end)
{
	uint32_t partition = listing->cursor.partition;
	const struct item *items[GROUP];
	struct key_walk walk;

	key_walk_open(&walk, front_partition(host, partition), front_route(host)->epochs[partition],
		      &listing->cursor, MEMCACHED_LISTING_SLOTS_MAX, front_item_ms(host));
	while (!key_walk_is_over(&walk) && (size_t)(end - at) >= GROUP_SIZE_MAX) {
		uint32_t count = key_walk_next(&walk, items, GROUP);

		for (uint32_t i = 0; i < count && listing->left > 0; i++) {
			const uint8_t *before = at;

			at = forms[listing->form].write(at, items[i], expiry_s(host, items[i]));
			listing->left -= at != before;
		}
	}
	key_walk_close(&walk, &listing->cursor);
	return at;
}

uint8_t *memcached_listing_write(struct memcached_listing *listing, const struct front_host *host,
				 uint8_t *at, const uint8_t *end)
{
	struct key_cursor *cursor = &listing->cursor;
	uint32_t partition_count = host->partition_count;

	while (cursor->partition < partition_count &&
	       !route_is_own(front_route(host), cursor->partition))
		*cursor = (struct key_cursor){ .partition = cursor->partition + 1 };
	listing->is_open = cursor->partition < partition_count && listing->left > 0;
	return listing->is_open ? write_items(listing, host, at, end)
				: memcached_write_text(at, forms[listing->form].end);
}
