/* SPDX-License-Identifier: BSD-3-Clause */
/* Has the text of a new cluster's configuration, and of the steps that install it. */
#include "controlplane/ctl/setup/first_config.h"

#include <string.h>

#include "controlplane/util/printable.h"

static void print_addresses(const struct first_config *config, const char *joint, uint32_t port,
			    FILE *out)
{
	for (uint32_t i = 0; i < config->host_count; i++)
		fprintf(out, strchr(config->hosts[i], ':') ? "%s[%s]:%u" : "%s%s:%u",
			i > 0 ? joint : "", config->hosts[i], port);
}

static void write_node(const struct first_config *config, FILE *out)
{
	fputs("# This is /etc/godwit/godwitd.yaml of every node. godwitd.yaml(5) has all options.\n"
	      "node:\n"
	      "  # Each node takes its host name, so these must differ and stay the same.\n"
	      "  name: auto\n"
	      "data:\n"
	      "  # Take the address of the default route's interface, or name one, such as eth1.\n"
	      "  address: auto\n"
	      "  # Clients in C and Python have to log in, and then encrypt their requests.\n"
	      "  clear: refuse\n"
	      "storage:\n"
	      "  # Each node has so much for items and replicas. The index comes on top.\n"
	      "  memory: 1G\n",
	      out);
	if (config->is_cache)
		fputs("  # A full node evicts unused items, also locks. Nothing is saved to disk.\n"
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
	fputs("cluster:\n"
	      "  # The nodes must reach each other on TCP and UDP 7800, and on UDP 7700.\n"
	      "  listen: \"*:7800\"\n"
	      "  join: [\"",
	      out);
	print_addresses(config, "\", \"", 7800, out);
	fprintf(out,
		"\"]\n"
		"  # The cluster is created when so many nodes are there.\n"
		"  expect: %u\n"
		"  # With this key the nodes know each other, and encrypt what they exchange.\n"
		"  key_file: /etc/godwit/cluster.key\n"
		"  # Two nodes have each item, so one can take over when the other dies.\n"
		"  copies: 2\n"
		"  # A stopping node has so long to hand its items over. Raise it with the "
		"memory.\n"
		"  handover_ms: 60000\n",
		config->host_count);
}

static void write_ports(const struct first_config *config, FILE *out)
{
	fprintf(out,
		"tls:\n"
		"  # The certificate lasts a year. To renew it, run godwitctl secure init\n"
		"  # with the folder that has ca.key.\n"
		"  certificate_file: /etc/godwit/node.pem\n"
		"  key_file: /etc/godwit/node.key\n"
		"users:\n"
		"  # All clients log in, and may then run scripts. See godwitctl user add.\n"
		"  file: /etc/godwit/users\n"
		"admin:\n"
		"  # Commands, metrics and the status page use HTTPS only.\n"
		"  listen: off\n"
		"  tls_listen: \"*:7781\"\n"
		"resp:\n"
		"  # Redis' plain clients connect here, at any node.\n"
		"  tls_listen: \"*:6380\"\n"
		"  # Its cluster clients connect here. A cluster cannot get this port later.\n"
		"  cluster_tls_listen: \"*:7380\"\n"
		"  # MSET and MULTI may name several keys, as the default pipelines of many\n"
		"  # libraries do. They are atomic only for each key; off refuses them instead.\n"
		"  several_keys: on\n"
		"memcached:\n"
		"  # memcached's clients connect here, usually at \"*:11212\".\n"
		"  tls_listen: %s\n",
		config->is_cache ? "\"*:11212\"" : "off");
}

void first_config_write(const struct first_config *config, FILE *out)
{
	write_node(config, out);
	write_cluster(config, out);
	write_ports(config, out);
}

/* A node announces its address to cluster clients, but the certificate has only the given hosts. */
static void print_announced_names(const struct first_config *config, FILE *out)
{
	const char *heading =
		"\nRedis' cluster clients accept a node only by its name in the certificate.\n"
		"For them, add each node's own line under resp: in its godwitd.yaml:\n\n";

	for (uint32_t i = 0; i < config->host_count; i++) {
		const char *host = config->hosts[i];

		if (strchr(host, ':') || !host[strspn(host, "0123456789.")])
			continue;
		fprintf(out, "%s    cluster_advertise: %s\n", heading, host);
		heading = "";
	}
}

void first_config_print_steps(const struct first_config *config, FILE *out)
{
	printable_line(out, "The files for a %s of %u nodes with two copies are in %s.",
		       config->is_cache ? "cache" : "store", config->host_count, config->folder);
	fputs("Set storage.memory in godwitd.yaml. Then, in that folder, copy these files:\n\n",
	      out);
	for (uint32_t i = 0; i < config->host_count; i++) {
		fputs("    scp godwitd.yaml cluster.key node.pem node.key users ", out);
		fprintf(out, strchr(config->hosts[i], ':') ? "'[%s]:'\n" : "%s:\n",
			config->hosts[i]);
	}
	print_announced_names(config, out);
	fputs("\n"
	      "On each node, install the copies and restart the service. Do not type this in\n"
	      "the folder of the originals, which you need later:\n"
	      "\n"
	      "    sudo install -m 644 godwitd.yaml /etc/godwit/\n"
	      "    sudo install -o godwit -m 400 cluster.key node.pem node.key users /etc/godwit/\n"
	      "    rm godwitd.yaml cluster.key node.pem node.key users\n"
	      "    sudo systemctl restart godwitd\n"
	      "\n"
	      "Back in the folder, log in as the user admin, and check the cluster:\n"
	      "\n"
	      "    export GODWIT_SERVER=",
	      out);
	print_addresses(config, ",", 7700, out);
	fputs("\n    export GODWIT_ADMIN=", out);
	print_addresses(config, ",", 7781, out);
	fputs("\n"
	      "    export GODWIT_CA_FILE=\"$PWD/ca.pem\" GODWIT_TOKEN_FILE=\"$PWD/admin.secret\"\n"
	      "    godwitctl cluster check\n"
	      "\n"
	      "Give your application ca.pem and app.secret. Its user app may read and write all\n"
	      "keys. Redis' clients use TLS at port 6380, or at 7380 in cluster mode.\n"
	      "Keep ca.key and admin.secret away from the nodes and the application.\n",
	      out);
}
