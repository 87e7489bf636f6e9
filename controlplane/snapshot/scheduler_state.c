/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out which partitions, items and members the node has at present. */
#include "controlplane/snapshot/scheduler_state.h"

#include <rte_common.h>

#include "controlplane/migration/copies/last_copy.h"
#include "controlplane/placement/contract.h"
#include "dataplane/inspect/inspect_shard.h"

/* A member that has started again gets so long for a plan that gives it its partitions back. */
#define RETURN_MS (2 * (uint64_t)PLACEMENT_ARRIVAL_MS)

/* A node that has left for good must not continue its cluster when it is started again. */
bool scheduler_stays_member(const struct cluster *cluster)
{
	return cluster_config_of(cluster)->has_bus &&
	       (cluster_phase(cluster) != CLUSTER_LEFT || cluster_self(cluster)->is_returning);
}

uint64_t scheduler_version_of(const struct snapshot_scheduler *scheduler, uint32_t partition)
{
	return partition_version(dataplane_partition(scheduler->options.dataplane, partition));
}

/* Whether this node has a whole copy of a partition that it does not serve.
 *
 * A copy that has ended counts only at a stop, so that the next start is sent only what has changed.
 * A node that has left for good leaves it out: its file names no cluster, so the items would pass
 * for those of a single node.
 */
static bool has_replica(const struct snapshot_scheduler *scheduler, uint32_t partition,
			struct manager_view view)
{
	const bool will_return =
		scheduler->is_stopped && scheduler_stays_member(scheduler->options.cluster);

	return view.is_in_step || (will_return && view.is_old_copy) ||
	       last_copy_is_here(scheduler->options.copies, scheduler->options.cluster, partition,
				 scheduler->is_stopped);
}

/* The file notes the new epoch before the node takes a partition back. Otherwise it would look
 * stale after a second crash.
 */
static struct snapshot_tenure find_tenure(const struct snapshot_scheduler *scheduler, uint32_t p,
					  struct manager_view view)
{
	const struct snapshot_partition *row = snapshot_restore_row(scheduler->options.restore, p);
	const struct gossip *gossip = cluster_gossip(scheduler->options.cluster);
	uint32_t breaks =
		dataplane_drops(scheduler->options.dataplane, p) + scheduler->departures[p];
	bool is_held = partition_set_has(cluster_held(scheduler->options.cluster), p);
	bool is_owned = gossip_is_joined(gossip) &&
			cluster_table_owner(cluster_owners(scheduler->options.cluster), p) ==
				gossip_self(gossip)->id;
	uint32_t epoch = cluster_table_epoch(cluster_owners(scheduler->options.cluster), p);

	if (row)
		return (struct snapshot_tenure){ row->epoch, row->epoch_last, breaks };
	if (snapshot_restore_is_old(scheduler->options.restore, p) && !is_held)
		return (struct snapshot_tenure){ 0 };
	/* The next start would serve this partition, although its last writes may not have arrived. */
	if (scheduler_is_of_cache(scheduler) && is_owned && !is_held)
		return (struct snapshot_tenure){ 0 };
	/* In the middle of a hand-over, which may still fail. Either the map or the service changes first. */
	if (is_held != is_owned && scheduler->ledger.present[p].epoch_last != 0 &&
	    scheduler->ledger.present[p].breaks == breaks)
		return scheduler->ledger.present[p];
	if (is_held && is_owned)
		return (struct snapshot_tenure){ epoch, epoch, breaks };
	if (!has_replica(scheduler, p, view))
		return (struct snapshot_tenure){ 0 };
	/* The map may already have a later epoch than this copy. With that epoch the row would rank above newer ones. */
	return (struct snapshot_tenure){
		RTE_MIN(RTE_MAX(version_epoch(scheduler_version_of(scheduler, p)), 1u), epoch),
		epoch, breaks
	};
}

bool scheduler_look_at_partitions(struct snapshot_scheduler *scheduler)
{
	const struct gossip *gossip = cluster_gossip(scheduler->options.cluster);
	bool counts_departures = !scheduler->save || scheduler->is_confirmed, has_moved = false;

	scheduler->is_receiving = false;
	for (uint32_t p = 0; p < scheduler->ledger.partition_count; p++) {
		struct snapshot_tenure *known = &scheduler->ledger.present[p];
		const struct manager_view view = manager_view(scheduler->options.copies, p);
		const struct snapshot_tenure found = find_tenure(scheduler, p, view);

		if (found.epoch != 0 || counts_departures)
			has_moved |= (known->epoch == 0) != (found.epoch == 0) ||
				     known->breaks != found.breaks;
		scheduler->is_receiving |=
			view.role == MANAGER_FOLLOWING && !view.is_in_step && !view.has_move_target;
		scheduler->departures[p] += known->epoch != 0 && found.epoch == 0;
		*known = found;
		if (cluster_table_owner(cluster_owners(scheduler->options.cluster), p) !=
		    gossip_self(gossip)->id)
			scheduler->givers[p] =
				cluster_table_owner(cluster_owners(scheduler->options.cluster), p);
	}
	if (scheduler->is_receiving)
		scheduler->receiving_ms = now_of(scheduler);
	return has_moved;
}

bool scheduler_look_at_members(struct snapshot_scheduler *scheduler)
{
	const struct membership *members = cluster_members(scheduler->options.cluster);
	bool has_come = false, has_gone = false;

	for (uint32_t i = 1; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);
		uint64_t id = member_is_counted(member) ? member->node.id : 0;
		bool is_awaited = member && member_may_serve_again(member);

		has_come |= id != 0 && id != scheduler->member_ids[i];
		has_gone |= scheduler->is_awaited[i] && !is_awaited;
		scheduler->member_ids[i] = id;
		scheduler->is_awaited[i] = is_awaited;
	}
	scheduler->member_changes += has_come || has_gone;
	return has_come;
}

/* Returns the new value of the member's 'restart_ends_ms', which was 'ends_ms'. */
static uint64_t follow_restart(const struct snapshot_scheduler *scheduler,
			       const struct member *member, uint64_t ends_ms)
{
	const struct cluster_table *owners = cluster_owners(scheduler->options.cluster);
	const uint64_t now_ms = now_of(scheduler);

	if (!member || member->node.weight == 0)
		return 0;
	if (member->node.is_returning &&
	    (member_is_present(member) || (member_has_left(member) && ends_ms != 0)))
		return now_ms + RETURN_MS;
	if (now_ms >= ends_ms || !member_stays(member) ||
	    cluster_table_count_owned(owners, member->node.id) > 0)
		return 0;
	return ends_ms;
}

void scheduler_look_at_restarts(struct snapshot_scheduler *scheduler)
{
	const struct membership *members = cluster_members(scheduler->options.cluster);

	scheduler->is_member_restarting = false;
	for (uint32_t i = 1; i < membership_index_end(members); i++) {
		uint64_t *ends_ms = &scheduler->restart_ends_ms[i];

		*ends_ms = follow_restart(scheduler, membership_at(members, i), *ends_ms);
		scheduler->is_member_restarting |= *ends_ms != 0;
	}
}

/* Whether the node has items that it has not loaded: it serves them, or is their replica. */
static bool has_new_items(const struct snapshot_scheduler *scheduler)
{
	const struct replica_manager *copies = scheduler->options.copies;

	for (uint32_t p = 0; p < scheduler->ledger.partition_count; p++) {
		if (!snapshot_restore_row(scheduler->options.restore, p) &&
		    find_tenure(scheduler, p, manager_view(copies, p)).epoch_last != 0)
			return true;
	}
	return !partition_set_is_empty(cluster_held(scheduler->options.cluster));
}

bool scheduler_is_waiting(const struct snapshot_scheduler *scheduler)
{
	const struct cluster *cluster = scheduler->options.cluster;

	return !gossip_is_joined(cluster_gossip(cluster)) ||
	       (!snapshot_restore_is_done(scheduler->options.restore) && !has_new_items(scheduler));
}

/* Whether the node has loaded a file, has not begun to serve, and that file is not there any more. */
static bool must_rewrite(const struct snapshot_scheduler *scheduler)
{
	return scheduler->options.head.saved_ms != 0 &&
	       scheduler->watch.presence != SNAPSHOT_IS_INTACT;
}

bool scheduler_may_save(const struct snapshot_scheduler *scheduler)
{
	return !scheduler_is_waiting(scheduler) || must_rewrite(scheduler);
}

bool scheduler_is_borrowed(const struct snapshot_scheduler *scheduler)
{
	return scheduler->options.is_of_member && scheduler->status.saves == 0;
}

bool scheduler_has_orphans(const struct snapshot_scheduler *scheduler)
{
	return snapshot_restore_orphans(scheduler->options.restore) > scheduler->orphans_kept ||
	       (scheduler->options.is_loaded_in_part && scheduler->status.saves == 0) ||
	       scheduler_is_borrowed(scheduler);
}
