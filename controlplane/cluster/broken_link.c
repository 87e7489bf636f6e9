/* SPDX-License-Identifier: BSD-3-Clause */
/* Chooses between the two ends of a broken link. The replica managers' model links this rule
 * without the rest of the cluster.
 */
#include "controlplane/cluster/cluster_moves.h"

bool cluster_prefers_end(const struct cluster *cluster, const struct node *end,
			 const struct node *other)
{
	/* A record may not show yet that its node misses the other end. */
	const uint32_t broken = end->health.silent_count ?: 1;
	const uint32_t other_broken = other->health.silent_count ?: 1;
	const uint64_t leader = cluster_raft(cluster)->leader;

	if (broken != other_broken)
		return broken < other_broken;
	return leader == end->id || (leader != other->id && end->id < other->id);
}
