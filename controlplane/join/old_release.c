/* SPDX-License-Identifier: BSD-3-Clause */
/* Calls the members whose records are of a release that is too old, and exits if one answers. */
#include "controlplane/join/old_release.h"

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/join/join_state.h"

#define CALL_MS 500u

void old_release_tick(struct cluster *cluster)
{
	const struct member *old = cluster_find_old_member_in_way(cluster);
	uint64_t *call_at_ms = &join_of(cluster)->old_release_call_at_ms;

	if (!old || cluster_now(cluster) < *call_at_ms || cluster_is_ending(cluster))
		return;
	*call_at_ms = cluster_now(cluster) + CALL_MS;
	cluster_exchange(cluster, &old->node.control, GOSSIP_SCOPE_ALL,
			 (struct cluster_exchange_purpose){ .kind = CLUSTER_EXCHANGE_GOSSIP });
}

/* Whether this node's snapshot may have a newer map than that process. One that has run since the
 * save knows all that the file has.
 */
static bool may_know_more(const struct cluster *cluster, const struct node_instance *instance)
{
	struct node then;

	return join_of(cluster)->remembered != 0 &&
	       !(cluster_recall_record(cluster_last_state(cluster), instance->id, &then) &&
		 then.generation == instance->generation);
}

/* The old members would count an exiting node as dead, and so against their majority, unless it
 * says good-bye. But after a good-bye they go on without its snapshot. So it says none to members
 * that have started from files themselves, and may need the owners in that snapshot.
 */
void old_release_meet(struct cluster *cluster, const char *name, struct node_instance instance)
{
	struct node self = *cluster_self(cluster);

	if (cluster_has_had_lease(cluster)) {
		log_error(cluster_log(cluster), "cluster", "refused a member:", "%s %s", name,
			  NODE_TOO_OLD_TEXT);
	} else if (!cluster_is_ending(cluster)) {
		log_error(cluster_log(cluster), "cluster", "cannot join the cluster:", "%s %s",
			  name, NODE_TOO_OLD_TEXT);
		cluster_change_intent(cluster)->is_excluded = may_know_more(cluster, &instance);
		self.is_returning = join_of(cluster)->remembered != 0;
		cluster_step(cluster,
			     &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
		cluster_end_process(cluster, CLUSTER_END_CANNOT_JOIN);
	}
}
