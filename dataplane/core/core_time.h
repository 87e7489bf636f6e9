/* SPDX-License-Identifier: BSD-3-Clause */
/* Derives a core's times from its clocks, so that a jump or a slew expires no item, and executes
 * no write twice.
 *
 * The item time stands still while the node's lease is over. A far jump ends the lease in the same
 * reading of the clock, so no sweep, write or replica ever sees the wrong time. The control thread
 * grants the next lease only after it has published a time that the members have confirmed.
 *
 * Thread safety: only the core's own thread runs this.
 */
#ifndef DATAPLANE_CORE_CORE_TIME_H
#define DATAPLANE_CORE_CORE_TIME_H

#include <rte_cycles.h>

#include "dataplane/core/core_lease.h"
#include "dataplane/core/core_state.h"

/* Returns the item clock's time, which stands still once the lease has ended at 'until_ms'. After a
 * small backward correction it also stands still instead of going back, or expired items would
 * return. A core that has missed the whole first lease has the time 0, at which nothing expires.
 */
static inline uint64_t core_time_under_lease(struct core *core, uint64_t until_ms)
{
	const uint64_t item_ms = core->now_ms + core->told_shift_ms;

	core->is_time_held = core->now_ms >= (until_ms & ~CORE_LEASE_UNFENCED) &&
			     (!(until_ms & CORE_LEASE_UNFENCED) ||
			      item_ms > core->leased_item_ms + CORE_LEASE_LEAP_MS);
	if (!core->is_time_held && core->leased_item_ms - item_ms > SHARD_CLOCK_AHEAD_MS_MAX)
		core->leased_item_ms = item_ms;
	return core->leased_item_ms;
}

/* Adopts a new offset of the item clock from the core's clock. The offset may correct a jump that
 * the core has not seen yet, so this rereads the kernel's clock, except in tests without a port.
 */
static inline void core_time_take_shift(struct core *core, uint64_t shift_ms)
{
	core->told_shift_ms = shift_ms;
	if (!core->shared->port)
		return;
	do
		core_clock_anchor_again(&core->clock, rte_rdtsc());
	while (core->clock.doubts > 0);
	__atomic_store_n(&core->now_ms, core_clock_now_ms(&core->clock, rte_rdtsc()),
			 __ATOMIC_RELAXED);
}

/* Updates the core's item clock. Call this whenever core->now_ms has changed. The lease is read
 * before the clock's offset, because it is published after it.
 */
static inline void core_time_update(struct core *core)
{
	const uint64_t until_ms = __atomic_load_n(&core->shared->serves_until_ms, __ATOMIC_ACQUIRE);
	uint64_t shift_ms = __atomic_load_n(&core->shared->item_shift_ms, __ATOMIC_RELAXED);

	if (unlikely(shift_ms != core->told_shift_ms))
		core_time_take_shift(core, shift_ms);
	if (until_ms != 0)
		shift_ms = core_time_under_lease(core, until_ms) - core->now_ms;
	if (likely(shift_ms == core->item_shift_ms))
		return;
	core->item_shift_ms = shift_ms;
	if (core_is_worker(core)) {
		shard_set_now(core->shard, core->now_ms);
		shard_set_item_shift(core->shard, shift_ms);
	}
}

/* Returns the Unix time that belongs to core_item_ms(), also while that stands still. */
static inline uint64_t core_time_calendar_ms(const struct core *core)
{
	return core_unix_ms(core) + core->item_shift_ms - core->told_shift_ms;
}

/* Advances the core's 'raw_ms' and 'steady_ms' to a new reading of the raw clock.
 *
 * After a failover, a write is sent anew if it is younger than the new owner's log of answers. Two
 * machines measure these ages, and NTP may slew their monotonic clocks by a tenth, so both use the
 * raw clock. The write must never seem too young, so its age goes by 'raw_ms'. The log must never
 * seem too old, so its age goes by 'steady_ms', which leaves out each gap: that may be a jump of
 * the clock, in which no time has passed.
 */
void core_time_advance_raw(struct core *core, uint64_t raw_ms);

/* Returns for how long neither of the core's clocks has shown a gap. */
uint64_t core_time_since_gap_ms(const struct core *core);

/* Reads the raw clock at the time stamp 'tsc', and notes for how long that reading holds. */
void core_time_read_raw(struct core *core, uint64_t tsc);

/* Reads the core's clocks, sets its times, and returns the CPU's time stamp counter. */
static inline uint64_t core_time_read(struct core *core)
{
	const uint64_t tsc = rte_rdtsc();

	__atomic_store_n(&core->now_ms, core_clock_now_ms(&core->clock, tsc), __ATOMIC_RELAXED);
	if (unlikely(tsc - core->raw_tsc >= core->raw_ticks))
		core_time_read_raw(core, tsc);
	core_time_update(core);
	return tsc;
}

#endif
