/* SPDX-License-Identifier: BSD-3-Clause */
/* Fits a time to live into the 32 bits of a request, as milliseconds or seconds. The functions
 * touch only their arguments, so any thread may call them.
 */
#ifndef DATAPLANE_WIRE_WIRE_TTL_H
#define DATAPLANE_WIRE_WIRE_TTL_H

#include <stdbool.h>
#include <stdint.h>

/* The longest time to live is 136 years. */
#define WIRE_TTL_MS_MAX (UINT64_C(1000) * UINT32_MAX)

struct wire_ttl {
	uint32_t count;
	/* The time to live is in seconds, not milliseconds, so the request needs WIRE_TTL_SECONDS.
	 */
	bool is_seconds;
};

/* Fits 'ttl_ms', at most WIRE_TTL_MS_MAX, into 32 bits: as milliseconds if possible, which every
 * release knows, and otherwise as the nearest second.
 */
static inline struct wire_ttl wire_ttl_of(uint64_t ttl_ms)
{
	if (ttl_ms <= UINT32_MAX)
		return (struct wire_ttl){ .count = (uint32_t)ttl_ms };
	return (struct wire_ttl){ .count = (uint32_t)((ttl_ms + 500) / 1000), .is_seconds = true };
}

#endif
