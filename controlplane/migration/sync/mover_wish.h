/* SPDX-License-Identifier: BSD-3-Clause */
/* What a task that copies items says after each step, to a mover thread or to the simulation. */
#ifndef CONTROLPLANE_MIGRATION_SYNC_MOVER_WISH_H
#define CONTROLPLANE_MIGRATION_SYNC_MOVER_WISH_H

#include <stdbool.h>
#include <stdint.h>

#define MOVER_NO_WAIT_LIMIT UINT32_MAX

struct mover_wish {
	/* The next step is due when the task's socket can be read or written, or after this time. */
	bool reads;
	bool writes;
	uint32_t wait_us;
	/* The step has copied a batch beside requests, so the thread offers its CPU to others. */
	bool gives_way;
	/* The control thread should look at the task now. */
	bool has_news;
	/* This was the last step. */
	bool is_over;
};

#endif
