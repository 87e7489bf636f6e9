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
	/* The stream stops sending when its datagrams in flight fill so many frames. */
	uint32_t size;
	/* The window may grow to so many frames, or to WINDOW_MAX if that is more. */
	uint32_t size_max;
	/* So many frames were acknowledged since the window's size was last set. */
	uint32_t credit;
	/* This counts retransmission time-outs in a row. Each doubles the next, up to a limit. */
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
	 * datagrams that travel alone.
	 */
	uint32_t way_ms;
	uint64_t forgotten_ms;
	/* The estimate of the recent round trip last rose at this time. */
	uint64_t risen_ms;
	/* This is the time since which round trips have been long even with a window of one frame.
	 * It is 0 if they are short or the window is larger.
	 */
	uint64_t alone_ms;
	/* If the last acknowledged COPY was repeated, this is the round trip from its first
	 * sending, else 0. It counts if both sendings turn out to have arrived.
	 */
	uint32_t doubtful_ms;
};

/* This describes an acknowledgement that covers new datagrams of a stream. */
struct copy_progress {
	/* The newly acknowledged datagrams fill so many frames. */
	uint32_t count;
	/* So many frames were in flight before the acknowledgement. */
	uint32_t underway;
	/* The newest acknowledged COPY was first sent so long ago. */
	uint32_t first_ms;
	/* The acknowledged datagram was last sent so long ago, a lower bound of the round trip. */
	uint32_t last_ms;
	/* The newest acknowledged datagram was sent more than once, so its round trip is uncertain.
	 */
	bool is_repeated;
	/* The newest acknowledged datagram fits one frame, and was sent with no other in flight. */
	bool is_single;
};

void replication_window_begin(struct replication_window *window);

void replication_window_advance(struct replication_window *window,
				const struct copy_progress *progress, uint64_t now_ms);
/* Notes that the receiver got a datagram twice, so that its first sending counts as slow, not lost.
 */
void replication_window_note_double(struct replication_window *window, uint64_t now_ms);
void replication_window_note_gap(struct replication_window *window, uint32_t underway);
void replication_window_time_out(struct replication_window *window);

/* Returns whether COPYs wait in long queues on their way. */
bool replication_window_is_jammed(const struct replication_window *window);

/* Returns how long the stream waits for an acknowledgement before it repeats a datagram. */
uint32_t replication_window_wait_ms(const struct replication_window *window);

#endif
