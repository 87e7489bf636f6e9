/* SPDX-License-Identifier: BSD-3-Clause */
/* Three questions that need no token: whether a node is live, healthy, and ready. */
#ifndef CONTROLPLANE_ADMIN_NODE_PROBES_H
#define CONTROLPLANE_ADMIN_NODE_PROBES_H

#include "controlplane/admin/http/admin_http.h"
#include "controlplane/health/node_watch.h"
#include "controlplane/health/elder.h"
#include "controlplane/migration/rebalance_driver.h"

/* A node whose worker has stalled for so long is no longer live: it should be restarted. */
#define NODE_PROBES_STALLED_MS 30000u

/* What the answers depend on. */
struct probe_facts {
	uint64_t stalled_ms; /* of the worker that has stalled longest; 0 = none has */
	bool is_leaving;     /* also to stop */
	bool is_serving;
	bool lacks_most_partitions; /* of the cluster: no node serves them */
	bool lacks_share;           /* it has not served all of its share since its start */
	uint32_t lacking_copies;    /* of served partitions, as far as there are members for them */
	bool lacks_voters;          /* The cluster is admitting a node, or choosing its voters. */
	bool lacks_room_for_stop;   /* A member of a store would lose items if it were stopped. */
	bool lacks_save;            /* It owns partitions that are not in its snapshot. */
	bool is_first_without_room; /* No member has run for longer, and the members lack room. */
	bool was_ready;
};

/* Each returns NULL for yes, or a sentence that says why not. Pure. */
const char *probe_why_not_live(const struct probe_facts *facts);
const char *probe_why_not_healthy(const struct probe_facts *facts);
const char *probe_why_not_ready(const struct probe_facts *facts);

/* The owner sets the borrowed pointers. Thread safety: the control thread owns it. */
struct node_probes {
	const struct node_watch *watch;
	const struct cluster *cluster;
	const struct rebalance_driver *rebalancer; /* NULL: the node has no bus */
	bool was_ready;
	struct cluster_elder elder;
};

/* Notes whether the node has become ready, also while nobody asks. Call it about once a second. */
void node_probes_look(struct node_probes *probes);

/* GET /v1/live, /v1/health and /v1/ready; their context is a struct node_probes. */
extern const struct admin_route node_probe_routes[];

#endif
