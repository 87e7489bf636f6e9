/* SPDX-License-Identifier: BSD-3-Clause */
/* The image defines what each command means. The unit test compares every shortcut with it. */
#include "dataplane/resp/resp_action.h"

#include "dataplane/wire/wire_ttl.h"

static_assert((int64_t)WIRE_TTL_NEVER == RESP_TTL_NONE, "an answer's number is a ttl as it is");

/* ---- on an image ---- */

static void set_ttl(struct resp_image *image, int64_t ttl_ms)
{
	image->ttl_ms = ttl_ms;
	image->is_changed = true;
	image->has_new_ttl = true;
	if (ttl_ms == 0)
		image->value = (struct resp_word){ 0 };
}

static void set_value(struct resp_image *image, struct resp_word value)
{
	image->is_replaced |= !image->value.at || value.at != image->digits;
	if (!image->value.at)
		set_ttl(image, RESP_TTL_NONE);
	image->value = value;
	image->is_changed = true;
}

static int64_t ttl_of(const struct resp_action *action)
{
	return action->options & RESP_HAS_TIME ? action->number : RESP_TTL_NONE;
}

static struct resp_reply reply_to_set(const struct resp_action *action, bool is_done)
{
	if (action->options & RESP_TELLS_COUNT)
		return resp_integer(is_done);
	return is_done ? resp_status("OK") : resp_null();
}

static bool apply_set(const struct resp_action *action, struct resp_image *image)
{
	if (action->options & (image->value.at ? RESP_NX : RESP_XX))
		return false;
	set_value(image, action->value);
	if (!(action->options & RESP_KEEPS_TTL))
		set_ttl(image, ttl_of(action));
	return true;
}

static struct resp_reply apply_incr(const struct resp_action *action, struct resp_image *image)
{
	int64_t number = 0;

	if (image->value.at && !decimal_read(image->value.at, image->value.size, &number))
		return resp_error(RESP_NO_INTEGER);
	if (__builtin_add_overflow(number, action->number, &number))
		return resp_error("ERR increment or decrement would overflow");
	set_value(image, (struct resp_word){ image->digits, decimal_write(image->digits, number) });
	return resp_integer(number);
}

/* Gives a key that is there the action's time, or none, if the action's conditions hold. */
static bool apply_time(const struct resp_action *action, struct resp_image *image)
{
	bool has_ttl = image->ttl_ms != RESP_TTL_NONE;
	int64_t left_ms = has_ttl ? image->ttl_ms : INT64_MAX;

	if (action->options & (RESP_NX | RESP_XX | RESP_GT | RESP_LT | RESP_ENDS_TTL))
		image->has_used_ttl = true;
	if (!image->value.at || (action->options & (has_ttl ? RESP_NX : RESP_XX | RESP_ENDS_TTL)) ||
	    ((action->options & RESP_GT) && action->number <= left_ms) ||
	    ((action->options & RESP_LT) && action->number >= left_ms))
		return false;
	set_ttl(image, ttl_of(action));
	return true;
}

static struct resp_reply reply_to_ttl(const struct resp_action *action, int64_t ttl_ms)
{
	return resp_integer(ttl_ms >= 0 && (action->options & RESP_IN_SECONDS)
				    ? (ttl_ms + 500) / 1000
				    : ttl_ms);
}

struct resp_reply resp_action_apply(const struct resp_action *action, struct resp_image *image)
{
	const bool is_there = image->value.at != NULL;
	const struct resp_reply old =
		is_there ? resp_string(image->value.at, image->value.size) : resp_null();
	struct resp_reply reply = old;

	switch (action->verb) {
	case RESP_EXISTS:
		return resp_integer(is_there);
	case RESP_TYPE:
		return resp_status(is_there ? "string" : "none");
	case RESP_TTL:
		image->has_used_ttl = true;
		return reply_to_ttl(action, is_there ? image->ttl_ms : -2);
	case RESP_STRLEN:
		return resp_integer(image->value.size);
	case RESP_INCR:
		return apply_incr(action, image);
	case RESP_SET:
		reply = reply_to_set(action, apply_set(action, image));
		break;
	case RESP_DEL:
		if (is_there)
			set_ttl(image, 0);
		reply = resp_integer(is_there);
		break;
	case RESP_EXPIRE:
	case RESP_PERSIST:
		return resp_integer(apply_time(action, image));
	case RESP_GETEX:
		apply_time(action, image);
		break;
	default:
		break;
	}
	return action->options & RESP_TELLS_OLD ? old : reply;
}

/* ---- as one operation ---- */

void resp_set_ttl(struct wire_request_op *op, int64_t ttl_ms)
{
	const struct wire_ttl ttl = wire_ttl_of((uint64_t)ttl_ms);

	op->flags |= WIRE_HAS_TTL | (ttl.is_seconds ? WIRE_TTL_SECONDS : 0);
	op->ttl_ms = ttl.count;
}

bool resp_action_shortcut(const struct resp_action *action, struct wire_request_op *op,
			  uint8_t numbers[16])
{
	static const uint8_t opcodes[RESP_EVAL + 1] = {
		[RESP_GET] = WIRE_GET,      [RESP_EXISTS] = WIRE_EXISTS,
		[RESP_TYPE] = WIRE_EXISTS,  [RESP_TTL] = WIRE_TTL,
		[RESP_WATCH] = WIRE_EXISTS, [RESP_SET] = WIRE_SET,
		[RESP_DEL] = WIRE_DELETE,   [RESP_INCR] = WIRE_INCREMENT,
		[RESP_EXPIRE] = WIRE_TOUCH, [RESP_GETEX] = WIRE_GET_AND_TOUCH,
	};
	uint16_t conditions = action->options & (RESP_NX | RESP_XX | RESP_GT | RESP_LT);

	op->opcode = opcodes[action->verb];
	if (action->options & (RESP_TELLS_OLD | RESP_KEEPS_TTL | RESP_ENDS_TTL))
		return false;
	if (action->verb == RESP_SET) {
		if (conditions)
			op->opcode = conditions == RESP_NX ? WIRE_ADD : WIRE_REPLACE;
		op->value = action->value.at;
		op->value_size = action->value.size;
	} else if (conditions) {
		return false;
	} else if (action->verb == RESP_INCR) {
		wire_put_u64(numbers, (uint64_t)action->number);
		wire_put_u64(numbers + 8, (uint64_t)action->number);
		op->value = numbers;
		op->value_size = 16;
	}
	if (ttl_of(action) == 0)
		op->opcode = action->verb == RESP_EXPIRE ? WIRE_DELETE : 0;
	else if (ttl_of(action) > 0)
		resp_set_ttl(op, action->number);
	return op->opcode != 0;
}

struct resp_reply resp_action_conclude(const struct resp_action *action,
				       const struct wire_reply_op *answer)
{
	bool is_ok = answer->status == WIRE_OK;

	if (unlikely(!is_ok && answer->status != WIRE_NOT_FOUND &&
		     answer->status != WIRE_EXISTS_ALREADY)) {
		if (answer->status == WIRE_NOT_A_NUMBER ||
		    (answer->status == WIRE_TOO_LARGE && action->verb != RESP_SET))
			return resp_nothing();
		return resp_failure(CORE_ANSWERED, answer->status);
	}
	switch (action->verb) {
	case RESP_GET:
	case RESP_GETEX:
		return is_ok ? resp_string(answer->value, answer->value_size) : resp_null();
	case RESP_SET:
		return reply_to_set(action, is_ok);
	case RESP_TYPE:
		return resp_status(is_ok ? "string" : "none");
	case RESP_WATCH:
		return resp_status("OK");
	case RESP_TTL:
		return reply_to_ttl(action, is_ok ? (int64_t)wire_get_u64(answer->value) : -2);
	case RESP_INCR:
		return resp_integer((int64_t)wire_get_u64(answer->value));
	default:
		return resp_integer(is_ok);
	}
}
