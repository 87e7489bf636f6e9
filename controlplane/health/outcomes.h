/* SPDX-License-Identifier: BSD-3-Clause */
/* Judges what becomes of requests, whatever the cause. The verdict only informs operators: no
 * partition moves for it.
 *
 * A second is bad if requests have waited for a stalled flow, if over 1 % have failed or were put
 * off for that long, or if over 10 % were lost or dropped. Six bad seconds among fifteen begin a
 * report, so a usual failover does not. Five good seconds in a row end it. Shorter bursts begin a
 * report once they fill a third of a minute, and ten good seconds end that one.
 */
#ifndef CONTROLPLANE_HEALTH_OUTCOMES_H
#define CONTROLPLANE_HEALTH_OUTCOMES_H

#include "controlplane/cluster/contract.h"
#include "dataplane/dataplane.h"

struct outcome_history {
	/* The recent cost of failures exceeds the number of requests by this much. */
	int16_t excess;
	/* Bit 0 is set if the last second was bad, bit 1 for the one before, and so on. */
	uint64_t bad_seconds;
	/* This has the same bits, but five good seconds in a row clear it. */
	uint16_t burst;
	bool is_failing;
	/* The report began for several short bursts. */
	bool recurs;
};

/* It begins zeroed. */
struct outcome_watch {
	/* The index is that of membership_at(), so the first entry is about this node itself. */
	struct outcome_history histories[NODE_COUNT_MAX];
	/* These are the sums of this node's counters at the last look. */
	uint64_t operations;
	uint64_t cost;
	uint64_t refused_clients;
};

/* Judges this node's last second by its counters, and by the frames that its port has missed.
 * Any growth of 'refused_clients' makes the second bad, because a refused client sends no requests.
 */
void outcome_watch_judge_self(struct outcome_watch *watch, const struct core_counters *sums,
			      uint64_t port_missed, uint64_t refused_clients);

/* Fills health->failing, and logs its changes. Call it once a second. */
void outcome_watch_look(struct outcome_watch *watch, const struct cluster *cluster,
			const struct dataplane *dataplane, uint64_t port_missed,
			uint64_t refused_clients, struct node_health *health);

#endif
