/* SPDX-License-Identifier: BSD-3-Clause */
/* A time to live of any length in the 32 bits of a request. */
#ifndef DATAPLANE_WIRE_WIRE_TTL_H
#define DATAPLANE_WIRE_WIRE_TTL_H

#include <stdbool.h>
#include <stdint.h>

/* 136 years. */
#define WIRE_TTL_MS_MAX (UINT64_C(1000) * UINT32_MAX)

struct wire_ttl {
	uint32_t count;
	bool is_seconds; /* the request needs WIRE_TTL_SECONDS */
};

/* Milliseconds as long as they fit, which every release knows; else the nearest second. 'ttl_ms' is at most WIRE_TTL_MS_MAX. */
static inline struct wire_ttl wire_ttl_of(uint64_t ttl_ms)
{
	if (ttl_ms <= UINT32_MAX)
		return (struct wire_ttl){ .count = (uint32_t)ttl_ms };
	return (struct wire_ttl){ .count = (uint32_t)((ttl_ms + 500) / 1000), .is_seconds = true };
}

#endif
