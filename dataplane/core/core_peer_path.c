/* SPDX-License-Identifier: BSD-3-Clause */
/* Plans the trials of a path, and judges their answers. */
#include "dataplane/core/core_peer_path.h"

#include <sys/param.h>

#define BIT(shape) (1u << (shape))
/* The sequence number of a test PING has the sending time, in milliseconds, in this many low bits.
 * Its enum peer_shape stands above them.
 */
#define TIME_BITS 24u
#define TIME_MASK ((1u << TIME_BITS) - 1)

/* A healthy path is tested every ROUTINE_MS, or every STALLED_MS while a stream retransmits. */
#define ROUTINE_MS 1000u
#define STALLED_MS 150u
/* Each unanswered test of a path makes the next test wait this much longer for its answers. */
#define UNANSWERED_MS 5u
/* A round trip may take this much longer without counting as delayed by a queue, because clocks are
 * coarse and workers sleep.
 */
#define JITTER_MS 3u
/* A queue is long if it delays tests by more than this. */
#define LONG_QUEUE_MS 20u
/* A delay counts as lasting while recent slow tests outnumber the quick ones by this many. */
#define LASTING_TRIALS 3u
/* After this many slow tests in a row without a loss, a path's delay is put down to a longer route,
 * and not to congestion. A congested link that loses LOSS_HIGH passes them once in a billion times.
 * PEER_SHAPE_SERIES is judged after the lower number, because a mistake there costs little.
 */
#define LONGER_WAY_TRIALS 128u
#define LONGER_WAY_SERIES_TRIALS 32u

/* A way of sending (enum peer_shape) is given up after this many failed tests in a row, and used
 * again after as many passed ones.
 */
#define STREAK 8

/* The newest test has a weight of 1 / LOSS_WEIGHT in a path's average loss. A test has two frames
 * in each direction, so a path that loses 1 % of all frames fails 4 % of its tests.
 */
#define LOSS_WEIGHT 32u
#define PERCENT 10000u
#define LOSS_DOUBTED (2 * PERCENT)
/* A path becomes lossy when its share of failed tests stays above LOSS_HIGH for LOSS_HIGH_MS, and
 * healthy again when the share stays below LOSS_LOW for LOSS_LOW_MS.
 */
#define LOSS_HIGH (15 * PERCENT)
#define LOSS_HIGH_MS 1500u
#define LOSS_LOW (8 * PERCENT)
#define LOSS_LOW_MS 5000u
/* A peer is blamed for a lossy path only if it loses this many times more than another peer's path.
 */
#define LOSS_FACTOR 4u

/* ---- sending ---- */

static enum peer_shape frame_in_use(const struct peer_path *path)
{
	return path->loses_full_frames ? PEER_SHAPE_SHORT : PEER_SHAPE_FULL;
}

static bool doubts_series(const struct peer_path *path)
{
	return path->streaks[PEER_SHAPE_SERIES] < 0 && path->streaks[PEER_SHAPE_FULL] > 0 &&
	       !path->loses_series && path->loss < LOSS_LOW;
}

static bool has_long_queue(const struct peer_path *path)
{
	return path->slowest_ms > path->quick_ms + LONG_QUEUE_MS;
}

/* Such a path has no room for a series of frames, whose loss would not count anyway. One quick
 * trial ends that, or late answers now and then would hide a fault or a repair for ever.
 */
static bool seems_congested(const struct peer_path *path)
{
	return has_long_queue(path) &&
	       (path->slow_count > 0 || path->streaks[PEER_SHAPE_FULL] < 0) &&
	       path->slow_count < LONGER_WAY_SERIES_TRIALS;
}

bool peer_path_is_doubted(const struct peer_path *path)
{
	return path->loss >= LOSS_DOUBTED || path->is_lossy || path->unanswered_count > 0 ||
	       doubts_series(path);
}

uint32_t peer_path_plan(const struct peer_path *path, bool is_urgent, uint64_t now_ms)
{
	const bool has_stalled = __atomic_load_n(&path->has_stalled, __ATOMIC_RELAXED);
	const uint32_t interval_ms = has_stalled ? STALLED_MS : ROUTINE_MS;
	uint32_t shapes = BIT(PEER_SHAPE_TINY) | BIT(PEER_SHAPE_FULL);

	if (path->shapes != 0 ||
	    (!is_urgent && !peer_path_is_doubted(path) && now_ms < path->tried_ms + interval_ms))
		return 0;
	/* Long PINGs to a silent peer would show nothing, and only load the network. */
	if (path->unanswered_count >= STREAK)
		return BIT(PEER_SHAPE_TINY);
	if (path->loses_full_frames || path->streaks[PEER_SHAPE_FULL] < -1)
		shapes |= BIT(PEER_SHAPE_SHORT);
	if (doubts_series(path) ||
	    (now_ms >= path->series_tried_ms + interval_ms && !seems_congested(path)))
		shapes |= BIT(PEER_SHAPE_SERIES);
	return shapes;
}

void peer_path_begin(struct peer_path *path, uint32_t shapes, uint64_t now_ms)
{
	path->shapes = shapes;
	path->tried_ms = now_ms;
	if (shapes & BIT(PEER_SHAPE_SERIES))
		path->series_tried_ms = now_ms;
	__atomic_store_n(&path->has_stalled, false, __ATOMIC_RELAXED);
}

uint32_t peer_path_sequence(enum peer_shape shape, uint64_t now_ms)
{
	return PEER_TRIAL_MARK | (uint32_t)shape << TIME_BITS | ((uint32_t)now_ms & TIME_MASK);
}

/* ---- judging ---- */

void peer_path_answered(struct peer_path *path, uint32_t sequence, uint64_t now_ms)
{
	uint32_t round_trip_ms = ((uint32_t)now_ms - sequence) & TIME_MASK;

	/* The worker may have read its clock before the control thread did. */
	if (round_trip_ms > TIME_MASK / 2)
		round_trip_ms = 0;
	__atomic_store_n(&path->answers[(sequence >> TIME_BITS) % PEER_SHAPE_COUNT],
			 (uint64_t)sequence << 32 | round_trip_ms, __ATOMIC_RELAXED);
}

/* Returns a bit for each enum peer_shape whose PING was answered in the running test, and lowers
 * '*fastest_ms' to their least round trip. Late answers to earlier tests only prolong the next
 * wait.
 */
static uint32_t take_answers(struct peer_path *path, uint32_t *fastest_ms)
{
	uint32_t passed = 0;

	path->slowest_ms = path->slowest_ms * 3 / 4;
	for (enum peer_shape shape = 0; shape < PEER_SHAPE_COUNT; shape++) {
		const uint64_t answer =
			__atomic_exchange_n(&path->answers[shape], 0, __ATOMIC_RELAXED);

		path->slowest_ms = MAX(path->slowest_ms, MIN((uint32_t)answer, ROUTINE_MS));
		if (answer >> 32 != peer_path_sequence(shape, path->tried_ms))
			continue;
		passed |= BIT(shape);
		*fastest_ms = MIN(*fastest_ms, (uint32_t)answer);
	}
	return passed;
}

static uint32_t with_jitter(uint32_t round_trip_ms)
{
	return round_trip_ms + round_trip_ms / 8 + JITTER_MS;
}

/* Returns whether a test's round trip of 'fastest_ms' shows a queue in the network. It also updates
 * the estimate of the round trip without queues.
 */
static bool has_met_queue(struct peer_path *path, uint32_t fastest_ms, bool has_loss)
{
	const uint32_t quick_ms = with_jitter(fastest_ms);

	path->slow_count = fastest_ms >= path->quick_ms && !has_loss ? path->slow_count + 1 : 0;
	if (path->quick_ms == 0 || quick_ms < path->quick_ms ||
	    path->slow_count == LONGER_WAY_TRIALS)
		path->quick_ms = quick_ms;
	return fastest_ms >= path->quick_ms;
}

static void note_delay(struct peer_path *path, uint32_t fastest_ms, bool is_slow)
{
	if (!is_slow) {
		path->delayed_count -= path->delayed_count > 0;
		return;
	}
	path->delayed_ms =
		path->delayed_count > 0 ? (3 * path->delayed_ms + fastest_ms) / 4 : fastest_ms;
	path->delayed_count = MIN(path->delayed_count + 1, 2 * LASTING_TRIALS);
}

uint32_t peer_path_lasting_delay_ms(const struct peer_path *path)
{
	return path->delayed_count >= LASTING_TRIALS ? path->delayed_ms : 0;
}

void peer_path_set_idle(struct peer_path *path, bool is_idle)
{
	const uint32_t delay_ms = is_idle ? peer_path_lasting_delay_ms(path) : 0;

	/* Delays vary, but a far longer one may come from new traffic. */
	path->idle_ms = delay_ms > 0 ? (uint16_t)MIN(2 * with_jitter(delay_ms), ROUTINE_MS) : 0;
}

static bool is_shape_lost(const struct peer_path *path, enum peer_shape shape, bool was_lost)
{
	if (was_lost)
		return path->streaks[shape] < STREAK;
	return path->streaks[shape] == -STREAK && path->streaks[shape - 1] >= STREAK / 2;
}

static void judge_shapes(struct peer_path *path, uint32_t shapes, uint32_t passed)
{
	/* If even a single full frame was lost, a lost series of frames is not counted. */
	if (!(passed & BIT(PEER_SHAPE_FULL)))
		shapes &= ~BIT(PEER_SHAPE_SERIES);
	for (enum peer_shape shape = 0; shape < PEER_SHAPE_COUNT; shape++) {
		int8_t *streak = &path->streaks[shape];

		if (passed & BIT(shape))
			*streak = (int8_t)(*streak < 0 ? 1 : MIN(*streak + 1, STREAK));
		else if (shapes & BIT(shape))
			*streak = (int8_t)(*streak > 0 ? -1 : MAX(*streak - 1, -STREAK));
	}
	__atomic_store_n(&path->loses_series,
			 is_shape_lost(path, PEER_SHAPE_SERIES, path->loses_series),
			 __ATOMIC_RELAXED);
	__atomic_store_n(&path->loses_full_frames,
			 is_shape_lost(path, PEER_SHAPE_FULL, path->loses_full_frames),
			 __ATOMIC_RELAXED);
}

static void judge_loss(struct peer_path *path, bool has_loss, uint32_t took_ms)
{
	bool is_contrary;

	path->loss =
		(path->loss * (LOSS_WEIGHT - 1) + (has_loss ? 100 * PERCENT : 0)) / LOSS_WEIGHT;
	is_contrary = path->is_lossy ? path->loss < LOSS_LOW : path->loss > LOSS_HIGH;
	/* One trial is no proof of a lasting state, however long it has taken. */
	path->contrary_ms = is_contrary ? path->contrary_ms + MIN(took_ms, 3 * PEER_TRIAL_MS) : 0;
	if (path->contrary_ms < (path->is_lossy ? LOSS_LOW_MS : LOSS_HIGH_MS))
		return;
	path->is_lossy = !path->is_lossy;
	path->was_lossy = true;
	path->contrary_ms = 0;
}

bool peer_path_conclude(struct peer_path *path, uint64_t now_ms)
{
	const uint32_t wait_ms =
		PEER_TRIAL_MS + 2 * path->slowest_ms + UNANSWERED_MS * path->unanswered_count;
	const uint32_t shapes = path->shapes;
	uint32_t passed, fastest_ms = UINT32_MAX;
	bool has_loss, is_slow;

	if (shapes == 0 || now_ms < path->tried_ms + wait_ms)
		return false;
	path->shapes = 0;
	passed = take_answers(path, &fastest_ms);
	if (has_long_queue(path) && peer_path_lasting_delay_ms(path) > 0)
		path->full_ms = path->tried_ms;
	if (passed == 0) {
		path->unanswered_count += wait_ms < ROUTINE_MS;
		return false;
	}
	has_loss = shapes & ~passed & (BIT(PEER_SHAPE_TINY) | BIT(frame_in_use(path)));
	is_slow = has_met_queue(path, fastest_ms, has_loss);
	note_delay(path, fastest_ms, is_slow);
	if (is_slow && fastest_ms >= path->idle_ms) {
		/* Frame sizes are judged despite the delay, which may come from a tunnel with a
		 * smaller MTU. Series of frames are spared at first, as any short queue drops them.
		 */
		judge_shapes(path,
			     path->slow_count < LONGER_WAY_SERIES_TRIALS
				     ? shapes & ~BIT(PEER_SHAPE_SERIES)
				     : shapes,
			     passed);
	} else {
		judge_shapes(path, shapes, passed);
		judge_loss(path, has_loss, wait_ms * (1 + path->unanswered_count));
	}
	path->unanswered_count = 0;
	return true;
}

void peer_path_compare(struct peer_path *path, const struct peer_path *other)
{
	/* If all paths lose alike, one of them looks sound now and then by chance. So the blame ends
	 * as soon as the other path loses half as much.
	 */
	if (!path->is_lossy || !other || other->loss > MAX(LOSS_LOW, path->loss / 2))
		path->is_lossy_alone = false;
	else if (path->loss > MAX(LOSS_HIGH, LOSS_FACTOR * other->loss) &&
		 other->unanswered_count == 0)
		path->is_lossy_alone = true;
}

void peer_path_doubt(struct peer_path *path)
{
	path->loss = MAX(path->loss, 2 * LOSS_DOUBTED);
}

void peer_path_inherit_blame(struct peer_path *path)
{
	if (path->was_lossy)
		return;
	path->is_lossy = path->is_lossy_alone = path->was_lossy = true;
	path->loss = MAX(path->loss, LOSS_HIGH);
	path->contrary_ms = 0;
}

void peer_path_note_dead_flow(struct peer_path *path)
{
	path->is_lossy = path->was_lossy = true;
	path->loss = 100 * PERCENT;
	path->contrary_ms = 0;
}

enum peer_symptom peer_path_symptom(const struct peer_path *path)
{
	if (path->is_lossy)
		return path->is_lossy_alone ? PEER_LOSSY_ALONE : PEER_LOSSY;
	if (path->loses_full_frames)
		return PEER_LOSES_FULL_FRAMES;
	return path->loses_series ? PEER_LOSES_SERIES : PEER_SOUND;
}
