/* SPDX-License-Identifier: BSD-3-Clause */
/* Begins with what scripts/service/godwitd.service allows, applies the operator's changes to that
 * unit, and then tries each file as the unit's user.
 */
#include "controlplane/daemon/host/service_check.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <grp.h>
#include <libgen.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define UNIT_CHANGES "/{etc,run}/systemd/system/godwitd.service{,.d/*.conf}"
#define UNIT_ENABLED "/etc/systemd/system/multi-user.target.wants/godwitd.service"
#define UNIT_CONFIG "/etc/godwit/godwitd.yaml"
#define UNIT_STATE "/var/lib/godwit"
/* systemd gives these folders to the user, with their files, if they have another owner. */
#define MANAGED UNIT_STATE " /run/godwit"
/* ProtectHome and PrivateTmp hide these folders. */
#define HIDDEN "/home /root /run/user /tmp /var/tmp"
#define WORDS_SIZE 2048u
#define GROUPS_MAX 256

/* Each text is a setting of the unit: a list of words with blanks between them. */
struct service {
	char user[WORDS_SIZE];
	char groups[WORDS_SIZE];
	char capabilities[WORDS_SIZE];
	char writable[WORDS_SIZE];
	/* The operator has replaced the command, so the service may read another file. */
	bool has_own_command;
};

struct check {
	struct service service;
	const struct options *options;
	FILE *errors;
	uint32_t mistakes;
	bool has_doubts;
};

/* ---- the unit ---- */

static void add_words(char list[WORDS_SIZE], const char *words)
{
	snprintf(list + strlen(list), WORDS_SIZE - strlen(list), " %s", words);
}

static void apply_line(struct service *service, const char *line)
{
	char name[32], words[1024] = "";

	if (sscanf(line, " %31[A-Za-z] = %1023[^\n]", name, words) < 1)
		return;
	if (strcmp(name, "User") == 0)
		sscanf(words[0] ? words : "root", "%255s", service->user);
	else if (strcmp(name, "ExecStart") == 0)
		service->has_own_command = true;
	else if (strcmp(name, "Group") == 0 || strcmp(name, "SupplementaryGroups") == 0)
		add_words(service->groups, words);
	else if (strcmp(name, "AmbientCapabilities") == 0)
		add_words(service->capabilities, words);
	else if (strcmp(name, "ReadWritePaths") == 0)
		add_words(service->writable, words);
}

static void read_changes(struct service *service)
{
	char line[WORDS_SIZE];
	glob_t found = { 0 };

	glob(UNIT_CHANGES, GLOB_BRACE, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		FILE *file = fopen(found.gl_pathv[i], "re");

		while (file && fgets(line, sizeof(line), file))
			apply_line(service, line);
		if (file)
			fclose(file);
	}
	globfree(&found);
}

/* Returns whether 'path' is in one of the folders, when links are followed. */
static bool is_within(const char *path, const char *folders)
{
	char real[PATH_MAX], folder[PATH_MAX], word[1024];
	int size;

	if (!realpath(path, real))
		return false;
	for (; sscanf(folders, " %1023s%n", word, &size) == 1; folders += size) {
		if (realpath(word + strspn(word, "-+"), folder) &&
		    strncmp(real, folder, strlen(folder)) == 0 && strchr("/", real[strlen(folder)]))
			return true;
	}
	return false;
}

static char *folder_of(const char *path, char copy[PATH_MAX])
{
	if (!realpath(path, copy))
		snprintf(copy, PATH_MAX, "%s", path);
	return dirname(copy);
}

static bool is_of_service(const char *path, const struct passwd *user)
{
	char copy[PATH_MAX];
	const char *folder;
	struct stat about;

	snprintf(copy, sizeof(copy), "%s", path);
	folder = dirname(copy);
	return is_within(folder, "/etc/godwit") ||
	       (user->pw_gid != 0 && stat(folder, &about) == 0 && about.st_gid == user->pw_gid);
}

/* Otherwise root may start the node in another way, as in a container, and with its own rights. */
static bool will_systemd_start(const struct service *service, const char *path)
{
	return access("/run/systemd/system", F_OK) == 0 && access(UNIT_ENABLED, F_OK) == 0 &&
	       !service->has_own_command && is_within(path, UNIT_CONFIG);
}

static bool become(const struct passwd *user, const char *more_groups)
{
	gid_t groups[GROUPS_MAX];
	int count = GROUPS_MAX, size;
	char name[256];

	if (getgrouplist(user->pw_name, user->pw_gid, groups, &count) < 0)
		return false;
	for (; sscanf(more_groups, " %255s%n", name, &size) == 1; more_groups += size) {
		const struct group *group = isdigit((unsigned char)name[0])
						    ? getgrgid((gid_t)strtoul(name, NULL, 10))
						    : getgrnam(name);

		if (group && count < GROUPS_MAX)
			groups[count++] = group->gr_gid;
	}
	return setgroups((size_t)count, groups) == 0 && setegid(user->pw_gid) == 0 &&
	       seteuid(user->pw_uid) == 0;
}

/* ---- the options ---- */

static void doubt(struct check *check, const char *key, const char *subject, const char *text)
{
	options_mistake(check->options, check->errors, key, "%s %s", subject, text);
	check->has_doubts = true;
}

static bool will_be_given(const char *path)
{
	char folder[sizeof(MANAGED)];
	struct stat about;
	int size;

	for (const char *at = MANAGED; sscanf(at, " %20s%n", folder, &size) == 1; at += size) {
		if (strncmp(path, folder, strlen(folder)) == 0 && strchr("/", path[strlen(folder)]))
			return stat(folder, &about) == 0 && about.st_uid != geteuid();
	}
	return false;
}

/* A file that is missing is left to config_check_machine(). */
static bool is_denied(const char *path, int mode)
{
	return faccessat(AT_FDCWD, path, mode, AT_EACCESS) != 0 && errno == EACCES;
}

static void check_path(struct check *check, const char *key, const char *path, int mode)
{
	if (!path[0])
		return;
	if (is_denied(path, mode) && !will_be_given(path)) {
		options_mistake(check->options, check->errors, key,
				"the service's user %s cannot %s %s: give it to that user with "
				"chown, and let the user enter the directories above it",
				check->service.user, mode & W_OK ? "write to" : "read", path);
		check->mistakes++;
	}
	if (path[0] != '/')
		doubt(check, key, path,
		      "is relative, and the service starts in /: give the whole path");
	else if (is_within(path, HIDDEN))
		doubt(check, key, path,
		      "is hidden from the service by ProtectHome or PrivateTmp: use /etc/godwit, "
		      "/var/lib/godwit or /run/godwit");
	else if (mode & W_OK && !is_within(path, check->service.writable) &&
		 access(path, F_OK) == 0)
		doubt(check, key, path,
		      "is read-only for the service: run systemctl edit godwitd, and name it in "
		      "ReadWritePaths under [Service]");
}

static void check_created(struct check *check, const char *key, const char *path)
{
	char copy[PATH_MAX];

	if (path[0])
		check_path(check, key, folder_of(path, copy), W_OK | X_OK);
}

static void check_files(struct check *check)
{
	const struct options *options = check->options;

	check_path(check, "cluster.key_file", options->cluster_key_file, R_OK);
	check_path(check, "admin.token_file", options->admin_token_file, R_OK);
	check_path(check, "tcp.password_file", options->tcp_password_file, R_OK);
	check_path(check, "tls.certificate_file", options->tls_certificate_file, R_OK);
	check_path(check, "tls.key_file", options->tls_key_file, R_OK);
	check_path(check, "tls.client_ca_file", options->tls_client_ca_file, R_OK);
	check_path(check, "users.file", options->users_file, R_OK);
	/* systemd gives the default's directory to the service's user. */
	if (!options_is_auto(options, "storage.snapshot")) {
		check_path(check, "storage.snapshot", options->storage_snapshot, R_OK);
		check_created(check, "storage.snapshot", options->storage_snapshot);
	}
	check_created(check, "cluster.votes_file", options->cluster_votes_file);
}

static void check_number(struct check *check, const char *key, uint32_t port)
{
	if (port > 0 && port < IPPORT_RESERVED &&
	    !strstr(check->service.capabilities, "CAP_NET_BIND_SERVICE"))
		doubt(check, key, "a port below 1024",
		      "needs a right that the service lacks: choose a higher one");
}

static void check_ports(struct check *check)
{
	const struct options *options = check->options;

	if (options->port_kind == PORT_SOCKET)
		check_number(check, "data.udp_port", options->data_udp_port);
	else if (options->port_kind != PORT_MEMIF &&
		 !strstr(check->service.capabilities, "CAP_NET_"))
		doubt(check, "data.port.kind", "this kind of port",
		      "needs rights that the service lacks: choose socket, or install "
		      "godwitd-nic.conf as its first lines say");
	check_number(check, "admin.listen", options->admin_listen.port);
	check_number(check, "admin.tls_listen", options->admin_tls_listen.port);
	check_number(check, "cluster.listen", options->cluster_listen.port);
	for (uint32_t i = 0; i < OPTION_FRONT_DOORS; i++) {
		const struct option_door door = options_front_door(options, i);

		for (uint32_t k = 0; k < door.listeners->count; k++) {
			check_number(check, door.key, door.listeners->items[k].endpoint.port);
			check_created(check, door.key, door.listeners->items[k].path);
		}
	}
}

void service_assume_state_directory(const char *path)
{
	if (path && access("/run/systemd/system", F_OK) == 0 && is_within(path, UNIT_CONFIG))
		setenv("STATE_DIRECTORY", UNIT_STATE, 0);
}

uint32_t service_check(const char *path, const struct options *options, FILE *errors,
		       bool *has_doubts)
{
	struct check check = { .service = { .user = "godwit", .writable = MANAGED " /dev/shm" },
			       .options = options,
			       .errors = errors };
	const struct passwd *user;

	if (!path || geteuid() != 0)
		return 0;
	read_changes(&check.service);
	user = getpwnam(check.service.user);
	if (!user || !is_of_service(path, user))
		return 0;
	if (!strstr(check.service.capabilities, "CAP_DAC_OVERRIDE") &&
	    !become(user, check.service.groups)) {
		fprintf(errors, "%s: cannot try its files as the user %s\n", path,
			check.service.user);
		check.has_doubts = true;
	}
	if (is_denied(path, R_OK)) {
		fprintf(errors,
			"%s: the service's user %s cannot read this file: give it that user's "
			"group and mode 640\n",
			path, check.service.user);
		check.mistakes++;
	}
	check_files(&check);
	check_ports(&check);
	*has_doubts |= seteuid(0) != 0 || check.has_doubts || check.mistakes > 0;
	return will_systemd_start(&check.service, path) ? check.mistakes : 0;
}
