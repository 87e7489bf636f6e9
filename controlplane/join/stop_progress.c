/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the progress of a stop from the table and from the members' records. */
#include "controlplane/join/stop_progress.h"

#include "controlplane/cluster/cluster.h"
#include "storage/base/prng.h"

/* The time in which other owners send full syncs is no stall, for so long after the last sign of progress. */
#define UNSEEN_MS 50000u

/* Whether a member that stays has every acknowledged write. An owner that does not wait for its
 * replicas knows that only after a hand-over.
 */
static bool has_other_holder(const struct cluster *cluster, const struct partition_entry *entry)
{
	if (entry->owner.id == cluster_self_id(cluster) &&
	    cluster_config_of(cluster)->acknowledges_locally)
		return false;
	for (uint32_t i = 0; i <= BACKUP_COUNT_MAX; i++) {
		const struct node_instance *instance = partition_entry_instance(entry, i);
		const struct member *member =
			membership_find(cluster_members(cluster), instance->id);

		if (instance->id != cluster_self_id(cluster) && member_is_taker(member) &&
		    !member_is_troubled(member) &&
		    member->node.generation == instance->generation &&
		    instance_may_serve(cluster, instance))
			return true;
	}
	return false;
}

/* Whether another owner is sending the partition. This node cannot see how far that has come. */
static bool is_sent_by_other(const struct cluster *cluster, uint32_t partition)
{
	const struct member *owner = membership_find(cluster_members(cluster),
						     cluster_entry(cluster, partition)->owner.id);

	return !cluster_is_mine(cluster, partition) && member_may_run(cluster, owner) &&
	       (node_is_migrating(&owner->node, partition) ||
		partition_set_has(&owner->node.syncing_partitions, partition));
}

/* A full sync that advances fills its target. One that is repeated in vain reaches no new peak. */
static void note_peak(struct stop_progress *progress, const struct cluster *cluster)
{
	uint64_t bytes = 0;

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		bytes += member ? member->node.health.room.used_bytes : 0;
	}
	if (bytes > progress->peak_bytes)
		progress->peak_bytes = bytes;
}

/* Whether this node's end loses nothing that it saves. A replica that may lag would take over without the last writes. */
static bool is_snapshot_enough(const struct cluster *cluster)
{
	const struct cluster_config *config = cluster_config_of(cluster);

	return config->has_snapshots && !config->acknowledges_locally &&
	       !(cluster_self(cluster)->health.troubles & NODE_TROUBLE_SNAPSHOT);
}

/* Whether the copies that are left can only go into this node's snapshot: the others have no room,
 * and no absent member may bring more. Without a snapshot they would be lost, so the node then
 * gives the operator its whole time to make room.
 */
static bool must_save_the_rest(const struct cluster *cluster)
{
	bool lacks_room = cluster_intent(cluster)->lacks_room;

	if (!is_snapshot_enough(cluster))
		return false;
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!member || !member_may_serve_again(member))
			continue;
		if (!member_is_serving(member))
			return false;
		/* A member may have filled up since this node was told to stop. */
		lacks_room |= (member->node.health.troubles & NODE_TROUBLE_MOVES_NO_MEMORY) != 0;
	}
	return lacks_room;
}

bool stop_progress_is_vain(struct stop_progress *progress, const struct cluster *cluster)
{
	bool is_of_use = !cluster_has_lease(cluster) || !cluster_sees_majority(cluster);
	bool is_any_sent = false;
	uint32_t left = 0;
	uint64_t stamp;

	progress->has_last_copies = false;
	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++) {
		const struct partition_entry *entry = cluster_own_entry(cluster, p);
		const bool is_here = entry->epoch != 0 || cluster_is_mine(cluster, p);

		left += (uint32_t)is_here + cluster_is_mine(cluster, p);
		progress->has_last_copies |= is_here && !has_other_holder(cluster, entry);
		/* The replacements of this node's copies may queue behind any other partition. */
		is_any_sent |= is_sent_by_other(cluster, p);
	}
	is_of_use |= progress->has_last_copies && !must_save_the_rest(cluster);
	/* A node without copies waits for the others' saves, of which a bad path may never tell. */
	is_of_use |= left == 0 && !cluster_has_bad_path(cluster);
	if (is_any_sent)
		note_peak(progress, cluster);
	stamp = prng_digest(prng_digest(progress->batch_count, left), progress->peak_bytes);
	if (is_of_use || stamp != progress->stamp || progress->since_ms == 0)
		progress->since_ms = progress->advanced_ms = cluster_now(cluster);
	else if (is_any_sent && cluster_now(cluster) < progress->advanced_ms + UNSEEN_MS)
		progress->since_ms += cluster_now(cluster) - progress->looked_ms;
	progress->looked_ms = cluster_now(cluster);
	progress->stamp = stamp;
	return cluster_now(cluster) >= progress->since_ms + STOP_STALL_MS;
}
