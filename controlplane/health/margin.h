/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells how many more failures the cluster survives, as this node sees it. */
#ifndef CONTROLPLANE_HEALTH_MARGIN_H
#define CONTROLPLANE_HEALTH_MARGIN_H

#include "controlplane/cluster/contract.h"

struct cluster_margin {
	/* This many members, whichever they are, can crash at the same time. Every partition is then served again without an
	 * operator, and in a store it still has its items.
	 */
	uint32_t failures;
	/* This tells scripts what limits 'failures': "service", "votes", "copies" or "nodes". */
	const char *limit;
	const char *text; /* This explains the limit to the operator. */
};

struct cluster_margin cluster_margin(const struct cluster *cluster);

/* Returns the lowest zone above 'zone' that has a living member, or 0 if there is none. */
uint32_t cluster_next_zone(const struct cluster *cluster, uint32_t zone);

/* Says whether the cluster survives the loss of all members of that zone. If it does, 'failures' is 1, and 'limit' is NULL. */
struct cluster_margin cluster_zone_margin(const struct cluster *cluster, uint32_t zone);

#endif
