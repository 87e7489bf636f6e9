/* SPDX-License-Identifier: BSD-3-Clause */
/* Which of the moves to this node begin when: a few at a time, and after a growing pause if they fail. It is a pure machine. */
#ifndef CONTROLPLANE_MIGRATION_IMPORTER_H
#define CONTROLPLANE_MIGRATION_IMPORTER_H

#include "controlplane/placement/plan/plan.h"
#include "storage/base/prng.h"

/* Imports of one node at once, at most. */
#define IMPORTER_PARALLEL_MAX 64u
/* After a failure until the next import; doubled each time, with a quarter of it up or down by chance. */
#define IMPORTER_RETRY_MS 1000u
#define IMPORTER_RETRY_MS_MAX 60000u

/* Zeroed at first, but for 'prng'. Thread safety: none. */
struct importer {
	struct prng prng;
	struct partition_set ordered; /* begun, and not known to have ended */
	struct partition_set
		set_aside; /* cancelled, or too large: they are repeated only for an owner that leaves */
	uint32_t failures; /* without a success in between */
	uint64_t retry_at_ms;
	uint8_t tries[PARTITION_COUNT_MAX]; /* that failed, by partition, at most UINT8_MAX */
};

/* Forgets all failures, because there is a new plan. */
void importer_reset(struct importer *importer);

enum importer_end {
	IMPORTER_ARRIVED,
	IMPORTER_FAILED,  /* all imports pause */
	IMPORTER_REFUSED, /* it could not be begun, so the others come first */
	IMPORTER_NEEDLESS,
};

void importer_note_end(struct importer *importer, uint64_t now_ms, uint32_t partition,
		       enum importer_end end);

/* 'moves' are those that this node could begin now, and are changed. 'parallel_max' includes the 'running' imports. Fills 'orders'
 * (IMPORTER_PARALLEL_MAX) with the partitions to import now, and returns how many.
 */
uint32_t importer_order(struct importer *importer, uint64_t now_ms, struct rebalance_plan *moves,
			const struct partition_set *running, uint32_t parallel_max,
			uint32_t *orders);

#endif
