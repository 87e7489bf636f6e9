/* SPDX-License-Identifier: BSD-3-Clause */
/* Says which findings of `cluster check` follow from others, so that one outage is one problem. */
#ifndef CONTROLPLANE_HEALTH_CAUSES_H
#define CONTROLPLANE_HEALTH_CAUSES_H

#include "controlplane/health/cluster_check.h"

/* Sets the 'cause' of each finding that another one explains. No cause has a cause itself. */
void causes_assign(struct cluster_problem *problems, uint32_t count);

#endif
