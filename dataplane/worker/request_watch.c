/* SPDX-License-Identifier: BSD-3-Clause */
/* Estimates when requests arrived, records their times, and notes sampled and slow ones. */
#include "dataplane/worker/request_watch.h"

#include <assert.h>
#include <errno.h>
#include <rte_cycles.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/transport/transport_client_seal.h"
#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_part.h"

/* After a worker's pause, at most this many full bursts count as having arrived during the pause.
 */
#define BURSTS_BEHIND_MAX 32u

int request_watch_create(struct request_watch **result, const struct core_clock *clock)
{
	struct request_watch *watch = NULL;

	if (posix_memalign((void **)&watch, 64, sizeof(*watch)) != 0)
		return -ENOMEM;
	memset(watch, 0, offsetof(struct request_watch, senders.samples));
	watch->pause_ticks =
		clock->anchor_ticks * REQUEST_PAUSE_US / (CORE_CLOCK_ANCHOR_NS / 1000u);
	watch->slow_ticks = UINT64_MAX;
	*result = watch;
	return 0;
}

void request_watch_destroy(struct request_watch *watch)
{
	free(watch);
}

static uint64_t to_ns(const struct core *core, uint64_t ticks)
{
	return (uint64_t)((unsigned __int128)ticks * core->clock.ns_per_tick_scaled >>
			  CORE_CLOCK_SHIFT);
}

/* Returns an evenly spread number below 'range'. Successive ones are far apart, so that few are
 * enough to cover the range.
 */
static uint64_t draw(struct request_watch *watch, uint64_t range)
{
	watch->dither += 0x9e3779b9u; /* 2^32 / the golden ratio */
	return range * (watch->dither >> 16) >> 16;
}

static uint64_t slow_ticks(const struct request_watch *watch)
{
	return __atomic_load_n(&watch->slow_ticks, __ATOMIC_RELAXED);
}

/* ---- notes ---- */

/* Queues a copy of 'note' for the control thread, unless 'room' notes are queued already. */
static void publish(struct request_watch *watch, const struct request_note *note, uint32_t room)
{
	if (watch->noted - __atomic_load_n(&watch->taken, __ATOMIC_ACQUIRE) >= room)
		return;
	memcpy(&watch->notes[watch->noted % REQUEST_NOTES_MAX], note,
	       offsetof(struct request_note, key) + note->key_size);
	__atomic_store_n(&watch->noted, watch->noted + 1, __ATOMIC_RELEASE);
}

static void fill_note(const struct core *core, struct request_note *note,
		      enum request_note_kind kind, const struct packet_view *view,
		      const struct wire_request_op *op)
{
	*note = (struct request_note){
		.at_ms = core_unix_ms(core),
		.client = packet_client(&core->shared->local, view),
		.request_count = 1,
		.kind = (uint8_t)kind,
		.opcode = op->opcode,
		.key_size = (uint8_t)op->key_size,
	};
	memcpy(note->key, op->key, op->key_size);
}

static void plan_samples(struct core *core)
{
	struct request_watch *watch = core->watch;

	watch->sample_due_ms = core->shared->skips_samples
				       ? watch->senders_due_ms
				       : RTE_MIN(watch->keys_due_ms, watch->senders_due_ms);
}

uint32_t request_watch_datagrams(const struct core *core)
{
	return (uint32_t)(core_counter_read(&core->counters, COUNT_REQUESTS) +
			  core_counter_read(&core->counters, COUNT_FORWARDS_SENT) -
			  __atomic_load_n(&core->watch->further_parts, __ATOMIC_RELAXED));
}

/* Returns whether the request only continues a large value. The client's operation is the write that
 * follows the parts, or the read that begins them.
 */
static bool is_further_part(const struct packet_view *view, const struct wire_request_op *op)
{
	if (view->wire.op_count != 1 || !wire_opcode_is_part(op->opcode))
		return false;
	return op->opcode == WIRE_PUT_PART || (op->flags & WIRE_HAS_VERSION) ||
	       (op->value_size == WIRE_GET_PART_SIZE && wire_get_part_read(op->value).offset > 0);
}

void request_watch_note_part(struct core *core, const struct packet_view *view,
			     const struct wire_request_op *op)
{
	struct request_watch *watch = core->watch;

	if (is_further_part(view, op))
		__atomic_store_n(&watch->further_parts, watch->further_parts + 1, __ATOMIC_RELAXED);
}

/* The datagrams of nodes are sampled too, because request_watch_datagrams() includes them. */
static void note_sender(struct core *core, const struct packet_view *view)
{
	struct request_watch *watch = core->watch;
	struct request_sender sample = { .datagrams_before = watch->datagrams_before };

	if (!(core->watching & REQUEST_WATCH_SENDERS))
		return;
	if (!view->is_forwarded && !view->is_local) {
		const struct user_proof *proof =
			client_seal_proof(core, view->wire.session_id, view->wire.token);

		sample.address = packet_client(&core->shared->local, view);
		/* A session that was replaced meanwhile must not be taken for one in clear. */
		if (proof || !(view->wire.session_id & WIRE_SESSION_SEALED))
			sample.op_count = view->wire.op_count;
		if (proof)
			sample.proof = *proof;
	}
	request_senders_add(&watch->senders, &sample);
	watch->senders_due_ms += REQUEST_SAMPLE_MS;
	plan_samples(core);
}

static void note_operation(struct core *core, const struct packet_view *view,
			   const struct wire_request_op *op, bool is_executed)
{
	struct request_watch *watch = core->watch;
	struct request_note note;

	if (core->watching & REQUEST_WATCH_SLOW)
		fill_note(core, &watch->slow, REQUEST_NOTE_WORKER, view, op);
	core->watching &= ~(uint32_t)REQUEST_WATCH_SLOW;
	if (!(core->watching & REQUEST_WATCH_KEYS) || !is_executed)
		return;
	fill_note(core, &note, REQUEST_NOTE_KEY, view, op);
	publish(watch, &note, REQUEST_SAMPLES_MAX);
	watch->keys_due_ms += REQUEST_SAMPLE_MS;
	plan_samples(core);
}

void request_watch_note(struct core *core, const struct request *request, uint32_t first,
			uint32_t end)
{
	/* A request of several batches comes here for each, and has no answer yet at the first. */
	if ((request->view->wire.op_count <= SHARD_BATCH_MAX || request->at == request->reply) &&
	    !is_further_part(request->view, &core->batch.ops[first].wire))
		note_sender(core, request->view);
	for (uint32_t i = first; i < end; i++)
		note_operation(core, request->view, &core->batch.ops[i].wire,
			       core->batch.ops[i].refusal == WIRE_OK);
}

void request_watch_note_forward(struct core *core, const struct request *request)
{
	const uint8_t *end = request->payload + request->view->payload_size;
	struct wire_request_op op;

	if (wire_request_op_read(request->payload + WIRE_HEADER_SIZE, end, &op) &&
	    is_further_part(request->view, &op))
		request_watch_note_part(core, request->view, &op);
	else
		note_sender(core, request->view);
}

void request_watch_note_direct(struct core *core, const struct key_ref *keys, uint32_t count)
{
	const struct packet_view view = { .is_local = true,
					  .source_port = (uint16_t)(core->index + 1) };

	note_sender(core, &view);
	for (const struct key_ref *key = keys; key < keys + count; key++) {
		const struct wire_request_op op = { .opcode = WIRE_GET,
						    .key = key->bytes,
						    .key_size = key->size };

		note_operation(core, &view, &op, true);
	}
}

void request_watch_set_slow(struct request_watch *watch, uint32_t us)
{
	uint64_t ticks = us ? watch->pause_ticks * us / REQUEST_PAUSE_US : UINT64_MAX;

	__atomic_store_n(&watch->slow_ticks, ticks, __ATOMIC_RELAXED);
}

uint32_t request_watch_take(struct request_watch *watch, struct request_note *notes,
			    uint32_t count_max)
{
	uint32_t count = __atomic_load_n(&watch->noted, __ATOMIC_ACQUIRE) - watch->taken;

	assert(count <= REQUEST_NOTES_MAX);
	if (count > count_max)
		count = count_max;
	for (uint32_t i = 0; i < count; i++)
		notes[i] = watch->notes[(watch->taken + i) % REQUEST_NOTES_MAX];
	__atomic_store_n(&watch->taken, watch->taken + count, __ATOMIC_RELEASE);
	return count;
}

/* ---- arrivals ---- */

void request_watch_pause(struct core *core, uint64_t tsc)
{
	struct request_watch *watch = core->watch;
	uint64_t ns = to_ns(core, tsc - watch->turn_tsc);

	if (watch->turn_tsc != 0)
		request_histogram_record(&watch->times.of[REQUEST_TIME_PAUSE],
					 request_time_bucket(ns), ns, 1);
	else
		watch->turn_tsc = tsc; /* the first turn */
}

void request_watch_slice(struct core *core, uint64_t ticks)
{
	uint64_t ns = to_ns(core, ticks);

	request_histogram_record(&core->watch->times.of[REQUEST_TIME_SLICE],
				 request_time_bucket(ns), ns, 1);
}

static __rte_noinline void begin_samples(struct core *core)
{
	struct request_watch *watch = core->watch;

	if (core->now_ms >= watch->keys_due_ms && !core->shared->skips_samples) {
		core->watching |= REQUEST_WATCH_KEYS;
		watch->keys_due_ms = core->now_ms;
	}
	if (core->now_ms >= watch->senders_due_ms) {
		core->watching |= REQUEST_WATCH_SENDERS;
		watch->senders_due_ms = core->now_ms;
		watch->datagrams_before = request_watch_datagrams(core);
	}
}

/* Starts timing the next requests, and decides whether to sample them. They arrived an
 * estimated 'ticks' before 'tsc', and at most 'ticks_max' before it.
 */
static void begin(struct core *core, uint64_t tsc, uint64_t ticks, uint64_t ticks_max)
{
	struct request_watch *watch = core->watch;

	core->arrived_tsc = tsc - ticks;
	watch->earliest_tsc = tsc - ticks_max;
	core->watching = 0;
	if (unlikely(ticks_max >= slow_ticks(watch)))
		core->watching = REQUEST_WATCH_SLOW;
	if (unlikely(core->now_ms >= watch->sample_due_ms))
		begin_samples(core);
}

void request_watch_burst(struct core *core, uint64_t tsc, uint32_t count)
{
	struct request_watch *watch = core->watch;
	uint64_t gap = tsc - watch->looked_tsc;

	if (unlikely(gap >= watch->pause_ticks) && count == PORT_BURST_MAX &&
	    ++watch->bursts_behind < BURSTS_BEHIND_MAX)
		watch->behind_tsc = watch->looked_tsc;
	else
		watch->bursts_behind = 0;
	begin(core, tsc, draw(watch, gap), gap);
}

static int32_t stamps_since_arrival(struct rte_mbuf *mbuf, uint64_t tsc)
{
	return (int32_t)(core_stamp(tsc) - core_mail(mbuf)->arrived);
}

static uint64_t ticks_since_arrival(struct rte_mbuf *mbuf, uint64_t tsc)
{
	int32_t stamps = stamps_since_arrival(mbuf, tsc);

	/* counters of two CPUs may differ a little */
	return stamps > 0 ? (uint64_t)stamps << CORE_STAMP_SHIFT : 0;
}

void request_watch_mail(struct core *core, struct rte_mbuf *const *mbufs, uint32_t count)
{
	const uint64_t tsc = rte_rdtsc();
	int32_t oldest = 0;

	/* The packets are of several senders, so any of them may have waited longest. */
	for (uint32_t i = 0; i < count; i++)
		oldest = RTE_MAX(oldest, stamps_since_arrival(mbufs[i], tsc));
	begin(core, tsc, ticks_since_arrival(mbufs[draw(core->watch, count)], tsc),
	      (uint64_t)oldest << CORE_STAMP_SHIFT);
}

void request_watch_local(struct core *core)
{
	struct request_watch *watch = core->watch;
	uint64_t gap = watch->turn_tsc - watch->looked_tsc;

	begin(core, watch->turn_tsc, draw(watch, gap), gap);
}

/* Reads the datagram's first operation into '*op'. Returns false if there is none. */
static bool read_first(const struct packet_view *view, struct wire_request_op *op)
{
	const uint8_t *payload = view->frame + PACKET_AT_UDP_PAYLOAD;

	if (view->is_forwarded)
		payload += WIRE_FORWARD_SIZE;
	return wire_request_op_read(payload + WIRE_HEADER_SIZE, payload + view->payload_size, op);
}

/* Notes a request as slow that has waited 'ns' for a move. Only the first of a burst, which has
 * waited longest, is described. The others are counted.
 */
static void note_unparked(struct core *core, const struct packet_view *view, uint64_t ns)
{
	struct request_note *slow = &core->watch->slow;
	struct wire_request_op op;

	if (slow->request_count > 0) {
		slow->request_count++;
	} else if (read_first(view, &op)) {
		fill_note(core, slow, REQUEST_NOTE_MOVE, view, &op);
		slow->us = (uint32_t)(ns / 1000u);
	}
}

void request_watch_unparked(struct core *core, struct rte_mbuf *mbuf, uint32_t nth)
{
	struct request_watch *watch = core->watch;
	uint64_t ticks = ticks_since_arrival(mbuf, watch->turn_tsc);
	uint64_t ns = to_ns(core, ticks);

	request_histogram_record(&watch->times.of[REQUEST_TIME_PARKED], request_time_bucket(ns), ns,
				 1);
	if (draw(watch, nth) == 0)
		core->arrived_tsc = watch->earliest_tsc = watch->turn_tsc - ticks;
	if (unlikely(ticks >= slow_ticks(watch)))
		note_unparked(core, &core_mail(mbuf)->view, ns);
}

/* ---- replies ---- */

/* Records a duration of 'ns' for each operation executed since the last call. Returns their number.
 */
static uint64_t record(struct core *core, uint64_t ns)
{
	const uint64_t *executed = &core->counters.values[COUNT_OP_GET];
	struct request_watch *watch = core->watch;
	uint32_t bucket = request_time_bucket(ns);
	uint64_t sum = 0;

	for (uint32_t i = 0; i < REQUEST_TIME_OPERATIONS; i++) {
		uint64_t count = executed[i] - watch->seen[i];

		if (likely(count == 0))
			continue;
		request_histogram_record(&watch->times.of[i], bucket, ns, count);
		watch->seen[i] = executed[i];
		sum += count;
	}
	return sum;
}

static void note_slow(struct core *core, uint64_t ticks, uint64_t operations)
{
	struct request_watch *watch = core->watch;
	struct request_note *slow = &watch->slow;

	if (slow->kind != REQUEST_NOTE_MOVE) {
		slow->at_ms = core_unix_ms(core);
		slow->kind = REQUEST_NOTE_WORKER;
		slow->us = (uint32_t)(to_ns(core, ticks) / 1000u);
		slow->request_count = (uint16_t)RTE_MIN(operations, (uint64_t)UINT16_MAX);
	}
	core_count_add(&core->counters, COUNT_SLOW_REQUESTS, slow->request_count);
	publish(watch, slow, REQUEST_NOTES_MAX);
	*slow = (struct request_note){ 0 };
}

void request_watch_end(struct core *core, uint64_t tsc)
{
	struct request_watch *watch = core->watch;
	uint64_t ticks_max = tsc - watch->earliest_tsc;
	uint64_t operations = record(core, to_ns(core, tsc - core->arrived_tsc));

	if (unlikely(watch->slow.request_count > 0 ||
		     (ticks_max >= slow_ticks(watch) && operations > 0)))
		note_slow(core, ticks_max, operations);
	core->watching = 0;
}
