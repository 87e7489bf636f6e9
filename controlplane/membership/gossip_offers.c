/* SPDX-License-Identifier: BSD-3-Clause */
/* For each partition, the member that has loaded its newest data from a snapshot. */
#include "controlplane/membership/gossip_parts.h"

#include <stdlib.h>

void gossip_offer(struct gossip *gossip, const uint64_t *versions)
{
	gossip->offered = versions;
}

const struct gossip_offer *gossip_find_offer(const struct gossip *gossip, uint32_t partition)
{
	const struct gossip_offer *offer = gossip->offers ? &gossip->offers[partition] : NULL;
	const struct member *member;

	if (!offer || offer->version == 0)
		return NULL;
	member = membership_find(gossip->membership, offer->life.id);
	if (!member || member_state(member) > MEMBER_SUSPECT ||
	    member->node.generation != offer->life.generation)
		return NULL;
	return offer;
}

void gossip_forget_offer(struct gossip *gossip, uint32_t partition)
{
	if (gossip->offers)
		gossip->offers[partition].version = 0;
}

/* Without memory nothing is offered: the file is then kept for the operator. */
void gossip_take_offers(struct gossip *gossip, const struct gossip_state *state)
{
	if (state->partition_count != gossip->map.partition_count ||
	    state->sender == membership_self(gossip->membership)->id)
		return;
	if (state->kept_versions && !gossip->offers)
		gossip->offers = calloc(PARTITION_COUNT_MAX, sizeof(*gossip->offers));
	for (uint32_t p = 0; gossip->offers && p < state->partition_count; p++) {
		const struct gossip_offer *best = gossip_find_offer(gossip, p);
		uint64_t version = state->kept_versions ? state->kept_versions[p] : 0;

		if (!best || best->life.id == state->sender || version > best->version)
			gossip->offers[p] =
				(struct gossip_offer){ { state->sender, state->generation },
						       version };
	}
}
