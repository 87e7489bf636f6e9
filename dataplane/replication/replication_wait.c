/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides which replies wait for which streams, holds them, and sends them after the
 * acknowledgement. A reply is dropped if its partition is lost, or after HELD_MS_MAX.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#include "dataplane/replication/replication_wait.h"

#include <rte_cycles.h>

#include "dataplane/core/core_time.h"
#include "dataplane/core/request_local.h"
#include "dataplane/core/request_reply.h"
#include "dataplane/replication/replication_send.h"
#include "dataplane/transport/transport_client_seal.h"
#include "dataplane/transport/transport_long_datagram.h"
#include "dataplane/transport/transport_lent_part.h"
#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_part.h"
#include "storage/large_value.h"

/* A held reply is dropped after so long, because its client has given up or soon will. */
#define HELD_MS_MAX 20000u
/* A worker is overloaded once it has lagged behind its port for BEHIND_MS. It then drops writes
 * that find no room, until its streams have had room for SHEDDING_MS.
 */
#define BEHIND_MS 2u
#define SHEDDING_MS 100u
/* Held replies may borrow up to so many times the size of their stream. */
#define HELD_PER_RECORD 2u
/* A write takes up to so many bytes more in a stream than in its request, for headers and its
 * answer.
 */
#define RECORD_MORE (WIRE_COPY_SECTION_SIZE + 2 * WIRE_COPY_RECORD_SIZE + 16u)

/* A reply's frame has at most REPLY_MORE bytes around its answers. An answer without an item's
 * value has at most ANSWER_SIZE_MAX bytes.
 */
#define REPLY_MORE                                                                                 \
	(PACKET_AT_UDP_PAYLOAD + WIRE_FORWARD_SIZE + WIRE_HEADER_SIZE + WIRE_FORWARD_TAIL_SIZE)
#define ANSWER_SIZE_MAX (WIRE_REPLY_OP_SIZE + 32u)
/* A stream grows for a request whose operations average at least so many bytes. */
#define LARGE_OPERATION_SIZE 1024u
/* Replies to parts of large values are held if a stream has more than so many bytes unacknowledged.
 */
#define PACED_SIZE (128u << 10)
/* A worker publishes its acknowledged versions at once for so long after another has needed one. */
#define PUBLISHING_MS 1000u

/* ---- room ---- */

/* Returns whether the stream has room for 'size' bytes beyond those admitted in this turn, and for
 * holding the batch's replies. An empty stream takes any size: it could never have more room.
 */
static bool has_room(const struct core *core, const struct stream_slot *stream_slot, uint32_t size)
{
	uint32_t admitted = core->replication->admitted_size;

	return (replication_stream_room(stream_slot->stream) >= size + admitted ||
		(admitted == 0 && replication_stream_done(stream_slot->stream) == UINT64_MAX)) &&
	       reply_hold_has_room(stream_slot->held, core->replication->promised_size);
}

static bool may_answer_long(uint8_t opcode)
{
	return wire_opcode_rule(opcode)->returns_value || opcode == WIRE_META ||
	       opcode == WIRE_GET_PART || opcode == WIRE_KEYS;
}

/* Returns the most bytes that the request's records take. '*answers_size' grows if an answer may be
 * as long as a datagram.
 */
static uint32_t records_size(const struct core *core, const struct request *request,
			     uint32_t *answers_size)
{
	uint32_t size = request->view->payload_size;

	for (uint32_t i = request->op_first; i < request->op_end; i++) {
		uint8_t opcode = core->batch.ops[i].wire.opcode;

		size += RECORD_MORE;
		if (core->batch.ops[i].wire.value_size > core->shared->item_value_size_max)
			size += LARGE_PARTS_AT_ONCE_MAX * RECORD_MORE;
		if (likely(opcode == WIRE_SET && !wire_tells_cas(&core->batch.ops[i].wire)))
			continue;
		if (may_answer_long(opcode))
			*answers_size = core->shared->datagram_size_max;
		if (opcode == WIRE_APPEND || opcode == WIRE_PREPEND)
			size += core->shared->item_value_size_max;
		/* If the answer has a CAS value, the stream also carries that and extended
		 * metadata.
		 */
		else if (wire_tells_cas(&core->batch.ops[i].wire))
			size += ITEM_XMETA_SIZE + sizeof(uint64_t);
	}
	return size;
}

static bool have_all_streams_room(const struct core *core, uint32_t size)
{
	const struct replication *replication = core->replication;

	for (uint32_t i = 0; i < replication->stream_slot_count; i++) {
		const struct stream_slot *stream_slot = &replication->stream_slots[i];

		if (stream_slot->needed > 0 &&
		    (stream_slot->refused > 0 || !has_room(core, stream_slot, size)))
			return false;
	}
	return true;
}

bool replication_wait_may_tell(const struct core *core, uint32_t partition, uint32_t size)
{
	const struct replication *replication = core->replication;
	const struct copy_outs *outs = &replication->out[partition];

	for (const struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		if (out->stream_slot == STREAM_SLOT_NONE || !out->feed.is_needed)
			continue;
		if (copy_state_is_broken(out->status.state)
			    ? out->is_needed
			    : !has_room(core, &replication->stream_slots[out->stream_slot], size))
			return false;
	}
	return true;
}

static bool have_own_streams_room(const struct core *core, const struct request *request,
				  uint32_t size)
{
	for (uint32_t i = request->op_first; i < request->op_end; i++) {
		if (!replication_wait_may_tell(core, core->batch.keys.keys[i].partition, size))
			return false;
	}
	return true;
}

/* Returns whether the request is from a proxy. Those keep a window for each owner, so they send
 * less when their answers wait.
 */
static bool is_paced(const struct request *request)
{
	return request->view->source_ipv4 == REQUEST_LOCAL_IPV4;
}

/* Returns whether the request uploads a long part of a large value, as libgodwit does a window at a
 * time. Replies to those are not held, because libgodwit would take an overtaken part for lost.
 */
static bool is_long_part(const struct request *request)
{
	return request->view->payload_size > WIRE_PART_SIZE_BEST &&
	       request->payload[WIRE_HEADER_SIZE] == WIRE_PUT_PART;
}

void replication_wait_widen(struct core *core, const struct request *request, uint32_t partition,
			    uint32_t size)
{
	struct replication *replication = core->replication;
	const struct copy_outs *outs = &replication->out[partition];

	for (const struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		struct stream_slot *stream_slot =
			out->is_needed ? &replication->stream_slots[out->stream_slot] : NULL;

		if (!stream_slot)
			continue;
		reply_hold_widen(stream_slot->held, &replication->pool, replication->promised_size);
		if (size >= request->view->wire.op_count * LARGE_OPERATION_SIZE)
			replication_stream_widen(stream_slot->stream,
						 size + replication->admitted_size,
						 is_paced(request) || is_long_part(request));
	}
}

static __rte_noinline bool find_room(struct core *core, const struct request *request,
				     uint32_t size)
{
	for (uint32_t i = request->op_first; i < request->op_end; i++)
		replication_wait_widen(core, request, core->batch.keys.keys[i].partition, size);
	return have_own_streams_room(core, request, size);
}

bool replication_wait_may_write(struct core *core, const struct request *request)
{
	struct replication *replication = core->replication;
	const uint32_t op_count = request->view->wire.op_count;
	const uint32_t promised = core->batch.has_writes ? replication->promised_size : 0;
	uint32_t size, answers_size = op_count * ANSWER_SIZE_MAX;

	/* A request of several batches needs room in all streams that replies wait for. */
	if (unlikely(op_count > SHARD_BATCH_MAX)) {
		replication->promised_size =
			reply_hold_entry_size(REPLY_MORE + core->shared->datagram_size_max);
		return have_all_streams_room(core,
					     request->view->payload_size + op_count * RECORD_MORE);
	}
	size = records_size(core, request, &answers_size);
	replication->promised_size = promised + reply_hold_entry_size(REPLY_MORE + answers_size);
	/* Where streams are fewer than operations, it is cheaper to ask all of them first. */
	if (!(replication->stream_slot_count <= op_count && have_all_streams_room(core, size)) &&
	    !have_own_streams_room(core, request, size) && !find_room(core, request, size)) {
		replication->promised_size = promised;
		return false;
	}
	replication->admitted_size += size;
	return true;
}

/* Returns whether the partition's streams can take a value of 'size' bytes at once. It returns
 * false if there is a copy that no reply waits for, because the burst would overflow it.
 */
bool replication_wait_takes_value(struct core *core, const struct request *request,
				  uint32_t partition, uint32_t size)
{
	const struct replication *replication = core->replication;
	const struct copy_outs *outs = &replication->out[partition];

	size += (size / LARGE_PART_SIZE + LARGE_PARTS_AT_ONCE_MAX) * RECORD_MORE;
	replication_wait_widen(core, request, partition, size);
	size += replication->admitted_size;
	for (const struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		const struct replication_stream *stream =
			out->stream_slot == STREAM_SLOT_NONE
				? NULL
				: replication->stream_slots[out->stream_slot].stream;

		if (stream && (!out->is_needed || replication_stream_is_unheard(stream) ||
			       replication_stream_room(stream) <
				       size + replication_stream_room_max(stream) / 8 * 3))
			return false;
	}
	return true;
}

void replication_wait_pace(struct core *core, const struct request *request, uint16_t partition)
{
	struct replication *replication = core->replication;
	const struct copy_outs *outs = &replication->out[partition];

	for (const struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		if (out->is_needed && is_paced(request) && !replication->settings.answers_at_once &&
		    replication_stream_used(replication->stream_slots[out->stream_slot].stream) >
			    PACED_SIZE)
			copy_need_add(&replication->noted, out->stream_slot, partition);
	}
}

/* Returns whether all backups still acknowledge their streams. If not, a full stream is no sign
 * that this worker is overloaded.
 */
static bool are_streams_moving(const struct core *core)
{
	const struct replication *replication = core->replication;

	for (const struct stream_slot *stream_slot = replication->stream_slots;
	     stream_slot < replication->stream_slots + replication->stream_slot_count;
	     stream_slot++) {
		if (stream_slot->needed > 0 && (stream_slot->refused > 0 ||
						replication_stream_is_unheard(stream_slot->stream)))
			return false;
	}
	return true;
}

bool replication_wait_sheds(struct core *core, const struct request *request)
{
	struct replication *replication = core->replication;
	bool is_behind = core->behind_ms != 0 && core->now_ms >= core->behind_ms + BEHIND_MS;

	if (request->view->is_local ||
	    (!is_behind && core->now_ms >= replication->shedding_until_ms) ||
	    !are_streams_moving(core))
		return false;
	replication->shedding_until_ms = core->now_ms + SHEDDING_MS;
	core_count(&core->counters, COUNT_WRITES_SHED);
	return true;
}

/* ---- who waits ---- */

/* Returns since when a found item counts as absent: its expiry, or else now. Returns 0 without an
 * item.
 */
static uint64_t absent_since_ms(const struct core *core, const struct item *item)
{
	if (!item)
		return 0;
	return item_is_expired(item, core_item_ms(core)) ? item_expires_at_ms(item)
							 : core_item_ms(core);
}

uint64_t replication_wait_version(const struct core *core, uint32_t i, const uint8_t *answer)
{
	const struct shard_batch *keys = &core->batch.keys;
	uint64_t version = wire_get_u64(answer + 8);

	if (version == 0 || !wire_tells_cas(&core->batch.ops[i].wire))
		return version;
	return keys->items[i]
		       ? keys->items[i]->version
		       : partition_version(shard_partition(core->shard, keys->keys[i].partition));
}

/* Returns the version that the backup must have before 'answer' may be sent. For a miss, that is
 * the last removal or the expired item 'found', without which the backup would have an older value.
 * For another answer without a version, it is the partition's newest.
 */
static uint64_t version_told(const struct copy_out *out, const uint8_t *answer, uint64_t version,
			     const struct item *found)
{
	if (answer[WIRE_AT_REPLY_STATUS] == WIRE_NOT_FOUND)
		return RTE_MAX(out->feed.changes->removed[out->feed.name.partition],
			       found ? found->version : 0);
	return version ? version : partition_version(out->feed.partition);
}

/* Returns whether the answer must wait until the backup acknowledges once more. That is so if the
 * lease is over, if the item has expired since the last acknowledgement, or if the answer says that
 * an earlier write was never executed.
 */
static bool needs_fresh_ack(const struct core *core, const struct item *found,
			    const struct copy_out *out, const uint8_t *answer)
{
	const struct replication_stream *stream =
		core->replication->stream_slots[out->stream_slot].stream;

	return !replication_send_is_leased(core, out) ||
	       (answer[WIRE_AT_REPLY_FLAGS] & WIRE_REPLY_NOT_SEEN) ||
	       (answer[WIRE_AT_REPLY_STATUS] == WIRE_NOT_FOUND &&
		absent_since_ms(core, found) > replication_stream_stats(stream)->acked_item_ms);
}

enum wait {
	WAIT_NOT,
	WAIT_FOR_VERSION,
	WAIT_FOR_FRESH_ACK,
};

/* Decides what an answer awaits from one replica. */
static enum wait find_wait(const struct core *core, const struct copy_out *out,
			   const uint8_t *answer, uint64_t version, const struct item *found)
{
	if (!out->is_needed)
		return WAIT_NOT;
	if (needs_fresh_ack(core, found, out, answer))
		return WAIT_FOR_FRESH_ACK;
	if (core->replication->settings.answers_at_once ||
	    version_told(out, answer, version, found) <= out->status.version_acked)
		return WAIT_NOT;
	return WAIT_FOR_VERSION;
}

static __rte_noinline void judge(struct core *core, uint32_t i, const uint8_t *answer,
				 uint64_t version)
{
	struct replication *replication = core->replication;
	uint16_t partition = core->batch.keys.keys[i].partition;
	const struct copy_outs *outs = &replication->out[partition];

	if (core->batch.ops[i].refusal != WIRE_OK || answer[WIRE_AT_REPLY_STATUS] == WIRE_RETRY ||
	    core->batch.ops[i].wire.opcode == WIRE_PUT_PART)
		return;
	replication_send_renew(core, partition);
	for (const struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		const enum wait wait =
			find_wait(core, out, answer, version, core->batch.keys.items[i]);

		if (wait == WAIT_FOR_FRESH_ACK)
			replication->noted.has_no_room |= !replication_stream_ask(
				replication->stream_slots[out->stream_slot].stream,
				replication->turn);
		if (wait != WAIT_NOT)
			copy_need_add(&replication->noted, out->stream_slot, partition);
	}
}

/* Notes which streams the answers to operations first..end-1 must wait for. One comparison skips
 * versions that the backups have. Version 0 wraps around in it, and so gets the full check.
 */
static __rte_always_inline void note(struct core *core, uint32_t first, uint32_t end,
				     const uint8_t *answer, bool tells_cas)
{
	const uint64_t *told = core->replication->told;
	const uint64_t noted_ops = core->replication->noted_ops;

	for (uint32_t i = first; i < end; i++) {
		uint64_t version = tells_cas ? replication_wait_version(core, i, answer)
					     : wire_get_u64(answer + 8);

		if (version - 1 >= told[core->batch.keys.keys[i].partition] &&
		    unlikely(!(noted_ops >> i & 1)))
			judge(core, i, answer, version);
		answer += WIRE_REPLY_OP_SIZE + wire_get_u32(answer + 4);
	}
}

static bool are_all_noted(uint64_t noted_ops, uint32_t first, uint32_t end)
{
	return first == end || ~noted_ops >> first << (64 - (end - first)) == 0;
}

void replication_wait_note(struct core *core, const struct request *request, uint32_t first,
			   uint32_t end, const uint8_t *answer)
{
	if (unlikely(core->now_ms != core->replication->leases_ms))
		replication_send_end_leases(core);
	if (unlikely(request->tells_cas))
		note(core, first, end, answer, true);
	else if (!are_all_noted(core->replication->noted_ops, first, end))
		note(core, first, end, answer, false);
	core->replication->noted_ops = 0;
}

void replication_wait_note_partition(struct core *core, uint16_t partition)
{
	struct replication *replication = core->replication;
	const struct copy_outs *outs = &replication->out[partition];

	if (replication->settings.answers_at_once)
		return;
	for (const struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		if (out->is_needed &&
		    partition_version(out->feed.partition) > out->status.version_acked)
			copy_need_add(&replication->noted, out->stream_slot, partition);
	}
}

/* Returns whether the partition's worker has published that a reply about 'item', or a miss, need
 * not wait. Any core may call it, after the lookup, so that it covers every replica of that write.
 */
static inline bool is_published(const struct core *core, const struct replication *replication,
				uint32_t partition, const struct item *item)
{
	const uint64_t *removed = &replication->changes.removed[partition];
	const uint64_t version = item ? item->version : __atomic_load_n(removed, __ATOMIC_ACQUIRE);
	const uint64_t told = __atomic_load_n(&replication->told[partition], __ATOMIC_ACQUIRE);

	return told != 0 && version <= told &&
	       (core->now_ms < __atomic_load_n(&replication->leased_until_ms, __ATOMIC_RELAXED) ||
		told == UINT64_MAX);
}

bool replication_wait_may_answer(struct core *core, const struct core *owner, uint32_t partition,
				 const struct item *item)
{
	__atomic_thread_fence(__ATOMIC_ACQUIRE);
	if (!__atomic_load_n(&owner->has_backups, __ATOMIC_ACQUIRE) ||
	    is_published(core, owner->replication, partition, item))
		return true;
	if (owner != core) {
		__atomic_store_n(&owner->replication->publishes_until_ms,
				 core->now_ms + PUBLISHING_MS, __ATOMIC_RELAXED);
		return false;
	}
	replication_send_renew(core, partition);
	return is_published(core, core->replication, partition, item);
}

uint32_t replication_wait_count(struct core *core, uint32_t partition, uint64_t turn,
				uint32_t *lagging_count)
{
	const struct replication *replication = core->replication;
	const struct copy_outs *outs = &replication->out[partition];
	uint32_t count = 0;

	for (const struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		struct replication_stream *stream;

		if (!out->is_needed)
			continue;
		stream = replication->stream_slots[out->stream_slot].stream;
		if (turn == replication->turn)
			replication_stream_ask(stream, turn);
		if (replication_stream_done(stream) >= turn && !out->feed.is_broken &&
		    replication_send_is_leased(core, out))
			count++;
		else
			++*lagging_count;
	}
	return count;
}

/* ---- holding ---- */

static bool waits_for(const struct replication *replication, const struct held_reply *held,
		      uint16_t i)
{
	const struct stream_slot *stream_slot = &replication->stream_slots[i];
	bool is_behind = replication_stream_done(stream_slot->stream) < held->turn;
	const struct copy_outs *outs;

	if (!is_behind && stream_slot->refused == 0)
		return false;
	if (held->partition == HELD_SEVERAL)
		return stream_slot->needed > 0;
	outs = &replication->out[held->partition];
	for (const struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		if (out->is_needed && out->stream_slot == i && out->needed_turn <= held->turn)
			return is_behind || copy_state_is_broken(out->status.state);
	}
	return false;
}

/* Returns the slot of the first stream that the reply still awaits, or STREAM_SLOT_NONE if none. */
static uint16_t next_stream_slot(const struct replication *replication,
				 const struct held_reply *held)
{
	for (uint64_t streams = held->streams; streams; streams &= streams - 1) {
		for (uint32_t i = (uint32_t)__builtin_ctzll(streams);
		     i < replication->stream_slot_count; i += HELD_STREAM_BITS) {
			if (replication->stream_slots[i].stream &&
			    waits_for(replication, held, (uint16_t)i))
				return (uint16_t)i;
		}
	}
	return STREAM_SLOT_NONE;
}

static bool is_lost(const struct replication *replication, const struct held_reply *held)
{
	return replication->lost_turn >= held->turn &&
	       (held->partition == HELD_SEVERAL ||
		replication->out[held->partition].lost_turn >= held->turn);
}

/* Marks the outcome of a dropped reply's write as unknown, so its repetitions get no answer either.
 */
static void forget_write(struct core *core, const struct held_reply *held)
{
	if (held->has_dedup_slot)
		replay_commit_unknown(core->replay, held->dedup_slot);
}

static void fill(const struct core *core, struct held_reply *held, const struct request *request,
		 const struct copy_need *need)
{
	const struct rte_mbuf *mbuf = request->mbuf;
	const struct packet_view *view = request->view;

	held->turn = core->replication->turn;
	held->streams = need->streams;
	held->partition = need->partition;
	held->since_ms = core->now_ms;
	held->token = view->wire.token;
	held->session_id = view->wire.session_id;
	held->dedup_slot = request->dedup_slot;
	held->has_dedup_slot = request->has_dedup_slot && !request->is_open;
	held->is_local = view->is_local;
	held->local_port = view->is_local ? view->source_port : 0;
	held->is_offloaded = mbuf->ol_flags != 0;
	held->queue = replication_queue(core);
	if (view == &core_mail(request->mbuf)->view)
		held->queue = core_mail(request->mbuf)->queue;
	held->replies_at = PACKET_AT_UDP_PAYLOAD + WIRE_HEADER_SIZE;
	held->tail_size = 0;
	if (view->is_forwarded) {
		held->replies_at = (uint16_t)(held->replies_at + WIRE_FORWARD_SIZE);
		held->tail_size = (uint8_t)core->shared->forward_tail_size;
	}
	if (unlikely(core->shared->local.is_ipv6))
		memcpy(held->remote_ipv6,
		       packet_remote_ipv6(rte_pktmbuf_mtod(mbuf, const uint8_t *)),
		       sizeof(held->remote_ipv6));
	memcpy(held->frame, rte_pktmbuf_mtod(mbuf, const void *), held->size);
}

void replication_wait_hold(struct core *core, const struct request *request,
			   const struct copy_need *need)
{
	struct stream_slot *stream_slot = &core->replication->stream_slots[need->stream_slot];
	struct held_reply *held = reply_hold_add(stream_slot->held, request->mbuf->data_len);

	if (likely(held)) {
		fill(core, held, request, need);
		core_count(&core->counters, COUNT_REPLIES_HELD);
	} else if (request->has_dedup_slot) { /* Admitted writes always find room. */
		replay_commit_unknown(core->replay, request->dedup_slot);
	}
	rte_pktmbuf_free(request->mbuf);
}

/* Turns each answer of a read that cannot be held into RETRY, in place. Returns the new size. */
static size_t put_off(struct core *core, const struct request *request)
{
	const uint8_t *from = request->reply;
	uint8_t *to = request->reply;

	while (from < request->at) {
		uint8_t opcode = from[0];

		from += WIRE_REPLY_OP_SIZE + wire_get_u32(from + 4);
		to = wire_reply_op_write(to, opcode, WIRE_RETRY, 0, 0);
		core_count(&core->counters, COUNT_STATUS_RETRY);
	}
	return (size_t)(to - request->reply);
}

/* Returns whether a read's reply can be held, leaving the room promised to writes and one block
 * more.
 */
static bool may_hold_read(const struct core *core, const struct request *request,
			  uint16_t stream_slot)
{
	uint32_t size =
		reply_hold_entry_size(REPLY_MORE + (uint32_t)(request->at - request->reply));

	return reply_hold_has_room(core->replication->stream_slots[stream_slot].held,
				   size + core->replication->promised_size + BLOCK_SIZE_BYTES);
}

struct copy_need replication_wait_need(struct core *core, struct request *request)
{
	struct replication *replication = core->replication;
	struct copy_need need;

	/* The TCP front receives without reading the clock, but a lease must be judged by a time
	 * after the request came.
	 */
	if (request->view->is_local && core->shared->port)
		core_time_read(core);
	replication_wait_note(core, request, request->op_first, request->op_end, request->reply);
	need = replication->noted;
	if (likely(need.streams == 0))
		return need;
	replication->noted = (struct copy_need){ 0 };
	if (request->has_dedup_slot)
		return need;
	/* This read may have asked for an acknowledgement, which only a full turn sends. */
	core->calm_until_ms = 0;
	lent_part_fill(core, request->mbuf);
	if (need.has_no_room || !may_hold_read(core, request, need.stream_slot)) {
		request->at = request->reply + put_off(core, request);
		return (struct copy_need){ 0 };
	}
	return need;
}

/* ---- letting go ---- */

static void remember(struct core *core, const struct held_reply *held)
{
	const uint8_t *replies = held->frame + held->replies_at;

	if (held->has_dedup_slot)
		replay_commit(core->replay, held->dedup_slot,
			      (replies - WIRE_HEADER_SIZE)[WIRE_AT_OP_COUNT], replies,
			      (size_t)held->size - held->replies_at - held->tail_size);
}

static void send_local(struct core *core, const struct held_reply *held, struct rte_mbuf *mbuf)
{
	struct packet_view *view = &core_mail(mbuf)->view;

	*view = (struct packet_view){ .source_port = held->local_port, .is_local = true };
	request_local_answer(core, mbuf, (size_t)held->size - PACKET_AT_UDP_PAYLOAD);
}

/* Sends a held reply, and remembers it for repetitions of its write. Returns false if there is no
 * packet buffer.
 */
static bool send_held(struct core *core, const struct held_reply *held)
{
	struct rte_mbuf *mbuf = core_allocate_datagram(core->shared, held->size);

	if (unlikely(!mbuf)) {
		core_count(&core->counters, COUNT_PACKET_BUFFERS_FULL);
		return false;
	}
	client_seal_prefetch_key(core, held->session_id);
	rte_memcpy(rte_pktmbuf_mtod(mbuf, void *), held->frame, held->size);
	if (unlikely(core->shared->local.is_ipv6))
		packet_set_remote_ipv6(rte_pktmbuf_mtod(mbuf, uint8_t *), held->remote_ipv6);
	core_mail(mbuf)->queue = held->queue;
	remember(core, held);
	if (held->is_local) {
		send_local(core, held, mbuf);
		return true;
	}
	core_send(core, mbuf, held->size);
	if (held->is_offloaded)
		core_offload_checksums(mbuf);
	return true;
}

/* Copies the reply into the queue of another stream. Returns false if that has no room. */
static bool move_to(struct core *core, const struct held_reply *held, uint16_t stream_slot)
{
	struct held_reply *moved =
		reply_hold_add(core->replication->stream_slots[stream_slot].held, held->size);

	if (moved)
		memcpy(&moved->queued + 1, &held->queued + 1,
		       sizeof(*held) - sizeof(held->queued) + held->size);
	return moved != NULL;
}

/* Sends or drops the reply, or moves it to the next stream that it awaits. Returns false if it
 * stays with 'from'.
 */
static bool let_go(struct core *core, const struct held_reply *held, uint16_t from)
{
	uint16_t stream_slot;

	if (unlikely(is_lost(core->replication, held))) {
		forget_write(core, held);
		return true;
	}
	stream_slot = next_stream_slot(core->replication, held);
	if (stream_slot == from)
		return false;
	return stream_slot == STREAM_SLOT_NONE ? send_held(core, held)
					       : move_to(core, held, stream_slot);
}

/* Releases the replies of stream 'i' in order, up to the first unacknowledged turn. Replies that
 * wait for a refused copy stay until that copy is ended.
 */
static void release(struct core *core, uint16_t i)
{
	struct stream_slot *stream_slot = &core->replication->stream_slots[i];
	uint64_t done =
		stream_slot->copies > 0 ? replication_stream_done(stream_slot->stream) : UINT64_MAX;
	struct held_reply *held = reply_hold_first(stream_slot->held);

	while (held && replication_may_send(core) &&
	       (stream_slot->is_changed || held->turn <= done)) {
		struct held_reply *next = reply_hold_next(held);

		if (let_go(core, held, i))
			reply_hold_remove(stream_slot->held, held);
		held = next;
	}
	if (!held)
		stream_slot->is_changed = false;
}

void replication_wait_release(struct core *core)
{
	struct replication *replication = core->replication;

	replication->admitted_size = 0;
	replication->promised_size = 0;
	for (uint32_t i = 0; i < replication->stream_slot_count; i++) {
		if (stream_slot_holds_replies(&replication->stream_slots[i]))
			release(core, (uint16_t)i);
	}
}

void replication_wait_expire(struct core *core)
{
	struct replication *replication = core->replication;

	for (uint32_t i = 0; i < replication->stream_slot_count; i++) {
		struct reply_hold *list = replication->stream_slots[i].held;
		struct held_reply *held;

		if (!list)
			continue;
		while ((held = reply_hold_first(list)) &&
		       core->now_ms >= held->since_ms + HELD_MS_MAX) {
			forget_write(core, held);
			reply_hold_remove(list, held);
		}
		reply_hold_fit(list, &replication->pool,
			       HELD_PER_RECORD *
				       replication_stream_stats(replication->stream_slots[i].stream)
					       ->limit);
	}
}

void replication_wait_forget(struct core *core, uint32_t session_id, uint64_t token)
{
	struct replication *replication = core->replication;

	for (uint32_t i = 0; i < replication->stream_slot_count; i++) {
		struct reply_hold *list = replication->stream_slots[i].held;

		for (struct held_reply *held = list ? reply_hold_first(list) : NULL; held;
		     held = reply_hold_next(held)) {
			if (held->session_id == session_id && held->token == token)
				held->has_dedup_slot = false;
		}
	}
}
