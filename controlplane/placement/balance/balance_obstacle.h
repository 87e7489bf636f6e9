/* SPDX-License-Identifier: BSD-3-Clause */
/* What moves by load give way to. */
#ifndef CONTROLPLANE_PLACEMENT_BALANCE_BALANCE_OBSTACLE_H
#define CONTROLPLANE_PLACEMENT_BALANCE_BALANCE_OBSTACLE_H

#include "controlplane/cluster/contract.h"

/* For people: why nothing may move by load now; NULL = it may. */
const char *balance_find_obstacle(const struct cluster *cluster);

#endif
