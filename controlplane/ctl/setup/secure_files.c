/* SPDX-License-Identifier: BSD-3-Clause */
/* A file of users is written only if the node's own parser accepts it. */
#include "controlplane/ctl/setup/secure_files.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "controlplane/config/users_file.h"
#include "controlplane/ctl/setup/cluster_key.h"
#include "controlplane/ctl/setup/first_options.h"
#include "controlplane/ctl/setup/user_grant.h"
#include "controlplane/util/certificate.h"

#define MODE_SECRET 0600
#define MODE_PUBLIC 0644
#define CERTIFIED_HOSTS_MAX 1024u
#define FORMAT_COMMENT                                                                             \
	"# Each line has a user's name, right, proof and keys. Comments have no effect.\n"         \
	"# godwitctl user add and user remove edit this file."

/* ---- files ---- */

/* A path that is too long becomes "", which nothing can open. */
static const char *join(char path[PATH_MAX], const char *first, const char *joint, const char *last)
{
	if (snprintf(path, PATH_MAX, "%s%s%s", first, joint, last) >= PATH_MAX)
		path[0] = '\0';
	return path;
}

static bool has_file(const char *folder, const char *name)
{
	char path[PATH_MAX];

	return access(join(path, folder, "/", name), F_OK) == 0 || errno != ENOENT;
}

static bool fill(int fd, const char *former_path, const char *bytes, size_t size, mode_t mode)
{
	struct stat former;

	if (stat(former_path, &former) == 0) {
		mode = former.st_mode & 0777;
		if (fchown(fd, former.st_uid, former.st_gid) != 0)
			return false;
	}
	errno = ENOSPC; /* of a short write */
	return fchmod(fd, mode) == 0 && write(fd, bytes, size) == (ssize_t)size && fsync(fd) == 0;
}

static enum ctl_exit put_file(struct ctl *ctl, const char *path, const char *bytes, size_t size,
			      mode_t mode)
{
	char real[PATH_MAX], temporary[PATH_MAX];
	const char *target = realpath(path, real) ? real : path;
	int fd, error = 0;

	join(temporary, target, ".", "XXXXXX");
	fd = mkostemp(temporary, O_CLOEXEC);
	if (fd < 0 || !fill(fd, target, bytes, size, mode) || rename(temporary, target) != 0)
		error = errno;
	if (fd >= 0)
		close(fd);
	if (fd >= 0 && error != 0)
		unlink(temporary);
	return error == 0
		       ? CTL_OK
		       : command_fail(ctl, CTL_ERROR, "cannot write %s: %s", path, strerror(error));
}

static enum ctl_exit put_secret(struct ctl *ctl, const char *folder, const char *name,
				const struct secure_secret *secret)
{
	char path[PATH_MAX], line[sizeof(secret->text) + 1];

	snprintf(line, sizeof(line), "%s\n", secret->text);
	return put_file(ctl, join(path, folder, "/", name), line, strlen(line), MODE_SECRET);
}

enum ctl_exit secure_secret_make(struct ctl *ctl, struct secure_secret *secret)
{
	const size_t head_size = strlen(USERS_FILE_SECRET);
	struct user_proof proof;

	if (cluster_key_make(secret->text) != 0)
		return command_fail(ctl, CTL_ERROR, "cannot get random numbers from the kernel");
	proof = user_proof_of(USER_BY_SECRET, secret->text, strlen(secret->text));
	strcpy(secret->proof, USERS_FILE_SECRET);
	sodium_bin2hex(secret->proof + head_size, sizeof(secret->proof) - head_size, proof.digest,
		       sizeof(proof.digest));
	return CTL_OK;
}

/* ---- users ---- */

/* Returns NULL if a node would take 'text', else what is wrong with it. */
static const char *judge_users(const char *text, size_t size, uint32_t *line)
{
	struct users *users = users_create();
	const char *problem = users ? users_file_parse(users, text, size, line) : "out of memory";

	users_destroy(users);
	return problem;
}

/* Each changes the text in 'file'. */
typedef enum ctl_exit change_fn(struct ctl *ctl, struct secret_file *file, const char *argument);

static bool is_line_of(const struct secret_line *line, const char *name, size_t name_size)
{
	return line->size > name_size && memcmp(line->text, name, name_size) == 0 &&
	       isblank((unsigned char)line->text[name_size]);
}

static bool has_user(const struct secret_file *file, const char *name, size_t name_size)
{
	struct secret_line line = { 0 };

	while (secret_line_next(&line, file->text, file->size)) {
		if (is_line_of(&line, name, name_size))
			return true;
	}
	return false;
}

static enum ctl_exit append_line(struct ctl *ctl, struct secret_file *file, const char *line)
{
	const char *joint = file->size > 0 && file->text[file->size - 1] != '\n' ? "\n" : "";
	size_t room = sizeof(file->text) - file->size;
	size_t size = (size_t)snprintf(file->text + file->size, room, "%s%s\n", joint, line);

	if (size >= room)
		return command_fail(ctl, CTL_ERROR, "a file of users may have at most 16 KiB");
	file->size += size;
	return CTL_OK;
}

/* A client that changes to a second secret must neither lose nor gain a right by that. */
static enum ctl_exit append_same_grant(struct ctl *ctl, struct secret_file *file, const char *line)
{
	struct user_grant present, wanted;
	char name[USER_NAME_SIZE_MAX + 1];

	snprintf(name, sizeof(name), "%.*s", (int)strcspn(line, " "), line);
	if (!user_grant_find(&present, file->text, file->size, name))
		return append_line(ctl, file, line);
	if (!user_grant_find(&wanted, line, strlen(line), name) ||
	    !user_grant_equals(&present, &wanted))
		return command_fail(ctl, CTL_USAGE,
				    "%s exists with '%s%s', which a second secret or certificate "
				    "must have too: leave the right and the keys out. To change "
				    "them, edit the user's lines in the file",
				    name, present.right, present.keys);
	command_fail(ctl, CTL_OK,
		     "%s exists, and its earlier lines stay valid; user remove --old-secrets ends "
		     "the secrets before the last one",
		     name);
	return append_line(ctl, file, line);
}

/* Cuts the line out of the text, so that secret_line_next() goes on with the line after it. */
static void drop_line(struct secret_file *file, struct secret_line *line)
{
	char *begin = file->text + (line->text - file->text);

	while (begin > file->text && begin[-1] != '\n')
		begin--;
	memmove(begin, line->next, (size_t)(file->text + file->size - line->next));
	file->size -= (size_t)(line->next - begin);
	line->next = begin;
}

static enum ctl_exit drop_lines(struct ctl *ctl, struct secret_file *file, const char *name)
{
	const size_t size_before = file->size, name_size = strlen(name);
	struct secret_line line = { 0 };

	while (secret_line_next(&line, file->text, file->size)) {
		if (is_line_of(&line, name, name_size))
			drop_line(file, &line);
	}
	return file->size < size_before ? CTL_OK
					: command_fail(ctl, CTL_NO, "there is no user %s", name);
}

/* The node's parser says which secrets are old. It makes one user of each line, in their order. */
static enum ctl_exit drop_old_secrets(struct ctl *ctl, struct secret_file *file, const char *name)
{
	const size_t size_before = file->size;
	struct users *users = users_create();
	struct secret_line line = { 0 };
	const char *problem;
	uint32_t number;

	if (!users)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	problem = users_file_parse(users, file->text, file->size, &number);
	for (uint32_t i = 0; !problem && secret_line_next(&line, file->text, file->size); i++) {
		if (users->items[i].has_old_secret && strcmp(users->items[i].name, name) == 0)
			drop_line(file, &line);
	}
	users_destroy(users);
	/* The caller judges the text again, and reports the mistake with its line. */
	if (problem || file->size < size_before)
		return CTL_OK;
	if (!has_user(file, name, strlen(name)))
		return command_fail(ctl, CTL_NO, "there is no user %s", name);
	return command_fail(ctl, CTL_NO, "%s has no old secret: user add gives it a new one first",
			    name);
}

static enum ctl_exit rewrite_users(struct ctl *ctl, const char *path, change_fn *change,
				   const char *argument)
{
	struct secret_file file;
	int result = secret_file_read(&file, path, SECRET_FILE_START_MS);
	const char *problem;
	enum ctl_exit code;
	uint32_t line = 0;

	if (result != 0 &&
	    !(result == -ENOENT && (change == append_line || change == append_same_grant)))
		return command_fail(ctl, CTL_ERROR, "cannot read %s: %s", path, file.problem);
	code = change(ctl, &file, argument);
	if (code != CTL_OK)
		return code;
	problem = judge_users(file.text, file.size, &line);
	if (problem && line > 0)
		return command_fail(ctl, CTL_ERROR, "%s is unchanged: line %u: %s", path, line,
				    problem);
	if (problem)
		return command_fail(ctl, CTL_ERROR, "%s is unchanged: %s", path, problem);
	return put_file(ctl, path, file.text, file.size, MODE_SECRET);
}

/* Commands that run at the same time take turns, by a lock on the folder: the file itself is replaced. */
static enum ctl_exit change_users(struct ctl *ctl, const char *path, change_fn *change,
				  const char *argument)
{
	char copy[PATH_MAX];
	enum ctl_exit code;
	int folder;

	join(copy, path, "", "");
	folder = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (folder >= 0)
		flock(folder, LOCK_EX);
	code = rewrite_users(ctl, path, change, argument);
	if (folder >= 0)
		close(folder);
	return code;
}

static enum ctl_exit add_line(struct ctl *ctl, const char *path, change_fn *append,
			      const char *line)
{
	uint32_t number;
	const char *problem = judge_users(line, strlen(line), &number);

	return problem ? command_fail(ctl, CTL_USAGE, "%s", problem)
		       : change_users(ctl, path, append, line);
}

enum ctl_exit secure_files_add_user(struct ctl *ctl, const char *path, const char *line)
{
	return add_line(ctl, path, append_same_grant, line);
}

enum ctl_exit secure_files_remove_user(struct ctl *ctl, const char *path, const char *name)
{
	return change_users(ctl, path, drop_lines, name);
}

enum ctl_exit secure_files_remove_old_secrets(struct ctl *ctl, const char *path, const char *name)
{
	return change_users(ctl, path, drop_old_secrets, name);
}

/* ---- certificates ---- */

/* Writes those of 'x509' and 'key' that are not NULL. */
static enum ctl_exit put_pem(struct ctl *ctl, const char *folder, const char *name, X509 *x509,
			     EVP_PKEY *key)
{
	BIO *text = BIO_new(BIO_s_secmem());
	char path[PATH_MAX], *bytes;
	enum ctl_exit code;
	long size;

	if (text && (!x509 || PEM_write_bio_X509(text, x509)) &&
	    (!key || PEM_write_bio_PrivateKey(text, key, NULL, NULL, 0, NULL, NULL)) &&
	    (size = BIO_get_mem_data(text, &bytes)) > 0)
		code = put_file(ctl, join(path, folder, "/", name), bytes, (size_t)size,
				key ? MODE_SECRET : MODE_PUBLIC);
	else
		code = command_fail(ctl, CTL_ERROR, "out of memory");
	BIO_free(text);
	return code;
}

/* Clients refuse a certificate whenever its CA is not valid. */
static enum ctl_exit check_dates(struct ctl *ctl, const char *folder, const X509 *authority)
{
	time_t end = time(NULL) + (time_t)SECURE_CERTIFICATE_DAYS * 86400;

	if (X509_cmp_current_time(X509_get0_notBefore(authority)) > 0)
		return command_fail(ctl, CTL_ERROR,
				    "the CA in %s is not valid yet: check this host's clock",
				    folder);
	if (X509_cmp_current_time(X509_get0_notAfter(authority)) < 0)
		return command_fail(
			ctl, CTL_ERROR,
			"the CA in %s has expired: follow \"Replace the CA\" in operations.md",
			folder);
	if (X509_cmp_time(X509_get0_notAfter(authority), &end) < 0)
		command_fail(ctl, CTL_OK,
			     "warning: the CA expires before the new certificate: follow \"Replace "
			     "the CA\" in operations.md in time");
	return CTL_OK;
}

static enum ctl_exit read_authority(struct ctl *ctl, const char *folder,
				    struct certificate *authority)
{
	char path[PATH_MAX];
	BIO *x509 = BIO_new_file(join(path, folder, "/", "ca.pem"), "r");
	BIO *key = BIO_new_file(join(path, folder, "/", "ca.key"), "r");

	authority->x509 = x509 ? PEM_read_bio_X509(x509, NULL, NULL, "") : NULL;
	authority->key = key ? PEM_read_bio_PrivateKey(key, NULL, NULL, "") : NULL;
	BIO_free(x509);
	BIO_free(key);
	if (authority->x509 && authority->key &&
	    X509_check_private_key(authority->x509, authority->key))
		return check_dates(ctl, folder, authority->x509);
	return command_fail(ctl, CTL_ERROR,
			    "cannot read ca.pem and its key ca.key in %s: name the directory that "
			    "godwitctl secure init has filled, which has both. An empty directory "
			    "would get a new CA, which no present client trusts",
			    folder);
}

/* The authority of the folder signs it, unless it is that authority. 'key_name' NULL: the key follows the certificate. */
static enum ctl_exit issue(struct ctl *ctl, const char *folder,
			   const struct certificate_request *request, const char *name,
			   const char *key_name)
{
	const bool is_signed = request->use != CERTIFICATE_AUTHORITY;
	struct certificate authority = { 0 }, made = { 0 };
	enum ctl_exit code = is_signed ? read_authority(ctl, folder, &authority) : CTL_OK;

	if (code == CTL_OK && !certificate_init(&made, request, is_signed ? &authority : NULL))
		code = command_fail(ctl, CTL_ERROR, "OpenSSL cannot make the certificate %s", name);
	if (code == CTL_OK && key_name)
		code = put_pem(ctl, folder, key_name, NULL, made.key);
	if (code == CTL_OK)
		code = put_pem(ctl, folder, name, made.x509, key_name ? NULL : made.key);
	certificate_fini(&made);
	certificate_fini(&authority);
	return code;
}

static enum ctl_exit certify_nodes(struct ctl *ctl, const char *folder, const char *const *hosts,
				   uint32_t host_count)
{
	const struct certificate_request request = { CERTIFICATE_SERVER, "Godwit node",
						     SECURE_CERTIFICATE_DAYS, hosts, host_count };

	return issue(ctl, folder, &request, "node.pem", "node.key");
}

/* Returns NULL for a name that is no host. */
static const char *host_of(const GENERAL_NAME *name, char address[INET6_ADDRSTRLEN])
{
	const int size = name->type == GEN_IPADD ? ASN1_STRING_length(name->d.ip) : 0;

	if (size == 4 || size == 16)
		return inet_ntop(size == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(name->d.ip),
				 address, INET6_ADDRSTRLEN);
	return name->type == GEN_DNS ? (const char *)ASN1_STRING_get0_data(name->d.dNSName) : NULL;
}

static enum ctl_exit certify_host(struct ctl *ctl, const char *folder, const char *added,
				  const char *dropped)
{
	char path[PATH_MAX], addresses[CERTIFIED_HOSTS_MAX][INET6_ADDRSTRLEN];
	BIO *file = BIO_new_file(join(path, folder, "/", "node.pem"), "r");
	X509 *former = file ? PEM_read_bio_X509(file, NULL, NULL, "") : NULL;
	GENERAL_NAMES *names =
		former ? X509_get_ext_d2i(former, NID_subject_alt_name, NULL, NULL) : NULL;
	const bool is_read = names && sk_GENERAL_NAME_num(names) < (int)CERTIFIED_HOSTS_MAX;
	const char *hosts[CERTIFIED_HOSTS_MAX] = { added };
	uint32_t count = added ? 1 : 0;
	enum ctl_exit code;

	for (int i = 0; is_read && i < sk_GENERAL_NAME_num(names); i++) {
		const char *host = host_of(sk_GENERAL_NAME_value(names, i), addresses[i]);

		if (host && !(added && first_options_is_same_host(host, added)) &&
		    !(dropped && first_options_is_same_host(host, dropped)))
			hosts[count++] = host;
	}
	code = is_read ? certify_nodes(ctl, folder, hosts, count)
		       : command_fail(ctl, CTL_ERROR,
				      "cannot read the hosts of %s: run godwitctl secure init with "
				      "all hosts first",
				      path);
	GENERAL_NAMES_free(names);
	X509_free(former);
	BIO_free(file);
	return code;
}

enum ctl_exit secure_files_certify(struct ctl *ctl, const char *folder, const char *name)
{
	const struct certificate_request request = { .use = CERTIFICATE_CLIENT,
						     .name = name,
						     .days = SECURE_CERTIFICATE_DAYS };
	char file[PATH_MAX];

	return issue(ctl, folder, &request, join(file, "client-", name, ".pem"), NULL);
}

/* ---- a whole folder ---- */

static enum ctl_exit make_cluster_key(struct ctl *ctl, const char *folder)
{
	struct secure_secret key;
	enum ctl_exit code = secure_secret_make(ctl, &key);

	return code == CTL_OK ? put_secret(ctl, folder, "cluster.key", &key) : code;
}

/* Adds a user with all keys, and saves its secret as NAME.secret. 'comment' follows its line. */
static enum ctl_exit make_user(struct ctl *ctl, const char *folder, const char *name,
			       const char *right, const char *comment)
{
	struct secure_secret secret;
	char path[PATH_MAX], line[sizeof(secret.proof) + sizeof(FORMAT_COMMENT) + 16];
	enum ctl_exit code = secure_secret_make(ctl, &secret);

	if (code == CTL_OK)
		code = put_secret(ctl, folder, join(path, name, ".", "secret"), &secret);
	if (code != CTL_OK)
		return code;
	snprintf(line, sizeof(line), "%s %s %s *%s", name, right, secret.proof, comment);
	return add_line(ctl, join(path, folder, "/", "users"), append_line, line);
}

bool secure_files_are_complete(const char *folder)
{
	return has_file(folder, "node.pem") && has_file(folder, "cluster.key") &&
	       has_file(folder, "users");
}

/* Certificates that another authority has signed are not replaced. */
bool secure_files_need_authority(const char *folder)
{
	return !has_file(folder, "ca.pem") && !has_file(folder, "ca.key") &&
	       !has_file(folder, "node.pem");
}

enum ctl_exit secure_files_init(struct ctl *ctl, const char *folder, const char *const *hosts,
				uint32_t host_count)
{
	const struct certificate_request authority = { .use = CERTIFICATE_AUTHORITY,
						       .name = "Godwit cluster authority",
						       .days = SECURE_AUTHORITY_DAYS };
	enum ctl_exit code = CTL_OK;

	if (mkdir(folder, 0700) != 0 && errno != EEXIST)
		return command_fail(ctl, CTL_ERROR, "cannot make the directory %s: %s", folder,
				    strerror(errno));
	if (secure_files_need_authority(folder))
		code = issue(ctl, folder, &authority, "ca.pem", "ca.key");
	if (code == CTL_OK)
		code = certify_nodes(ctl, folder, hosts, host_count);
	if (code == CTL_OK && !has_file(folder, "cluster.key"))
		code = make_cluster_key(ctl, folder);
	if (code == CTL_OK && !has_file(folder, "users"))
		code = make_user(ctl, folder, "admin", "admin", "\n" FORMAT_COMMENT);
	return code;
}

/* Returns what 'writer' writes, which the caller frees, or NULL. */
static char *compose(const struct first_config *config, first_config_writer *writer)
{
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);
	const bool is_written = out && writer(config, out);

	if (out && fclose(out) == 0 && is_written)
		return text;
	free(text);
	return NULL;
}

/* Writes godwitctl.env, and then 'text' as godwitd.yaml. */
static enum ctl_exit put_config(struct ctl *ctl, const struct first_config *config,
				const char *text)
{
	char path[PATH_MAX], *variables = compose(config, first_config_write_variables);
	enum ctl_exit code;

	if (!variables)
		return command_fail(ctl, CTL_ERROR, "cannot write godwitctl.env: %s",
				    strerror(errno));
	code = put_file(ctl, join(path, config->folder, "/", "godwitctl.env"), variables,
			strlen(variables), MODE_PUBLIC);
	free(variables);
	join(path, config->folder, "/", "godwitd.yaml");
	return code == CTL_OK ? put_file(ctl, path, text, strlen(text), MODE_PUBLIC) : code;
}

enum ctl_exit secure_files_change_hosts(struct ctl *ctl, const struct first_config *config,
					const char *added, const char *dropped)
{
	char *text = compose(config, first_config_write_new_join);
	enum ctl_exit code;

	if (!text)
		return command_fail(ctl, CTL_ERROR,
				    "nothing was changed: godwitd.yaml needs its list on one line, "
				    "as in join: [\"a:7800\", \"b:7800\"], and a line such as "
				    "expect: 3 under cluster");
	code = certify_host(ctl, config->folder, added, dropped);
	if (code == CTL_OK)
		code = put_config(ctl, config, text);
	free(text);
	return code;
}

/* Returns whether the folder has users already, and one of them has the proof none. */
static bool has_anonymous_user(const char *folder)
{
	struct users *users = users_create();
	char path[PATH_MAX], error[256];
	const bool has = users &&
			 users_file_read(users, join(path, folder, "/", "users"),
					 SECRET_FILE_START_MS, error, sizeof(error)) == 0 &&
			 users_find_anonymous(users);

	users_destroy(users);
	return has;
}

/* The configuration is written last, so a run that has failed can be repeated. */
enum ctl_exit secure_files_init_cluster(struct ctl *ctl, const struct first_config *config)
{
	const bool has_trust = option_networks_name_hosts(&config->options.tcp_allow);
	const bool has_guests = config->options.users_guest_networks.count > 0;
	const bool is_open = has_anonymous_user(config->folder);
	const char *hosts[OPTION_ENDPOINT_COUNT_MAX];
	char path[PATH_MAX], *text;
	enum ctl_exit code;

	if (access(join(path, config->folder, "/", "godwitd.yaml"), F_OK) == 0)
		return command_fail(
			ctl, CTL_NO,
			"nothing was changed, because %s exists: choose another directory, or "
			"move that file away. For a new certificate, run godwitctl secure init, "
			"and for "
			"a new node godwitctl host add",
			path);
	join(path, config->folder, "/", "users");
	if (is_open && !has_trust && !has_guests)
		return command_fail(
			ctl, CTL_NO,
			"nothing was changed, because %s admits clients without a login: "
			"remove its line with the proof none, or name their network by "
			"--guests or --trust",
			path);
	for (uint32_t i = 0; i < config->host_count; i++)
		hosts[i] = config->hosts[i];
	code = secure_files_init(ctl, config->folder, hosts, config->host_count);
	if (code == CTL_OK && !has_file(config->folder, "app.secret"))
		code = make_user(ctl, config->folder, "app", "write", "");
	if (code == CTL_OK && has_trust && !is_open)
		code = add_line(ctl, path, append_line, USERS_FILE_OPEN_LINE);
	if (code != CTL_OK)
		return code;
	text = compose(config, first_config_write);
	code = text ? put_config(ctl, config, text) : command_fail(ctl, CTL_ERROR, "out of memory");
	free(text);
	return code;
}
