/* SPDX-License-Identifier: BSD-3-Clause */
/* Declares the modules of a node and the state that they share. daemon.c has their order. */
#ifndef CONTROLPLANE_DAEMON_MODULES_H
#define CONTROLPLANE_DAEMON_MODULES_H

#include <assert.h>

#include "controlplane/admin/http/admin_http.h"
#include "controlplane/admin/http/admin_stand_in.h"
#include "controlplane/admin/routes/inspection.h"
#include "controlplane/admin/routes/item_routes.h"
#include "controlplane/admin/routes/migration_routes.h"
#include "controlplane/admin/node_probes.h"
#include "controlplane/admin/routes/security_routes.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/daemon/cluster_daemon.h"
#include "controlplane/daemon/daemon.h"
#include "controlplane/daemon/front_daemon.h"
#include "controlplane/daemon/host/eal.h"
#include "controlplane/daemon/host/host.h"
#include "controlplane/daemon/migrator_daemon.h"
#include "controlplane/daemon/process/control_loop.h"
#include "controlplane/daemon/process/service_manager.h"
#include "controlplane/daemon/process/start_guard.h"
#include "controlplane/daemon/secrets_reload.h"
#include "controlplane/daemon/snapshot_daemon.h"
#include "controlplane/daemon/watch_daemon.h"
#include "dataplane/proxy/proxy.h"
#include "dataplane/dataplane.h"

#define ERROR_SIZE 512u

/* A node that stops finishes what it has begun: it has FINISH_MS_MAX for all of that, of which what is under way to other
 * nodes takes MIGRATIONS_MS_MAX at most, requests by HTTP HTTP_MS_MAX (an item's is answered before that, one way or another),
 * sending those answers ANSWERS_MS_MAX, and requests in flight what is left. With what freeing takes it must not be more than
 * STOP_S_MAX, or it is ended.
 */
#define FINISH_MS_MAX 4500u
#define MIGRATIONS_MS_MAX 1000u
#define HTTP_MS_MAX (PROXY_SILENCE_MS + 200u)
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
	struct status_page *page;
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

static inline const struct replica_manager *daemon_manager(const struct daemon *daemon)
{
	return migrator_manager(migrator_daemon_migrator(daemon->migrations));
}

/* A module that cannot start writes the reason and the remedy into 'error', which has ERROR_SIZE bytes. Either function may be NULL. */
struct module {
	const char *name;
	int (*start)(struct daemon *daemon, char *error);
	void (*stop)(struct daemon *daemon);
};

/* modules_serving.c */
extern const struct module module_loop, module_snapshot_file, module_dpdk, module_secrets,
	module_dataplane, module_cluster, module_names, module_snapshot_saves, module_tickets,
	module_front, module_workers, module_snapshot_conversion, module_snapshot_load;

/* modules_moves.c */
extern const struct module module_migrator, module_balancer, module_steering, module_migrations;

/* modules_admin.c */
extern const struct module module_stand_in, module_watch, module_inspection, module_admin,
	module_items, module_secrets_reload, module_connections;

/* Runs the rebalance driver of 'daemon'. Its timer calls this, and so do news and the end of a move. */
void daemon_rebalance(void *daemon);

/* Tells the log and the service manager, once, when this node has settled in its cluster. */
void daemon_tell_settled(struct daemon *daemon);

/* Logs each port that needs no login. */
void daemon_log_open_ports(const struct daemon *daemon);

#endif
