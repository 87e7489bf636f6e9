/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out what is wrong with this node, and tells its cluster. */
#ifndef CONTROLPLANE_HEALTH_HEALTH_WATCH_H
#define CONTROLPLANE_HEALTH_HEALTH_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/config/options.h"
#include "controlplane/health/lockout_watch.h"
#include "controlplane/health/outcomes.h"
#include "controlplane/migration/migrator.h"
#include "dataplane/dataplane.h"
#include "dataplane/net/host/port_host.h"

/* A trouble is reported for this long after its counter last grew. */
#define HEALTH_WATCH_MS 30000u

/* Follows the counter of a recurring event, such as a refused write, to tell whether the event is still happening. */
struct health_event {
	uint64_t value;   /* The counter had this value at the last look. */
	uint64_t before;  /* It had this value before the event began. */
	uint64_t seen_ms; /* It last grew at this time. 0 means that the event is over. */
};

/* Records the counter's present 'value', and returns whether the counter has changed within the last HEALTH_WATCH_MS. */
bool health_event_happens(struct health_event *event, uint64_t value, uint64_t now_ms);

/* Follows the writes that were answered NO_SPACE, separately for their two causes. A cause is reported until HEALTH_WATCH_MS
 * after its last refusal, or until the full node has freed more than its reserve for writes.
 */
struct full_watch {
	struct health_event own;        /* Writes that were refused because this node is full. */
	struct health_event for_backup; /* These were refused because a backup is full. */
	/* This is the most memory that this node's items have taken since the refusals began. */
	uint64_t own_peak_bytes;
	/* This is the most memory that the full backup's items have taken since the refusals began. */
	uint64_t backup_peak_bytes;
	/* The log has named this limit as the cause. It is ROOM_NO_LIMIT while this node is not full. */
	enum room_limit limit;
	/* This is the id of the member that is reported as a full backup, or 0 if none is. */
	uint64_t backup;
};

/* Holds the input of full_watch_look(): the workers' counters and the use of memory at one moment. */
struct refusal_facts {
	/* The workers have answered this many writes with NO_SPACE since the process started. */
	uint64_t no_space;
	/* A full backup has caused this many of those answers. This counter must be read after 'no_space'. */
	uint64_t for_backup;
	enum room_limit limit;
	/* This limit of the process leaves the items less than storage.memory, or it is ROOM_NO_LIMIT. */
	enum room_limit process_limit;
	/* This is the id of the backup that has caused the latest refusal, or 0 if that is not known. */
	uint64_t backup;
	const char *backup_name;
	uint64_t used_bytes; /* This node's items take this much memory. */
	/* The backup's items take this much memory, by its record. If 'backup' is 0, this is about refusal_watch.backup. */
	uint64_t backup_used_bytes;
	enum room_limit backup_limit; /* The backup has reached this limit, by the same record. */
	const struct options *options;
	const struct log *log;
	uint64_t now_ms;
};

/* Puts the cause of recent refusals into 'health', and logs when it begins, changes or ends. */
void full_watch_look(struct full_watch *watch, const struct refusal_facts *facts,
		     struct node_health *health);

/* Tracks how long another member's process has been running, as this node sees it. */
struct presence {
	uint64_t generation;
	uint32_t look_count; /* This many looks in a row have found the process running. */
};

struct health_watch {
	struct presence presences[NODE_COUNT_MAX]; /* The index is that of membership_at(). */
	struct full_watch refusals;
	struct room room; /* This capacity and use were last announced to the members. */
	/* These are the port's counters at the last look. */
	uint64_t port_bytes;
	uint64_t port_frames;
	uint64_t port_missed;
	/* Until then this node's own traffic can explain lost frames. */
	uint64_t swamped_until_ms;
	/* These were read at 'traffic_ms', which is 0 while no delay needs judging. */
	struct port_host_bytes port_traffic;
	struct port_host_bytes interface_traffic;
	uint64_t traffic_ms;
	struct outcome_watch outcomes;
	struct lockout_watch lockouts;
};

/* Returns the link's bytes a second since the last call, in its busier direction. The interface
 * with 'address' also counts TCP clients, the bus and other programs, but next to nothing if it is
 * lo or a dummy. So the larger of its rate and the port's counts.
 */
uint64_t health_watch_measure_traffic(struct health_watch *watch,
				      const struct node_address *address,
				      const struct core_counters *sums, uint64_t now_ms);

/* Holds the parts of the node that health_watch_look() inspects, and what other watches have found. */
struct health_source {
	struct dataplane *dataplane;
	const struct migrator *migrator;
	struct cluster *cluster;
	const struct options *options;
	const struct log *log;
	uint32_t counted_troubles; /* This is the result of node_watch_troubles(). */
	uint32_t traits;           /* These are bits of enum node_trait. */
	struct node_refusals refusals;
	uint64_t refused_clients; /* So many TCP clients have ever found no free connection. */
	/* This is the result of node_report_removed_user_denials(). */
	uint64_t removed_user_denials;
	bool is_stalled;
	bool is_snapshot_failing;
	bool lacks_room_for_moves; /* This is the result of rebalance_driver_lacks_room(). */
	uint64_t now_ms;
};

/* Sends PINGs to the other members on the data network, collects this node's troubles, and announces them in its record. The
 * control thread calls this once a second.
 */
void health_watch_look(struct health_watch *watch, const struct health_source *source);

/* Announces only the room of this node. It is called once, before the node joins. */
void health_announce_room(struct cluster *cluster, struct dataplane *dataplane);

#endif
