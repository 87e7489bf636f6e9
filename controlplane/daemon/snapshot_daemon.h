/* SPDX-License-Identifier: BSD-3-Clause */
/* A node's snapshot at its start and at its end. In between it is the scheduler's. */
#ifndef CONTROLPLANE_DAEMON_SNAPSHOT_DAEMON_H
#define CONTROLPLANE_DAEMON_SNAPSHOT_DAEMON_H

#include "controlplane/cluster/contract.h"
#include "controlplane/daemon/cluster_daemon.h"
#include "controlplane/daemon/process/control_loop.h"
#include "controlplane/daemon/process/service_manager.h"
#include "controlplane/daemon/process/start_guard.h"
#include "controlplane/snapshot/snapshot_scheduler.h"

/* All is borrowed. */
struct snapshot_daemon_options {
	const struct options *options;
	struct control_loop *loop;
	const struct world *world;
	const struct log *log;
	const struct service_manager *manager;
	struct start_guard *guard; /* is told how a load proceeds, and tells of signals */
};

/* NULL without storage.snapshot, which all functions accept. Those with 'error' return 0, or -1 after writing what failed and what to do.
 *
 * Thread safety: none; the control thread owns it.
 */
struct snapshot_daemon;

/* Locks the path, and reads all of the file but its items. */
int snapshot_daemon_create(struct snapshot_daemon **daemon,
			   const struct snapshot_daemon_options *options, char *error,
			   size_t error_size);
/* Rewrites a single node's file if it has other partitions than this node, which can take minutes.
 * Call it before the cluster looks at the file. Accepts NULL.
 */
int snapshot_daemon_convert(struct snapshot_daemon *daemon, char *error, size_t error_size);
void snapshot_daemon_destroy(struct snapshot_daemon *daemon);

/* For cluster_config.snapshot. NULL: there is no file. */
const struct cluster_snapshot *snapshot_daemon_kept(const struct snapshot_daemon *daemon);

/* With a file: loads its items while the workers run, then starts the cluster. A node without a bus serves them when this returns.
 * Without one it is called before the workers start.
 */
int snapshot_daemon_start(struct snapshot_daemon *daemon, struct dataplane *dataplane,
			  struct cluster_daemon *cluster, struct migrator *migrator, char *error,
			  size_t error_size);
/* When the workers have stopped: saves for the last time if 'saves'. False: that failed, and is logged. Changes the time of control_loop_guard_stop(). */
bool snapshot_daemon_stop(struct snapshot_daemon *daemon, bool saves);

/* From start to stop; else NULL. */
struct snapshot_scheduler *snapshot_daemon_scheduler(const struct snapshot_daemon *daemon);
/* Lets the scheduler of 'daemon' take its next step. Accepts NULL. */
void snapshot_daemon_tick(void *daemon);
/* Whether the last save has failed, or its file is changed or gone. */
bool snapshot_daemon_is_failing(const struct snapshot_daemon *daemon);

#endif
