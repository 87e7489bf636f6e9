/* SPDX-License-Identifier: BSD-3-Clause */
/* This is a stream's congestion control. It decides how many COPY datagrams may be in flight, and
 * when one is sent again.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_WINDOW_H
#define DATAPLANE_REPLICATION_REPLICATION_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

/* A stream must not fill a narrow link: what waits in its queue delays the PINGs by which the
 * members judge the node, and what follows a lost COPY is carried in vain. The time in queues is
 * what a round trip takes more than the shortest one.
 *
 *      event                              the window
 *      an answer, short queues            grows by what was acknowledged
 *      an answer, longer queues           grows by one in a round trip
 *      an answer, long queues; a gap      is halved
 *      no answer in time                  is one: the stream sends nothing new, so the other
 *                                         node sees that this one hears nothing
 *
 * Queues count as short while the stream adds little to what a single COPY meets. So a path that
 * has become longer does not keep it small. A long COPY counts as many times as it would fill
 * frames of 1,500 bytes.
 *
 * Thread safety: one thread. Time is the caller's.
 */
struct replication_window {
	/* At most so many COPYs may be in flight. */
	uint32_t size;
	/* The stream's memory allows this size. It counts only above WINDOW_MAX. */
	uint32_t size_max;
	/* So many COPYs were acknowledged since the size was last set. */
	uint32_t credit;
	/* This counts time-outs in a row. Each doubles the wait. */
	uint32_t patience;
	/* This is the shortest round trip, which is taken to have met no queue. */
	uint32_t shortest_ms;
	/* This estimate of the round trip rises at once, and falls with each answer. */
	uint32_t recent_ms;
	/* This estimate of the round trip rises at once, and falls with time. */
	uint32_t longest_ms;
	/* This is the round trip of the last COPY that was on its way alone. */
	uint32_t single_ms;
	/* This estimates the round trip without queues. It falls at once, and rises slowly with
	 * 'single_ms'.
	 */
	uint32_t way_ms;
	uint64_t forgotten_ms;
	/* 'recent_ms' last rose at this time. */
	uint64_t risen_ms;
	/* Since then, answers have been late although the window is 1. Otherwise this is 0. */
	uint64_t alone_ms;
	/* If the last acknowledged COPY was repeated, this is the round trip from its first
	 * sending, else 0. It counts if both sendings turn out to have arrived.
	 */
	uint32_t doubtful_ms;
};

/* An answer that acknowledges something new. */
struct copy_progress {
	/* So many COPYs are newly acknowledged. */
	uint32_t count;
	/* So many COPYs were in flight before the answer. */
	uint32_t underway;
	/* The newest acknowledged COPY was first sent so long ago. */
	uint32_t first_ms;
	/* It was last sent so long ago, so the round trip took at least this time. */
	uint32_t last_ms;
	/* That COPY was repeated, so nobody knows which sending is answered. */
	bool is_repeated;
	/* No other COPY was in flight when that one was sent. */
	bool is_single;
};

void replication_window_begin(struct replication_window *window);

void replication_window_advance(struct replication_window *window,
				const struct copy_progress *progress, uint64_t now_ms);
/* A COPY has arrived twice. */
void replication_window_note_double(struct replication_window *window, uint64_t now_ms);
void replication_window_note_gap(struct replication_window *window, uint32_t underway);
void replication_window_time_out(struct replication_window *window);

/* Whether COPYs wait in long queues on their way. */
bool replication_window_is_jammed(const struct replication_window *window);

/* After so long without an answer a COPY is sent again. */
uint32_t replication_window_wait_ms(const struct replication_window *window);

#endif
