/* SPDX-License-Identifier: BSD-3-Clause */
/* The batches and acknowledgements of release 0.4.0, as frames. */
#ifndef CONTROLPLANE_MIGRATION_WINDOW_SYNC_BATCH_H
#define CONTROLPLANE_MIGRATION_WINDOW_SYNC_BATCH_H

#include "controlplane/migration/sync/migration.h"
#include "controlplane/migration/sync/sync_record.h"
#include "controlplane/migration/window/sync_frame.h"

/* The payload of a BATCH frame, numbers in network byte order:
 *
 *      0      8          12           14         16       24       28
 *      +------+----------+------------+----------+--------+--------+=========+
 *      | job  | attempt  | partition  | reserved | first  | count  | records |
 *      +------+----------+------------+----------+--------+--------+=========+
 *
 * 'first' is the batch's number, from 1 without gaps.
 */
#define SYNC_BATCH_HEADER_SIZE 28u
/* Bytes that any single record needs, in a frame of its own. */
#define SYNC_BATCH_FRAME_SIZE_MIN                                                                  \
	(SYNC_FRAME_HEADER_SIZE + SYNC_BATCH_HEADER_SIZE + SYNC_RECORD_SIZE_MAX)

static_assert(SYNC_BATCH_FRAME_SIZE_MIN <= SYNC_FRAME_SIZE_MAX, "a frame holds any record");

struct sync_batch {
	uint64_t job;
	uint32_t attempt;
	uint32_t partition;
	uint64_t first;
	uint32_t count; /* records */
	uint32_t records_size;
	const uint8_t *records;
};

/* 'size_max' is SYNC_BATCH_FRAME_SIZE_MIN..SYNC_FRAME_SIZE_MAX bytes. */
void sync_batch_writer_init(struct sync_batch_writer *writer, uint8_t *bytes, size_t size_max);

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
