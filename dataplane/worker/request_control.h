/* SPDX-License-Identifier: BSD-3-Clause */
/* Sessions at the door, and the datagrams that are no REQUEST: HELLO, PING, MAP_REQUEST, FORWARD. */
#ifndef DATAPLANE_WORKER_REQUEST_CONTROL_H
#define DATAPLANE_WORKER_REQUEST_CONTROL_H

#include <rte_branch_prediction.h>
#include <rte_prefetch.h>
#include <stdbool.h>

#include "dataplane/core/core_state.h"

/* Whether the sender holds the session that its datagram names: one of this core, or of another one
 * of the node.
 */
static inline bool request_session_valid(const struct core *core, const struct packet_view *view)
{
	const struct core_shared *shared = core->shared;
	const struct wire_header *wire = &view->wire;
	const uint32_t worker = session_worker(wire->session_id);
	const struct session_table *table = core->sessions;

	if (likely(worker == core->index)) {
		if (!session_check(core->sessions, wire->session_id, wire->token, view->source_ipv4,
				   view->source_port, core->now_ms))
			return false;
	} else {
		if (worker >= shared->worker_count)
			return false;
		table = shared->cores[worker]->sessions;
		if (!session_check_foreign(table, wire->session_id, wire->token, view->source_ipv4,
					   view->source_port, core->now_ms))
			return false;
	}
	return likely(!table->ipv6s) || session_check_ipv6(table, wire->session_id, wire->token,
							   packet_remote_ipv6(view->frame));
}

/* Fetches what request_session_valid() will read. */
static inline void request_session_prefetch(const struct core *core, const struct packet_view *view)
{
	uint32_t slot = session_slot(core->sessions, view->wire.session_id);

	if (slot < core->sessions->count_max)
		rte_prefetch0(&core->sessions->sessions[slot]);
}

/* Answers a datagram without a valid session NEED_HELLO, which is no longer than any request, or drops
 * it when too many were answered lately. Takes 'mbuf'.
 */
void request_refuse_session(struct core *core, struct rte_mbuf *mbuf,
			    const struct packet_view *view);

/* Forgets what this core remembers of a session that has ended, and tells the next one. Takes 'mbuf' with
 * the GOODBYE.
 */
void request_forget_session(struct core *core, struct rte_mbuf *mbuf,
			    const struct packet_view *view);

/* Deals with a datagram of any kind but REQUEST. Takes 'mbuf'. */
void request_control(struct core *core, struct rte_mbuf *mbuf, const struct packet_view *view);

/* Ends the sessions in clear that a change of the users has shut out. The node must have users. */
void request_follow_users(struct core *core);

#endif
