/* SPDX-License-Identifier: BSD-3-Clause */
/* Encodes and decodes KEYS, which lists a page of the keys in the partition of the operation's key.
 * Only nodes may ask for it. The functions touch only their arguments, so any thread may call them.
 */
#ifndef DATAPLANE_WIRE_WIRE_KEYS_H
#define DATAPLANE_WIRE_WIRE_KEYS_H

#include "dataplane/wire/wire_codec.h"

/* Request:  0 slot u32 | 4 left_out 2 bits, count_max 14 bits | 6 head_max u16 | 8 prefix
 * OK:       0 next_slot u32 | 4 epoch u32 | 8 count u32 | 12 the keys, each behind its size as u8
 */
#define WIRE_KEYS_SIZE 8u
#define WIRE_KEYS_HEAD_SIZE 12u
/* The keys of a page take at most this many bytes, including their size bytes. */
#define WIRE_KEYS_PAGE_SIZE_MAX 8192u
/* A request for at most so many keys gets a short page. The asking node has reserved room for
 * no more than that.
 */
#define WIRE_KEYS_SHORT_COUNT_MAX 64u
#define WIRE_KEYS_SHORT_SIZE_MAX 2048u

#define WIRE_KEYS_COUNT_MASK 0x3fffu

/* A KEYS request can leave out the items of these types. */
enum wire_keys_type {
	WIRE_KEYS_STRINGS = 0x4000,
	WIRE_KEYS_HASHES = 0x8000,
};

struct wire_keys {
	/* The page begins at this slot of the partition. */
	uint32_t slot;
	/* The page lists at most this many keys. With 0 they are only counted. */
	uint16_t count_max;
	/* A key is left out if its first two bytes, read as a number, exceed this. */
	uint16_t head_max;
	uint32_t prefix_size;
	const uint8_t *prefix;
	/* Items of these types (enum wire_keys_type) are left out. */
	uint16_t left_out;
};

struct wire_keys_page {
	/* The next page begins at this slot. It is 0 on the last page. */
	uint32_t next_slot;
	/* This is the partition's epoch. In another epoch its keys may be in other slots. */
	uint32_t epoch;
	uint32_t count;
	uint32_t size;
	const uint8_t *keys;
};

/* Encodes the arguments of a KEYS request into 'value'. Returns the bytes written. */
static inline uint32_t wire_keys_write(uint8_t *value, const struct wire_keys *keys)
{
	wire_put_u32(value, keys->slot);
	wire_put_u16(value + 4, keys->count_max | keys->left_out);
	wire_put_u16(value + 6, keys->head_max);
	memcpy(value + WIRE_KEYS_SIZE, keys->prefix, keys->prefix_size);
	return WIRE_KEYS_SIZE + keys->prefix_size;
}

/* Decodes the arguments of a KEYS request from its value, of at least WIRE_KEYS_SIZE bytes. */
static inline struct wire_keys wire_keys_read(const uint8_t *value, uint32_t size)
{
	return (struct wire_keys){
		wire_get_u32(value),
		wire_get_u16(value + 4) & WIRE_KEYS_COUNT_MASK,
		wire_get_u16(value + 6),
		size - WIRE_KEYS_SIZE,
		value + WIRE_KEYS_SIZE,
		wire_get_u16(value + 4) & (WIRE_KEYS_STRINGS | WIRE_KEYS_HASHES)
	};
}

/* Returns how many bytes the keys in the reply to this request may take. */
static inline uint32_t wire_keys_page_size_max(struct wire_keys keys)
{
	if (keys.count_max > WIRE_KEYS_SHORT_COUNT_MAX)
		return WIRE_KEYS_PAGE_SIZE_MAX;
	return keys.count_max > 0 ? WIRE_KEYS_SHORT_SIZE_MAX : 0;
}

static inline void wire_keys_page_write(uint8_t *value, const struct wire_keys_page *page)
{
	wire_put_u32(value, page->next_slot);
	wire_put_u32(value + 4, page->epoch);
	wire_put_u32(value + 8, page->count);
	memcpy(value + WIRE_KEYS_HEAD_SIZE, page->keys, page->size);
}

/* Decodes the reply to KEYS into 'page', which points into it. Returns false if it is malformed. */
static inline bool wire_keys_page_read(const struct wire_reply_op *reply,
				       struct wire_keys_page *page)
{
	const uint8_t *value = reply->value;
	uint32_t at = 0;

	if (reply->value_size < WIRE_KEYS_HEAD_SIZE ||
	    reply->value_size > WIRE_KEYS_HEAD_SIZE + WIRE_KEYS_PAGE_SIZE_MAX)
		return false;
	*page = (struct wire_keys_page){ wire_get_u32(value), wire_get_u32(value + 4),
					 wire_get_u32(value + 8),
					 reply->value_size - WIRE_KEYS_HEAD_SIZE,
					 value + WIRE_KEYS_HEAD_SIZE };
	while (at < page->size && page->keys[at] > 0 && page->keys[at] <= WIRE_KEY_SIZE_MAX)
		at += 1u + page->keys[at];
	return at == page->size;
}

#endif
