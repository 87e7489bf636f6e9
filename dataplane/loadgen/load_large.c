/* SPDX-License-Identifier: BSD-3-Clause */
/* A worker's large values: a few are under way, the others wait in line. Each counts as one outstanding request. */
#include <stdlib.h>

#include "dataplane/loadgen/load_steps.h"
#include "dataplane/loadgen/transfer.h"
#include "dataplane/wire/wire_part.h"

#define LANES WIRE_UPLOADS_MAX

/* Parts of all values on their way. A socket's buffer takes so many bytes by default. */
#define PARTS_MAX 32u
#define PARTS_SIZE_MAX 131072u

#define LINE_COUNT_MAX 4096u

struct lane {
	struct flow *flow; /* NULL = free; an upload belongs to one session */
	struct transfer transfer;
	uint64_t planned; /* ticks, as the next two */
	uint64_t begun;
	uint64_t paused_until;
	bool is_lost; /* a request got no reply */
};

struct load_large {
	uint32_t datagram_size;
	uint32_t uploads; /* begun so far */
	uint32_t parts_free;
	uint32_t turn; /* lanes send a part each in turn */
	struct lane lanes[LANES];
	struct put_off_queue line;
	struct put_off_operation in_line[LINE_COUNT_MAX];
	uint8_t bytes[]; /* with a ledger: the largest value, for each lane */
};

static uint32_t smaller(uint32_t a, uint32_t b)
{
	return a < b ? a : b;
}

static uint32_t datagram_size(const struct load_worker *worker)
{
	return smaller(worker->server.datagram_size_max, worker->transport->payload_size_max);
}

bool load_large_is_needed(const struct load_worker *worker, unsigned kind, uint32_t size)
{
	return size > worker->server.value_size_max ||
	       WIRE_HEADER_SIZE + operation_head_size(&worker->settings->workload.format, kind) +
			       size >
		       datagram_size(worker);
}

struct load_large *load_large_create(const struct load_worker *worker)
{
	const struct load_settings *settings = worker->settings;
	size_t room = settings->ledger ? workload_value_size_max(&settings->workload) : 0;
	struct load_large *large = calloc(1, sizeof(*large) + LANES * room);

	if (!large)
		return NULL;
	large->line =
		(struct put_off_queue){ .capacity = LINE_COUNT_MAX, .operations = large->in_line };
	large->datagram_size = datagram_size(worker);
	large->parts_free = smaller(PARTS_MAX, PARTS_SIZE_MAX / large->datagram_size);
	return large;
}

/* ---- the line ---- */

bool load_large_has_room(const struct load_worker *worker)
{
	return put_off_count(&worker->large->line) + LOAD_OPS_MAX <= LINE_COUNT_MAX;
}

bool load_large_add(struct load_worker *worker, const struct operation *operation, uint64_t planned)
{
	if (!put_off_add(&worker->large->line, operation, planned, 0))
		return false;
	worker->outstanding++;
	return true;
}

uint32_t load_large_take_writes(struct load_worker *worker, struct operation *operations,
				uint32_t count, uint64_t planned)
{
	const struct operation_format *format = &worker->settings->workload.format;
	uint32_t kept = 0;

	for (uint32_t i = 0; i < count; i++) {
		const struct operation *operation = &operations[i];

		if (operation_rule(operation->kind)->is_write &&
		    load_large_is_needed(worker, operation->kind,
					 operation_value_size(format, operation)))
			load_large_add(worker, operation, planned);
		else
			operations[kept++] = *operation;
	}
	return kept;
}

/* Gives a free lane to the first in line. */
static void begin(struct load_worker *worker, uint32_t index, uint64_t now)
{
	const struct load_settings *settings = worker->settings;
	struct load_large *large = worker->large;
	const struct put_off_operation *first = put_off_due(&large->line, 0, now);
	struct flow *flow = first ? load_send_flow_for(worker, &first->operation) : NULL;
	uint32_t room;

	if (!flow)
		return;
	room = workload_value_size_max(&settings->workload);
	large->lanes[index] =
		(struct lane){ .flow = flow, .planned = first->planned, .begun = now };
	large->lanes[index].transfer = (struct transfer){
		.format = &settings->workload.format,
		.operation = first->operation,
		.datagram_size = large->datagram_size,
		.upload = ++large->uploads,
		.bytes = settings->ledger ? large->bytes + (size_t)index * room : NULL,
		.room = room,
	};
	put_off_take(&large->line, 0);
}

/* ---- requests ---- */

/* A request remembers its step as the number of its only operation. */
static uint32_t step_of(const struct lane *lane, const struct request *request)
{
	return (uint32_t)flow_operations_of(lane->flow, request)->number;
}

uint8_t *load_large_write(const struct load_worker *worker, const struct request *request,
			  uint8_t *at)
{
	const struct lane *lane = &worker->large->lanes[request->lane - 1];

	return transfer_write(&lane->transfer, step_of(lane, request), at);
}

/* Whether the lane may have a step to take. */
static bool may_step(const struct load_large *large, const struct lane *lane, uint64_t now)
{
	return lane->flow && large->parts_free > 0 && now >= lane->paused_until &&
	       flow_has_room(lane->flow);
}

bool load_large_prepare(struct load_worker *worker, uint64_t now)
{
	struct load_large *large = worker->large;
	bool has_step = false;

	for (uint32_t i = 0; i < LANES; i++) {
		if (!large->lanes[i].flow)
			begin(worker, i, now);
		has_step |= may_step(large, &large->lanes[i], now);
	}
	return has_step;
}

struct request *load_large_next(struct load_worker *worker, uint64_t now, struct flow **flow)
{
	struct load_large *large = worker->large;

	for (uint32_t tried = 0; tried < LANES; tried++) {
		uint32_t index = large->turn++ % LANES;
		struct lane *lane = &large->lanes[index];
		struct request *request;
		uint32_t step;

		if (!may_step(large, lane, now) || !transfer_next(&lane->transfer, &step))
			continue;
		large->parts_free--;
		*flow = lane->flow;
		request = flow_begin(lane->flow);
		request->lane = (uint8_t)(index + 1);
		request->op_count = 1;
		request->planned = lane->planned;
		flow_operations_of(lane->flow, request)->number = step;
		return request;
	}
	return NULL;
}

/* ---- replies ---- */

/* The load phases try for as long as it takes, a run until its time-out. */
static void pause_lane(const struct load_worker *worker, struct lane *lane, uint64_t now)
{
	const struct load_settings *settings = worker->settings;

	lane->paused_until = now + clock_ticks(&settings->clock, PUT_OFF_US_DEFAULT / 1e6);
	if (worker->phase.kind == LOAD_RUN && now - lane->begun > settings->timeout_ticks)
		transfer_stop(&lane->transfer, WIRE_RETRY);
}

void load_large_take(struct load_worker *worker, struct request *request,
		     const struct wire_reply_op *reply, uint64_t now)
{
	static const struct wire_reply_op no_reply = { .status = WIRE_UNSUPPORTED };
	struct lane *lane = &worker->large->lanes[request->lane - 1];
	struct transfer *transfer = &lane->transfer;

	lane->is_lost |= !reply;
	if (!transfer_take(transfer, step_of(lane, request), reply ? reply : &no_reply))
		pause_lane(worker, lane, now);
	flow_end(lane->flow, request);
	worker->large->parts_free++;
	if (!transfer_is_over(transfer))
		return;
	lane->flow = NULL;
	worker->outstanding--;
	load_reply_take_large(worker, &transfer->operation, lane->planned,
			      lane->is_lost ? NULL : &transfer->result, now);
}
