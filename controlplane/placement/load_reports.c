/* SPDX-License-Identifier: BSD-3-Clause */
/* Sends and receives load reports, and reads the mode of balancing from the members' records. */
#include "controlplane/placement/load_reports.h"

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/membership/load_message.h"
#include "controlplane/placement/placement_state.h"
#include "controlplane/table/cluster_table.h"

/* The reported size of a partition is used for this long, so that it outlasts a lost report. */
#define SIZE_FRESH_MS (3 * LOAD_IDLE_ROW_S * 1000)

const struct node *placement_planner(const struct cluster *cluster)
{
	const struct member *leader;

	if (!cluster_uses_table(cluster))
		return cluster_self(cluster);
	leader = membership_find(cluster_members(cluster), cluster_raft(cluster)->leader);
	return member_is_present(leader) ? &leader->node : cluster_self(cluster);
}

const struct node *placement_find_by_mode(const struct cluster *cluster, bool is_load)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (member && (member->node.balance.mode == BALANCE_LOAD) == is_load)
			return &member->node;
	}
	return NULL;
}

bool placement_balances_load(const struct cluster *cluster)
{
	return !placement_find_by_mode(cluster, false);
}

void placement_listen_to_load(struct cluster *cluster, struct placement_load_listener listener)
{
	placement_of(cluster)->load_listener = listener;
}

void placement_hear_load(struct cluster *cluster, uint64_t id, const struct load_report *message)
{
	struct placement *placement = placement_of(cluster);

	for (uint32_t i = 0; i < message->row_count; i++) {
		const struct load_row *row = &message->rows[i];

		if (cluster_table_owner(cluster_owners(cluster), row->partition) != id)
			continue;
		placement->sizes[row->partition].reported_bytes = (uint64_t)row->size_kb << 10;
		placement->sizes[row->partition].reported_until_ms =
			cluster_now(cluster) + SIZE_FRESH_MS;
	}
	if (placement->load_listener.heard)
		placement->load_listener.heard(placement->load_listener.context, id, message);
}

void placement_tell_load(struct cluster *cluster, uint64_t id, const struct load_report *message)
{
	if (id == cluster_self_id(cluster))
		placement_hear_load(cluster, id, message);
	else
		cluster_step(cluster, &(struct gossip_event){ .kind = GOSSIP_TELL_LOAD,
							      .id = id,
							      .load = message });
}
