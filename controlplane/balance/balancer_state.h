/* SPDX-License-Identifier: BSD-3-Clause */
/* What balancer.c and balancer_planning.c share. */
#ifndef CONTROLPLANE_BALANCE_BALANCER_STATE_H
#define CONTROLPLANE_BALANCE_BALANCER_STATE_H

#include "controlplane/balance/balancer.h"
#include "controlplane/balance/load_meter.h"
#include "controlplane/balance/load_table.h"
#include "controlplane/balance/move_ledger.h"

#define BALANCER_SECOND_MS 1000u

/* What only the planner has. */
struct planning {
	struct load_table *table;
	struct load_window *recent; /* for operators */
	struct load_window *calm;   /* since the last obstacle or plan */
	uint64_t sampled_lives;
	uint64_t sampled_map;
	const char *state;
	uint64_t judge_at_ms;
	uint32_t hot_s;          /* for so long one key has been the cause, ... */
	struct node_key hot_key; /* ... and is named; size 0 = none */

	/* While a plan runs, 'facts' has the moves that are left. */
	struct balance_case *facts;
	struct load_plan told; /* no moves: none runs */
	struct partition_set planned;
	uint64_t lives; /* of the members when it began */
	uint64_t going_on_ms;
};

struct balancer {
	struct balancer_options options;
	const struct membership *members;
	const struct partition_map *map;
	uint32_t partition_count;
	struct load_meter *meter;
	uint64_t second_at_ms;
	bool has_announced;

	struct load_plan heard;
	struct node_life heard_from;
	uint64_t heard_until_ms;       /* 0: that is over */
	struct partition_set yielding; /* all that was heard of since it last was */
	struct partition_set
		awaited; /* of these, what is yet to come to this node, or to leave it */
	struct move_ledger *ledger;

	struct planning *planning; /* NULL: another member plans */
	uint64_t serial;           /* of the last plan that this node has sent */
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
void planning_run(struct balancer *balancer, bool is_new_second);

#endif
