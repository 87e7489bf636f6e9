/* SPDX-License-Identifier: BSD-3-Clause */
/* Windows of parts. */
#include "dataplane/client/client_transfer.h"

#include <stdlib.h>
#include <string.h>

#include "dataplane/client/client.h"
#include "dataplane/wire/wire_format.h"
#include "dataplane/wire/wire_opcode.h"

static uint32_t smaller(uint32_t a, uint32_t b)
{
	return a < b ? a : b;
}

/* ---- parts ---- */

static struct client_operation *make_get(const struct client_transfer *transfer, uint32_t offset,
					 uint32_t size)
{
	const struct wire_request_op op = {
		.opcode = WIRE_GET_PART,
		.flags = (uint8_t)((transfer->version ? WIRE_HAS_VERSION : 0) |
				   (transfer->operation->wire[1] & WIRE_CLIENT_FLAGS)),
		.version = transfer->version,
		.key = client_operation_key(transfer->operation),
		.key_size = transfer->operation->key_size,
	};
	const struct wire_get_part asked = { offset, size };
	struct client_operation *part = client_operation_make(&op, WIRE_GET_PART_SIZE);

	if (part)
		wire_get_part_write(client_operation_value(part), &asked);
	return part;
}

static struct client_operation *make_put(const struct client_transfer *transfer, uint32_t offset,
					 uint32_t size)
{
	const struct wire_request_op op = {
		.opcode = WIRE_PUT_PART,
		.key = client_operation_key(transfer->operation),
		.key_size = transfer->operation->key_size,
	};
	const struct wire_put_part sent = { .upload = transfer->upload,
					    .total = transfer->total,
					    .offset = offset,
					    .part_size = (uint16_t)transfer->part_size };
	struct client_operation *part = client_operation_make(&op, WIRE_PUT_PART_SIZE + size);

	if (!part)
		return NULL;
	wire_put_part_write(client_operation_value(part), &sent);
	memcpy(client_operation_value(part) + WIRE_PUT_PART_SIZE, transfer->bytes + offset, size);
	return part;
}

/* False: there is no memory, and the operation ends. */
static bool send_part(struct godwit *client, struct client_transfer *transfer, uint32_t offset,
		      uint32_t size)
{
	struct client_operation *part = transfer->is_upload ? make_put(transfer, offset, size)
							    : make_get(transfer, offset, size);

	if (!part) {
		client_complete_later(client, transfer->operation, GODWIT_NO_MEMORY);
		return false;
	}
	part->part_of = transfer;
	part->is_part = true;
	part->part_offset = offset;
	part->part_size = size;
	part->is_alone = true;
	part->deadline_us = transfer->operation->deadline_us;
	TAILQ_INSERT_AFTER(&client->live, transfer->operation, part, live_link);
	TAILQ_INSERT_TAIL(&transfer->parts, part, part_link);
	transfer->part_count++;
	client_route(client, part);
	return true;
}

/* Before the size of a value that comes is known, one part alone is asked for. */
static void send_parts(struct godwit *client, struct client_transfer *transfer)
{
	if (!transfer->is_total_known) {
		send_part(client, transfer, 0, transfer->part_size);
		return;
	}
	while (transfer->part_count < CLIENT_PARTS_MAX && transfer->next < transfer->total) {
		uint32_t offset = transfer->next;
		uint32_t size = smaller(transfer->total - offset, transfer->part_size);

		transfer->next += size;
		if (!send_part(client, transfer, offset, size))
			return;
	}
}

static void forget_part(struct client_transfer *transfer, struct client_operation *part)
{
	TAILQ_REMOVE(&transfer->parts, part, part_link);
	transfer->part_count--;
	part->part_of = NULL;
}

/* Takes back all parts that are under way. */
static void cancel_parts(struct godwit *client, struct client_transfer *transfer)
{
	struct client_operation *next;

	for (struct client_operation *part = TAILQ_FIRST(&transfer->parts); part; part = next) {
		next = TAILQ_NEXT(part, part_link);
		forget_part(transfer, part);
		client_detach(client, part);
		TAILQ_REMOVE(&client->live, part, live_link);
		free(part);
	}
}

/* ---- turns ---- */

static void start_next(struct godwit *client)
{
	struct client_transfer *transfer;

	TAILQ_FOREACH(transfer, &client->transfers, link)
	{
		if (client->transfers_active == CLIENT_TRANSFERS_MAX)
			return;
		if (transfer->is_active)
			continue;
		transfer->is_active = true;
		client->transfers_active++;
		send_parts(client, transfer);
	}
}

static struct client_transfer *begin(struct godwit *client, const struct client_session *session,
				     struct client_operation *operation)
{
	struct client_transfer *transfer = calloc(1, sizeof(*transfer));

	if (!transfer)
		return NULL;
	transfer->operation = operation;
	transfer->total_max = session->large_value_size_max;
	TAILQ_INIT(&transfer->parts);
	TAILQ_INSERT_TAIL(&client->transfers, transfer, link);
	operation->transfer = transfer;
	return transfer;
}

void client_transfer_end(struct godwit *client, struct client_operation *operation)
{
	struct client_transfer *transfer = operation->transfer;

	operation->transfer = NULL;
	cancel_parts(client, transfer);
	TAILQ_REMOVE(&client->transfers, transfer, link);
	client->transfers_active -= transfer->is_active;
	free(transfer->value);
	free(transfer);
	if (client->pending_max > 0) /* the handle is not being closed */
		start_next(client);
}

/* ---- a value that goes ---- */

/* The caller's operation as it follows the parts: its value is the number of the upload and the size. */
static void write_publication(struct client_transfer *transfer)
{
	const struct client_operation *operation = transfer->operation;
	const struct wire_upload upload = { transfer->upload, transfer->total };
	uint32_t client_flags_size = operation->value_size - transfer->total;
	uint32_t head_size = operation->wire_size - operation->value_size;
	uint8_t *at = transfer->publication;

	memcpy(at, operation->wire, head_size);
	at[1] |= WIRE_UPLOAD;
	wire_put_u32(at + 4, WIRE_UPLOAD_SIZE + client_flags_size);
	wire_upload_write(at + head_size, &upload);
	memcpy(at + head_size + WIRE_UPLOAD_SIZE, transfer->bytes + transfer->total,
	       client_flags_size);
	transfer->publication_size = head_size + WIRE_UPLOAD_SIZE + client_flags_size;
}

/* A part with its head is a value like any other: it fits the datagram and the node's limit. */
static uint32_t put_part_size(const struct client_session *session,
			      const struct client_operation *operation)
{
	if (session->value_size_max < WIRE_PUT_PART_SIZE)
		return 0;
	return smaller(wire_put_part_room(session->datagram_size_max, operation->key_size),
		       session->value_size_max - WIRE_PUT_PART_SIZE);
}

static bool can_go_in_parts(const struct client_session *session,
			    const struct client_operation *operation)
{
	return wire_opcode_rule(operation->opcode)->stores_value && !operation->transfer &&
	       session->large_value_size_max > 0 &&
	       operation->value_size <= session->large_value_size_max + WIRE_CLIENT_FLAGS_SIZE &&
	       put_part_size(session, operation) >= WIRE_PART_SIZE_MIN;
}

bool client_transfer_write(struct godwit *client, const struct client_session *session,
			   struct client_operation *operation)
{
	bool has_client_flags = operation->wire[1] & WIRE_CLIENT_FLAGS;
	struct client_transfer *transfer;

	if (!can_go_in_parts(session, operation))
		return false;
	transfer = begin(client, session, operation);
	if (!transfer)
		return false;
	client_detach(client, operation);
	transfer->is_upload = true;
	transfer->is_total_known = true;
	transfer->upload = ++client->upload_number;
	transfer->total = operation->value_size - (has_client_flags ? WIRE_CLIENT_FLAGS_SIZE : 0);
	transfer->bytes = operation->wire + operation->wire_size - operation->value_size;
	transfer->part_size = put_part_size(session, operation);
	write_publication(transfer);
	start_next(client);
	return true;
}

static void publish(struct godwit *client, struct client_transfer *transfer)
{
	struct client_operation *operation = transfer->operation;

	operation->wire = transfer->publication;
	operation->wire_size = transfer->publication_size;
	operation->value_size = WIRE_UPLOAD_SIZE;
	operation->is_alone = true;
	client_route(client, operation);
}

static void take_put(struct godwit *client, struct client_transfer *transfer, uint32_t size)
{
	transfer->done += size;
	if (transfer->done == transfer->total)
		publish(client, transfer);
	else
		send_parts(client, transfer);
}

static void send_all_again(struct godwit *client, struct client_transfer *transfer)
{
	transfer->next = 0;
	transfer->done = 0;
	send_parts(client, transfer);
}

/* ---- a value that comes ---- */

static bool read_parts(struct godwit *client, const struct client_session *session,
		       struct client_operation *operation, uint64_t version)
{
	struct client_transfer *transfer = begin(client, session, operation);

	if (!transfer)
		return false;
	transfer->version = version;
	transfer->part_size =
		wire_get_part_room(session->datagram_size_max) - WIRE_CLIENT_FLAGS_SIZE;
	start_next(client);
	return true;
}

static void read_anew(struct godwit *client, struct client_transfer *transfer, uint64_t version)
{
	cancel_parts(client, transfer);
	free(transfer->value);
	transfer->value = NULL;
	transfer->is_total_known = false;
	transfer->version = version;
	transfer->next = 0;
	transfer->done = 0;
	send_parts(client, transfer);
}

static void deliver(struct godwit *client, const struct client_transfer *transfer)
{
	const struct godwit_result result = { .status = GODWIT_OK,
					      .value = transfer->value,
					      .value_size = transfer->total,
					      .version = transfer->version,
					      .number = transfer->client_flags };

	client_complete(client, transfer->operation, &result);
}

/* Makes room for the value, whose size the first part tells. */
static enum godwit_status learn_total(struct client_transfer *transfer, uint32_t total,
				      uint32_t size)
{
	if (total > transfer->total_max)
		return GODWIT_TOO_LARGE;
	transfer->value = malloc(total > 0 ? total : 1);
	if (!transfer->value)
		return GODWIT_NO_MEMORY;
	transfer->total = total;
	transfer->next = smaller(size, total);
	transfer->is_total_known = true;
	return GODWIT_OK;
}

/* 'offset' and 'size' are what was asked for. */
static void take_get(struct godwit *client, struct client_transfer *transfer, uint32_t offset,
		     uint32_t size, const struct wire_reply_op *reply)
{
	enum godwit_status status = GODWIT_OK;
	uint32_t total = 0;
	uint32_t got = 0;

	if (reply->value_size >= WIRE_PART_TOTAL_SIZE) {
		total = wire_get_u32(reply->value);
		got = reply->value_size - WIRE_PART_TOTAL_SIZE;
	}
	if (reply->flags & WIRE_REPLY_CLIENT_FLAGS && got >= WIRE_CLIENT_FLAGS_SIZE) {
		got -= WIRE_CLIENT_FLAGS_SIZE;
		transfer->client_flags = wire_get_u32(reply->value + WIRE_PART_TOTAL_SIZE + got);
	}
	if (!transfer->is_total_known)
		status = learn_total(transfer, total, size);
	if (status == GODWIT_OK) {
		size = smaller(size, transfer->total - offset);
		if (total != transfer->total || got > size || (got == 0 && size > 0))
			status = GODWIT_BAD_REQUEST; /* no sane answer */
	}
	if (status != GODWIT_OK) {
		client_complete_status(client, transfer->operation, status);
		return;
	}
	memcpy(transfer->value + offset, reply->value + WIRE_PART_TOTAL_SIZE, got);
	transfer->done += got;
	if (transfer->done == transfer->total)
		deliver(client, transfer);
	else if (got == size || send_part(client, transfer, offset + got, size - got))
		send_parts(client, transfer);
}

/* ---- answers ---- */

void client_transfer_take(struct godwit *client, struct client_operation *part,
			  const struct wire_reply_op *reply)
{
	struct client_transfer *transfer = part->part_of;
	uint32_t offset = part->part_offset;
	uint32_t size = part->part_size;

	forget_part(transfer, part);
	TAILQ_REMOVE(&client->live, part, live_link);
	free(part);
	if (reply->status == WIRE_OK && transfer->is_upload)
		take_put(client, transfer, size);
	else if (reply->status == WIRE_OK)
		take_get(client, transfer, offset, size, reply);
	else if (reply->status == WIRE_VERSION_MISMATCH)
		read_anew(client, transfer, reply->version);
	else
		client_complete_status(client, transfer->operation,
				       (enum godwit_status)reply->status);
}

/* The path takes smaller datagrams than the node does: begins anew with smaller parts. */
static void shrink_parts(struct godwit *client, struct client_transfer *transfer)
{
	cancel_parts(client, transfer);
	transfer->part_size = transfer->part_size / 4 * 3;
	transfer->upload = ++client->upload_number;
	write_publication(transfer);
	send_all_again(client, transfer);
}

void client_transfer_fail(struct godwit *client, struct client_operation *part,
			  enum godwit_status status)
{
	struct client_transfer *transfer = part->part_of;

	forget_part(transfer, part);
	if (status == GODWIT_TOO_LARGE && transfer->is_upload &&
	    transfer->part_size / 4 * 3 >= WIRE_PART_SIZE_MIN)
		shrink_parts(client, transfer);
	else
		client_complete_later(client, transfer->operation, status);
}

/* A node with a full memory gives the value to GET_AND_TOUCH, too, but no large one. */
static void touch_first(struct godwit *client, struct client_operation *operation)
{
	operation->wire[0] = WIRE_TOUCH;
	operation->opcode = WIRE_TOUCH;
	operation->reads_after = true;
	client_route(client, operation);
}

bool client_transfer_go_on(struct godwit *client, const struct client_session *session,
			   struct client_operation *operation, const struct wire_reply_op *reply)
{
	if (reply->status == WIRE_NO_UPLOAD && operation->transfer) {
		send_all_again(client, operation->transfer);
		return true;
	}
	if (reply->status == WIRE_OK && operation->reads_after)
		return read_parts(client, session, operation, reply->version);
	if (reply->status != WIRE_TOO_LARGE || reply->version == 0 ||
	    session->large_value_size_max == 0)
		return false;
	if (operation->opcode == WIRE_GET)
		return read_parts(client, session, operation, reply->version);
	if (operation->opcode != WIRE_GET_AND_TOUCH)
		return false;
	touch_first(client, operation);
	return true;
}
