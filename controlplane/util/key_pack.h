/* SPDX-License-Identifier: BSD-3-Clause */
/* A list of keys as bytes. An object of JSON for each key costs more than reading its value. */
#ifndef CONTROLPLANE_UTIL_KEY_PACK_H
#define CONTROLPLANE_UTIL_KEY_PACK_H

#include "dataplane/wire/wire_codec.h"

/* The node that owns a page sends it as application/octet-stream: JSON with 'next' and 'now_ms', and the entries right behind it. A page
 * that is relayed is JSON with 'packed_base64'.
 *
 * If the owner itself is asked for values, 'records_size' bytes of a snapshot's records stand
 * before the entries, with times by the same clock. Only the other items then have an entry.
 *
 * One entry follows the other. Numbers are big-endian.
 *
 *      0         8               16           20         21
 *      | version | expires_at_ms | value_size | key_size | key |
 */
#define KEY_PACK_HEAD_SIZE 21u
#define KEY_PACK_ENTRY_SIZE_MAX (KEY_PACK_HEAD_SIZE + UINT8_MAX)
/* Of a page. */
#define KEY_PACK_COUNT_MAX 4096u

struct key_entry {
	uint64_t version;
	uint64_t expires_at_ms; /* by the clock of the page's "now_ms"; 0 = never */
	uint32_t value_size;
	uint8_t key_size;
	const uint8_t *key;
};

/* Returns where the next entry begins. */
static inline uint8_t *key_pack_write(uint8_t *at, const struct key_entry *entry)
{
	wire_put_u64(at, entry->version);
	wire_put_u64(at + 8, entry->expires_at_ms);
	wire_put_u32(at + 16, entry->value_size);
	at[20] = entry->key_size;
	memcpy(at + KEY_PACK_HEAD_SIZE, entry->key, entry->key_size);
	return at + KEY_PACK_HEAD_SIZE + entry->key_size;
}

/* Returns where the next entry begins, or NULL if there is no whole one before 'end'. The key is borrowed. */
static inline const uint8_t *key_pack_read(const uint8_t *at, const uint8_t *end,
					   struct key_entry *entry)
{
	size_t size = (size_t)(end - at);

	if (size < KEY_PACK_HEAD_SIZE || size < KEY_PACK_HEAD_SIZE + at[20])
		return NULL;
	*entry = (struct key_entry){ .version = wire_get_u64(at),
				     .expires_at_ms = wire_get_u64(at + 8),
				     .value_size = wire_get_u32(at + 16),
				     .key_size = at[20],
				     .key = at + KEY_PACK_HEAD_SIZE };
	return entry->key + entry->key_size;
}

#endif
