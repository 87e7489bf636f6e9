/* SPDX-License-Identifier: BSD-3-Clause */
/* A node's part in moving partitions by their load, in the daemon and in the simulation alike. */
#ifndef CONTROLPLANE_PLACEMENT_BALANCE_BALANCER_H
#define CONTROLPLANE_PLACEMENT_BALANCE_BALANCER_H

#include "controlplane/cluster/contract.h"
#include "controlplane/placement/balance/balance_verdict.h"

struct dataplane;

/*      every member                              the planner, see placement_planner()
 *      reads its workers' counters --- report -> keeps the last seconds, and judges them
 *      notes the moves in its ledger <-- table - enters a plan
 *
 * Reports are datagrams, sent every second. planner.h ends the plan when no move is left, or something is more urgent.
 */
#define BALANCER_TICK_MS 100u

struct balance_settings {
	uint32_t lasting_ms;
	uint32_t moves_per_hour;
	uint32_t floor;
};

struct balancer_options {
	const struct world *world;
	const struct log *log;
	struct cluster *cluster;
	const struct dataplane *dataplane;
	struct balance_settings settings;
	void *context;
	/* The key that was asked for most in the last second; returns how often. */
	double (*hottest)(void *context, struct node_key *key);
};

/* Thread safety: none; the control thread owns it. It knows no socket and no clock. */
struct balancer;

/* NULL without memory. */
struct balancer *balancer_create(const struct balancer_options *options);
/* Before its cluster. Accepts NULL. */
void balancer_destroy(struct balancer *balancer);

/* Does what is due; called every BALANCER_TICK_MS. */
void balancer_run(struct balancer *balancer);

/* At this node in the last second. */
uint64_t balancer_own_load(const struct balancer *balancer, uint32_t partition);

/* --- At the planner --- */

struct balance_answer {
	const struct balance_case *facts; /* valid until the balancer is called again */
	enum balance_finding finding;
	uint32_t number; /* of the plan that was begun; 0 = none */
};

/* The operator wants a plan for the load of the last seconds, whatever the settings and the ledger say. 0, or -EBUSY and a sentence in 'error'
 * (REFUSAL_TEXT_SIZE bytes).
 */
int balancer_ask(struct balancer *balancer, bool is_dry, struct balance_answer *answer,
		 char *error);

struct balancer_view {
	const char *state; /* for people */
	uint32_t moves_last_hour;
	uint32_t moves_per_hour;
};

struct balancer_view balancer_view(const struct balancer *balancer);

/* Of the last second; NULL: it is not known. */
const struct load_row *balancer_load(const struct balancer *balancer, uint32_t partition);

#endif
