/* SPDX-License-Identifier: BSD-3-Clause */
/* Parts in order. After a refusal they are repeated from the first one refused: a part may arrive any number of times. */
#include "dataplane/loadgen/transfer.h"

#include "dataplane/loadgen/value_pattern.h"
#include "dataplane/wire/wire_part.h"

static bool is_write(const struct transfer *transfer)
{
	return operation_rule(transfer->operation.kind)->is_write;
}

/* Whole words, as value_pattern_write_part() needs them. Replies to reads have room for as many. */
static uint32_t part_size(const struct transfer *transfer)
{
	return wire_put_part_room(transfer->datagram_size, transfer->format->key_size) & ~7u;
}

static uint32_t size_at(const struct transfer *transfer, uint32_t offset)
{
	uint32_t left = transfer->total - offset;

	return left < part_size(transfer) ? left : part_size(transfer);
}

bool transfer_next(struct transfer *transfer, uint32_t *step)
{
	if (transfer->total == 0 && is_write(transfer))
		transfer->total = operation_value_size(transfer->format, &transfer->operation);
	if (transfer->has_result ||
	    (transfer->open > 0 && (transfer->goes_back || transfer->next >= transfer->total)))
		return false;
	transfer->goes_back = false;
	transfer->open++;
	if (is_write(transfer) && transfer->next >= transfer->total) {
		*step = TRANSFER_PUBLISH;
		return true;
	}
	*step = transfer->next;
	transfer->next += part_size(transfer);
	return true;
}

/* ---- requests ---- */

/* Writes a part's request up to its value of 'size' bytes; returns where that goes. */
static uint8_t *write_part_head(const struct transfer *transfer, uint8_t opcode, uint32_t size,
				uint8_t *at)
{
	uint16_t key_size = transfer->format->key_size;

	wire_put_u64(at, (uint64_t)opcode << 56 | (uint64_t)key_size << 32 | size);
	at += WIRE_REQUEST_OP_SIZE;
	operation_key_write(at, key_size, transfer->operation.space, transfer->operation.key);
	return at + key_size;
}

static uint8_t *write_put_part(const struct transfer *transfer, uint32_t offset, uint8_t *at)
{
	const struct wire_put_part part = { transfer->upload, transfer->total, offset,
					    (uint16_t)part_size(transfer) };
	uint32_t size = size_at(transfer, offset);

	at = write_part_head(transfer, WIRE_PUT_PART, WIRE_PUT_PART_SIZE + size, at);
	wire_put_part_write(at, &part);
	at += WIRE_PUT_PART_SIZE;
	value_pattern_write_part(at, offset, size, transfer->operation.key,
				 operation_write_number(&transfer->operation));
	return at + size;
}

uint8_t *transfer_write(const struct transfer *transfer, uint32_t step, uint8_t *at)
{
	if (step == TRANSFER_PUBLISH) {
		at = operation_write_head(transfer->format, &transfer->operation, WIRE_UPLOAD,
					  WIRE_UPLOAD_SIZE, at);
		wire_upload_write(at, &(struct wire_upload){ transfer->upload, transfer->total });
		return at + WIRE_UPLOAD_SIZE;
	}
	if (is_write(transfer))
		return write_put_part(transfer, step, at);
	at = write_part_head(transfer, WIRE_GET_PART, WIRE_GET_PART_SIZE, at);
	wire_get_part_write(at, &(struct wire_get_part){ step, part_size(transfer) });
	return at + WIRE_GET_PART_SIZE;
}

/* ---- replies ---- */

void transfer_stop(struct transfer *transfer, uint8_t status)
{
	if (!transfer->has_result)
		transfer->result.status = status;
	transfer->has_result = true;
}

/* Returns false. */
static bool go_back(struct transfer *transfer, uint32_t step)
{
	transfer->goes_back = true;
	if (step < transfer->next)
		transfer->next = step;
	if (transfer->next == 0 && !is_write(transfer))
		transfer->total = 0;
	return false;
}

/* The first part tells the size and the version. A part of another version shows that the value was overwritten. */
static bool take_bytes(struct transfer *transfer, uint32_t offset,
		       const struct wire_reply_op *reply)
{
	bool has_total = reply->status == WIRE_OK && reply->value_size >= WIRE_PART_TOTAL_SIZE;
	struct wire_reply_op *result = &transfer->result;

	if (offset == 0 && has_total) {
		transfer->total = wire_get_u32(reply->value);
		*result = (struct wire_reply_op){ .version = reply->version,
						  .value = transfer->bytes,
						  .value_size = transfer->total };
	}
	if (!has_total || reply->version != result->version || offset > transfer->total ||
	    reply->value_size != WIRE_PART_TOTAL_SIZE + size_at(transfer, offset))
		return go_back(transfer, 0);
	if (transfer->total > transfer->room)
		transfer_stop(transfer, WIRE_TOO_LARGE);
	else if (transfer->bytes)
		memcpy(transfer->bytes + offset, reply->value + WIRE_PART_TOTAL_SIZE,
		       size_at(transfer, offset));
	if (transfer->open == 0 && transfer->next >= transfer->total && !transfer->goes_back)
		transfer_stop(transfer, WIRE_OK);
	return true;
}

bool transfer_take(struct transfer *transfer, uint32_t step, const struct wire_reply_op *reply)
{
	uint8_t status = reply->status;

	transfer->open--;
	if (transfer->has_result)
		return true;
	if (status == WIRE_RETRY || status == WIRE_NOT_OWNER || status == WIRE_UNAVAILABLE)
		return go_back(transfer, step);
	if (status == WIRE_NO_UPLOAD)
		return go_back(transfer, 0);
	/* a value that has become shorter refuses later offsets */
	if (!is_write(transfer) && (status == WIRE_OK || (status == WIRE_BAD_REQUEST && step > 0)))
		return take_bytes(transfer, step, reply);
	if (status != WIRE_OK || step == TRANSFER_PUBLISH) {
		transfer->result.version = reply->version;
		transfer_stop(transfer, status);
	}
	return true;
}
