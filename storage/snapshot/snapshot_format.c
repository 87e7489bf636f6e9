/* SPDX-License-Identifier: BSD-3-Clause */
/* From structures to bytes and back. What is read may be anything. */
#include "storage/snapshot/snapshot_format.h"

#include <assert.h>
#include <endian.h>
#include <string.h>

#include "storage/large_value.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

/* As with PNG: a byte that text does not have, a name, and a line feed that a transfer of text would change. */
static const uint8_t magic[8] = { 0x89, 'G', 'o', 'd', 'w', 'i', 't', '\n' };

#define HEAD_SIZE_MAX 4096u
#define RECORD_HEAD_SIZE 16u
#define RECORD_HAS_EXPIRY 1u
#define RECORD_HAS_CLIENT_FLAGS 2u
#define RECORD_HAS_PARTS_ID 4u
#define RECORD_IS_HASH 0x8000u /* has no field, so it stands apart from the flags that have one */

static_assert(SNAPSHOT_CONTENTS_SIZE_MAX >= 2 * LARGE_VALUE_SIZE_MAX, "the largest value fits");
static_assert(SNAPSHOT_PARTITIONS_SIZE_MAX <= SNAPSHOT_CONTENTS_SIZE_MAX, "all partitions fit");

static void put_u32(uint8_t *at, uint32_t number)
{
	number = htole32(number);
	memcpy(at, &number, sizeof(number));
}

static void put_u64(uint8_t *at, uint64_t number)
{
	number = htole64(number);
	memcpy(at, &number, sizeof(number));
}

static uint32_t get_u32(const uint8_t *at)
{
	uint32_t number;

	memcpy(&number, at, sizeof(number));
	return le32toh(number);
}

static uint64_t get_u64(const uint8_t *at)
{
	uint64_t number;

	memcpy(&number, at, sizeof(number));
	return le64toh(number);
}

/* ---- the head ---- */

void snapshot_head_write(uint8_t bytes[SNAPSHOT_HEAD_SIZE], const struct snapshot_head *head)
{
	memset(bytes, 0, SNAPSHOT_HEAD_SIZE);
	memcpy(bytes, magic, sizeof(magic));
	put_u32(bytes + 8, head->has_slots ? SNAPSHOT_VERSION_OF_SLOTS : SNAPSHOT_VERSION);
	put_u32(bytes + 12, SNAPSHOT_HEAD_SIZE);
	put_u64(bytes + 16, head->id);
	put_u64(bytes + 24, head->saved_ms);
	put_u64(bytes + 32, head->size);
	put_u64(bytes + 40, head->partitions_at);
	put_u64(bytes + 48, head->items);
	put_u64(bytes + 56, head->memory);
	memcpy(bytes + 64, head->release, SNAPSHOT_RELEASE_SIZE);
	put_u64(bytes + 96, (uint64_t)head->clock.calendar_ahead_ms);
	put_u64(bytes + 104, head->clock.boot_id);
	put_u64(bytes + 112, (uint64_t)head->clock.uptime_behind_ms);
	put_u64(bytes + SNAPSHOT_HEAD_SIZE - 8, XXH3_64bits(bytes, SNAPSHOT_HEAD_SIZE - 8));
}

/* Times have 48 bits. A clock with larger distances counts as none, so the file's Unix times hold. */
static struct snapshot_clock read_clock(const uint8_t *bytes)
{
	const uint64_t limit = UINT64_C(1) << 47;

	if (get_u64(bytes) + limit > 2 * limit || get_u64(bytes + 16) + limit > 2 * limit)
		return (struct snapshot_clock){ 0 };
	return (struct snapshot_clock){ .calendar_ahead_ms = (int64_t)get_u64(bytes),
					.boot_id = get_u64(bytes + 8),
					.uptime_behind_ms = (int64_t)get_u64(bytes + 16) };
}

static bool head_makes_sense(const struct snapshot_head *head)
{
	return head->partitions_at >= head->head_size && head->partitions_at % 8 == 0 &&
	       head->size % 8 == 0 &&
	       head->size >= head->partitions_at + SNAPSHOT_SECTION_HEAD_SIZE;
}

enum snapshot_outcome snapshot_head_read(struct snapshot_head *head, const uint8_t *bytes,
					 size_t size)
{
	memset(head, 0, sizeof(*head));
	if (size < sizeof(magic) || memcmp(bytes, magic, sizeof(magic)) != 0)
		return SNAPSHOT_FOREIGN;
	if (size < SNAPSHOT_HEAD_SIZE)
		return SNAPSHOT_DAMAGED;
	head->version = get_u32(bytes + 8);
	head->head_size = get_u32(bytes + 12);
	if (head->head_size < SNAPSHOT_HEAD_SIZE || head->head_size > HEAD_SIZE_MAX ||
	    head->head_size % 8 != 0 || head->head_size > size ||
	    get_u64(bytes + head->head_size - 8) != XXH3_64bits(bytes, head->head_size - 8))
		return SNAPSHOT_DAMAGED;
	head->id = get_u64(bytes + 16);
	head->saved_ms = get_u64(bytes + 24);
	head->size = get_u64(bytes + 32);
	head->partitions_at = get_u64(bytes + 40);
	head->items = get_u64(bytes + 48);
	head->memory = get_u64(bytes + 56);
	memcpy(head->release, bytes + 64, SNAPSHOT_RELEASE_SIZE - 1);
	head->clock = read_clock(bytes + 96);
	head->has_slots = head->version == SNAPSHOT_VERSION_OF_SLOTS;
	if (head->version > SNAPSHOT_VERSION_OF_SLOTS)
		return SNAPSHOT_TOO_NEW;
	return head_makes_sense(head) ? SNAPSHOT_GOOD : SNAPSHOT_DAMAGED;
}

/* ---- sections ---- */

/* Of the head but for the checksum itself, and the contents. */
static uint64_t checksum(const uint8_t *head, const uint8_t *contents, uint32_t size)
{
	return XXH3_64bits_withSeed(contents, size,
				    XXH3_64bits(head, SNAPSHOT_SECTION_HEAD_SIZE - 8));
}

void snapshot_section_seal(uint8_t head[SNAPSHOT_SECTION_HEAD_SIZE],
			   const struct snapshot_section *section, const uint8_t *contents)
{
	put_u32(head, section->kind);
	put_u32(head + 4, section->flags);
	put_u32(head + 8, section->size);
	put_u32(head + 12, section->number);
	put_u32(head + 16, section->partition);
	put_u32(head + 20, section->count);
	put_u64(head + 24, section->file);
	put_u64(head + 32, checksum(head, contents, section->size));
}

bool snapshot_section_read(struct snapshot_section *section,
			   const uint8_t head[SNAPSHOT_SECTION_HEAD_SIZE])
{
	section->kind = get_u32(head);
	section->flags = get_u32(head + 4);
	section->size = get_u32(head + 8);
	section->number = get_u32(head + 12);
	section->partition = get_u32(head + 16);
	section->count = get_u32(head + 20);
	section->file = get_u64(head + 24);
	return section->kind != 0 && section->size <= SNAPSHOT_CONTENTS_SIZE_MAX;
}

bool snapshot_section_is_whole(const uint8_t head[SNAPSHOT_SECTION_HEAD_SIZE],
			       const uint8_t *contents, uint32_t size)
{
	return get_u64(head + 32) == checksum(head, contents, size);
}

/* ---- records ---- */

uint8_t *snapshot_record_write(uint8_t *bytes, const struct snapshot_record *record)
{
	uint8_t *at = bytes + RECORD_HEAD_SIZE;
	uint16_t flags = record->is_hash ? RECORD_IS_HASH : 0;

	if (record->expires_at_ms) {
		flags |= RECORD_HAS_EXPIRY;
		put_u64(at, record->expires_at_ms);
		at += 8;
	}
	if (record->client_flags) {
		flags |= RECORD_HAS_CLIENT_FLAGS;
		put_u32(at, record->client_flags);
		at += 4;
	}
	if (record->parts_id) {
		flags |= RECORD_HAS_PARTS_ID;
		put_u64(at, record->parts_id);
		at += 8;
	}
	put_u32(bytes, record->value_size);
	bytes[4] = record->key_size;
	bytes[5] = (uint8_t)(at - bytes);
	flags = htole16(flags);
	memcpy(bytes + 6, &flags, sizeof(flags));
	put_u64(bytes + 8, record->version);
	memcpy(at, record->key, record->key_size);
	return at + record->key_size;
}

/* Optional fields stand in the order of their flags; behind them may be some that are not known here. */
static bool read_fields(const uint8_t *bytes, struct snapshot_record *record)
{
	const uint8_t *at = bytes + RECORD_HEAD_SIZE;
	const uint8_t *end = bytes + bytes[5];
	uint16_t flags;

	memcpy(&flags, bytes + 6, sizeof(flags));
	flags = le16toh(flags);
	record->is_hash = flags & RECORD_IS_HASH;
	if (flags & RECORD_HAS_EXPIRY) {
		if (end - at < 8)
			return false;
		record->expires_at_ms = get_u64(at);
		at += 8;
	}
	if (flags & RECORD_HAS_CLIENT_FLAGS) {
		if (end - at < 4)
			return false;
		record->client_flags = get_u32(at);
		at += 4;
	}
	if (flags & RECORD_HAS_PARTS_ID) {
		if (end - at < 8)
			return false;
		record->parts_id = get_u64(at);
	}
	return true;
}

bool snapshot_record_next(const uint8_t *contents, size_t size, size_t *offset,
			  struct snapshot_record *record)
{
	const uint8_t *bytes = contents + *offset;
	size_t left = size - *offset;
	size_t head_size;

	if (left < RECORD_HEAD_SIZE)
		return false;
	head_size = bytes[5];
	*record = (struct snapshot_record){
		.version = get_u64(bytes + 8),
		.value_size = get_u32(bytes),
		.key_size = bytes[4],
	};
	if (head_size < RECORD_HEAD_SIZE || record->key_size == 0 ||
	    record->key_size > KEY_SIZE_MAX || record->value_size > LARGE_VALUE_SIZE_MAX ||
	    head_size + record->key_size + record->value_size > left || !read_fields(bytes, record))
		return false;
	record->key = bytes + head_size;
	record->value = record->key + record->key_size;
	*offset += head_size + record->key_size + record->value_size;
	return true;
}

void snapshot_records_shift(uint8_t *contents, size_t size, int64_t shift_ms)
{
	struct snapshot_record record;

	if (shift_ms == 0)
		return;
	for (size_t at = 0, next = 0; snapshot_record_next(contents, size, &next, &record);
	     at = next) {
		if (record.expires_at_ms != 0)
			put_u64(contents + at + RECORD_HEAD_SIZE,
				snapshot_shift_time(record.expires_at_ms, shift_ms));
	}
}

/* ---- partitions ---- */

static void write_partition(uint8_t *at, uint32_t size, const struct snapshot_partition *row)
{
	put_u32(at, row->partition);
	put_u32(at + 4, row->epoch);
	put_u32(at + 8, row->epoch_last != 0 ? row->epoch_last : row->epoch);
	put_u32(at + 12, row->first_section);
	put_u64(at + 16, row->version);
	put_u64(at + 24, row->flushed);
	put_u64(at + 32, row->flush_at_ms);
	put_u64(at + 40, row->items);
	if (size >= SNAPSHOT_DATED_PARTITION_SIZE)
		put_u64(at + 48, row->saved_ms);
	if (size >= SNAPSHOT_LAGGING_PARTITION_SIZE)
		put_u64(at + 56, row->version_lag);
}

uint32_t snapshot_partitions_write(uint8_t *contents, uint32_t partition_count,
				   const struct snapshot_partition *rows, uint32_t count)
{
	uint32_t size = SNAPSHOT_PARTITION_SIZE;

	for (uint32_t i = 0; i < count; i++) {
		if (rows[i].version_lag != 0)
			size = SNAPSHOT_LAGGING_PARTITION_SIZE;
		else if (rows[i].saved_ms != 0 && size < SNAPSHOT_DATED_PARTITION_SIZE)
			size = SNAPSHOT_DATED_PARTITION_SIZE;
	}
	put_u32(contents, partition_count);
	put_u32(contents + 4, size);
	for (uint32_t i = 0; i < count; i++)
		write_partition(contents + 8 + (size_t)i * size, size, &rows[i]);
	return 8 + count * size;
}

static void read_partition(const uint8_t *at, uint32_t size, struct snapshot_partition *row)
{
	*row = (struct snapshot_partition){
		.partition = get_u32(at),
		.epoch = get_u32(at + 4),
		.epoch_last = get_u32(at + 8),
		.first_section = get_u32(at + 12),
		.version = get_u64(at + 16),
		.flushed = get_u64(at + 24),
		.flush_at_ms = get_u64(at + 32),
		.items = get_u64(at + 40),
		.saved_ms = size >= SNAPSHOT_DATED_PARTITION_SIZE ? get_u64(at + 48) : 0,
		.version_lag = size >= SNAPSHOT_LAGGING_PARTITION_SIZE ? get_u64(at + 56) : 0,
	};
}

/* Ascending, so that none is there twice. */
bool snapshot_partitions_read(const uint8_t *contents, const struct snapshot_section *section,
			      uint32_t *partition_count, struct snapshot_partition *rows)
{
	uint32_t row_size;

	if (section->size < 8)
		return false;
	*partition_count = get_u32(contents);
	row_size = get_u32(contents + 4);
	if (*partition_count == 0 || *partition_count > PARTITION_COUNT_MAX ||
	    row_size < SNAPSHOT_PARTITION_SIZE || section->count > *partition_count ||
	    (uint64_t)section->count * row_size + 8 > section->size)
		return false;
	for (uint32_t i = 0; i < section->count; i++) {
		read_partition(contents + 8 + (size_t)i * row_size, row_size, &rows[i]);
		if (rows[i].partition >= *partition_count || rows[i].epoch > rows[i].epoch_last ||
		    rows[i].version_lag > rows[i].version ||
		    (i > 0 && rows[i].partition <= rows[i - 1].partition))
			return false;
	}
	return true;
}

struct snapshot_totals snapshot_partitions_total(const struct snapshot_partition *rows,
						 uint32_t count)
{
	struct snapshot_totals totals = { 0 };

	for (uint32_t i = 0; i < count; i++) {
		totals.partitions += !snapshot_partition_is_placeholder(&rows[i]);
		totals.items += rows[i].items;
	}
	return totals;
}

/* ---- changes ---- */

uint32_t snapshot_changes_write(uint8_t *contents, const struct snapshot_change *changes,
				uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		put_u32(contents + i * SNAPSHOT_CHANGE_SIZE, changes[i].partition);
		put_u32(contents + i * SNAPSHOT_CHANGE_SIZE + 4, changes[i].epoch_last);
	}
	return count * SNAPSHOT_CHANGE_SIZE;
}

struct snapshot_change snapshot_change_at(const uint8_t *contents, uint32_t i)
{
	const uint8_t *at = contents + (size_t)i * SNAPSHOT_CHANGE_SIZE;

	return (struct snapshot_change){ get_u32(at), get_u32(at + 4) };
}
