/* SPDX-License-Identifier: BSD-3-Clause */
/* The answers that are not on the fast path: long ones, refusals and repetitions. */
#include "dataplane/worker/request_answer.h"

#include "dataplane/transport/transport_long_datagram.h"
#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_options.h"
#include "dataplane/wire/wire_part.h"
#include "dataplane/wire/wire_partition.h"

uint32_t request_answer_size_max(const struct core *core, const struct request *request,
				 const struct request_summary *summary)
{
	const bool may_be_long = request_is_of_node(request) ||
				 ((request->view->wire.token & WIRE_TOKEN_TAKES_SEGMENTS) &&
				  summary->write_count == 0);
	uint32_t size;

	if (!request->view->is_forwarded)
		return may_be_long ? core->shared->datagram_size_max : core->shared->short_size_max;
	/* The reply goes back through a node whose MTU may be smaller. */
	size = request_forward_reply_size_max(core, request, may_be_long);
	if (summary->write_count > 0 && request_is_of_node(request) &&
	    (request->view->wire.token & WIRE_TOKEN_IS_SHARED))
		size = RTE_MIN(size, WIRE_SHARED_REPLY_SIZE_MAX);
	return RTE_MAX(size, WIRE_HEADER_SIZE + summary->reply_size_min);
}

bool request_answer_take_scratch(struct core *core, struct request *request, size_t size)
{
	if (WIRE_HEADER_SIZE + size > core->shared->short_size_max &&
	    !long_datagram_make_room(core, request, WIRE_HEADER_SIZE))
		return false;
	memcpy(request->payload + WIRE_HEADER_SIZE, core->scratch, size);
	return true;
}

bool request_answer_part_in_place(struct core *core, struct request *request)
{
	struct request_op *op = &core->batch.ops[request->op_first];
	const ptrdiff_t key_at = op->wire.key - request->payload,
			room = request->end - request->reply;

	if (request->reply != core->scratch || request->view->wire.op_count != 1 ||
	    op->wire.opcode != WIRE_GET_PART || op->refusal != WIRE_OK ||
	    wire_get_part_read(op->wire.value).size <= core->shared->short_size_max)
		return true;
	if (!long_datagram_make_room(core, request, request->view->payload_size))
		return false;
	core->batch.keys.keys[request->op_first].bytes = op->wire.key = request->payload + key_at;
	op->wire.value = op->wire.key + op->wire.key_size;
	request->at = request->reply = request->payload + WIRE_HEADER_SIZE;
	request->end = request->reply + room;
	return true;
}

void request_answer_refuse_whole(struct core *core, const struct request *request)
{
	core_count(&core->counters, COUNT_REQUESTS_REFUSED);
	request->payload[WIRE_AT_OP_COUNT] = 1;
	wire_reply_op_write(request->payload + WIRE_HEADER_SIZE, 0, WIRE_BAD_REQUEST, 0, 0);
	request_answer_send(core, request, WIRE_REPLY_OP_SIZE);
}

void request_answer_refuse_each(struct core *core, struct request *request,
				const struct request_summary *summary, enum wire_status status)
{
	const uint8_t *end = request->payload + request->view->payload_size;
	const uint8_t *at = request->payload + WIRE_HEADER_SIZE;
	struct wire_request_op op;
	size_t size;

	request_answer_open_beside(core, request, summary);
	while ((at = wire_request_op_read(at, end, &op)) != NULL) {
		request->reserved -= wire_opcode_reply_size(op.opcode);
		if (status == WIRE_RETRY)
			request_reply_retry(core, request, op.opcode);
		else if (status == WIRE_NOT_OWNER)
			request_reply_not_owner(
				core, request, op.opcode,
				core_partition_of(core->shared, op.key, op.key_size));
		else
			request_reply_status(core, request, op.opcode, status, 0);
	}
	if (request_answer_close(core, request, &size))
		request_answer_send(core, request, size);
}

void request_answer_retry(struct core *core, struct request *request,
			  const struct request_summary *summary)
{
	core_count(&core->counters, COUNT_REQUESTS_PUT_OFF);
	request->is_open = true;
	request_answer_refuse_each(core, request, summary, WIRE_RETRY);
}

void request_answer_repeat(struct core *core, struct request *request)
{
	uint8_t op_count;
	size_t size =
		replay_reply_copy(core->replay, request->dedup_slot, core->scratch, &op_count);

	core_count(&core->counters, COUNT_REQUESTS_REPEATED);
	request->payload[WIRE_AT_OP_COUNT] = op_count;
	if (request_answer_take_scratch(core, request, size))
		request_answer_send(core, request, size);
}
