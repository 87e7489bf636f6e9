/* SPDX-License-Identifier: BSD-3-Clause */
/* The batches of a scan on their way to a partition's target, and their acknowledgements. */
#ifndef CONTROLPLANE_MIGRATION_SYNC_SYNC_RECORD_H
#define CONTROLPLANE_MIGRATION_SYNC_SYNC_RECORD_H

#include <assert.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "controlplane/migration/sync/migration.h"
#include "controlplane/migration/sync/sync_frame.h"
#include "storage/item.h"

/* The payload of a BATCH frame, numbers in network byte order:
 *
 *      0      8          12           14         16       24       28
 *      +------+----------+------------+----------+--------+--------+=========+
 *      | job  | attempt  | partition  | reserved | first  | count  | records |
 *      +------+----------+------------+----------+--------+--------+=========+
 *
 * 'first' is the batch's number, from 1 without gaps.
 *
 * A record:
 *
 *      0          8                 14            16          17     18
 *      +----------+-----------------+-------------+-----------+------+=====+=======+
 *      | version  | expires at (ms) | value size  | key size  | flags| key | value |
 *      +----------+-----------------+-------------+-----------+------+=====+=======+
 *
 * Flags: 0x01 a tombstone; 0x02 the value ends with 4 bytes of client flags, which are not 0; 0x04 a part, 0x10 the manifest of a
 * large value (storage/large_value.h); 0x08 a flush of the partition, at once or when 'expires at' has come; 0x20 extended metadata (storage/item.h)
 * follows the value, before the client flags. A flush with a value of one byte is that of this database.
 *
 * The value size has 14 bits; above them 0x4000 is ITEM_USED and 0x8000 is
 * ITEM_VISITED. The flags 0x40 and 0x80 are free for further marks.
 */
#define SYNC_BATCH_HEADER_SIZE 28u
#define SYNC_RECORD_HEADER_SIZE 18u
#define SYNC_CLIENT_FLAGS_SIZE 4u
#define SYNC_RECORD_SIZE_MAX                                                                       \
	(SYNC_RECORD_HEADER_SIZE + KEY_SIZE_MAX + ITEM_BODY_SIZE_MAX + SYNC_CLIENT_FLAGS_SIZE)

/* Bytes that any single record needs, in a frame of its own. */
#define SYNC_BATCH_FRAME_SIZE_MIN                                                                  \
	(SYNC_FRAME_HEADER_SIZE + SYNC_BATCH_HEADER_SIZE + SYNC_RECORD_SIZE_MAX)

static_assert(SYNC_BATCH_FRAME_SIZE_MIN <= SYNC_FRAME_SIZE_MAX, "a frame holds any record");

struct record; /* storage/record.h */

struct sync_batch {
	uint64_t job;
	uint32_t attempt;
	uint32_t partition;
	uint64_t first;
	uint32_t count; /* records */
	uint32_t records_size;
	const uint8_t *records;
};

/* Puts a frame together in the caller's buffer. Thread safety: none. */
struct sync_batch_writer {
	uint8_t *bytes;
	size_t size_max;
	size_t size;
	uint32_t count;
};

/* 'size_max' is SYNC_BATCH_FRAME_SIZE_MIN..SYNC_FRAME_SIZE_MAX bytes. */
void sync_batch_writer_init(struct sync_batch_writer *writer, uint8_t *bytes, size_t size_max);

/* False, and nothing changed, when the record does not fit any more. */
bool sync_batch_writer_add(struct sync_batch_writer *writer, const struct record *record);
/* Adds the records of 'count' items, which must fit. */
void sync_batch_writer_add_items(struct sync_batch_writer *writer, const struct item *const *items,
				 uint32_t count);

/* Completes the frame: 'batch' says job, attempt, partition and first. Returns its size. */
size_t sync_batch_writer_finish(struct sync_batch_writer *writer, const struct sync_batch *batch);

/* Reads the payload of 'frame', which must be a BATCH, and checks every record, so that
 * no malformed batch is ever applied in part. 0, or -EINVAL. '*batch' points into the frame.
 */
int sync_batch_decode(struct sync_batch *batch, const struct sync_frame *frame);

/* Walks the records of a decoded batch; '*offset' is 0 at the start. False after the last one. */
bool sync_batch_next(const struct sync_batch *batch, size_t *offset, struct record *record);

/* The payload of an ACK frame: job (8 bytes), batch (8), partition (2), reason (2). Bytes behind these are for later versions. */
struct sync_ack {
	uint64_t job;
	uint64_t batch; /* all up to this one are applied */
	uint32_t partition;
	enum migration_reason reason; /* why no more are taken */
};

#define SYNC_ACK_FRAME_SIZE (SYNC_FRAME_HEADER_SIZE + 20u)

void sync_ack_encode(const struct sync_ack *ack, uint8_t bytes[SYNC_ACK_FRAME_SIZE]);
/* 0 or -EINVAL. */
int sync_ack_decode(struct sync_ack *ack, const struct sync_frame *frame);

#endif
