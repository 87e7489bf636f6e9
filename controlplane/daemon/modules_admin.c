/* SPDX-License-Identifier: BSD-3-Clause */
/* Starts and stops what serves the operator: the watches and the HTTP server with its routes. */
#include <rte_common.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "controlplane/admin/routes/admin_routes.h"
#include "controlplane/admin/routes/cluster_routes.h"
#include "controlplane/admin/node_history.h"
#include "controlplane/admin/status_page.h"
#include "controlplane/config/options_gate.h"
#include "controlplane/daemon/modules.h"
#include "controlplane/util/tls_context.h"
#include "dataplane/inspect/inspect_memory.h"

#define SAMPLE_INTERVAL_MS 1000u

/* A node whose worker stands still says nothing, and is started anew after the manager's WatchdogSec. */
static void tell_manager(const struct daemon *daemon)
{
	if (!node_watch_is_stalled(daemon->watches.node))
		service_manager_tell(&daemon->manager, "WATCHDOG=1");
	if (daemon->is_stopping)
		service_manager_ask_for_time(&daemon->manager, 2 * STOP_S_MAX);
}

/* READY=1 and the line "ready" cannot wait for this, because who starts a cluster waits for them before starting the next node. */
void daemon_tell_settled(struct daemon *daemon)
{
	node_probes_look(&daemon->probes);
	if (!daemon->probes.was_ready || daemon->has_told_settled || daemon->is_stopping ||
	    !cluster_config_of(daemon->cluster)->has_bus)
		return;
	daemon->has_told_settled = true;
	log_info(daemon->log, "node",
		 "settled: 'godwitctl cluster check --strict' says whether the next node may stop");
	service_manager_tell(&daemon->manager, "STATUS=serving, and settled in its cluster");
}

/* Returns how many of the CPUs that this node may use are free, by the machine's load average. */
static uint32_t count_free_cpus(const struct daemon *daemon)
{
	/* One CPU is left to the control thread and the kernel. */
	const int64_t own = dataplane_core_count(daemon->dataplane) + 1;
	struct sysinfo machine;
	int64_t unloaded;

	if (sysinfo(&machine) != 0)
		return 0;
	unloaded = daemon->host.cpu_count - (int64_t)(machine.loads[0] >> SI_LOAD_SHIFT) - 1;
	return (uint32_t)MAX(MIN(host_cpu_time(&daemon->host) - own, unloaded), 0);
}

static bool is_ordered(const struct ordered_rate *rate, uint64_t option)
{
	return rate->lasting != 0 && rate->lasting != option;
}

static uint32_t find_traits(const struct daemon *daemon)
{
	const struct client_endpoint *announced =
		&cluster_self(daemon->cluster)->endpoints[CLIENT_WITH_TLS];
	uint32_t traits = 0;

	if (daemon->secrets.tls && announced->port != 0 && announced->host[0] &&
	    !tls_context_names_host(daemon->secrets.tls, announced->host))
		traits |= NODE_TRAIT_HOST_UNCERTIFIED;
	if (node_watch_lacks_workers(daemon->watches.node, count_free_cpus(daemon)))
		traits |= NODE_TRAIT_FEW_WORKERS;
	if (node_watch_is_saturated(daemon->watches.node))
		traits |= NODE_TRAIT_SATURATED;
	if (is_ordered(&daemon->steering.rate, daemon->options->migration_rate) ||
	    is_ordered(&daemon->steering.total_rate, daemon->options->migration_total_rate))
		traits |= NODE_TRAIT_RATE_ORDERED;
	return traits;
}

/* Tells the other members where clients log in at this node, so that their tickets can name it.
 * The host is the first name of this node that its certificate has, because a client accepts no other.
 */
static void announce_login(struct daemon *daemon)
{
	const struct node *self = cluster_self(daemon->cluster);
	const struct node_address *listener = &daemon->options->admin_tls_listen;
	char address[NODE_ADDRESS_TEXT_SIZE], machine[CLIENT_HOST_SIZE] = "";
	const char *hosts[] = { address, self->endpoints[CLIENT_WITH_TLS].host, machine,
				self->name };
	struct client_endpoint login = { .port = 0 };

	if (!daemon->secrets.tls || listener->port == 0)
		return;
	node_address_format_host(node_address_is_wildcard(listener) ? &self->control : listener,
				 address);
	gethostname(machine, sizeof(machine) - 1);
	for (size_t i = 0; i < RTE_DIM(hosts) && login.port == 0; i++) {
		if (hosts[i][0] && client_host_is_valid(hosts[i]) &&
		    tls_context_names_host(daemon->secrets.tls, hosts[i])) {
			snprintf(login.host, sizeof(login.host), "%s", hosts[i]);
			login.port = listener->port;
		}
	}
	cluster_announce_login(daemon->cluster, &login);
}

static void sample(void *context)
{
	struct daemon *daemon = context;
	struct rebalance_driver *rebalancer = daemon->steering.rebalancer;

	watch_daemon_sample(&daemon->watches, rebalancer && rebalance_driver_lacks_room(rebalancer),
			    find_traits(daemon));
	daemon_tell_settled(daemon);
	migration_routes_look(&daemon->steering);
	request_log_look(daemon->inspection.log);
	client_survey_end_period(daemon->inspection.clients);
	front_daemon_look(daemon->front);
	secrets_reload_look(&daemon->secrets);
	announce_login(daemon);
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
	announce_login(daemon);
	if (watch_daemon_init(&daemon->watches, &options) != 0)
		return -1;
	/* The plan that follows this node's join must know its room. */
	health_announce_room(daemon->cluster, daemon->dataplane);
	return 0;
}

static void stop_watch(struct daemon *daemon)
{
	watch_daemon_fini(&daemon->watches);
}

static void read_security(const void *context, struct security_facts *facts)
{
	const struct secrets_reload *secrets = context;

	static_assert(SECRET_KINDS <= SECURITY_PROBLEMS_MAX, "each kind has its place");
	*facts = (struct security_facts){
		.options = secrets->options,
		.users = secrets->users,
		.tls = secrets->tls,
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

static bool has_unread_users(const void *secrets)
{
	return secrets_reload_has_unread_users(secrets);
}

static double read_throttled_s(void)
{
	return cgroup_throttled_s("");
}

static void stop_inspection(struct daemon *daemon)
{
	request_log_destroy(daemon->inspection.log);
	daemon->inspection.log = NULL;
	client_survey_destroy(daemon->inspection.clients);
	daemon->inspection.clients = NULL;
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
	const struct client_survey_options survey = {
		.base = control_loop_base(daemon->loop),
		.world = &daemon->process->world,
		.dataplane = daemon->dataplane,
		.reader = daemon->steering.reader,
		.front = front_daemon_node(daemon->front),
		.http = &daemon->admin,
		.files = daemon->secrets.watch,
		.has_unread_users = has_unread_users,
		.context = &daemon->secrets,
	};

	daemon->probes = (struct node_probes){ .watch = daemon->watches.node,
					       .cluster = daemon->cluster,
					       .rebalancer = daemon->steering.rebalancer };
	daemon->inspection = (struct inspection){
		.library_bytes = daemon->library_bytes,
		.read_throttled_s = read_throttled_s,
		.serves_memcached = options_serve_memcached(daemon->options),
		.serves_resp = options_serve_resp(daemon->options),
		.security = &daemon->security,
		.dataplane = daemon->dataplane,
		.watch = daemon->watches.node,
		.balancer = daemon->balancer,
		.log = request_log_create(&source, &daemon->process->world),
		.clients = client_survey_create(&survey),
		.cluster = daemon->cluster,
		.migrator = migrator_daemon_migrator(daemon->migrations),
		.relay = daemon->steering.relay,
		.reader = daemon->steering.reader,
		.load_floor = daemon->options->cluster_balance_floor,
		.snapshots = snapshot_daemon_scheduler(daemon->snapshots),
	};
	snprintf(error, ERROR_SIZE, "out of memory");
	if (!daemon->inspection.log || !daemon->inspection.clients) {
		stop_inspection(daemon);
		return -1;
	}
	daemon->security =
		(struct security_routes){ &daemon->inspection, read_security, &daemon->secrets };
	if (!daemon->steering.relay)
		return 0;
	admin_relay_add_routes(daemon->steering.relay, inspection_relay_routes,
			       &daemon->inspection);
	admin_relay_add_routes(daemon->steering.relay, security_relay_routes, &daemon->security);
	return 0;
}

/* Returns a server without routes, or NULL and the reason in 'error'. */
static struct admin_http *listen_for_http(const struct daemon *daemon, struct event_base *base,
					  bool is_stand_in, char *error)
{
	const struct node_address secure = daemon->options->admin_tls_listen;
	const struct admin_http_options options = {
		.address = daemon->options->admin_listen,
		.token_file = is_stand_in ? "" : daemon->options->admin_token_file,
		.log = daemon->log,
		.gate = is_stand_in ? (struct gate){} : options_gate(daemon->options),
		.value_size_max = daemon->options->storage_value_size_max,
		.extra_memory = daemon->options->admin_extra_memory,
		.has_memory_limit = is_stand_in || daemon->options->node_memory_max != 0,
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

/* The stand-in tells nothing that needs a token. It has no gauge, and runs while a snapshot may take
 * all memory, so its pools are small. If an address is in use, start_admin() says so.
 */
static struct admin_http *listen_as_stand_in(void *daemon, struct event_base *base)
{
	char error[ERROR_SIZE];

	return listen_for_http(daemon, base, true, error);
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
	daemon->page = status_page_create();
	if (!daemon->page) {
		snprintf(error, ERROR_SIZE, "out of memory");
		return -1;
	}
	end_stand_in(daemon);
	daemon->admin = listen_for_http(daemon, control_loop_base(daemon->loop), false, error);
	if (!daemon->admin) {
		status_page_destroy(daemon->page);
		daemon->page = NULL;
		return -1;
	}
	secrets_reload_give_users(&daemon->secrets, daemon->admin);
	admin_http_add_routes(daemon->admin, admin_routes_node, daemon->watches.node);
	admin_http_add_routes(daemon->admin, node_probe_routes, &daemon->probes);
	admin_http_add_routes(daemon->admin, inspection_routes, &daemon->inspection);
	admin_http_add_routes(daemon->admin, security_routes, &daemon->security);
	admin_http_add_routes(daemon->admin, cluster_routes, daemon->cluster);
	admin_http_add_routes(daemon->admin, migration_routes, &daemon->steering);
	admin_http_add_raw_routes(daemon->admin, key_routes, &daemon->steering);
	admin_http_add_raw_routes(daemon->admin, node_history_routes, &daemon->watches.history);
	admin_http_set_lender(daemon->admin,
			      (struct admin_lender){ borrow_for_http, daemon,
						     dataplane_memory_gauge(daemon->dataplane) });
	admin_http_set_page(daemon->admin, status_page_reply, daemon->page);
	return 0;
}

static void stop_admin(struct daemon *daemon)
{
	admin_http_drain(daemon->admin, ANSWERS_MS_MAX);
	admin_http_destroy(daemon->admin);
	daemon->admin = NULL;
	status_page_destroy(daemon->page);
	daemon->page = NULL;
	if (daemon->snapshots)
		stand_in(daemon, "stopping");
}

static int start_items(struct daemon *daemon, char *error)
{
	struct proxy_control *client;

	if (!daemon->admin)
		return 0;
	snprintf(error, ERROR_SIZE, "out of memory");
	if (dataplane_proxy_control(daemon->dataplane, &client) != 0)
		return -1;
	daemon->items =
		item_service_create(control_loop_base(daemon->loop), &daemon->process->world,
				    client, dataplane_control_bell(daemon->dataplane));
	if (!daemon->items) {
		proxy_control_destroy(client);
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

/* In a container nothing but the node can tell its user who may read and write. */
void daemon_log_open_ports(const struct daemon *daemon)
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

const struct module module_stand_in = { "admin", stand_in_for_load, end_stand_in };
const struct module module_watch = { "watch", start_watch, stop_watch };
const struct module module_inspection = { "inspection", start_inspection, stop_inspection };
const struct module module_admin = { "admin", start_admin, stop_admin };
const struct module module_items = { "items", start_items, stop_items };
const struct module module_secrets_reload = { "secrets", start_secrets, stop_secrets };
const struct module module_connections = { "connections", NULL, refuse_connections };
