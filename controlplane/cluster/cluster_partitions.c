/* SPDX-License-Identifier: BSD-3-Clause */
/* Both ends judge by the two greetings, so they agree on whether the node comes back. */
#include "controlplane/cluster/cluster_partitions.h"

#include "controlplane/cluster/cluster_state.h"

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
	struct bus_peer self;

	cluster->has_seed_answered = true;
	cluster_introduce(cluster, &self);
	if (cluster->is_ended || close->kind != BUS_CLOSE_REFUSED ||
	    close->refusal != BUS_REFUSED_PARTITIONS || !follows(&self, &close->peer))
		return cluster->partitions_found != 0;
	cluster->partitions_found = close->peer.partition_count;
	cluster->join.may_found = false;
	if (self.has_auto_partitions)
		log_info(cluster->options.log, "cluster",
			 "starts anew with the number of partitions that the cluster has",
			 "partitions=%u", cluster->partitions_found);
	else
		log_warning(
			cluster->options.log, "cluster",
			"storage.partitions is 64, but the cluster has chosen more, so this node "
			"starts anew with that number: remove the option",
			"partitions=%u", cluster->partitions_found);
	cluster_end_process(cluster, CLUSTER_END_OTHER_PARTITIONS);
	return true;
}

uint32_t cluster_partitions_found(const struct cluster *cluster)
{
	return cluster->partitions_found;
}

bool cluster_awaits_partitions(const struct cluster *cluster)
{
	return cluster->config.may_start_anew && cluster_is_in(cluster, CLUSTER_JOINING) &&
	       cluster->seed_count > 0 && !cluster->has_seed_answered;
}

bool cluster_has_other_seeds(const struct cluster *cluster)
{
	return cluster->has_operator_seeds || !cluster->config.is_joining;
}
