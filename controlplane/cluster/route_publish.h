/* SPDX-License-Identifier: BSD-3-Clause */
/* From the cluster's knowledge to the route table that the workers read. */
#ifndef CONTROLPLANE_CLUSTER_ROUTE_PUBLISH_H
#define CONTROLPLANE_CLUSTER_ROUTE_PUBLISH_H

#include <stdbool.h>

#include "controlplane/bus/bus_crypto.h"
#include "controlplane/membership/membership.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/membership/partition_set.h"
#include "dataplane/core/route_table.h"

/* What decides where requests go; borrowed. */
struct route_view {
	const struct cluster_table *owners;
	const struct membership *membership;
	/* This node has the data of these partitions. 'owners' may name it as the owner of others too, which an earlier process
	 * of it had.
	 */
	const struct partition_set *held;
	uint64_t cluster_id;              /* see route_table.h */
	bool is_serving;                  /* false: fenced, or not a member (any more) */
	bool turns_away;                  /* see route_table.h */
	bool is_long_fenced;              /* likewise */
	uint32_t replica_count;           /* likewise */
	const struct partition_set *lost; /* see cluster_is_lost(); NULL = none */
	bool is_cut_off; /* fenced, and no majority is in sight: nothing is worth waiting for */
	const struct bus_keys *keys; /* the cluster's; read only if this node has WIRE_FEATURE_SEALS */
};

/* A new table: this node owns what 'owners' gives it, it holds and may serve; partitions of members
 * thought alive are theirs; all others have no owner, and requests for them are answered
 * UNAVAILABLE. With members thought alive whose records make one there is a session (node_session.h).
 * It is sealed if both have WIRE_FEATURE_SEALS.
 * NULL without memory, or while the number of partitions is not known.
 */
struct route_table *route_publish_make(const struct route_view *view);

#endif
