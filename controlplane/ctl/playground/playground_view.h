/* SPDX-License-Identifier: BSD-3-Clause */
/* What a playground tells its user once it is ready. */
#ifndef CONTROLPLANE_CTL_PLAYGROUND_PLAYGROUND_VIEW_H
#define CONTROLPLANE_CTL_PLAYGROUND_PLAYGROUND_VIEW_H

#include "controlplane/ctl/playground/playground_node.h"

/* The addresses of its nodes, and commands to try. 'pids' has an entry for each node of the plan. */
void playground_view(const struct ctl *ctl, const struct playground_site *site,
		     const struct playground_plan *plan, const pid_t *pids);

#endif
