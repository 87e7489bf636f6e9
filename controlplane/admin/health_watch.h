/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out what is wrong with this node, and tells its cluster. */
#ifndef CONTROLPLANE_ADMIN_HEALTH_WATCH_H
#define CONTROLPLANE_ADMIN_HEALTH_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/migration/migrator.h"
#include "dataplane/dataplane.h"

/* Something that was counted lately is told for so long. */
#define HEALTH_WATCH_MS 30000u
/* Likewise partitions that found no memory: they are tried again at long intervals. */
#define HEALTH_WATCH_MOVES_MS 600000u

/* An event that is counted: when it was counted last, and how often since it began. */
struct health_event {
	uint64_t value;   /* of its counter */
	uint64_t before;  /* value when it began */
	uint64_t seen_ms; /* 0 = it does not happen */
};

/* Whether the event happens: it was counted within the last HEALTH_WATCH_MS. 'value' is its counter's now. */
bool health_event_happens(struct health_event *event, uint64_t value, uint64_t now_ms);

struct health_watch {
	struct health_event no_space;
	struct health_event no_session;
};

/* What it looks at. */
struct health_source {
	struct dataplane *dataplane;
	const struct migrator *migrator;
	struct cluster *cluster;
	bool is_stalled;
	bool is_snapshot_failing;
	uint32_t handover_ms;
	uint64_t now_ms;
};

/* Asks the other nodes whether they answer on the data network, and tells the cluster what is known by now. Called once a second.
 * Thread safety: the control thread's.
 */
void health_watch_look(struct health_watch *watch, const struct health_source *source);

#endif
