/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out by PINGs whether another node of the cluster answers on the data network. */
#ifndef DATAPLANE_CORE_CORE_PEER_LINK_H
#define DATAPLANE_CORE_CORE_PEER_LINK_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/core/core_peer_flow.h"
#include "dataplane/core/core_peer_path.h"
#include "storage/base/limits.h"

/* This is the interval between two PINGs to one node. */
#define PEER_LINK_ASK_MS 1000u
/* So many PINGs in a row without an answer make a node silent. */
#define PEER_LINK_MISSED_MAX 3u
/* While a peer is in doubt, it gets PINGs at this interval, and counts as silent after this many
 * without an answer.
 */
#define PEER_LINK_URGENT_ASK_MS 100u
#define PEER_LINK_URGENT_MISSED_MAX 20u
/* A flow stalls if so many FORWARDs in a row get no answer for this time. */
#define PEER_STALL_FORWARDS 3u
#define PEER_STALL_MS 200u

enum peer_reach {
	PEER_UNSURE,
	PEER_ANSWERS,
	PEER_SILENT,
};

/* Counts what became of the requests that needed a peer. The numbers wrap around. */
struct peer_counts {
	uint32_t forwarded;
	uint32_t answered;
	/* This grows while requests wait for a stalled flow. */
	uint32_t stalls;
};

/* One worker writes this, and the control thread reads 'counts' atomically. */
struct peer_work {
	/* This keeps the counts out of the cache lines that other workers use. */
	uint8_t gap[64];
	struct peer_counts counts;
	/* So many FORWARDs went to each of the peer's workers since its last answer, the first one
	 * at this time.
	 */
	struct peer_wait {
		uint32_t count;
		uint32_t since_ms;
	} waits[WORKER_COUNT_MAX];
};

/* The control thread sends a PING to one of the node's ports at a time, and goes on to the next
 * port when it is answered. So a node is silent when any of its ports is: requests are forwarded to
 * all of them. Requests are not forwarded to a silent node.
 *
 * Thread safety: 'answered' is written by workers, 'is_silent' read by them; both are naturally
 * atomic. All else is the control thread's.
 */
struct peer_link {
	uint32_t ipv4;
	/* This is the UDP port of the node's first worker. */
	uint16_t port;
	/* This is the index of the peer's worker whose UDP port gets the PINGs now. */
	uint16_t worker;
	/* So many route tables name this link. */
	uint32_t references;
	/* This is the number of the last PING, or 0 before the first. */
	uint32_t asked;
	/* This is the number of the first PING to the peer's UDP port that is being tested. */
	uint32_t first;
	uint64_t asked_ms;
	uint64_t first_ms;
	/* The worker that sends the PINGs had made this many turns at the last PING. */
	uint64_t beats;
	/* This is the number of the last PING that was answered. */
	uint32_t answered;
	bool is_silent;
	/* The PING of this number counts as answered if the running test of the path gets an
	 * answer.
	 */
	uint32_t tried;
	struct peer_path path;
	struct peer_flow_test flow_test;
	/* These are the sums at the last call of peer_link_take_counts(). */
	struct peer_counts taken;
	/* Each of this node's workers has an entry in 'work'. */
	uint16_t own_workers;
	struct peer_work work[];
};

/* Returns whether another PING to the peer is due. If so, it updates 'is_silent', and the caller
 * must send PING number link->asked on peer_link_flow().
 */
bool peer_link_ask(struct peer_link *link, uint16_t worker_count, bool is_urgent, uint64_t now_ms);

/* Returns the flow for PINGs and trials. Each missed PING is repeated from another worker, so that
 * one dead flow does not make the peer silent.
 */
struct peer_flow peer_link_flow(const struct peer_link *link);

/* PING 'number' was answered. A late or replayed answer does not undo a later one. */
void peer_link_answered(struct peer_link *link, uint32_t number);

bool peer_link_is_silent(const struct peer_link *link);
enum peer_reach peer_link_reach(const struct peer_link *link);

/* The flow's own worker calls these for a FORWARD, for its answer, and when requests have waited
 * PEER_STALL_MS for the flow.
 */
void peer_link_note_forward(struct peer_link *link, struct peer_flow flow, uint64_t now_ms);
void peer_link_note_reply(struct peer_link *link, struct peer_flow flow, uint64_t now_ms);
void peer_link_note_stall(struct peer_link *link, struct peer_flow flow);

/* Returns what all workers have counted since the last call. */
struct peer_counts peer_link_take_counts(struct peer_link *link);

#endif
