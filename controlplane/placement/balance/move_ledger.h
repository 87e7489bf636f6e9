/* SPDX-License-Identifier: BSD-3-Clause */
/* The moves by load of the last hour, done or not. Every member keeps it, so its limits outlast a planner. */
#ifndef CONTROLPLANE_PLACEMENT_BALANCE_MOVE_LEDGER_H
#define CONTROLPLANE_PLACEMENT_BALANCE_MOVE_LEDGER_H

#include "controlplane/placement/plan/plan.h"

#define MOVE_LEDGER_MS 3600000u

struct ledger_move {
	uint64_t until_ms;
	uint64_t from;
	uint32_t plan;
};

/* Of one partition; zeroed at first. The ledger is an array of these. */
struct move_ledger {
	struct ledger_move last;
	struct ledger_move before;
};

/* A move that is noted already is not counted again. */
void move_ledger_note(struct move_ledger *ledger, uint64_t now_ms, uint32_t plan,
		      uint32_t partition, uint64_t from);

uint32_t move_ledger_count(const struct move_ledger *ledger, uint64_t now_ms,
			   uint32_t partition_count);

/* Within the hour a partition does not go back, and is not planned a third time. */
void move_ledger_limit(const struct move_ledger *ledger, uint64_t now_ms, uint32_t partition,
		       struct plan_partition *limits);

#endif
