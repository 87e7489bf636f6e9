/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands for certificates and users. They change files, which running nodes read again by themselves. */
#include <arpa/inet.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/config/users_file.h"
#include "controlplane/ctl/setup/first_options.h"
#include "controlplane/ctl/setup/secure_files.h"
#include "controlplane/ctl/setup/user_grant.h"
#include "controlplane/util/printable.h"
#include "dataplane/access/access_users.h"

#define HOST_SIZE_MAX 253u
#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

static bool is_made_of(const char *text, const char *bytes, size_t size_max)
{
	return text[0] && text[0] != '-' && strlen(text) <= size_max && !text[strspn(text, bytes)];
}

/* A certificate may name more than a node can be, such as *.example.org. */
static bool is_host(const char *text)
{
	struct in6_addr address;

	if (strchr(text, '.') && !text[strspn(text, "0123456789.")])
		return first_options_is_address(text);
	return inet_pton(AF_INET6, text, &address) == 1 ||
	       is_made_of(text + (strncmp(text, "*.", 2) == 0 ? 2 : 0), LETTERS_AND_DIGITS "-_.",
			  HOST_SIZE_MAX);
}

static enum ctl_exit check_name(struct ctl *ctl, const char *name)
{
	if (is_made_of(name, LETTERS_AND_DIGITS "-_.@", USER_NAME_SIZE_MAX))
		return CTL_OK;
	return command_usage(ctl, "'%s': expected a name of at most %u letters, digits and - _ . @",
			     name, USER_NAME_SIZE_MAX);
}

static enum ctl_exit check_folder_and_hosts(struct ctl *ctl, int argc, char **argv)
{
	if (argc < 3)
		return command_usage(
			ctl, "expected a directory, and the names or addresses of the nodes");
	for (int i = 2; i < argc; i++) {
		if (!is_host(argv[i]))
			return command_usage(
				ctl, "'%s': expected a host's name or address, without a port",
				argv[i]);
	}
	return CTL_OK;
}

/* The cluster waits for as many nodes as there are hosts, so each host must be one node. */
static enum ctl_exit add_members(struct ctl *ctl, struct first_config *config, char **hosts,
				 uint32_t count)
{
	enum ctl_exit code = CTL_OK;

	if (first_options_is_address(config->folder) && access(config->folder, F_OK) != 0)
		return command_usage(
			ctl, "'%s' is an address: name a directory for the files before the hosts",
			config->folder);
	if (count < FIRST_CONFIG_HOSTS_MIN || count > FIRST_CONFIG_HOSTS_MAX)
		return command_usage(ctl,
				     "a cluster needs 2 to %u hosts at first, and a failover needs "
				     "3; more can join later",
				     FIRST_CONFIG_HOSTS_MAX);
	for (uint32_t i = 0; code == CTL_OK && i < count; i++) {
		code = first_options_add_host(ctl, config, hosts[i]);
		if (code == CTL_OK && config->host_count == i)
			code = command_usage(ctl, "'%s': name each node once", hosts[i]);
	}
	if (code == CTL_OK)
		code = first_options_check_hosts(ctl, config);
	if (code == CTL_OK && count == FIRST_CONFIG_HOSTS_MIN)
		command_fail(ctl, CTL_OK,
			     "warning: two nodes cannot fail over, so add a third; '%s' is taken "
			     "as the directory for the files, not as a host",
			     config->folder);
	return code;
}

static enum ctl_exit run_init_cluster(struct ctl *ctl, int argc, char **argv)
{
	const bool is_store = command_take_word(&argc, argv, "--store");
	struct first_config config = { .is_cache = command_take_word(&argc, argv, "--cache") };
	enum ctl_exit code = first_options_take(ctl, &config, &argc, argv);

	if (code == CTL_OK)
		code = command_end_options(ctl, &argc, argv);
	if (code == CTL_OK)
		code = check_folder_and_hosts(ctl, argc, argv);
	if (code != CTL_OK)
		return code;
	if (is_store == config.is_cache)
		return command_usage(ctl, "choose --store, which refuses new items when it is "
					  "full, or --cache, which evicts unused ones");
	config.folder = argv[1];
	code = add_members(ctl, &config, argv + 2, (uint32_t)argc - 2);
	if (code == CTL_OK)
		code = secure_files_init_cluster(ctl, &config);
	if (code == CTL_OK)
		first_config_print_steps(&config, ctl->out);
	return code;
}

/* Checks the arguments DIR HOST, and loads the directory's options without the host 'dropped',
 * which may be NULL. 'path' gets the name of their file, and must outlive 'config'.
 */
static enum ctl_exit load_folder(struct ctl *ctl, int argc, char **argv, const char *dropped,
				 struct first_config *config, char path[PATH_MAX])
{
	const enum ctl_exit code =
		argc == 3 ? check_folder_and_hosts(ctl, argc, argv)
			  : command_usage(ctl, "expected the directory of init, and one host");

	if (code != CTL_OK)
		return code;
	config->folder = argv[1];
	snprintf(path, PATH_MAX, "%s/godwitd.yaml", config->folder);
	return first_options_load(ctl, config, path, dropped);
}

static enum ctl_exit run_add_host(struct ctl *ctl, int argc, char **argv)
{
	const char *dropped = command_take_option(&argc, argv, "--replace");
	struct first_config config = { 0 };
	char path[PATH_MAX];
	enum ctl_exit code = command_end_options(ctl, &argc, argv);
	uint32_t kept_count;

	if (code == CTL_OK)
		code = load_folder(ctl, argc, argv, dropped, &config, path);
	kept_count = config.host_count;
	if (code == CTL_OK)
		code = first_options_add_host(ctl, &config, argv[2]);
	if (code == CTL_OK && dropped && config.host_count == kept_count)
		code = command_usage(ctl, "'%s' is listed already, so it cannot replace a host",
				     argv[2]);
	if (code == CTL_OK)
		code = secure_files_change_hosts(ctl, &config, argv[2], dropped);
	if (code != CTL_OK)
		return code;
	first_config_print_host_steps(&config, argv[2], ctl->out);
	if (!config.options.data_follows_join)
		fputs("Set data.address_from_join: on for the new node, so that it takes this "
		      "entry.\n",
		      ctl->out);
	return CTL_OK;
}

static enum ctl_exit run_remove_host(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code = command_end_options(ctl, &argc, argv);
	const char *host = argv[argc - 1];
	struct first_config config = { 0 };
	char path[PATH_MAX];

	if (code == CTL_OK)
		code = load_folder(ctl, argc, argv, host, &config, path);
	if (code == CTL_OK)
		code = first_options_shrink(ctl, &config);
	if (code == CTL_OK)
		code = secure_files_change_hosts(ctl, &config, NULL, host);
	if (code == CTL_OK)
		first_config_print_removal_steps(&config, host, ctl->out);
	return code;
}

static void print_first_steps(FILE *out)
{
	fputs("\nIf the cluster is running already, keep its cluster.key: copy that one over "
	      "the\n"
	      "file in this directory first. A node with another key cannot join.\n"
	      "If the cluster has users, keep its files users and admin.secret too.\n\n"
	      "Copy node.pem, node.key, users and cluster.key to /etc/godwit of each node,\n"
	      "let the node's user read them, and set these options:\n\n"
	      "    tls.certificate_file: /etc/godwit/node.pem\n"
	      "    tls.key_file: /etc/godwit/node.key\n"
	      "    users.file: /etc/godwit/users\n"
	      "    cluster.key_file: /etc/godwit/cluster.key\n"
	      "    admin.tls_listen: 0.0.0.0:7781\n"
	      "    memcached.tls_listen: 0.0.0.0:11212\n"
	      "    resp.tls_listen: 0.0.0.0:6380\n\n"
	      "For Redis cluster clients, also set resp.cluster_tls_listen: 0.0.0.0:7380\n"
	      "if the cluster is new or has slots. They connect to each node's address, or to\n"
	      "its resp.cluster_tls_advertise, so the certificate must name all of these.\n\n"
	      "Clients need ca.pem. The secret of the user admin is in admin.secret:\n\n"
	      "    export GODWIT_CA_FILE=ca.pem GODWIT_TOKEN_FILE=admin.secret\n"
	      "    export GODWIT_ADMIN=HOST:7781\n"
	      "    godwitctl status\n\n"
	      "Keep ca.key and admin.secret away from the nodes. In a running cluster, keep\n"
	      "the line `" USERS_FILE_OPEN_LINE "` in users until all clients log in.\n",
	      out);
}

/* A renewal that names the wrong folder makes a new CA, so the first and the last lines say that. */
static enum ctl_exit run_init(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code = command_end_options(ctl, &argc, argv);
	bool is_renewal, is_new;

	if (code == CTL_OK)
		code = check_folder_and_hosts(ctl, argc, argv);
	if (code != CTL_OK)
		return code;
	is_renewal = secure_files_are_complete(argv[1]);
	is_new = secure_files_need_authority(argv[1]);
	code = secure_files_init(ctl, argv[1], (const char *const *)argv + 2, (uint32_t)argc - 2);
	if (code != CTL_OK)
		return code;
	printable_line(ctl->out, "%s in %s. The nodes' new certificate lasts %d days.",
		       is_new ? "Created a NEW CA" : "Kept the CA", argv[1],
		       SECURE_CERTIFICATE_DAYS);
	fputs("It names only these hosts:", ctl->out);
	for (int i = 2; i < argc; i++)
		fprintf(ctl->out, " %s", argv[i]);
	fputc('\n', ctl->out);
	if (is_renewal)
		fputs("Copy node.pem and node.key to each node. Clients need no change.\n",
		      ctl->out);
	else
		print_first_steps(ctl->out);
	if (is_new)
		fputs("\nThis was NOT A RENEWAL: clients with an earlier ca.pem refuse this "
		      "certificate.\n"
		      "To renew one, name the directory that has its ca.key, or . inside that "
		      "directory.\n",
		      ctl->out);
	return CTL_OK;
}

static enum ctl_exit run_client(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code;

	if (command_end_options(ctl, &argc, argv) != CTL_OK)
		return CTL_USAGE;
	if (argc != 3)
		return command_usage(ctl, "expected a directory and a name");
	code = check_name(ctl, argv[2]);
	if (code == CTL_OK)
		code = secure_files_certify(ctl, argv[1], argv[2]);
	if (code == CTL_OK)
		printable_line(ctl->out, "%s/client-%s.pem has the certificate and its key",
			       argv[1], argv[2]);
	return code;
}

/* Returns the line for the file, which the caller frees; NULL without memory. argv is FILE NAME [RIGHT [PREFIX...]], from 1 on.
 * 'present' supplies what the arguments leave out.
 */
static char *make_line(int argc, char **argv, const char *proof, const char *alternative_name,
		       bool has_all_keys, const struct user_grant *present)
{
	char *line = NULL;
	size_t size;
	FILE *out = open_memstream(&line, &size);

	if (!out)
		return NULL;
	fprintf(out, "%s %s %s%s%s", argv[2], argc > 3 ? argv[3] : present->right,
		alternative_name ? USERS_FILE_ALTERNATIVE_NAME : proof,
		alternative_name ? alternative_name : "", has_all_keys ? " *" : "");
	if (!has_all_keys && argc <= 4)
		fputs(present->keys, out);
	for (int i = 4; i < argc; i++)
		fprintf(out, " %s", argv[i]);
	fclose(out);
	return line;
}

/* A new user needs a right. Its grant stays empty. */
static enum ctl_exit find_grant(struct ctl *ctl, int argc, char **argv, struct user_grant *present)
{
	struct secret_file file;
	const int result = secret_file_read(&file, argv[1], SECRET_FILE_START_MS);

	if ((result == 0 && user_grant_find(present, file.text, file.size, argv[2])) || argc > 3)
		return CTL_OK;
	if (result != 0)
		return command_fail(ctl, CTL_ERROR, "cannot read %s: %s", argv[1], file.problem);
	return command_usage(ctl, "there is no user %s yet, so give it a right", argv[2]);
}

static enum ctl_exit check_user(struct ctl *ctl, int argc, char **argv, bool has_all_keys)
{
	if (argc < 3)
		return command_usage(ctl, "expected a file, a name and a right");
	if (has_all_keys && argc > 4)
		return command_usage(ctl, "a user with all keys takes no prefix");
	for (int i = 3; i < argc; i++) {
		if (!argv[i][0] || argv[i][0] == '-' || strpbrk(argv[i], " \t\r\n"))
			return command_usage(
				ctl,
				"unexpected argument '%s'; in a prefix, write a blank as "
				"%%20 and a leading - as %%2D",
				argv[i]);
	}
	return check_name(ctl, argv[2]);
}

static enum ctl_exit run_add(struct ctl *ctl, int argc, char **argv)
{
	const char *name = command_take_option(&argc, argv, "--alternative-name");
	bool has_certificate = command_take_word(&argc, argv, "--certificate") || name;
	bool has_all_keys = command_take_word(&argc, argv, "--all-keys");
	struct secure_secret secret = { .proof = "certificate" };
	struct user_grant present = {};
	enum ctl_exit code;
	bool is_new_file;
	char *line;

	if (command_end_options(ctl, &argc, argv) != CTL_OK)
		return CTL_USAGE;
	has_all_keys |= argc > 3 && strcmp(argv[3], "admin") == 0;
	code = check_user(ctl, argc, argv, has_all_keys);
	if (code == CTL_OK)
		code = find_grant(ctl, argc, argv, &present);
	is_new_file = code == CTL_OK && access(argv[1], F_OK) != 0;
	if (code == CTL_OK && name && (!name[0] || name[0] == '-' || strpbrk(name, " \t\r\n")))
		code = command_usage(ctl, "--alternative-name takes a URI or a DNS name");
	if (code == CTL_OK && !has_certificate)
		code = secure_secret_make(ctl, &secret);
	if (code != CTL_OK)
		return code;
	line = make_line(argc, argv, secret.proof, name, has_all_keys, &present);
	code = line ? secure_files_add_user(ctl, argv[1], line)
		    : command_fail(ctl, CTL_ERROR, "out of memory");
	free(line);
	if (code == CTL_OK && !has_certificate)
		fprintf(ctl->out, "%s\n", secret.text);
	if (code == CTL_OK && is_new_file)
		command_fail(
			ctl, code,
			"%s is a new file with only this user; in the place of a node's file, it "
			"would lock all others out",
			argv[1]);
	if (code == CTL_OK && !has_all_keys && argc <= 4 && !present.keys[0])
		command_fail(ctl, code,
			     "%s has no keys, so it can read only metrics and statistics", argv[2]);
	return code;
}

static enum ctl_exit run_remove(struct ctl *ctl, int argc, char **argv)
{
	const bool keeps_newest = command_take_word(&argc, argv, "--old-secrets");

	if (command_end_options(ctl, &argc, argv) != CTL_OK)
		return CTL_USAGE;
	if (argc != 3)
		return command_usage(ctl, "expected a file and a name");
	return keeps_newest ? secure_files_remove_old_secrets(ctl, argv[1], argv[2])
			    : secure_files_remove_user(ctl, argv[1], argv[2]);
}

const struct command commands_secure[] = {
	{ "init", "DIR --store|--cache [OPTION...] HOST...",
	  "write the secrets and the configuration of a new cluster",
	  "The cluster has TLS and users. Each HOST is the address or the name of one node. The "
	  "command says how much the cluster holds, and what to copy where.\n"
	  "A store keeps its items and saves snapshots. A cache evicts when it is full, and also "
	  "opens the memcached port.\n"
	  "--memory SIZE is each node's room for items (1G), and --workers N its number of serving "
	  "threads (1). The partitions, the UDP ports and the time to stop follow from them.\n"
	  "--copies N keeps each item on 1, 2 or 3 nodes (2). A cache with one copy holds twice as "
	  "much, and loses a dead node's items.\n"
	  "The cluster gets at least 256 partitions, or exactly N with --partitions N.\n"
	  "--guests NETWORK lets clients in a network such as 10.0.0.0/24 read and write all keys "
	  "without TLS or a login. Clients elsewhere log in as usual. It may be repeated.\n"
	  "--trust NETWORK admits that network and each node's loopback address in the same way, "
	  "but other networks can then use only HTTPS.\n"
	  "Secrets that the directory has are kept, and a godwitd.yaml is never replaced.\n",
	  run_init_cluster, COMMAND_CHANGES },
	{ "host add", "DIR HOST [--replace OLD]", "add a host to the files of init",
	  "It renews the certificate with HOST, adds HOST to godwitd.yaml and godwitctl.env, and "
	  "says what to copy. The node joins when it starts with these files.\n"
	  "--replace takes the host OLD out of the same files.\n",
	  run_add_host, COMMAND_CHANGES },
	{ "host remove", "DIR HOST", "take a retired host out of the files of init",
	  "It renews the certificate without HOST, and removes HOST from godwitd.yaml and "
	  "godwitctl.env. If fewer hosts remain than cluster.expect says, it lowers that.\n"
	  "It asks no node, so first end the membership by cluster leave or cluster remove. It "
	  "says whether the other nodes need a change; those with files of votes do not.\n",
	  run_remove_host, COMMAND_CHANGES },
	{ "secure init", "DIR HOST...", "make certificates, a cluster key and a first user",
	  "Each HOST is a name or an address at which clients reach a node. The command says "
	  "which options to set.\n"
	  "Run it again, with all hosts, to renew the nodes' certificate or to change its hosts. "
	  "The CA, the key and the users stay as they are. A directory without a CA gets a new "
	  "one, which no present client trusts. The first line of output says which has "
	  "happened.\n",
	  run_init, COMMAND_CHANGES },
	{ "secure client", "DIR NAME", "make a certificate for a client",
	  "Nodes accept it if tls.client_ca_file is the directory's ca.pem. godwitctl user add "
	  "--certificate gives NAME its rights.\n",
	  run_client, COMMAND_CHANGES },
	{ "user add", "FILE NAME [read|write|admin] [--all-keys | PREFIX...]",
	  "add a user to a users.file, and print its secret",
	  "The file keeps only a digest, so save the secret. For a name that exists, it adds a "
	  "second secret with the same right and keys, which you can leave out.\n"
	  "With --certificate the user has no secret, and is known by a certificate of that name.\n"
	  "If the certificate has no common name, give its URI or DNS name by --alternative-name.\n"
	  "Copy the file to every node, which reads it again by itself.\n",
	  run_add, COMMAND_CHANGES },
	{ "user remove", "FILE NAME [--old-secrets]", "remove a user from a users.file",
	  "--old-secrets keeps the user, and removes all its secrets but the one that was added "
	  "last. godwitctl clients --old-secrets shows who still uses them.\n"
	  "Copy the file to every node. Connections with a removed secret then end with their next "
	  "command.\n",
	  run_remove, COMMAND_CHANGES },
	{ 0 },
};
