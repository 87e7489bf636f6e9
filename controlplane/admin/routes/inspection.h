/* SPDX-License-Identifier: BSD-3-Clause */
/* The routes that look inside: /metrics, /v1/latency, /v1/slow, /v1/hot, /v1/clients, /v1/memory, /v1/overview, /v1/snapshot. */
#ifndef CONTROLPLANE_ADMIN_INSPECTION_H
#define CONTROLPLANE_ADMIN_INSPECTION_H

#include "controlplane/admin/http/admin_http.h"
#include "controlplane/admin/admin_relay.h"
#include "controlplane/admin/client_survey.h"
#include "controlplane/admin/request_log.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/health/node_watch.h"
#include "controlplane/migration/migrator.h"
#include "controlplane/placement/balance/balancer.h"
#include "controlplane/snapshot/snapshot_scheduler.h"

struct security_routes;

/* What the routes look at: their context; borrowed. */
struct inspection {
	const struct dataplane *dataplane;
	const struct node_watch *watch;
	struct request_log *log;
	struct client_survey *clients; /* NULL once the node stops */
	const struct cluster *cluster;
	const struct migrator *migrator;
	struct admin_relay *relay;              /* NULL without a bus */
	struct snapshot_scheduler *snapshots;   /* NULL = off */
	uint64_t library_bytes;                 /* see process_library_bytes() */
	const struct balancer *balancer;        /* NULL = none */
	double (*read_throttled_s)(void);       /* by a limit of CPU time; NULL = never */
	const struct security_routes *security; /* NULL = none */
	/* The node has a port for each of these protocols. */
	bool serves_memcached;
	bool serves_resp;
	/* The control thread reads items as this reader. */
	struct reader *reader;
	/* This is cluster.balance_floor. A hash tag with fewer operations a second is not hot. */
	uint32_t load_floor;
};

/* For the operator, at any node: /metrics and /v1/latency are about this one, the others about all. */
extern const struct admin_route inspection_routes[];

/* For other members: what this node knows. */
extern const struct admin_route inspection_relay_routes[];

#endif
