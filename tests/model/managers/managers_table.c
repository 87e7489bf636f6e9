/* SPDX-License-Identifier: BSD-3-Clause */
/* The table is one object that applies commands in the order of their arrival. Each node has a copy that may lag, and a lease. */
#include <stdlib.h>

#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "tests/model/managers/managers.h"

/* This is longer than a member takes to count as dead, so an operator can claim while the lease of the other end still runs.
 * It is so short that the wait for an expiry fits into OUTAGE_MS. The product's wait does not, so the search shows only that it ends.
 */
#define LEASE_MS 3500u

/* ---- tables as bytes ---- */

static const struct cluster_table *show(struct cluster_table *table,
					const struct table_image *image)
{
	table->entries[0] = image->entry;
	for (uint32_t i = 0; i < NODES; i++)
		table->members[i].standing = image->standings[i];
	return table;
}

static struct cluster_table *create_table(void)
{
	struct cluster_table *table = cluster_table_create(1);

	if (!table)
		abort();
	table->member_end = NODES;
	for (uint32_t i = 0; i < NODES; i++)
		table->members[i].instance = instance_of(i);
	return table;
}

void table_init(struct model *model)
{
	struct state *state = &model->state;

	model->table = create_table();
	state->table.entry = (struct partition_entry){ .epoch = 1, .owner = instance_of(0) };
	for (uint32_t i = 0; i < NODES; i++) {
		state->table.standings[i] = TABLE_ACTIVE;
		state->asked_ms[i] = state->now_ms;
	}
	for (uint32_t i = 0; i < NODES; i++) {
		model->hosts[i].table = create_table();
		state->sites[i].table = state->table;
		state->sites[i].current_ms = state->now_ms;
	}
}

/* ---- the committed table ---- */

/* All three nodes vote, and two that hear each other have a leader at once. */
static bool has_quorum(const struct state *state)
{
	for (uint32_t i = 0; i < NODES; i++) {
		if (bus_carries(state, i, (i + 1) % NODES) &&
		    bus_carries(state, (i + 1) % NODES, i))
			return true;
	}
	return false;
}

/* 'asked_ms' is the time of the ask that the message grants, or 0. */
static void send_table(struct state *state, uint32_t to, uint64_t asked_ms)
{
	struct message *message;

	if (!bus_reaches(state, to))
		return;
	message = bus_enqueue(state, MESSAGE_TABLE, LEADER, to);
	message->news.table = state->table;
	message->news.asked_ms = asked_ms;
}

static void check_planned_commit(struct model *model)
{
	const struct state *state = &model->state;

	if (model->copies == 1 || state->victim != NODES)
		return;
	for (uint32_t i = 0; i < NODES; i++) {
		if (state->sites[i].worker.access != PARTITION_BY_ROUTE)
			model->violation = "invariant 30: a parked request waits for a commit";
	}
	if (state->is_cancelled && state->table.entry.owner.id != id_of(0))
		model->violation = "invariant 30: a cancelled move changes the owner";
}

/* Each commit goes to the active members. Rows have no versions here, because only the leader sets them and it is never late. */
static void commit(struct model *model, const struct table_command *command)
{
	struct state *state = &model->state;

	show(model->table, &state->table);
	if (!has_quorum(state) || !cluster_table_apply(model->table, 0, command))
		return;
	state->table.index++;
	state->table.entry = model->table->entries[0];
	check_planned_commit(model);
	for (uint32_t i = 0; i < NODES; i++)
		state->table.standings[i] = model->table->members[i].standing;
	for (uint32_t i = 0; i < NODES; i++) {
		if (state->table.standings[i] == TABLE_ACTIVE)
			send_table(state, i, 0);
	}
}

void table_take_command(struct model *model, const struct sent_command *sent)
{
	commit(model, &(struct table_command){ .verb = sent->verb,
					       .instance = sent->instance,
					       .epoch = sent->epoch,
					       .change = sent->change,
					       .next = sent->next });
}

static void set_standing(struct model *model, uint32_t index, enum table_standing standing)
{
	if (model->state.table.standings[index] != standing)
		commit(model, &(struct table_command){ .verb = TABLE_SET_MEMBER,
						       .member = { .instance = instance_of(index),
								   .standing = standing } });
}

/* An instance expires one tick after its last lease. The product waits longer, because its clocks
 * may differ.
 */
void table_tick(struct model *model)
{
	const struct state *state = &model->state;

	for (uint32_t i = 0; i < NODES; i++) {
		if (state->now_ms > state->asked_ms[i] + LEASE_MS)
			set_standing(model, i,
				     state->table.standings[i] == TABLE_ACTIVE ? TABLE_SUSPENDED
									       : TABLE_EXPIRED);
	}
}

/* ---- a node's copy ---- */

static bool reaches_leader(const struct host *host)
{
	return !(host->site->defects & DEFECT_BUS_OUT) && has_quorum(&host->model->state);
}

/* A lease is a confirmed read, so a node whose copy lags gets it only together with the newer table. */
static void ask_for_lease(const struct host *host)
{
	struct state *state = &host->model->state;

	if (!reaches_leader(host) || !bus_reaches(state, host->index))
		return;
	state->asked_ms[host->index] = state->now_ms;
	set_standing(host->model, host->index, TABLE_ACTIVE);
	if (host->site->table.index == state->table.index)
		host->site->current_ms = state->now_ms;
	else
		send_table(state, host->index, state->now_ms);
}

/* This follows end_proven_instances() of the product. */
static void end_proven_instances(struct host *host)
{
	for (uint32_t i = 0; i < NODES; i++) {
		if (host->site->sights[i].has_ended && host_suspects(host, i))
			cluster_propose((struct cluster *)host,
					&(struct table_command){ .verb = TABLE_END_INSTANCE,
								 .instance = instance_of(i) });
	}
}

void table_tick_host(struct host *host)
{
	ask_for_lease(host);
	end_proven_instances(host);
}

/* This follows copy_owners() of the product. */
static void copy_owner(struct site *site)
{
	const struct partition_entry *entry = &site->table.entry;

	if (entry->epoch == site->owner.epoch && entry->owner.id == site->owner.owner)
		return;
	site->is_outdated |= site->is_held;
	site->owner.epoch = entry->epoch;
	site->owner.owner = entry->owner.id;
}

void table_take_news(const struct host *host, const struct table_news *news)
{
	struct site *site = host->site;

	site->current_ms = RTE_MAX(site->current_ms, news->asked_ms);
	if (news->table.index <= site->table.index)
		return;
	site->table = news->table;
	copy_owner(site);
}

bool table_gives_lease(const struct host *host)
{
	return host->site->table.standings[host->index] == TABLE_ACTIVE &&
	       host->model->state.now_ms < host->site->current_ms + LEASE_MS;
}

/* ---- in place of cluster_entries.c ---- */

const struct cluster_table *cluster_table_of(const struct cluster *cluster)
{
	const struct host *host = host_of(cluster);

	return show(host->table, &host->site->table);
}

const struct partition_entry *cluster_entry(const struct cluster *cluster,
					    uint32_t partition __rte_unused)
{
	const struct host *host = host_of(cluster);

	return &host->site->table.entry;
}

const struct partition_entry *cluster_own_entry(const struct cluster *cluster, uint32_t partition)
{
	static const struct partition_entry none;
	const struct host *host = host_of(cluster);
	const struct partition_entry *entry = cluster_entry(cluster, partition);
	const struct node_instance self = instance_of(host->index);

	return partition_entry_names(entry, &self) ? entry : &none;
}

bool cluster_is_voted_out(const struct cluster *cluster, uint32_t partition)
{
	const struct host *host = host_of(cluster);
	const struct partition_entry *entry = cluster_entry(cluster, partition);
	bool is_another = entry->owner.id != id_of(host->index);

	return is_another || host->site->is_outdated;
}

bool cluster_is_active(const struct cluster *cluster, const struct node_instance *instance)
{
	const struct cluster_table *table = cluster_table_of(cluster);

	return !table || cluster_table_standing_of(table, instance) == TABLE_ACTIVE;
}

/* The model's leader is none of the replica managers. */
const struct raft *cluster_raft(const struct cluster *cluster __rte_unused)
{
	static const struct raft raft;

	return &raft;
}

void cluster_propose(struct cluster *cluster, const struct table_command *command)
{
	const struct host *host = host_of(cluster);
	struct sent_command *sent;

	if (!cluster_table_allows(cluster_table_of(cluster), command) || !reaches_leader(host))
		return;
	sent = &bus_enqueue(&host->model->state, MESSAGE_COMMAND, host->index, LEADER)->command;
	sent->verb = command->verb;
	sent->instance = command->instance;
	sent->epoch = command->epoch;
	sent->change = command->change;
	sent->next = command->next;
}

void cluster_send_proposals(struct cluster *cluster __rte_unused)
{
}

void cluster_ask_voters(struct cluster *cluster)
{
	ask_for_lease(host_of(cluster));
}

bool cluster_has_reached_voters(const struct cluster *cluster, uint64_t since_ms)
{
	return host_of(cluster)->site->current_ms >= since_ms;
}
