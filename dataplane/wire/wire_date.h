/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a request say when an item ends, instead of how long it lives. The functions touch only
 * their arguments, so any thread may call them.
 *
 * A time to live counts from the write's execution, so every wait before that would move a client's
 * date. A date is a time of the item clock, which all members share, and never ages.
 *
 * With WIRE_HAS_DATE, the ttl field has the low 32 bits of the date, and the first two bytes of
 * value_size have the 16 above them.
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
/* A TTL operation with this flag is answered with the time of the item clock. */
#define WIRE_WANTS_CLOCK WIRE_TTL_SECONDS

/* Gives the operation a time to live, in place of any that it has. */
static inline void wire_set_ttl(struct wire_request_op *op, uint64_t ttl_ms)
{
	const struct wire_ttl ttl = wire_ttl_of(ttl_ms);

	op->flags &= (uint8_t)~(WIRE_HAS_DATE | WIRE_TTL_SECONDS);
	op->flags |= WIRE_HAS_TTL | (ttl.is_seconds ? WIRE_TTL_SECONDS : 0);
	op->ttl_ms = ttl.count;
}

static inline void wire_set_date(struct wire_request_op *op, uint64_t date_ms)
{
	assert(date_ms > 0);
	op->flags |= WIRE_HAS_DATE;
	op->ttl_ms = date_ms;
}

#endif
