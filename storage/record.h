/* SPDX-License-Identifier: BSD-3-Clause */
/* One write as it travels from node to node: an item, the removal of its key, or the flush of the partition. */
#ifndef STORAGE_RECORD_H
#define STORAGE_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/memory/database.h"
#include "storage/memory/item.h"

/* Key and value are borrowed. */
struct record {
	uint64_t version;
	uint64_t expires_at_ms; /* by the item clock, 48 bits; 0 = never, and in a tombstone */
	uint32_t client_flags;  /* see struct item_attributes; 0 in a tombstone */
	const uint8_t *key;
	const uint8_t *value; /* not looked at when value_size is 0 */
	uint16_t value_size;  /* bytes; 0 in a tombstone */
	uint8_t key_size;     /* 1..KEY_SIZE_MAX bytes */
	uint8_t large;        /* ITEM_PART or ITEM_MANIFEST, as in the item's flags; 0 = neither */
	uint8_t marks;        /* of ITEM_MARKS, likewise; 0 = none, or the sender does not tell */
	bool has_xmeta;       /* the value is the body of an item with ITEM_HAS_XMETA */
	bool is_tombstone;
	bool is_flush; /* now, or at 'expires_at_ms' when that is not 0; the key means nothing */
};

/* The record of a live item; borrows the item. */
static inline struct record record_of_item(const struct item *item)
{
	return (struct record){
		.version = item->version,
		.expires_at_ms = item_expires_at_ms(item),
		.client_flags = item_client_flags(item),
		.key = item_key(item),
		.value = item_value(item),
		.value_size = (uint16_t)item_body_size(item),
		.key_size = item->key_size,
		.large = item_flags(item) & ITEM_LARGE,
		.marks = item_flags(item) & ITEM_MARKS,
		.has_xmeta = item_has_xmeta(item),
	};
}

/* Bytes of a body without its extended metadata; more than any value has if there is no room for the extended metadata. */
static inline uint32_t record_bare_size(uint32_t body_size, bool has_xmeta)
{
	return body_size - (has_xmeta ? ITEM_XMETA_SIZE : 0);
}

/* The record of the removal of 'item' by the write 'version'; borrows the item. */
static inline struct record record_of_removal(const struct item *item, uint64_t version)
{
	return (struct record){
		.version = version,
		.key = item_key(item),
		.key_size = item->key_size,
		.large = item_flags(item) & ITEM_PART,
		.is_tombstone = true,
	};
}

/* The record of the flush 'version': now, or at 'at_ms' when that is not 0. */
static inline struct record record_of_flush(uint64_t version, uint64_t at_ms)
{
	static const uint8_t no_key[1];

	return (struct record){
		.version = version,
		.expires_at_ms = at_ms,
		.key = no_key,
		.key_size = sizeof(no_key),
		.is_flush = true,
	};
}

/* The flush of one database has its number as the value: see partition_databases.h. */
static inline struct record record_of_database_flush(uint64_t version, uint32_t database)
{
	static const uint8_t numbers[DATABASE_COUNT] = { 0, 1, 2,  3,  4,  5,  6,  7,
							 8, 9, 10, 11, 12, 13, 14, 15 };
	struct record record = record_of_flush(version, 0);

	record.value = &numbers[database];
	record.value_size = 1;
	return record;
}

/* Of the record of a flush. */
static inline bool record_flushes_database(const struct record *record)
{
	return record->value_size == 1 && record->value[0] < DATABASE_COUNT;
}

#endif
