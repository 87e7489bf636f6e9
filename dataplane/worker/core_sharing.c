/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides by the clock and by two counts; the loop does the sleeping. */
#include "dataplane/worker/core_sharing.h"

#define SLEPT_NS_PER_MS_MIN 250000u

void core_sharing_step(struct core_sharing *sharing, uint64_t now_ms, bool is_moving,
		       uint64_t requests)
{
	uint64_t elapsed_ms = now_ms - sharing->period_ms;

	if (is_moving)
		sharing->moving_until_ms = now_ms + CORE_SHARING_AFTER_MOVE_MS;
	if (requests != sharing->requests)
		sharing->asked_until_ms = now_ms + CORE_SHARING_AFTER_REQUEST_MS;
	sharing->requests = requests;
	sharing->is_on = now_ms < sharing->moving_until_ms && now_ms < sharing->asked_until_ms;
	if (sharing->is_on && elapsed_ms < CORE_SHARING_PERIOD_MS)
		return;
	sharing->is_urgent =
		sharing->is_on && sharing->slept_ns / SLEPT_NS_PER_MS_MIN >= elapsed_ms;
	sharing->period_ms = now_ms;
	sharing->slept_ns = 0;
}
