/* SPDX-License-Identifier: BSD-3-Clause */
/* The operation gets other bytes, and later its own again. */
#include "dataplane/client/client_recall.h"

#include <stdlib.h>

#include "dataplane/wire/wire_recall.h"

struct client_recall {
	uint64_t first_sent_us;
	uint8_t *wire; /* these are the write's */
	uint32_t wire_size;
	uint32_t value_size;
	uint16_t key_offset;
	uint8_t opcode;
	uint8_t bytes[]; /* of the RECALL */
};

bool client_recall_begin(struct client_operation *operation, const struct client_request *request)
{
	const struct wire_request_op write = { .key = client_operation_key(operation),
					       .key_size = operation->key_size };
	const struct wire_recall about = { request->token, request->session_id, request->sequence,
					   (uint8_t)operation->request_index, operation->opcode };
	uint8_t value[WIRE_RECALL_SIZE];
	const struct wire_request_op op = wire_recall_operation(&write, &about, value);
	struct client_recall *recall = malloc(sizeof(*recall) + wire_request_op_size(&op));

	if (!recall)
		return false;
	*recall = (struct client_recall){ request->first_sent_us, operation->wire,
					  operation->wire_size,   operation->value_size,
					  operation->key_offset,  operation->opcode };
	wire_request_op_write(recall->bytes, &op);
	operation->recall = recall;
	operation->wire = recall->bytes;
	operation->wire_size = (uint32_t)wire_request_op_size(&op);
	operation->value_size = sizeof(value);
	operation->key_offset = WIRE_REQUEST_OP_SIZE;
	operation->opcode = WIRE_RECALL;
	operation->is_write = false;
	return true;
}

uint64_t client_recall_end(struct client_operation *operation)
{
	struct client_recall *recall = operation->recall;
	uint64_t first_sent_us = recall->first_sent_us;

	operation->recall = NULL;
	operation->wire = recall->wire;
	operation->wire_size = recall->wire_size;
	operation->value_size = recall->value_size;
	operation->key_offset = recall->key_offset;
	operation->opcode = recall->opcode;
	operation->is_write = true;
	free(recall);
	return first_sent_us;
}
