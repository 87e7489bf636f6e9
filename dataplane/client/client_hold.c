/* SPDX-License-Identifier: BSD-3-Clause */
/* Measures a handle's rate, and decides after each send whether the handle is busy. */
#include "dataplane/client/client_hold.h"

/* Operations end in bursts, so the rate is measured over several waits. */
static constexpr uint64_t COUNTED_US_MIN = 4 * CLIENT_HOLD_US;

void client_hold_on_send(struct client_hold *hold, uint64_t now_us, uint64_t operations,
			 uint32_t pending)
{
	const uint64_t counted_us = now_us - hold->counted_since_us;

	if (counted_us >= COUNTED_US_MIN) {
		const uint64_t ended = operations - hold->operations_before;

		hold->has_high_rate =
			ended * CLIENT_HOLD_US >= CLIENT_HOLD_OPERATIONS_MIN * counted_us;
		hold->counted_since_us = now_us;
		hold->operations_before = operations;
	}
	if (hold->has_high_rate && pending >= CLIENT_HOLD_OPERATIONS_MIN)
		hold->until_us = now_us + CLIENT_HOLD_US;
	else
		client_hold_end(hold);
}
