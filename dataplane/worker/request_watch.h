/* SPDX-License-Identifier: BSD-3-Clause */
/* What a worker notes of its requests for those who look at the node: how long they take, some of
 * their keys and senders, and slow ones.
 */
#ifndef DATAPLANE_WORKER_REQUEST_WATCH_H
#define DATAPLANE_WORKER_REQUEST_WATCH_H

#include <rte_branch_prediction.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/core/core_state.h"
#include "dataplane/worker/request_note.h"
#include "dataplane/worker/request_senders.h"
#include "dataplane/worker/request_times.h"

/* A datagram does not say when it came. It was not there when the worker last looked, and it is
 * now; so its arrival is drawn evenly from the time between. That is right on average, and in a
 * histogram as a whole, also for what waited while the worker slept, served others or had no CPU.
 * Requests that come in one burst are answered together: they count with the time of one of them.
 *
 *      look                 look           replies sent
 *      |--------- x --------|--------------|
 *                 arrival   `--- worker ---'
 *
 * Whether a request was slow is judged by the longest time that it may have taken: a pause is never
 * missed because of the draw.
 *
 * A request that another worker or the control thread passed on counts from its arrival there. One
 * that another node forwarded counts from its arrival here.
 */

/* A longer time without polling the port counts as REQUEST_TIME_PAUSE. Intended sleep does not. */
#define REQUEST_PAUSE_US 1000u

/* Sampled keys may fill this many of a worker's notes. The rest is kept for slow requests. */
#define REQUEST_SAMPLES_MAX (REQUEST_NOTES_MAX / 4u * 3u)

/* After the keys of a burst were sampled, their sampling pauses this long for each sampled key. That
 * of senders pauses as long for each sampled datagram.
 */
#define REQUEST_SAMPLE_MS 3u

/* These bits of core->watching say whether the present requests are noted as samples, or as slow.
 */
enum request_watching {
	REQUEST_WATCH_KEYS = 0x01,
	REQUEST_WATCH_SLOW = 0x02,
	REQUEST_WATCH_SENDERS = 0x04,
};

/* Holds one core's request times, and its notes of sampled and slow requests.
 *
 * Thread safety: any thread may read 'times' and 'busy_*', and set 'slow_ticks', atomically. The
 * reader of the notes owns 'taken', and its side of 'senders'. The core owns the rest.
 */
struct request_watch {
	/* This is when the present turn began. */
	uint64_t turn_tsc;
	/* All requests that this turn finds have arrived after this reading of the time stamp
	 * counter.
	 */
	uint64_t looked_tsc;
	/* While the port has frames left from a pause, this is their earliest arrival. Else it is
	 * 0.
	 */
	uint64_t behind_tsc;
	/* The present requests arrived no earlier than this. */
	uint64_t earliest_tsc;
	uint64_t pause_ticks;
	/* A request that takes so long is slow. With UINT64_MAX none is. */
	uint64_t slow_ticks;
	/* The next sample of either kind is due at this time, by the core's clock. */
	uint64_t sample_due_ms;
	/* These sum up the time of the turns that did work, and the packets that they found. */
	uint64_t busy_ticks, busy_packets;
	uint32_t dither;
	uint32_t bursts_behind;
	/* Each entry counts the operations of one opcode whose times are in the histograms already.
	 */
	uint64_t seen[REQUEST_TIME_OPERATIONS];
	uint64_t keys_due_ms;
	uint64_t senders_due_ms;
	/* This is request_watch_datagrams() before the burst whose senders are being sampled. */
	uint32_t datagrams_before;
	/* This counts the requests that only continue a large value. It is naturally atomic. */
	uint32_t further_parts;
	/* This is the slow request of the present burst, unless its request_count is 0. */
	struct request_note slow;
	struct request_times times;
	/* This counts the notes that were queued for the control thread. Only the core writes it.
	 */
	_Alignas(64) uint32_t noted;
	/* This counts the notes that the control thread has read. Only that thread writes it. */
	_Alignas(64) uint32_t taken;
	struct request_senders senders;
	struct request_note notes[REQUEST_NOTES_MAX];
};

/* Allocates a core's record of request times in '*watch'. Returns 0 or -ENOMEM. */
int request_watch_create(struct request_watch **watch, const struct core_clock *clock);
/* Frees 'watch', which may be NULL. */
void request_watch_destroy(struct request_watch *watch);

/* ---- what the loop tells; 'tsc' is the time stamp counter now ---- */

/* Records a long gap between two turns. Only request_watch_turn() calls it. */
void request_watch_pause(struct core *core, uint64_t tsc);

/* Notes that a turn begins at 'tsc', and records a pause if the previous turn began long ago. */
static inline void request_watch_turn(struct core *core, uint64_t tsc)
{
	struct request_watch *watch = core->watch;

	if (unlikely(tsc - watch->turn_tsc >= watch->pause_ticks))
		request_watch_pause(core, tsc);
	watch->looked_tsc = watch->behind_tsc ? watch->behind_tsc : watch->turn_tsc;
	watch->behind_tsc = 0;
	watch->turn_tsc = tsc;
}

/* Adds the 'count' frames, mails and TCP events of this turn to the core's measure of load. */
static inline void request_watch_found(struct core *core, uint32_t count)
{
	struct request_watch *watch = core->watch;

	__atomic_store_n(&watch->busy_packets, watch->busy_packets + count, __ATOMIC_RELAXED);
}

/* Adds the turn that ends at 'tsc' to the core's busy time. */
static inline void request_watch_worked(struct core *core, uint64_t tsc)
{
	struct request_watch *watch = core->watch;

	if (likely(tsc > watch->turn_tsc))
		__atomic_store_n(&watch->busy_ticks, watch->busy_ticks + tsc - watch->turn_tsc,
				 __ATOMIC_RELAXED);
}

/* Keeps an intended sleep of at most 'ns' out of the request times. If it ended early, an arrival
 * ended it, so no request has waited. Of a long sleep only the time beyond 'ns' counts as waiting.
 */
static inline void request_watch_wake(struct core *core, uint64_t tsc, uint32_t ns)
{
	struct request_watch *watch = core->watch;
	uint64_t ticks = watch->pause_ticks * ns / (REQUEST_PAUSE_US * 1000u);

	if (tsc - watch->turn_tsc < ticks)
		watch->turn_tsc = tsc;
	else if (ticks >= watch->pause_ticks)
		watch->turn_tsc += ticks;
}

/* Starts timing a burst of 'count' frames, which the port has delivered at 'tsc'. */
void request_watch_burst(struct core *core, uint64_t tsc, uint32_t count);

/* Starts timing 'count' packets that other workers have passed on. */
void request_watch_mail(struct core *core, struct rte_mbuf *const *mbufs, uint32_t count);

/* Starts timing the requests of the control thread or of this core's TCP clients. */
void request_watch_local(struct core *core);

/* Records how long the request in 'mbuf' was parked for a move. It is the 'nth' of its burst, from
 * 1.
 */
void request_watch_unparked(struct core *core, struct rte_mbuf *mbuf, uint32_t nth);

/* Records the times of the requests that were just processed, once their replies are sent. */
void request_watch_end(struct core *core, uint64_t tsc);

/* ---- what others tell ---- */

/* Records that a slice of work on a move took 'ticks' of the time stamp counter. */
void request_watch_slice(struct core *core, uint64_t ticks);

/* Notes operations first..end-1 of the batch as sampled or slow. Call it before executing them, if
 * core->watching is not 0.
 */
void request_watch_note(struct core *core, const struct request *request, uint32_t first,
			uint32_t end);

/* Keeps a GET_PART or PUT_PART out of the clients' rates if it only continues a large value. Call it
 * before executing or refusing 'op'.
 */
void request_watch_note_part(struct core *core, const struct packet_view *view,
			     const struct wire_request_op *op);

/* Does the same for a request that is forwarded, and notes its sender if senders are being sampled.
 * Call it before the datagram changes, if core->watching is not 0 or the request begins with a part.
 */
void request_watch_note_forward(struct core *core, const struct request *request);

/* Notes keys as sampled or slow that a front has read directly, by worker_direct_read.h. */
void request_watch_note_direct(struct core *core, const struct key_ref *keys, uint32_t count);

/* ---- for the control thread ---- */

/* Returns how many requests the core has executed or forwarded, modulo 2^32, without those that only
 * continue a large value. Any thread may ask.
 */
uint32_t request_watch_datagrams(const struct core *core);

/* From now on a request that takes 'us' or longer is slow; 0 = none is. Any thread. */
void request_watch_set_slow(struct request_watch *watch, uint32_t us);

/* Copies the oldest notes, 'count_max' at most, and forgets them; returns how many. One thread at a
 * time.
 */
uint32_t request_watch_take(struct request_watch *watch, struct request_note *notes,
			    uint32_t count_max);

#endif
