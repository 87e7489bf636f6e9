/* SPDX-License-Identifier: BSD-3-Clause */
/* The counters whose growth means that a node has reached a limit. The log and `cluster check` both read this table. */
#ifndef CONTROLPLANE_HEALTH_LIMIT_TABLE_H
#define CONTROLPLANE_HEALTH_LIMIT_TABLE_H

#include <stdint.h>

#define LIMIT_ROW_COUNT_MAX 24u

/* A node looks at its counters once a second. A look counts if the counter has grown by 'least'. An episode begins with such a look,
 * and ends when there was none for a while. docs/reference/limits.md describes the limits.
 */
struct limit_row {
	const char *counter;
	uint32_t least;     /* above 1 where clients repeat what was lost */
	uint32_t log_looks; /* looks of an episode until the log warns; 0: another module logs it */
	uint32_t check_looks; /* looks of an episode until the node sets 'trouble' */
	/* A bit of node_health.troubles; 0: none. It is on the wire, so never change or reuse one. */
	uint32_t trouble;
	const char *option; /* that decides about it; NULL: none does */
	const char *module; /* as in log lines */
	const char *begun;  /* what happens, and what to do */
	const char *over;
};

extern const struct limit_row limit_rows[];
extern const uint32_t limit_row_count;

#endif
