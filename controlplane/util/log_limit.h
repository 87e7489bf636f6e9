/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides which repeated log lines are left out, and counts them. */
#ifndef CONTROLPLANE_UTIL_LOG_LIMIT_H
#define CONTROLPLANE_UTIL_LOG_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

/*      2025-11-23T09:10:00.123Z info copies: took over partition=7 from=b epoch=3
 *                               |------- kind -------|
 *                               |------------ subject -----------|
 *
 * A subject may have LOG_LIMIT_LINES lines at once, and a kind LOG_LIMIT_KIND_LINES, which is a line for each partition of most clusters. Both get
 * LOG_LIMIT_LINES back in every LOG_LIMIT_WINDOW_MS. Debug lines and the log's own reports have no limit.
 */
#define LOG_LIMIT_LINES 5u
#define LOG_LIMIT_KIND_LINES 512u
#define LOG_LIMIT_WINDOW_MS 10000u

#define LOG_LIMIT_KINDS 64u
#define LOG_LIMIT_SUBJECTS 1024u
#define LOG_LIMIT_TEXT_SIZE 96u

struct log_budget {
	uint64_t hash;
	uint64_t window_ms; /* when the present window began */
	uint32_t spent;     /* lines */
};

/* The lines of one kind that were left out, and not reported yet. */
struct log_omission {
	uint64_t count;
	uint64_t first_ms;
	char kind[LOG_LIMIT_TEXT_SIZE]; /* cut if it is longer */
};

/* It begins zeroed. When a table is full, a budget is forgotten, which lets more lines pass and never fewer.
 *
 * Thread safety: none.
 */
struct log_limit {
	struct log_budget subjects[LOG_LIMIT_SUBJECTS];
	struct log_budget kinds[LOG_LIMIT_KINDS];
	struct log_omission omissions[LOG_LIMIT_KINDS]; /* of kinds[i] */
};

/* Returns whether 'line', a string as log_write() composes it, may be written. */
bool log_limit_pass(struct log_limit *limit, const char *line, uint64_t now_ms);

/* Moves an omission that began LOG_LIMIT_WINDOW_MS ago or earlier into '*omission', and returns false if there is none. */
bool log_limit_take_omission(struct log_limit *limit, uint64_t now_ms,
			     struct log_omission *omission);

/* Returns whether an omission waits to be reported. */
bool log_limit_has_omission(const struct log_limit *limit);

#endif
