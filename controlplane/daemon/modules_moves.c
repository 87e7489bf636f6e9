/* SPDX-License-Identifier: BSD-3-Clause */
/* Starts and stops what moves partitions: the migrator, the balancer and the driver of plans. */
#include <stdio.h>

#include "controlplane/daemon/modules.h"

void daemon_rebalance(void *context)
{
	struct daemon *daemon = context;
	struct partition_set claimed;

	if (daemon->steering.rebalancer)
		rebalance_driver_run(daemon->steering.rebalancer, &claimed);
}

static int start_migrator(struct daemon *daemon, char *error)
{
	const struct migrator_daemon_options options = {
		.options = daemon->options,
		.base = control_loop_base(daemon->loop),
		.cluster = daemon->cluster,
		.bus = cluster_daemon_bus(daemon->membership),
		.dataplane = daemon->dataplane,
		.world = &daemon->process->world,
		.log = daemon->log,
		.ended = daemon_rebalance,
		.context = daemon,
	};

	return migrator_daemon_create(&daemon->migrations, &options, error, ERROR_SIZE);
}

/* Once the workers have stopped: nothing is under way in the data plane. */
static void stop_migrator(struct daemon *daemon)
{
	migrator_daemon_destroy(daemon->migrations);
}

static double hottest_key(void *context, struct node_key *key)
{
	const struct daemon *daemon = context;

	return daemon->inspection.log ? request_log_hottest(daemon->inspection.log, key) : 0;
}

static void balance(void *context)
{
	const struct daemon *daemon = context;

	if (daemon->balancer)
		balancer_run(daemon->balancer);
}

/* Also a node by itself shows the load of its partitions. */
static int start_balancer(struct daemon *daemon, char *error)
{
	const struct options *set = daemon->options;
	const struct balancer_options options = {
		.world = &daemon->process->world,
		.log = daemon->log,
		.cluster = daemon->cluster,
		.dataplane = daemon->dataplane,
		.settings = { .lasting_ms = set->cluster_balance_ms,
			      .moves_per_hour = set->cluster_balance_moves == OPTION_AUTO
							? set->storage_partitions
							: set->cluster_balance_moves,
			      .floor = set->cluster_balance_floor },
		.context = daemon,
		.hottest = hottest_key,
	};

	snprintf(error, ERROR_SIZE, "out of memory");
	if (control_loop_every(daemon->loop, BALANCER_TICK_MS, balance, daemon) == 0)
		daemon->balancer = balancer_create(&options);
	return daemon->balancer ? 0 : -1;
}

static void stop_balancer(struct daemon *daemon)
{
	balancer_destroy(daemon->balancer);
	daemon->balancer = NULL;
}

/* A node by itself has nobody to pass requests on to, and nothing to balance. */
static int start_steering(struct daemon *daemon, char *error)
{
	struct migration_routes *steering = &daemon->steering;
	const struct admin_relay_options relay = {
		.base = control_loop_base(daemon->loop),
		.transport = cluster_daemon_bus(daemon->membership),
		.routes = migration_relay_routes,
		.context = steering,
		.world = &daemon->process->world,
	};
	const struct rebalance_driver_options driver = {
		.world = &daemon->process->world,
		.log = daemon->log,
		.cluster = daemon->cluster,
		.migrator = migrator_daemon_migrator(daemon->migrations),
		.seed = world_random_u64(&daemon->process->world),
	};

	*steering = (struct migration_routes){
		.cluster = daemon->cluster,
		.migrator = driver.migrator,
		.balancer = daemon->balancer,
		.dataplane = daemon->dataplane,
		.reader = migrator_daemon_reader(daemon->migrations),
		.world = &daemon->process->world,
		.rate.lasting = daemon->options->migration_rate,
		.total_rate.lasting = daemon->options->migration_total_rate,
	};
	snprintf(error, ERROR_SIZE, "out of memory");
	if (!relay.transport)
		return 0;
	if (admin_relay_create(&steering->relay, &relay) != 0)
		return -1;
	if (rebalance_driver_create(&steering->rebalancer, &driver) == 0 &&
	    control_loop_every(daemon->loop, REBALANCE_DRIVER_TICK_MS, daemon_rebalance, daemon) ==
		    0)
		return 0;
	rebalance_driver_destroy(steering->rebalancer);
	admin_relay_destroy(steering->relay);
	return -1;
}

static void stop_steering(struct daemon *daemon)
{
	rebalance_driver_destroy(daemon->steering.rebalancer);
	daemon->steering.rebalancer = NULL;
	admin_relay_destroy(daemon->steering.relay);
}

static int start_migrations(struct daemon *daemon, char *error)
{
	snprintf(error, ERROR_SIZE, "out of memory");
	return migrator_daemon_start(daemon->migrations);
}

/* The other ends are told as long as everything works. */
static void stop_migrations(struct daemon *daemon)
{
	migrator_daemon_stop(daemon->migrations, MIGRATIONS_MS_MAX);
}

const struct module module_migrator = { "migrator", start_migrator, stop_migrator };
const struct module module_balancer = { "balancer", start_balancer, stop_balancer };
const struct module module_steering = { "steering", start_steering, stop_steering };
const struct module module_migrations = { "migrations", start_migrations, stop_migrations };
