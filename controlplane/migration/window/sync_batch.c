/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes and checks the headers of batches and acknowledgements. */
#include "controlplane/migration/window/sync_batch.h"

#include <errno.h>

#include "dataplane/wire/wire_codec.h"
#include "storage/record.h"

enum batch_offset {
	AT_JOB = 0,
	AT_ATTEMPT = 8,
	AT_PARTITION = 12,
	AT_RESERVED = 14,
	AT_FIRST = 16,
	AT_COUNT = 24,
};
static_assert((unsigned)AT_COUNT + sizeof(uint32_t) == SYNC_BATCH_HEADER_SIZE,
	      "the records follow their count");

#define RECORDS_AT (SYNC_FRAME_HEADER_SIZE + SYNC_BATCH_HEADER_SIZE)

void sync_batch_writer_init(struct sync_batch_writer *writer, uint8_t *bytes, size_t size_max)
{
	assert(size_max >= SYNC_BATCH_FRAME_SIZE_MIN && size_max <= SYNC_FRAME_SIZE_MAX);
	writer->bytes = bytes;
	writer->size_max = size_max;
	writer->size = RECORDS_AT;
	writer->count = 0;
}

size_t sync_batch_writer_finish(struct sync_batch_writer *writer, const struct sync_batch *batch)
{
	uint8_t *at = writer->bytes + SYNC_FRAME_HEADER_SIZE;

	wire_put_u64(at + AT_JOB, batch->job);
	wire_put_u32(at + AT_ATTEMPT, batch->attempt);
	wire_put_u16(at + AT_PARTITION, (uint16_t)batch->partition);
	wire_put_u16(at + AT_RESERVED, 0);
	wire_put_u64(at + AT_FIRST, batch->first);
	wire_put_u32(at + AT_COUNT, writer->count);
	return sync_frame_seal(writer->bytes, SYNC_FRAME_BATCH,
			       writer->size - SYNC_FRAME_HEADER_SIZE);
}

static bool records_are_valid(const struct sync_batch *batch)
{
	struct record record;
	size_t offset = 0;

	for (uint32_t i = 0; i < batch->count; i++) {
		size_t size = sync_record_read(batch->records + offset,
					       batch->records_size - offset, &record);

		if (size == 0)
			return false;
		offset += size;
	}
	return offset == batch->records_size;
}

int sync_batch_decode(struct sync_batch *batch, const struct sync_frame *frame)
{
	const uint8_t *at = frame->payload;

	if (frame->kind != SYNC_FRAME_BATCH || frame->size < SYNC_BATCH_HEADER_SIZE)
		return -EINVAL;
	batch->job = wire_get_u64(at + AT_JOB);
	batch->attempt = wire_get_u32(at + AT_ATTEMPT);
	batch->partition = wire_get_u16(at + AT_PARTITION);
	batch->first = wire_get_u64(at + AT_FIRST);
	batch->count = wire_get_u32(at + AT_COUNT);
	batch->records = at + SYNC_BATCH_HEADER_SIZE;
	batch->records_size = frame->size - SYNC_BATCH_HEADER_SIZE;
	if (batch->job == 0 || batch->attempt == 0 || batch->partition >= PARTITION_COUNT_MAX ||
	    batch->first == 0 || batch->count == 0 || batch->first > UINT64_MAX - batch->count)
		return -EINVAL;
	return records_are_valid(batch) ? 0 : -EINVAL;
}

bool sync_batch_next(const struct sync_batch *batch, size_t *offset, struct record *record)
{
	size_t size =
		sync_record_read(batch->records + *offset, batch->records_size - *offset, record);

	*offset += size;
	return size > 0;
}

enum ack_offset { AT_ACK_BATCH = 8, AT_ACK_PARTITION = 16, AT_ACK_REASON = 18 };

void sync_ack_encode(const struct sync_ack *ack, uint8_t bytes[SYNC_ACK_FRAME_SIZE])
{
	uint8_t *at = bytes + SYNC_FRAME_HEADER_SIZE;

	wire_put_u64(at + AT_JOB, ack->job);
	wire_put_u64(at + AT_ACK_BATCH, ack->batch);
	wire_put_u16(at + AT_ACK_PARTITION, (uint16_t)ack->partition);
	wire_put_u16(at + AT_ACK_REASON, (uint16_t)ack->reason);
	sync_frame_seal(bytes, SYNC_FRAME_ACK, SYNC_ACK_FRAME_SIZE - SYNC_FRAME_HEADER_SIZE);
}

int sync_ack_decode(struct sync_ack *ack, const struct sync_frame *frame)
{
	const uint8_t *at = frame->payload;
	uint32_t reason;

	if (frame->kind != SYNC_FRAME_ACK ||
	    frame->size < SYNC_ACK_FRAME_SIZE - SYNC_FRAME_HEADER_SIZE)
		return -EINVAL;
	reason = wire_get_u16(at + AT_ACK_REASON);
	ack->job = wire_get_u64(at + AT_JOB);
	ack->batch = wire_get_u64(at + AT_ACK_BATCH);
	ack->partition = wire_get_u16(at + AT_ACK_PARTITION);
	ack->reason = reason < MIGRATION_OTHER ? (enum migration_reason)reason : MIGRATION_OTHER;
	return ack->job != 0 && ack->partition < PARTITION_COUNT_MAX ? 0 : -EINVAL;
}
