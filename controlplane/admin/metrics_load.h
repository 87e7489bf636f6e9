/* SPDX-License-Identifier: BSD-3-Clause */
/* The load of this node's busiest partitions, and moves by load, for /metrics. */
#ifndef CONTROLPLANE_ADMIN_METRICS_LOAD_H
#define CONTROLPLANE_ADMIN_METRICS_LOAD_H

#include "controlplane/admin/inspection.h"
#include "controlplane/admin/metrics_text.h"

void metrics_load_write(const struct inspection *inspection, struct metrics_text *text);

#endif
