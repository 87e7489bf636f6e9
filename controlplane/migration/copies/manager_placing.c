/* SPDX-License-Identifier: BSD-3-Clause */
/* Which copies an owner keeps, and where it begins the next one. A backup goes only when its successor is in step. */
#include <string.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/migration/sync/sync_sizes.h"
#include "controlplane/placement/contract.h"

/* Failures are forgotten so long after the last pause that they caused. */
#define FORGET_MS 60000u
/* About so many new replicas arrive at a node at once, which is half of its pipes. */
#define ARRIVING_COUNT_MAX 128u
/* A backup whose node answers PINGs may be silent for so many leases before it is replaced. */
#define STALLED_LEASES 3u

/* Who has the partition. */
struct holders {
	uint32_t count;
	struct backup_candidate items[1 + COPY_SLOTS];
};

static void add_holder(const struct replica_manager *manager, struct holders *holders, uint64_t id)
{
	const struct member *member = membership_find(manager->members, id);

	holders->items[holders->count++] =
		(struct backup_candidate){ .id = id, .zone = member ? member->node.zone : 0 };
}

/* 0: there is nobody. */
static uint64_t choose(const struct replica_manager *manager, const struct replica *replica,
		       const struct holders *holders, uint32_t turn)
{
	const struct backup_question question = { replica->partition,       manager->candidates,
						  manager->candidate_count, holders->items,
						  holders->count,           turn };
	const struct backup_candidate *chosen = backup_choose(&question);

	return chosen ? chosen->id : 0;
}

static bool is_candidate(const struct replica_manager *manager, uint64_t id)
{
	for (uint32_t i = 0; i < manager->candidate_count; i++) {
		if (manager->candidates[i].id == id)
			return true;
	}
	return false;
}

/* A member that the plan wants to have a copy, and that gets none yet; 0: there is none, or none that can take it now. */
static uint64_t find_planned(const struct replica_manager *manager, struct replica *replica)
{
	const struct partition_goal home =
		placement_home(manager->options.cluster, replica->partition);
	const struct partition_goal *goal =
		placement_goal(manager->options.cluster, replica->partition);

	if (!goal)
		goal = &home;
	for (uint32_t i = 0; i < COPY_COUNT_MAX; i++) {
		if (!sending_find(replica, goal->nodes[i]) && is_candidate(manager, goal->nodes[i]))
			return goal->nodes[i];
	}
	return 0;
}

/* What has failed may work with other members. */
static void watch_candidates(const struct replica_manager *manager, struct owner_side *owner)
{
	if (owner->candidates_stamp == manager->candidates_stamp)
		return;
	owner->candidates_stamp = manager->candidates_stamp;
	owner->failures = 0;
	owner->invite_at_ms = 0;
}

static bool is_leaving(const struct replica_manager *manager, const struct sent_copy *copy)
{
	const struct member *member = manager_find(manager, &copy->peer.instance);

	return !member || member->node.state != NODE_ACTIVE;
}

static bool is_usable(const struct sent_copy *copy)
{
	return !copy->is_given_up && (copy->state == SENT_NEEDED || copy->is_named);
}

/* On a full link, a few losses in a row silence a stream for a lease, and a new copy would only add
 * to the load. So a node that answers gets STALLED_LEASES from its last acknowledgement. Any node
 * that is not silent gets them from the last lasting queue on its path, which drops PINGs too.
 */
static bool may_be_full_link(const struct replica_manager *manager, const struct sent_copy *copy)
{
	const struct manager_peer *peer = &copy->peer;
	const struct member *member = manager_find(manager, &peer->instance);
	const struct peer_link *link =
		dataplane_peer_link(manager->options.dataplane, peer->ipv4, peer->token_out);
	const uint64_t wait_ms = (uint64_t)STALLED_LEASES *
				 manager_times_of(manager, &peer->instance).stream_lease_ms;
	const enum peer_reach reach = manager_data_reach(manager, peer);

	if (!member || node_is_unfit(&member->node) || reach == PEER_SILENT)
		return false;
	return (reach == PEER_ANSWERS && manager->now_ms < copy->heard_ms + wait_ms) ||
	       (link && peer_path_was_full(&link->path, wait_ms));
}

static bool is_overdue(const struct replica_manager *manager, const struct sent_copy *copy)
{
	return copy->is_silent && !may_be_full_link(manager, copy);
}

/* Whether one of the partition's copies is left to a member that the cluster waits for. */
static bool has_awaited_copy(const struct replica_manager *manager, const struct replica *replica,
			     const struct holders *holders)
{
	const uint64_t awaited = placement_awaited(manager->options.cluster);
	struct partition_goal home;

	if (awaited == 0 || is_candidate(manager, awaited))
		return false;
	for (uint32_t i = 0; i < holders->count; i++) {
		if (holders->items[i].id == awaited)
			return false;
	}
	home = placement_home(manager->options.cluster, replica->partition);
	return partition_goal_names(&home, awaited);
}

/* The member for a copy that is missing or silent; 0: none is, or there is nobody. */
static uint64_t find_missing(const struct replica_manager *manager, const struct replica *replica)
{
	struct holders holders = { 0 };
	uint32_t silent = 0;

	add_holder(manager, &holders, manager->self.id);
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		const struct sent_copy *copy = &replica->owner.copies[slot];

		if (!is_usable(copy) || is_leaving(manager, copy))
			continue;
		add_holder(manager, &holders, copy->peer.instance.id);
		silent += is_overdue(manager, copy);
	}
	return holders.count - silent + has_awaited_copy(manager, replica, &holders) >
			       manager->backups_wanted
		       ? 0
		       : choose(manager, replica, &holders, replica->owner.failures / 2);
}

/* The higher ones stay. */
enum rank {
	RANK_NONE,
	RANK_SILENT,
	RANK_LEAVING,
	RANK_NEW,
	RANK_NAMED,
	RANK_PLANNED,
	RANK_TARGET,
};

static enum rank rank_of(const struct replica_manager *manager, const struct replica *replica,
			 const struct sent_copy *copy)
{
	const struct partition_goal *goal =
		placement_goal(manager->options.cluster, replica->partition);

	if (!is_usable(copy))
		return RANK_NONE;
	/* The target of a move serves before it drops a leaving backup, so that no request awaits that commit. */
	if (is_leaving(manager, copy))
		return (replica_is(replica, MANAGER_PROMOTING) && hand_over_is_released(replica)) ||
				       find_missing(manager, replica)
			       ? RANK_LEAVING
			       : RANK_NONE;
	if (is_overdue(manager, copy))
		return RANK_SILENT;
	if (copy->peer.instance.id == move_source_peer(replica))
		return RANK_TARGET;
	if (goal && partition_goal_names(goal, copy->peer.instance.id))
		return RANK_PLANNED;
	return copy->is_named ? RANK_NAMED : RANK_NEW;
}

void placing_select(struct replica_manager *manager, struct replica *replica,
		    struct node_instance backups[BACKUP_COUNT_MAX])
{
	enum rank ranks[COPY_SLOTS];
	uint32_t count = 0;

	watch_candidates(manager, &replica->owner);
	memset(backups, 0, BACKUP_COUNT_MAX * sizeof(*backups));
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++)
		ranks[slot] = rank_of(manager, replica, &replica->owner.copies[slot]);
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		uint32_t better = 0;

		for (uint32_t other = 0; other < COPY_SLOTS; other++)
			better += ranks[other] > ranks[slot] ||
				  (other < slot && ranks[other] == ranks[slot]);
		if (ranks[slot] != RANK_NONE && better < manager->backups_wanted)
			backups[count++] = replica->owner.copies[slot].peer.instance;
	}
}

/* Whether the planned member may only be starting, so that its refusals do not count. Nodes that
 * start together from their snapshots get their leases at different moments.
 */
static bool may_be_arriving(const struct replica_manager *manager, const struct replica *replica,
			    uint64_t planned)
{
	const struct cluster *cluster = manager->options.cluster;

	if (planned != 0 && planned == placement_awaited(cluster))
		return true;
	return cluster_config_of(cluster)->snapshot && !manager->refill.is_known &&
	       manager->now_ms < replica->since_ms + PLACEMENT_ARRIVAL_MS &&
	       placement_home(cluster, replica->partition).nodes[manager->backups_wanted] != 0;
}

/* A missing copy does not wait for a plan, and goes elsewhere if the planned member fails. Other
 * copies move once the owner stays.
 */
static uint64_t find_next_backup(const struct replica_manager *manager, struct replica *replica)
{
	uint64_t drawn = find_missing(manager, replica), planned = find_planned(manager, replica);
	const struct partition_goal *goal =
		placement_goal(manager->options.cluster, replica->partition);

	if (drawn != 0 && may_be_arriving(manager, replica, planned))
		return planned;
	if (drawn != 0)
		return planned != 0 && replica->owner.failures < 2 ? planned : drawn;
	if (planned == 0 || !goal || goal->moves_owner)
		return 0;
	/* With fewer copies than the goal has, the new one would be dropped at once. */
	return manager->backups_wanted == BACKUP_COUNT_MAX ||
			       goal->nodes[1 + manager->backups_wanted] == 0
		       ? planned
		       : 0;
}

/* Whether this node is unfit, and a fit backup is about to take the partition over. That backup
 * falls silent first. If it were replaced for that, each successor would begin the wait anew.
 */
static bool awaits_takeover(const struct replica_manager *manager, const struct replica *replica)
{
	for (uint32_t i = 0; node_is_unfit(gossip_self(manager->gossip)) && i < BACKUP_COUNT_MAX;
	     i++) {
		const struct member *backup = manager_find(manager, &replica->entry.backups[i]);

		if (member_may_run(manager->options.cluster, backup) &&
		    !node_is_unfit(&backup->node))
			return true;
	}
	return false;
}

/* A copy whose scan has ended gives up its job. It only waits for workers and for the table,
 * which takes longer than the scan of a small partition if a worker is busy. It still counts as a
 * new copy, because its receiver keeps the pipe. Such copies leave the last place to a move.
 * All members may send to one node at once. Each takes its share of that node's pipes.
 */
uint32_t placing_room(const struct replica_manager *manager)
{
	const uint32_t jobs = manager->options.sending_max;
	const uint32_t senders = RTE_MAX(manager->candidate_count, 1u);
	const uint32_t share = (ARRIVING_COUNT_MAX + senders - 1) / senders;
	const uint32_t pipes = RTE_MIN(RTE_MAX(jobs + 1, sync_sources_max(jobs)) - 1, share);

	if (manager->scanning_count >= jobs || manager->sending_count >= pipes)
		return 0;
	return RTE_MIN(jobs - manager->scanning_count, pipes - manager->sending_count);
}

void placing_invite(struct replica_manager *manager, struct replica *replica)
{
	struct owner_side *owner = &replica->owner;
	uint64_t id =
		sending_find(replica, move_source_peer(replica)) ? 0 : move_source_peer(replica);
	struct sent_copy *copy;

	if (manager->now_ms < owner->invite_at_ms || awaits_takeover(manager, replica) ||
	    (id != 0 && manager->sending_count >= manager->options.giving_max))
		return;
	if (manager->now_ms > owner->invite_at_ms + FORGET_MS)
		owner->failures = 0;
	if (id == 0 && placing_room(manager) > 0 && manager->now_ms >= manager->repair_at_ms)
		id = find_next_backup(manager, replica);
	if (id == 0 || sending_find(replica, id) ||
	    (manager->backups_wanted == 0 && !membership_find(manager->members, id)) ||
	    !manager_prepare(manager,
			     manager->backups_wanted == 0 ? COPY_MOVE_TARGET : COPY_BACKUP))
		return;
	copy = sending_begin(manager, replica, manager_peer_of(manager, id));
	if (!copy)
		return;
	copy->is_for_move = id == move_source_peer(replica);
	if (copy->is_for_move)
		move_source_note_attempt(replica);
	manager->sending_count++;
	manager->scanning_count++;
}
