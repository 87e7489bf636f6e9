/* SPDX-License-Identifier: BSD-3-Clause */
/* What every member does: it reports its load, and hears plans. */
#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/balance/balancer_state.h"

/* Enough for the most partitions in a second, and few enough to leave room for votes in the planner's socket. */
#define REPORTS_PER_TICK 16u
/* A plan that is not repeated for so long is over. */
#define PLAN_FRESH_MS 5000u

static_assert(REPORTS_PER_TICK * LOAD_ROW_MAX * (BALANCER_SECOND_MS / BALANCER_TICK_MS) >=
		      PARTITION_COUNT_MAX,
	      "a round takes a second at most");

static uint64_t self_of(const struct balancer *balancer)
{
	return membership_self(balancer->members)->id;
}

static void hear_plan(struct balancer *balancer, uint64_t id, const struct load_plan *plan)
{
	const struct node *planner = cluster_planner(balancer->options.cluster);
	const struct node_life life = { planner->id, planner->generation };
	uint64_t now_ms = balancer_now(balancer);

	if (id != life.id ||
	    (node_life_equals(&life, &balancer->heard_from) &&
	     plan->serial <= balancer->heard.serial) ||
	    (plan->move_count > 0 &&
	     plan->moves[plan->move_count - 1].partition >= balancer->map->partition_count))
		return;
	balancer->heard = *plan;
	balancer->heard_from = life;
	balancer->heard_until_ms = now_ms + PLAN_FRESH_MS;
	for (const struct load_move *move = plan->moves; move < plan->moves + plan->move_count;
	     move++) {
		partition_set_add(&balancer->yielding, move->partition);
		if (!move_ledger_note(balancer->ledger, now_ms, plan->number, move))
			continue;
		if (move->from == self_of(balancer) || move->to == self_of(balancer))
			partition_set_add(&balancer->awaited, move->partition);
		else
			partition_set_remove(&balancer->awaited, move->partition);
	}
	cluster_set_yielding(balancer->options.cluster, &balancer->yielding);
}

static void hear(void *context, uint64_t id, const struct load_message *message)
{
	struct balancer *balancer = context;

	if (balancer->map->partition_count != balancer->partition_count)
		return;
	if (message->is_plan)
		hear_plan(balancer, id, &message->plan);
	else if (balancer->planning)
		load_table_take(balancer->planning->table, balancer_now(balancer), balancer->map,
				id, &message->report);
}

const struct load_plan *balancer_plan(const struct balancer *balancer)
{
	return balancer && balancer->heard.move_count > 0 &&
			       balancer_now(balancer) < balancer->heard_until_ms
		       ? &balancer->heard
		       : NULL;
}

uint64_t balancer_own_load(const struct balancer *balancer, uint32_t partition)
{
	return load_meter_load(balancer->meter, partition);
}

/* Partitions that have come since the last look, less those that have left. */
static int32_t count_arrivals(struct balancer *balancer)
{
	int32_t count = 0;

	for (uint32_t p = partition_set_next(&balancer->awaited, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(&balancer->awaited, p + 1)) {
		uint64_t to = balancer->ledger[p].last.to;

		if (partition_map_owner(balancer->map, p) != to)
			continue;
		count += to == self_of(balancer) ? 1 : -1;
		partition_set_remove(&balancer->awaited, p);
	}
	return count;
}

/* All surpluses add up to 0, so the others' tell what an earlier life of this node had. */
static int32_t recall_surplus(const struct balancer *balancer)
{
	int32_t surplus = 0;

	for (uint32_t i = 1; i < membership_index_end(balancer->members); i++) {
		const struct member *member = membership_at(balancer->members, i);

		if (member && member_may_serve_again(member))
			surplus -= member->node.balance.surplus;
	}
	return surplus;
}

static void announce(struct balancer *balancer)
{
	struct node_balance balance = membership_self(balancer->members)->balance;

	balance.surplus +=
		balancer->has_announced ? count_arrivals(balancer) : recall_surplus(balancer);
	balancer->has_announced = true;
	if (!cluster_balances_load(balancer->options.cluster))
		balance.surplus = 0;
	balance.hot_key = balancer->planning ? balancer->planning->hot_key : (struct node_key){ 0 };
	cluster_announce_balance(balancer->options.cluster, &balance);
}

static void forget_plan(struct balancer *balancer)
{
	balancer->heard_until_ms = 0;
	partition_set_clear(&balancer->awaited);
	partition_set_clear(&balancer->yielding);
	cluster_set_yielding(balancer->options.cluster, &balancer->yielding);
}

static void begin_second(struct balancer *balancer, uint64_t now_ms)
{
	const struct balancer_options *options = &balancer->options;
	struct node_key hottest = { 0 };
	double per_s = options->hottest(options->context, &hottest);

	balancer->second_at_ms =
		MAX(balancer->second_at_ms, now_ms - BALANCER_TICK_MS) + BALANCER_SECOND_MS;
	load_meter_read(balancer->meter, now_ms, options->room(options->context), &hottest, per_s);
	if (cluster_planner(options->cluster)->id != self_of(balancer))
		planning_end(balancer);
	else if (!balancer->planning)
		planning_begin(balancer);
}

static void report(struct balancer *balancer)
{
	struct cluster *cluster = balancer->options.cluster;
	struct load_message message = { .is_plan = false };

	for (uint32_t i = 0;
	     i < REPORTS_PER_TICK && load_meter_report(balancer->meter, &message.report); i++)
		cluster_tell_load(cluster, cluster_planner(cluster)->id, &message);
}

void balancer_run(struct balancer *balancer)
{
	enum cluster_phase phase = cluster_phase(balancer->options.cluster);
	uint64_t now_ms = balancer_now(balancer);
	bool is_new_second = now_ms >= balancer->second_at_ms;

	if ((phase != CLUSTER_MEMBER && phase != CLUSTER_LEAVING) ||
	    balancer->map->partition_count != balancer->partition_count)
		return;
	if (is_new_second)
		begin_second(balancer, now_ms);
	report(balancer);
	if (balancer->planning)
		planning_run(balancer, is_new_second);
	announce(balancer);
	if (balancer->heard_until_ms != 0 && now_ms >= balancer->heard_until_ms)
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
		.members = gossip_membership(cluster_gossip(options->cluster)),
		.map = gossip_map(cluster_gossip(options->cluster)),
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
	cluster_listen_to_load(options->cluster, (struct cluster_load_listener){ balancer, hear });
	return balancer;
}

void balancer_destroy(struct balancer *balancer)
{
	if (!balancer)
		return;
	cluster_listen_to_load(balancer->options.cluster, (struct cluster_load_listener){ 0 });
	planning_end(balancer);
	free(balancer->meter);
	free(balancer->ledger);
	free(balancer);
}
