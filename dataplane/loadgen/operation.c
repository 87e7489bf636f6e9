/* SPDX-License-Identifier: BSD-3-Clause */
/* The table of operation kinds, and their request bytes. */
#include "dataplane/loadgen/operation.h"

#include "dataplane/loadgen/value_pattern.h"

/* value = delta i64, initial i64: an absent counter becomes 1, as a present one grows by 1. */
#define INCREMENT_VALUE_SIZE 16u

const struct operation_trait operation_traits[OPERATION_KIND_COUNT + 1] = {
	[OPERATION_GET] = { "get", WIRE_GET, KEY_SPACE_PLAIN },
	[OPERATION_SET] = { "set", WIRE_SET, KEY_SPACE_PLAIN },
	[OPERATION_INSERT] = { "insert", WIRE_SET, KEY_SPACE_PLAIN },
	[OPERATION_DELETE] = { "delete", WIRE_DELETE, KEY_SPACE_PLAIN },
	[OPERATION_ADD] = { "add", WIRE_ADD, KEY_SPACE_PLAIN },
	[OPERATION_REPLACE] = { "replace", WIRE_REPLACE, KEY_SPACE_PLAIN },
	[OPERATION_CAS] = { "cas", WIRE_CAS, KEY_SPACE_PLAIN },
	[OPERATION_INCREMENT] = { "increment", WIRE_INCREMENT, KEY_SPACE_COUNTER },
	[OPERATION_APPEND] = { "append", WIRE_APPEND, KEY_SPACE_APPENDED },
	[OPERATION_TOUCH] = { "touch", WIRE_TOUCH, KEY_SPACE_PLAIN },
	[OPERATION_GET_AND_TOUCH] = { "get_and_touch", WIRE_GET_AND_TOUCH, KEY_SPACE_PLAIN },
	[OPERATION_EXISTS] = { "exists", WIRE_EXISTS, KEY_SPACE_PLAIN },
	[OPERATION_TTL] = { "ttl", WIRE_TTL, KEY_SPACE_PLAIN },
	[OPERATION_GET_LARGE] = { "get_large", WIRE_GET, KEY_SPACE_LARGE },
	[OPERATION_SET_LARGE] = { "set_large", WIRE_SET, KEY_SPACE_LARGE },
	[OPERATION_CAS_READ] = { "cas_read", WIRE_GET, KEY_SPACE_PLAIN },
};

void operation_key_write_any(uint8_t *at, uint16_t key_size, uint8_t space, uint64_t index)
{
	uint64_t digits[2] = { operation_hex8((uint32_t)(index >> 32)),
			       operation_hex8((uint32_t)index) };

	if (key_size >= sizeof(digits)) {
		memset(at, '0', key_size - sizeof(digits));
		memcpy(at + key_size - sizeof(digits), digits, sizeof(digits));
	} else {
		memcpy(at, (uint8_t *)digits + sizeof(digits) - key_size, key_size);
	}
	at[0] = space;
}

bool operation_key_size_fits(uint16_t key_size, uint64_t key_count)
{
	unsigned digits = key_size - 1u;

	if (key_size < OPERATION_KEY_SIZE_MIN || key_size > WIRE_KEY_SIZE_MAX)
		return false;
	if (digits > OPERATION_KEY_DIGITS_MAX)
		digits = OPERATION_KEY_DIGITS_MAX;
	return key_count <= UINT64_C(1) << (4 * digits);
}

uint64_t operation_write_number(const struct operation *operation)
{
	uint64_t mark = operation->kind == OPERATION_CAS ? OPERATION_CAS_MARK : 0;

	return mark | operation->number;
}

static uint32_t size_of_write(const struct operation_format *format,
			      const struct operation *operation, uint64_t write)
{
	if (operation->space == KEY_SPACE_LARGE)
		return format->large_size;
	if (format->is_skewed)
		return value_pattern_skewed_size(operation->key, write, format->value_size_min,
						 format->value_size_max);
	return value_pattern_size(operation->key, write, format->value_size_min,
				  format->value_size_max);
}

uint32_t operation_value_size(const struct operation_format *format,
			      const struct operation *operation)
{
	if (operation_rule(operation->kind)->value_size_max == 0)
		return 0;
	if (operation->kind == OPERATION_INCREMENT)
		return INCREMENT_VALUE_SIZE;
	if (operation->space == KEY_SPACE_COUNTER)
		return 1;
	return size_of_write(format, operation, operation_write_number(operation));
}

bool operation_value_matches(const struct operation_format *format,
			     const struct operation *operation, const uint8_t *value, uint32_t size)
{
	uint32_t expected;

	if (size < VALUE_PATTERN_FULL_SIZE)
		return operation->space != KEY_SPACE_LARGE &&
		       value_pattern_matches(value, size, operation->key, format->value_size_min,
					     format->value_size_max);
	expected = size_of_write(format, operation, value_pattern_write_of(value));
	return value_pattern_matches(value, size, operation->key, expected, expected);
}

uint32_t operation_request_size_max(const struct operation_format *format, unsigned kind)
{
	uint32_t value_size =
		kind == OPERATION_INCREMENT ? INCREMENT_VALUE_SIZE : format->value_size_max;

	return WIRE_REQUEST_OP_SIZE + 8 + 4 + format->key_size +
	       (operation_rule(kind)->value_size_max > 0 ? value_size : 0);
}

uint32_t operation_reply_size_max(const struct operation_format *format, unsigned kind)
{
	const struct wire_opcode_rule *rule = operation_rule(kind);

	return WIRE_REPLY_OP_SIZE + rule->number_size +
	       (rule->returns_value ? format->value_size_max : 0);
}

/* Writes the 'size' bytes of the operation's value. */
static void write_value(const struct operation *operation, uint8_t *at, uint32_t size)
{
	if (operation->kind == OPERATION_INCREMENT) {
		wire_put_u64(at, 1);
		wire_put_u64(at + 8, 1);
	} else if (operation->space == KEY_SPACE_COUNTER) {
		at[0] = '0'; /* where the load phase starts every counter */
	} else {
		value_pattern_write(at, size, operation->key, operation_write_number(operation));
	}
}

static uint8_t flags_of(const struct operation_format *format, unsigned kind)
{
	const struct wire_opcode_rule *rule = operation_rule(kind);

	return (uint8_t)(rule->flags_needed |
			 (rule->stores_value && format->ttl_ms ? WIRE_HAS_TTL : 0));
}

uint32_t operation_head_size(const struct operation_format *format, unsigned kind)
{
	uint8_t flags = flags_of(format, kind);

	return WIRE_REQUEST_OP_SIZE + (flags & WIRE_HAS_VERSION ? 8 : 0) +
	       (flags & WIRE_HAS_TTL ? 4 : 0) + format->key_size;
}

uint8_t *operation_write_head(const struct operation_format *format,
			      const struct operation *operation, uint8_t flags, uint32_t value_size,
			      uint8_t *at)
{
	flags |= flags_of(format, operation->kind);
	at[0] = operation_traits[operation->kind].opcode;
	at[1] = flags;
	wire_put_u16(at + 2, format->key_size);
	wire_put_u32(at + 4, value_size);
	at += WIRE_REQUEST_OP_SIZE;
	if (flags & WIRE_HAS_VERSION) {
		wire_put_u64(at, operation->number);
		at += 8;
	}
	if (flags & WIRE_HAS_TTL) {
		wire_put_u32(at, format->ttl_ms);
		at += 4;
	}
	operation_key_write(at, format->key_size, operation->space, operation->key);
	return at + format->key_size;
}

uint8_t *operation_write_any(const struct operation_format *format,
			     const struct operation *operation, uint8_t *at)
{
	uint32_t value_size = operation_value_size(format, operation);

	at = operation_write_head(format, operation, 0, value_size, at);
	write_value(operation, at, value_size);
	return at + value_size;
}
