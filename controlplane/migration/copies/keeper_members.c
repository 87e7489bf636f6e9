/* SPDX-License-Identifier: BSD-3-Clause */
/* The members as a keeper sees them: who may take a copy, and whose process has ended. */
#include <stdlib.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/keeper_state.h"
#include "controlplane/membership/node_session.h"
#include "dataplane/wire/wire_format.h"
#include "storage/prng.h"

static bool is_candidate(const struct keeper *keeper, const struct member *member)
{
	return keeper_may_reach(keeper, member) &&
	       member_may_get_copy(keeper->options.cluster, member);
}

/* Ids are a ring, and each owner prefers those behind its own: so every member is preferred equally often. */
static int compare_distance(const void *a, const void *b, void *self)
{
	uint64_t left = ((const struct backup_candidate *)a)->id - *(const uint64_t *)self;
	uint64_t right = ((const struct backup_candidate *)b)->id - *(const uint64_t *)self;

	return (left > right) - (left < right);
}

static void collect_candidates(struct keeper *keeper)
{
	keeper->candidate_count = 0;
	for (uint32_t i = 1; i < membership_index_end(keeper->members); i++) {
		const struct member *member = membership_at(keeper->members, i);

		if (is_candidate(keeper, member))
			keeper->candidates[keeper->candidate_count++] = (struct backup_candidate){
				member->node.id, member->node.zone, member->node.weight,
				member_is_flapping(keeper->options.cluster, member)
			};
	}
	qsort_r(keeper->candidates, keeper->candidate_count, sizeof(*keeper->candidates),
		compare_distance, &keeper->self.id);
}

void keeper_look_at_members(struct keeper *keeper)
{
	const struct node *self = gossip_self(keeper->gossip);
	uint64_t stamp;

	keeper->self = (struct node_life){ self->id, self->generation };
	keeper->backups_wanted = cluster_backups_wanted(keeper->options.cluster);
	keeper->is_able = cluster_is_serving(keeper->options.cluster) &&
			  cluster_sees_majority(keeper->options.cluster);
	keeper->shortest = failover_times_shortest(cluster_table_of(keeper->options.cluster));
	stamp = 1 + keeper->backups_wanted;
	for (uint32_t i = 1; i < membership_index_end(keeper->members); i++) {
		const struct member *member = membership_at(keeper->members, i);

		if (is_candidate(keeper, member))
			stamp += prng_next(&(struct prng){ member->node.id ^
							   member->node.generation }) >>
				 member_is_flapping(keeper->options.cluster, member);
	}
	if (stamp != keeper->candidates_stamp)
		collect_candidates(keeper);
	keeper->candidates_stamp = stamp;
}

uint32_t keeper_index_of(const struct keeper *keeper, const struct member *member)
{
	uint32_t index = 0;

	while (membership_at(keeper->members, index) != member)
		index++;
	return index;
}

const struct member *keeper_find(const struct keeper *keeper, const struct node_life *life)
{
	const struct member *member = membership_find(keeper->members, life->id);

	return member_is_counted(member) && member->node.generation == life->generation ? member
											: NULL;
}

struct keeper_peer keeper_peer_of(const struct keeper *keeper, uint64_t id)
{
	const struct member *member = membership_find(keeper->members, id);
	const struct node *self = gossip_self(keeper->gossip);

	if (!member)
		return (struct keeper_peer){ 0 };
	return (struct keeper_peer){
		.life = { id, member->node.generation },
		.control = member->node.control,
		.token_in = node_session_token(&member->node, self),
		.token_out = node_session_token(self, &member->node),
		.ipv4 = node_address_alias(&member->node.data),
	};
}

/* A later process at another address proves nothing: the earlier one may only be cut off. */
bool keeper_has_ended(const struct keeper *keeper, const struct keeper_peer *peer)
{
	const struct member *member = membership_find(keeper->members, peer->life.id);

	if (!member)
		return false;
	if (member->node.generation == peer->life.generation)
		return member_has_ended(keeper->options.cluster, member);
	return node_address_equals(&member->node.control, &peer->control) &&
	       keeper_peer_of(keeper, peer->life.id).token_in != peer->token_in;
}

/* An owner misses a backup after one lease, and asks twice in the next one. The backup then closes that copy, too. */
void keeper_note_closed(struct keeper *keeper, const struct node_life *life)
{
	const struct member *member = keeper_find(keeper, life);

	if (member)
		keeper->closed[keeper_index_of(keeper, member)] =
			(struct closed_lanes){ life->generation, keeper->now_ms + KEEPER_CLAIM_MS };
}

bool keeper_has_closed(const struct keeper *keeper, const struct node_life *life)
{
	const struct member *member = keeper_find(keeper, life);
	const struct closed_lanes *closed =
		member ? &keeper->closed[keeper_index_of(keeper, member)] : NULL;

	return closed && closed->generation == life->generation &&
	       keeper->now_ms < closed->until_ms;
}
