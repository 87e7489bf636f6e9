/* SPDX-License-Identifier: BSD-3-Clause */
/* Sockets that are bound at the start, and listen when the cluster is ready. */
#include "controlplane/daemon/front_daemon.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/health/refusal_watch.h"
#include "controlplane/util/listener_guard.h"
#include "controlplane/util/refusal_log.h"
#include "dataplane/dataplane_front.h"
#include "dataplane/memcached/memcached_counters.h"
#include "dataplane/front/front_dialect.h"

#define BACKLOG 1024

/* Proxies commonly give a server 400 ms or more before they take it for dead. */
#define CACHE_WAIT_MS 250u

/* At the start no descriptor has a higher number. */
#define DESCRIPTORS_COUNTED 4096u

/* The heaps are trimmed at most so often, because that holds locks which the fronts need. */
#define TRIM_MS 5000u

struct bound_socket {
	int fd;
	struct option_door door;
	const struct option_listener *listener;
	bool is_listening;
	/* listen() has failed, and the log has said so. */
	bool has_failed;
};

struct front_daemon {
	struct front_daemon_options options;
	struct front_node *node;
	uint32_t socket_count;
	struct bound_socket sockets[OPTION_FRONT_DOORS * OPTION_LISTENERS_MAX];
	struct refusal_log refusals[FRONT_DIALECTS][FRONT_REFUSAL_KINDS];
	struct refusal_watch watch;
	uint64_t trim_at_ms;
	uint64_t watched[FRONT_DIALECTS][FRONT_REFUSAL_KINDS]
			[WORKER_COUNT_MAX]; /* counts, by core */
};

/* ---- sockets ---- */

static const char *describe(const struct option_listener *listener, char text[OPTION_PATH_SIZE])
{
	return listener->endpoint.port == 0 ? listener->path
					    : node_address_format(&listener->endpoint, text);
}

/* A socket that nobody listens on is left over from a process that was killed. */
static void remove_left_over(const struct sockaddr_un *address)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct stat status;

	if (fd < 0)
		return;
	if (lstat(address->sun_path, &status) == 0 && S_ISSOCK(status.st_mode) &&
	    connect(fd, (const struct sockaddr *)address, sizeof(*address)) != 0 &&
	    errno == ECONNREFUSED)
		unlink(address->sun_path);
	close(fd);
}

/* Nobody can connect before the mode is set, since the socket does not listen yet. */
static int bind_path(int fd, const char *path, uint32_t mode)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	struct stat status;

	memcpy(address.sun_path, path, strlen(path) + 1);
	remove_left_over(&address);
	if (bind(fd, (const struct sockaddr *)&address, sizeof(address)) != 0)
		return -1;
	if (mode == OPTION_AUTO && stat(path, &status) == 0)
		mode = (status.st_mode & OPTION_SOCKET_ALL) | OPTION_SOCKET_GROUP;
	return chmod(path, mode);
}

/* [::] leaves IPv4 to another listener of 'all' that has the same port. */
static int bind_endpoint(int fd, const struct node_address *endpoint,
			 const struct option_listeners *all)
{
	const int on = 1;

	for (uint32_t i = 0; i < all->count && !node_address_is_ipv4(endpoint); i++) {
		const struct node_address *other = &all->items[i].endpoint;

		if (other->port == endpoint->port && node_address_is_ipv4(other))
			setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on));
	}
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	return node_address_bind(fd, endpoint);
}

/* The name of the option follows it. */
static const char *advice(int error)
{
	switch (error) {
	case EADDRINUSE:
		return "another process uses it; stop that, or set another address in";
	case EADDRNOTAVAIL:
	case EAFNOSUPPORT:
		return "set one of this host's addresses ('ip address' lists them) in";
	case EACCES:
		return "set a port above 1023, or a directory that this user may write to, in";
	default:
		return "check";
	}
}

static int open_socket(struct front_daemon *daemon, struct option_door door,
		       const struct option_listener *listener, char *error, size_t error_size)
{
	uint32_t mode = daemon->options.options->tcp_socket_mode;
	bool is_path = listener->endpoint.port == 0;
	int fd = is_path ? socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)
			 : node_address_socket(&listener->endpoint, SOCK_STREAM | SOCK_NONBLOCK);
	char text[OPTION_PATH_SIZE];
	int result;

	if (fd >= 0 && (is_path ? bind_path(fd, listener->path, mode)
				: bind_endpoint(fd, &listener->endpoint, door.listeners)) == 0) {
		daemon->sockets[daemon->socket_count++] =
			(struct bound_socket){ .fd = fd, .door = door, .listener = listener };
		return 0;
	}
	result = -errno;
	snprintf(error, error_size, "cannot listen on %s: %s: %s %s", describe(listener, text),
		 strerror(-result), advice(-result), door.key);
	if (fd >= 0)
		close(fd);
	return result;
}

static int open_sockets(struct front_daemon *daemon, char *error, size_t error_size)
{
	int result = 0;

	for (uint32_t index = 0; index < OPTION_FRONT_DOORS; index++) {
		const struct option_door door = options_front_door(daemon->options.options, index);

		for (uint32_t i = 0; i < door.listeners->count && result == 0; i++)
			result = open_socket(daemon, door, &door.listeners->items[i], error,
					     error_size);
	}
	return result;
}

static void close_sockets(struct front_daemon *daemon)
{
	for (uint32_t i = 0; i < daemon->socket_count; i++) {
		close(daemon->sockets[i].fd);
		if (daemon->sockets[i].listener->endpoint.port == 0)
			unlink(daemon->sockets[i].listener->path);
	}
}

/* ---- secrets ---- */

int front_daemon_set_users(struct front_daemon *daemon, const struct users *users)
{
	return daemon && users ? dataplane_front_set_users(daemon->node, users) : 0;
}

void front_daemon_set_tls(struct front_daemon *daemon, SSL_CTX *context)
{
	if (daemon)
		dataplane_front_set_tls(daemon->node, context);
}

/* ---- life ---- */

/* tcp.connections, or as many as the limit of open files allows. */
static uint32_t connections_max(const struct options *options, const struct log *log)
{
	uint64_t kept =
		options_listener_count(options) +
		dataplane_front_descriptors(options->data_workers, options_tcp_threads(options),
					    options_front_has_tls(options));
	struct rlimit files;
	uint64_t left;

	if (getrlimit(RLIMIT_NOFILE, &files) != 0)
		return options->tcp_connections;
	for (int fd = 0; fd < (int)MIN(files.rlim_cur, DESCRIPTORS_COUNTED); fd++)
		kept += fcntl(fd, F_GETFD) >= 0;
	left = files.rlim_cur - MIN(kept, files.rlim_cur);
	left -= MIN(left, listener_reserve(files.rlim_cur));
	if (left >= options->tcp_connections)
		return options->tcp_connections;
	left = MAX(left, 1);
	log_warning(log, "memcached",
		    "takes fewer connections than tcp.connections, because this process may "
		    "open too few files: raise the limit (ulimit -n, LimitNOFILE=, docker run "
		    "--ulimit nofile)",
		    "connections=%" PRIu64 " files=%" PRIu64 " files_needed=%" PRIu64, left,
		    (uint64_t)files.rlim_cur,
		    options->tcp_connections + kept + listener_reserve(UINT64_MAX));
	return (uint32_t)left;
}

/* "NAME|ADDRESS|PORT ...": clients look a name without an address up. */
static void list_servers(char text[FRONT_SERVERS_SIZE], const struct option_endpoints *servers)
{
	size_t used = 0;

	static_assert(OPTION_HOST_SIZE > 2 * INET6_ADDRSTRLEN &&
			      OPTION_ENDPOINT_COUNT_MAX * (OPTION_HOST_SIZE + 8) <
				      FRONT_SERVERS_SIZE,
		      "all of them fit");
	for (uint32_t i = 0; i < servers->count; i++) {
		char address[NODE_ADDRESS_TEXT_SIZE];

		node_address_format_host(&servers->items[i], address);
		used += (size_t)snprintf(text + used, FRONT_SERVERS_SIZE - used, "%s%s|%s|%u",
					 used ? " " : "", address, address, servers->items[i].port);
	}
	for (uint32_t i = 0; i < servers->host_count; i++)
		used += (size_t)snprintf(text + used, FRONT_SERVERS_SIZE - used, "%s%s||%u",
					 used ? " " : "", servers->hosts[i].name,
					 servers->hosts[i].port);
}

static void set_orders(enum front_order orders[FRONT_VARIANTS], uint32_t option)
{
	for (uint32_t i = 0; i < FRONT_VARIANTS; i++)
		orders[i] = option == OPTION_ORDER_KEY ? FRONT_ORDER_KEY : FRONT_ORDER_CONNECTION;
	/* A cluster client sends each hash slot to its owner, so it cannot order different slots. */
	if (option == OPTION_ORDER_AUTO || option == OPTION_ORDER_MEMCACHED_KEY)
		orders[DIALECT_RESP_CLUSTER] = FRONT_ORDER_SLOT;
	if (option == OPTION_ORDER_MEMCACHED_KEY)
		orders[DIALECT_MEMCACHED] = FRONT_ORDER_KEY;
}

static void make_settings(struct front_settings *settings, const struct options *options)
{
	settings->forbids_flush = !options->tcp_flush_all;
	settings->uses_ring = options->tcp_io_uring;
	settings->forbids_listing = !options->tcp_list_keys;
	set_orders(settings->orders, options->tcp_order);
	settings->evicts = options_evict(options);
	settings->has_tls = options_front_has_tls(options);
	settings->backlog = BACKLOG;
	list_servers(settings->servers, &options->memcached_servers);
	for (uint32_t i = options->memcached_listen.count; i-- > 0;) {
		const struct option_listener *listener = &options->memcached_listen.items[i];
		struct stat status;

		if (listener->endpoint.port != 0) {
			settings->port = listener->endpoint.port;
			node_address_format_host(&listener->endpoint, settings->address);
		} else if (stat(listener->path, &status) == 0) {
			snprintf(settings->path, sizeof(settings->path), "%s", listener->path);
			settings->socket_mode = status.st_mode & 0777;
		}
	}
}

static uint32_t wait_ms_of(const struct options *options)
{
	if (options->tcp_wait_ms != OPTION_AUTO)
		return options->tcp_wait_ms;
	return options->storage_mode == OPTION_MODE_CACHE ? CACHE_WAIT_MS : 0;
}

/* When the sockets are bound. */
static void make_options(struct dataplane_front_options *made, const struct options *options)
{
	memset(made, 0, sizeof(*made));
	made->limits = (struct front_limits){
		.idle_ms = options->tcp_idle_ms,
		.wait_ms = wait_ms_of(options),
		.line_size_max = options->memcached_line_size,
		.output_size_max = (uint32_t)options->tcp_unread_size,
	};
	make_settings(&made->settings, options);
	made->serves_resp = options_serve_resp(options);
	made->resp = (struct resp_settings){
		.lets_trusted_script = options->resp_scripts != OPTION_PERMISSION_OFF,
		.lets_others_script = options->resp_scripts == OPTION_PERMISSION_ON,
		.marks_exec_errors = options->resp_marks_exec_errors,
		.marks_missing_types = options->resp_marks_missing_types,
		.allows_several_keys = options->resp_several_keys == OPTION_PERMISSION_ON,
		.allows_batches = options->resp_several_keys == OPTION_PERMISSION_AUTO,
	};
}

int front_daemon_create(struct front_daemon **result, const struct front_daemon_options *options,
			char *error, size_t error_size)
{
	struct dataplane_front_options made;
	struct front_daemon *daemon;
	uint32_t connections;
	int status;

	*result = NULL;
	if (options_listener_count(options->options) == 0)
		return 0;
	snprintf(error, error_size, "out of memory");
	daemon = calloc(1, sizeof(*daemon));
	if (!daemon)
		return -ENOMEM;
	daemon->options = *options;
	connections = connections_max(options->options, options->log);
	status = open_sockets(daemon, error, error_size);
	make_options(&made, options->options);
	made.limits.connections_max = connections;
	made.tls = options_front_has_tls(options->options) ? options->tls : NULL;
	if (status == 0)
		status = dataplane_front_create(&daemon->node, options->dataplane, &made);
	if (status == 0)
		status = front_daemon_set_users(daemon, options->users);
	if (status == 0)
		*result = daemon;
	else
		front_daemon_destroy(daemon);
	return status;
}

void front_daemon_destroy(struct front_daemon *daemon)
{
	if (!daemon)
		return;
	dataplane_front_destroy(daemon->node);
	close_sockets(daemon);
	free(daemon);
}

/* ---- refusals ---- */

static void log_refusals(struct front_daemon *daemon, uint32_t dialect)
{
	static const char *const messages[FRONT_REFUSAL_KINDS] = {
		/* clang-format off */
		[FRONT_REFUSAL_COMMAND] = "refused commands that are unknown or malformed",
		[FRONT_REFUSAL_MISSING] = "refused commands that Redis has, but that Godwit lacks or limits: see docs/reference/resp.md",
		[FRONT_REFUSAL_FORBIDDEN] = "refused commands that tcp.flush_all, tcp.list_keys, resp.scripts or resp.several_keys forbids",
		[FRONT_REFUSAL_LOGIN] = "refused clients without a name and password of tcp.password_file or users.file, which a public address always needs unless tcp.allow names it",
		[FRONT_REFUSAL_DENIED] = "refused commands for which users.file does not give the right or the key",
		[FRONT_REFUSAL_REMOVED] = REFUSAL_LOG_REMOVED,
		[FRONT_REFUSAL_TOO_LARGE] = "refused values that are larger than storage.value_size_max",
		[FRONT_REFUSAL_NO_MEMORY] = "refused values for lack of memory: godwitctl cluster check names the full node and the option to raise",
		[FRONT_REFUSAL_CLUSTER] = "commands have failed in the cluster: see godwitctl cluster check",
		[FRONT_REFUSAL_STRANGER] = "refused connections from outside tcp.allow: add their network to it if they are clients",
		[FRONT_REFUSAL_CLEAR] = "refused connections without TLS from outside users.guest_networks",
		[FRONT_REFUSAL_TOO_MANY] = "refused connections: raise tcp.connections, or the limit of open files",
		[FRONT_REFUSAL_SLOW] = "closed connections of slow clients that held up others: see godwitctl clients",
		[FRONT_REFUSAL_FENCED] = "sent clients away, because this node has no lease or no data network: see godwitctl cluster check",
		[FRONT_REFUSAL_HANDSHAKE] = "TLS handshakes have failed",
		/* clang-format on */
	};

	for (uint32_t kind = 0; kind < FRONT_REFUSAL_KINDS; kind++) {
		struct refusal_log *log = &daemon->refusals[dialect][kind];
		const struct front_dialect *speaking = daemon->node->dialects[dialect];
		struct client_refusal news;

		if (!speaking || !refusal_log_is_due(log, daemon->options.log))
			continue;
		news = dataplane_front_refusals(daemon->node, dialect, kind, log->seen);
		if (kind == FRONT_REFUSAL_STRANGER)
			refusal_log_write_once(log, daemon->options.log, speaking->name,
					       messages[kind], news);
		else
			refusal_log_write(log, daemon->options.log, speaking->name, messages[kind],
					  news);
	}
}

/* A core keeps only its last refusal of each kind, so each look finds one command at most. */
static void watch_refusals(struct front_daemon *daemon, uint32_t dialect)
{
	static const enum node_refusal_reason reasons[FRONT_REFUSAL_KINDS] = {
		[FRONT_REFUSAL_MISSING] = NODE_REFUSAL_MISSING,
		[FRONT_REFUSAL_FORBIDDEN] = NODE_REFUSAL_FORBIDDEN,
		[FRONT_REFUSAL_TOO_LARGE] = NODE_REFUSAL_TOO_LARGE,
		[FRONT_REFUSAL_DENIED] = NODE_REFUSAL_DENIED,
		[FRONT_REFUSAL_NO_MEMORY] = NODE_REFUSAL_NO_MEMORY,
	};

	for (uint32_t kind = 0; kind < FRONT_REFUSAL_KINDS; kind++) {
		const struct client_refusal news = dataplane_front_refusals(
			daemon->node, dialect, kind, daemon->watched[dialect][kind]);

		if (reasons[kind] != 0 && news.count > 0 && news.command)
			refusal_watch_note(&daemon->watch, reasons[kind], news.command,
					   news.command_count,
					   world_now_ms(daemon->options.log->world));
	}
}

struct node_refusals front_daemon_refusals(const struct front_daemon *daemon)
{
	if (!daemon)
		return (struct node_refusals){ 0 };
	return refusal_watch_list(&daemon->watch, world_now_ms(daemon->options.log->world));
}

/* ---- when ---- */

/* Another process may have begun to listen at the address since it was bound. That may pass, so the
 * caller tries again.
 */
static void start_listening(const struct front_daemon *daemon, struct bound_socket *bound)
{
	const uint32_t dialect = bound->door.is_cluster ? DIALECT_RESP_CLUSTER
				 : bound->door.is_resp  ? DIALECT_RESP
							: DIALECT_MEMCACHED;
	const char *module = daemon->node->dialects[dialect]->name;
	char text[OPTION_PATH_SIZE];
	const char *name = describe(bound->listener, text);
	int result = listen(bound->fd, BACKLOG) == 0 ? 0 : -errno;

	bound->is_listening = result == 0;
	if (bound->is_listening)
		result = dataplane_front_listen(daemon->node, bound->fd, dialect,
						bound->door.is_tls);
	if (result == 0)
		log_info(daemon->options.log, module, "clients can connect", "address=%s%s", name,
			 bound->door.is_tls ? " tls=yes" : "");
	else if (bound->is_listening || !bound->has_failed)
		log_error(daemon->options.log, module,
			  bound->is_listening
				  ? "cannot listen: restart the node"
				  : "cannot listen, and keeps trying: stop the process that uses "
				    "the address, or restart the node with another one",
			  "option=%s address=%s reason=\"%s\"", bound->door.key, name,
			  strerror(-result));
	bound->has_failed = result != 0;
}

/* Until the workers know the item clock, they would convert a client's dates wrongly. */
static bool is_ready_for_clients(const struct cluster *cluster)
{
	return cluster_phase(cluster) == CLUSTER_MEMBER &&
	       (item_clock_is_trusted(cluster_clock(cluster)) ||
		cluster_sends_clients_away(cluster));
}

/* Each front has a heap of its own, which could keep the memory of a loan that it has given back. */
static void trim_heaps(struct front_daemon *daemon)
{
	const uint64_t now_ms = world_now_ms(daemon->options.log->world);

	if (now_ms < daemon->trim_at_ms ||
	    !__atomic_exchange_n(&daemon->node->loan.was_returned, false, __ATOMIC_RELAXED))
		return;
	malloc_trim(0);
	daemon->trim_at_ms = now_ms + TRIM_MS;
}

void front_daemon_look(struct front_daemon *daemon)
{
	if (!daemon)
		return;
	for (uint32_t dialect = 0; dialect < FRONT_DIALECTS; dialect++) {
		log_refusals(daemon, dialect);
		watch_refusals(daemon, dialect);
	}
	trim_heaps(daemon);
	for (uint32_t i = 0; i < daemon->socket_count; i++) {
		if (!daemon->sockets[i].is_listening &&
		    is_ready_for_clients(daemon->options.cluster))
			start_listening(daemon, &daemon->sockets[i]);
	}
}

/* ---- counters ---- */

static void read_counters(const struct front_daemon *daemon, uint32_t dialect,
			  const struct counter_table *table, uint64_t *values)
{
	struct front_counters sums = { 0 };

	if (daemon)
		dataplane_front_counters(daemon->node, dialect, &sums);
	counter_table_read(table, &sums, values);
}

void front_daemon_memcached_counters(const void *context, uint64_t *values)
{
	read_counters(context, DIALECT_MEMCACHED, &memcached_counter_table, values);
}

const struct front_node *front_daemon_node(const struct front_daemon *daemon)
{
	return daemon ? daemon->node : NULL;
}

void front_daemon_resp_counters(const void *context, uint64_t *values)
{
	read_counters(context, DIALECT_RESP, &resp_counter_table, values);
}
