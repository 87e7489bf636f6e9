/* SPDX-License-Identifier: BSD-3-Clause */
/* Watches for gaps in a core's time. Each new reading of the clock passes here before it is used.
 *
 * Thread safety: only the core's own thread runs this.
 */
#include "dataplane/core/core_time.h"

/* The two clocks ask the kernel at different times, so either may show a jump first. */
static bool has_monotonic_gap(const struct core *core)
{
	return core->now_ms > core->watched_ms + CORE_CLOCK_GAP_MS;
}

uint64_t core_time_since_gap_ms(const struct core *core)
{
	return has_monotonic_gap(core) ? 0 : core->steady_ms - core->last_gap_ms;
}

void core_time_advance_raw(struct core *core, uint64_t raw_ms)
{
	const uint64_t passed_ms = raw_ms - core->raw_ms;

	if (passed_ms <= CORE_CLOCK_GAP_MS)
		core->steady_ms += passed_ms;
	if (passed_ms > CORE_CLOCK_GAP_MS || has_monotonic_gap(core))
		core->last_gap_ms = core->steady_ms;
	core->raw_ms = raw_ms;
	core->watched_ms = core->now_ms;
}

void core_time_read_raw(struct core *core, uint64_t tsc)
{
	struct core_clock *clock = &core->raw_clock;
	uint64_t left_ns;

	core_time_advance_raw(core, core_clock_now_ms(clock, tsc));
	left_ns = 1000000u - (clock->epoch_ns + core_clock_count_ns(clock, tsc)) % 1000000u;
	core->raw_tsc = tsc;
	/* A doubted reading of the kernel's clock is repeated at once. */
	core->raw_ticks =
		clock->doubts > 0 ? 0 : left_ns * clock->anchor_ticks / CORE_CLOCK_ANCHOR_NS;
}
