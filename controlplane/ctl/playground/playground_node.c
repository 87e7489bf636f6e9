/* SPDX-License-Identifier: BSD-3-Clause */
/* All options are on the command line, so that `ps` shows how such a node is made. */
#include "controlplane/ctl/playground/playground_node.h"

#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include "controlplane/ctl/setup/cluster_key.h"
#include "controlplane/util/printable.h"

#define OWN_SETTING_COUNT_MAX 32u
#define EXIT_NOT_RUN 127

struct arguments {
	char *words[2 + 2 * (OWN_SETTING_COUNT_MAX + PLAYGROUND_SETTING_COUNT_MAX)];
	uint32_t count;
};

bool playground_node_is_fixed(const char *setting)
{
	static const char *const beginnings[] = { "node.name=",         "data.address=",
						  "data.udp_port=",     "data.port.",
						  "admin.listen=",      "admin.token_file=",
						  "cluster.listen=",    "cluster.join=",
						  "cluster.key_file=",  "cluster.advertise=",
						  "memcached.listen=",  "cluster.copies=",
						  "cluster.bootstrap=", "resp.listen=",
						  "admin.tls_listen=",  "memcached.tls_listen=",
						  "resp.tls_listen=",   "tls.",
						  "users.file=" };

	for (size_t i = 0; i < sizeof(beginnings) / sizeof(beginnings[0]); i++) {
		if (strncmp(setting, beginnings[i], strlen(beginnings[i])) == 0)
			return true;
	}
	return false;
}

bool playground_node_programs(char folder[PATH_MAX])
{
	if (!realpath("/proc/self/exe", folder))
		return false;
	*strrchr(folder, '/') = '\0';
	return true;
}

int playground_node_write_key(const struct playground_site *site)
{
	char path[PATH_MAX], key[CLUSTER_KEY_TEXT_SIZE];
	int result = cluster_key_make(key);
	int fd;

	if (result != 0)
		return result;
	snprintf(path, sizeof(path), "%s/key", site->folder);
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	result = dprintf(fd, "%s\n", key) < 0 ? -errno : 0;
	close(fd);
	return result;
}

static const char *log_path(const struct playground_site *site, uint32_t node, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/%c.log", site->folder, playground_node_name(node));
	return path;
}

/* ---- in the child, which keeps its memory until it becomes godwitd ---- */

static __attribute__((format(printf, 2, 3))) void set(struct arguments *arguments,
						      const char *format, ...)
{
	va_list values;
	int size;

	arguments->words[arguments->count++] = "--set";
	va_start(values, format);
	size = vasprintf(&arguments->words[arguments->count++], format, values);
	va_end(values);
	if (size < 0)
		_exit(EXIT_NOT_RUN);
}

/* All that can be: which of them run changes. */
static void set_seeds(struct arguments *arguments, const struct playground_site *site)
{
	char seeds[PLAYGROUND_NODE_COUNT_MAX * CLIENT_PLAYGROUND_ADDRESS_SIZE + 1];
	char address[CLIENT_PLAYGROUND_ADDRESS_SIZE];
	size_t size = 0;

	for (uint32_t node = 0; node < PLAYGROUND_NODE_COUNT_MAX; node++)
		size += (size_t)snprintf(
			seeds + size, sizeof(seeds) - size, ",%s",
			playground_site_address(site, node, PLAYGROUND_BUS, address));
	set(arguments, "cluster.join=%s", seeds + 1);
}

static void set_secure(struct arguments *arguments, const struct playground_site *site)
{
	set(arguments, "admin.listen=off");
	set(arguments, "tls.certificate_file=%s/node.pem", site->folder);
	set(arguments, "tls.key_file=%s/node.key", site->folder);
	set(arguments, "users.file=%s/users", site->folder);
}

static void set_all(struct arguments *arguments, const struct playground_site *site,
		    const struct playground_plan *plan, uint32_t node)
{
	const char *listen = plan->is_secure ? "tls_listen" : "listen";
	char address[CLIENT_PLAYGROUND_ADDRESS_SIZE];

	if (plan->is_secure)
		set_secure(arguments, site);
	set(arguments, "node.name=%c", playground_node_name(node));
	set(arguments, "data.address=127.0.%u.%u/8", site->number, node + 1);
	set(arguments, "data.udp_port=%u", site->ports[PLAYGROUND_DATA]);
	set(arguments, "admin.%s=%s", listen,
	    playground_site_address(site, node, PLAYGROUND_ADMIN, address));
	set(arguments, "memcached.%s=%s", listen,
	    playground_site_address(site, node, PLAYGROUND_MEMCACHED, address));
	set(arguments, "resp.%s=%s", listen,
	    playground_site_address(site, node, PLAYGROUND_RESP, address));
	if (plan->has_cluster_port)
		set(arguments, "resp.cluster_%s=%s", listen,
		    playground_site_address(site, node, PLAYGROUND_RESP_CLUSTER, address));
	set(arguments, "cluster.listen=%s",
	    playground_site_address(site, node, PLAYGROUND_BUS, address));
	set(arguments, "cluster.name=playground");
	set(arguments, "cluster.key_file=%s/%s", site->folder,
	    plan->is_secure ? "cluster.key" : "key");
	set(arguments, "cluster.copies=%u", plan->copies);
	set(arguments, "cluster.balance=load");
	set(arguments, "cluster.balance_ms=6000");
	set(arguments, "data.idle=adaptive");
	set(arguments, "storage.memory=256M");
	set(arguments, "storage.huge_pages=off");
	set(arguments, "storage.snapshot=none");
	for (uint32_t i = 0; i < plan->setting_count; i++)
		set(arguments, "%s", plan->settings[i]);
}

/* Away from the terminal, whose Ctrl-C is for the playground; and in a folder of its own, where relative paths lead. */
static void leave_parent(const struct playground_site *site, uint32_t node, pid_t parent, int log)
{
	char folder[PATH_MAX];
	sigset_t none;

	if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)
		_exit(EXIT_NOT_RUN);
	setsid();
	dup2(log, STDOUT_FILENO);
	dup2(log, STDERR_FILENO);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	snprintf(folder, sizeof(folder), "%s/%c", site->folder, playground_node_name(node));
	mkdir(folder, 0700);
	if (chdir(folder) != 0) {
		dprintf(STDERR_FILENO, "cannot enter %s: %s\n", folder, strerror(errno));
		_exit(EXIT_NOT_RUN);
	}
	setenv("RUNTIME_DIRECTORY", folder, 1); /* DPDK's */
	unsetenv("NOTIFY_SOCKET");
}

static _Noreturn void become_node(struct arguments *arguments)
{
	char folder[PATH_MAX], program[PATH_MAX + sizeof("/godwitd")];
	int error = ENOENT;

	if (playground_node_programs(folder)) {
		snprintf(program, sizeof(program), "%s/godwitd", folder);
		execv(program, arguments->words);
		error = errno;
	}
	execvp("godwitd", arguments->words);
	dprintf(STDERR_FILENO,
		"cannot run godwitd, neither beside this program nor from $PATH: %s; install the "
		"package godwit, or build it with make\n",
		strerror(error == ENOENT ? errno : error));
	_exit(EXIT_NOT_RUN);
}

pid_t playground_node_start(const struct playground_site *site, const struct playground_plan *plan,
			    uint32_t node, bool is_founder)
{
	struct arguments arguments = { .words = { "godwitd" }, .count = 1 };
	pid_t parent = getpid(), pid;
	char path[PATH_MAX];
	int log = open(log_path(site, node, path), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	if (log < 0)
		return -errno;
	pid = fork();
	if (pid != 0) {
		pid = pid < 0 ? -errno : pid;
		close(log);
		return pid;
	}
	leave_parent(site, node, parent, log);
	set_all(&arguments, site, plan, node);
	if (is_founder)
		set(&arguments, "cluster.bootstrap=on");
	else
		set_seeds(&arguments, site);
	become_node(&arguments);
}

void playground_node_print_errors(const struct playground_site *site, uint32_t node, FILE *out)
{
	char path[PATH_MAX], line[1024];
	FILE *log = fopen(log_path(site, node, path), "re");

	if (!log)
		return;
	while (fgets(line, sizeof(line), log)) {
		line[strcspn(line, "\n")] = '\0';
		if (!strstr(line, "Z info ") && !strstr(line, "Z debug "))
			printable_line(out, "  %s", line);
	}
	fclose(log);
}
