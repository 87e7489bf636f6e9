/* SPDX-License-Identifier: BSD-3-Clause */
/* Watches a running node: its workers, counters, health, history and port. */
#ifndef CONTROLPLANE_DAEMON_WATCH_DAEMON_H
#define CONTROLPLANE_DAEMON_WATCH_DAEMON_H

#include "controlplane/health/health_watch.h"
#include "controlplane/admin/node_history.h"
#include "controlplane/health/node_watch.h"
#include "controlplane/health/port_watch.h"
#include "controlplane/health/queue_watch.h"
#include "controlplane/daemon/front_daemon.h"
#include "controlplane/daemon/snapshot_daemon.h"
#include "controlplane/util/log_writer.h"

/* All is borrowed. */
struct watch_daemon_options {
	struct node_facts facts;
	struct control_loop *loop;
	struct dataplane *dataplane;
	struct cluster *cluster;
	struct migrator *migrator;
	const struct front_daemon *front;        /* NULL = off */
	const struct snapshot_daemon *snapshots; /* NULL = off */
	const struct log_writer *log_writer;
	struct counter_source http_counters;
};

/* Other modules may read 'node' and 'history'.
 *
 * Thread safety: the control thread owns it.
 */
struct watch_daemon {
	struct node_watch *node;
	struct node_history history;
	struct watch_daemon_options options;
	struct health_watch health;
	struct port_watch port;
	struct queue_watch queues;
	struct memory_limit memory_limit; /* at the last sample */
	/* It runs the trials of doubted paths between two looks at the port. */
	struct event *trial_timer;
	struct node_report report; /* of the last look at the load, or at the history */
};

/* Adds timers for the history and the port to the loop. 'daemon' must be zeroed, and live as long as the loop. Returns 0, or -1 if
 * there is no memory.
 */
int watch_daemon_init(struct watch_daemon *daemon, const struct watch_daemon_options *options);
void watch_daemon_fini(struct watch_daemon *daemon);

/* Samples the workers, and tells the cluster of their load and health. The caller does this once a second.
 * 'traits' has bits of enum node_trait.
 */
void watch_daemon_sample(struct watch_daemon *daemon, bool lacks_room_for_moves, uint32_t traits);

#endif
