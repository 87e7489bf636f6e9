/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides whether a refused write removes its key. Most cache libraries ignore the error of a
 * write, and would go on reading the old value. So a cache removes the key of a write that would
 * have replaced the value whatever it was. Any other write might have left the value alone, and
 * that value may be another client's lock. A store keeps the value of every refused write, because
 * it may have the only copy. docs/internals/tcp-ports.md has the table "Refused writes".
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/front/front_host.h"

/* For these reasons Godwit refuses a valid write, while a delete can still succeed. */
#define LIMITS                                                                                     \
	(1u << FRONT_REFUSAL_TOO_LARGE | 1u << FRONT_REFUSAL_NO_MEMORY |                           \
	 1u << FRONT_REFUSAL_MISSING | 1u << FRONT_REFUSAL_SLOW)

static_assert(FRONT_REFUSAL_KINDS < 32, "a set has a bit for each reason");

bool front_removes_key(const struct front_host *host, enum front_write write,
		       enum front_refusal_kind reason)
{
	assert(reason <= FRONT_REFUSAL_KINDS);
	return host->core->route->is_cache && write == FRONT_WRITE_REPLACES &&
	       (LIMITS & (1u << reason));
}
