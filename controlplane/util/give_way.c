/* SPDX-License-Identifier: BSD-3-Clause */
/* Makes the offers of give_way.h by sched_yield(). */
#include "controlplane/util/give_way.h"

#include <sched.h>

#include "dataplane/core/core_clock.h"

void give_way_offer(struct give_way *way)
{
	const uint64_t cpu_us = core_clock_read_ns(CLOCK_THREAD_CPUTIME_ID) / 1000;
	uint64_t now_us = core_clock_read_ns(CLOCK_MONOTONIC) / 1000;
	uint64_t offered_us, back_us = now_us;

	if (!give_way_is_due(way, cpu_us))
		return;
	do {
		offered_us = back_us;
		sched_yield();
		back_us = core_clock_read_ns(CLOCK_MONOTONIC) / 1000;
	} while (give_way_goes_on(now_us, offered_us, back_us));
	give_way_note(way, cpu_us, back_us - now_us);
}
