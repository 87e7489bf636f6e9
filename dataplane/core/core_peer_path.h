/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out what the data network carries to one peer, by trials that look like the real traffic.
 *
 * A trial is a few PINGs of different shapes that leave together. Its losses count only if one is
 * answered without delay: the peer then runs, and no queue on the way is full, so any loss is a
 * fault of the path. A full link, a paused peer and a cut therefore make no path lossy. A delay
 * that stays under light traffic is no queue: see peer_path_set_idle().
 *
 * If one shape keeps failing while a simpler one passes, the workers fall back to the simpler one
 * (transport_segment_cut.h), until the trials pass again. If the shape in use is often lost, the
 * path is lossy. A sound path has one trial a second, and a doubted one up to forty.
 *
 * Thread safety: the control thread calls these, except for those marked (worker). Times are by the
 * workers' clock.
 */
#ifndef DATAPLANE_CORE_CORE_PEER_PATH_H
#define DATAPLANE_CORE_CORE_PEER_PATH_H

#include <stdbool.h>
#include <stdint.h>

/* A shape is a way to put a datagram into frames. A trial, which is one test of a path, sends PINGs
 * of several shapes in this order.
 */
enum peer_shape {
	PEER_SHAPE_TINY,
	/* The datagram is one frame of at most PEER_SHORT_FRAME_SIZE bytes. */
	PEER_SHAPE_SHORT,
	/* This is one frame of the largest size that both nodes take. */
	PEER_SHAPE_FULL,
	/* These are several frames, which the kernel or the card cuts from one message. */
	PEER_SHAPE_SERIES,
	PEER_SHAPE_COUNT,
};

/* A frame of this many bytes fits the least MTU of IPv6, also inside a tunnel. */
#define PEER_SHORT_FRAME_SIZE 1100u
/* A PING of exactly this many bytes is cut into several segments, even if it fits one frame. */
#define PEER_SERIES_PING_SIZE 8887u
/* This bit in a PING's sequence number says that the PING tests a path. */
#define PEER_TRIAL_MARK UINT32_C(0x40000000)
/* Two tests of one path are at least this many milliseconds apart. */
#define PEER_TRIAL_MS 25u

/* Says what is wrong with the path to a peer. A higher number is worse. The numbers are on the
 * wire: never change one.
 */
enum peer_symptom {
	PEER_SOUND = 0,
	PEER_LOSES_SERIES = 1,
	PEER_LOSES_FULL_FRAMES = 2,
	/* Copying partitions to the peer over the bus makes no progress. The control plane finds
	 * that out: see sync_trials.h.
	 */
	PEER_STALLS = 3,
	PEER_LOSSY = 4,
	/* The path stalls or is lossy while another path of this node works, so the peer is blamed.
	 */
	PEER_STALLS_ALONE = 5,
	PEER_LOSSY_ALONE = 6,
	PEER_SYMPTOM_COUNT,
};

static inline enum peer_symptom peer_symptom_without_blame(enum peer_symptom symptom)
{
	if (symptom == PEER_STALLS_ALONE)
		return PEER_STALLS;
	return symptom == PEER_LOSSY_ALONE ? PEER_LOSSY : symptom;
}

/* Holds the results of testing the network path to one peer. All zeros mean a healthy path. */
struct peer_path {
	/* Each entry is the last answer to a test PING: its sequence number in the upper half, and
	 * the round trip in milliseconds in the lower one. Workers write it atomically.
	 */
	uint64_t answers[PEER_SHAPE_COUNT];
	/* A stream has retransmitted since the last test began. Workers set this atomically. */
	bool has_stalled;
	/* The path loses frames that are sent as a series. Workers read this atomically. */
	bool loses_series;
	/* The path loses frames of full size. Workers read this atomically. */
	bool loses_full_frames;

	bool is_lossy;
	bool is_lossy_alone;
	/* The path has been lossy at some time. */
	bool was_lossy;
	/* A round trip below this limit excuses no loss, because the traffic is light. */
	uint16_t idle_ms;
	/* This has a bit for each enum peer_shape in the running test, and is 0 between tests. */
	uint32_t shapes;
	uint64_t tried_ms;
	uint64_t series_tried_ms;
	/* Each entry counts the tests in a row that a shape of PING has passed, or failed if
	 * negative.
	 */
	int8_t streaks[PEER_SHAPE_COUNT];
	/* This many tests of the path in a row had no answer. */
	uint32_t unanswered_count;
	/* This many tests of the path in a row were slow but lost nothing. */
	uint32_t slow_count;
	/* A round trip below this limit has waited in no queue. The limit is 0 before the first
	 * answer.
	 */
	uint32_t quick_ms;
	uint32_t slowest_ms;
	/* The count rises with each slow test and falls with a quick one. The time is their mean. */
	uint32_t delayed_count;
	uint32_t delayed_ms;
	/* The last test that found a long queue began at this time, or never if it is 0. */
	uint64_t full_ms;
	/* This is the share of the path's tests that lost a PING, as a moving average in
	 * millionths.
	 */
	uint32_t loss;
	/* The measured loss has contradicted 'is_lossy' for this long. If that lasts, the flag
	 * flips.
	 */
	uint32_t contrary_ms;
};

/* Returns whether the path has lost PINGs lately, and so needs tests at a short interval. */
bool peer_path_is_doubted(const struct peer_path *path);

/* Returns a bit for each enum peer_shape of PING to send now, or 0 if no test is due. With
 * 'is_urgent', a test is due as soon as the previous one has ended.
 */
uint32_t peer_path_plan(const struct peer_path *path, bool is_urgent, uint64_t now_ms);
/* Notes that PINGs of these shapes were sent, each with its peer_path_sequence(). */
void peer_path_begin(struct peer_path *path, uint32_t shapes, uint64_t now_ms);
uint32_t peer_path_sequence(enum peer_shape shape, uint64_t now_ms);

/* Records the round trip of an answered PING that has PEER_TRIAL_MARK (worker). */
void peer_path_answered(struct peer_path *path, uint32_t sequence, uint64_t now_ms);

/* Notes that a stream had to repeat a datagram, so that the path is tested sooner (worker). */
static inline void peer_path_note_stall(struct peer_path *path)
{
	__atomic_store_n(&path->has_stalled, true, __ATOMIC_RELAXED);
}

/* Evaluates the running test of the path if its time is over. Returns true if it has done so and at
 * least one PING was answered.
 */
bool peer_path_conclude(struct peer_path *path, uint64_t now_ms);

/* Blames the peer for a lossy 'path' if 'other', a path that is not lossy, loses far less. 'other'
 * is NULL if this node has no such path.
 */
void peer_path_compare(struct peer_path *path, const struct peer_path *other);

/* Makes the path's tests frequent for a while. Call it when the peer reports losses. */
void peer_path_doubt(struct peer_path *path);

/* Marks a new path as lossy by its peer's fault, until its tests pass. Call it if an earlier path
 * to that member was blamed. A path that has ever been lossy stays as it is.
 */
void peer_path_inherit_blame(struct peer_path *path);

/* Marks the path as lossy, until its tests have passed for some seconds after the last call. */
void peer_path_note_dead_flow(struct peer_path *path);

/* Returns the mean round trip of the last tests if most of them were slow, and otherwise 0. */
uint32_t peer_path_lasting_delay_ms(const struct peer_path *path);

/* Says whether the traffic is too light to cause the lasting delay, which then excuses no loss. */
void peer_path_set_idle(struct peer_path *path, bool is_idle);

/* Returns whether the tests of the last 'within_ms' have found a long queue. */
static inline bool peer_path_was_full(const struct peer_path *path, uint64_t within_ms)
{
	return path->full_ms != 0 && path->tried_ms < path->full_ms + within_ms;
}

enum peer_symptom peer_path_symptom(const struct peer_path *path);

/* Returns the best way of sending that works on the path: series of frames, single full frames, or
 * short frames (worker).
 */
static inline enum peer_shape peer_path_shape(const struct peer_path *path)
{
	if (__atomic_load_n(&path->loses_full_frames, __ATOMIC_RELAXED))
		return PEER_SHAPE_SHORT;
	return __atomic_load_n(&path->loses_series, __ATOMIC_RELAXED) ? PEER_SHAPE_FULL
								      : PEER_SHAPE_SERIES;
}

#endif
