/* SPDX-License-Identifier: BSD-3-Clause */
/* Batches of records as bytes: written for speed, read with suspicion. */
#include "controlplane/migration/sync/sync_record.h"

#include <string.h>

#include "dataplane/wire/wire_codec.h"
#include "storage/base/bytes.h"
#include "storage/large_value.h"
#include "storage/record.h"

enum record_offset {
	AT_VERSION = 0,
	AT_EXPIRES_HIGH = 8,
	AT_EXPIRES_LOW = 10,
	AT_VALUE_SIZE = 14,
	AT_KEY_SIZE = 16,
	AT_FLAGS = 17,
};
static_assert((unsigned)AT_FLAGS + 1 == SYNC_RECORD_HEADER_SIZE, "the key follows the flags");

#define RECORD_TOMBSTONE 0x01u
#define RECORD_CLIENT_FLAGS 0x02u
#define RECORD_PART 0x04u
#define RECORD_FLUSH 0x08u
#define RECORD_MANIFEST 0x10u
#define RECORD_HAS_XMETA 0x20u
#define RECORD_FLAGS_KNOWN                                                                         \
	(RECORD_TOMBSTONE | RECORD_CLIENT_FLAGS | RECORD_PART | RECORD_FLUSH | RECORD_MANIFEST |   \
	 RECORD_HAS_XMETA)

#define USE_SHIFT 14
#define VALUE_SIZE_MASK ((1u << USE_SHIFT) - 1)
static_assert(ITEM_BODY_SIZE_MAX + SYNC_CLIENT_FLAGS_SIZE <= VALUE_SIZE_MASK, "two bits are left");
static_assert(ITEM_USED == 1 && ITEM_VISITED == 2, "they go on the wire as they are");
/* NOLINTNEXTLINE(misc-redundant-expression): they are equal until a mark is added. */
static_assert(ITEM_MARKS == ITEM_USE, "each mark has its bit in a record");

static uint8_t flags_of(const struct record *record)
{
	return (uint8_t)((record->is_tombstone ? RECORD_TOMBSTONE : 0) |
			 (record->client_flags ? RECORD_CLIENT_FLAGS : 0) |
			 (record->has_xmeta ? RECORD_HAS_XMETA : 0) |
			 (record->is_flush ? RECORD_FLUSH : 0) |
			 (record->large & ITEM_PART ? RECORD_PART : 0) |
			 (record->large & ITEM_MANIFEST ? RECORD_MANIFEST : 0));
}

bool sync_batch_writer_add(struct sync_batch_writer *writer, const struct record *record)
{
	uint32_t value_size =
		record->value_size + (record->client_flags ? SYNC_CLIENT_FLAGS_SIZE : 0);
	size_t size = SYNC_RECORD_HEADER_SIZE + (size_t)record->key_size + value_size;
	uint8_t *at = writer->bytes + writer->size;

	if (size > writer->size_max - writer->size)
		return false;
	wire_put_u64(at + AT_VERSION, record->version);
	wire_put_u16(at + AT_EXPIRES_HIGH, (uint16_t)(record->expires_at_ms >> 32));
	wire_put_u32(at + AT_EXPIRES_LOW, (uint32_t)record->expires_at_ms);
	wire_put_u16(at + AT_VALUE_SIZE,
		     (uint16_t)(value_size | (uint32_t)(record->marks & ITEM_USE) << USE_SHIFT));
	at[AT_KEY_SIZE] = record->key_size;
	at[AT_FLAGS] = flags_of(record);
	at += SYNC_RECORD_HEADER_SIZE;
	bytes_copy(at, record->key, record->key_size);
	if (record->value_size > 0)
		bytes_copy(at + record->key_size, record->value, record->value_size);
	if (record->client_flags)
		wire_put_u32(at + record->key_size + record->value_size, record->client_flags);
	writer->size += size;
	writer->count++;
	return true;
}

/* Flattened, so that each record goes from its item to the frame through registers. */
__attribute__((flatten)) void sync_batch_writer_add_items(struct sync_batch_writer *writer,
							  const struct item *const *items,
							  uint32_t count)
{
	struct sync_batch_writer local = *writer;

	for (uint32_t i = 0; i < count; i++) {
		const struct record record = record_of_item(items[i]);

		sync_batch_writer_add(&local, &record);
	}
	assert(local.count == writer->count + count);
	*writer = local;
}

/* Of what a large value is made of. */
static bool large_record_is_valid(const struct record *record)
{
	struct large_manifest manifest;

	if (record->large == ITEM_PART)
		return record->key_size == LARGE_PART_KEY_SIZE && !record->has_xmeta;
	if (record->large != ITEM_MANIFEST || record->is_tombstone ||
	    record_bare_size(record->value_size, record->has_xmeta) != LARGE_MANIFEST_SIZE)
		return false;
	manifest = large_manifest_read(record->value);
	return large_manifest_is_valid(&manifest);
}

static bool record_is_valid(const struct record *record)
{
	if (record->large && !large_record_is_valid(record))
		return false;
	if (record->version == 0 || record->key_size == 0 || record->key_size > KEY_SIZE_MAX)
		return false;
	if (record_bare_size(record->value_size, record->has_xmeta) > VALUE_SIZE_MAX)
		return false;
	if (record->is_flush)
		return (record->value_size == 0 || record_flushes_database(record)) &&
		       !record->is_tombstone;
	return !record->is_tombstone || (record->value_size == 0 && record->expires_at_ms == 0);
}

/* Takes the client flags off the end of a value of 'value_size' bytes; false when there are none. */
static bool split_client_flags(struct record *record, uint32_t value_size)
{
	if (record->is_tombstone || record->is_flush || value_size < SYNC_CLIENT_FLAGS_SIZE)
		return false;
	record->value_size = (uint16_t)(value_size - SYNC_CLIENT_FLAGS_SIZE);
	record->client_flags = wire_get_u32(record->value + record->value_size);
	return record->client_flags != 0;
}

static size_t read_with_flags(const uint8_t *restrict at, size_t size,
			      struct record *restrict record, uint8_t flags)
{
	size_t record_size;

	if (flags & ~RECORD_FLAGS_KNOWN)
		return 0;
	record->version = wire_get_u64(at + AT_VERSION);
	record->expires_at_ms = (uint64_t)wire_get_u16(at + AT_EXPIRES_HIGH) << 32 |
				wire_get_u32(at + AT_EXPIRES_LOW);
	record->client_flags = 0;
	record->value_size = wire_get_u16(at + AT_VALUE_SIZE) & VALUE_SIZE_MASK;
	record->marks = (uint8_t)(wire_get_u16(at + AT_VALUE_SIZE) >> USE_SHIFT);
	record->key_size = at[AT_KEY_SIZE];
	record->large = (uint8_t)((flags & RECORD_PART ? ITEM_PART : 0) |
				  (flags & RECORD_MANIFEST ? ITEM_MANIFEST : 0));
	record->is_tombstone = flags & RECORD_TOMBSTONE;
	record->has_xmeta = flags & RECORD_HAS_XMETA;
	record->is_flush = flags & RECORD_FLUSH;
	record->key = at + SYNC_RECORD_HEADER_SIZE;
	record->value = record->key + record->key_size;
	record_size = SYNC_RECORD_HEADER_SIZE + (size_t)record->key_size + record->value_size;
	if (record_size > size ||
	    (flags & RECORD_CLIENT_FLAGS && !split_client_flags(record, record->value_size)))
		return 0;
	return record_is_valid(record) ? record_size : 0;
}

/* The record at 'at' of which 'size' bytes are there. Returns its size, 0 when it is malformed. Most records have no flags, and in a
 * flattened caller the compiler makes a short path for those.
 */
static size_t read_record(const uint8_t *at, size_t size, struct record *record)
{
	if (size < SYNC_RECORD_HEADER_SIZE)
		return 0;
	return at[AT_FLAGS] == 0 ? read_with_flags(at, size, record, 0)
				 : read_with_flags(at, size, record, at[AT_FLAGS]);
}

__attribute__((flatten)) bool sync_records_read(const uint8_t *bytes, size_t size,
						struct record *records, uint32_t count)
{
	size_t offset = 0;

	for (uint32_t i = 0; i < count; i++) {
		const size_t record_size = read_record(bytes + offset, size - offset, &records[i]);

		if (record_size == 0)
			return false;
		offset += record_size;
	}
	return offset == size;
}
