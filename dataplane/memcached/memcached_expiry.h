/* SPDX-License-Identifier: BSD-3-Clause */
/* Converts memcached's expiry times to those of the UDP protocol. A date stays exact to the
 * millisecond.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_EXPIRY_H
#define DATAPLANE_MEMCACHED_MEMCACHED_EXPIRY_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/wire/wire_format.h"

/* This is the largest expiry that means seconds from now. A larger one is a Unix time, 0 means
 * never, and a past or negative one expires at once.
 */
#define MEMCACHED_RELATIVE_S_MAX (60 * 60 * 24 * 30)

struct memcached_expiry {
	/* The time is past, so the item is to be removed. */
	bool is_over;
	/* The operation gets these bits of enum wire_request_flag. */
	uint8_t flags;
	/* The time to live is in milliseconds, or with WIRE_TTL_SECONDS in seconds. 0 means never.
	 */
	uint32_t ttl;
	/* If the client gave a date, these are the milliseconds until that date. Otherwise this is
	 * 0.
	 */
	uint64_t until_date_ms;
};

/* Returns an expiry in milliseconds if that fits 32 bits, and otherwise in seconds. */
static inline struct memcached_expiry memcached_expiry_after_ms(int64_t ms)
{
	if (ms <= 0)
		return (struct memcached_expiry){ .is_over = true };
	if (ms <= UINT32_MAX)
		return (struct memcached_expiry){ .flags = WIRE_HAS_TTL, .ttl = (uint32_t)ms };
	ms /= 1000;
	return (struct memcached_expiry){ .flags = WIRE_HAS_TTL | WIRE_TTL_SECONDS,
					  .ttl = ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX };
}

/* Converts a client's expiry, which is seconds from now or a Unix time, to a time to live. 'now_ms'
 * is Unix time.
 */
static inline struct memcached_expiry memcached_expiry_of_seconds(int64_t seconds, uint64_t now_ms)
{
	struct memcached_expiry expiry;

	if (seconds == 0)
		return (struct memcached_expiry){ .flags = WIRE_HAS_TTL };
	if (seconds < 0)
		return (struct memcached_expiry){ .is_over = true };
	if (seconds <= MEMCACHED_RELATIVE_S_MAX)
		return memcached_expiry_after_ms(seconds * 1000);
	expiry = memcached_expiry_after_ms(seconds * 1000 - (int64_t)now_ms);
	if (!expiry.is_over)
		expiry.until_date_ms = (uint64_t)seconds * 1000 - now_ms;
	return expiry;
}

/* Converts the expiry of a text command to a time to live. As in memcached, 'said' is cut to 32
 * bits with a sign, because clients send -1 as 4294967295.
 */
static inline struct memcached_expiry memcached_expiry_read(int64_t said, uint64_t now_ms)
{
	return memcached_expiry_of_seconds((int32_t)said, now_ms);
}

#endif
