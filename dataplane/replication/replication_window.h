/* SPDX-License-Identifier: BSD-3-Clause */
/* How many COPYs a stream has on their way, and how long it waits before it sends one again. */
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
 *      no answer in time                  is one: the stream sends nothing new, so the other node sees that this one hears nothing
 *
 * Queues count as short while the stream adds little to what a single COPY meets. So a way that has
 * become longer does not keep it small. A long COPY counts as many times as it would fill frames of
 * 1,500 bytes.
 *
 * Thread safety: one thread. Time is the caller's.
 */
struct replication_window {
	uint32_t size;     /* COPYs under way at most */
	uint32_t size_max; /* by the bytes of its stream; counts only if it is large */
	uint32_t credit;   /* COPYs that were acknowledged since it last changed */
	uint32_t patience; /* time-outs in a row: each doubles the wait */
	/* Round trips. */
	uint32_t shortest_ms;
	uint32_t recent_ms;  /* rises at once, and falls with each answer */
	uint32_t longest_ms; /* rises at once, and falls with time */
	uint32_t single_ms;  /* of the last COPY that was on its way alone */
	uint32_t way_ms;     /* falls at once, and rises slowly with 'single_ms' */
	uint64_t forgotten_ms;
	uint64_t risen_ms;    /* when 'recent_ms' last did */
	uint64_t alone_ms;    /* since then one COPY at a time was answered late; 0 = not so */
	uint32_t doubtful_ms; /* of the last COPY, if that was repeated without need; 0 = none */
};

/* An answer that acknowledges something new. */
struct copy_progress {
	uint32_t count;    /* COPYs */
	uint32_t underway; /* before it came */
	uint32_t first_ms; /* since the newest of them was first sent */
	uint32_t last_ms;  /* and last: the round trip took at least so long */
	bool is_repeated;  /* that COPY: nobody knows which sending is answered */
	bool is_single;    /* that COPY: none was on its way before it */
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
