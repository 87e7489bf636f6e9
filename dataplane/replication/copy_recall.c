/* SPDX-License-Identifier: BSD-3-Clause */
/* Backups get the answer of each write, so that a client can ask the next owner for it. */
#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_recall.h"
#include "dataplane/replication/copy_core.h"
#include "dataplane/worker/request_execute.h"
#include "dataplane/worker/request_execution.h"
#include "storage/prng.h"

/* By then a worker has seen all that waited in its queues. */
#define LOST_MS 1000u
#define RECALLED_SIZE (WIRE_COPY_SECTION_SIZE + WIRE_COPY_RECORD_SIZE + WIRE_COPY_RECALLED_SIZE)
/* Recalled writes that a new copy is sent in one turn. */
#define PASSED_ON_MAX 32u

static uint64_t tag_of(uint64_t token, uint32_t sequence, uint8_t index)
{
	return (token ^ prng_next(&(struct prng){ (uint64_t)sequence << 8 | index })) | 1;
}

/* ---- at the owner ---- */

/* Of operation 'i' of the batch. */
static void tell_backups(const struct core *core, uint32_t i, uint64_t tag, const uint8_t *answer)
{
	struct copy_outs *outs = &core->lanes.copies->out[core->batch.keys.keys[i].partition];
	const uint64_t told = wire_get_u64(answer + 8);
	uint8_t value[WIRE_COPY_ANSWER_CAS_SIZE] = { 0 };
	struct wire_copy_record record = { .kind = WIRE_COPY_ANSWER,
					   .flags = answer[WIRE_AT_REPLY_STATUS],
					   .version = told,
					   .value = value,
					   .value_size = sizeof(tag) };

	wire_put_u64(value, tag);
	if (wire_get_u32(answer + 4) == sizeof(uint64_t)) {
		memcpy(value + sizeof(tag), answer + WIRE_REPLY_OP_SIZE, sizeof(uint64_t));
		record.value_size = 2 * sizeof(uint64_t);
	}
	if (unlikely(wire_tells_cas(&core->batch.ops[i].wire)))
		record.version = copy_wait_version(core, i, answer);
	if (unlikely(record.version != told) && (core->route->features & WIRE_FEATURE_META)) {
		wire_put_u64(value + 2 * sizeof(uint64_t), told);
		record.value_size = sizeof(value);
	}
	for (struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		if (out->stream.partition)
			copy_stream_tell(&out->stream, &record);
	}
}

static bool may_need_memory(const struct wire_request_op *op)
{
	uint8_t opcode = wire_meta_opcode(op);

	return wire_opcode_rule(opcode)->is_write && opcode != WIRE_DELETE &&
	       opcode != WIRE_FLUSH && opcode != WIRE_TOUCH && opcode != WIRE_GET_AND_TOUCH;
}

void copy_recall_execute(struct core *core, struct request *request, uint32_t first, uint32_t end)
{
	const struct wire_header *wire = &request->view->wire;

	for (uint32_t i = first; i < end; i++, request->executed++) {
		struct request_op *op = &core->batch.ops[i];
		uint32_t partition = core->batch.keys.keys[i].partition;
		const uint8_t *answer = request->at;
		enum wire_status room = copy_send_room(core, partition);

		if (unlikely(room != WIRE_OK) && op->refusal == WIRE_OK &&
		    may_need_memory(&op->wire))
			op->refusal = (uint8_t)room;
		request_execute(core, request, i);
		if (op->refusal == WIRE_OK && wire_opcode_rule(op->wire.opcode)->is_write &&
		    answer[WIRE_AT_REPLY_STATUS] != WIRE_RETRY)
			tell_backups(core, i,
				     tag_of(wire->token, wire->sequence, request->executed),
				     answer);
	}
}

bool copy_recall_may_forward(const struct core *core, uint32_t partition)
{
	const struct copy_outs *outs = &core->lanes.copies->out[partition];

	return outs->slot_end == 0 && core->now_ms >= outs->lost_ms + LOST_MS;
}

/* ---- at the next owner ---- */

static void tell_recalled(const struct core *core, struct copy_out *out,
			  const struct recalled_write *write)
{
	uint8_t value[WIRE_COPY_RECALLED_SIZE];

	if (!out->stream.partition || write->until_ms <= core->now_ms)
		return;
	wire_put_u64(value, write->token);
	wire_put_u32(value + 8, write->session_id);
	wire_put_u32(value + 12, write->sequence);
	wire_put_u32(value + 16,
		     (uint32_t)RTE_MIN(write->until_ms - core->now_ms, (uint64_t)RECALL_LIST_MS));
	copy_stream_tell(&out->stream, &(struct wire_copy_record){ .kind = WIRE_COPY_RECALLED,
								   .value = value,
								   .value_size = sizeof(value) });
}

bool copy_recall_pass_on(const struct core *core, struct copy_out *out)
{
	for (uint32_t i = 0; i < PASSED_ON_MAX && copy_stream_may_walk(&out->stream); i++) {
		const struct recalled_write *write =
			recall_list_next(core->lanes.copies->recalled, &out->recalled_next);

		if (!write)
			break;
		tell_recalled(core, out, write);
	}
	return out->recalled_next == 0;
}

static void reply_known(const struct execution *e, uint8_t status, uint64_t version,
			uint64_t number)
{
	wire_put_u64(request_reply_open(e->core, e->request, WIRE_RECALL, (enum wire_status)status,
					version, sizeof(number)),
		     number);
}

static void reply_not_seen(const struct execution *e, uint64_t reach_ms)
{
	uint8_t *answer = e->request->at;

	reply_number(e, reach_ms, 0);
	answer[WIRE_AT_REPLY_FLAGS] = WIRE_REPLY_NOT_SEEN;
}

/* This node has answered the datagram itself. */
static void reply_remembered(const struct execution *e, struct replay_ticket ticket, uint8_t index,
			     uint64_t reach_ms)
{
	uint8_t replies[DATAGRAM_SIZE_MAX], count;
	const uint8_t *end = replies + replay_reply_copy(e->core->replay, ticket, replies, &count);
	const uint8_t *at = replies;
	struct wire_reply_op op = { 0 };

	for (uint32_t i = 0; at && i <= index; i++)
		at = wire_reply_op_read(at, end, &op);
	if (!at || op.status >= WIRE_STATUS_COUNT)
		reply_not_seen(e, 0);
	else if (wire_status_is_refusal(op.status) || op.status == WIRE_TOO_FEW_COPIES)
		reply_not_seen(e, reach_ms);
	else
		reply_known(e, op.status, op.version,
			    op.value_size == sizeof(uint64_t) ? wire_get_u64(op.value) : 0);
}

/* The client will send the write anew. So its first datagram has to be dropped by this node and by every later owner. */
static void rule_out(const struct execution *e, const struct wire_recall *recall, uint64_t reach_ms)
{
	struct core *core = e->core;
	const struct recalled_write write = { recall->token, recall->session_id, recall->sequence,
					      core->now_ms + RECALL_LIST_MS,
					      core->batch.keys.keys[e->i].partition };
	struct copy_outs *outs = &core->lanes.copies->out[write.partition];

	if (!copy_wait_may_tell(core, write.partition, RECALLED_SIZE)) {
		request_reply_retry(core, e->request, WIRE_RECALL);
		return;
	}
	if (!recall_list_add(core->lanes.copies->recalled, &write, core->now_ms)) {
		reply_not_seen(e, 0);
		return;
	}
	for (struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++)
		tell_recalled(core, out, &write);
	reply_not_seen(e, reach_ms);
}

void copy_recall_answer(const struct execution *e)
{
	const struct wire_recall recall = wire_recall_read(e->op->value);
	struct core *core = e->core;
	const struct answer_log *log = copy_apply_answers(core->lanes.copies->apply,
							  core->batch.keys.keys[e->i].partition);
	const struct logged_answer *found =
		answer_log_find(log, tag_of(recall.token, recall.sequence, recall.index));
	bool may_remove = recall.opcode == WIRE_DELETE || recall.opcode == WIRE_META;
	uint64_t reach_ms = answer_log_reach_ms(log, may_remove, core->now_ms);
	struct replay_ticket ticket;

	if (recall.token == 0) {
		reply(e, WIRE_BAD_REQUEST, 0);
		return;
	}
	if (found) {
		reply_known(e, found->status, found->told, found->number);
		return;
	}
	switch (replay_begin(core->replay, recall.session_id, recall.token, recall.sequence,
			     core->now_ms, &ticket)) {
	case REPLAY_NEW:
		replay_cancel(core->replay, ticket);
		/* fall through */
	case REPLAY_FORWARDED:
		rule_out(e, &recall, reach_ms);
		break;
	case REPLAY_KNOWN:
		reply_remembered(e, ticket, recall.index, reach_ms);
		break;
	case REPLAY_IN_PROGRESS:
	case REPLAY_NO_WINDOW:
		request_reply_retry(core, e->request, WIRE_RECALL);
		break;
	case REPLAY_FORGOTTEN:
	case REPLAY_OLD:
		reply_not_seen(e, 0);
		break;
	}
}
