/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out what the data network carries to one peer, by trials that look like the real traffic.
 *
 * A trial is a few PINGs of different shapes that leave together. Its losses count only if one is
 * answered without delay: the peer then runs, and no queue on the way is full, so any loss is a
 * fault of the path. A full link, a paused peer and a cut therefore make no path lossy.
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

/* The PINGs of a trial leave in this order. */
enum peer_shape {
	PEER_SHAPE_TINY,
	/* This is one frame of at most PEER_SHORT_FRAME_SIZE. */
	PEER_SHAPE_SHORT,
	/* This is one frame of the largest size that both nodes take. */
	PEER_SHAPE_FULL,
	/* These are several frames, which the kernel or the card cuts from one message. */
	PEER_SHAPE_SERIES,
	PEER_SHAPE_COUNT,
};

/* Such a frame fits the least MTU of IPv6, also inside a tunnel. */
#define PEER_SHORT_FRAME_SIZE 1100u
/* A PING of this size leaves as a series, even if it fits one frame. */
#define PEER_SERIES_PING_SIZE 8887u
/* The sequence of a trial's PING has this bit. */
#define PEER_TRIAL_MARK UINT32_C(0x40000000)
/* Two trials are at least so far apart. */
#define PEER_TRIAL_MS 25u

/* A higher one is worse. The numbers are on the wire: never change one. */
enum peer_symptom {
	PEER_SOUND = 0,
	PEER_LOSES_SERIES = 1,
	PEER_LOSES_FULL_FRAMES = 2,
	/* Full syncs stand still on the bus. The control plane finds that out: see sync_trials.h.
	 */
	PEER_STALLS = 3,
	PEER_LOSSY = 4,
	/* These two blame the peer, because another path of this node works. */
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

/* All zeros are a sound path. */
struct peer_path {
	/* Workers write these two, which are naturally atomic. An answer has the sequence of its
	 * PING in the upper half, and the round trip in the lower one.
	 */
	uint64_t answers[PEER_SHAPE_COUNT];
	bool has_stalled;
	/* Workers read these two, which are naturally atomic. */
	bool loses_series;
	bool loses_full_frames;

	bool is_lossy;
	bool is_lossy_alone;
	/* It has been lossy at some time. */
	bool was_lossy;
	/* The open trial has these shapes, as bits. It is 0 between two trials. */
	uint32_t shapes;
	uint64_t tried_ms;
	uint64_t series_tried_ms;
	/* Each shape has passed so many trials in a row. A negative number counts failures. */
	int8_t streaks[PEER_SHAPE_COUNT];
	/* So many trials in a row had no answer, and so many were slow but lost nothing. */
	uint32_t unanswered_count;
	uint32_t slow_count;
	/* A round trip below this has met no queue. It is 0 before the first answer. */
	uint32_t quick_ms;
	uint32_t slowest_ms;
	/* This is the moving average of the trials with a loss, in millionths. */
	uint32_t loss;
	/* For so long the trials have spoken against 'is_lossy'. */
	uint32_t contrary_ms;
};

/* Whether the path needs trials at a short interval. */
bool peer_path_is_doubted(const struct peer_path *path);

/* Returns the shapes of the trial that is due, as bits, or 0. 'is_urgent' asks for the pace of a
 * doubted path.
 */
uint32_t peer_path_plan(const struct peer_path *path, bool is_urgent, uint64_t now_ms);
/* Notes that PINGs of these shapes were sent, each with its peer_path_sequence(). */
void peer_path_begin(struct peer_path *path, uint32_t shapes, uint64_t now_ms);
uint32_t peer_path_sequence(enum peer_shape shape, uint64_t now_ms);

/* Notes the answer to a PING with PEER_TRIAL_MARK (worker). */
void peer_path_answered(struct peer_path *path, uint32_t sequence, uint64_t now_ms);

/* Notes that a stream had to repeat a datagram, which brings the next trial forward (worker). */
static inline void peer_path_note_stall(struct peer_path *path)
{
	__atomic_store_n(&path->has_stalled, true, __ATOMIC_RELAXED);
}

/* Judges the open trial if its time is over. Returns true if it has done so, and found an answer.
 */
bool peer_path_conclude(struct peer_path *path, uint64_t now_ms);

/* Compares the path with one that is not lossy. 'other' is NULL if this node has no such path. */
void peer_path_compare(struct peer_path *path, const struct peer_path *other);

/* Has the path tried at a short interval for a while, because the peer reports losses on it. */
void peer_path_doubt(struct peer_path *path);

/* Gives a new path the blame of an earlier one to the same member, until its own trials pass. */
void peer_path_inherit_blame(struct peer_path *path);

enum peer_symptom peer_path_symptom(const struct peer_path *path);

/* Returns the most demanding shape in which datagrams may leave (worker). */
static inline enum peer_shape peer_path_shape(const struct peer_path *path)
{
	if (__atomic_load_n(&path->loses_full_frames, __ATOMIC_RELAXED))
		return PEER_SHAPE_SHORT;
	return __atomic_load_n(&path->loses_series, __ATOMIC_RELAXED) ? PEER_SHAPE_FULL
								      : PEER_SHAPE_SERIES;
}

#endif
