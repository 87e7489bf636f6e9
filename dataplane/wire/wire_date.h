/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a request say when an item ends, instead of how long it lives. The functions touch only
 * their arguments, so any thread may call them.
 *
 * A time to live counts from the write's execution, so every wait before that would move a client's
 * date. A date is a time of the item clock, which all members share, and never ages.
 *
 * With WIRE_HAS_DATE, the ttl field has the low 32 bits of the date, and the first two bytes of
 * value_size have the 16 above them. The operation thus keeps its size when its date has to become
 * a time to live, for a member without WIRE_FEATURE_DATES.
 */
#ifndef DATAPLANE_WIRE_WIRE_DATE_H
#define DATAPLANE_WIRE_WIRE_DATE_H

#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_ttl.h"

/* A TTL operation with this flag is answered with the item's date too, which is 0 if it never
 * expires. The answer is TOO_LARGE if the reply has no room for both numbers.
 */
#define WIRE_WANTS_DATE WIRE_KEEP_TTL
#define WIRE_TTL_AND_DATE_SIZE 16u
/* A TTL operation with this flag is answered with the time of the item clock, if all members take
 * dates.
 */
#define WIRE_WANTS_CLOCK WIRE_TTL_SECONDS

/* Gives the operation a time to live, in place of any that it has. */
static inline void wire_set_ttl(struct wire_request_op *op, uint64_t ttl_ms)
{
	const struct wire_ttl ttl = wire_ttl_of(ttl_ms);

	op->flags &= (uint8_t) ~(WIRE_HAS_DATE | WIRE_TTL_SECONDS);
	op->flags |= WIRE_HAS_TTL | (ttl.is_seconds ? WIRE_TTL_SECONDS : 0);
	op->ttl_ms = ttl.count;
}

static inline void wire_set_date(struct wire_request_op *op, uint64_t date_ms)
{
	assert(date_ms > 0);
	op->flags |= WIRE_HAS_DATE;
	op->ttl_ms = date_ms;
}

/* Returns the milliseconds from the item clock's time 'item_ms' until 'date_ms'. A date that is
 * past leaves 1 ms, because a time to live of 0 never ends.
 */
static inline uint64_t wire_ttl_until(uint64_t date_ms, uint64_t item_ms)
{
	if (date_ms <= item_ms)
		return 1;
	return date_ms - item_ms < WIRE_TTL_MS_MAX ? date_ms - item_ms : WIRE_TTL_MS_MAX;
}

static inline void wire_meta_date_to_ttl(struct wire_request_op op, uint8_t *value,
					 uint64_t item_ms)
{
	struct wire_meta meta = wire_meta_unwrap(&op);

	if (meta.initial_date_ms == 0)
		return;
	meta.initial_ttl_s =
		meta.initial_date_ms <= item_ms
			? WIRE_META_OVER
			: (uint32_t)((wire_ttl_until(meta.initial_date_ms, item_ms) + 999) / 1000);
	meta.initial_date_ms = 0;
	wire_meta_wrap(&op, value, &meta);
}

/* Turns the expiry dates of the operations from 'at' to 'end' into times to live, for a member
 * without WIRE_FEATURE_DATES.
 */
static inline void wire_dates_to_ttls(uint8_t *at, const uint8_t *end, uint64_t item_ms)
{
	struct wire_request_op op;

	for (; wire_request_op_read(at, end, &op); at += op.value_size) {
		if (wire_has_date(&op))
			wire_set_ttl(&op, wire_ttl_until(op.ttl_ms, item_ms));
		if (op.opcode == WIRE_TTL)
			op.flags &= (uint8_t)~WIRE_WANTS_DATE;
		at = wire_request_op_write_head(at, &op) + op.key_size;
		if (op.opcode == WIRE_META && op.value_size >= WIRE_META_SIZE)
			wire_meta_date_to_ttl(op, at, item_ms);
	}
}

#endif
