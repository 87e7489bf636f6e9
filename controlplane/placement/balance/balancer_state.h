/* SPDX-License-Identifier: BSD-3-Clause */
/* What balancer.c and balancer_planning.c share. */
#ifndef CONTROLPLANE_PLACEMENT_BALANCE_BALANCER_STATE_H
#define CONTROLPLANE_PLACEMENT_BALANCE_BALANCER_STATE_H

#include "controlplane/cluster/contract.h"
#include "controlplane/placement/balance/balancer.h"
#include "controlplane/placement/balance/load_meter.h"
#include "controlplane/placement/balance/load_table.h"
#include "controlplane/placement/balance/move_ledger.h"

#define BALANCER_SECOND_MS 1000u

/* What only the planner has. */
struct planning {
	struct load_table *table;
	struct load_window *recent; /* for operators */
	struct load_window *calm;   /* since the last obstacle or plan */
	uint64_t sampled_instances;
	uint64_t sampled_map;
	const char *state;
	uint64_t judge_at_ms;
	uint32_t hot_s;          /* for so long one key has been the cause, ... */
	struct node_key hot_key; /* ... and is named; size 0 = none */
	struct balance_case *facts;
};

struct balancer {
	struct balancer_options options;
	const struct membership *members;
	uint32_t partition_count;
	struct load_meter *meter;
	uint64_t second_at_ms;
	uint64_t yields_until_ms; /* see placement_set_yielding(); 0: nothing does */
	struct move_ledger *ledger;

	struct planning *planning; /* NULL: another member plans */
};

static inline uint64_t balancer_now(const struct balancer *balancer)
{
	return world_now_ms(balancer->options.world);
}

/* --- balancer_planning.c --- */

/* Without memory, 'planning' stays NULL. */
void planning_begin(struct balancer *balancer);
/* Accepts that it is NULL. */
void planning_end(struct balancer *balancer);
/* Once a second. */
void planning_run(struct balancer *balancer);

#endif
