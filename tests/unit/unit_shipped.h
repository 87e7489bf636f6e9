/* SPDX-License-Identifier: BSD-3-Clause */
/* An export that keeps a copy of each record that a partition ships. */
#ifndef TESTS_UNIT_SHIPPED_H
#define TESTS_UNIT_SHIPPED_H

#include <stdlib.h>
#include <string.h>

#include "storage/partition_export.h"

struct unit_record {
	struct unit_record *next;
	struct record record;
	uint8_t bytes[];
};

/* Thread safety: one thread ships, and one takes. */
struct unit_shipped {
	struct partition_export export; /* first */
	struct unit_record *first;
	struct unit_record **last;
	struct unit_record **next; /* to be taken */
};

/* A record that owns its key and value; for free(). */
static inline struct unit_record *unit_record_copy(const struct record *record)
{
	struct unit_record *copy = malloc(sizeof(*copy) + record->key_size + record->value_size);

	if (!copy)
		abort();
	copy->next = NULL;
	copy->record = *record;
	if (record->key_size > 0)
		memcpy(copy->bytes, record->key, record->key_size);
	if (record->value_size > 0)
		memcpy(copy->bytes + record->key_size, record->value, record->value_size);
	copy->record.key = copy->bytes;
	copy->record.value = copy->bytes + record->key_size;
	return copy;
}

static inline void unit_shipped_put(struct partition_export *export, const struct record *record)
{
	struct unit_shipped *shipped = (struct unit_shipped *)(void *)export;
	struct unit_record *copy = unit_record_copy(record);

	__atomic_store_n(shipped->last, copy, __ATOMIC_RELEASE);
	shipped->last = &copy->next;
}

static inline struct unit_shipped *unit_shipped_create(void)
{
	struct unit_shipped *shipped = calloc(1, sizeof(*shipped));

	if (!shipped)
		abort();
	shipped->export.ship = unit_shipped_put;
	shipped->last = shipped->next = &shipped->first;
	return shipped;
}

/* Accepts NULL. */
static inline void unit_shipped_destroy(struct unit_shipped *shipped)
{
	while (shipped && shipped->first) {
		struct unit_record *copy = shipped->first;

		shipped->first = copy->next;
		free(copy);
	}
	free(shipped);
}

/* The oldest record that was not taken yet; it lives as long as 'shipped'. False: there is none. */
static inline bool unit_shipped_take(struct unit_shipped *shipped, struct record *record)
{
	struct unit_record *copy = __atomic_load_n(shipped->next, __ATOMIC_ACQUIRE);

	*record = copy ? copy->record : (struct record){ 0 };
	if (!copy)
		return false;
	shipped->next = &copy->next;
	return true;
}

#endif
