/* SPDX-License-Identifier: BSD-3-Clause */
/* The members as a replica manager sees them: who may take a copy, and whose process has ended. */
#include <stdlib.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/node_session.h"
#include "controlplane/migration/copies/manager_state.h"
#include "dataplane/wire/wire_format.h"
#include "storage/base/prng.h"

static bool is_candidate(const struct replica_manager *manager, const struct member *member)
{
	return manager_may_reach(manager, member) &&
	       member_may_get_copy(manager->options.cluster, member);
}

/* Ids are a ring, and each owner prefers those behind its own: so every member is preferred equally often. */
static int compare_distance(const void *a, const void *b, void *self)
{
	uint64_t left = ((const struct backup_candidate *)a)->id - *(const uint64_t *)self;
	uint64_t right = ((const struct backup_candidate *)b)->id - *(const uint64_t *)self;

	return (left > right) - (left < right);
}

static void collect_candidates(struct replica_manager *manager)
{
	manager->candidate_count = 0;
	for (uint32_t i = 1; i < membership_index_end(manager->members); i++) {
		const struct member *member = membership_at(manager->members, i);

		if (is_candidate(manager, member))
			manager->candidates[manager->candidate_count++] = (struct backup_candidate){
				member->node.id, member->node.zone, member->node.weight,
				member_is_flapping(manager->options.cluster, member)
			};
	}
	qsort_r(manager->candidates, manager->candidate_count, sizeof(*manager->candidates),
		compare_distance, &manager->self.id);
}

void manager_look_at_members(struct replica_manager *manager)
{
	const struct node *self = gossip_self(manager->gossip);
	uint64_t stamp;

	manager->self = (struct node_instance){ self->id, self->generation };
	manager->backups_wanted = cluster_backups_wanted(manager->options.cluster);
	manager->is_able = cluster_is_serving(manager->options.cluster) &&
			   cluster_sees_majority(manager->options.cluster);
	manager->shortest = failover_times_shortest(cluster_table_of(manager->options.cluster));
	stamp = 1 + manager->backups_wanted;
	for (uint32_t i = 1; i < membership_index_end(manager->members); i++) {
		const struct member *member = membership_at(manager->members, i);

		if (is_candidate(manager, member))
			stamp += prng_next(&(struct prng){ member->node.id ^
							   member->node.generation }) >>
				 member_is_flapping(manager->options.cluster, member);
	}
	if (stamp != manager->candidates_stamp)
		collect_candidates(manager);
	manager->candidates_stamp = stamp;
}

uint32_t manager_index_of(const struct replica_manager *manager, const struct member *member)
{
	uint32_t index = 0;

	while (membership_at(manager->members, index) != member)
		index++;
	return index;
}

const struct member *manager_find(const struct replica_manager *manager,
				  const struct node_instance *instance)
{
	const struct member *member = membership_find(manager->members, instance->id);

	return member_is_counted(member) && member->node.generation == instance->generation ? member
											    : NULL;
}

struct manager_peer manager_peer_of(const struct replica_manager *manager, uint64_t id)
{
	const struct member *member = membership_find(manager->members, id);
	const struct node *self = gossip_self(manager->gossip);

	if (!member)
		return (struct manager_peer){ 0 };
	return (struct manager_peer){
		.instance = { id, member->node.generation },
		.control = member->node.control,
		.token_in = node_session_token(&member->node, self),
		.token_out = node_session_token(self, &member->node),
		.ipv4 = node_address_alias(&member->node.data),
	};
}

/* A later process at another address proves nothing: the earlier one may only be cut off. */
bool manager_has_ended(const struct replica_manager *manager, const struct manager_peer *peer)
{
	const struct member *member = membership_find(manager->members, peer->instance.id);

	if (!member)
		return false;
	if (member->node.generation == peer->instance.generation)
		return member_has_ended(manager->options.cluster, member);
	return node_address_equals(&member->node.control, &peer->control) &&
	       manager_peer_of(manager, peer->instance.id).token_in != peer->token_in;
}

/* An owner misses a backup after one lease, and asks twice in the next one. The backup then closes that copy, too. */
void manager_note_closed(struct replica_manager *manager, const struct node_instance *instance)
{
	const struct member *member = manager_find(manager, instance);

	if (member)
		manager->closed[manager_index_of(manager, member)] =
			(struct closed_streams){ instance->generation,
						 manager->now_ms + MANAGER_CLAIM_MS };
}

bool manager_has_closed(const struct replica_manager *manager, const struct node_instance *instance)
{
	const struct member *member = manager_find(manager, instance);
	const struct closed_streams *closed =
		member ? &manager->closed[manager_index_of(manager, member)] : NULL;

	return closed && closed->generation == instance->generation &&
	       manager->now_ms < closed->until_ms;
}
