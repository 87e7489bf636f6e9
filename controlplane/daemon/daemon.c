/* SPDX-License-Identifier: BSD-3-Clause */
/* What a node is made of, in start order; the same list reversed stops it. */
#include "controlplane/daemon/daemon.h"

#include <event2/event.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/daemon/host/host_check.h"
#include "controlplane/daemon/host/memory_plan.h"
#include "controlplane/daemon/modules.h"
#include "controlplane/daemon/process/node_stop.h"
#include "controlplane/daemon/retired_note.h"
#include "controlplane/join/contract.h"
#include "controlplane/snapshot/snapshot_found.h"

/* For a start in the same process, during which the watchdog hears nothing. As TimeoutStartSec of the unit. */
#define START_ANEW_S_MAX 600u
/* A joining node waits so long for the first answer of a seed before it says that it is ready. */
#define SEED_MS_MAX 1000u

/* clang-format off */
static const struct module *const modules[] = {
	&module_loop,
	&module_snapshot_file,
	&module_dpdk,
	&module_secrets,
	&module_stand_in,
	&module_snapshot_conversion,
	&module_dataplane,
	&module_cluster,
	&module_names,
	&module_migrator,
	&module_snapshot_saves,
	&module_tickets,
	&module_front,
	&module_workers,
	&module_snapshot_load,
	&module_watch,
	&module_balancer,
	&module_steering,
	&module_inspection,
	&module_admin,
	&module_items,
	&module_secrets_reload,
	&module_migrations,
	&module_connections,
};
/* clang-format on */
#define MODULE_COUNT (sizeof(modules) / sizeof(modules[0]))

/* Starts modules in order; returns how many run, fewer than MODULE_COUNT after one failed or a signal came. */
static size_t start_modules(struct daemon *daemon)
{
	for (size_t i = 0; i < MODULE_COUNT; i++) {
		char error[ERROR_SIZE] = "";

		if (!start_guard_enter(&daemon->guard, modules[i]->name))
			return i;
		if (modules[i]->start && modules[i]->start(daemon, error) != 0) {
			log_error(daemon->log, modules[i]->name, error);
			return i;
		}
		log_debug(daemon->log, modules[i]->name, "started");
	}
	return MODULE_COUNT;
}

static void stop_modules(struct daemon *daemon, size_t count)
{
	daemon->finish_by_ms = world_now_ms(&daemon->process->world) + FINISH_MS_MAX;
	while (count-- > 0) {
		if (modules[count]->stop)
			modules[count]->stop(daemon);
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

/* A node that starts anew closes its addresses for a moment, so it must not have said that it is ready. The loop's timers end each turn. */
static void await_first_seed(const struct daemon *daemon)
{
	uint64_t until_ms = world_now_ms(&daemon->process->world) + SEED_MS_MAX;

	while (cluster_awaits_partitions(daemon->cluster) &&
	       !control_loop_is_ending(daemon->loop) &&
	       world_now_ms(&daemon->process->world) < until_ms)
		event_base_loop(control_loop_base(daemon->loop), EVLOOP_ONCE);
}

static void plan_next_instance(const struct daemon *daemon)
{
	struct process *process = daemon->process;
	bool yields;

	process->starts_anew = true;
	process->partitions_found = cluster_partitions_found(daemon->cluster);
	yields = process->partitions_found == 0 && node_address_is_none(&process->address_found);
	if (yields || cluster_has_other_seeds(daemon->cluster))
		cluster_format_seeds(daemon->cluster, process->rejoin);
}

/* Until a signal, or until the cluster ends the node. After a signal it hands over first. */
static void serve(struct daemon *daemon)
{
	const struct node_stop stop = {
		daemon->loop,      daemon->cluster, daemon_manager(daemon),
		daemon->dataplane, daemon->log,     daemon->options->cluster_handover_ms
	};
	int signal;

	if (daemon->starts_anew) /* the loop has ended already, but a signal may have come since */
		event_base_loop(control_loop_base(daemon->loop), EVLOOP_NONBLOCK);
	signal = control_loop_run(daemon->loop);
	control_loop_guard_stop(STOP_S_MAX);
	daemon->is_stopping = true;
	daemon->starts_anew &= signal == 0;
	if (daemon->starts_anew)
		plan_next_instance(daemon);
	else
		service_manager_tell(&daemon->manager, "STOPPING=1\nSTATUS=stopping");
	log_info(daemon->log, "node", "stopping", "signal=%s", signal ? strsignal(signal) : "none");
	/* A node that changes its address may be a member, so it stops as it does after a signal. */
	if (signal || !node_address_is_none(&daemon->process->address_found))
		node_stop_hand_over(&stop);
	/* The kernel closes the sockets of all queues in turn, and waits for a grace period for each. */
	control_loop_guard_stop(STOP_S_MAX + daemon->options->data_workers / 8);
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
	snapshot_found_take_partitions(daemon->options,
				       memory_plan_partitions(daemon->options, &daemon->host));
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

/* Looks the names of cluster.join up. Returns false if they tell another data.address than the node
 * has guessed. It then starts anew, unless a signal has come.
 */
static bool look_names_up(struct daemon *daemon)
{
	struct process *process = daemon->process;

	if (start_guard_enter(&daemon->guard, "cluster"))
		process->address_found = seed_lookup_first(daemon->options, daemon->log);
	if (node_address_is_none(&process->address_found))
		return true;
	process->starts_anew = daemon->starts_anew = start_guard_end(&daemon->guard) == 0;
	return false;
}

static enum exit_code run(struct daemon *daemon)
{
	size_t started;

	if (!look_names_up(daemon))
		return EXIT_STOPPED;
	if (prepare(daemon) > 0)
		return EXIT_CANNOT_START;
	if (retired_note_keeps_out(daemon->options, daemon->log))
		return EXIT_EXCLUDED;
	started = start_modules(daemon);
	if (started == MODULE_COUNT) {
		daemon->has_all_modules = true;
		eal_log_set_started(&daemon->eal_log);
		front_daemon_look(daemon->front);
		memory_plan_warn(daemon->options, daemon->log);
		daemon_log_open_ports(daemon);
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
