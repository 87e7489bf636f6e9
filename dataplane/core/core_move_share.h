/* SPDX-License-Identifier: BSD-3-Clause */
/* A worker's share of a move: applying and dropping items in slices of its idle time. */
#ifndef DATAPLANE_CORE_CORE_MOVE_SHARE_H
#define DATAPLANE_CORE_CORE_MOVE_SHARE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/param.h>

/* A slice is a row of small steps. It ends before a step that would take it beyond this time.
 * Slices are longer where requests wait longer than that anyway: in the kernel, or for a worker
 * that sleeps or shares its CPU.
 */
#define MOVE_SLICE_NS 3000u
#define MOVE_SLICE_LONG_NS 15000u
/* A step handles one record or slot for each so many nanoseconds of a slice. Its cache misses
 * overlap, so a step is as large as a short slice allows.
 */
#define MOVE_SLICE_NS_PER_WORK 93u
#define MOVE_STEP_WORK_MAX 64u
/* A worker that is never idle gives moves this part of its time, so that every move ends. */
#define MOVE_FLOOR_PERCENT 3u
/* Where threads share a CPU, each should get it once in this time. */
#define MOVE_ROUND_NS 500000u
/* Of a worker's time without a CPU, at most so many rounds earn it time for a move. A longer
 * absence means that the machine has stalled.
 */
#define MOVE_ABSENCE_ROUNDS_MAX 20u

/* Times are ticks of any one clock. Thread safety: none. */
struct move_share {
	/* One step handles so many records or slots. */
	uint32_t step_work;
	uint64_t slice_ticks;
	/* From then on a slice runs although requests wait. */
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

/* Whether a slice runs now. 'is_idle': the last poll found no request. */
static inline bool move_share_is_due(const struct move_share *share, uint64_t now, bool is_idle)
{
	return is_idle || now >= share->due_at;
}

/* Whether a slice that has taken 'spent' so far, 'step' of it for its last step, has room for
 * another one.
 */
static inline bool move_share_has_room(const struct move_share *share, uint64_t spent,
				       uint64_t step)
{
	return spent + step <= share->slice_ticks;
}

/* A slice ran from 'start' to 'end'. One that took far too long has lost its CPU: that time was not
 * the move's.
 */
static inline void move_share_charge(struct move_share *share, uint64_t start, uint64_t end)
{
	uint64_t spent_max = 2 * share->slice_ticks;
	uint64_t spent = end - start < spent_max ? end - start : spent_max;

	share->due_at = end + spent * (100 - MOVE_FLOOR_PERCENT) / MOVE_FLOOR_PERCENT;
}

/* How long a worker keeps a shared CPU for a move, after other threads have had it for 'away'. It
 * takes what they have left of a round. So it gets all the time that they do not need, and only its
 * floor when they need all. The others include workers that move items, too.
 */
static inline uint64_t move_share_turn(uint64_t round, uint64_t away)
{
	uint64_t counted = MIN(away, MOVE_ABSENCE_ROUNDS_MAX * round);

	return MAX(round - MIN(away, round),
		   counted * MOVE_FLOOR_PERCENT / (100 - MOVE_FLOOR_PERCENT));
}

#endif
