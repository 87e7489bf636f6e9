/* SPDX-License-Identifier: BSD-3-Clause */
/* Two processes of one name: the earlier one may only be cut off, and serve until its fence closes. The members that knew it tell the later
 * one, which takes nothing back until then.
 */
#include <string.h>

#include "controlplane/cluster/cluster_state.h"

static bool may_serve(const struct cluster *cluster, const struct member *member)
{
	return !cluster_uses_table(cluster) && member && member->overlap_ms != 0 &&
	       member_state(member) <= MEMBER_DEAD &&
	       cluster_now(cluster) < member->overlap_ms + fence_wait_ms(cluster->config.fence_ms);
}

void legacy_collect_overlaps(const struct cluster *cluster, struct node_health *health)
{
	health->overlap_count = 0;
	memset(health->overlaps, 0, sizeof(health->overlaps));
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)) &&
			     health->overlap_count < NODE_OVERLAP_MAX;
	     i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (may_serve(cluster, member))
			health->overlaps[health->overlap_count++] = member->node.id;
	}
}

void legacy_tell_overlaps(struct cluster *cluster)
{
	struct node_health health = gossip_self(cluster->gossip)->health;
	struct node self;

	legacy_collect_overlaps(cluster, &health);
	if (node_health_equals(&health, &gossip_self(cluster->gossip)->health))
		return;
	self = *gossip_self(cluster->gossip);
	self.health = health;
	cluster_step(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}

bool legacy_has_overlap(const struct cluster *cluster, uint64_t id)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!member || member_state(member) > MEMBER_SUSPECT)
			continue;
		for (uint32_t j = 0; j < member->node.health.overlap_count; j++) {
			if (member->node.health.overlaps[j] == id)
				return true;
		}
	}
	return may_serve(cluster, membership_find(cluster_members(cluster), id));
}
