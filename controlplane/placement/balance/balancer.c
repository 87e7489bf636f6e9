/* SPDX-License-Identifier: BSD-3-Clause */
/* What every member does: it reports its load, and notes the moves by load. */
#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/placement/balance/balancer_state.h"
#include "controlplane/placement/contract.h"
#include "dataplane/wire/wire_partition.h"

/* Enough for the most partitions in a second, and few enough to leave room for votes in the planner's socket. */
#define REPORTS_PER_TICK 16u
/* Members' records may announce a move for so long after its plan has ended. */
#define YIELD_MS 5000u

static_assert(REPORTS_PER_TICK * LOAD_ROW_MAX * (BALANCER_SECOND_MS / BALANCER_TICK_MS) >=
		      PARTITION_COUNT_MAX,
	      "a round takes a second at most");

static uint64_t self_of(const struct balancer *balancer)
{
	return membership_self(balancer->members)->id;
}

/* Each new table comes by here, because a move may be over before the next tick. */
static void see_goals(void *context)
{
	struct balancer *balancer = context;
	struct cluster *cluster = balancer->options.cluster;
	const struct cluster_table *table = cluster_table_of(cluster);
	struct partition_set yielding;

	if (!table->plan.is_by_load || table->partition_count != balancer->partition_count)
		return;
	yielding = *placement_yielding(cluster);
	for (uint32_t p = partition_set_next(&table->open_goals, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(&table->open_goals, p + 1)) {
		if (!table->goals[p].moves_owner)
			continue;
		partition_set_add(&yielding, p);
		move_ledger_note(balancer->ledger, balancer_now(balancer), table->plan.number, p,
				 table->entries[p].owner.id);
	}
	placement_set_yielding(cluster, &yielding);
	balancer->yields_until_ms = balancer_now(balancer) + YIELD_MS;
}

static void hear(void *context, uint64_t id, const struct load_report *message)
{
	struct balancer *balancer = context;

	if (cluster_owners(balancer->options.cluster)->partition_count ==
		    balancer->partition_count &&
	    balancer->planning)
		load_table_take(balancer->planning->table, balancer_now(balancer),
				cluster_owners(balancer->options.cluster), id, message);
}

uint64_t balancer_own_load(const struct balancer *balancer, uint32_t partition)
{
	return load_meter_load(balancer->meter, partition);
}

static void announce(struct balancer *balancer)
{
	struct node_balance balance = membership_self(balancer->members)->balance;

	balance.hot_key = balancer->planning ? balancer->planning->hot_key : (struct node_key){ 0 };
	cluster_announce_balance(balancer->options.cluster, &balance);
}

static void forget_plan(struct balancer *balancer)
{
	balancer->yields_until_ms = 0;
	placement_set_yielding(balancer->options.cluster, &(struct partition_set){ { 0 } });
}

static void begin_second(struct balancer *balancer, uint64_t now_ms)
{
	const struct balancer_options *options = &balancer->options;
	struct node_key hottest = { 0 };
	double per_s = options->hottest(options->context, &hottest);
	const uint32_t hot = wire_place_key(hottest.bytes, hottest.size, balancer->partition_count,
					    cluster_owners(options->cluster)->has_slots);

	balancer->second_at_ms =
		MAX(balancer->second_at_ms, now_ms - BALANCER_TICK_MS) + BALANCER_SECOND_MS;
	load_meter_read(balancer->meter, now_ms, cluster_held(options->cluster), &hottest, hot,
			per_s);
	if (placement_planner(options->cluster)->id != self_of(balancer))
		planning_end(balancer);
	else if (!balancer->planning)
		planning_begin(balancer);
}

static void report(struct balancer *balancer)
{
	struct cluster *cluster = balancer->options.cluster;
	struct load_report message;

	for (uint32_t i = 0; i < REPORTS_PER_TICK && load_meter_report(balancer->meter, &message);
	     i++)
		placement_tell_load(cluster, placement_planner(cluster)->id, &message);
}

void balancer_run(struct balancer *balancer)
{
	enum cluster_phase phase = cluster_phase(balancer->options.cluster);
	uint64_t now_ms = balancer_now(balancer);
	bool is_new_second = now_ms >= balancer->second_at_ms;

	if ((phase != CLUSTER_MEMBER && phase != CLUSTER_LEAVING) ||
	    cluster_owners(balancer->options.cluster)->partition_count != balancer->partition_count)
		return;
	if (is_new_second)
		begin_second(balancer, now_ms);
	report(balancer);
	if (balancer->planning && is_new_second)
		planning_run(balancer);
	announce(balancer);
	if (balancer->yields_until_ms != 0 && now_ms >= balancer->yields_until_ms)
		forget_plan(balancer);
}

struct balancer *balancer_create(const struct balancer_options *options)
{
	uint32_t count = cluster_config_of(options->cluster)->partition_count;
	struct balancer *balancer = malloc(sizeof(*balancer));
	uint64_t now_ms = world_now_ms(options->world);

	if (!balancer)
		return NULL;
	*balancer = (struct balancer){
		.options = *options,
		.members = cluster_members(options->cluster),
		.partition_count = count,
		.meter = load_meter_create(options->dataplane, count, now_ms),
		/* so that nodes that start together do not report together */
		.second_at_ms = now_ms + BALANCER_TICK_MS +
				world_random_u64(options->world) % BALANCER_SECOND_MS,
		.ledger = calloc(count, sizeof(struct move_ledger)),
	};
	if (!balancer->meter || !balancer->ledger) {
		balancer_destroy(balancer);
		return NULL;
	}
	placement_listen_to_load(options->cluster,
				 (struct placement_load_listener){ balancer, hear, see_goals });
	return balancer;
}

void balancer_destroy(struct balancer *balancer)
{
	if (!balancer)
		return;
	placement_listen_to_load(balancer->options.cluster, (struct placement_load_listener){ 0 });
	planning_end(balancer);
	free(balancer->meter);
	free(balancer->ledger);
	free(balancer);
}
