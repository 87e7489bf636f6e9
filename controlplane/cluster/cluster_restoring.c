/* SPDX-License-Identifier: BSD-3-Clause */
/* The cluster's part in a warm restart: a map of the past, and the judgement of data by epochs. */
#include "controlplane/cluster/cluster_restoring.h"

#include <string.h>

#include "controlplane/cluster/cluster_state.h"
#include "controlplane/membership/gossip_message.h"
#include "storage/version.h"

static uint64_t recall_members(const struct cluster *cluster, const struct cluster_kept *kept)
{
	struct gossip_state state;
	uint64_t bits = 0;
	struct node node;

	if (kept->cluster_id == 0 ||
	    gossip_state_decode(&state, kept->latest, kept->latest_size) != 0)
		return 0;
	for (uint32_t i = 0; i < state.record_count; i++) {
		if (node_record_decode(&node, state.records[i].bytes, state.records[i].size) == 0 &&
		    node.id != cluster->config.self.id &&
		    (node.state != NODE_LEFT || node.is_returning))
			bits |= bus_peer_bits(node.id);
	}
	gossip_state_release(&state);
	return bits;
}

void cluster_restoring_init(struct cluster *cluster)
{
	const struct cluster_kept *kept = cluster->config.kept;

	if (!kept)
		return;
	for (uint32_t p = 0; p < cluster->config.partition_count; p++)
		partition_set_add(&cluster->restoring, p);
	cluster->remembered = recall_members(cluster, kept);
	/* Otherwise a new node might create the cluster, when one that was alone returns together with it. */
	if (cluster->remembered == 0 && kept->cluster_id != 0 && cluster->config.expected > 0)
		cluster->remembered = bus_peer_bits(cluster->config.self.id);
	cluster_step(cluster, &(struct gossip_event){ .kind = GOSSIP_REMEMBER,
						      .bytes = kept->latest,
						      .size = kept->latest_size });
}

void cluster_restoring_joined(struct cluster *cluster)
{
	const struct cluster_kept *kept = cluster->config.kept;

	/* A founder keeps the items of its file. Any other node's file counts only in the cluster that it names. */
	if (!cluster->is_founder &&
	    (!kept || kept->cluster_id != gossip_cluster_id(cluster->gossip)))
		memset(&cluster->offers, 0, sizeof(cluster->offers));
	cluster_recall_saved_table(cluster);
	if (cluster->config.has_snapshots)
		gossip_offer(cluster->gossip, cluster->offers.ranks);
}

bool cluster_resume(struct cluster *cluster)
{
	const struct cluster_kept *kept = cluster->config.kept;

	if (!cluster->config.has_bus || !kept || kept->cluster_id == 0)
		return false;
	log_info(cluster->options.log, "cluster",
		 "found no member, and continues the cluster that this node knew before it ended: "
		 "it serves as soon as enough members are back");
	cluster->is_resumed = true;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_RESUME });
	first_table_follow_state(cluster);
	return gossip_is_joined(cluster->gossip);
}

/* ---- partitions ---- */

/* Whether some member may bring newer data: one that lives and is at it, or one that died at it. */
static bool is_brought(const struct cluster *cluster, uint32_t partition)
{
	struct partition_set moving;

	cluster_collect_moving(cluster, &moving);
	return partition_set_has(&moving, partition) || cluster_find_bringer(cluster, partition);
}

/* Whether all that this node has to hear has been heard. */
static bool may_judge(const struct cluster *cluster)
{
	return cluster_has_lease(cluster) && !cluster->is_excluded &&
	       cluster_sees_majority(cluster) && !cluster_is_overlapped(cluster);
}

bool cluster_may_lack_data(const struct cluster *cluster)
{
	if (!cluster->config.has_snapshots)
		return false;
	for (uint32_t p = 0; p < gossip_map(cluster->gossip)->partition_count; p++) {
		if (cluster_is_lost_here(cluster, p))
			return true;
	}
	return !cluster->lease.was_held;
}

enum cluster_kept_fate cluster_judge_kept(const struct cluster *cluster, uint32_t partition,
					  uint32_t epoch, uint32_t epoch_last)
{
	const struct partition_map *map = gossip_map(cluster->gossip);
	bool is_of_start = !cluster_wants_kept(cluster, partition);

	if (!gossip_is_joined(cluster->gossip))
		return CLUSTER_KEPT_WAITS;
	if (is_of_start && cluster->is_founder)
		return cluster_is_mine(cluster, partition) ? CLUSTER_KEPT_IS_GOOD
							   : CLUSTER_KEPT_IS_OLD;
	if (is_of_start && cluster->config.kept->cluster_id != gossip_cluster_id(cluster->gossip))
		return CLUSTER_KEPT_IS_STRANGE;
	if (!may_judge(cluster) || partition_set_has(&cluster->passing, partition))
		return CLUSTER_KEPT_WAITS;
	if (!cluster_is_lost_here(cluster, partition) ||
	    partition_map_epoch(map, partition) < epoch)
		return CLUSTER_KEPT_IS_OLD;
	if (is_brought(cluster, partition) && !partition_set_has(&cluster->insisted, partition))
		return CLUSTER_KEPT_WAITS;
	if (cluster_needs_vote(cluster, partition))
		return CLUSTER_KEPT_WAITS;
	return partition_map_epoch(map, partition) > epoch_last ? CLUSTER_KEPT_IS_LAST
								: CLUSTER_KEPT_IS_GOOD;
}

bool cluster_find_record(const struct gossip_state *state, uint64_t id, struct node *node)
{
	for (uint32_t i = 0; i < state->record_count; i++) {
		if (node_record_decode(node, state->records[i].bytes, state->records[i].size) ==
			    0 &&
		    node->id == id)
			return true;
	}
	return false;
}

bool cluster_recall_record(const struct cluster_kept *kept, uint64_t id, struct node *node)
{
	struct gossip_state state;
	bool is_found;

	if (!kept || kept->cluster_id == 0 ||
	    gossip_state_decode(&state, kept->latest, kept->latest_size) != 0)
		return false;
	is_found = cluster_find_record(&state, id, node);
	gossip_state_release(&state);
	return is_found;
}

uint64_t cluster_generation_after_kept(const struct cluster_kept *kept, const struct node *self)
{
	struct node then;

	if (cluster_recall_record(kept, self->id, &then) && then.generation >= self->generation)
		return node_generation_after(self, then.generation);
	return self->generation;
}

void cluster_note_loaded(struct cluster *cluster, uint32_t partition, uint32_t epoch_last)
{
	cluster->offers.loaded_epochs[partition] = epoch_last;
}

bool cluster_wants_kept(const struct cluster *cluster, uint32_t partition)
{
	return partition_set_has(&cluster->offers.wanted, partition);
}

bool cluster_is_insisted_on(const struct cluster *cluster, uint32_t partition)
{
	return partition_set_has(&cluster->insisted, partition);
}

bool cluster_pass_to_kept(struct cluster *cluster, uint32_t partition)
{
	uint32_t epoch = partition_map_epoch(gossip_map(cluster->gossip), partition);

	/* A cache must not bring back older values when it takes another node's partition over, or has deleted its own. */
	if (cluster->config.self.health.settings.is_cache &&
	    (!cluster_is_mine(cluster, partition) ||
	     partition_set_has(&cluster->doubted, partition)))
		return false;
	if (cluster_pass_to_newer(cluster, partition))
		return true;
	if (!partition_set_has(&cluster->restoring, partition)) {
		if (!cluster_offers_items(cluster, partition) ||
		    version_epoch(cluster->offers.ranks[partition]) > epoch)
			return false;
		partition_set_add(&cluster->restoring, partition);
		partition_set_add(&cluster->offers.wanted, partition);
	}
	if (!cluster_is_mine(cluster, partition) || cluster->copies.forced[partition] == epoch)
		partition_set_add(&cluster->insisted, partition); /* the operator has claimed it */
	if (cluster_is_mine(cluster, partition))
		return true;
	return cluster_pass(cluster, partition, cluster_epoch_seen(cluster, partition),
			    cluster->config.self.id) == 0;
}

uint32_t cluster_kept_epoch(const struct cluster *cluster, uint32_t partition, uint32_t epoch_last)
{
	uint32_t epoch = cluster_epoch_seen(cluster, partition);

	return (epoch > epoch_last ? epoch : epoch_last) + 1;
}

static void end_restoring(struct cluster *cluster, uint32_t partition)
{
	partition_set_remove(&cluster->restoring, partition);
	partition_set_remove(&cluster->insisted, partition);
	partition_set_remove(&cluster->offers.wanted, partition);
	cluster->offers.loaded_epochs[partition] = 0;
}

int cluster_take_kept(struct cluster *cluster, uint32_t partition, uint32_t epoch)
{
	int result;

	partition_set_add(&cluster->unserved, partition);
	result = cluster_is_mine(cluster, partition) ? cluster_take(cluster, partition, epoch - 1)
						     : -ESTALE;
	if (result != 0)
		return result;
	end_restoring(cluster, partition);
	cluster_settle(cluster);
	return 0;
}

bool cluster_is_taking(const struct cluster *cluster, uint32_t partition)
{
	return cluster_is_mine(cluster, partition) && partition_set_has(&cluster->taken, partition);
}

bool cluster_has_served_kept(const struct cluster *cluster, uint32_t partition)
{
	return !partition_set_has(&cluster->unserved, partition);
}

/* A founder never had any. Another node takes the partition back empty, if it is this node's, and says so. */
void cluster_forget_kept(struct cluster *cluster, uint32_t partition)
{
	bool is_of_start = !cluster_wants_kept(cluster, partition);

	end_restoring(cluster, partition);
	if (is_of_start && cluster->is_founder && cluster_is_lost_here(cluster, partition))
		cluster_hold(cluster, partition, true);
	cluster_settle(cluster);
}

bool cluster_insist_on_kept(struct cluster *cluster, uint32_t partition)
{
	if (!partition_set_has(&cluster->restoring, partition) ||
	    !cluster_is_mine(cluster, partition))
		return false;
	partition_set_add(&cluster->insisted, partition);
	return true;
}
