/* SPDX-License-Identifier: BSD-3-Clause */
/* How many more failures the cluster survives, as this node sees it. */
#ifndef CONTROLPLANE_HEALTH_MARGIN_H
#define CONTROLPLANE_HEALTH_MARGIN_H

#include "controlplane/cluster/contract.h"

struct cluster_margin {
	/* So many members, whichever they are, can crash at the same time. Every partition is then served again without an operator, in a store with its items. */
	uint32_t failures;
	const char *limit; /* for scripts: "service", "votes", "copies" or "nodes" */
	const char *text;  /* says what keeps the number from being higher */
};

struct cluster_margin cluster_margin(const struct cluster *cluster);

#endif
