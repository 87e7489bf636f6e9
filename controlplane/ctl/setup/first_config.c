/* SPDX-License-Identifier: BSD-3-Clause */
/* Has the text of a new cluster's configuration, and of the steps that install it. */
#include "controlplane/ctl/setup/first_config.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "controlplane/config/option_value.h"
#include "controlplane/config/users_file.h"
#include "controlplane/ctl/text/table.h"
#include "controlplane/util/printable.h"
#include "storage/index/room.h"

/* "Time to stop" in docs/reference/node.md has the measured speeds. */
#define HANDOVER_MS_PER_GIB 30000u
#define HANDOVER_MS_MAX 3600000u

/* These texts are for 1, 2 and 3 copies. */
static const struct copy_texts {
	const char *count;
	const char *comment;
} copy_texts[] = {
	{ "one copy", "Only one node has each item, so no other has it when that node dies." },
	{ "two copies", "Two nodes have each item, so one can take over when the other dies." },
	{ "three copies", "Three nodes have each item, so two still have it when one dies." },
};

static const struct copy_texts *texts_of(const struct first_config *config)
{
	return &copy_texts[config->options.cluster_copies - 1];
}

static bool has_trust(const struct first_config *config)
{
	return option_networks_name_hosts(&config->options.tcp_allow);
}

static bool has_guest_networks(const struct first_config *config)
{
	return config->options.users_guest_networks.count > 0;
}

static bool has_guests(const struct first_config *config)
{
	return has_trust(config) || has_guest_networks(config);
}

static uint32_t handover_ms(const struct options *options)
{
	const uint64_t ms = (options->storage_memory * HANDOVER_MS_PER_GIB) >> 30;

	return (uint32_t)MIN(MAX(ms, options->cluster_handover_ms), HANDOVER_MS_MAX);
}

static void print_node_ports(const struct options *options, FILE *out)
{
	fprintf(out, "The nodes must reach each other on TCP and UDP %u, and on UDP %u",
		options->cluster_listen.port, options->data_udp_port);
	if (options->data_workers > 1)
		fprintf(out, " to %u", options->data_udp_port + options->data_workers - 1);
	fputs(".\n", out);
}

static void print_addresses(const struct first_config *config, uint32_t port, FILE *out)
{
	for (uint32_t i = 0; i < config->host_count; i++)
		fprintf(out, strchr(config->hosts[i], ':') ? "%s[%s]:%u" : "%s%s:%u",
			i > 0 ? "," : "", config->hosts[i], port);
}

static void print_join(const struct first_config *config, FILE *out)
{
	char text[OPTION_VALUE_SIZE];

	fputs("[\"", out);
	for (const char *at = options_value_text(&config->options, "cluster.join", text); *at; at++)
		fprintf(out, *at == ',' ? "\"%c \"" : "%c", *at);
	fputs("\"]", out);
}

/* Without a number from the user, the file has only a minimum, which binds no existing cluster. */
static void write_partitions(const struct options *options, FILE *out)
{
	if (options->storage_partitions != OPTION_AUTO)
		fprintf(out,
			"  # The cluster has so many partitions for life.\n"
			"  partitions: %u\n",
			options->storage_partitions);
	else
		fputs("  # A new cluster gets so many partitions for life, or more with many "
		      "workers\n"
		      "  # or much memory. An existing one keeps its number.\n"
		      "  partitions_min: 256\n",
		      out);
}

static void write_node(const struct first_config *config, FILE *out)
{
	char text[OPTION_VALUE_SIZE];

	fprintf(out,
		"# This is /etc/godwit/godwitd.yaml of every node. godwitd.yaml(5) has all "
		"options.\n"
		"node:\n"
		"  # Each node takes its host name, so these must differ and stay the same.\n"
		"  name: auto\n"
		"data:\n"
		"  # Each node takes its own entry of cluster.join, and announces it to clients.\n"
		"  address: auto\n"
		"  address_from_join: on\n"
		"  # Each worker uses up to one CPU, and one UDP port from 7700 on.\n"
		"  workers: %u\n",
		config->options.data_workers);
	if (has_trust(config))
		fprintf(out,
			"  # Clients in C, Go and Python must be in these networks. They need no\n"
			"  # login while Redis and memcached clients need none.\n"
			"  allow: \"%s\"\n",
			options_value_text(&config->options, "tcp.allow", text));
	else
		fputs("  # Clients in C, Go and Python have to log in, and then encrypt their "
		      "requests.\n"
		      "  clear: refuse\n",
		      out);
	fprintf(out,
		"storage:\n"
		"  # Each node has so much for items%s. The index comes on top.\n"
		"  memory: %s\n",
		config->options.cluster_copies > 1 ? " and replicas" : "",
		options_value_text(&config->options, "storage.memory", text));
	write_partitions(&config->options, out);
	if (config->is_cache)
		fputs("  # A full node evicts unused items, also locks. No item is saved to disk.\n"
		      "  mode: cache\n",
		      out);
	else
		fputs("  # A full node refuses new items, and evicts none.\n"
		      "  mode: store\n"
		      "  # The node saves its items here every five minutes, and when it stops.\n"
		      "  snapshot: /var/lib/godwit/snapshot\n",
		      out);
}

static void write_cluster(const struct first_config *config, FILE *out)
{
	fputs("cluster:\n  # ", out);
	print_node_ports(&config->options, out);
	fputs("  listen: \"*:7800\"\n  join: ", out);
	print_join(config, out);
	fprintf(out,
		"\n"
		"  # The cluster is created when so many nodes are there.\n"
		"  expect: %u\n"
		"  # With this key the nodes know each other, and encrypt what they exchange.\n"
		"  key_file: /etc/godwit/cluster.key\n"
		"  # %s\n"
		"  copies: %u\n"
		"  # A stopping node has so long to hand its items over. Raise it with the "
		"memory.\n"
		"  handover_ms: %u\n",
		config->host_count, texts_of(config)->comment, config->options.cluster_copies,
		handover_ms(&config->options));
	/* The name has the time, so that a new cache does not continue an earlier one of its host. */
	if (config->is_cache)
		fprintf(out,
			"  # The node remembers its cluster here, so that any majority can restart "
			"it.\n"
			"  votes_file: /var/lib/godwit/votes-%lld\n",
			(long long)time(NULL));
}

static void write_access(const struct first_config *config, FILE *out)
{
	char text[OPTION_VALUE_SIZE];

	fputs("tls:\n"
	      "  # The certificate lasts a year. To renew it, run godwitctl secure init\n"
	      "  # with the directory that has ca.key.\n"
	      "  certificate_file: /etc/godwit/node.pem\n"
	      "  key_file: /etc/godwit/node.key\n"
	      "users:\n"
	      "  # Clients log in as these users. See godwitctl user add.\n"
	      "  file: /etc/godwit/users\n",
	      out);
	if (has_guest_networks(config))
		fprintf(out,
			"  # Clients in these networks are exempt from logins and encryption, and "
			"from\n"
			"  # data.clear. They may read and write all keys.\n"
			"  guest_networks: \"%s\"\n",
			options_value_text(&config->options, "users.guest_networks", text));
	if (has_trust(config))
		fprintf(out,
			"tcp:\n"
			"  # Only these networks may connect. By the line `" USERS_FILE_OPEN_LINE
			"`\n"
			"  # in the file of the users, they need no login.\n"
			"  allow: \"%s\"\n",
			options_value_text(&config->options, "tcp.allow", text));
	else if (config->is_cache)
		fputs("tcp:\n", out);
	if (config->is_cache)
		fputs("  # Pipelined memcached commands keep their order only for each key,\n"
		      "  # which is faster. Those of Redis clients keep all of their order.\n"
		      "  order: memcached_key\n",
		      out);
}

static void write_ports(const struct first_config *config, FILE *out)
{
	fputs("admin:\n"
	      "  # Commands, metrics and the status page use HTTPS only.\n"
	      "  listen: off\n"
	      "  tls_listen: \"*:7781\"\n"
	      "resp:\n"
	      "  # Standalone Redis clients connect here, at any node.\n"
	      "  tls_listen: \"*:6380\"\n"
	      "  # Cluster clients connect here. A cluster cannot get this port later.\n"
	      "  cluster_tls_listen: \"*:7380\"\n",
	      out);
	if (has_guests(config))
		fputs("  # Guests, who need no login, connect here without TLS.\n"
		      "  listen: \"*:6379\"\n"
		      "  cluster_listen: \"*:7379\"\n"
		      "  # Lua scripts need no login, because the locks of most libraries use "
		      "them.\n"
		      "  scripts: on\n",
		      out);
	fprintf(out,
		"memcached:\n"
		"  # memcached clients connect here, usually at \"*:11212\".\n"
		"  tls_listen: %s\n",
		config->is_cache ? "\"*:11212\"" : "off");
	if (has_guests(config) && config->is_cache)
		fputs("  listen: \"*:11211\"\n", out);
}

bool first_config_write(const struct first_config *config, FILE *out)
{
	write_node(config, out);
	write_cluster(config, out);
	write_access(config, out);
	write_ports(config, out);
	return true;
}

/* Writes the line of cluster.expect with the option's present value, and keeps a comment behind it. */
static bool write_expect(const struct options *options, const char *line, FILE *out)
{
	int first = 0, end = 0;

	sscanf(line, " expect: %n%*[^ \t\r\n]%n", &first, &end);
	fprintf(out, "%.*s%u%s", first, line, options->cluster_expect, line + end);
	return end > 0;
}

bool first_config_write_new_join(const struct first_config *config, FILE *out)
{
	const struct option_origin origin = options_origin(&config->options, "cluster.join");
	const uint32_t expect_line =
		config->has_new_expect ? options_origin(&config->options, "cluster.expect").line
				       : 0;
	FILE *in = fopen(origin.source, "re");
	bool is_written = false, has_failed = false;
	char *line = NULL;
	size_t size = 0;

	if (!in)
		return false;
	for (uint32_t number = 1; getline(&line, &size, in) > 0; number++) {
		const char *last = memrchr(line, ']', strcspn(line, "#"));
		int first = 0;

		sscanf(line, " join: [%n", &first);
		if (number == origin.line && first > 0 && last && last[1] != ':') {
			fprintf(out, "%.*s", first - 1, line);
			print_join(config, out);
			fputs(last + 1, out);
			is_written = true;
		} else if (number == expect_line) {
			has_failed = !write_expect(&config->options, line, out);
		} else {
			fputs(line, out);
		}
	}
	is_written &= !has_failed && !ferror(in);
	free(line);
	fclose(in);
	return is_written;
}

static void export_path(const char *variable, const char *folder, const char *name, FILE *out)
{
	fprintf(out, "export %s='", variable);
	for (; *folder; folder++)
		fprintf(out, *folder == '\'' ? "'\\%c'" : "%c", *folder);
	fprintf(out, "/%s'\n", name);
}

bool first_config_write_variables(const struct first_config *config, FILE *out)
{
	char folder[PATH_MAX];

	if (!realpath(config->folder, folder))
		return false;
	fputs("# A shell that has read this file uses the cluster as the user admin.\n"
	      "# godwitctl host add writes the file again.\n"
	      "export GODWIT_ADMIN='",
	      out);
	print_addresses(config, config->options.admin_tls_listen.port, out);
	fputs("'\nexport GODWIT_SERVER='", out);
	print_addresses(config, config->options.data_udp_port, out);
	fputs("'\n", out);
	export_path("GODWIT_CA_FILE", folder, "ca.pem", out);
	export_path("GODWIT_TOKEN_FILE", folder, "admin.secret", out);
	return true;
}

static void print_copy(const char *host, FILE *out)
{
	fputs("    scp godwitd.yaml cluster.key node.pem node.key users ", out);
	fprintf(out, strchr(host, ':') ? "'[%s]:'\n" : "%s:\n", host);
}

static void print_installation(const char *place, const char *wait, FILE *out)
{
	fprintf(out,
		"\n"
		"On %s, install the copies and restart the service. Do not type this in\n"
		"the directory of the originals, which you need later:\n"
		"\n"
		"    sudo install -m 644 godwitd.yaml /etc/godwit/\n"
		"    sudo install -o godwit -m 400 cluster.key node.pem node.key users "
		"/etc/godwit/\n"
		"    rm godwitd.yaml cluster.key node.pem node.key users\n"
		"    sudo systemctl restart godwitd\n"
		"\n"
		"Back in that directory, log in as the user admin, and check the cluster:\n"
		"\n"
		"    . ./godwitctl.env\n"
		"    godwitctl cluster check --strict --wait %s\n"
		"\n",
		place, wait);
}

static void print_guests(const struct first_config *config, FILE *out)
{
	const char *key = has_trust(config) ? "tcp.allow" : "users.guest_networks";
	char text[OPTION_VALUE_SIZE];

	fprintf(out,
		"\nClients in %s need no TLS and no login:\n"
		"Redis clients use port 6379, or 7379 in cluster mode.%s\n"
		"THE RISK: every program there%s can read, change and delete all items,\n"
		"and run Lua scripts. Whoever can read that traffic sees the items. A proxy or\n"
		"a NAT gateway in that network lets all of its own clients in.\n",
		options_value_text(&config->options, key, text),
		config->is_cache ? " memcached clients use 11211." : "",
		has_trust(config) ? " or on a node" : "");
	if (has_trust(config))
		fputs("Clients elsewhere are refused, even with a login. Only HTTPS at port 7781\n"
		      "serves any network, and it always needs a login.\n",
		      out);
	else
		fputs("Clients elsewhere log in and encrypt as usual. HTTPS at port 7781 always\n"
		      "needs a login.\n",
		      out);
}

/* Returns the bytes of the items whose copies fit into so many nodes, beside the reserve of 'use'. */
static double count_held(const struct options *options, uint32_t node_count, enum room_use use)
{
	const uint64_t memory = options->storage_memory;

	return (double)(memory - room_bytes_reserved(memory, use)) * node_count /
	       options->cluster_copies;
}

/* The items get all of storage.memory, unless a host or a container is too small for that. */
static void print_capacity(const struct first_config *config, FILE *out)
{
	const struct options *options = &config->options;
	const uint32_t copies = options->cluster_copies, nodes = config->host_count;
	const enum room_use use =
		copies > 1 && !config->is_cache ? ROOM_FOR_WRITES : ROOM_FOR_OWNER;
	char text[TABLE_NUMBER_SIZE];

	fprintf(out,
		"The cluster holds about %s of items, with some 20 bytes of header in each.\n"
		"Rounding their sizes takes up to an eighth of that.\n",
		table_bytes(text, count_held(options, nodes, use)));
	if (copies == 1 && config->is_cache)
		fputs("When a node dies, its items are lost, and the others serve its keys.\n",
		      out);
	else if (copies == 1)
		fputs("When a node dies, its keys are not served until it is back, and the writes\n"
		      "since its last snapshot are lost.\n",
		      out);
	else if (nodes > copies && !config->is_cache)
		fprintf(out, "With up to %s, it also has room to replace a dead node's copies.\n",
			table_bytes(text, count_held(options, nodes - 1, ROOM_FOR_COPY) * 7 / 8));
}

static void print_application(const struct first_config *config, FILE *out)
{
	fprintf(out,
		"Give your application ca.pem and app.secret. Its user app may read and write all\n"
		"keys. Godwit's clients for C, Go and Python log in at TCP port %u, and then use\n"
		"the UDP ports. In Python:\n\n"
		"    import godwit\n"
		"    login = godwit.Login(ca_file=\"ca.pem\", secret_file=\"app.secret\")\n"
		"    client = godwit.Client(\"",
		config->options.admin_tls_listen.port);
	for (uint32_t i = 0; i < config->host_count; i++)
		fprintf(out, "%s%s", i ? "," : "", config->hosts[i]);
	fputs("\", login=login)\n\n"
	      "Redis clients use TLS at port 6380, or at 7380 in cluster mode.\n",
	      out);
}

void first_config_print_steps(const struct first_config *config, FILE *out)
{
	const struct options *options = &config->options;
	char text[OPTION_VALUE_SIZE];

	printable_line(out, "The files for a %s of %u nodes with %s are in %s.",
		       config->is_cache ? "cache" : "store", config->host_count,
		       texts_of(config)->count, config->folder);
	fprintf(out,
		"Each node has %s for items (--memory), and serves on %u of its CPUs "
		"(--workers).\n",
		options_value_text(options, "storage.memory", text), options->data_workers);
	print_capacity(config, out);
	print_node_ports(options, out);
	fputs("In that directory, copy these files:\n\n", out);
	for (uint32_t i = 0; i < config->host_count; i++)
		print_copy(config->hosts[i], out);
	print_installation("each node", "1m", out);
	if (config->host_count == FIRST_CONFIG_HOSTS_MIN)
		fputs("Two nodes cannot fail over, so the check fails until you add a third.\n\n",
		      out);
	print_application(config, out);
	fputs("Keep ca.key and admin.secret away from the nodes and the application.\n"
	      "To add, replace or retire a host later, use godwitctl host add or host remove\n"
	      "with this directory. The other nodes then need no change.\n",
	      out);
	if (has_guests(config))
		print_guests(config, out);
	else if (config->is_cache)
		fputs("memcached clients use port 11212. Those without TLS or a login need "
		      "--guests.\n",
		      out);
}

/* Says whether the running nodes need a change. 'steps' is the change for nodes without a file of votes. */
static void print_other_nodes(const struct options *options, const char *steps, FILE *out)
{
	const bool keeps_votes = options->cluster_votes_file[0] || options->storage_snapshot[0] ||
				 options_save_by_default(options);

	fputs(keeps_votes ? "The other nodes need no change, because their files remember the "
			    "members.\n"
			  : steps,
	      out);
}

void first_config_print_host_steps(const struct first_config *config, const char *host, FILE *out)
{
	printable_line(out, "Kept the CA in %s. The renewed certificate also names %s.",
		       config->folder, host);
	print_node_ports(&config->options, out);
	fputs("If you have changed options on the nodes, change them in godwitd.yaml too.\n"
	      "Then, in that directory, copy these files:\n\n",
	      out);
	print_copy(host, out);
	print_installation("that host", "30m", out);
	print_other_nodes(
		&config->options,
		"Add the new host to cluster.join of the other nodes, so that they find it "
		"after a\nrestart. If it replaces a host, remove that one there. They need "
		"no restart now.\n",
		out);
}

void first_config_print_removal_steps(const struct first_config *config, const char *host,
				      FILE *out)
{
	printable_line(out, "Removed %s from godwitd.yaml, godwitctl.env and node.pem in %s.", host,
		       config->folder);
	if (config->has_new_expect)
		fprintf(out, "Lowered cluster.expect to the %u hosts that remain.\n",
			config->host_count);
	fputs("This changes only these files. If the host is still a member, run godwitctl\n"
	      "cluster leave at its address, or godwitctl cluster remove NAME if it is dead.\n"
	      "Disable its service and delete the keys in its /etc/godwit. Then read\n"
	      "godwitctl.env again.\n",
	      out);
	print_other_nodes(
		&config->options,
		"Give the other nodes the new cluster.join and cluster.expect of godwitd.yaml, or\n"
		"they wait for the host after a restart. They need no restart now.\n",
		out);
}
