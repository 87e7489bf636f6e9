/* SPDX-License-Identifier: BSD-3-Clause */
/* What /metrics tells for alerts: the findings of `cluster check`, the voters, and snapshots. */
#ifndef CONTROLPLANE_ADMIN_METRICS_HEALTH_H
#define CONTROLPLANE_ADMIN_METRICS_HEALTH_H

#include "controlplane/admin/metrics_text.h"
#include "controlplane/snapshot/snapshot_scheduler.h"

/* 'snapshots' is NULL when they are off. */
void metrics_health_write(const struct cluster *cluster, const struct snapshot_scheduler *snapshots,
			  struct metrics_text *text);

#endif
