/* SPDX-License-Identifier: BSD-3-Clause */
/* Turns a write into an outcome query (RECALL) and back, by exchanging its encoded bytes. */
#include "dataplane/client/client_query.h"

#include <stdlib.h>

#include "dataplane/wire/wire_query.h"

struct client_query {
	uint64_t first_sent_us;
	/* The fields from 'wire' to 'opcode' save the original write, for client_query_end() to
	 * restore.
	 */
	uint8_t *wire;
	uint32_t wire_size;
	uint32_t value_size;
	uint16_t key_offset;
	uint8_t opcode;
	/* These bytes are the encoded RECALL, which asks whether the write was executed. */
	uint8_t bytes[];
};

bool client_query_begin(struct client_operation *operation, const struct client_request *request)
{
	const struct wire_request_op write = { .key = client_operation_key(operation),
					       .key_size = operation->key_size };
	const struct wire_query about = { request->token, request->session_id, request->sequence,
					  (uint8_t)operation->request_index, operation->opcode };
	uint8_t value[WIRE_QUERY_SIZE];
	const struct wire_request_op op = wire_query_operation(&write, &about, value);
	struct client_query *query = malloc(sizeof(*query) + wire_request_op_size(&op));

	if (!query)
		return false;
	*query = (struct client_query){ request->first_sent_us, operation->wire,
					operation->wire_size,   operation->value_size,
					operation->key_offset,  operation->opcode };
	wire_request_op_write(query->bytes, &op);
	operation->query = query;
	operation->wire = query->bytes;
	operation->wire_size = (uint32_t)wire_request_op_size(&op);
	operation->value_size = sizeof(value);
	operation->key_offset = WIRE_REQUEST_OP_SIZE;
	operation->opcode = WIRE_RECALL;
	operation->is_write = false;
	return true;
}

uint64_t client_query_end(struct client_operation *operation)
{
	struct client_query *query = operation->query;
	uint64_t first_sent_us = query->first_sent_us;

	operation->query = NULL;
	operation->wire = query->wire;
	operation->wire_size = query->wire_size;
	operation->value_size = query->value_size;
	operation->key_offset = query->key_offset;
	operation->opcode = query->opcode;
	operation->is_write = true;
	free(query);
	return first_sent_us;
}
