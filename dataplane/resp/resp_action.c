/* SPDX-License-Identifier: BSD-3-Clause */
/* Defines what a command does to one key, which is called its action. An action runs on a working
 * copy, or becomes one operation. A unit test checks that both give the same reply.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_action.h"

#include <stdckdint.h>

#include "dataplane/front/front_dialect.h"
#include "dataplane/resp/resp_float.h"
#include "dataplane/resp/resp_hash.h"
#include "dataplane/resp/resp_payload.h"
#include "dataplane/wire/wire_date.h"

static_assert((int64_t)WIRE_TTL_NEVER == RESP_TTL_NONE, "an answer's number is a ttl as it is");

/* ---- running an action on a working copy ---- */

static int64_t time_of(const struct resp_action *action)
{
	return action->options & RESP_HAS_TIME ? action->number : RESP_TTL_NONE;
}

static void set_time(const struct resp_action *action, struct resp_working_copy *working)
{
	if (action->options & RESP_IS_ABSOLUTE)
		resp_working_copy_set_date(working, (uint64_t)action->number);
	else
		resp_working_copy_set_ttl(working, time_of(action));
}

static struct resp_reply reply_to_set(const struct resp_action *action, bool is_done)
{
	if (action->options & RESP_RETURNS_COUNT)
		return resp_integer(is_done);
	return is_done ? resp_status("OK") : resp_null();
}

static bool apply_set(const struct resp_action *action, struct resp_working_copy *working)
{
	if (action->options & (working->value.at ? RESP_NX : RESP_XX))
		return false;
	resp_working_copy_set_value(working, action->value, false);
	working->client_flags = 0;
	if (!(action->options & RESP_KEEPS_TTL))
		set_time(action, working);
	return true;
}

static struct resp_reply apply_incr(const struct resp_action *action,
				    struct resp_working_copy *working)
{
	int64_t number = 0;

	if (working->value.at && !decimal_read(working->value.at, working->value.size, &number))
		return resp_error(RESP_NO_INTEGER);
	if (ckd_add(&number, number, action->number))
		return resp_error(RESP_OVERFLOW);
	resp_working_copy_set_value(
		working,
		(struct resp_word){ working->digits, decimal_write(working->digits, number) },
		false);
	return resp_integer(number);
}

/* Sets the value to its first 'kept_size' bytes followed by 'more'. Returns the new size, or an
 * error if that is too large or memory is lacking.
 */
static struct resp_reply extend(struct resp_working_copy *working, uint32_t kept_size,
				struct resp_word more)
{
	const uint32_t size = kept_size + more.size;
	uint8_t *block;

	if (size > front_value_size_max(working->host))
		return resp_failure(PROXY_ANSWERED, WIRE_TOO_LARGE);
	block = resp_working_copy_allocate(working, size);
	if (!block)
		return resp_no_memory();
	if (working->value.at)
		memcpy(block, working->value.at, kept_size);
	memcpy(block + kept_size, more.at, more.size);
	resp_working_copy_adopt(working, block, size, false);
	return resp_integer(size);
}

static struct resp_reply apply_float(const struct resp_action *action,
				     struct resp_working_copy *working)
{
	char text[RESP_FLOAT_SIZE_MAX];
	long double number, delta;
	struct resp_reply reply;
	struct resp_word sum;

	if (!resp_float_read(working->value, &number) || !resp_float_read(action->value, &delta))
		return resp_error(RESP_NO_FLOAT);
	sum = resp_float_write(number + delta, text);
	reply = sum.at ? extend(working, 0, sum) : resp_error(RESP_NOT_FINITE);
	return reply.kind == RESP_ERROR ? reply : resp_string_or_null(working->value);
}

/* Returns the reply of GETRANGE: the value's bytes 'first' to 'last'. Negative offsets count from
 * the end.
 */
static struct resp_reply range_of(struct resp_working_copy *working, int64_t first, int64_t last)
{
	const struct resp_word value = working->value;
	const bool is_reversed = first < 0 && last < first;

	first = first < 0 ? RTE_MAX(first + value.size, INT64_C(0)) : first;
	last = last < 0 ? RTE_MAX(last + value.size, INT64_C(0)) : last;
	last = RTE_MIN(last, (int64_t)value.size - 1);
	if (is_reversed || first > last)
		return resp_string("", 0);
	if (!resp_working_copy_has(
		    working,
		    (struct wire_transfer_range){ (uint32_t)first, (uint32_t)(last - first + 1) }))
		return resp_no_memory();
	/* NOLINTNEXTLINE(clang-analyzer-core.NullPointerArithm): a missing value has an empty range. */
	return resp_string(value.at + first, (size_t)(last - first + 1));
}

static struct resp_reply dump_of(struct resp_working_copy *working)
{
	struct resp_reply reply;
	struct resp_dump *dump;

	working->has_used_ttl = true;
	if (!working->value.at)
		return resp_null();
	dump = (void *)resp_working_copy_allocate(working, sizeof(*dump) + working->value.size);
	if (!dump)
		return resp_no_memory();
	*dump = (struct resp_dump){ working->version, resp_working_copy_date(working),
				    working->client_flags, working->value.size, working->is_hash };
	memcpy(dump->bytes, working->value.at, dump->size);
	reply = resp_string(dump, sizeof(*dump) + dump->size);
	reply.is_owned = true;
	return reply;
}

static struct resp_reply apply_copy_in(const struct resp_action *action,
				       struct resp_working_copy *working)
{
	const struct resp_dump *dump = action->dump;

	resp_working_copy_set_value(working, (struct resp_word){ dump->bytes, dump->size },
				    dump->is_hash);
	working->client_flags = dump->client_flags;
	if (dump->date_ms != 0)
		resp_working_copy_set_date(working, dump->date_ms);
	else
		resp_working_copy_set_ttl(working, RESP_TTL_NONE);
	return resp_integer(0);
}

static struct resp_reply apply_restore(const struct resp_action *action,
				       struct resp_working_copy *working)
{
	struct resp_reply reply;

	if (working->value.at && (action->options & RESP_NX))
		return resp_error("BUSYKEY Target key name already exists.");
	reply = resp_payload_restore(working, action->value);
	if (reply.kind != RESP_ERROR)
		set_time(action, working);
	return reply;
}

/* Sets or removes the expiry of an existing key, if the conditions NX, XX, GT and LT allow it.
 * Returns whether it did.
 */
static bool apply_time(const struct resp_action *action, struct resp_working_copy *working)
{
	bool has_ttl = working->ttl_ms != RESP_TTL_NONE;
	int64_t old_ms = has_ttl ? working->ttl_ms : INT64_MAX;

	if (has_ttl && (action->options & RESP_IS_ABSOLUTE))
		old_ms = (int64_t)resp_working_copy_date(working);
	if (action->options & (RESP_NX | RESP_XX | RESP_GT | RESP_LT | RESP_ENDS_TTL))
		working->has_used_ttl = true;
	if (!working->value.at ||
	    (action->options & (has_ttl ? RESP_NX : RESP_XX | RESP_ENDS_TTL)) ||
	    ((action->options & RESP_GT) && action->number <= old_ms) ||
	    ((action->options & RESP_LT) && action->number >= old_ms))
		return false;
	set_time(action, working);
	return true;
}

static struct resp_reply reply_to_ttl(const struct resp_action *action, int64_t ttl_ms)
{
	return resp_integer(ttl_ms >= 0 && (action->options & RESP_IN_SECONDS)
				    ? (ttl_ms + 500) / 1000
				    : ttl_ms);
}

static struct resp_reply apply_ttl(const struct resp_action *action,
				   struct resp_working_copy *working)
{
	const struct front_host *host = working->host;
	int64_t ms = working->value.at ? working->ttl_ms : -2;

	working->has_used_ttl = true;
	if (ms >= 0 && action->verb == RESP_EXPIRETIME)
		ms = (int64_t)(resp_working_copy_date(working) - front_item_ms(host) +
			       front_calendar_ms(host));
	return reply_to_ttl(action, ms);
}

static struct resp_reply reply_to_type(bool is_there, bool is_hash)
{
	return resp_status(!is_there ? "none" : is_hash ? "hash" : "string");
}

static struct resp_reply apply_to_whole(const struct resp_action *action,
					struct resp_working_copy *working)
{
	const bool is_there = working->value.at != NULL;
	const struct resp_reply old = resp_string_or_null(working->value);
	struct resp_reply reply = old;

	switch (action->verb) {
	case RESP_EXISTS:
		return resp_integer(is_there);
	case RESP_TYPE:
		return reply_to_type(is_there, working->is_hash);
	case RESP_TTL:
	case RESP_EXPIRETIME:
		return apply_ttl(action, working);
	case RESP_STRLEN:
		return resp_integer(working->value.size);
	case RESP_INCR:
		return apply_incr(action, working);
	case RESP_INCR_FLOAT:
		return apply_float(action, working);
	case RESP_GETRANGE:
		return range_of(working, action->number, action->last);
	case RESP_APPEND:
		return extend(working, working->value.size, action->value);
	case RESP_DUMP:
		return is_there ? resp_payload_dump(working) : resp_null();
	case RESP_RESTORE:
		return apply_restore(action, working);
	case RESP_HOLD:
		return resp_integer((int64_t)working->version);
	case RESP_COPY_OUT:
		return dump_of(working);
	case RESP_COPY_IN:
		return apply_copy_in(action, working);
	case RESP_TAKE:
		resp_working_copy_set_ttl(working, 0);
		return resp_integer(0);
	case RESP_EVICT:
		resp_working_copy_set_ttl(working, 0);
		return resp_failure(PROXY_ANSWERED, (uint8_t)action->number);
	case RESP_SET:
		reply = reply_to_set(action, apply_set(action, working));
		break;
	case RESP_DEL:
		if (is_there)
			resp_working_copy_set_ttl(working, 0);
		reply = resp_integer(is_there);
		break;
	case RESP_EXPIRE:
	case RESP_PERSIST:
		return resp_integer(apply_time(action, working));
	case RESP_GETEX:
		apply_time(action, working);
		break;
	default:
		break;
	}
	return action->options & RESP_RETURNS_OLD ? old : reply;
}

struct resp_reply resp_action_wrong_type(const struct resp_action *action)
{
	if (action->options & RESP_SKIPS_HASH)
		return resp_null();
	return resp_error("WRONGTYPE Operation against a key holding the wrong kind of value");
}

static bool needs_string(const struct resp_action *action)
{
	const uint64_t verbs = RESP_VERB(RESP_GET) | RESP_VERBS(RESP_STRLEN, RESP_GETRANGE) |
			       RESP_VERBS(RESP_INCR, RESP_APPEND) | RESP_VERB(RESP_GETEX);

	return (RESP_VERB(action->verb) & verbs) || (action->options & RESP_RETURNS_OLD);
}

static bool needs_all_bytes(const struct resp_action *action)
{
	const uint64_t verbs = RESP_VERB(RESP_GET) | RESP_VERBS(RESP_INCR, RESP_APPEND) |
			       RESP_VERB(RESP_GETEX) | RESP_VERB(RESP_DUMP) |
			       RESP_VERB(RESP_COPY_OUT) | RESP_HASH_VERBS;

	return (RESP_VERB(action->verb) & verbs) || (action->options & RESP_RETURNS_OLD);
}

struct resp_reply resp_action_apply(const struct resp_action *action,
				    struct resp_working_copy *working)
{
	const bool needs_hash = RESP_VERB(action->verb) & RESP_HASH_VERBS;
	const enum front_write write = resp_write_of(action->verb, action->options);
	struct resp_reply reply;

	if (working->value.at && (working->is_hash ? needs_string(action) : needs_hash))
		return resp_action_wrong_type(action);
	if (needs_all_bytes(action) &&
	    !resp_working_copy_has(working, (struct wire_transfer_range){ 0, working->value.size }))
		return resp_no_memory();
	reply = needs_hash ? resp_hash_apply(action, working) : apply_to_whole(action, working);
	if (reply.kind == RESP_ERROR)
		resp_working_copy_refuse(working, write, reply.refusal);
	else
		resp_working_copy_reach(working, write);
	return reply;
}

/* ---- running an action as one operation of the UDP protocol ---- */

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
	if (action->options & (RESP_RETURNS_OLD | RESP_KEEPS_TTL | RESP_ENDS_TTL))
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
	if (time_of(action) == 0)
		op->opcode = action->verb == RESP_EXPIRE ? WIRE_DELETE : 0;
	else if (action->options & RESP_IS_ABSOLUTE)
		wire_set_date(op, (uint64_t)action->number);
	else if (time_of(action) > 0)
		wire_set_ttl(op, (uint64_t)action->number);
	return op->opcode != 0;
}

static __rte_noinline struct resp_reply conclude_any(const struct resp_action *action,
						     const struct wire_reply_op *answer)
{
	const bool is_ok = answer->status == WIRE_OK;
	const bool is_hash = (is_ok || answer->status == PROXY_STATUS_IN_PARTS) &&
			     (answer->flags & WIRE_REPLY_HASH);

	if (is_hash && needs_string(action))
		return resp_action_wrong_type(action);
	if (unlikely(!is_ok && answer->status != WIRE_NOT_FOUND &&
		     answer->status != WIRE_EXISTS_ALREADY)) {
		if (answer->status == WIRE_NOT_A_NUMBER ||
		    answer->status == PROXY_STATUS_IN_PARTS || answer->status == WIRE_TOO_LARGE ||
		    answer->status == WIRE_NO_SPACE)
			return resp_nothing();
		return resp_failure(PROXY_ANSWERED, answer->status);
	}
	switch (action->verb) {
	case RESP_GET:
	case RESP_GETEX:
		return is_ok ? resp_string(answer->value, answer->value_size) : resp_null();
	case RESP_SET:
		return reply_to_set(action, is_ok);
	case RESP_TYPE:
		return reply_to_type(is_ok, is_hash);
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

struct resp_reply resp_action_conclude(const struct resp_action *action,
				       const struct wire_reply_op *answer)
{
	if (likely(answer->status == WIRE_OK)) {
		if (action->verb == RESP_GET && answer->flags == 0)
			return resp_string(answer->value, answer->value_size);
		if (action->verb == RESP_SET)
			return reply_to_set(action, true);
	}
	return conclude_any(action, answer);
}
