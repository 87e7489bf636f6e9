/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks at files, port, memory and addresses, and changes nothing. */
#include "controlplane/daemon/host/config_check.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "controlplane/admin/http/admin_http.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/cluster/state_file.h"
#include "controlplane/config/memcached_users.h"
#include "controlplane/config/options_tls.h"
#include "controlplane/config/users_file.h"
#include "controlplane/daemon/host/eal.h"
#include "controlplane/daemon/host/host.h"
#include "controlplane/daemon/host/host_check.h"
#include "controlplane/daemon/host/memory_plan.h"
#include "controlplane/snapshot/snapshot_found.h"
#include "dataplane/net/host/net_eal_folder.h"
#include "storage/snapshot/snapshot_file.h"

#define ERROR_SIZE 512u

/* What is looked at, and for whom. */
struct check {
	const struct options *options;
	const struct log *log; /* for warnings */
	FILE *errors;
	bool is_running; /* a node of this name, most likely this one: what is in use may be its own */
	bool *has_doubts; /* something was told that keeps the node from starting, or not, depending on its user */
};

/* Reads a line or a link of a process. False: this user may not. */
static bool read_process(const char *process, const char *name, char *text, size_t size)
{
	char path[300];
	bool is_allowed;
	ssize_t got;
	int fd;

	snprintf(path, sizeof(path), "/proc/%s/%s", process, name);
	got = readlink(path, text, size - 1);
	fd = got < 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	is_allowed = got >= 0 || fd >= 0 || (errno != EACCES && errno != EPERM);
	if (fd >= 0) {
		got = read(fd, text, size - 1);
		close(fd);
	}
	text[got > 0 ? got : 0] = '\0';
	return is_allowed;
}

/* Whether another godwitd runs in this network namespace; what processes of others do not tell counts as yes. One that has ended has no namespace. */
static bool is_godwitd_here(void)
{
	char own_network[64], network[64], name[32], own_id[32];
	DIR *processes = opendir("/proc");
	const struct dirent *entry;
	bool is_here = false;

	snprintf(own_id, sizeof(own_id), "%d", getpid());
	read_process("self", "ns/net", own_network, sizeof(own_network));
	while (processes && !is_here && (entry = readdir(processes))) {
		if (!isdigit((unsigned char)entry->d_name[0]) || strcmp(entry->d_name, own_id) == 0)
			continue;
		read_process(entry->d_name, "comm", name, sizeof(name));
		if (strncmp(name, "godwitd", 7) != 0)
			continue;
		is_here = !read_process(entry->d_name, "ns/net", network, sizeof(network)) ||
			  strcmp(network, own_network) == 0;
	}
	if (processes)
		closedir(processes);
	return is_here;
}

/* DPDK makes this folder for each node that runs; one that was killed leaves it. */
static bool has_dpdk_folder(const char *runtime_folder, const struct options *options)
{
	char path[512];

	snprintf(path, sizeof(path), "%s/dpdk/godwit-%s", runtime_folder, options->node_name);
	return access(path, F_OK) == 0;
}

/* The node may have been started as this process was, or as the service, whose unit has RuntimeDirectory=godwit. */
static bool is_node_running(const struct options *options)
{
	const char *folder;

	eal_folder_prepare();
	folder = getenv("RUNTIME_DIRECTORY");
	if (!folder)
		folder = getuid() == 0 ? "/var/run" : getenv("XDG_RUNTIME_DIR");
	return (has_dpdk_folder(folder ? folder : "/tmp", options) ||
		has_dpdk_folder("/run/godwit", options)) &&
	       is_godwitd_here();
}

/* ---- files ---- */

/* One that is read only once, such as a FIFO, is left to the node. */
static bool can_be_read_twice(const char *path)
{
	struct stat about;

	return stat(path, &about) != 0 || S_ISREG(about.st_mode) || S_ISDIR(about.st_mode);
}

/* 'error' begins with the key. */
static uint32_t judge_file(const struct check *check, int result, const char *key,
			   const char *error)
{
	size_t size = strlen(key) + 2;

	if (result == 0)
		return 0;
	options_mistake(check->options, check->errors, key, "%s",
			strncmp(error, key, size - 2) == 0 ? error + size : error);
	*check->has_doubts |= result == -EACCES; /* the node may be another user */
	return result != -EACCES;
}

static uint32_t check_tls(const struct check *check)
{
	const struct tls_files files = options_tls_files(check->options);
	const struct tls_file *const all[] = { &files.certificate, &files.key, &files.authorities };
	const char *key = files.certificate.option;
	char error[ERROR_SIZE] = "";
	SSL_CTX *context = NULL;
	int result;

	if (!files.certificate.path[0] || !can_be_read_twice(files.certificate.path) ||
	    !can_be_read_twice(files.key.path) || !can_be_read_twice(files.authorities.path))
		return 0;
	result = tls_context_create(&context, &files, SECRET_FILE_START_MS, error, sizeof(error));
	SSL_CTX_free(context);
	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
		if (strncmp(error, all[i]->option, strlen(all[i]->option)) == 0)
			key = all[i]->option;
	}
	return judge_file(check, result, key, error);
}

static uint32_t check_users(const struct check *check)
{
	const char *passwords = check->options->tcp_password_file;
	const char *file = check->options->users_file;
	struct users *users = users_create();
	char error[ERROR_SIZE] = "";
	uint32_t mistakes = 0;

	if (users && passwords[0] && can_be_read_twice(passwords))
		mistakes += judge_file(check,
				       memcached_users_read(users, passwords, SECRET_FILE_START_MS,
							    error, sizeof(error)),
				       "tcp.password_file", error);
	if (users && file[0] && can_be_read_twice(file))
		mistakes += judge_file(
			check,
			users_file_read(users, file, SECRET_FILE_START_MS, error, sizeof(error)),
			"users.file", error);
	users_destroy(users);
	return mistakes;
}

/* Reads all of the file, as a start would. -EACCES: this user cannot. */
static int read_snapshot(const struct check *check, char *error)
{
	const struct options *options = check->options;
	const char *path = options->storage_snapshot;
	uint64_t now_ms = world_unix_ms(check->log->world);
	struct snapshot_found found = { 0 };
	enum snapshot_outcome outcome = snapshot_found_open(&found, path, options);

	if (outcome == SNAPSHOT_GOOD && found.exists)
		outcome = snapshot_found_verify(&found, path, now_ms);
	if (outcome != SNAPSHOT_GOOD)
		snapshot_found_refuse(&found, outcome, path, now_ms, error, ERROR_SIZE);
	else if (found.salvage.items > 0 && found.salvage.head.memory > options->storage_memory)
		log_warning(check->log, "snapshot",
			    "its items took more than storage.memory, and may not fit: raise that",
			    "megabytes=%" PRIu64, (found.salvage.head.memory >> 20) + 1);
	if (outcome == SNAPSHOT_GOOD && found.needs_conversion)
		log_warning(
			check->log, "snapshot",
			"the start will rewrite this file of a single node for other partitions "
			"or slots, and give its items new versions. The disk needs room for a "
			"second copy. Copy the file first if you may return to an earlier release",
			"path=\"%s\"", path);
	if (outcome == SNAPSHOT_GOOD)
		snapshot_found_warn(&found, path, check->log);
	snapshot_found_close(&found);
	if (outcome == SNAPSHOT_GOOD)
		return 0;
	return outcome == SNAPSHOT_UNREADABLE && access(path, R_OK) != 0 ? -errno : -EINVAL;
}

/* Root can read a backup that root has put in place; the node, which probably owns the folder, cannot. */
static int check_snapshot_owner(const char *path, char *error)
{
	char copy[PATH_MAX];
	struct stat file, folder;

	snprintf(copy, sizeof(copy), "%.*s", PATH_MAX - 1, path);
	if (geteuid() != 0 || stat(path, &file) != 0 || stat(dirname(copy), &folder) != 0 ||
	    folder.st_uid == 0 || folder.st_uid == file.st_uid || (file.st_mode & S_IROTH) ||
	    ((file.st_mode & S_IRGRP) && file.st_gid == folder.st_gid))
		return 0;
	snprintf(error, ERROR_SIZE,
		 "%.160s has another owner than its directory. If the node runs as user %u, give "
		 "the file to that user with chown",
		 path, (unsigned)folder.st_uid);
	return -EACCES;
}

static uint32_t check_snapshot(const struct check *check)
{
	char error[ERROR_SIZE] = "";
	int result;

	if (check->options->storage_snapshot[0] == '\0')
		return 0;
	result = snapshot_file_check(check->options->storage_snapshot, error);
	if (result == 0)
		result = read_snapshot(check, error);
	if (result == 0)
		result = check_snapshot_owner(check->options->storage_snapshot, error);
	return judge_file(check, result, "storage.snapshot", error);
}

/* A node starts without its file of votes too, so a fault here is only a doubt. */
static void look_at_votes_file(const struct check *check)
{
	const char *path = check->options->cluster_votes_file;
	char error[ERROR_SIZE] = "";

	if (path[0] == '\0')
		return;
	if (snapshot_file_check_other(path, error) == 0 && state_file_check_path(path) == -EEXIST)
		snprintf(error, sizeof(error), "%.160s is no file of votes: choose another path",
			 path);
	if (error[0] == '\0')
		return;
	options_mistake(check->options, check->errors, "cluster.votes_file", "%s", error);
	*check->has_doubts = true;
}

static uint32_t check_files(const struct check *check)
{
	const char *token_file = check->options->admin_token_file;
	const char *key_file = check->options->cluster_key_file;
	char error[ERROR_SIZE] = "";
	struct secret_token token;
	struct bus_keys keys;
	bool is_open_to_all = false;
	uint32_t mistakes = check_snapshot(check);

	look_at_votes_file(check);
	if (token_file[0] && can_be_read_twice(token_file))
		mistakes += judge_file(check,
				       admin_token_read(&token, token_file, SECRET_FILE_START_MS,
							check->log, error, sizeof(error)),
				       "admin.token_file", error);
	if (key_file[0] && can_be_read_twice(key_file))
		mistakes +=
			judge_file(check,
				   cluster_config_read_keys(&keys, key_file, SECRET_FILE_START_MS,
							    &is_open_to_all, error, sizeof(error)),
				   "cluster.key_file", error);
	if (key_file[0] && is_open_to_all)
		log_warning(check->log, "cluster",
			    "every user of this host can read the key: run the command",
			    "command=\"chmod o= '%s'\"", key_file);
	return mistakes;
}

/* ---- the machine ---- */

static uint32_t check_port(const struct check *check)
{
	char error[ERROR_SIZE] = "";
	int result = host_find_port(check->options, error, sizeof(error));

	if (result == 0)
		return 0;
	options_mistake(check->options, check->errors, "data.port.device", "%s", error);
	*check->has_doubts |= result != -EEXIST;
	return (result == -EEXIST && !check->is_running) || result == -EINVAL ||
	       (result == -ENODEV && check->options->port_kind != PORT_TAP);
}

/* As at the start. But huge pages that the running node has will be free for the next one. */
static uint32_t check_memory(const struct check *check, const struct host *host)
{
	if (check->is_running && memory_plan_needs_huge_pages(check->options))
		return 0;
	return eal_plan_check_memory(check->options, host, check->errors);
}

/* Told only: the node may be allowed others than whoever checks. */
static void look_at_cpus(const struct check *check, const struct host *host)
{
	const struct option_cpus *cores = &check->options->data_cores;

	for (uint32_t i = 0; i < cores->count; i++) {
		if (host_has_cpu(host, cores->cpus[i]))
			continue;
		options_mistake(check->options, check->errors, "data.cores",
				"CPU %u does not exist, or this process may not use it",
				cores->cpus[i]);
		*check->has_doubts = true;
		return;
	}
}

/* ---- addresses ---- */

/* 0 or -errno: whether a socket of this type could be bound now. */
static int try_address(const struct node_address *endpoint, int type)
{
	int fd = node_address_socket(endpoint, type);
	int one = 1, result = 0;

	if (fd < 0)
		return -errno;
	if (type == SOCK_STREAM)
		setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
	if (node_address_bind(fd, endpoint) != 0 || (type == SOCK_STREAM && listen(fd, 1) != 0))
		result = -errno;
	close(fd);
	return result;
}

static uint32_t check_address(const struct check *check, const char *key,
			      const struct node_address *endpoint, bool has_udp)
{
	int result = endpoint->port ? try_address(endpoint, SOCK_STREAM) : 0;
	bool is_missing;

	if (result == 0 && has_udp && endpoint->port)
		result = try_address(endpoint, SOCK_DGRAM);
	if (result == 0)
		return 0;
	is_missing = result == -EADDRNOTAVAIL || result == -EAFNOSUPPORT;
	options_mistake(
		check->options, check->errors, key, "%s",
		result == -EADDRINUSE ? "this address is in use: is another godwitd running? "
					"Choose another port"
		: is_missing
			? "this machine does not have this address: 'ip address' lists those it has"
			: strerror(-result));
	*check->has_doubts |= result != -EADDRINUSE;
	return (result == -EADDRINUSE && !check->is_running) || is_missing;
}

static uint32_t check_apart(const struct check *check, const char *key,
			    const struct node_address *endpoint, const char *other_key,
			    struct node_address other)
{
	if (endpoint->port == 0 || !options_share_a_port(*endpoint, other))
		return 0;
	options_mistake(check->options, check->errors, key,
			"%s has the same address and port: choose another port", other_key);
	return 1;
}

/* The bus has a TCP and a UDP socket; on a socket port each worker has a UDP port of this host. */
static uint32_t check_bus(const struct check *check)
{
	const struct options *options = check->options;
	const struct node_address *bus = &options->cluster_listen;
	uint32_t mistakes =
		check_address(check, "cluster.listen", bus, true) +
		check_apart(check, "cluster.listen", bus, "admin.listen", options->admin_listen) +
		check_apart(check, "cluster.listen", bus, "admin.tls_listen",
			    options->admin_tls_listen);

	for (uint32_t i = 0; options_has_sockets(options) && i < options->data_workers; i++)
		mistakes += check_apart(check, "cluster.listen", bus, "a worker (data.udp_port)",
					node_address_of_ip(options->data_address.host.ip,
							   (uint16_t)(options->data_udp_port + i)));
	return mistakes;
}

/* The node replaces a socket that is left over, and nothing else. */
static uint32_t check_socket_path(const struct check *check, const char *key, const char *path)
{
	struct stat about;

	if (lstat(path, &about) != 0 || S_ISSOCK(about.st_mode))
		return 0;
	options_mistake(check->options, check->errors, key,
			"%s exists and is no socket: name the socket's own path", path);
	return 1;
}

static uint32_t check_listeners(const struct check *check, const char *key,
				const struct option_listeners *listeners)
{
	uint32_t mistakes = 0;

	for (uint32_t i = 0; i < listeners->count; i++) {
		const struct node_address *endpoint = &listeners->items[i].endpoint;

		if (endpoint->port == 0)
			mistakes += check_socket_path(check, key, listeners->items[i].path);
		mistakes += check_address(check, key, endpoint, false) +
			    check_apart(check, key, endpoint, "admin.listen",
					check->options->admin_listen) +
			    check_apart(check, key, endpoint, "admin.tls_listen",
					check->options->admin_tls_listen) +
			    check_apart(check, key, endpoint, "cluster.listen",
					check->options->cluster_listen);
	}
	return mistakes;
}

static uint32_t check_front(const struct check *check)
{
	uint32_t mistakes = check_users(check);

	for (uint32_t i = 0; i < OPTION_FRONT_DOORS; i++) {
		const struct option_door door = options_front_door(check->options, i);

		mistakes += check_listeners(check, door.key, door.listeners);
	}
	return mistakes;
}

uint32_t config_check_machine(const struct options *given, FILE *errors, bool *has_doubts)
{
	struct options chosen = *given;
	const struct options *options = &chosen;
	struct world world;
	const struct log log = { errors, LOG_LEVEL_WARNING, &world };
	const struct check check = { options, &log, errors, is_node_running(options), has_doubts };
	struct host host;
	char error[ERROR_SIZE];
	uint32_t mistakes;

	*has_doubts = false;
	world_os_init(&world);
	options_warn(options, &log);
	host_read(&host);
	host_choose_port(&chosen, error, sizeof(error));
	host_read_nic(&host, &chosen);
	snapshot_found_take_partitions(&chosen, memory_plan_partitions(&chosen, &host));
	memory_plan_choose_limit(&chosen, &host);
	eal_plan_add_threads(&chosen, &host);
	look_at_cpus(&check, &host);
	mistakes = memory_plan_apply(&chosen, errors);
	return mistakes + check_files(&check) + check_port(&check) +
	       host_check_limits(options, errors) + check_memory(&check, &host) +
	       check_address(&check, "admin.listen", &options->admin_listen, false) +
	       check_address(&check, "admin.tls_listen", &options->admin_tls_listen, false) +
	       check_tls(&check) + check_front(&check) + check_bus(&check);
}
