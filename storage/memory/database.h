/* SPDX-License-Identifier: BSD-3-Clause */
/* Which of Redis' databases a stored key belongs to. Pure. */
#ifndef STORAGE_DATABASE_H
#define STORAGE_DATABASE_H

#include <ctype.h>

#include "storage/memory/item.h"

#define DATABASE_COUNT 16u
/* A key of database n begins with this byte and n. Keys without it are in database 0. */
#define DATABASE_MARK 0xffu
/* The key of a script has the mark twice, and then 40 hexadecimal digits. */
#define DATABASE_SCRIPT_KEY_SIZE 42u

/* Returns DATABASE_COUNT for a key that is in none. The item is no part of a large value. */
static inline uint32_t database_of(const struct item *item)
{
	const uint8_t *key = item_key(item);

	if (key[0] != DATABASE_MARK || item->key_size < 2)
		return 0;
	return key[1] < DATABASE_COUNT ? key[1] : DATABASE_COUNT;
}

/* Returns whether an item with this key and expiry is a stored script: see resp_share.h. Listings and counts of items leave those out. */
static inline bool database_key_is_script(const uint8_t *key, uint32_t size, bool has_expiry)
{
	if (size != DATABASE_SCRIPT_KEY_SIZE || key[0] != DATABASE_MARK || key[1] != DATABASE_MARK)
		return false;
	while (isxdigit(key[size - 1]))
		size--;
	return size == 2 && has_expiry;
}

static inline bool database_item_is_script(const struct item *item)
{
	return database_key_is_script(item_key(item), item->key_size, item_has_expiry(item));
}

#endif
