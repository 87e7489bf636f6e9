/* SPDX-License-Identifier: BSD-3-Clause */
/* Transfers the large values of one load worker in parts. Each running transfer has a channel, and
 * the others wait in a queue. Each value counts as one outstanding request.
 */
#include <stdlib.h>
#include <sys/param.h>

#include "dataplane/loadgen/load_steps.h"
#include "dataplane/loadgen/value_pattern.h"
#include "dataplane/wire/wire_transfer.h"

#define CHANNELS WIRE_UPLOADS_MAX

/* These limit the parts in flight for all values together, so that they fit a socket's default
 * buffer.
 */
#define PARTS_MAX 32u
#define PARTS_SIZE_MAX 131072u

#define LINE_COUNT_MAX 4096u

struct channel {
	/* All parts of the value use this session, as an upload must. NULL means that no transfer
	 * runs here.
	 */
	struct flow *flow;
	struct operation operation;
	struct wire_transfer transfer;
	/* A read collects its value here, or discards it if this is NULL. */
	uint8_t *bytes;
	/* At these ticks the operation was due, its transfer began, and the transfer's pause ends.
	 */
	uint64_t planned;
	uint64_t begun;
	uint64_t paused_until;
	/* A request of this transfer got no reply, so its outcome is unknown. */
	bool is_lost;
	/* The value is larger than any of this workload. */
	bool is_too_large;
};

struct load_large {
	uint32_t datagram_size;
	/* This counts the uploads so far, and gives each its number. */
	uint32_t uploads;
	uint32_t parts_free;
	/* This counter chooses the running transfer that sends next, round robin. */
	uint32_t turn;
	struct channel channels[CHANNELS];
	struct put_off_queue line;
	struct put_off_operation in_line[LINE_COUNT_MAX];
	/* If the run verifies values, each running transfer has room here for the largest value. */
	uint8_t bytes[];
};

static uint32_t datagram_size(const struct load_worker *worker)
{
	return MIN(worker->server.datagram_size_max, worker->transport->payload_size_max);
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
	struct load_large *large = calloc(1, sizeof(*large) + CHANNELS * room);

	if (!large)
		return NULL;
	large->line =
		(struct put_off_queue){ .capacity = LINE_COUNT_MAX, .operations = large->in_line };
	large->datagram_size = datagram_size(worker);
	large->parts_free = MIN(PARTS_MAX, PARTS_SIZE_MAX / large->datagram_size);
	return large;
}

/* ---- the queue of waiting values ---- */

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

/* Starts the transfer of the oldest waiting value, in the free entry 'index' of large->channels. */
static void begin(struct load_worker *worker, uint32_t index, uint64_t now)
{
	const struct load_settings *settings = worker->settings;
	const struct operation_format *format = &settings->workload.format;
	struct load_large *large = worker->large;
	const struct put_off_operation *first = put_off_due(&large->line, 0, now);
	struct flow *flow = first ? load_send_flow_for(worker, &first->operation) : NULL;
	/* The part size is a multiple of 8, as value_pattern_write_part() needs. Such a part also
	 * fits the reply to a read.
	 */
	const struct wire_transfer_limits limits = {
		.part_size = wire_put_part_room(large->datagram_size, format->key_size) & ~7u,
		.window = PARTS_MAX,
		/* The transfer has no deadline, because pause_channel() enforces the time-out. */
		.deadline = UINT64_MAX,
	};
	struct channel *channel = &large->channels[index];
	size_t room;

	if (!flow)
		return;
	room = workload_value_size_max(&settings->workload);
	flow->channel_count++;
	*channel = (struct channel){ .flow = flow,
				     .operation = first->operation,
				     .bytes = settings->ledger ? large->bytes + index * room : NULL,
				     .planned = first->planned,
				     .begun = now };
	if (operation_rule(channel->operation.kind)->is_write)
		wire_transfer_init_write(&channel->transfer, limits,
					 operation_value_size(format, &channel->operation),
					 ++large->uploads);
	else
		wire_transfer_init_read(&channel->transfer, limits);
	put_off_take(&large->line, 0);
}

/* ---- requests ---- */

/* A request stores its wire_transfer_part in the memory of its first struct operation. */
static_assert(sizeof(struct wire_transfer_part) <= sizeof(struct operation), "it fits there");

static struct wire_transfer_part part_of(const struct channel *channel,
					 const struct request *request)
{
	struct wire_transfer_part part;

	memcpy(&part, flow_operations_of(channel->flow, request), sizeof(part));
	return part;
}

uint8_t *load_large_write(const struct load_worker *worker, const struct request *request,
			  uint8_t *at)
{
	const struct channel *channel = &worker->large->channels[request->channel - 1];
	const struct wire_transfer_part part = part_of(channel, request);
	uint8_t head[WIRE_REQUEST_OP_SIZE + 12 + WIRE_KEY_SIZE_MAX] = { 0 };
	uint8_t value[WIRE_PUT_PART_SIZE];
	struct wire_request_op whole = { 0 }, op;
	uint8_t *bytes;
	uint32_t size;

	wire_request_op_read(head,
			     operation_write_head(&worker->settings->workload.format,
						  &channel->operation, 0, 0, head),
			     &whole);
	/* The part's bytes are generated below, directly in the datagram. */
	whole.value = NULL;
	op = wire_transfer_request(&channel->transfer, &part, &whole, value);
	if (op.opcode != WIRE_PUT_PART)
		return wire_request_op_write(at, &op);
	size = op.value_size;
	op.value_size = sizeof(value);
	bytes = wire_request_op_write(at, &op);
	wire_put_u32(at + 4, size);
	value_pattern_write_part(bytes, part.offset, part.size, channel->operation.key,
				 operation_write_number(&channel->operation));
	return bytes + part.size;
}

/* Returns whether the transfer in 'channel' may send a part now. */
static bool may_step(const struct load_large *large, const struct channel *channel, uint64_t now)
{
	return channel->flow && large->parts_free > 0 && now >= channel->paused_until &&
	       flow_has_room(channel->flow);
}

bool load_large_prepare(struct load_worker *worker, uint64_t now)
{
	struct load_large *large = worker->large;
	bool has_step = false;

	for (uint32_t i = 0; i < CHANNELS; i++) {
		if (!large->channels[i].flow)
			begin(worker, i, now);
		has_step |= may_step(large, &large->channels[i], now);
	}
	return has_step;
}

struct request *load_large_next(struct load_worker *worker, uint64_t now, struct flow **flow)
{
	struct load_large *large = worker->large;

	for (uint32_t tried = 0; tried < CHANNELS; tried++) {
		uint32_t index = large->turn++ % CHANNELS;
		struct channel *channel = &large->channels[index];
		struct request *request;
		struct wire_transfer_part part;

		if (!may_step(large, channel, now) ||
		    !wire_transfer_next(&channel->transfer, now, &part))
			continue;
		large->parts_free--;
		*flow = channel->flow;
		request = flow_begin(channel->flow);
		request->channel = (uint8_t)(index + 1);
		request->op_count = 1;
		request->planned = channel->planned;
		memcpy(flow_operations_of(channel->flow, request), &part, sizeof(part));
		return request;
	}
	return NULL;
}

/* ---- replies ---- */

/* Pauses a transfer after a refusal or a restart. Only the measured run gives it up after the
 * time-out; the other phases keep trying.
 */
static void pause_channel(const struct load_worker *worker, struct channel *channel, uint64_t now)
{
	const struct load_settings *settings = worker->settings;

	channel->paused_until = now + clock_ticks(&settings->clock, PUT_OFF_US_DEFAULT / 1e6);
	if (worker->phase.kind == LOAD_RUN && now - channel->begun > settings->timeout_ticks)
		wire_transfer_stop(&channel->transfer, WIRE_RETRY);
}

static void take_part(struct load_worker *worker, struct channel *channel,
		      const struct wire_transfer_part *part, const struct wire_reply_op *reply,
		      uint64_t now)
{
	struct wire_transfer_bytes bytes;

	switch (wire_transfer_take(&channel->transfer, part, reply, &bytes)) {
	case WIRE_TRANSFER_SIZED:
	case WIRE_TRANSFER_BYTES:
		if (channel->transfer.total >
		    workload_value_size_max(&worker->settings->workload)) {
			channel->is_too_large = true;
			wire_transfer_stop(&channel->transfer, WIRE_TOO_LARGE);
		} else if (channel->bytes) {
			memcpy(channel->bytes + bytes.offset, bytes.bytes, bytes.size);
		}
		break;
	case WIRE_TRANSFER_AGAIN:
	case WIRE_TRANSFER_ANEW:
		pause_channel(worker, channel, now);
		if (worker->phase.kind != LOAD_RUN)
			load_reply_note_refusal(worker, reply->status, now);
		break;
	case WIRE_TRANSFER_TAKEN:
		break;
	}
}

void load_large_take(struct load_worker *worker, struct request *request,
		     const struct wire_reply_op *reply, uint64_t now)
{
	struct channel *channel = &worker->large->channels[request->channel - 1];
	const struct wire_transfer_part part = part_of(channel, request);
	struct wire_transfer *transfer = &channel->transfer;
	struct wire_reply_op result;

	if (reply) {
		take_part(worker, channel, &part, reply, now);
	} else {
		channel->is_lost = true;
		wire_transfer_stop(transfer, WIRE_UNAVAILABLE);
		wire_transfer_put_back(transfer, &part);
	}
	flow_end(channel->flow, request);
	worker->large->parts_free++;
	if (!wire_transfer_is_over(transfer) || transfer->open > 0)
		return;
	channel->flow->channel_count--;
	channel->flow = NULL;
	worker->outstanding--;
	result = (struct wire_reply_op){
		.status = channel->is_too_large ? WIRE_TOO_LARGE : transfer->status,
		.version = transfer->version,
	};
	if (result.status == WIRE_OK && !operation_rule(channel->operation.kind)->is_write) {
		result.value = channel->bytes;
		result.value_size = transfer->total;
	}
	load_reply_take_large(worker, &channel->operation, channel->planned,
			      channel->is_lost ? NULL : &result, now);
}
