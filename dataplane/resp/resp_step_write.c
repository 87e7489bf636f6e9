/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
#include "dataplane/resp/resp_round.h"

#include "dataplane/wire/wire_date.h"

/* Whether the round has changed nothing but the time of a value that is stored in parts. */
static bool only_touches(const struct resp_step *step)
{
	const struct resp_image *image = &step->round.image;

	return !image->has_new_value && !step->moves_all &&
	       (image->wanted || image->value.size > step->host->item_value_size_max);
}

static struct wire_request_op with_time(struct wire_request_op op, const struct resp_image *image)
{
	if (image->ttl_ms == RESP_TTL_NONE)
		return op;
	if (!image->has_new_ttl)
		op.flags |= WIRE_KEEP_TTL;
	else if (image->date_ms != 0)
		wire_set_date(&op, image->date_ms);
	else
		wire_set_ttl(&op, (uint64_t)image->ttl_ms);
	return op;
}

static struct wire_request_op write_of(struct resp_step *step)
{
	struct round *round = &step->round;
	struct resp_image *image = &round->image;
	uint8_t *value = (uint8_t *)(uintptr_t)image->value.at;
	struct wire_request_op op =
		operation(step, WIRE_DELETE, round->image.version ? WIRE_HAS_VERSION : 0);

	op.version = round->image.version;
	if (!image->value.at)
		return op;
	if (only_touches(step)) {
		op.opcode = WIRE_TOUCH;
		op.flags |= WIRE_HAS_TTL;
		return with_time(op, image);
	}
	op.opcode = round->is_blind ? WIRE_SET : round->image.version ? WIRE_CAS : WIRE_ADD;
	op.value = image->value.at;
	op.value_size = image->value.size;
	if (image->client_flags != 0) {
		wire_put_u32(value + op.value_size, image->client_flags);
		op.flags |= WIRE_CLIENT_FLAGS;
		op.value_size += WIRE_CLIENT_FLAGS_SIZE;
	}
	if (image->is_hash)
		wire_meta_wrap(&op, value, &(struct wire_meta){ .mode = WIRE_META_HASH });
	return with_time(op, image);
}

bool resp_step_write_key(struct resp_step *step)
{
	const struct wire_request_op op = write_of(step);
	struct front_host *host = step->host;

	assert(step->round.image.is_changed && step->round.count > 0);

	/* The key was absent and is absent again. A DELETE would remove what another client has stored since. */
	if (op.opcode == WIRE_DELETE && step->round.image.version == 0 && !step->round.is_blind)
		return resp_round_finish(step, CORE_ANSWERED, WIRE_OK);
	if (core_client_fits(host->client, &op))
		return resp_round_ask(step, &step->round.question, op) ? go_to(step, STEP_STORING)
								       : resp_round_starve(step);
	if (!resp_round_make_large(step))
		return resp_round_lack_memory(step, 0);
	core_transfer_write(&step->round.large->parts, &op,
			    front_now_ms(host) + FRONT_TRANSFER_MS_MAX);
	return go_to(step, STEP_WRITE_PARTS);
}

/* A script has taken a lock, or has extended one. */
static void remember_written(const struct resp_step *step)
{
	const struct round *round = &step->round;

	if (step->state == STEP_STORING && round->image.value.at && !round->image.is_hash &&
	    round->image.client_flags == 0 &&
	    (round->is_guessed || round->question.reply.opcode == WIRE_ADD))
		resp_hint_item(hints_of(step), step->host, step->hash,
			       (struct resp_word){ step->key, step->key_size }, round->image.value,
			       round->question.reply.version);
}

/* Only the entry whose own write is too much may fail. */
static bool meet_limit(struct resp_step *step, uint8_t status)
{
	const struct round *round = &step->round;
	const struct resp_reply error = resp_failure(CORE_ANSWERED, status);

	if (round->count > 1) {
		step->single_count = round->count;
		return resp_round_end(step);
	}
	if (front_removes_key(step->host, round->image.reached, error.refusal))
		return resp_round_evict(step, error);
	return resp_round_finish(step, CORE_ANSWERED, status);
}

bool resp_step_end_writing(struct resp_step *step, uint8_t outcome, uint8_t status,
			   uint64_t version)
{
	front_count(&step->host->counters[DIALECT_RESP], RESP_COUNT_STEP_WRITES);
	if (outcome != CORE_ANSWERED)
		return resp_round_finish(step, outcome, status);
	/* An owner of release 0.4.0 knows no TOUCH with a version. */
	if (status == WIRE_BAD_REQUEST && only_touches(step)) {
		step->moves_all = true;
		return resp_round_end(step);
	}
	if (status == WIRE_NOT_FOUND && step->round.is_blind)
		status = WIRE_OK;
	if (status == WIRE_NOT_FOUND || status == WIRE_EXISTS_ALREADY ||
	    status == WIRE_VERSION_MISMATCH)
		return resp_round_meet_conflict(step);
	if ((status == WIRE_NO_SPACE || status == WIRE_TOO_LARGE) && step->round.image.value.at)
		return meet_limit(step, status);
	if (status == WIRE_OK) {
		core_reservation_forget(&step->reservation);
		remember_written(step);
		if (step->is_renaming)
			resp_calls_set_replies(step->first, resp_integer((int64_t)version));
	}
	return resp_round_finish(step, outcome, status);
}
