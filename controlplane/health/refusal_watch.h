/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the commands that the TCP ports keep refusing. Many libraries hide such errors, so `cluster check` names them. */
#ifndef CONTROLPLANE_HEALTH_REFUSAL_WATCH_H
#define CONTROLPLANE_HEALTH_REFUSAL_WATCH_H

#include "controlplane/membership/node_health.h"

/* A command is named after so many refusals, until it has had none for so long. */
#define REFUSAL_WATCH_COUNT_MIN 3u
#define REFUSAL_WATCH_QUIET_MS 60000u
#define REFUSAL_WATCH_ROWS 16u

/* It is all zero at first. Thread safety: the control thread owns it. */
struct refusal_watch {
	struct refusal_row {
		struct node_refusal refusal;
		uint64_t count;
		uint64_t until_ms;
	} rows[REFUSAL_WATCH_ROWS];
};

/* Notes 'count' refusals of the command. If all rows are in use, it takes that of the command which has been quiet for longest. */
void refusal_watch_note(struct refusal_watch *watch, enum node_refusal_reason reason,
			const char *command, uint64_t count, uint64_t now_ms);

struct node_refusals refusal_watch_list(const struct refusal_watch *watch, uint64_t now_ms);

/* Returns a sentence that says what helps. */
const char *refusal_advice(const struct node_refusal *refusal);

#endif
