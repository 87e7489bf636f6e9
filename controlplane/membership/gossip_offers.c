/* SPDX-License-Identifier: BSD-3-Clause */
/* What each member has in its snapshot, as it has last told. */
#include "controlplane/membership/gossip_parts.h"

#include <stdlib.h>
#include <string.h>

struct member_offers {
	struct node_instance instance;
	uint32_t count; /* of versions; 0 = it offers nothing */
	uint64_t versions[] __attribute__((counted_by(count)));
};

void gossip_offer(struct gossip *gossip, const uint64_t *versions)
{
	gossip->offered = versions;
}

/* NULL: no member lives at that index, or it has told nothing in its present instance. */
static struct member_offers *find_offers(const struct gossip *gossip, uint32_t index)
{
	const struct member *member = membership_living_at(gossip->membership, index);
	struct member_offers *offers = gossip->offers[index];

	if (!member || !offers || offers->instance.id != member->node.id)
		return NULL;
	return offers->instance.generation == member->node.generation ? offers : NULL;
}

bool gossip_find_offer(const struct gossip *gossip, uint32_t partition, struct gossip_offer *best)
{
	*best = (struct gossip_offer){ 0 };
	for (uint32_t i = 1; i < membership_index_end(gossip->membership); i++) {
		const struct member_offers *offers = find_offers(gossip, i);

		if (offers && partition < offers->count &&
		    offers->versions[partition] > best->version)
			*best = (struct gossip_offer){ offers->instance,
						       offers->versions[partition] };
	}
	return best->version != 0;
}

static uint64_t *find_version(const struct gossip *gossip, uint64_t id, uint32_t partition)
{
	for (uint32_t i = 1; i < membership_index_end(gossip->membership); i++) {
		struct member_offers *offers = gossip->offers[i];

		if (offers && offers->instance.id == id && partition < offers->count &&
		    find_offers(gossip, i))
			return &offers->versions[partition];
	}
	return NULL;
}

void gossip_forget_offer(struct gossip *gossip, uint32_t partition, uint64_t id)
{
	uint64_t *version = find_version(gossip, id, partition);

	if (version)
		*version = 0;
}

uint64_t gossip_offer_of(const struct gossip *gossip, uint64_t id, uint32_t partition)
{
	const uint64_t *version = find_version(gossip, id, partition);

	return version ? *version : 0;
}

bool gossip_has_offers(const struct gossip *gossip, uint32_t index)
{
	return find_offers(gossip, index) != NULL;
}

/* Without memory the member has told nothing, and is asked again. */
static void keep_offers(struct member_offers **place, const struct gossip_state *state)
{
	uint32_t count = state->kept_versions ? state->partition_count : 0;
	size_t size = count * sizeof(*state->kept_versions);

	free(*place);
	*place = malloc(sizeof(**place) + size);
	if (!*place)
		return;
	**place = (struct member_offers){ { state->sender, state->generation }, count };
	if (count > 0)
		memcpy((*place)->versions, state->kept_versions, size);
}

void gossip_take_offers(struct gossip *gossip, const struct gossip_state *state)
{
	if (state->partition_count != gossip->map.partition_count)
		return;
	for (uint32_t i = 1; i < membership_index_end(gossip->membership); i++) {
		const struct member *member = membership_at(gossip->membership, i);

		if (member && member->node.id == state->sender &&
		    member->node.generation <= state->generation)
			keep_offers(&gossip->offers[i], state);
	}
}

void gossip_free_offers(struct gossip *gossip)
{
	for (uint32_t i = 0; i < NODE_COUNT_MAX; i++) {
		free(gossip->offers[i]);
		gossip->offers[i] = NULL;
	}
}
