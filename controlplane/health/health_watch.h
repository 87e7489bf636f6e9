/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out what is wrong with this node, and tells its cluster. */
#ifndef CONTROLPLANE_HEALTH_HEALTH_WATCH_H
#define CONTROLPLANE_HEALTH_HEALTH_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/config/options.h"
#include "controlplane/migration/migrator.h"
#include "dataplane/dataplane.h"

/* Something that was counted lately is told for so long. */
#define HEALTH_WATCH_MS 30000u

/* An event that is counted: when it was counted last, and how often since it began. */
struct health_event {
	uint64_t value;   /* of its counter */
	uint64_t before;  /* value when it began */
	uint64_t seen_ms; /* 0 = it does not happen */
};

/* Whether the event happens: it was counted within the last HEALTH_WATCH_MS. 'value' is its counter's now. */
bool health_event_happens(struct health_event *event, uint64_t value, uint64_t now_ms);

/* Writes that were answered NO_SPACE, by their cause. A cause ends like any event, or as soon as the full node has freed a reserve. */
struct refusal_watch {
	struct health_event own;        /* this node has no room */
	struct health_event for_backup; /* a backup on another node has none */
	uint64_t own_peak_bytes;        /* the most that items took since the event began */
	uint64_t backup_peak_bytes;     /* likewise, at that backup */
	enum room_limit limit;          /* that the log has named; ROOM_NO_LIMIT = it is not full */
	uint64_t backup;                /* likewise, the member; 0 = none is full */
};

/* What the workers say at one moment. */
struct refusal_facts {
	uint64_t no_space;   /* writes that they have answered NO_SPACE, ever */
	uint64_t for_backup; /* of those, because of a backup; read after 'no_space' */
	enum room_limit limit;
	uint64_t backup; /* the member that was the cause last; 0 = it is not known */
	const char *backup_name;
	uint64_t used_bytes;          /* by the items of this node */
	uint64_t backup_used_bytes;   /* as 'backup' announces them, or else the watch's backup */
	enum room_limit backup_limit; /* that it has reached, by the same announcement */
	const struct options *options;
	const struct log *log;
	uint64_t now_ms;
};

/* Puts the cause of recent refusals into 'health', and logs when it begins, changes or ends. */
void refusal_watch_look(struct refusal_watch *watch, const struct refusal_facts *facts,
			struct node_health *health);

/* How long another member has been running, as this node sees it. */
struct presence {
	uint64_t generation;
	uint32_t look_count; /* looks in a row that found this life running */
};

struct health_watch {
	struct presence presences[NODE_COUNT_MAX]; /* by the index of the member */
	struct refusal_watch refusals;
	struct room room; /* as the members were told last */
};

/* What it looks at. */
struct health_source {
	struct dataplane *dataplane;
	const struct migrator *migrator;
	struct cluster *cluster;
	const struct options *options;
	const struct log *log;
	uint32_t counted_troubles; /* node_watch_troubles() */
	bool is_stalled;
	bool is_snapshot_failing;
	bool lacks_room_for_moves; /* rebalance_driver_lacks_room() */
	uint64_t now_ms;
};

/* Asks the other nodes whether they answer on the data network, and tells the cluster what is known by now. Called once a second.
 * Thread safety: the control thread's.
 */
void health_watch_look(struct health_watch *watch, const struct health_source *source);

#endif
