/* SPDX-License-Identifier: BSD-3-Clause */
/* The records in which the items of a scan travel to a partition's target. */
#ifndef CONTROLPLANE_MIGRATION_SYNC_SYNC_RECORD_H
#define CONTROLPLANE_MIGRATION_SYNC_SYNC_RECORD_H

#include <assert.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/memory/item.h"

/* A record, numbers in network byte order:
 *
 *      0          8                 14            16          17     18
 *      +----------+-----------------+-------------+-----------+------+=====+=======+
 *      | version  | expires at (ms) | value size  | key size  | flags| key | value |
 *      +----------+-----------------+-------------+-----------+------+=====+=======+
 *
 * Flags: 0x01 a tombstone; 0x02 the value ends with 4 bytes of client flags, which are not 0; 0x04 a part, 0x10 the manifest of a
 * large value (storage/large_value.h); 0x08 a flush of the partition, at once or when 'expires at' has come; 0x20 extended metadata (storage/memory/item.h)
 * follows the value, before the client flags. A flush with a value of one byte is that of this database.
 *
 * The value size has 14 bits; above them 0x4000 is ITEM_USED and 0x8000 is
 * ITEM_VISITED. The flags 0x40 and 0x80 are free for further marks.
 */
#define SYNC_RECORD_HEADER_SIZE 18u
#define SYNC_CLIENT_FLAGS_SIZE 4u
#define SYNC_RECORD_SIZE_MAX                                                                       \
	(SYNC_RECORD_HEADER_SIZE + KEY_SIZE_MAX + ITEM_BODY_SIZE_MAX + SYNC_CLIENT_FLAGS_SIZE)

struct record; /* storage/record.h */

/* Puts records together in the caller's buffer, behind 'size' bytes. Thread safety: none. */
struct sync_batch_writer {
	uint8_t *bytes;
	size_t size_max;
	size_t size;
	uint32_t count;
};

/* False, and nothing changed, when the record does not fit any more. */
bool sync_batch_writer_add(struct sync_batch_writer *writer, const struct record *record);
/* Adds the records of 'count' items, which must fit. */
void sync_batch_writer_add_items(struct sync_batch_writer *writer, const struct item *const *items,
				 uint32_t count);

/* Reads 'count' records, which point into 'bytes'. Returns false unless they fill 'size' exactly. */
bool sync_records_read(const uint8_t *bytes, size_t size, struct record *records, uint32_t count);

#endif
