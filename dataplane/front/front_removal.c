/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds the table of removals, which docs/reference/resp.md shows under "A refused write". */
#include "dataplane/front/front_host.h"

/* For these reasons Godwit refuses a valid write, while a delete can still succeed. */
#define LIMITS                                                                                     \
	(1u << FRONT_REFUSAL_TOO_LARGE | 1u << FRONT_REFUSAL_NO_MEMORY |                           \
	 1u << FRONT_REFUSAL_MISSING | 1u << FRONT_REFUSAL_SLOW)

static_assert(FRONT_REFUSAL_KINDS < 32, "a set has a bit for each reason");

bool front_removes_key(const struct front_host *host, enum front_write write,
		       enum front_refusal_kind reason)
{
	static const struct {
		uint32_t in_cache;
		uint32_t in_store;
	} reasons[FRONT_WRITE_KINDS] = {
		[FRONT_WRITE_DEPENDS] = { 0, 0 },
		[FRONT_WRITE_REPLACES] = { LIMITS, 0 },
		[FRONT_WRITE_PROMISES_MISS] = { LIMITS, LIMITS },
	};

	assert(write < FRONT_WRITE_KINDS && reason <= FRONT_REFUSAL_KINDS);
	return (host->core->route->is_cache ? reasons[write].in_cache : reasons[write].in_store) &
	       (1u << reason);
}
