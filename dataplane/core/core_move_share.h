/* SPDX-License-Identifier: BSD-3-Clause */
/* A worker's share of a move: applying and dropping items in slices of its idle time. */
#ifndef DATAPLANE_CORE_CORE_MOVE_SHARE_H
#define DATAPLANE_CORE_CORE_MOVE_SHARE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/param.h>

/* A worker works on a move in slices of at most this many nanoseconds. The long limit applies where
 * requests wait longer anyway: in the kernel, or for a worker that sleeps or shares its CPU.
 */
#define MOVE_SLICE_NS 3000u
#define MOVE_SLICE_LONG_NS 15000u
/* A slice's length divided by this gives the number of records or slots in one step of a move. A
 * step's cache misses overlap, so a step is as large as a short slice allows.
 */
#define MOVE_SLICE_NS_PER_WORK 93u
#define MOVE_STEP_WORK_MAX 64u
/* A worker that is never idle gives moves this part of its time, so that every move ends. */
#define MOVE_FLOOR_PERCENT 3u
/* Where threads share a CPU, each should get it once in this time. */
#define MOVE_ROUND_NS 500000u
/* A worker earns time for a move while other threads have its CPU, but for at most this many times
 * MOVE_ROUND_NS. A longer absence means that the machine has stalled.
 */
#define MOVE_ABSENCE_ROUNDS_MAX 20u

/* Limits the time that one worker spends on moves. Times are ticks of any one clock. Only that
 * worker uses the struct.
 */
struct move_share {
	/* One step handles so many records or slots. */
	uint32_t step_work;
	uint64_t slice_ticks;
	/* From this time on, in ticks, the next slice of a move runs even if requests wait. */
	uint64_t due_at;
};

static inline void move_share_init(struct move_share *share, uint64_t ticks_per_s,
				   uint32_t slice_ns)
{
	*share = (struct move_share){
		.step_work = MIN(slice_ns / MOVE_SLICE_NS_PER_WORK, MOVE_STEP_WORK_MAX),
		.slice_ticks = ticks_per_s * slice_ns / 1000000000u,
	};
}

/* Returns whether a slice of a move runs now. 'is_idle' says that the last poll found no request.
 */
static inline bool move_share_is_due(const struct move_share *share, uint64_t now, bool is_idle)
{
	return is_idle || now >= share->due_at;
}

/* Returns whether a slice that has run for 'spent' ticks has time for another step of 'step' ticks.
 */
static inline bool move_share_has_room(const struct move_share *share, uint64_t spent,
				       uint64_t step)
{
	return spent + step <= share->slice_ticks;
}

/* Schedules a busy worker's next slice of a move, after one that ran from 'start' to 'end'. At most
 * twice a slice's limit is charged, because a longer slice has lost its CPU.
 */
static inline void move_share_charge(struct move_share *share, uint64_t start, uint64_t end)
{
	uint64_t spent_max = 2 * share->slice_ticks;
	uint64_t spent = end - start < spent_max ? end - start : spent_max;

	share->due_at = end + spent * (100 - MOVE_FLOOR_PERCENT) / MOVE_FLOOR_PERCENT;
}

/* Returns for how many ticks a worker keeps a shared CPU for a move, after other threads have had
 * it for 'away' ticks: the rest of 'round', but at least MOVE_FLOOR_PERCENT of the time.
 */
static inline uint64_t move_share_turn(uint64_t round, uint64_t away)
{
	uint64_t counted = MIN(away, MOVE_ABSENCE_ROUNDS_MAX * round);

	return MAX(round - MIN(away, round),
		   counted * MOVE_FLOOR_PERCENT / (100 - MOVE_FLOOR_PERCENT));
}

#endif
