/* SPDX-License-Identifier: BSD-3-Clause */
/* The last failovers in which this node took partitions over, for people to look at. */
#ifndef CONTROLPLANE_MIGRATION_COPIES_FAILOVER_LOG_H
#define CONTROLPLANE_MIGRATION_COPIES_FAILOVER_LOG_H

#include <stdint.h>

#include "controlplane/membership/node.h"

#define FAILOVER_LOG_KEPT 8u
/* Partitions that are taken from one node within this time are one failover. */
#define FAILOVER_LOG_SAME_MS 5000u

struct failover {
	uint64_t at_ms; /* of its first partition */
	uint32_t partitions;
	char from[NODE_NAME_SIZE];
};

/* Thread safety: none. All zero is an empty log. */
struct failover_log {
	uint32_t count;
	struct failover failovers[FAILOVER_LOG_KEPT]; /* the latest first */
};

/* One partition was taken from the node of that name. */
void failover_log_note(struct failover_log *log, const char *from, uint64_t now_ms);

#endif
