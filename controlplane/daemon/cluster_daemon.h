/* SPDX-License-Identifier: BSD-3-Clause */
/* The daemon's cluster: on its event loop, and on the bus. */
#ifndef CONTROLPLANE_DAEMON_CLUSTER_DAEMON_H
#define CONTROLPLANE_DAEMON_CLUSTER_DAEMON_H

#include <event2/event.h>
#include <stddef.h>

#include "controlplane/bus/bus_transport.h"
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "dataplane/core/route_table.h"

struct cluster_daemon_options {
	const struct cluster_config *config; /* copied */
	struct event_base *base;
	const struct world *world;
	struct log *log;
	const char *votes_path;    /* cluster.votes_file; NULL = beside the snapshot */
	const char *snapshot_path; /* NULL = there are no snapshots */
	/* Called with 'context'; as cluster_host.set_routes(). */
	bool (*set_routes)(void *context, struct route_table *table);
	void (*serve_until)(void *context, uint64_t until_ms); /* as cluster_host.serve_until() */
	struct dataplane *dataplane;                           /* gets the clocks; may be NULL */
	struct client_activity (*read_clients)(void *context); /* as cluster_host.read_clients() */
	/* This is called from the loop when cluster_turn() reports news. It may be NULL. */
	void (*follow_news)(void *context);
	/* The process has to end; called once, from the loop. */
	void (*end)(void *context, enum cluster_end end);
	void *context;
};

/* Thread safety: none; the event loop owns it. */
struct cluster_daemon;

/* Opens the bus, publishes the first routes, and starts to join or found as the configuration says. 0,
 * or -errno after writing what failed and what to do into 'error'.
 */
int cluster_daemon_create(struct cluster_daemon **daemon,
			  const struct cluster_daemon_options *options, char *error,
			  size_t error_size);
/* With config->snapshot it joins or founds only after this call: loading a snapshot must not use up the time in which it looks for members. */
void cluster_daemon_start(struct cluster_daemon *daemon);
/* Accepts NULL. */
void cluster_daemon_destroy(struct cluster_daemon *daemon);

/* cluster_say_goodbye(), as often as it takes; before the end, when nothing of this node serves any more. */
void cluster_daemon_say_goodbye(struct cluster_daemon *daemon);

struct cluster *cluster_daemon_cluster(struct cluster_daemon *daemon);
/* NULL without a bus. */
struct bus_transport *cluster_daemon_bus(struct cluster_daemon *daemon);

#endif
