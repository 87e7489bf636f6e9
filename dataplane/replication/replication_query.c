/* SPDX-License-Identifier: BSD-3-Clause */
/* Backups get the answer of each write, so that a client can ask the next owner for it. Each answer
 * follows its write in the stream.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#include "dataplane/replication/replication_query.h"

#include "dataplane/core/core_time.h"
#include "dataplane/core/request_reply.h"
#include "dataplane/replication/replication_send.h"
#include "dataplane/replication/replication_wait.h"
#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_query.h"
#include "storage/base/prng.h"

/* Writes are not forwarded for so long after their partition was lost. By then a worker has seen
 * all that waited in its queues.
 */
#define LOST_MS 1000u
#define RECALLED_SIZE (WIRE_COPY_SECTION_SIZE + WIRE_COPY_RECORD_SIZE + WIRE_COPY_RECALLED_SIZE)

static uint64_t tag_of(uint64_t token, uint32_t sequence, uint8_t index)
{
	return (token ^ prng_next(&(struct prng){ (uint64_t)sequence << 8 | index })) | 1;
}

/* ---- at the owner ---- */

/* Sends the answer to operation 'i' of the batch in a record of its own. */
static __rte_noinline void tell_answer(const struct core *core, uint32_t i, uint64_t tag,
				       const uint8_t *answer, struct replication_feed *feed)
{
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
		record.version = replication_wait_version(core, i, answer);
	if (unlikely(record.version != told)) {
		wire_put_u64(value + 2 * sizeof(uint64_t), told);
		record.value_size = sizeof(value);
	}
	replication_feed_tell(feed, &record);
}

/* Makes the present reply wait for the stream of 'out', into which the write with 'version' has
 * just been put. replication_wait_note() can then skip that operation.
 */
static inline void await_write(struct replication *replication, struct copy_out *out,
			       uint64_t version)
{
	if (replication_stream_done(out->feed.stream) >= out->marked_turn)
		copy_out_move_mark(out, version, replication->turn);
	copy_need_add(&replication->noted, out->stream_slot, out->feed.name.partition);
}

/* Returns whether the answer to operation 'i' of the batch is OK with its version, and tells
 * nothing else.
 */
static bool is_plain_answer(const struct core *core, uint32_t i, const uint8_t *answer)
{
	return answer[WIRE_AT_REPLY_STATUS] == WIRE_OK &&
	       wire_get_u32(answer + 4) != sizeof(uint64_t) &&
	       (!wire_tells_cas(&core->batch.ops[i].wire) ||
		replication_wait_version(core, i, answer) == wire_get_u64(answer + 8));
}

/* Sends the answer to operation 'i' of the batch to each copy that has finished its full sync. */
static __rte_always_inline void tell_backups(const struct core *core, uint32_t i, uint64_t tag,
					     const uint8_t *answer, bool is_plain)
{
	struct replication *replication = core->replication;
	struct copy_outs *outs = &replication->out[core->batch.keys.keys[i].partition];
	const uint64_t version = wire_get_u64(answer + 8);
	bool is_noted = !replication->settings.answers_at_once;

	for (struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		struct replication_feed *feed = &out->feed;
		const bool is_in_order = feed->partition && !feed->is_syncing;

		if (unlikely(!is_in_order || !is_plain || feed->is_broken ||
			     !replication_stream_join_answer(feed->stream, feed->name, version,
							     tag))) {
			is_noted &= !out->is_needed;
			if (is_in_order)
				tell_answer(core, i, tag, answer, feed);
		} else if (is_noted && out->is_needed) {
			await_write(replication, out, version);
		}
	}
	feed_changes_note(&replication->changes, core->batch.ops[i].partition);
	replication->noted_ops |= (uint64_t)is_noted << i;
}

void replication_query_note(const struct core *core, struct request *request, uint32_t i,
			    const uint8_t *answer)
{
	const struct wire_header *wire = &request->view->wire;
	const struct request_op *op = &core->batch.ops[i];
	const uint64_t tag = tag_of(wire->token, wire->sequence, request->executed++);

	if (likely(op->wire.opcode == WIRE_SET && answer[WIRE_AT_REPLY_STATUS] == WIRE_OK))
		tell_backups(core, i, tag, answer, true);
	else if (op->refusal == WIRE_OK && wire_opcode_rule(op->wire.opcode)->is_write &&
		 answer[WIRE_AT_REPLY_STATUS] != WIRE_RETRY)
		tell_backups(core, i, tag, answer, is_plain_answer(core, i, answer));
}

bool replication_query_may_forward(const struct core *core, uint32_t partition)
{
	const struct copy_outs *outs = &core->replication->out[partition];

	return outs->slot_end == 0 && core->now_ms >= outs->lost_ms + LOST_MS;
}

/* ---- at the next owner ---- */

static void reply_known(struct core *core, struct request *request, uint8_t status,
			uint64_t version, uint64_t number)
{
	wire_put_u64(request_reply_open(core, request, WIRE_RECALL, (enum wire_status)status,
					version, sizeof(number)),
		     number);
}

static void reply_not_seen(struct core *core, struct request *request, uint64_t reach_ms)
{
	uint8_t *answer = request->at;

	reply_known(core, request, WIRE_OK, 0, reach_ms);
	answer[WIRE_AT_REPLY_FLAGS] = WIRE_REPLY_NOT_SEEN;
}

/* Answers a RECALL from the replay window, because this node has executed the write itself. */
static void reply_remembered(struct core *core, struct request *request,
			     struct dedup_slot dedup_slot, uint8_t index, uint64_t reach_ms)
{
	uint8_t replies[DATAGRAM_SIZE_MAX], count;
	const uint8_t *end = replies + replay_reply_copy(core->replay, dedup_slot, replies, &count);
	const uint8_t *at = replies;
	struct wire_reply_op op = { 0 };

	for (uint32_t i = 0; at && i <= index; i++)
		at = wire_reply_op_read(at, end, &op);
	if (!at || op.status >= WIRE_STATUS_COUNT)
		reply_not_seen(core, request, 0);
	else if (wire_status_is_refusal(op.status) || op.status == WIRE_TOO_FEW_COPIES)
		reply_not_seen(core, request, reach_ms);
	else
		reply_known(core, request, op.status, op.version,
			    op.value_size == sizeof(uint64_t) ? wire_get_u64(op.value) : 0);
}

/* Answers a RECALL with "not executed", and bars the queried write here and at the backups. The
 * client will send the write anew, so no later owner may run the original.
 */
static void rule_out(struct core *core, struct request *request, uint16_t partition,
		     const struct wire_query *query, uint64_t reach_ms)
{
	const struct queried_write write = { query->token, query->session_id, query->sequence,
					     core->steady_ms + QUERY_LIST_MS, partition };
	struct copy_outs *outs = &core->replication->out[partition];

	if (!replication_wait_may_tell(core, partition, RECALLED_SIZE)) {
		request_reply_retry(core, request, WIRE_RECALL);
		return;
	}
	if (!query_list_add(core->replication->queried, &write, core->now_ms, core->steady_ms)) {
		core_count(&core->counters, COUNT_RECALL_LIST_FULL);
		reply_not_seen(core, request, 0);
		return;
	}
	for (struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++)
		replication_send_queried(core, out, &write);
	reply_not_seen(core, request, reach_ms);
}

void replication_query_answer(struct core *core, struct request *request, uint32_t i)
{
	const struct wire_query query = wire_query_read(core->batch.ops[i].wire.value);
	const uint16_t partition = core->batch.keys.keys[i].partition;
	const struct answer_log *log =
		replication_apply_answers(core->replication->apply, partition);
	const struct logged_answer *found =
		answer_log_find(log, tag_of(query.token, query.sequence, query.index));
	bool may_remove = query.opcode == WIRE_DELETE || query.opcode == WIRE_META;
	uint64_t reach_ms = answer_log_reach_ms(log, may_remove, core->steady_ms);
	struct dedup_slot dedup_slot;

	if (query.token == 0) {
		request_reply_status(core, request, WIRE_RECALL, WIRE_BAD_REQUEST, 0);
		return;
	}
	if (found) {
		reply_known(core, request, found->status, found->told, found->number);
		return;
	}
	/* A jump of the clock may have expired the replay window with this node's own answer. */
	reach_ms = RTE_MIN(reach_ms, core_time_since_gap_ms(core));
	switch (replay_begin(core->replay, query.session_id, query.token, query.sequence,
			     core->now_ms, &dedup_slot)) {
	case REPLAY_NEW:
		replay_cancel(core->replay, dedup_slot);
		/* fall through */
	case REPLAY_FORWARDED:
		rule_out(core, request, partition, &query, reach_ms);
		break;
	case REPLAY_KNOWN:
		reply_remembered(core, request, dedup_slot, query.index, reach_ms);
		break;
	case REPLAY_IN_PROGRESS:
	case REPLAY_NO_WINDOW:
		request_reply_retry(core, request, WIRE_RECALL);
		break;
	case REPLAY_FORGOTTEN:
	case REPLAY_EVICTED:
	case REPLAY_OLD:
		reply_not_seen(core, request, 0);
		break;
	}
}
