/* SPDX-License-Identifier: BSD-3-Clause */
/* What a node is made of, in start order; the same list reversed stops it. */
#include "controlplane/daemon/daemon.h"

#include <arpa/inet.h>
#include <assert.h>
#include <event2/event.h>
#include <inttypes.h>
#include <rte_eal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/admin/admin_http.h"
#include "controlplane/admin/admin_routes.h"
#include "controlplane/admin/admin_stand_in.h"
#include "controlplane/admin/cluster_routes.h"
#include "controlplane/admin/inspection.h"
#include "controlplane/admin/item_routes.h"
#include "controlplane/admin/migration_routes.h"
#include "controlplane/admin/node_history.h"
#include "controlplane/admin/node_probes.h"
#include "controlplane/admin/security_routes.h"
#include "controlplane/admin/status_page.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/daemon/cluster_daemon.h"
#include "controlplane/daemon/process/control_loop.h"
#include "controlplane/daemon/host/dataplane_options.h"
#include "controlplane/daemon/host/eal.h"
#include "controlplane/daemon/host/host.h"
#include "controlplane/daemon/host/host_check.h"
#include "controlplane/daemon/host/memory_plan.h"
#include "controlplane/daemon/front_daemon.h"
#include "controlplane/daemon/migrator_daemon.h"
#include "controlplane/daemon/process/node_stop.h"
#include "controlplane/daemon/secrets_reload.h"
#include "controlplane/daemon/process/service_manager.h"
#include "controlplane/snapshot/snapshot_found.h"
#include "controlplane/daemon/snapshot_daemon.h"
#include "controlplane/daemon/process/start_guard.h"
#include "controlplane/util/process_usage.h"
#include "controlplane/util/tls_context.h"
#include "controlplane/daemon/watch_daemon.h"
#include "dataplane/dataplane.h"
#include "dataplane/control_client.h"
#include "storage/version.h"

#define ERROR_SIZE 512u
/* For a start in the same process, during which the watchdog hears nothing. As TimeoutStartSec of the unit. */
#define START_ANEW_S_MAX 600u
/* A joining node waits so long for the first answer of a seed before it says that it is ready. */
#define SEED_MS_MAX 1000u
#define SAMPLE_INTERVAL_MS 1000u

/* A node that stops finishes what it has begun: it has FINISH_MS_MAX for all of that, of which what is under way to other
 * nodes takes MIGRATIONS_MS_MAX at most, requests by HTTP HTTP_MS_MAX (an item's is answered before that, one way or another),
 * sending those answers ANSWERS_MS_MAX, and requests in flight what is left. With what freeing takes it must not be more than
 * STOP_S_MAX, or it is ended.
 */
#define FINISH_MS_MAX 4500u
#define MIGRATIONS_MS_MAX 1000u
#define HTTP_MS_MAX (CORE_CLIENT_SILENCE_MS + 200u)
#define ANSWERS_MS_MAX 200u
#define STOP_S_MAX 5u

static_assert(FINISH_MS_MAX > MIGRATIONS_MS_MAX + HTTP_MS_MAX + ANSWERS_MS_MAX &&
		      FINISH_MS_MAX < STOP_S_MAX * 1000,
	      "each has its time");

/* All parts of one node. */
struct daemon {
	struct process *process;
	struct start_guard guard;
	struct options *options; /* these two are the process's */
	struct log *log;
	struct host host;
	struct eal_plan plan;
	struct eal_log eal_log;
	struct control_loop *loop;
	struct dataplane *dataplane;
	struct cluster_daemon *membership;
	struct cluster *cluster; /* of the membership */
	struct migrator_daemon *migrations;
	struct front_daemon *front;        /* NULL = off */
	struct snapshot_daemon *snapshots; /* NULL = off */
	struct balancer *balancer;
	struct migration_routes steering;
	struct watch_daemon watches;
	struct inspection inspection;
	struct security_routes security;
	uint64_t library_bytes;
	struct node_probes probes;
	struct admin_http *admin;
	struct admin_stand_in *stand_in; /* NULL while 'admin' answers, and without a snapshot */
	struct item_service *items;
	struct secrets_reload secrets;
	struct seed_lookup *names;
	struct service_manager manager;
	bool has_told_settled;
	bool starts_anew;
	bool is_stopping;
	uint64_t finish_by_ms;    /* once it stops */
	enum exit_code exit_code; /* when the cluster ended the loop */
	bool has_all_modules;     /* all have started, and none has stopped */
};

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
}

static const struct keeper *copies_of(const struct daemon *daemon)
{
	return migrator_keeper(migrator_daemon_migrator(daemon->migrations));
}

static int start_snapshot(struct daemon *daemon, char *error)
{
	return snapshot_daemon_start(daemon->snapshots, daemon->dataplane, daemon->membership,
				     copies_of(daemon), error, ERROR_SIZE);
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

/* The index grows with the items, so it cannot be told now; about a third of them is usual. */
static void log_memory(const struct daemon *daemon)
{
	uint64_t items = daemon->options->storage_memory;
	uint64_t total = daemon->host.memory_bytes;

	if (!daemon->plan.huge_pages && daemon->options->storage_huge_pages == OPTION_SWITCH_AUTO)
		log_info(daemon->log, "memory", "uses normal pages: too few huge pages are free",
			 "needed=%" PRIu64 " free=%" PRIu64, daemon->plan.huge_pages_needed,
			 daemon->host.huge_pages_free);
	if (daemon->options->node_memory_max)
		log_info(daemon->log, "memory", "the process keeps within a limit",
			 "limit_mib=%" PRIu64 " reserved_mib=%" PRIu64 " migration_jobs=%u",
			 daemon->options->node_memory_max >> 20,
			 memory_plan_reserve(daemon->options) >> 20,
			 daemon->options->migration_jobs);
	if (total && items / 3 * 4 >= total && !daemon->options->node_memory_max)
		log_warning(daemon->log, "memory",
			    "a full storage.memory would leave too little memory for the index: "
			    "lower storage.memory, or set node.memory_max",
			    "items_mib=%" PRIu64 " machine_mib=%" PRIu64, items >> 20, total >> 20);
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
	snapshot_daemon_plan(daemon->snapshots, &options);
	options.step = &daemon->guard.step;
	options.sequence_first = version_first_sequence(world_unix_ms(&daemon->process->world));
	result = dataplane_create(&daemon->dataplane, &options, error, ERROR_SIZE);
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

/* Before the workers run: a member of a cluster owns nothing until it has joined. */
static int start_cluster(struct daemon *daemon, char *error)
{
	struct cluster_config config;
	const struct cluster_daemon_options options = {
		.config = &config,
		.base = control_loop_base(daemon->loop),
		.world = &daemon->process->world,
		.log = daemon->log,
		.snapshot_path = daemon->snapshots ? daemon->options->storage_snapshot : NULL,
		.set_routes = set_routes,
		.serve_until = serve_until,
		.dataplane = daemon->dataplane,
		.end = end_by_cluster,
		.context = daemon
	};
	int result;

	seed_lookup_first(daemon->options, daemon->log);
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

static int start_names(struct daemon *daemon, char *error)
{
	snprintf(error, ERROR_SIZE, "out of memory");
	return seed_lookup_start(&daemon->names, daemon->options, control_loop_base(daemon->loop),
				 daemon->cluster, daemon->log);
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

/* Also as soon as a move has ended: the next one does not wait for a tick. */
static void rebalance(void *context)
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
		.ended = rebalance,
		.context = daemon,
	};

	return migrator_daemon_create(&daemon->migrations, &options, error, ERROR_SIZE);
}

/* Once the workers have stopped: nothing is under way in the data plane. */
static void stop_migrator(struct daemon *daemon)
{
	migrator_daemon_destroy(daemon->migrations);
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
}

/* A node whose worker stands still says nothing, and is started anew after the manager's WatchdogSec. */
static void tell_manager(const struct daemon *daemon)
{
	if (!node_watch_is_stalled(daemon->watches.node))
		service_manager_tell(&daemon->manager, "WATCHDOG=1");
	if (daemon->is_stopping)
		service_manager_ask_for_time(&daemon->manager, 2 * STOP_S_MAX);
}

/* READY=1 and the line "ready" cannot wait for this, because who starts a cluster waits for them before starting the next node. */
static void tell_settled(struct daemon *daemon)
{
	if (!daemon->probes.was_ready || daemon->has_told_settled || daemon->is_stopping ||
	    !cluster_config_of(daemon->cluster)->has_bus)
		return;
	daemon->has_told_settled = true;
	log_info(daemon->log, "node", "settled: a rolling restart may go on with the next node");
	service_manager_tell(&daemon->manager, "STATUS=serving, and settled in its cluster");
}

static void sample(void *context)
{
	struct daemon *daemon = context;
	struct rebalance_driver *rebalancer = daemon->steering.rebalancer;

	watch_daemon_sample(&daemon->watches,
			    rebalancer && rebalance_driver_lacks_room(rebalancer));
	node_probes_look(&daemon->probes);
	tell_settled(daemon);
	migration_routes_look(&daemon->steering);
	request_log_look(daemon->inspection.log);
	front_daemon_look(daemon->front);
	secrets_reload_look(&daemon->secrets);
	tell_manager(daemon);
}

/* The watch starts before the HTTP server does. */
static void read_http_counters(const void *context, uint64_t *values)
{
	const struct daemon *daemon = context;

	admin_http_counters(daemon->admin, values);
}

static int start_watch(struct daemon *daemon, char *error)
{
	const struct watch_daemon_options options = {
		.facts = { daemon->options, &daemon->process->world, daemon->log, daemon->plan.idle,
			   dataplane_has_huge_pages(daemon->dataplane) },
		.loop = daemon->loop,
		.dataplane = daemon->dataplane,
		.cluster = daemon->cluster,
		.migrator = migrator_daemon_migrator(daemon->migrations),
		.front = daemon->front,
		.snapshots = daemon->snapshots,
		.log_writer = daemon->process->log_writer,
		.http_counters = { &admin_http_counter_table, read_http_counters, daemon },
	};

	snprintf(error, ERROR_SIZE, "out of memory");
	if (control_loop_every(daemon->loop, SAMPLE_INTERVAL_MS, sample, daemon) != 0)
		return -1;
	return watch_daemon_init(&daemon->watches, &options);
}

static void stop_watch(struct daemon *daemon)
{
	watch_daemon_fini(&daemon->watches);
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
	};
	const struct rebalance_driver_options driver = {
		.world = &daemon->process->world,
		.log = daemon->log,
		.cluster = daemon->cluster,
		.migrator = migrator_daemon_migrator(daemon->migrations),
		.parallel_max = daemon->options->migration_jobs,
		.seed = world_random_u64(&daemon->process->world),
	};

	*steering = (struct migration_routes){
		.cluster = daemon->cluster,
		.migrator = driver.migrator,
		.balancer = daemon->balancer,
		.dataplane = daemon->dataplane,
		.reader = migrator_daemon_reader(daemon->migrations),
		.world = &daemon->process->world,
		.lasting_rate = daemon->options->migration_rate,
	};
	snprintf(error, ERROR_SIZE, "out of memory");
	if (!relay.transport)
		return 0;
	if (admin_relay_create(&steering->relay, &relay) != 0)
		return -1;
	if (rebalance_driver_create(&steering->rebalancer, &driver) == 0 &&
	    control_loop_every(daemon->loop, REBALANCE_DRIVER_TICK_MS, rebalance, daemon) == 0)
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

static void read_security(const void *context, struct security_facts *facts)
{
	const struct secrets_reload *secrets = context;

	static_assert(SECRET_KINDS <= SECURITY_PROBLEMS_MAX, "each kind has its place");
	*facts = (struct security_facts){
		.options = secrets->options,
		.users = secrets->users,
		.now_s = (int64_t)(world_unix_ms(secrets->log->world) / 1000),
	};
	if (secrets->tls) {
		const struct tls_validity validity = tls_context_validity(secrets->tls);

		facts->begin_s = validity.begin_s;
		facts->expiry_s = validity.path_expiry_s;
		facts->authority_expiry_s = tls_context_authority_expiry_s(secrets->tls);
	}
	for (uint32_t kind = 0; kind < SECRET_KINDS; kind++)
		facts->problems[kind] = secrets->problems[kind];
}

static double read_throttled_s(void)
{
	return cgroup_throttled_s("");
}

static int start_inspection(struct daemon *daemon, char *error)
{
	const struct request_source source = {
		.times = dataplane_request_times,
		.take_notes = dataplane_take_notes,
		.executed = dataplane_executed,
		.set_slow = dataplane_set_slow,
		.dataplane = daemon->dataplane,
		.worker_count = dataplane_core_count(daemon->dataplane),
	};

	daemon->probes = (struct node_probes){ .watch = daemon->watches.node,
					       .cluster = daemon->cluster,
					       .rebalancer = daemon->steering.rebalancer };
	daemon->inspection = (struct inspection){
		.library_bytes = daemon->library_bytes,
		.read_throttled_s = read_throttled_s,
		.front = front_daemon_node(daemon->front),
		.security = &daemon->security,
		.dataplane = daemon->dataplane,
		.watch = daemon->watches.node,
		.balancer = daemon->balancer,
		.log = request_log_create(&source, &daemon->process->world),
		.cluster = daemon->cluster,
		.migrator = migrator_daemon_migrator(daemon->migrations),
		.relay = daemon->steering.relay,
		.snapshots = snapshot_daemon_keeper(daemon->snapshots),
	};
	snprintf(error, ERROR_SIZE, "out of memory");
	if (!daemon->inspection.log)
		return -1;
	daemon->security =
		(struct security_routes){ &daemon->inspection, read_security, &daemon->secrets };
	if (!daemon->steering.relay)
		return 0;
	admin_relay_add_routes(daemon->steering.relay, inspection_relay_routes,
			       &daemon->inspection);
	admin_relay_add_routes(daemon->steering.relay, security_relay_routes, &daemon->security);
	return 0;
}

static void stop_inspection(struct daemon *daemon)
{
	request_log_destroy(daemon->inspection.log);
	daemon->inspection.log = NULL;
}

/* Returns a server without routes, or NULL and the reason in 'error'. */
static struct admin_http *listen_for_http(const struct daemon *daemon, struct event_base *base,
					  const char *token_file, char *error)
{
	const struct node_address secure = daemon->options->admin_tls_listen;
	const struct admin_http_options options = {
		.address = daemon->options->admin_listen,
		.token_file = token_file,
		.log = daemon->log,
		.value_size_max = daemon->options->storage_value_size_max,
		.extra_memory = daemon->options->admin_extra_memory,
		.has_memory_limit = daemon->options->node_memory_max != 0,
	};
	struct admin_http *http = NULL;
	int result = admin_http_create(&http, base, &options, error, ERROR_SIZE);

	if (result == 0 && secure.port != 0)
		result =
			admin_http_listen_tls(http, secure, daemon->secrets.tls, error, ERROR_SIZE);
	if (result == 0)
		return http;
	admin_http_destroy(http);
	return NULL;
}

/* It tells nothing that needs a token. If an address is in use, start_admin() says so. */
static struct admin_http *listen_as_stand_in(void *daemon, struct event_base *base)
{
	char error[ERROR_SIZE];

	return listen_for_http(daemon, base, "", error);
}

static void stand_in(struct daemon *daemon, const char *phase)
{
	if (options_serve_http(daemon->options))
		daemon->stand_in = admin_stand_in_start(phase, listen_as_stand_in, daemon);
}

static int stand_in_for_load(struct daemon *daemon, char *error)
{
	error[0] = '\0';
	if (snapshot_daemon_kept(daemon->snapshots))
		stand_in(daemon, "starting");
	return 0;
}

static void end_stand_in(struct daemon *daemon)
{
	admin_stand_in_stop(daemon->stand_in);
	daemon->stand_in = NULL;
}

static uint64_t borrow_for_http(void *context, bool is_wanted)
{
	const struct daemon *daemon = context;

	return dataplane_borrow(daemon->dataplane,
				is_wanted ? admin_http_loan_size(daemon->options->node_memory_max)
					  : 0);
}

static int start_admin(struct daemon *daemon, char *error)
{
	if (!options_serve_http(daemon->options))
		return 0;
	end_stand_in(daemon);
	daemon->admin = listen_for_http(daemon, control_loop_base(daemon->loop),
					daemon->options->admin_token_file, error);
	if (!daemon->admin)
		return -1;
	secrets_reload_give_users(&daemon->secrets, daemon->admin);
	admin_http_add_routes(daemon->admin, admin_routes_node, daemon->watches.node);
	admin_http_add_routes(daemon->admin, node_probe_routes, &daemon->probes);
	admin_http_add_routes(daemon->admin, inspection_routes, &daemon->inspection);
	admin_http_add_routes(daemon->admin, security_routes, &daemon->security);
	admin_http_add_routes(daemon->admin, cluster_routes, daemon->cluster);
	admin_http_add_routes(daemon->admin, migration_routes, &daemon->steering);
	admin_http_add_raw_routes(daemon->admin, key_routes, &daemon->steering);
	admin_http_add_raw_routes(daemon->admin, node_history_routes, &daemon->watches.history);
	admin_http_set_lender(daemon->admin, (struct admin_lender){ borrow_for_http, daemon });
	admin_http_set_page(daemon->admin, status_page_reply);
	return 0;
}

static void stop_admin(struct daemon *daemon)
{
	admin_http_drain(daemon->admin, ANSWERS_MS_MAX);
	admin_http_destroy(daemon->admin);
	daemon->admin = NULL;
	if (daemon->snapshots)
		stand_in(daemon, "stopping");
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

static int start_items(struct daemon *daemon, char *error)
{
	struct control_client *client;

	if (!daemon->admin)
		return 0;
	snprintf(error, ERROR_SIZE, "out of memory");
	if (dataplane_control_client(daemon->dataplane, &client) != 0)
		return -1;
	daemon->items = item_service_create(control_loop_base(daemon->loop),
					    &daemon->process->world, client);
	if (!daemon->items) {
		control_client_destroy(client);
		return -1;
	}
	if (admin_http_add_routes(daemon->admin, item_order_routes, daemon->items) != 0)
		return -1;
	return admin_http_add_raw_routes(daemon->admin, item_routes, daemon->items);
}

/* What is not answered in time is answered with that. */
static void stop_items(struct daemon *daemon)
{
	admin_http_drain(daemon->admin, HTTP_MS_MAX);
	item_service_destroy(daemon->items);
}

static int start_secrets(struct daemon *daemon, char *error)
{
	daemon->secrets.admin = daemon->admin;
	daemon->secrets.front = daemon->front;
	snprintf(error, ERROR_SIZE, "out of memory");
	return secrets_reload_start(&daemon->secrets, control_loop_base(daemon->loop));
}

static void stop_secrets(struct daemon *daemon)
{
	secrets_reload_stop(&daemon->secrets);
}

/* First of all: nobody begins anything new. */
static void refuse_connections(struct daemon *daemon)
{
	admin_http_refuse(daemon->admin);
}

/* A module writes into 'error' (ERROR_SIZE bytes) why it cannot start and what to do. NULL: nothing is to be started, or stopped. */
static const struct module {
	const char *name;
	int (*start)(struct daemon *daemon, char *error);
	void (*stop)(struct daemon *daemon);
} modules[] = {
	{ "control", start_loop, stop_loop },
	{ "snapshot", open_snapshot, close_snapshot },
	{ "dpdk", start_dpdk, stop_dpdk },
	{ "secrets", open_secrets, close_secrets },
	{ "admin", stand_in_for_load, end_stand_in },
	{ "dataplane", start_dataplane, stop_dataplane },
	{ "cluster", start_cluster, stop_cluster },
	{ "names", start_names, stop_names },
	{ "migrator", start_migrator, stop_migrator },
	{ "snapshot", begin_snapshot, save_snapshot },
	{ "tickets", start_tickets, stop_tickets },
	{ "front", start_front, stop_front },
	{ "workers", start_workers, stop_workers },
	{ "snapshot", load_snapshot, NULL },
	{ "watch", start_watch, stop_watch },
	{ "balancer", start_balancer, stop_balancer },
	{ "steering", start_steering, stop_steering },
	{ "inspection", start_inspection, stop_inspection },
	{ "admin", start_admin, stop_admin },
	{ "items", start_items, stop_items },
	{ "secrets", start_secrets, stop_secrets },
	{ "migrations", start_migrations, stop_migrations },
	{ "connections", NULL, refuse_connections },
};
#define MODULE_COUNT (sizeof(modules) / sizeof(modules[0]))

/* Starts modules in order; returns how many run, fewer than MODULE_COUNT after one failed or a signal came. */
static size_t start_modules(struct daemon *daemon)
{
	for (size_t i = 0; i < MODULE_COUNT; i++) {
		char error[ERROR_SIZE] = "";

		if (!start_guard_enter(&daemon->guard, modules[i].name))
			return i;
		if (modules[i].start && modules[i].start(daemon, error) != 0) {
			log_error(daemon->log, modules[i].name, error);
			return i;
		}
		log_debug(daemon->log, modules[i].name, "started");
	}
	return MODULE_COUNT;
}

static void stop_modules(struct daemon *daemon, size_t count)
{
	daemon->finish_by_ms = world_now_ms(&daemon->process->world) + FINISH_MS_MAX;
	while (count-- > 0) {
		if (modules[count].stop)
			modules[count].stop(daemon);
	}
}

static void log_ready(const struct daemon *daemon)
{
	char text[NODE_ADDRESS_TEXT_SIZE];

	node_address_format_host(&daemon->options->data_address.host, text);
	log_info(daemon->log, "node", "ready",
		 "name=%s version=%s address=%s udp_port=%u workers=%u device=%s idle=%s "
		 "memory_mib=%" PRIu64 " huge_pages=%s admin_port=%u%s",
		 daemon->options->node_name, GODWIT_VERSION, text, daemon->options->data_udp_port,
		 daemon->options->data_workers, daemon->options->port_device,
		 idle_mode_name(daemon->plan.idle), daemon->options->storage_memory >> 20,
		 dataplane_has_huge_pages(daemon->dataplane) ? "yes" : "no",
		 daemon->options->admin_listen.port,
		 cluster_config_of(daemon->cluster)->has_bus ? " settled=no" : "");
}

/* In a container nothing but the node can tell its user who may read and write. */
static void log_open_ports(const struct daemon *daemon)
{
	struct security_facts facts;
	json_t *findings;

	read_security(&daemon->secrets, &facts);
	findings = security_findings(&facts);
	for (size_t i = 0; i < json_array_size(findings); i++) {
		const json_t *finding = json_array_get(findings, i);

		if (strcmp(json_string_value(json_object_get(finding, "kind")), "port_open") == 0)
			log_info(daemon->log, "security", "a port needs no login", "detail=\"%s\"",
				 json_string_value(json_object_get(finding, "text")));
	}
	json_decref(findings);
}

/* A node that starts anew closes its addresses for a moment, so it must not have said that it is ready. The loop's timers end each turn. */
static void await_first_seed(const struct daemon *daemon)
{
	uint64_t until_ms = world_now_ms(&daemon->process->world) + SEED_MS_MAX;

	while (cluster_awaits_partitions(daemon->cluster) &&
	       !control_loop_is_ending(daemon->loop) &&
	       world_now_ms(&daemon->process->world) < until_ms)
		event_base_loop(control_loop_base(daemon->loop), EVLOOP_ONCE);
}

static void plan_next_life(const struct daemon *daemon)
{
	struct process *process = daemon->process;

	process->starts_anew = true;
	process->partitions_found = cluster_partitions_found(daemon->cluster);
	if (process->partitions_found == 0 || cluster_has_other_seeds(daemon->cluster))
		cluster_format_seeds(daemon->cluster, process->rejoin);
}

/* Until a signal, or until the cluster ends the node. After a signal it hands over first. */
static void serve(struct daemon *daemon)
{
	const struct node_stop stop = { daemon->loop,      daemon->cluster,
					copies_of(daemon), daemon->dataplane,
					daemon->log,       daemon->options->cluster_handover_ms };
	int signal;

	if (daemon->starts_anew) /* the loop has ended already, but a signal may have come since */
		event_base_loop(control_loop_base(daemon->loop), EVLOOP_NONBLOCK);
	signal = control_loop_run(daemon->loop);
	control_loop_guard_stop(STOP_S_MAX);
	daemon->is_stopping = true;
	daemon->starts_anew &= signal == 0;
	if (daemon->starts_anew)
		plan_next_life(daemon);
	else
		service_manager_tell(&daemon->manager, "STOPPING=1\nSTATUS=stopping");
	log_info(daemon->log, "node", "stopping", "signal=%s", signal ? strsignal(signal) : "none");
	if (signal)
		node_stop_hand_over(&stop);
	control_loop_guard_stop(STOP_S_MAX);
}

/* Looks at the host, and plans how the node uses it. Returns the number of mistakes, which are logged. */
static uint32_t prepare(struct daemon *daemon)
{
	char error[ERROR_SIZE] = "";
	uint32_t mistakes;

	host_read(&daemon->host);
	if (host_choose_port(daemon->options, error, sizeof(error)))
		log_info(daemon->log, "port",
			 "uses UDP sockets of this host, because it cannot create a network "
			 "interface: only programs of this host reach the node; set "
			 "data.port.kind=socket and data.address to serve others",
			 "address=%s udp_port=%u reason=\"%s\"",
			 option_ipv4(&daemon->options->data_address) ? "127.0.0.1" : "::1",
			 daemon->options->data_udp_port, error);
	host_read_nic(&daemon->host, daemon->options);
	snapshot_found_take_partitions(daemon->options);
	memory_plan_choose_limit(daemon->options, &daemon->host);
	eal_plan_add_threads(daemon->options, &daemon->host);
	mistakes = host_check_limits(daemon->options, daemon->log->stream);
	if (host_find_port(daemon->options, error, sizeof(error)) != 0) {
		log_error(daemon->log, "dataplane", error);
		mistakes++;
	}
	mistakes += memory_plan_apply(daemon->options, daemon->log->stream);
	mistakes += eal_plan_make(&daemon->plan, daemon->options, &daemon->host,
				  daemon->process->line.eal_count, daemon->process->line.eal,
				  daemon->log->stream);
	if (mistakes == 0)
		host_warn(daemon->options, &daemon->host, &daemon->plan, daemon->log);
	return mistakes;
}

static enum exit_code run(struct daemon *daemon)
{
	size_t started;

	if (prepare(daemon) > 0)
		return EXIT_CANNOT_START;
	started = start_modules(daemon);
	if (started == MODULE_COUNT) {
		daemon->has_all_modules = true;
		eal_log_set_started(&daemon->eal_log);
		front_daemon_look(daemon->front);
		memory_plan_warn(daemon->options, daemon->log);
		log_open_ports(daemon);
		await_first_seed(daemon);
		if (!daemon->starts_anew) {
			log_ready(daemon);
			service_manager_tell(&daemon->manager, "READY=1\nSTATUS=serving");
		}
		start_guard_hand_over(&daemon->guard);
		serve(daemon);
		daemon->has_all_modules = false;
	}
	stop_modules(daemon, started);
	if (started < MODULE_COUNT && start_guard_end(&daemon->guard) == 0)
		return EXIT_CANNOT_START;
	log_info(daemon->log, "node", "stopped");
	return daemon->exit_code;
}

enum exit_code daemon_run(struct process *process)
{
	struct daemon *daemon = calloc(1, sizeof(*daemon));
	enum exit_code code;

	if (!daemon)
		return EXIT_CANNOT_START;
	daemon->process = process;
	daemon->options = &process->options;
	daemon->log = &process->log;
	service_manager_open(&daemon->manager);
	start_guard_begin(&daemon->guard, daemon->log, eal_abandon);
	code = run(daemon);
	if (daemon->starts_anew)
		service_manager_ask_for_time(&daemon->manager, START_ANEW_S_MAX);
	start_guard_end(&daemon->guard);
	service_manager_close(&daemon->manager);
	free(daemon);
	return code;
}
