/* SPDX-License-Identifier: BSD-3-Clause */
/* Whether a load is worth any moves, and which. Pure. */
#ifndef CONTROLPLANE_PLACEMENT_BALANCE_BALANCE_VERDICT_H
#define CONTROLPLANE_PLACEMENT_BALANCE_BALANCE_VERDICT_H

#include "controlplane/placement/balance/load_window.h"
#include "controlplane/placement/plan/plan.h"

enum balance_finding {
	BALANCE_IDLE,
	BALANCE_LOW,
	BALANCE_LEVEL,
	BALANCE_HOT_KEY,
	BALANCE_UNEVEN, /* and no plan was made */
	BALANCE_BRIEF,
	BALANCE_STUCK,
	BALANCE_SPENT,
	BALANCE_MOVES,
};

const char *balance_finding_text(enum balance_finding finding);

/* About 500 KB; the arrays are by partition. */
struct balance_case {
	struct plan_facts cluster;
	struct partition_set one_key;     /* has most of the operations of each of these */
	const struct load_window *window; /* has a slice at least */
	bool must_last;                   /* through the window, which is full */
	uint32_t floor;                   /* of the busiest worker's load */
	uint32_t move_max;

	/* Found by balance_look(): */
	double loads[PARTITION_COUNT_MAX];
	struct plan_peak before;
	/* By balance_judge(); no moves unless it says so: */
	struct plan plan;
	struct plan_peak after;
};

/* One of the first five findings. It does not need 'move_max'. Without memory nothing is found. */
enum balance_finding balance_look(struct balance_case *it);

/* Looks, and plans if the load is uneven. */
enum balance_finding balance_judge(struct balance_case *it);

#endif
