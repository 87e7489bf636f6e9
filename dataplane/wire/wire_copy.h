/* SPDX-License-Identifier: BSD-3-Clause */
/* What one node's worker tells another's about the partitions that the other keeps copies of, and its answer: between bytes and structs. */
#ifndef DATAPLANE_WIRE_WIRE_COPY_H
#define DATAPLANE_WIRE_WIRE_COPY_H

#include "dataplane/wire/wire_codec.h"

/* Both have the token of the two nodes' session in their header, as FORWARD has. A stream leads
 * from one worker of an owner to one worker of another node.
 *
 * COPY:     0 number u64 | 8 answered u64 | 16 clock_ms u64 | 24 stream u32 | 28 zero u32 | 32 sections, to the end of the datagram
 * section:  0 copy u64 | 8 partition u16 | 10 record_count u16 | 12 records
 * record:   0 kind u8 | 1 flags u8 | 2 value_size u16 | 4 client_flags u32 | 8 version u64 | 16 key_size u8 | 17 marks u8 | 18 expires_at_ms u48 |
 *           24 key | value
 *
 * COPIED:   0 number u64 | 8 stream u32 | 12 flags u8 | 13 refusal_count u8 | 14 zero u16 | 16 refusals
 * refusal:  0 copy u64 | 8 partition u16 | 10 reason u16
 *
 * COPYs of a stream are numbered 1, 2, 3, ... and done in this order; one that comes too early is
 * forgotten. COPIED tells up to which number all is done, and every refused copy that an earlier
 * number named and the owner may not know of: 'answered' is the number that the owner knows to be
 * done.
 */
#define WIRE_COPY_HEAD_SIZE 32u
#define WIRE_COPY_SECTION_SIZE 12u
#define WIRE_COPY_RECORD_SIZE 24u
#define WIRE_COPY_SECTIONS_MAX 32u /* in a COPY */
#define WIRE_COPIED_HEAD_SIZE 16u
#define WIRE_REFUSAL_SIZE 12u
#define WIRE_REFUSALS_MAX 64u

#define WIRE_COPY_EXPIRY_MAX ((UINT64_C(1) << 48) - 1)

enum wire_copy_kind {
	WIRE_COPY_PUT = 1, /* the key has this value */
	WIRE_COPY_TOUCH =
		2, /* the key's value has this version, expiry and these client flags; value: its extended metadata, if it has one */
	WIRE_COPY_REMOVE = 3, /* the key has no value any more */
	WIRE_COPY_FLUSH =
		4, /* all values are flushed: now, or at 'expires_at_ms' when that is not 0; no key */
	WIRE_COPY_PARTS = 5, /* parts of an upload are gone; value: id u64, count u32; no key */
	WIRE_COPY_PIECE = 6, /* the next bytes of the value of the next PUT; no key */
	WIRE_COPY_CHECK =
		7, /* the partition has all up to 'version', and is the same; value: items u64, digest u64; no key */
	WIRE_COPY_ANSWER =
		8, /* of a client's write: 'flags' is its status; value: tag u64, and its number u64 if it has one; no key */
	/* A write that must be dropped for so long; value: token u64, session_id u32, sequence u32, ms u32; no key. */
	WIRE_COPY_RECALLED = 9,
	WIRE_COPY_USE = 10, /* the key was used for the first time; only after WIRE_COPIED_EVICTS */
	/* PUT of an item with extended metadata, which follows the value. An older release would
	 * not see a flag, and take it for a part of the value.
	 */
	WIRE_COPY_PUT_XMETA = 11,
	/* PUT, and the ANSWER "OK" with its version, whose tag u64 follows the value; only after WIRE_COPIED_JOINS. */
	WIRE_COPY_PUT_ANSWERED = 12,
	/* The older items of a database count as absent; value: its number u8; no key. An older release refuses the copy. */
	WIRE_COPY_DATABASE_FLUSH = 13,
};

enum wire_copy_flag {
	WIRE_COPY_CONTINUED = 0x01, /* PUT: the bytes of PIECEs come before the value */
	WIRE_COPY_PART = 0x10,      /* PUT, REMOVE: a part of a large value, */
	WIRE_COPY_MANIFEST = 0x20,  /* or what names its parts */
};

/* Of PUT and TOUCH. A node ignores those that it does not know. */
enum wire_copy_mark {
	WIRE_COPY_USED = 0x01,    /* since the key was inserted */
	WIRE_COPY_VISITED = 0x02, /* lately */
	WIRE_COPY_SWEPT = 0x04,   /* of CHECK alone: no DATABASE_FLUSH hides an item any more */
};

#define WIRE_COPY_TAG_SIZE 8u
#define WIRE_COPY_PARTS_SIZE 12u
#define WIRE_COPY_CHECK_SIZE 16u
#define WIRE_COPY_RECALLED_SIZE 20u
/* An ANSWER whose reply told a CAS value that is not 'version': tag u64, number u64 or 0, that value u64. Only with WIRE_FEATURE_META. */
#define WIRE_COPY_ANSWER_CAS_SIZE 24u

enum wire_copied_flag {
	/* A later COPY has come, and is forgotten: send again from the next number on. */
	WIRE_COPIED_GAP = 0x01,
	/* The backup is full, and the owner's partitions are larger than its own: evict some. */
	WIRE_COPIED_CROWDED = 0x02,
	/* The backup may not evict, and has room only for what is on its way: store nothing more. */
	WIRE_COPIED_FULL = 0x04,
	/* With FULL: memory is on its way back, as after a flush. Writes are to be repeated. */
	WIRE_COPIED_FREEING = 0x08,
	/* A COPY has come again that was done already. */
	WIRE_COPIED_DOUBLE = 0x10,
	/* The backup evicts when it is an owner: tell it which items are used. */
	WIRE_COPIED_EVICTS = 0x20,
	/* The backup knows WIRE_COPY_PUT_ANSWERED. */
	WIRE_COPIED_JOINS = 0x40,
	/* With FULL: only the backup's index is full, so writes to keys that exist may go on. */
	WIRE_COPIED_NO_NEW_KEYS = 0x80,
};

enum wire_refusal_reason {
	WIRE_REFUSED_UNKNOWN = 1,   /* the node does not take this copy (any more) */
	WIRE_REFUSED_NO_SPACE = 2,  /* it has no memory for it */
	WIRE_REFUSED_DIFFERS = 3,   /* it is not what the owner has */
	WIRE_REFUSED_MALFORMED = 4, /* a record makes no sense, or is of a newer release */
};

struct wire_copy_head {
	uint64_t number;
	uint64_t answered;
	uint64_t clock_ms; /* the owner's, by which items expire */
	uint32_t stream;   /* a new one of the same two workers has a higher number */
};

/* Writes WIRE_COPY_HEAD_SIZE bytes. */
static inline void wire_copy_head_write(uint8_t *at, const struct wire_copy_head *head)
{
	wire_put_u64(at, head->number);
	wire_put_u64(at + 8, head->answered);
	wire_put_u64(at + 16, head->clock_ms);
	wire_put_u32(at + 24, head->stream);
	wire_put_u32(at + 28, 0);
}

/* Reads WIRE_COPY_HEAD_SIZE bytes. */
static inline struct wire_copy_head wire_copy_head_read(const uint8_t *at)
{
	return (struct wire_copy_head){
		.number = wire_get_u64(at),
		.answered = wire_get_u64(at + 8),
		.clock_ms = wire_get_u64(at + 16),
		.stream = wire_get_u32(at + 24),
	};
}

struct wire_copy_section {
	uint64_t copy;
	uint16_t partition;
	uint16_t record_count;
};

/* Returns the byte behind the WIRE_COPY_SECTION_SIZE bytes written. */
static inline uint8_t *wire_copy_section_write(uint8_t *at, const struct wire_copy_section *section)
{
	wire_put_u64(at, section->copy);
	wire_put_u16(at + 8, section->partition);
	wire_put_u16(at + 10, section->record_count);
	return at + WIRE_COPY_SECTION_SIZE;
}

/* Returns its first record, or NULL when the section would overrun 'end'. */
static inline const uint8_t *wire_copy_section_read(const uint8_t *at, const uint8_t *end,
						    struct wire_copy_section *section)
{
	if ((size_t)(end - at) < WIRE_COPY_SECTION_SIZE)
		return NULL;
	section->copy = wire_get_u64(at);
	section->partition = wire_get_u16(at + 8);
	section->record_count = wire_get_u16(at + 10);
	return at + WIRE_COPY_SECTION_SIZE;
}

/* Key and value are borrowed. */
struct wire_copy_record {
	uint8_t kind;     /* enum wire_copy_kind, or what a newer release has */
	uint8_t flags;    /* enum wire_copy_flag */
	uint8_t marks;    /* enum wire_copy_mark */
	uint8_t key_size; /* bytes */
	uint16_t value_size;
	uint32_t client_flags;
	uint64_t version;
	uint64_t expires_at_ms; /* by the item clock, at most WIRE_COPY_EXPIRY_MAX; 0 = never */
	const uint8_t *key;
	const uint8_t *value;
};

static inline size_t wire_copy_record_size(const struct wire_copy_record *record)
{
	return (size_t)WIRE_COPY_RECORD_SIZE + record->key_size + record->value_size;
}

/* Writes a record without key and value; returns where these belong. */
static inline uint8_t *wire_copy_record_write_head(uint8_t *at,
						   const struct wire_copy_record *record)
{
	wire_put_u64(at, (uint64_t)record->kind << 56 | (uint64_t)record->flags << 48 |
				 (uint64_t)record->value_size << 32 | record->client_flags);
	wire_put_u64(at + 8, record->version);
	wire_put_u64(at + 16, (uint64_t)record->key_size << 56 | (uint64_t)record->marks << 48 |
				      record->expires_at_ms);
	return at + WIRE_COPY_RECORD_SIZE;
}

/* Writes wire_copy_record_size() bytes; returns the byte behind them. */
static inline uint8_t *wire_copy_record_write(uint8_t *at, const struct wire_copy_record *record)
{
	at = wire_copy_record_write_head(at, record);
	if (record->key_size > 0)
		memcpy(at, record->key, record->key_size);
	at += record->key_size;
	if (record->value_size > 0)
		memcpy(at, record->value, record->value_size);
	return at + record->value_size;
}

/* Returns the byte behind the record, or NULL when it would overrun 'end'. Nothing else is judged. */
static inline const uint8_t *wire_copy_record_read(const uint8_t *at, const uint8_t *end,
						   struct wire_copy_record *record)
{
	size_t room = (size_t)(end - at);
	uint64_t last;

	if (room < WIRE_COPY_RECORD_SIZE)
		return NULL;
	record->kind = at[0];
	record->flags = at[1];
	record->value_size = wire_get_u16(at + 2);
	record->client_flags = wire_get_u32(at + 4);
	record->version = wire_get_u64(at + 8);
	last = wire_get_u64(at + 16);
	record->key_size = (uint8_t)(last >> 56);
	record->marks = (uint8_t)(last >> 48);
	record->expires_at_ms = last & WIRE_COPY_EXPIRY_MAX;
	if (room < wire_copy_record_size(record))
		return NULL;
	record->key = at + WIRE_COPY_RECORD_SIZE;
	record->value = record->key + record->key_size;
	return record->value + record->value_size;
}

struct wire_refusal {
	uint64_t copy;
	uint16_t partition;
	uint16_t reason; /* enum wire_refusal_reason */
};

struct wire_copied {
	uint64_t number;
	uint32_t stream;
	uint8_t flags;         /* enum wire_copied_flag */
	uint8_t refusal_count; /* at most WIRE_REFUSALS_MAX */
	struct wire_refusal refusals[WIRE_REFUSALS_MAX];
};

#define WIRE_COPIED_SIZE_MAX (WIRE_COPIED_HEAD_SIZE + WIRE_REFUSALS_MAX * WIRE_REFUSAL_SIZE)

/* Returns the bytes written, WIRE_COPIED_SIZE_MAX at most. */
static inline size_t wire_copied_write(uint8_t *at, const struct wire_copied *copied)
{
	uint8_t *to = at + WIRE_COPIED_HEAD_SIZE;

	wire_put_u64(at, copied->number);
	wire_put_u32(at + 8, copied->stream);
	at[12] = copied->flags;
	at[13] = copied->refusal_count;
	wire_put_u16(at + 14, 0);
	for (uint32_t i = 0; i < copied->refusal_count; i++, to += WIRE_REFUSAL_SIZE) {
		wire_put_u64(to, copied->refusals[i].copy);
		wire_put_u16(to + 8, copied->refusals[i].partition);
		wire_put_u16(to + 10, copied->refusals[i].reason);
	}
	return (size_t)(to - at);
}

/* False when the refusals would overrun 'size', or are too many. */
static inline bool wire_copied_read(const uint8_t *at, size_t size, struct wire_copied *copied)
{
	const uint8_t *from = at + WIRE_COPIED_HEAD_SIZE;

	if (size < WIRE_COPIED_HEAD_SIZE)
		return false;
	copied->number = wire_get_u64(at);
	copied->stream = wire_get_u32(at + 8);
	copied->flags = at[12];
	copied->refusal_count = at[13];
	if (copied->refusal_count > WIRE_REFUSALS_MAX ||
	    size - WIRE_COPIED_HEAD_SIZE < copied->refusal_count * WIRE_REFUSAL_SIZE)
		return false;
	for (uint32_t i = 0; i < copied->refusal_count; i++, from += WIRE_REFUSAL_SIZE)
		copied->refusals[i] = (struct wire_refusal){
			.copy = wire_get_u64(from),
			.partition = wire_get_u16(from + 8),
			.reason = wire_get_u16(from + 10),
		};
	return true;
}

#endif
