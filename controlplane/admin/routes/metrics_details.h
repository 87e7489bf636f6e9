/* SPDX-License-Identifier: BSD-3-Clause */
/* What /metrics tells beside the node's report: times, memory by kind, migrations by phase, the link. */
#ifndef CONTROLPLANE_ADMIN_METRICS_DETAILS_H
#define CONTROLPLANE_ADMIN_METRICS_DETAILS_H

#include "controlplane/admin/metrics_text.h"
#include "controlplane/migration/migrator.h"
#include "controlplane/migration/migrator_phases.h"
#include "dataplane/dataplane_port.h"
#include "dataplane/inspect/inspect_memory.h"
#include "dataplane/worker/request_times.h"

struct metrics_details {
	struct request_times times; /* since the start */
	struct dataplane_memory memory;
	struct dataplane_link link;
	uint64_t gets; /* reads, and those that found nothing */
	uint64_t get_misses;
	double throttled_s;
	struct migrator_phases phases;
	uint32_t move_count;
	struct migration_view moves[PARTITION_COUNT_MAX];
};

void metrics_details_write(const struct metrics_details *details, struct metrics_text *text);

#endif
