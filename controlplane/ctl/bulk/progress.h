/* SPDX-License-Identifier: BSD-3-Clause */
/* How many items an export or import has done: on a terminal while it runs, and anywhere at its end. */
#ifndef CONTROLPLANE_CTL_PROGRESS_H
#define CONTROLPLANE_CTL_PROGRESS_H

#include "controlplane/ctl/command.h"

struct progress {
	uint64_t count; /* the caller adds to it */
	uint64_t step;  /* the caller sets it */
	uint64_t step_count;
	FILE *err;
	const char *verb;
	bool is_watched;
	bool is_logged;
	uint64_t due_ms;
	/* Unless this is NULL, showing adds the count there. Several threads may share a whole. */
	struct progress *whole;
	/* So much of the count has been added to the whole. */
	uint64_t passed;
};

/* 'verb' is "exported" or "imported". Nothing is shown between items that are printed to a terminal. */
void progress_init(struct progress *progress, const struct ctl *ctl, const char *verb,
		   bool prints_items);

/* The same, but without a terminal, as under kubectl exec, it prints a line every two seconds. Unless 'step_count' is 0, it adds a percentage. */
void progress_init_logged(struct progress *progress, const struct ctl *ctl, const char *verb,
			  uint64_t step_count);

/* Takes the count off a terminal. */
void progress_clear(const struct progress *progress);

/* Shows the count, a few times a second at most. The cursor stays before it, so a message overwrites it. */
void progress_show(struct progress *progress);

/* Counts items where they are the steps too, and shows the count now and then. */
void progress_add(struct progress *progress, uint64_t count, size_t value_size);

/* Prints the summary, which scripts read: "7 items imported", and ", 2 not" if some have failed. */
void progress_end(const struct progress *progress, uint64_t failed);

#endif
