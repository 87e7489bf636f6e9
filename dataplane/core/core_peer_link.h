/* SPDX-License-Identifier: BSD-3-Clause */
/* Whether another node of the cluster answers on the data network. */
#ifndef DATAPLANE_CORE_CORE_PEER_LINK_H
#define DATAPLANE_CORE_CORE_PEER_LINK_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/core/core_peer_path.h"

/* Between two PINGs to one node. */
#define PEER_LINK_ASK_MS 1000u
/* So many PINGs in a row without an answer make a node silent. */
#define PEER_LINK_MISSED_MAX 3u
/* The same two while the node is in doubt. */
#define PEER_LINK_URGENT_ASK_MS 100u
#define PEER_LINK_URGENT_MISSED_MAX 20u

enum peer_reach {
	PEER_UNSURE,
	PEER_ANSWERS,
	PEER_SILENT,
};

/* The control thread sends a PING to one of the node's ports at a time, and goes on to the next port when it is answered. So a node is
 * silent when any of its ports is: requests are forwarded to all of them. Requests are not forwarded to a silent node.
 *
 * Thread safety: 'answered' is written by workers, 'is_silent' read by them; both are naturally atomic. All else is the control
 * thread's.
 */
struct peer_link {
	uint32_t ipv4;
	uint16_t port;       /* of the node's first worker */
	uint16_t worker;     /* whose port is asked */
	uint32_t references; /* route tables that name it */
	uint32_t asked;      /* number of the last PING; 0 = none yet */
	uint32_t first;      /* of the PINGs to this port */
	uint64_t asked_ms;
	uint64_t first_ms;
	uint64_t beats;    /* of the worker that sends them, at the last one */
	uint32_t answered; /* number of the last PING that was answered */
	bool is_silent;
	/* An answer to the open trial also answers the PING of this number. */
	uint32_t tried;
	struct peer_path path;
};

/* Judges what became of the PINGs so far. Returns true when another one is due: number 'asked', to 'port' + 'worker' of the node's
 * 'worker_count' ports; it is noted as sent.
 */
bool peer_link_ask(struct peer_link *link, uint16_t worker_count, bool is_urgent, uint64_t now_ms);

/* PING 'number' was answered. A late or replayed answer does not undo a later one. */
void peer_link_answered(struct peer_link *link, uint32_t number);

bool peer_link_is_silent(const struct peer_link *link);
enum peer_reach peer_link_reach(const struct peer_link *link);

#endif
