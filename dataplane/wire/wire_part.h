/* SPDX-License-Identifier: BSD-3-Clause */
/* Encodes and decodes GET_PART, PUT_PART and UPLOAD, which move a value that fits no datagram in
 * parts. The functions touch only their arguments, so any thread may call them.
 */
#ifndef DATAPLANE_WIRE_WIRE_PART_H
#define DATAPLANE_WIRE_WIRE_PART_H

#include "dataplane/wire/wire_codec.h"

/* GET_PART, request:  0 offset u32 | 4 size u32: bytes wanted; 0 = as many as the reply takes
 * GET_PART, OK:       0 total u32: bytes of the whole value
 *                     | 4 bytes from 'offset' on, perhaps fewer than wanted
 *
 * PUT_PART, request:  0 upload u32 | 4 total u32 | 8 offset u32 | 12 part_size u16 | 14 zero u16
 *                     | 16 bytes
 * A write with UPLOAD: 0 upload u32 | 4 total u32
 * NO_UPLOAD:          0 offset u32: of the first part that is missing, 0 if that is not known
 */
#define WIRE_GET_PART_SIZE 8u
#define WIRE_PART_TOTAL_SIZE 4u
#define WIRE_PUT_PART_SIZE 16u
#define WIRE_UPLOAD_SIZE 8u
#define WIRE_MISSING_SIZE 4u

/* Every part but the last has at least this many bytes. */
#define WIRE_PART_SIZE_MIN 256u
/* A node stores large values in parts of this many bytes, so requests of that size cost it least.
 */
#define WIRE_PART_SIZE_BEST 8164u
/* One session may have this many uploads open at a worker. */
#define WIRE_UPLOADS_MAX 4u

struct wire_get_part {
	uint32_t offset;
	uint32_t size;
};

static inline void wire_get_part_write(uint8_t *value, const struct wire_get_part *part)
{
	wire_put_u32(value, part->offset);
	wire_put_u32(value + 4, part->size);
}

static inline struct wire_get_part wire_get_part_read(const uint8_t *value)
{
	return (struct wire_get_part){ wire_get_u32(value), wire_get_u32(value + 4) };
}

/* This begins the value of a PUT_PART. The part's bytes follow it. */
struct wire_put_part {
	/* The client gives each upload a new number. */
	uint32_t upload;
	/* The whole value has this many bytes. */
	uint32_t total;
	/* The part begins at this byte of the whole value. It is a multiple of 'part_size'. */
	uint32_t offset;
	/* Every part but the last has this many bytes. */
	uint16_t part_size;
};

static inline void wire_put_part_write(uint8_t *value, const struct wire_put_part *part)
{
	wire_put_u32(value, part->upload);
	wire_put_u32(value + 4, part->total);
	wire_put_u32(value + 8, part->offset);
	wire_put_u16(value + 12, part->part_size);
	wire_put_u16(value + 14, 0);
}

static inline struct wire_put_part wire_put_part_read(const uint8_t *value)
{
	return (struct wire_put_part){
		.upload = wire_get_u32(value),
		.total = wire_get_u32(value + 4),
		.offset = wire_get_u32(value + 8),
		.part_size = wire_get_u16(value + 12),
	};
}

struct wire_upload {
	uint32_t upload;
	uint32_t total;
};

static inline void wire_upload_write(uint8_t *value, const struct wire_upload *upload)
{
	wire_put_u32(value, upload->upload);
	wire_put_u32(value + 4, upload->total);
}

static inline struct wire_upload wire_upload_read(const uint8_t *value)
{
	return (struct wire_upload){ wire_get_u32(value), wire_get_u32(value + 4) };
}

/* An owner describes the value in its TOO_LARGE to a GET, if the reply has room and the client is
 * a node or takes segments. The version is never a CAS value.
 *
 *      0 version u64 | 8 size u32 | 12 client_flags u32
 */
#define WIRE_DESCRIPTOR_SIZE 16u

struct wire_descriptor {
	/* This is the item's version, or 0 if there is no descriptor. */
	uint64_t version;
	uint32_t size;
	uint32_t client_flags;
	/* The value is a hash of Redis. On the wire this is a flag of the reply. */
	bool is_hash;
};

static inline void wire_descriptor_write(uint8_t *value, const struct wire_descriptor *descriptor)
{
	wire_put_u64(value, descriptor->version);
	wire_put_u32(value + 8, descriptor->size);
	wire_put_u32(value + 12, descriptor->client_flags);
}

/* No node has a larger value than this, whatever its settings are. */
#define WIRE_TRANSFER_SIZE_MAX (16u << 20)

/* Returns the reply's descriptor, or all zeros if it has no valid one. */
static inline struct wire_descriptor wire_descriptor_of(const struct wire_reply_op *reply)
{
	const uint8_t *value = reply->value;

	if (reply->status != WIRE_TOO_LARGE || reply->value_size < WIRE_DESCRIPTOR_SIZE ||
	    wire_get_u64(value) == 0 || wire_get_u32(value + 8) - 1 >= WIRE_TRANSFER_SIZE_MAX)
		return (struct wire_descriptor){ 0 };
	return (struct wire_descriptor){ wire_get_u64(value), wire_get_u32(value + 8),
					 wire_get_u32(value + 12), reply->flags & WIRE_REPLY_HASH };
}

/* Returns the bytes of the value that a PUT_PART of a key of 'key_size' bytes can bring in a
 * datagram of 'datagram_size'.
 */
static inline uint32_t wire_put_part_room(uint32_t datagram_size, uint32_t key_size)
{
	return datagram_size - WIRE_HEADER_SIZE - WIRE_REQUEST_OP_SIZE - key_size -
	       WIRE_PUT_PART_SIZE;
}

/* Returns the bytes of the value that fit a reply to GET_PART in a datagram of 'datagram_size'. */
static inline uint32_t wire_get_part_room(uint32_t datagram_size)
{
	return datagram_size - WIRE_HEADER_SIZE - WIRE_REPLY_OP_SIZE - WIRE_PART_TOTAL_SIZE;
}

#endif
