/* SPDX-License-Identifier: BSD-3-Clause */
/* How many more failures the cluster survives, as this node sees it. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_MARGIN_H
#define CONTROLPLANE_CLUSTER_CLUSTER_MARGIN_H

#include "controlplane/cluster/cluster.h"

struct cluster_margin {
	/* So many members, whichever they are, can crash at the same time. Every partition is then served again without an operator, in a store with its items. */
	uint32_t failures;
	const char *limit; /* for scripts: "service", "votes", "copies" or "nodes" */
	const char *text;  /* says what keeps the number from being higher */
};

struct cluster_margin cluster_margin(const struct cluster *cluster);

/* The voters that run, and remember their votes. Only for a cluster that uses its table. */
uint32_t cluster_count_able_voters(const struct cluster *cluster);

/* Whether the table has all running members, and as many of them vote as can. Without a table it is true. */
bool cluster_are_voters_chosen(const struct cluster *cluster);

#endif
