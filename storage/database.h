/* SPDX-License-Identifier: BSD-3-Clause */
/* Which of Redis' databases a stored key belongs to. Pure. */
#ifndef STORAGE_DATABASE_H
#define STORAGE_DATABASE_H

#include "storage/item.h"

#define DATABASE_COUNT 16u
/* A key of database n begins with this byte and n. Keys without it are in database 0. */
#define DATABASE_MARK 0xffu

/* Returns DATABASE_COUNT for a key that is in none. The item is no part of a large value. */
static inline uint32_t database_of(const struct item *item)
{
	const uint8_t *key = item_key(item);

	if (key[0] != DATABASE_MARK || item->key_size < 2)
		return 0;
	return key[1] < DATABASE_COUNT ? key[1] : DATABASE_COUNT;
}

#endif
