/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out by PINGs whether another node of the cluster answers on the data network. */
#ifndef DATAPLANE_CORE_CORE_PEER_LINK_H
#define DATAPLANE_CORE_CORE_PEER_LINK_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/core/core_peer_path.h"

/* This is the interval between two PINGs to one node. */
#define PEER_LINK_ASK_MS 1000u
/* So many PINGs in a row without an answer make a node silent. */
#define PEER_LINK_MISSED_MAX 3u
/* While a peer is in doubt, it gets PINGs at this interval, and counts as silent after this many
 * without an answer.
 */
#define PEER_LINK_URGENT_ASK_MS 100u
#define PEER_LINK_URGENT_MISSED_MAX 20u

enum peer_reach {
	PEER_UNSURE,
	PEER_ANSWERS,
	PEER_SILENT,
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
};

/* Returns whether another PING to the peer is due. If so, it updates 'is_silent', and the caller
 * must send PING number link->asked to the UDP port link->port + link->worker.
 */
bool peer_link_ask(struct peer_link *link, uint16_t worker_count, bool is_urgent, uint64_t now_ms);

/* PING 'number' was answered. A late or replayed answer does not undo a later one. */
void peer_link_answered(struct peer_link *link, uint32_t number);

bool peer_link_is_silent(const struct peer_link *link);
enum peer_reach peer_link_reach(const struct peer_link *link);

#endif
