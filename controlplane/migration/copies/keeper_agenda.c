/* SPDX-License-Identifier: BSD-3-Clause */
/* Watches the members, the lanes and the table on behalf of all settled partitions. */
#include "controlplane/migration/copies/keeper_agenda.h"

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/keeper_state.h"
#include "storage/prng.h"

/* The sweep passes a slice of so many partitions in so many milliseconds. */
#define SLICE_COUNT 256u
#define SLICE_MS 50u

static_assert(PARTITION_COUNT_MAX / SLICE_COUNT * SLICE_MS < 1000, "a round takes under a second");

static bool is_well(const struct keeper *keeper, const struct node_life *life)
{
	const struct member *member = keeper_find(keeper, life);

	return member && !member_is_troubled(member) &&
	       life_may_serve(keeper->options.cluster, life);
}

/* The stamp changes whenever the step of a settled partition could judge a member, or this node, differently. */
static uint64_t stamp_members(const struct keeper *keeper)
{
	uint64_t stamp = prng_digest(prng_digest(keeper->candidates_stamp, keeper->backups_wanted),
				     keeper->is_able);

	for (uint32_t i = 0; i < membership_index_end(keeper->members); i++) {
		const struct member *member = membership_at(keeper->members, i);
		struct node_life life;

		if (!member)
			continue;
		life = member_life(member);
		stamp = prng_digest(prng_digest(stamp, life.generation),
				    2 * (uint64_t)member->node.state + is_well(keeper, &life));
	}
	return stamp;
}

static void add_changed_entries(struct keeper *keeper)
{
	struct keeper_agenda *agenda = &keeper->agenda;

	for (uint32_t p = 0; p < cluster_owners(keeper->options.cluster)->partition_count; p++) {
		const struct partition_entry *entry = cluster_entry(keeper->options.cluster, p);
		uint64_t version = (uint64_t)entry->epoch << 32 | entry->change;

		if (agenda->entries[p] != version)
			partition_set_add(&agenda->due, p);
		agenda->entries[p] = version;
	}
	agenda->has_table_changed = false;
}

static void sweep(struct keeper *keeper, uint64_t count)
{
	struct keeper_agenda *agenda = &keeper->agenda;

	for (uint32_t i = 0;
	     i < count && i < cluster_owners(keeper->options.cluster)->partition_count; i++) {
		partition_set_add(&agenda->due, agenda->sweep_next);
		agenda->sweep_next = (agenda->sweep_next + 1) %
				     cluster_owners(keeper->options.cluster)->partition_count;
		agenda->hurry_count -= agenda->hurry_count > 0;
	}
}

void agenda_fill(struct keeper *keeper)
{
	struct keeper_agenda *agenda = &keeper->agenda;
	uint64_t slices = keeper->now_ms / SLICE_MS - agenda->swept_ms / SLICE_MS;
	uint64_t quiet_ms =
		keeper->now_ms - RTE_MIN(keeper->now_ms, (uint64_t)keeper->shortest.doubt_ms);
	uint64_t stamp = stamp_members(keeper);

	if (agenda->has_table_changed)
		add_changed_entries(keeper);
	if (stamp != agenda->members_stamp ||
	    dataplane_has_troubled_lane(keeper->options.dataplane, quiet_ms))
		sweep(keeper, PARTITION_COUNT_MAX);
	else
		sweep(keeper, (slices + (agenda->hurry_count > 0)) * SLICE_COUNT);
	agenda->members_stamp = stamp;
	agenda->swept_ms = keeper->now_ms;
}

static bool are_backups_well(const struct keeper *keeper, const struct replica *replica)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		const struct sent_copy *copy = &replica->owner.copies[slot];

		if (copy->state != SENT_NONE &&
		    (copy->state != SENT_NEEDED || copy->is_given_up || copy->is_silent ||
		     !is_well(keeper, &copy->peer.life)))
			return false;
	}
	return true;
}

static bool may_rest(const struct keeper *keeper, const struct replica *replica)
{
	const struct cluster *cluster = keeper->options.cluster;

	if (!keeper_view(keeper, replica->partition).is_settled || replica->is_parking ||
	    replica->taking.job != 0 || replica->since_ms == keeper->now_ms)
		return false;
	if (replica_is(replica, KEEPER_OWNING))
		return are_backups_well(keeper, replica);
	if (replica_is(replica, KEEPER_FOLLOWING))
		return replica->entry.epoch != 0 && replica->held.expecting_ms == 0 &&
		       is_well(keeper, &replica->held.peer.life);
	if (replica_is_mine(keeper, replica))
		return partition_set_has(cluster_held(cluster), replica->partition);
	return replica->held.offer.kind == 0 &&
	       is_well(keeper, &cluster_entry(cluster, replica->partition)->owner);
}

void agenda_review(struct keeper *keeper, const struct replica *replica)
{
	if (may_rest(keeper, replica))
		partition_set_remove(&keeper->agenda.due, replica->partition);
}

bool agenda_note_copies(struct keeper *keeper, uint32_t begun_count, uint32_t ended_count)
{
	struct keeper_agenda *agenda = &keeper->agenda;

	if (agenda->hurry_count == 0 || begun_count >= agenda->ended_count)
		agenda->hurry_count = agenda->ended_count = 0;
	else
		agenda->ended_count -= begun_count;
	agenda->ended_count += ended_count;
	if (ended_count > 0)
		agenda->hurry_count = cluster_owners(keeper->options.cluster)->partition_count;
	return agenda->hurry_count > 0;
}
