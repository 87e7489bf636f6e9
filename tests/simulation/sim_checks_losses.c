/* SPDX-License-Identifier: BSD-3-Clause */
/* What must hold when the instances of a partition end: the newest file counts, and what is lost is
 * told. Versions say what is newer.
 */
#include <inttypes.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/recovery/recovery_state.h"
#include "storage/base/version.h"
#include "tests/simulation/sim_checks_saved.h"
#include "tests/simulation/sim_state.h"

static uint64_t version_at(const struct sim_node *node, uint32_t partition)
{
	return partition_version(unit_dataplane_partition(&node->dataplane, partition));
}

/* Returns 0 if the file does not have the partition, or only as a former one. */
static uint64_t present_version(struct snapshot_partition row)
{
	return row.epoch_last >= row.epoch ? row.version : 0;
}

/* Items that were saved in a later epoch are newer, also without a write in it: a deposed owner's last write may never have been acknowledged.
 * The check takes neither a rank nor this rule from the product, because a wrong rank would then excuse itself.
 */
static uint64_t rank_of(uint32_t epoch, uint64_t version)
{
	return RTE_MAX(version, version_make(epoch, version != 0));
}

/* How the node sees this very instance; MEMBER_UNKNOWN: it knows another one, or none. */
static enum member_state state_of(const struct sim_node *node, const struct node_instance *instance)
{
	const struct member *member =
		membership_find(gossip_membership(node->gossip), instance->id);

	return member && member->node.generation == instance->generation ? member_state(member)
									 : MEMBER_UNKNOWN;
}

/* ---- files at a start ---- */

static bool sees_alive(const struct sim_node *node, const struct sim_node *other)
{
	const struct node_instance instance = { other->id, gossip_self(other->gossip)->generation };

	return state_of(node, &instance) == MEMBER_ALIVE;
}

void sim_note_file(struct sim *sim, uint32_t index)
{
	struct server *server = sim_server_of(sim, index);

	for (uint32_t p = 0; server->disk && p < sim->partition_count; p++) {
		const struct snapshot_partition row = sim_disk_read_row(server->disk, p);

		server->filed[p] = sim_is_copied(sim, p) || present_version(row) == 0
					   ? 0
					   : rank_of(row.epoch, row.version);
		server->won[p] = 0;
	}
	for (uint32_t i = 0; i < sim->node_count; i++)
		server->met_us[i] = sim->servers[i].met_us[index] = 0;
}

/* An instance has begun. Members drop what they have loaded, though it may end before it serves. */
static void forget_files(struct sim *sim, uint32_t partition)
{
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim->servers[i].filed[partition] = 0;
}

void sim_note_meetings(struct sim *sim, uint32_t index)
{
	struct server *server = sim_server_of(sim, index);

	for (uint32_t i = 0; server->disk && i < sim->node_count; i++) {
		struct server *other = sim_server_of(sim, i);

		if (i != index && other->node && server->met_us[i] == 0 &&
		    sees_alive(server->node, other->node))
			server->met_us[i] = other->met_us[index] = sim->now_us;
	}
}

/* What a member has offered is forgotten while it counts as dead, and an operator may give it up then. */
static void note_partings(const struct sim *sim, struct server *server)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *other = sim->servers[i].node;
		struct node_instance instance;

		if (!other || server->met_us[i] == 0)
			continue;
		instance =
			(struct node_instance){ other->id, gossip_self(other->gossip)->generation };
		if (state_of(server->node, &instance) == MEMBER_DEAD)
			server->met_us[i] = UINT64_MAX;
	}
}

/* Nobody waits for a member that is down or out of reach. A node that has skipped the search for other files is not excused by that. */
static bool counts_for(const struct sim *sim, uint32_t index, uint32_t other, uint32_t partition)
{
	const struct server *server = &sim->servers[index];
	uint64_t searched_us =
		server->won[partition] != 0 ? server->won_us[partition] : sim->now_us;

	return other == index || (sim->servers[other].node && server->met_us[other] != 0 &&
				  server->met_us[other] <= searched_us &&
				  sees_alive(server->node, sim->servers[other].node));
}

/* The highest rank among the files in which the partition was never written. To begin empty is to take it from such a file.
 * Only files count whose offer has reached node 'index'.
 */
static uint64_t find_unwritten_rank(const struct sim *sim, uint32_t index, uint32_t partition)
{
	const struct gossip *gossip = sim->servers[index].node->gossip;
	uint64_t rank = 0;

	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;
		const struct snapshot_partition row =
			sim_disk_read_row(sim->servers[i].disk, partition);

		if (node && row.version == 0 &&
		    (i == index || gossip_offer_of(gossip, node->id, partition) != 0))
			rank = RTE_MAX(rank, rank_of(row.epoch, 0));
	}
	return rank;
}

static void check_newest_file(struct sim *sim, uint32_t index, uint32_t partition, uint64_t version)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (sim->servers[i].filed[partition] > version &&
		    counts_for(sim, index, i, partition) &&
		    sim_disk_read_row(sim->servers[i].disk, partition).epoch != 0)
			sim_history_violate(&sim->history, 15,
					    "node %u takes partition %u with version %" PRIx64
					    ", and node %u has loaded %" PRIx64,
					    index, partition, version, i,
					    sim->servers[i].filed[partition]);
	}
}

static void check_taken(struct sim *sim, uint32_t index, uint32_t partition)
{
	const struct sim_node *node = sim->servers[index].node;
	const struct sim_fate *fate = &sim->history.fates[partition];
	bool is_from_file = recovery_at(node->cluster, partition)->is_unserved;
	uint64_t version = is_from_file ? version_at(node, partition) : 0;

	sim_tell(sim, "node %u takes partition %u %s", index, partition,
		 is_from_file ? "from its file" : "empty");
	sim->result->counts.restored += is_from_file;
	if (is_from_file && sim->options.is_cache && version < fate->version)
		sim_history_violate(&sim->history, 20,
				    "a cache takes partition %u from a file that lacks writes",
				    partition);
	if (version < fate->version && !fate->is_orphan && !sim->is_given_up[partition])
		sim_history_violate(&sim->history, 14,
				    "node %u takes partition %u with version %" PRIx64
				    ", and a node that lives has %" PRIx64,
				    index, partition, version, fate->version);
	if (is_from_file)
		version = rank_of(sim_disk_read_row(sim->servers[index].disk, partition).epoch,
				  version);
	else
		version = find_unwritten_rank(sim, index, partition);
	/* A cache begins empty instead, because any other file may have values that were overwritten. */
	if (!sim->options.is_cache)
		check_newest_file(sim, index, partition, version);
}

static enum manager_role role_of(const struct sim_node *node, uint32_t partition)
{
	return node->migrator ? manager_view(migrator_manager(node->migrator), partition).role
			      : MANAGER_IDLE;
}

/* A report names all partitions that were ever lost. A new one is about those that the node has taken and not yet served. It has also taken one
 * that it still owns by its map, if another node has served that since.
 */
static void see_report(struct sim *sim, struct server *server)
{
	const struct partition_loss *loss = &recovery_of(server->node->cluster)->loss;
	const struct partition_map *map = gossip_map(server->node->gossip);
	bool is_new = loss->last_ms != server->noted_ms;

	server->noted_ms = loss->last_ms;
	if (loss->node != server->node->id || !is_new)
		return;
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		bool is_taken = role_of(server->node, p) == MANAGER_PROMOTING ||
				recovery_stage(server->node->cluster, p) == RECOVERY_TAKING ||
				(partition_map_owner(map, p) == loss->node &&
				 (partition_map_epoch(map, p) != server->served[p] ||
				  sim->history.fates[p].server != server->node->id));

		sim->history.fates[p].is_noted |=
			is_taken && partition_set_has(&loss->partitions, p);
	}
}

/* A member drops what it has loaded once it knows an owner that has data, though that may be fenced and never serve. */
static void note_move_targets(struct sim *sim, struct server *server)
{
	const struct partition_map *map = gossip_map(server->node->gossip);

	for (uint32_t p = 0; p < sim->partition_count; p++) {
		for (uint32_t i = 0; server->filed[p] != 0 && i < sim->node_count; i++) {
			const struct sim_node *owner = sim->servers[i].node;

			if (owner && owner->id == partition_map_owner(map, p) &&
			    partition_set_has(cluster_held(owner->cluster), p))
				server->filed[p] = 0;
		}
	}
}

/* No other member counts once the wait for one has run out; the node's clock may be twice as fast. */
static void note_vote(const struct sim *sim, struct server *server, uint32_t partition)
{
	const struct cluster *cluster = server->node->cluster;
	const enum recovery_stage stage = recovery_stage(cluster, partition);
	const uint32_t won =
		stage >= RECOVERY_CLEARED ? recovery_at(cluster, partition)->epoch + 1 : 0;
	uint64_t *vacating_us = &server->vacating_us[partition];

	if (server->won[partition] != won) {
		bool is_late = *vacating_us != 0 && recovery_find_untold(cluster) &&
			       sim->now_us >= *vacating_us + RECOVERY_OFFERS_MS * 1000 / 2;

		server->won_us[partition] = is_late ? 0 : sim->now_us;
	}
	server->won[partition] = won;
	if (stage == RECOVERY_IDLE || won != 0)
		*vacating_us = 0;
	else if (*vacating_us == 0)
		*vacating_us = sim->now_us;
}

/* The leader of a new era reports a possible loss of every partition. sim_check_losses_told() finds out if it does not. */
static void see_era(struct sim *sim, const struct server *server)
{
	const struct cluster *cluster = server->node->cluster;
	const struct raft_term era =
		cluster_uses_table(cluster) ? cluster_raft(cluster)->saved.base.era : sim->era;

	if (raft_term_compare(era, sim->era) <= 0)
		return;
	sim->era = era;
	if (cluster_raft(cluster)->saved.base.era_index == 0)
		return;
	sim_tell(sim, "node %u has begun a new era", server->node->options.index);
	sim->result->counts.eras++;
	for (uint32_t p = 0; p < sim->partition_count; p++)
		sim->history.fates[p].is_noted = true;
	sim_forget_commits(sim);
}

void sim_check_taken(struct sim *sim, uint32_t index)
{
	struct server *server = sim_server_of(sim, index);
	uint64_t taken = 0, begun;

	see_era(sim, server);
	see_report(sim, server);
	if (!server->disk)
		return;
	sim_note_saved(sim, index);
	note_partings(sim, server);
	note_move_targets(sim, server);
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		note_vote(sim, server, p);
		taken |= (uint64_t)(recovery_stage(server->node->cluster, p) == RECOVERY_TAKING)
			 << p;
	}
	begun = taken & ~server->taken;
	server->taken = taken;
	for (; begun != 0; begun &= begun - 1) {
		uint32_t partition = (uint32_t)__builtin_ctzll(begun);

		check_taken(sim, index, partition);
		forget_files(sim, partition);
	}
}

/* ---- the file at a stop ---- */

/* An owner that was stopped has saved the partition itself; of one that has just died the node cannot know. */
static bool has_last_copy(const struct sim *sim, uint32_t index, uint32_t partition)
{
	const struct sim_node *node = sim->servers[index].node;
	const struct node_instance *owner = sim_find_last_owner(sim, index, partition);

	if (!owner || sim->history.fates[partition].is_orphan)
		return false;
	if (owner->id == node->id)
		return true;
	return state_of(node, owner) != MEMBER_LEFT &&
	       (state_of(node, owner) != MEMBER_ALIVE ||
		cluster_is_end_proven(node->cluster, owner));
}

void sim_check_last_save(struct sim *sim, uint32_t index)
{
	const struct sim_disk *disk = sim->servers[index].disk;

	sim_note_saved(sim, index);
	for (uint32_t p = 0; p < sim->partition_count && !sim->options.is_cache; p++) {
		if (present_version(sim_disk_read_row(disk, p)) < sim->history.fates[p].version &&
		    has_last_copy(sim, index, p))
			sim_history_violate(&sim->history, 16,
					    "node %u stops, and does not save the last copy of "
					    "partition %u",
					    index, p);
	}
}

/* ---- losses ---- */

void sim_check_served(struct sim *sim, uint32_t index, uint32_t partition, uint32_t epoch)
{
	struct server *server = sim_server_of(sim, index);
	struct sim_fate *fate = &sim->history.fates[partition];
	uint64_t version;

	if (!server->node)
		return;
	see_report(sim, server);
	server->served[partition] = epoch;
	fate->server = server->node->id;
	if (server->disk && !sim->options.is_cache)
		sim_check_saved(sim, index, partition, epoch);
	version = version_at(server->node, partition);
	sim->is_loss_accepted[partition] |= sim->options.is_cache;
	if (version < fate->kept_version)
		sim_history_violate(&sim->history, 12,
				    "partition %u has lost writes that an old copy had", partition);
	if (version < fate->version) {
		sim_tell(sim, "partition %u has lost the writes from %" PRIx64 " to %" PRIx64,
			 partition, version, fate->version);
		sim->result->counts.told += !sim->is_loss_accepted[partition];
		fate->must_be_told |= !sim->is_loss_accepted[partition];
		if (!fate->is_noted && !sim->is_loss_accepted[partition])
			sim_history_violate(&sim->history, 17,
					    "partition %u has lost writes, and no node has noted "
					    "that since it was last served",
					    partition);
		fate->version = 0;
		fate->since_us = sim->now_us;
	}
	fate->is_orphan = false;
	fate->is_noted = false;
	sim->is_loss_accepted[partition] &= sim_is_vacated(sim, partition, epoch);
	forget_files(sim, partition);
}

/* Only the losses that the operator can have seen at that node need not be told any more. */
void sim_accept_losses(struct sim *sim, uint32_t index)
{
	const struct server *server = sim_server_of(sim, index);
	struct partition_loss loss;

	if (!server->node || server->paused_us > sim->now_us)
		return;
	sim_tell(sim, "the operator accepts the losses at node %u", index);
	recovery_find_loss(server->node->cluster, &loss);
	recovery_accept_losses(server->node->cluster);
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		struct sim_fate *fate = &sim->history.fates[p];

		if (!partition_set_has(&loss.partitions, p))
			continue;
		fate->must_be_told = false;
		sim->is_loss_accepted[p] |= fate->is_noted;
	}
}

/* The first partition whose loss a member does not tell; 'partition_count': there is none. */
static uint32_t find_untold(const struct sim *sim, uint32_t *index)
{
	for (*index = 0; *index < sim->node_count; ++*index) {
		const struct sim_node *node = sim->servers[*index].node;
		struct partition_loss loss;

		if (!node)
			continue;
		recovery_find_loss(node->cluster, &loss);
		for (uint32_t p = 0; p < sim->partition_count; p++) {
			if (sim->history.fates[p].must_be_told &&
			    !partition_set_has(&loss.partitions, p))
				return p;
		}
	}
	return sim->partition_count;
}

void sim_check_losses_told(struct sim *sim)
{
	uint32_t index, partition = find_untold(sim, &index);

	if (partition < sim->partition_count)
		sim_history_violate(&sim->history, 17,
				    "partition %u has lost writes, and node %u does not tell",
				    partition, index);
}
