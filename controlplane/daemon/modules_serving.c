/* SPDX-License-Identifier: BSD-3-Clause */
/* Starts and stops what serves clients: DPDK, the workers, the TCP ports, snapshots and the membership. */
#include <errno.h>
#include <inttypes.h>
#include <rte_eal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/daemon/host/dataplane_options.h"
#include "controlplane/daemon/host/memory_plan.h"
#include "controlplane/daemon/modules.h"
#include "controlplane/join/contract.h"
#include "controlplane/util/process_usage.h"
#include "dataplane/core/core_counters.h"
#include "dataplane/resp/resp_node.h"
#include "storage/base/version.h"

static int start_loop(struct daemon *daemon, char *error)
{
	daemon->loop = control_loop_create();
	snprintf(error, ERROR_SIZE, "out of memory");
	return daemon->loop ? 0 : -1;
}

static void stop_loop(struct daemon *daemon)
{
	control_loop_destroy(daemon->loop);
}

static int open_secrets(struct daemon *daemon, char *error)
{
	static_assert(CLUSTER_ERROR_SIZE <= ERROR_SIZE, "its errors fit");
	daemon->secrets = (struct secrets_reload){ .options = daemon->options, .log = daemon->log };
	return secrets_reload_open(&daemon->secrets, error);
}

static void close_secrets(struct daemon *daemon)
{
	secrets_reload_close(&daemon->secrets);
}

static int open_snapshot(struct daemon *daemon, char *error)
{
	const struct snapshot_daemon_options options = { .options = daemon->options,
							 .loop = daemon->loop,
							 .world = &daemon->process->world,
							 .log = daemon->log,
							 .manager = &daemon->manager,
							 .guard = &daemon->guard };

	return snapshot_daemon_create(&daemon->snapshots, &options, error, ERROR_SIZE);
}

static void close_snapshot(struct daemon *daemon)
{
	snapshot_daemon_destroy(daemon->snapshots);
	daemon->snapshots = NULL;
}

static int convert_snapshot(struct daemon *daemon, char *error)
{
	return snapshot_daemon_convert(daemon->snapshots, error, ERROR_SIZE);
}

static int start_snapshot(struct daemon *daemon, char *error)
{
	return snapshot_daemon_start(daemon->snapshots, daemon->dataplane, daemon->membership,
				     migrator_daemon_migrator(daemon->migrations), error,
				     ERROR_SIZE);
}

/* Without a file the workers serve at once, and a signal may end the start right after their first write. */
static int begin_snapshot(struct daemon *daemon, char *error)
{
	return snapshot_daemon_kept(daemon->snapshots) ? 0 : start_snapshot(daemon, error);
}

static int load_snapshot(struct daemon *daemon, char *error)
{
	return snapshot_daemon_kept(daemon->snapshots) ? start_snapshot(daemon, error) : 0;
}

/* After the workers, so that it has every write that was answered. */
static void save_snapshot(struct daemon *daemon)
{
	if (!snapshot_daemon_stop(daemon->snapshots, daemon->exit_code == EXIT_STOPPED))
		daemon->exit_code = EXIT_CANNOT_START;
}

static void log_memory(const struct daemon *daemon)
{
	if (!daemon->plan.huge_pages && daemon->options->storage_huge_pages == OPTION_SWITCH_AUTO)
		log_info(daemon->log, "memory", "uses normal pages: too few huge pages are free",
			 "needed=%" PRIu64 " free=%" PRIu64, daemon->plan.huge_pages_needed,
			 daemon->host.huge_pages_free);
}

static int start_dpdk(struct daemon *daemon, char *error)
{
	int result;

	log_memory(daemon);
	host_prefer_node(daemon->host.nic_node);
	result = eal_start(&daemon->eal_log, &daemon->plan, daemon->log, error, ERROR_SIZE);
	if (result == 0)
		log_writer_follow(daemon->process->log_writer);
	daemon->library_bytes = process_library_bytes();
	return result;
}

static void stop_dpdk(struct daemon *daemon)
{
	eal_stop(&daemon->eal_log, daemon->options->port_kind == PORT_MEMIF);
}

/* What was found, and what was made of it. */
static void log_port(const struct daemon *daemon)
{
	struct dataplane_port_status port;

	dataplane_port_status(daemon->dataplane, &port);
	log_info(daemon->log, "port", "open",
		 "device=%s driver=%s numa_node=%d mtu=%u queues=%u workers=%u steering=%s "
		 "checks_checksums=%s fills_checksums=%s addresses=%s huge_page_mib=%" PRIu64,
		 port.device, port.driver, daemon->host.nic_node, port.mtu, port.queues,
		 daemon->options->data_workers, dataplane_steered_by(&port),
		 port.checks_checksums ? "yes" : "no", port.fills_checksums ? "yes" : "no",
		 rte_eal_iova_mode() == RTE_IOVA_PA ? "physical" : "virtual",
		 daemon->plan.huge_pages ? daemon->plan.huge_page_bytes >> 20 : 0);
}

static int start_dataplane(struct daemon *daemon, char *error)
{
	struct dataplane_options options;
	int result;

	dataplane_options_make(&options, daemon->options, &daemon->plan);
	options.gauge = memory_plan_gauge(daemon->options, &daemon->host);
	options.step = &daemon->guard.step;
	options.sequence_first = version_first_sequence(world_unix_ms(&daemon->process->world));
	if (cgroup_memory_groups(&options.gauge.groups, "")) {
		result = dataplane_create(&daemon->dataplane, &options, error, ERROR_SIZE);
	} else {
		snprintf(error, ERROR_SIZE, "no memory to list the control groups");
		result = -ENOMEM;
	}
	free(options.gauge.groups.folders);
	if (result == 0)
		log_port(daemon);
	return result;
}

static void stop_dataplane(struct daemon *daemon)
{
	dataplane_destroy(daemon->dataplane);
}

static bool set_routes(void *context, struct route_table *table)
{
	struct daemon *daemon = context;

	/* New keys of the cluster always bring new routes. */
	if (dataplane_set_routes(daemon->dataplane, table) == 0 &&
	    secrets_reload_give_keys(&daemon->secrets, false) == 0) {
		/* A node that has joined opens its TCP ports now, not at the next sample. */
		if (daemon->has_all_modules)
			front_daemon_look(daemon->front);
		return true;
	}
	log_error(daemon->log, "dataplane",
		  "the workers cannot take new routes, and stop serving when their lease ends: "
		  "memory is short, or OpenSSL offers no HKDF or AES-256-GCM");
	return false;
}

static void serve_until(void *context, uint64_t until_ms)
{
	const struct daemon *daemon = context;

	dataplane_serve_until(daemon->dataplane, until_ms);
}

static void end_by_cluster(void *context, enum cluster_end why)
{
	static const enum exit_code codes[] = {
		[CLUSTER_END_LEFT] = EXIT_STOPPED,
		[CLUSTER_END_CANNOT_JOIN] = EXIT_CANNOT_START,
		[CLUSTER_END_EXCLUDED] = EXIT_EXCLUDED,
		[CLUSTER_END_YIELDS] = EXIT_STOPPED,
		[CLUSTER_END_OTHER_PARTITIONS] = EXIT_STOPPED,
	};
	struct daemon *daemon = context;

	daemon->exit_code = codes[why];
	daemon->starts_anew = why == CLUSTER_END_YIELDS || why == CLUSTER_END_OTHER_PARTITIONS;
	control_loop_end(daemon->loop);
}

static struct client_activity read_clients(void *context)
{
	const struct daemon *daemon = context;
	const struct front_node *node = front_daemon_node(daemon->front);
	struct client_activity clients = {};
	uint64_t resp[FRONT_SUM_COUNT];
	struct core_counters counters;

	dataplane_counters(daemon->dataplane, &counters);
	front_daemon_resp_counters(daemon->front, resp);
	clients.request_count = core_counters_asked(&counters) + resp[RESP_COUNT_REDIRECTIONS];
	for (uint32_t i = 0; node && i < node->front_count; i++)
		clients.gap_ms = MAX(clients.gap_ms, front_read_gap_ms(node->fronts[i]));
	return clients;
}

/* The loop also runs while modules start and stop. */
static void follow_news(void *context)
{
	struct daemon *daemon = context;

	if (!daemon->has_all_modules)
		return;
	daemon_rebalance(daemon);
	snapshot_daemon_tick(daemon->snapshots);
	daemon_tell_settled(daemon);
}

/* Before the workers run: a member of a cluster owns nothing until it has joined. */
static int start_cluster(struct daemon *daemon, char *error)
{
	struct cluster_config config;
	const struct cluster_daemon_options options = {
		.config = &config,
		.base = control_loop_base(daemon->loop),
		.world = &daemon->process->world,
		.log = daemon->log,
		.votes_path = daemon->options->cluster_votes_file[0]
				      ? daemon->options->cluster_votes_file
				      : NULL,
		.snapshot_path = daemon->snapshots ? daemon->options->storage_snapshot : NULL,
		.set_routes = set_routes,
		.serve_until = serve_until,
		.dataplane = daemon->dataplane,
		.read_clients = read_clients,
		.follow_news = follow_news,
		.end = end_by_cluster,
		.context = daemon
	};
	int result;

	result = cluster_config_make(&config, daemon->options, &daemon->process->world, error,
				     ERROR_SIZE);
	config.self.datagram_size_max = dataplane_datagram_size_max(daemon->dataplane);
	config.has_snapshots = daemon->snapshots != NULL;
	config.snapshot = snapshot_daemon_kept(daemon->snapshots);
	if (result == 0)
		result = cluster_daemon_create(&daemon->membership, &options, error, ERROR_SIZE);
	if (result == 0)
		daemon->cluster = cluster_daemon_cluster(daemon->membership);
	return result;
}

static void end_for_address(void *context, struct node_address address)
{
	struct daemon *daemon = context;

	if (daemon->is_stopping)
		return;
	daemon->process->address_found = address;
	daemon->exit_code = EXIT_STOPPED;
	daemon->starts_anew = true;
	control_loop_end(daemon->loop);
}

static int start_names(struct daemon *daemon, char *error)
{
	const struct seed_lookup_options options = { .options = daemon->options,
						     .base = control_loop_base(daemon->loop),
						     .cluster = daemon->cluster,
						     .log = daemon->log,
						     .start_anew = end_for_address,
						     .context = daemon };

	snprintf(error, ERROR_SIZE, "out of memory");
	return seed_lookup_start(&daemon->names, &options);
}

static void stop_names(struct daemon *daemon)
{
	seed_lookup_stop(daemon->names);
}

static void stop_cluster(struct daemon *daemon)
{
	cluster_daemon_say_goodbye(daemon->membership);
	cluster_daemon_destroy(daemon->membership);
}

static int start_tickets(struct daemon *daemon, char *error)
{
	daemon->secrets.cluster = daemon->cluster;
	daemon->secrets.dataplane = daemon->dataplane;
	snprintf(error, ERROR_SIZE, "memory is short, or OpenSSL offers no HKDF or AES-256-GCM");
	return secrets_reload_give_keys(&daemon->secrets, true);
}

static void stop_tickets(struct daemon *daemon)
{
	daemon->secrets.dataplane = NULL;
}

static int start_front(struct daemon *daemon, char *error)
{
	const struct front_daemon_options options = { daemon->options,     daemon->dataplane,
						      daemon->cluster,     daemon->log,
						      daemon->secrets.tls, daemon->secrets.users };

	return front_daemon_create(&daemon->front, &options, error, ERROR_SIZE);
}

static void stop_front(struct daemon *daemon)
{
	front_daemon_destroy(daemon->front);
	daemon->front = NULL; /* The cluster still asks for the clients. */
}

static int start_workers(struct daemon *daemon, char *error)
{
	int result = dataplane_start(daemon->dataplane);

	snprintf(error, ERROR_SIZE, "cannot start the workers: %s", strerror(-result));
	return result;
}

static void stop_workers(struct daemon *daemon)
{
	uint64_t now_ms = world_now_ms(&daemon->process->world);

	if (now_ms < daemon->finish_by_ms)
		dataplane_drain(daemon->dataplane, (uint32_t)(daemon->finish_by_ms - now_ms));
	dataplane_stop(daemon->dataplane);
	/* The others go on without this node now, however long its files take. */
	if (cluster_is_goodbye_urgent(daemon->cluster))
		cluster_daemon_say_goodbye(daemon->membership);
}

const struct module module_loop = { "control", start_loop, stop_loop };
const struct module module_snapshot_file = { "snapshot", open_snapshot, close_snapshot };
/* The file is unlocked before the stand-in falls silent, because the next process may start then. */
const struct module module_snapshot_conversion = { "snapshot", convert_snapshot, close_snapshot };
const struct module module_dpdk = { "dpdk", start_dpdk, stop_dpdk };
const struct module module_secrets = { "secrets", open_secrets, close_secrets };
const struct module module_dataplane = { "dataplane", start_dataplane, stop_dataplane };
const struct module module_cluster = { "cluster", start_cluster, stop_cluster };
const struct module module_names = { "names", start_names, stop_names };
const struct module module_snapshot_saves = { "snapshot", begin_snapshot, save_snapshot };
const struct module module_tickets = { "tickets", start_tickets, stop_tickets };
const struct module module_front = { "front", start_front, stop_front };
const struct module module_workers = { "workers", start_workers, stop_workers };
const struct module module_snapshot_load = { "snapshot", load_snapshot, NULL };
