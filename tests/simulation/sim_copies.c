/* SPDX-License-Identifier: BSD-3-Clause */
/* Clusters with copies: how they are set up, and what must hold of them. */
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/recovery/recovery_state.h"
#include "dataplane/replication/replication_core.h"
#include "tests/simulation/sim_state.h"
#include "controlplane/migration/copies/manager_state.h"

#define CHANGE_STEPS 12u
#define PROOF_US_MAX 20000u

void sim_configure_copies(const struct sim *sim, struct sim_node_options *options)
{
	const struct sim_layout *layout = sim->options.layout;

	options->is_cache = sim->options.is_cache;
	options->acknowledges_locally = sim->options.acknowledges_locally;
	if (sim->faults & SIM_FAULT_ZONES)
		options->zone = 1 + options->index % 3;
	if (!sim_has_copies(sim))
		return;
	options->backups = sim->options.copies == SIM_COPIES_ANY ? (uint32_t)(sim->options.seed % 3)
								 : sim->options.copies - 1;
	if (sim->servers[options->index].copies_option != 0)
		options->backups = sim->servers[options->index].copies_option - 1;
	options->backups_min = RTE_MAX(sim->options.copies_min, 1u) - 1;
	if (sim->options.seed % 4 == 0)
		options->zone = 1 + options->index % 2;
	if (!layout)
		return;
	options->zone = layout->zones[options->index];
	if (layout->witnesses >> options->index & 1)
		options->weight = 0;
}

uint32_t sim_manager_count(const struct sim *sim)
{
	const struct sim_layout *layout = sim->options.layout;

	return sim_member_count(sim) -
	       (layout ? (uint32_t)__builtin_popcount(layout->witnesses) : 0);
}

static void note_answer(void *context, enum cluster_outcome outcome)
{
	struct sim_copy_orders *orders = context;

	if (outcome == CLUSTER_ORDER_HOLDS)
		orders->acknowledged = orders->open;
	else
		orders->unknown |= orders->open;
	if (--orders->open_count == 0)
		orders->open = 0;
}

void sim_order_copies(struct sim *sim, uint32_t index)
{
	struct cluster_order order = { .kind = CLUSTER_ORDER_COPIES };
	struct server *server = &sim->servers[index];
	char error[CLUSTER_ERROR_SIZE];

	if (sim->options.copies != SIM_COPIES_ANY || !server->node ||
	    server->paused_us > sim->now_us)
		return;
	order.number = 1 + prng_below(&sim->copies_prng, 1 + BACKUP_COUNT_MAX);
	/* In one seed of five the operators only edit files, because one command would override all options. */
	server->copies_option = order.number;
	if (sim->options.seed % 5 == 0 ||
	    placement_set_copies(server->node->cluster, order.number, error) != 0)
		return;
	sim->copy_orders.open_count++;
	sim->copy_orders.open |= 1u << order.number;
	cluster_await_order(server->node->cluster, &order, note_answer, &sim->copy_orders);
}

uint32_t sim_count_copies(const struct sim *sim, uint32_t partition)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;

		count += node && (sim_node_serves(node, partition) ||
				  (partition_is_copy(
					   unit_dataplane_partition(&node->dataplane, partition)) &&
				   !partition_is_merging(
					   unit_dataplane_partition(&node->dataplane, partition))));
	}
	return count;
}

/* A new era may forget commits. A node that evicts may be too small for any copy. */
void sim_check_copy_orders(struct sim *sim)
{
	const struct sim_copy_orders *orders = &sim->copy_orders;
	uint32_t allowed = orders->acknowledged | orders->unknown | orders->open;

	if (orders->acknowledged == 0 || sim->result->counts.eras > 0 || sim->history.is_evicting)
		return;
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		uint32_t count = sim_count_copies(sim, p);

		if (count < sim_manager_count(sim) ? !(allowed >> count & 1)
						   : allowed >> count == 0)
			sim_history_violate(
				&sim->history, 5,
				"partition %u has %u copies, against an acknowledged order", p,
				count);
	}
}

void sim_change_copies(struct sim *sim)
{
	struct prng *prng = &sim->copies_prng;
	uint32_t index = prng_below(prng, sim->node_count);

	if (sim->options.copies == SIM_COPIES_ANY && prng_below(prng, CHANGE_STEPS) == 0)
		sim_order_copies(sim, index);
}

static struct node_instance instance_of(const struct sim_node *node)
{
	return (struct node_instance){ node->id, gossip_self(node->gossip)->generation };
}

void sim_prove_death(struct sim *sim, uint32_t index)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_event event = {
			.kind = EVENT_PROOF,
			.node = i,
			.from = index,
			.instance = sim->servers[i].instance,
			.number = instance_of(sim->servers[index].node).generation
		};

		if (i != index && !sim_is_cut(sim, &event))
			sim_push(sim, event, 1 + prng_below(&sim->copies_prng, PROOF_US_MAX), NULL,
				 0);
	}
}

void sim_announce_death(struct sim *sim, uint32_t index)
{
	if ((sim_has_copies(sim) || sim->options.is_cache) &&
	    (!sim->options.script || sim->options.script->draws_steps) &&
	    prng_below(&sim->copies_prng, 2) == 0)
		sim_prove_death(sim, index);
}

/* ---- what the members have voted ---- */

static const struct partition_entry *accepted_by(const struct sim_node *node, uint32_t partition)
{
	return cluster_entry(node->cluster, partition);
}

/* The newest entry that any member has accepted; epoch 0: there is none, or the partition has changed its owner without votes since. */
static struct partition_entry find_newest(const struct sim *sim, uint32_t partition)
{
	struct partition_entry newest = { 0 };
	uint32_t epoch = 0;

	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;

		if (!node)
			continue;
		if (partition_entry_compare(accepted_by(node, partition), &newest) > 0)
			newest = *accepted_by(node, partition);
		epoch = RTE_MAX(epoch, partition_map_epoch(gossip_map(node->gossip), partition));
	}
	return newest.epoch >= epoch ? newest : (struct partition_entry){ 0 };
}

/* Whether an instance that the entry names outlives node 'index'. */
static bool has_survivor(const struct sim *sim, uint32_t index, const struct partition_entry *entry)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;
		struct node_instance instance;

		if (i == index || !node)
			continue;
		instance = instance_of(node);
		if (partition_entry_names(entry, &instance))
			return true;
	}
	return false;
}

static void note_proposal(struct sim_proposals *sent, const struct proposal *proposal)
{
	int order = partition_entry_compare(&proposal->expected, &sent->expected);

	if (order < 0)
		return;
	if (order > 0)
		*sent = (struct sim_proposals){ .expected = proposal->expected };
	for (uint32_t i = 0; i < sent->count; i++) {
		if (memcmp(&sent->entries[i], &proposal->next, sizeof(proposal->next)) == 0)
			return;
	}
	if (sent->count < RTE_DIM(sent->entries))
		sent->entries[sent->count++] = proposal->next;
}

/* The table has decided which command follows a death. Only one that leaves no survivor excuses a loss. */
static void judge_late_commit(struct sim *sim, uint32_t index, uint32_t partition)
{
	struct sim_proposals *late = &sim->late_proposals[partition];
	const struct partition_entry *entry = accepted_by(sim->servers[index].node, partition);

	if (late->count == 0 || partition_entry_compare(entry, &late->expected) <= 0)
		return;
	for (uint32_t i = 0; i < late->count; i++) {
		if (memcmp(entry, &late->entries[i], sizeof(*entry)) == 0 &&
		    !has_survivor(sim, sim->node_count, entry))
			sim_history_forget(&sim->history, partition);
	}
	late->count = 0;
}

void sim_note_proposals(struct sim *sim, uint32_t index)
{
	const struct replica_manager *manager =
		migrator_manager(sim->servers[index].node->migrator);

	for (uint32_t p = 0; p < sim->partition_count; p++)
		judge_late_commit(sim, index, p);
	for (uint32_t p = 0; manager->replica && sim_has_copies(sim) && p < sim->partition_count;
	     p++) {
		const struct replica *replica = &manager->replica[p];

		if (replica_proposal_is(replica, PROPOSAL_OPEN) && !replica->proposal.is_held)
			note_proposal(&sim->proposals[p], &replica->proposal);
	}
}

/* Until the entry changes, the table may commit any command that was sent for it, also after the death of its sender. */
static void note_late_proposal(struct sim *sim, uint32_t partition,
			       const struct partition_entry *newest)
{
	if (partition_entry_compare(&sim->proposals[partition].expected, newest) >= 0 &&
	    !sim->forgives_nothing)
		sim->late_proposals[partition] = sim->proposals[partition];
}

/* By votes alone, not by what a node has: a backup that was named too early, or has dropped its data, is no excuse. */
bool sim_must_survive(struct sim *sim, uint32_t index, uint32_t partition, bool *is_voted)
{
	const struct partition_entry newest = find_newest(sim, partition);

	*is_voted = newest.epoch != 0 && sim_has_copies(sim);
	if (*is_voted && has_survivor(sim, index, &newest)) {
		note_late_proposal(sim, partition, &newest);
		sim->result->counts.survivals += newest.owner.id == sim_node_id(index);
		return true;
	}
	sim->result->counts.losses += *is_voted;
	return sim->forgives_nothing;
}

static bool is_in_newest_era(const struct sim *sim, const struct sim_node *node)
{
	return node && cluster_uses_table(node->cluster) &&
	       raft_term_compare(cluster_raft(node->cluster)->saved.base.era, sim->era) == 0;
}

bool sim_is_stranded(const struct sim *sim, uint32_t index)
{
	const struct sim_node *node = sim->servers[index].node;

	if (!node || !cluster_uses_table(node->cluster) || is_in_newest_era(sim, node) ||
	    !raft_is_voter(cluster_raft(node->cluster)))
		return false;
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct table_member *row;

		if (!is_in_newest_era(sim, sim->servers[i].node))
			continue;
		row = cluster_table_find(cluster_table_of(sim->servers[i].node->cluster), node->id);
		return !row ||
		       (row->standing == TABLE_EXPIRED && sim->servers[index].off_instance != 0);
	}
	return false;
}

void sim_forget_commits(struct sim *sim)
{
	for (uint32_t p = 0; sim_has_copies(sim) && p < sim->partition_count; p++) {
		bool is_remembered = sim->forgives_nothing;

		for (uint32_t i = 0; i < sim->node_count; i++) {
			const struct sim_node *node = sim->servers[i].node;

			is_remembered |= node && !sim_is_stranded(sim, i) &&
					 has_survivor(sim, sim->node_count, accepted_by(node, p));
		}
		if (!is_remembered)
			sim_history_forget(&sim->history, p);
	}
}

const struct node_instance *sim_find_last_owner(const struct sim *sim, uint32_t index,
						uint32_t partition)
{
	const struct sim_node *node = sim->servers[index].node;
	const struct partition_entry *own = cluster_own_entry(node->cluster, partition);
	const struct partition_entry newest = find_newest(sim, partition);
	const struct node_instance instance = instance_of(node);

	if (newest.epoch == 0 || !partition_entry_names(&newest, &instance) ||
	    partition_entry_compare(own, &newest) < 0 || has_survivor(sim, index, &newest))
		return NULL;
	return &own->owner;
}

static struct manager_view view_of(const struct sim_node *node, uint32_t partition)
{
	return manager_view(migrator_manager(node->migrator), partition);
}

bool sim_is_vacated(const struct sim *sim, uint32_t partition, uint32_t epoch)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;

		if (node && node->migrator &&
		    recovery_stage(node->cluster, partition) != RECOVERY_IDLE &&
		    (recovery_stage(node->cluster, partition) < RECOVERY_CLEARED ||
		     recovery_at(node->cluster, partition)->epoch >= epoch))
			return true;
	}
	return false;
}

/* That it has all data is checked by the clients. */
void sim_check_promotion(struct sim *sim, uint32_t index, uint32_t partition, uint32_t epoch)
{
	const struct sim_node *node = sim->servers[index].node;
	const struct partition_entry newest = find_newest(sim, partition);

	if (newest.epoch == epoch && newest.owner.id != node->id)
		sim_history_violate(&sim->history, 11,
				    "node %u serves partition %u in epoch %u, which the members "
				    "gave to another",
				    index, partition, epoch);
}

/* ---- cluster.copies_min ---- */

/* The node's own, and those that its worker waits for. */
static uint32_t count_copies(const struct sim_node *node, uint32_t partition)
{
	const struct replication *replication = sim_node_core_of(node, partition)->replication;
	uint32_t count = 1;

	for (uint32_t slot = 0; replication && slot < COPY_SLOTS; slot++)
		count += replication->out[partition].slots[slot].is_needed;
	return count;
}

void sim_note_copies(struct sim *sim, uint32_t index)
{
	const struct sim_node *node = sim->servers[index].node;

	for (uint32_t p = 0; node && sim->options.copies_min > 1 && p < sim->partition_count; p++) {
		if (count_copies(node, p) >= sim->options.copies_min)
			sim->history.copied_us[p] = sim->now_us;
	}
}

/* ---- at the end ---- */

bool sim_is_backup(const struct sim_node *node, uint32_t partition)
{
	return view_of(node, partition).role == MANAGER_FOLLOWING;
}

bool sim_are_copies_settled(const struct sim *sim, uint32_t partition)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < sim->node_count; i++)
		count += sim->servers[i].node && sim_is_backup(sim->servers[i].node, partition);
	for (uint32_t i = 0; i < sim->node_count && !sim->history.is_evicting; i++) {
		const struct sim_node *node = sim->servers[i].node;
		const struct node *backups[BACKUP_COUNT_MAX];

		if (node && (!manager_is_settled(migrator_manager(node->migrator), partition) ||
			     count != RTE_MIN(cluster_backups_wanted(node->cluster),
					      sim_manager_count(sim) - 1) ||
			     (count > 0 &&
			      cluster_find_backups(node->cluster, partition, backups) != count)))
			return false;
	}
	return true;
}
