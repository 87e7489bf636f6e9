/* SPDX-License-Identifier: BSD-3-Clause */
/* Watches the members, the streams and the table on behalf of all settled partitions. */
#include "controlplane/migration/copies/manager_agenda.h"

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/manager_state.h"
#include "storage/base/prng.h"

/* The sweep passes a slice of so many partitions in so many milliseconds. */
#define SLICE_COUNT 256u
#define SLICE_MS 50u

static_assert(PARTITION_COUNT_MAX / SLICE_COUNT * SLICE_MS < 1000, "a round takes under a second");

static bool is_well(const struct replica_manager *manager, const struct node_instance *instance)
{
	const struct member *member = manager_find(manager, instance);

	return member && !member_is_troubled(member) &&
	       instance_may_serve(manager->options.cluster, instance);
}

/* The stamp changes whenever the step of a settled partition could judge a member, or this node, differently. */
static uint64_t stamp_members(const struct replica_manager *manager)
{
	uint64_t stamp = prng_digest(
		prng_digest(manager->candidates_stamp, manager->backups_wanted), manager->is_able);

	for (uint32_t i = 0; i < membership_index_end(manager->members); i++) {
		const struct member *member = membership_at(manager->members, i);
		struct node_instance instance;

		if (!member)
			continue;
		instance = member_instance(member);
		stamp = prng_digest(prng_digest(stamp, instance.generation),
				    2 * (uint64_t)member->node.state + is_well(manager, &instance));
	}
	return stamp;
}

static void add_changed_entries(struct replica_manager *manager)
{
	struct manager_agenda *agenda = &manager->agenda;

	for (uint32_t p = 0; p < cluster_owners(manager->options.cluster)->partition_count; p++) {
		const struct partition_entry *entry = cluster_entry(manager->options.cluster, p);
		uint64_t version = partition_entry_number(entry);

		if (agenda->entries[p] != version)
			partition_set_add(&agenda->due, p);
		agenda->entries[p] = version;
	}
	agenda->has_table_changed = false;
}

static void sweep(struct replica_manager *manager, uint64_t count)
{
	struct manager_agenda *agenda = &manager->agenda;

	for (uint32_t i = 0;
	     i < count && i < cluster_owners(manager->options.cluster)->partition_count; i++) {
		partition_set_add(&agenda->due, agenda->sweep_next);
		agenda->sweep_next = (agenda->sweep_next + 1) %
				     cluster_owners(manager->options.cluster)->partition_count;
		agenda->hurry_count -= agenda->hurry_count > 0;
	}
}

void agenda_fill(struct replica_manager *manager)
{
	struct manager_agenda *agenda = &manager->agenda;
	uint64_t slices = manager->now_ms / SLICE_MS - agenda->swept_ms / SLICE_MS;
	uint64_t quiet_ms =
		manager->now_ms - RTE_MIN(manager->now_ms, (uint64_t)manager->shortest.doubt_ms);
	uint64_t stamp = stamp_members(manager);

	if (agenda->has_table_changed)
		add_changed_entries(manager);
	if (stamp != agenda->members_stamp ||
	    dataplane_has_troubled_stream(manager->options.dataplane, quiet_ms))
		sweep(manager, PARTITION_COUNT_MAX);
	else
		sweep(manager, (slices + (agenda->hurry_count > 0)) * SLICE_COUNT);
	agenda->members_stamp = stamp;
	agenda->swept_ms = manager->now_ms;
}

static bool are_backups_well(const struct replica_manager *manager, const struct replica *replica)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		const struct sent_copy *copy = &replica->owner.copies[slot];

		if (copy->state != SENT_NONE &&
		    (copy->state != SENT_NEEDED || copy->is_given_up || copy->is_silent ||
		     !is_well(manager, &copy->peer.instance)))
			return false;
	}
	return true;
}

static bool may_rest(const struct replica_manager *manager, const struct replica *replica)
{
	const struct cluster *cluster = manager->options.cluster;

	if (!manager_is_settled(manager, replica->partition) || replica->is_parking ||
	    move_target_is_asking(replica) || replica->since_ms == manager->now_ms)
		return false;
	if (replica_is(replica, MANAGER_OWNING))
		return are_backups_well(manager, replica);
	if (replica_is(replica, MANAGER_FOLLOWING))
		return replica->entry.epoch != 0 && replica->held.expecting_ms == 0 &&
		       is_well(manager, &replica->held.peer.instance);
	if (replica_is_mine(manager, replica))
		return partition_set_has(cluster_held(cluster), replica->partition);
	return replica->held.offer.kind == 0 &&
	       is_well(manager, &cluster_entry(cluster, replica->partition)->owner);
}

void agenda_review(struct replica_manager *manager, const struct replica *replica)
{
	if (may_rest(manager, replica))
		partition_set_remove(&manager->agenda.due, replica->partition);
}

bool agenda_note_copies(struct replica_manager *manager, uint32_t begun_count, uint32_t ended_count)
{
	struct manager_agenda *agenda = &manager->agenda;

	if (agenda->hurry_count == 0 || begun_count >= agenda->ended_count)
		agenda->hurry_count = agenda->ended_count = 0;
	else
		agenda->ended_count -= begun_count;
	agenda->ended_count += ended_count;
	if (ended_count > 0)
		agenda->hurry_count = cluster_owners(manager->options.cluster)->partition_count;
	return agenda->hurry_count > 0;
}
