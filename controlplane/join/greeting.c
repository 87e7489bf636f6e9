/* SPDX-License-Identifier: BSD-3-Clause */
/* Builds this node's greeting, and compares the numbers of partitions in two greetings. */
#include "controlplane/join/greeting.h"

#include <string.h>

#include "controlplane/bus/bus_close.h"
#include "controlplane/bus/bus_greeting.h"
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/config/options.h"
#include "controlplane/join/join_policy.h"
#include "controlplane/join/join_state.h"

void cluster_introduce(const struct cluster *cluster, struct bus_peer *self)
{
	const struct cluster_config *config = cluster_config_of(cluster);
	const struct join *join = join_of(cluster);
	const struct node *node = cluster_self(cluster);

	*self = (struct bus_peer){
		.id = node->id,
		.generation = node->generation,
		.control = node->control,
		.cluster_id = gossip_cluster_id(cluster_gossip(cluster)),
		.partition_count = config->partition_count,
		.has_auto_partitions = config->has_auto_partitions,
		.may_start_anew = config->may_start_anew,
		.data = node->data,
		.workers = node->workers,
		.features = node->features,
		.may_found = config->may_found && join_policy_may_found(&join->policy) &&
			     cluster_is_in(cluster, CLUSTER_JOINING),
		.brings_items = cluster_brings_items(cluster),
		.knows_retirement = true,
		.remembered = !gossip_is_joined(cluster_gossip(cluster)) || join->is_resumed
				      ? join->remembered
				      : 0,
	};
	strcpy(self->name, node->name);
}

bool cluster_brings_items(const struct cluster *cluster)
{
	const struct cluster_snapshot *snapshot = cluster_config_of(cluster)->snapshot;

	return snapshot && snapshot->has_items && !gossip_is_joined(cluster_gossip(cluster));
}

/* Whether the joining node adopts the member's number of partitions. Both nodes compute this from
 * the same two greetings, so they agree on whether it comes back.
 */
static bool follows(const struct bus_peer *joining, const struct bus_peer *member)
{
	if (!joining->may_start_anew ||
	    !options_allow_partitions(member->partition_count, joining->workers))
		return false;
	return joining->has_auto_partitions ||
	       (member->has_auto_partitions &&
		options_yield_partitions(joining->partition_count, member->partition_count));
}

bool cluster_is_followed_by(const struct cluster *cluster, const struct bus_peer *joining)
{
	struct bus_peer self;

	cluster_introduce(cluster, &self);
	return follows(joining, &self);
}

bool cluster_follow_partitions(struct cluster *cluster, const struct bus_close *close)
{
	struct join *join = join_of(cluster);
	struct bus_peer self;

	join->has_seed_answered = true;
	cluster_introduce(cluster, &self);
	if (cluster_is_ending(cluster) || close->kind != BUS_CLOSE_REFUSED ||
	    close->refusal != BUS_REFUSED_PARTITIONS || !follows(&self, &close->peer))
		return join->partitions_found != 0;
	cluster_take_partitions(cluster, close->peer.partition_count);
	return true;
}

bool cluster_may_take_partitions(const struct cluster *cluster, uint32_t count)
{
	struct bus_peer self;

	cluster_introduce(cluster, &self);
	return follows(&self, &(struct bus_peer){ .partition_count = count });
}

void cluster_take_partitions(struct cluster *cluster, uint32_t count)
{
	struct join *join = join_of(cluster);

	join->partitions_found = count;
	join->policy.may_found = false;
	if (cluster_config_of(cluster)->has_auto_partitions)
		log_info(cluster_log(cluster), "cluster",
			 "starts anew with the number of partitions that the cluster has",
			 "partitions=%u", join->partitions_found);
	else
		log_warning(
			cluster_log(cluster), "cluster",
			"storage.partitions is set, but the cluster has chosen more, so this node "
			"starts anew with that number: remove the option",
			"partitions=%u", join->partitions_found);
	cluster_end_process(cluster, CLUSTER_END_OTHER_PARTITIONS);
}

uint32_t cluster_partitions_found(const struct cluster *cluster)
{
	return join_of(cluster)->partitions_found;
}

bool cluster_awaits_partitions(const struct cluster *cluster)
{
	return cluster_config_of(cluster)->may_start_anew &&
	       cluster_is_in(cluster, CLUSTER_JOINING) && join_of(cluster)->seed_count > 0 &&
	       !join_of(cluster)->has_seed_answered;
}

bool cluster_has_other_seeds(const struct cluster *cluster)
{
	return join_of(cluster)->has_operator_seeds || !cluster_config_of(cluster)->is_joining;
}
