/* SPDX-License-Identifier: BSD-3-Clause */
/* Encodes and decodes META, which wraps an operation with the options of memcached's meta commands.
 * The owner executes it atomically. The functions touch only their arguments, so any thread may
 * call them.
 */
#ifndef DATAPLANE_WIRE_WIRE_META_H
#define DATAPLANE_WIRE_WIRE_META_H

#include "dataplane/wire/wire_codec.h"

/* An item's CAS value is its version, unless extended metadata (storage/memory/item.h) tells another one.
 * With BY_CAS an operation compares and tells CAS values instead of versions, and a touch leaves
 * the CAS value as it is.
 *
 * META has the flags, key and value of the operation in it: GET, DELETE, SET, ADD, REPLACE, CAS or
 * COUNT. Behind that value:
 *
 *      0 opcode u8 | 1 mode u8 | 2 zero u16 | 4 initial_ttl_s u32 | 8 renew_s u32
 *      | 12 client_flags u32 | 16 cas u64
 *
 * If bit 0x8000 is set in the place of the zero, the 47 bits after it are a date for an item that
 * the operation creates: see wire_date.h.
 *
 * Its reply is that of the operation. But GET's OK has:
 *   0 ttl_s u32 | 4 size u32 | 8 client_flags u32 | 12 the value, if it is wanted and fits
 */
#define WIRE_META_SIZE 24u
#define WIRE_META_FOUND_SIZE 12u

#define WIRE_META_IS_DATE (UINT64_C(1) << 47)
/* As the ttl_s of a reply, this means that the item never expires. */
#define WIRE_META_NEVER UINT32_MAX
/* As initial_ttl_s, this means that the new item expires at once. */
#define WIRE_META_OVER UINT32_MAX

enum wire_meta_mode {
	/* GET returns the value. */
	WIRE_META_VALUE = 0x01,
	/* GET does not mark the item as used. */
	WIRE_META_PEEK = 0x02,
	/* GET and COUNT create a missing item, which lives for initial_ttl_s. */
	WIRE_META_CREATE = 0x04,
	/* The item expires at once, instead of getting a time to live. */
	WIRE_META_EXPIRE = 0x08,
	/* GET decides by the new time to live, not the old one, whether the client is to renew the
	 * item.
	 */
	WIRE_META_RENEW_LATER = 0x10,
	/* DELETE marks the item as stale instead of removing it. A CAS with a lower CAS value than
	 * the item's stores its value as stale.
	 */
	WIRE_META_INVALIDATE = 0x20,
	/* DELETE keeps the key, with an empty value and client_flags. */
	WIRE_META_EMPTY = 0x40,
	/* SET, ADD, REPLACE and CAS store a hash: see wire_hash.h. */
	WIRE_META_HASH = 0x80,
};

struct wire_meta {
	/* These are bits of enum wire_meta_mode. */
	uint8_t mode;
	/* An item that the operation creates lives for this many seconds, or for ever with 0. */
	uint32_t initial_ttl_s;
	/* GET tells the client to recompute an item that has fewer seconds left than this. */
	uint32_t renew_s;
	uint32_t client_flags;
	/* A new or changed item gets this CAS value. With 0, its version serves as that. */
	uint64_t cas;
	/* Unless this is 0, an item that the operation creates expires at this time of the item
	 * clock.
	 */
	uint64_t initial_date_ms;
};

/* Wraps 'op' in a META operation by appending 'meta' to its value. That value is at 'value', with
 * room for WIRE_META_SIZE more bytes.
 */
static inline void wire_meta_wrap(struct wire_request_op *op, uint8_t *value,
				  const struct wire_meta *meta)
{
	uint8_t *at = value + op->value_size;

	wire_put_u64(at, (uint64_t)op->opcode << 56 | (uint64_t)meta->mode << 48 |
				 (meta->initial_date_ms ? WIRE_META_IS_DATE | meta->initial_date_ms
							: meta->initial_ttl_s));
	wire_put_u32(at + 8, meta->renew_s);
	wire_put_u32(at + 12, meta->client_flags);
	wire_put_u64(at + 16, meta->cas);
	op->opcode = WIRE_META;
	op->value = value;
	op->value_size += WIRE_META_SIZE;
}

/* Turns a META into the operation that it wraps, and returns its options. Its value must have at
 * least WIRE_META_SIZE bytes.
 */
static inline struct wire_meta wire_meta_unwrap(struct wire_request_op *op)
{
	const uint8_t *at = op->value + op->value_size - WIRE_META_SIZE;
	const uint64_t head = wire_get_u64(at);

	op->opcode = at[0];
	op->value_size -= WIRE_META_SIZE;
	return (struct wire_meta){ .mode = at[1],
				   .initial_ttl_s = wire_get_u32(at + 4),
				   .renew_s = wire_get_u32(at + 8),
				   .client_flags = wire_get_u32(at + 12),
				   .cas = wire_get_u64(at + 16),
				   .initial_date_ms = head & WIRE_META_IS_DATE
							      ? head % WIRE_META_IS_DATE
							      : 0 };
}

/* Returns the wrapped opcode for a META, and the operation's own otherwise. */
static inline uint8_t wire_meta_opcode(const struct wire_request_op *op)
{
	return op->opcode == WIRE_META ? op->value[op->value_size - WIRE_META_SIZE] : op->opcode;
}

/* Returns whether the version field of its reply may be a CAS value, which says nothing about the
 * order of writes.
 */
static inline bool wire_tells_cas(const struct wire_request_op *op)
{
	return op->opcode == WIRE_META || (op->flags & WIRE_BY_CAS);
}

#define WIRE_TRAILER_SIZE_MAX (WIRE_CLIENT_FLAGS_SIZE + WIRE_META_SIZE)

/* Returns how many bytes follow the item's value in a write: client flags, and META's options. */
static inline uint32_t wire_trailer_size(const struct wire_request_op *op)
{
	return (op->flags & WIRE_CLIENT_FLAGS ? WIRE_CLIENT_FLAGS_SIZE : 0) +
	       (op->opcode == WIRE_META ? WIRE_META_SIZE : 0);
}

struct wire_meta_found {
	/* The item had this many seconds left before the operation, rounded up, or WIRE_META_NEVER.
	 */
	uint32_t ttl_s;
	/* The item's value has this many bytes. */
	uint32_t size;
	uint32_t client_flags;
};

static inline void wire_meta_found_write(uint8_t *at, const struct wire_meta_found *found)
{
	wire_put_u32(at, found->ttl_s);
	wire_put_u32(at + 4, found->size);
	wire_put_u32(at + 8, found->client_flags);
}

static inline struct wire_meta_found wire_meta_found_read(const uint8_t *at)
{
	return (struct wire_meta_found){ wire_get_u32(at), wire_get_u32(at + 4),
					 wire_get_u32(at + 8) };
}

#endif
