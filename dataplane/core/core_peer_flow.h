/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds a dead flow to a peer. A flow is the traffic between one worker here and one there. Bonds
 * and equal routes choose a cable by the UDP ports, so one flow can fail while the others work.
 *
 * Two nodes have up to 4,096 flows, so the work chooses which one is tested: a worker reports a
 * flow on which it waits too long. That flow gets PINGs until it answers, each beside a control PING
 * on another flow. It is dead if only the control PINGs are answered for some seconds.
 *
 * Thread safety: the control thread calls these, except for those marked (worker).
 */
#ifndef DATAPLANE_CORE_CORE_PEER_FLOW_H
#define DATAPLANE_CORE_CORE_PEER_FLOW_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/core/core_peer_path.h"

/* A PING with both of these bits in its sequence number tests a flow. */
#define PEER_FLOW_MARK (PEER_TRIAL_MARK | PEER_TRIAL_MARK >> 1)

enum peer_flow_role { PEER_FLOW_SUSPECT, PEER_FLOW_CONTROL, PEER_FLOW_ROLES };

/* A flow joins this node's worker 'from' and the peer's worker 'to'. */
struct peer_flow {
	uint16_t from;
	uint16_t to;
};

struct peer_flow_test {
	/* This encodes the flow that was reported last, or is 0. Workers write it atomically. */
	uint32_t report;
	/* These are the sequence numbers of the last answers. Workers write them atomically. */
	uint32_t answers[PEER_FLOW_ROLES];

	bool is_running;
	uint16_t serial;
	struct peer_flow flows[PEER_FLOW_ROLES];
	uint64_t asked_ms;
	/* So many control PINGs were answered, the first and the last one at these times. */
	uint32_t control_count;
	uint64_t first_ms;
	uint64_t last_ms;
};

/* Asks for a test of the flow (worker, or control thread). */
void peer_flow_report(struct peer_flow_test *test, struct peer_flow flow);

/* Returns whether PINGs are due. If so, the caller sends one on each of test->flows. */
bool peer_flow_ask(struct peer_flow_test *test, uint16_t own_workers, uint16_t peer_workers,
		   uint64_t now_ms);
uint32_t peer_flow_sequence(const struct peer_flow_test *test, enum peer_flow_role role);

/* Records the answer to a PING that has PEER_FLOW_MARK (worker). */
void peer_flow_answered(struct peer_flow_test *test, uint32_t sequence);

bool peer_flow_is_dead(const struct peer_flow_test *test);

#endif
