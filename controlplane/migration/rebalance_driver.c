/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks, steps, imports: a few times a second. */
#include "controlplane/migration/rebalance_driver.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "controlplane/cluster/cluster_copies.h"
#include "controlplane/migration/cache_takeover.h"
#include "controlplane/migration/migrator_host.h"
#include "controlplane/migration/rebalancer.h"

#define VIEW_COUNT_MAX 256u

struct rebalance_driver {
	struct rebalance_driver_options options;
	struct rebalancer rebalancer;
	struct rebalancer_member members[NODE_COUNT_MAX]; /* of the last look */
	struct partition_set running;
	struct partition_set by_load; /* of these */
	struct partition_set unfit;   /* their last import for a rebalance found no memory */
	uint64_t deposals; /* that the rebalancer was told of */
	struct migration_view views[VIEW_COUNT_MAX];
};

static int compare_members(const void *a, const void *b)
{
	const struct rebalancer_member *left = a, *right = b;

	return (left->id > right->id) - (left->id < right->id);
}

static uint32_t look_at_members(const struct rebalance_driver *driver,
				struct rebalancer_member *members)
{
	const struct membership *membership =
		gossip_membership(cluster_gossip(driver->options.cluster));
	bool has_surpluses = cluster_balances_load(driver->options.cluster);
	uint32_t count = 0;

	for (uint32_t i = 0; i < membership_index_end(membership); i++) {
		const struct member *member = membership_living_at(membership, i);

		if (!member || count == NODE_COUNT_MAX)
			continue;
		members[count++] = (struct rebalancer_member){
			.id = member->node.id,
			.weight = member->node.weight,
			.memory_mb = member->node.memory_mb,
			.is_leaving = member->node.state == NODE_LEAVING,
			.is_suspect = member_state(member) == MEMBER_SUSPECT,
			.importing = &member->node.importing_partitions,
			.migrating = &member->node.migrating_partitions,
			.surplus = has_surpluses ? member->node.balance.surplus : 0,
		};
	}
	qsort(members, count, sizeof(*members), compare_members);
	return count;
}

static bool is_able(const struct cluster *cluster)
{
	enum cluster_phase phase = cluster_phase(cluster);

	return (phase == CLUSTER_MEMBER || phase == CLUSTER_LEAVING) &&
	       cluster_is_serving(cluster) && cluster_sees_majority(cluster);
}

/* The view borrows from the driver. */
static struct rebalancer_view look(const struct rebalance_driver *driver,
				   struct rebalancer_member *members)
{
	const struct cluster *cluster = driver->options.cluster;

	return (struct rebalancer_view){
		.self = cluster_config_of(cluster)->self.id,
		.is_auto = cluster_config_of(cluster)->auto_rebalance,
		.is_able = is_able(cluster),
		.parallel_max = driver->options.parallel_max,
		.map = gossip_map(cluster_gossip(cluster)),
		.running = &driver->running,
		.member_count = look_at_members(driver, members),
		.members = members,
		.by_load = balancer_plan(driver->options.balancer),
	};
}

static void look_at_jobs(struct rebalance_driver *driver)
{
	uint32_t count = migrator_list(driver->options.migrator, driver->views, VIEW_COUNT_MAX);

	partition_set_clear(&driver->running);
	for (uint32_t i = 0; i < count; i++) {
		if (!driver->views[i].is_source && !driver->views[i].is_backup)
			partition_set_add(&driver->running, driver->views[i].partition);
	}
}

static void tell_no_room(const struct rebalance_driver *driver, uint32_t partition)
{
	const struct node *self = gossip_self(cluster_gossip(driver->options.cluster));
	char message[160];

	snprintf(message, sizeof(message),
		 "this node has too little memory for a partition of its share: raise %s, or lower "
		 "cluster.weight",
		 room_limit_option(room_first_limit(&self->health.room, ROOM_FOR_OWNER, NULL)));
	log_warning(driver->options.log, "rebalance", message, "partition=%u", partition);
}

/* Whether the import ended in a way that does not change by trying again. A partition that does not fit is logged once. */
static bool is_final(const struct rebalance_driver *driver, const struct migration_past *past)
{
	if (past->reason == MIGRATION_OUT_OF_MEMORY &&
	    !partition_set_has(&driver->rebalancer.set_aside, past->partition))
		tell_no_room(driver, past->partition);
	return past->reason == MIGRATION_CANCELLED || past->reason == MIGRATION_OUT_OF_MEMORY;
}

/* Imports that the operator cancelled, or that did not fit, are not begun again until the members change. */
static void look_at_ended(struct rebalance_driver *driver)
{
	struct migration_past past[MIGRATOR_PAST_MAX];
	uint32_t count = migrator_past(driver->options.migrator, past, MIGRATOR_PAST_MAX);
	struct partition_set seen;

	partition_set_clear(&seen);
	for (uint32_t i = 0; i < count; i++) {
		uint32_t partition = past[i].partition;

		if (past[i].is_source || partition_set_has(&seen, partition))
			continue;
		partition_set_add(&seen, partition); /* the latest one counts */
		if (!partition_set_has(&driver->rebalancer.ordered, partition) ||
		    partition_set_has(&driver->running, partition))
			continue;
		if (past[i].reason == MIGRATION_OUT_OF_MEMORY)
			partition_set_add(&driver->unfit, partition);
		else
			partition_set_remove(&driver->unfit, partition);
		if (is_final(driver, &past[i]))
			rebalancer_set_aside(&driver->rebalancer, partition);
	}
}

/* This node takes its share again once it can serve it. */
static void look_at_deposals(struct rebalance_driver *driver)
{
	uint64_t deposals = keeper_counters(migrator_keeper(driver->options.migrator))->deposals;
	const struct node *self = gossip_self(cluster_gossip(driver->options.cluster));

	if (deposals == driver->deposals ||
	    self->health.troubles & (NODE_TROUBLE_PORT_DOWN | NODE_TROUBLE_STALLED))
		return;
	driver->deposals = deposals;
	rebalancer_deposed(&driver->rebalancer);
}

/* With copies a partition comes over the data network. */
static bool is_out_of_reach(const struct cluster *cluster, uint32_t partition)
{
	const struct gossip *gossip = cluster_gossip(cluster);

	return cluster_backups_wanted(cluster) > 0 &&
	       node_health_misses(&gossip_self(gossip)->health,
				  partition_map_owner(gossip_map(gossip), partition));
}

static void note_by_load(struct rebalance_driver *driver, const struct load_plan *plan,
			 uint32_t partition)
{
	const struct membership *members =
		gossip_membership(cluster_gossip(driver->options.cluster));
	const struct load_move *move = plan->moves;
	char name[NODE_NAME_SIZE];

	while (move->partition != partition)
		move++;
	partition_set_add(&driver->by_load, partition);
	migrator_keep_holders(driver->options.migrator, partition);
	log_info(driver->options.log, "balance", "takes a partition to level the load",
		 "partition=%u from=%s load=%" PRIu64
		 " busiest_before=%.2f busiest_after=%.2f cause=%s plan=%u",
		 partition, membership_name(members, move->from, name), move->load,
		 plan->before_percent / 100.0, plan->after_percent / 100.0,
		 plan->is_asked ? "operator" : "cluster.balance", plan->number);
}

/* Moves by load end with their plan, so that nothing more urgent waits for them. */
static void give_way(struct rebalance_driver *driver, const struct rebalancer_view *view)
{
	char error[MIGRATOR_ERROR_SIZE];

	for (uint32_t p = partition_set_next(&driver->by_load, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(&driver->by_load, p + 1)) {
		bool is_running = partition_set_has(&driver->running, p);

		if (is_running && driver->rebalancer.is_by_load)
			continue;
		if (is_running && partition_map_owner(view->map, p) != view->self) {
			if (migrator_cancel(driver->options.migrator, p, error) != 0)
				continue;
			rebalancer_refused(&driver->rebalancer, p);
		}
		partition_set_remove(&driver->by_load, p);
	}
}

static void import(struct rebalance_driver *driver, const struct rebalancer_view *view,
		   uint32_t partition)
{
	char error[MIGRATOR_ERROR_SIZE] = "its owner does not answer on the data network";

	if (!is_out_of_reach(driver->options.cluster, partition) &&
	    migrator_import(driver->options.migrator, partition, error) == 0) {
		if (driver->rebalancer.is_by_load)
			note_by_load(driver, view->by_load, partition);
		return;
	}
	log_debug(driver->options.log, "rebalance", "not yet", "partition=%u error=\"%s\"",
		  partition, error);
	rebalancer_refused(&driver->rebalancer, partition);
}

/* The planner speaks for moves by load. */
static uint32_t state_by_count(const struct rebalance_driver *driver)
{
	return driver->rebalancer.is_by_load ? REBALANCER_IDLE : driver->rebalancer.machine.state;
}

static void log_change(const struct rebalance_driver *driver, uint32_t before)
{
	uint32_t after = state_by_count(driver);

	if (before == after)
		return;
	if (after == REBALANCER_MOVING)
		log_info(driver->options.log, "rebalance", "begins", "moves=%u goal=%016" PRIx64,
			 rebalancer_moves_left(&driver->rebalancer),
			 rebalancer_goal(&driver->rebalancer));
	else if (driver->rebalancer.is_abandoned)
		log_warning(driver->options.log, "rebalance",
			    "ended, but other nodes did not take over their partitions: when all "
			    "nodes can be reached, run godwitctl rebalance");
	else if (before == REBALANCER_MOVING && after == REBALANCER_IDLE)
		log_info(driver->options.log, "rebalance", "is done");
}

void rebalance_driver_run(struct rebalance_driver *driver, struct partition_set *claimed)
{
	uint32_t orders[REBALANCER_PARALLEL_MAX];
	uint32_t before = state_by_count(driver), count;
	struct rebalancer_view view;

	cache_takeover_run(driver->options.cluster, driver->options.migrator, claimed);
	look_at_jobs(driver);
	look_at_ended(driver);
	look_at_deposals(driver);
	view = look(driver, driver->members);
	if (view.map->partition_count == 0)
		return;
	count = rebalancer_step(&driver->rebalancer, world_now_ms(driver->options.world), &view,
				orders);
	cluster_set_moves_left(
		driver->options.cluster,
		driver->rebalancer.is_by_load ? 0 : rebalancer_moves_left(&driver->rebalancer));
	give_way(driver, &view);
	log_change(driver, before);
	for (uint32_t i = 0; i < count; i++)
		import(driver, &view, orders[i]);
}

void rebalance_driver_ask(struct rebalance_driver *driver)
{
	struct node_balance balance = gossip_self(cluster_gossip(driver->options.cluster))->balance;

	balance.surplus = 0;
	cluster_announce_balance(driver->options.cluster, &balance);
	rebalancer_ask(&driver->rebalancer, world_now_ms(driver->options.world));
}

int rebalance_driver_plan(const struct rebalance_driver *driver, struct rebalance_plan *plan)
{
	struct rebalancer_member *members = calloc(NODE_COUNT_MAX, sizeof(*members));
	struct rebalancer_view view;
	int result;

	if (!members)
		return -ENOMEM;
	view = look(driver, members);
	result = rebalancer_plan(&view, plan);
	free(members);
	return result;
}

const char *rebalance_driver_state(const struct rebalance_driver *driver)
{
	if (balancer_plan(driver->options.balancer))
		return "moving";
	return state_machine_state_name(&driver->rebalancer.machine);
}

uint32_t rebalance_driver_moves_left(const struct rebalance_driver *driver)
{
	const struct load_plan *by_load = balancer_plan(driver->options.balancer);

	return by_load ? by_load->moves_left : rebalancer_moves_left(&driver->rebalancer);
}

bool rebalance_driver_has_move(const struct rebalance_driver *driver, uint32_t partition,
			       uint64_t to)
{
	return rebalancer_has_move(&driver->rebalancer, partition, to);
}

/* A move that the goal still has is repeated, and its next attempt shows whether it fits. Those that were set aside are judged here. */
bool rebalance_driver_lacks_room(struct rebalance_driver *driver)
{
	const struct keeper *keeper = migrator_keeper(driver->options.migrator);
	struct rebalancer_view view;
	struct partition_set due;

	if (partition_set_is_empty(&driver->unfit))
		return false;
	view = look(driver, driver->members);
	rebalancer_find_due(&view, &due);
	for (uint32_t p = partition_set_next(&due, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(&due, p + 1)) {
		if (!partition_set_has(&driver->unfit, p))
			partition_set_remove(&due, p);
		else if (rebalancer_has_move(&driver->rebalancer, p, view.self))
			return true;
	}
	return !keeper_has_room_for_last_offers(keeper, &due);
}

int rebalance_driver_create(struct rebalance_driver **driver,
			    const struct rebalance_driver_options *options)
{
	struct rebalance_driver *new = calloc(1, sizeof(*new));

	if (!new)
		return -ENOMEM;
	new->options = *options;
	rebalancer_init(&new->rebalancer, options->seed);
	*driver = new;
	return 0;
}

void rebalance_driver_destroy(struct rebalance_driver *driver)
{
	free(driver);
}
