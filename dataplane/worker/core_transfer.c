/* SPDX-License-Identifier: BSD-3-Clause */
/* Parts of a large value as questions of the node's client. */
#include "dataplane/worker/core_transfer.h"

#include <assert.h>

#include "dataplane/wire/wire_meta.h"
#include "dataplane/core/core_state.h"
#include "storage/large_value.h"

static_assert(CORE_TRANSFER_PARTS_MAX == 32, "a bit for each");
static_assert(LARGE_VALUE_SIZE_MAX < WIRE_TRANSFER_SIZE_MAX + 1, "all that is stored can be read");

static uint32_t put_part_size(const struct core_transfer *transfer)
{
	return wire_put_part_room(core_client_datagram_size(transfer->client),
				  transfer->whole.key_size);
}

void core_transfer_read(struct core_transfer *transfer, const struct wire_request_op *get,
			uint64_t deadline_ms)
{
	const struct wire_transfer_limits limits = { wire_get_part_room(core_client_datagram_size(
							     transfer->client)),
						     CORE_TRANSFER_PARTS_MAX, deadline_ms };

	assert(transfer->open == 0);
	transfer->whole = *get;
	transfer->outcome = CORE_ANSWERED;
	wire_transfer_init_read(&transfer->machine, limits);
	if (get->flags & WIRE_CLIENT_FLAGS)
		wire_transfer_resize(&transfer->machine, limits.part_size - WIRE_CLIENT_FLAGS_SIZE,
				     0);
}

bool core_transfer_write(struct core_transfer *transfer, const struct wire_request_op *write,
			 struct core_upload *uploads, uint32_t upload_count, uint64_t deadline_ms)
{
	struct wire_transfer_limits limits = { 0, CORE_TRANSFER_PARTS_MAX, deadline_ms };
	struct core_upload *upload = uploads;

	assert(transfer->open == 0 && !transfer->upload);
	while (upload->is_taken) {
		if (++upload == uploads + upload_count)
			return false;
	}
	upload->is_taken = true;
	transfer->upload = upload;
	transfer->whole = *write;
	transfer->outcome = CORE_ANSWERED;
	limits.part_size = put_part_size(transfer);
	wire_transfer_init_write(&transfer->machine, limits,
				 write->value_size - wire_trailer_size(write), ++upload->number);
	return true;
}

/* ---- the end ---- */

static void give_up_parts(struct core_transfer *transfer)
{
	for (uint32_t left = transfer->open; left != 0; left &= left - 1)
		core_question_limit(&transfer->parts[__builtin_ctz(left)].question, 0);
}

static void fail(struct core_transfer *transfer, enum core_outcome outcome, uint8_t status)
{
	if (wire_transfer_is_over(&transfer->machine))
		return;
	transfer->outcome = (uint8_t)outcome;
	wire_transfer_stop(&transfer->machine, status);
}

/* Nothing waits for the parts of a transfer that has its result. */
static void end_if_over(struct core_transfer *transfer)
{
	if (!wire_transfer_is_over(&transfer->machine))
		return;
	if (transfer->machine.state == WIRE_TRANSFER_LATE) {
		transfer->outcome = CORE_NOT_APPLIED;
		transfer->machine.status = WIRE_RETRY;
	}
	give_up_parts(transfer);
	if (transfer->open == 0)
		core_transfer_fini(transfer);
}

void core_transfer_cancel(struct core_transfer *transfer)
{
	bool is_sent = transfer->machine.state == WIRE_TRANSFER_PUBLISHING;

	fail(transfer, is_sent ? CORE_UNKNOWN : CORE_NOT_APPLIED, WIRE_RETRY);
	end_if_over(transfer);
}

uint32_t core_transfer_fini(struct core_transfer *transfer)
{
	uint32_t count = (uint32_t)__builtin_popcount(transfer->open);

	for (; transfer->open != 0; transfer->open &= transfer->open - 1)
		core_question_end(transfer->client,
				  &transfer->parts[__builtin_ctz(transfer->open)].question);
	if (transfer->upload)
		transfer->upload->is_taken = false;
	transfer->upload = NULL;
	return count;
}

/* ---- parts ---- */

static void take_part(struct core_transfer *transfer, const struct core_part *part)
{
	const struct core_question *question = &part->question;
	struct wire_transfer *machine = &transfer->machine;
	struct wire_transfer_bytes got;
	enum wire_transfer_verdict verdict;

	/* the client has asked again for as long as that made sense */
	if (question->outcome != CORE_ANSWERED) {
		if (part->part.round == machine->round)
			fail(transfer, (enum core_outcome)question->outcome,
			     question->reply.status);
		wire_transfer_put_back(machine, &part->part);
		return;
	}
	verdict = wire_transfer_take(machine, &part->part, &question->reply, &got);
	if (verdict == WIRE_TRANSFER_SIZED)
		transfer->bytes = transfer->room(transfer->context, machine->total);
	if (verdict != WIRE_TRANSFER_SIZED && verdict != WIRE_TRANSFER_BYTES)
		return;
	if (transfer->bytes)
		memcpy(transfer->bytes + got.offset, got.bytes, got.size);
	else
		wire_transfer_stop(machine, WIRE_RETRY);
}

uint32_t core_transfer_take(struct core_transfer *transfer)
{
	uint32_t count = 0;

	for (uint32_t left = transfer->open; left != 0; left &= left - 1) {
		struct core_part *part = &transfer->parts[__builtin_ctz(left)];

		if (part->question.outcome == CORE_OPEN)
			continue;
		take_part(transfer, part);
		core_question_end(transfer->client, &part->question);
		transfer->open &= ~(left & -left);
		count++;
	}
	end_if_over(transfer);
	return count;
}

static bool ask_part(struct core_transfer *transfer, struct core_part *part)
{
	uint64_t end_ms = transfer->machine.limits.deadline;
	uint8_t value[DATAGRAM_SIZE_MAX];
	const struct wire_request_op op =
		wire_transfer_request(&transfer->machine, &part->part, &transfer->whole, value);

	part->transfer = transfer;
	part->question.is_part = true;
	part->question.reply = (struct wire_reply_op){ .status = WIRE_RETRY };
	if (!core_client_ask_alone(transfer->client, &part->question, &op,
				   transfer->upload ? transfer->upload->token : 0))
		return false;
	if (wire_transfer_is_publication(&part->part))
		end_ms += CORE_TRANSFER_LAST_MS;
	core_question_limit(&part->question, end_ms);
	return true;
}

uint32_t core_transfer_ask(struct core_transfer *transfer, uint32_t count_max)
{
	struct wire_transfer *machine = &transfer->machine;
	uint64_t now_ms = core_client_now_ms(transfer->client);
	struct wire_transfer_part next;
	uint32_t count = 0;

	/* a member with a smaller MTU has joined */
	if (machine->state == WIRE_TRANSFER_WRITING &&
	    put_part_size(transfer) < machine->limits.part_size) {
		wire_transfer_resize(machine, put_part_size(transfer), ++transfer->upload->number);
		give_up_parts(transfer);
	}
	/* a long key in a small datagram leaves no room for a part */
	if (machine->state == WIRE_TRANSFER_WRITING &&
	    machine->limits.part_size < WIRE_PART_SIZE_MIN)
		fail(transfer, CORE_ANSWERED, WIRE_TOO_LARGE);
	while (wire_transfer_next(machine, now_ms, &next)) {
		uint32_t i = (uint32_t)__builtin_ctz(~transfer->open);

		transfer->parts[i].part = next;
		if (count == count_max || !ask_part(transfer, &transfer->parts[i])) {
			wire_transfer_put_back(machine, &next);
			break;
		}
		transfer->open |= UINT32_C(1) << i;
		count++;
	}
	end_if_over(transfer);
	return count;
}
