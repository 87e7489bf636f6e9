/* SPDX-License-Identifier: BSD-3-Clause */
/* Encodes and decodes the datagrams of replication: COPY carries an owner's writes to a replica,
 * and COPIED acknowledges them. The functions touch only their arguments, so any thread may call
 * them.
 */
#ifndef DATAPLANE_WIRE_WIRE_COPY_H
#define DATAPLANE_WIRE_WIRE_COPY_H

#include "dataplane/wire/wire_codec.h"

/* COPY and COPIED have the token of the two nodes' session in their header, as FORWARD has. A
 * stream leads from one worker of an owner to one worker of another node.
 *
 * COPY:     0 number u64 | 8 answered u64 | 16 clock_ms u64 | 24 stream u32 | 28 zero u32
 *           | 32 sections, to the end of the datagram
 * section:  0 copy u64 | 8 partition u16 | 10 record_count u16 | 12 records
 * record:   0 kind u8 | 1 flags u8 | 2 value_size u16 | 4 client_flags u32 | 8 version u64
 *           | 16 key_size u8 | 17 marks u8 | 18 expires_at_ms u48 | 24 key | value
 *
 * COPIED:   0 number u64 | 8 stream u32 | 12 flags u8 | 13 refusal_count u8 | 14 zero u16
 *           | 16 refusals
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
/* A COPY datagram has at most this many sections, each with the records of one partition. */
#define WIRE_COPY_SECTIONS_MAX 32u
#define WIRE_COPIED_HEAD_SIZE 16u
#define WIRE_REFUSAL_SIZE 12u
#define WIRE_REFUSALS_MAX 64u

#define WIRE_COPY_EXPIRY_MAX ((UINT64_C(1) << 48) - 1)

enum wire_copy_kind {
	/* The replica stores the record's value under its key. */
	WIRE_COPY_PUT = 1,
	/* The item gets this version, expiry and client flags. The record's value is the item's
	 * extended metadata, if it has any.
	 */
	WIRE_COPY_TOUCH = 2,
	/* The replica deletes the record's key. */
	WIRE_COPY_REMOVE = 3,
	/* All items are flushed at 'expires_at_ms', or now if that is 0. The record has no key. */
	WIRE_COPY_FLUSH = 4,
	/* The parts of an upload are removed. The value is id u64, count u32; there is no key. */
	WIRE_COPY_PARTS = 5,
	/* The record carries the next bytes of the following PUT's value, and no key. */
	WIRE_COPY_PIECE = 6,
	/* The replica has all writes up to 'version', and compares its copy with the owner's. The
	 * value is items u64, digest u64; there is no key.
	 */
	WIRE_COPY_CHECK = 7,
	/* The record holds the outcome of a client's write, with the status in 'flags'. The value
	 * is tag u64, and the reply's number u64 if it has one; there is no key.
	 */
	WIRE_COPY_ANSWER = 8,
	/* A write whose outcome was queried must be dropped if it arrives within 'ms'. The value is
	 * token u64, session_id u32, sequence u32, ms u32; there is no key.
	 */
	WIRE_COPY_RECALLED = 9,
	/* The item was used for the first time. Only replicas that report WIRE_COPIED_EVICTS are
	 * told.
	 */
	WIRE_COPY_USE = 10,
	/* This is a PUT whose value is followed by extended metadata. */
	WIRE_COPY_PUT_XMETA = 11,
	/* The record stores a value, and also says that the client's write got OK. A u64 that
	 * identifies the write follows the value.
	 */
	WIRE_COPY_PUT_ANSWERED = 12,
	/* The record flushes the database whose number is its value (u8), and has no key. */
	WIRE_COPY_DATABASE_FLUSH = 13,
};

enum wire_copy_flag {
	/* The PUT's value begins with the bytes of the preceding PIECE records. */
	WIRE_COPY_CONTINUED = 0x01,
	/* The PUT or REMOVE is for one part of a large value. */
	WIRE_COPY_PART = 0x10,
	/* The PUT or REMOVE is for the item that names a large value's parts. */
	WIRE_COPY_MANIFEST = 0x20,
};

/* A node ignores the marks of a record that it does not know. */
enum wire_copy_mark {
	/* The item has been used since the key was inserted. */
	WIRE_COPY_USED = 0x01,
	/* The item has been used recently. */
	WIRE_COPY_VISITED = 0x02,
	/* In a CHECK record, this says that the owner has removed all items of flushed databases.
	 */
	WIRE_COPY_SWEPT = 0x04,
	/* No request has caused this REMOVE or FLUSH, so no ANSWER follows it. */
	WIRE_COPY_UNASKED = 0x08,
};

#define WIRE_COPY_TAG_SIZE 8u
#define WIRE_COPY_PARTS_SIZE 12u
#define WIRE_COPY_CHECK_SIZE 16u
#define WIRE_COPY_RECALLED_SIZE 20u
/* An ANSWER's value has this size if the reply's CAS value differs from 'version': tag u64, number
 * u64 or 0, CAS value u64. It needs WIRE_FEATURE_META.
 */
#define WIRE_COPY_ANSWER_CAS_SIZE 24u

enum wire_copied_flag {
	/* The replica has dropped a COPY that came out of order. The owner must resend all
	 * unacknowledged ones.
	 */
	WIRE_COPIED_GAP = 0x01,
	/* The replica is full, and asks the owner to evict, whose partitions are larger than its
	 * own.
	 */
	WIRE_COPIED_CROWDED = 0x02,
	/* The replica may not evict, and has room only for writes under way. The owner must store
	 * no more.
	 */
	WIRE_COPIED_FULL = 0x04,
	/* The replica is full but is freeing memory, as after a flush, so writes are to be
	 * repeated.
	 */
	WIRE_COPIED_FREEING = 0x08,
	/* The replica has received a duplicate of a COPY that it had applied already. */
	WIRE_COPIED_DOUBLE = 0x10,
	/* The replica would evict as an owner, so it asks to be told which items are used. */
	WIRE_COPIED_EVICTS = 0x20,
	/* The bit 0x40 is reserved, because replicas of 0.7.0 always set it. */
	/* Only the index of a full replica lacks room, so writes to existing keys may go on. */
	WIRE_COPIED_NO_NEW_KEYS = 0x80,
};

enum wire_refusal_reason {
	/* The node does not, or no longer, keep the replica that the owner writes to. */
	WIRE_REFUSED_UNKNOWN = 1,
	/* The replica has no memory for the copy. */
	WIRE_REFUSED_NO_SPACE = 2,
	/* The copy differs from the owner's partition. */
	WIRE_REFUSED_DIFFERS = 3,
	/* A record makes no sense, or is of a newer release. */
	WIRE_REFUSED_MALFORMED = 4,
};

struct wire_copy_head {
	uint64_t number;
	uint64_t answered;
	/* This is the owner's item clock. */
	uint64_t clock_ms;
	/* This identifies the stream. A newer one between the same two workers has a higher number.
	 */
	uint32_t stream;
};

/* Encodes the head of a COPY datagram into WIRE_COPY_HEAD_SIZE bytes. */
static inline void wire_copy_head_write(uint8_t *at, const struct wire_copy_head *head)
{
	wire_put_u64(at, head->number);
	wire_put_u64(at + 8, head->answered);
	wire_put_u64(at + 16, head->clock_ms);
	wire_put_u32(at + 24, head->stream);
	wire_put_u32(at + 28, 0);
}

/* Decodes the head of a COPY datagram from WIRE_COPY_HEAD_SIZE bytes. */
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

/* Encodes the header that precedes one partition's records in a COPY. Returns its end. */
static inline uint8_t *wire_copy_section_write(uint8_t *at, const struct wire_copy_section *section)
{
	wire_put_u64(at, section->copy);
	wire_put_u16(at + 8, section->partition);
	wire_put_u16(at + 10, section->record_count);
	return at + WIRE_COPY_SECTION_SIZE;
}

/* Decodes the header before one partition's records. Returns its end, or NULL if it overruns 'end'.
 */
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

/* A record is one change or message that an owner sends to a replica. It does not own the memory of
 * its key and value.
 */
struct wire_copy_record {
	/* This is an enum wire_copy_kind, or a kind of a newer release. */
	uint8_t kind;
	/* These are bits of enum wire_copy_flag. */
	uint8_t flags;
	/* These are bits of enum wire_copy_mark. */
	uint8_t marks;
	uint8_t key_size;
	uint16_t value_size;
	uint32_t client_flags;
	uint64_t version;
	/* The item expires at this time of the item clock, or never if it is 0. The limit is
	 * WIRE_COPY_EXPIRY_MAX.
	 */
	uint64_t expires_at_ms;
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

/* Encodes a record with its key and value into wire_copy_record_size() bytes. Returns their end. */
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

/* Decodes a record without checking its fields. Returns its end, or NULL if it overruns 'end'. */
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
	/* This is an enum wire_refusal_reason. */
	uint16_t reason;
};

struct wire_copied {
	uint64_t number;
	uint32_t stream;
	/* These are bits of enum wire_copied_flag. */
	uint8_t flags;
	/* This many entries of 'refusals' are filled, each for a partition that the replica
	 * refuses.
	 */
	uint8_t refusal_count;
	struct wire_refusal refusals[WIRE_REFUSALS_MAX];
};

#define WIRE_COPIED_SIZE_MAX (WIRE_COPIED_HEAD_SIZE + WIRE_REFUSALS_MAX * WIRE_REFUSAL_SIZE)

/* Encodes a replica's acknowledgement. Returns its size, at most WIRE_COPIED_SIZE_MAX bytes. */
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

/* Decodes a replica's acknowledgement. Returns false if it is cut short or has too many refusals.
 */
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
