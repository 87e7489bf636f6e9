/* SPDX-License-Identifier: BSD-3-Clause */
/* Sets the options as a node would, so that init writes no value that a node refuses. */
#include "controlplane/ctl/setup/first_options.h"

#include <string.h>
#include <sys/param.h>

#include "controlplane/config/option_value.h"
#include "dataplane/client/client_default.h"

static bool set(struct ctl *ctl, struct options *options, const char *key, const char *text)
{
	return options_set(options, key, text, (struct option_origin){ "godwitctl", 0 },
			   ctl->err) == 0;
}

/* Appends to a list, which keeps the place in its file. */
static bool append(struct ctl *ctl, struct options *options, const char *key, const char *text)
{
	const struct option_origin origin = options_origin(options, key);
	char former[OPTION_VALUE_SIZE], all[2 * OPTION_VALUE_SIZE];
	const bool is_empty = strcmp(options_value_text(options, key, former), "none") == 0 ||
			      options_is_auto(options, key);

	snprintf(all, sizeof(all), "%s,%s", former, text);
	return options_set(options, key, is_empty ? text : all, origin, ctl->err) == 0;
}

/* Appends the value of each 'flag' to the option 'key', whose value is 'networks'. An unset
 * variable of a script must not lead to a list that keeps nobody out.
 */
static enum ctl_exit take_networks(struct ctl *ctl, struct options *options, int *argc, char **argv,
				   const char *flag, const char *key,
				   const struct option_networks *networks)
{
	const char *text;

	while ((text = command_take_option(argc, argv, flag))) {
		if (!append(ctl, options, key, text) || !option_networks_are_limited(networks))
			return command_usage(ctl,
					     "%s '%s': expected a network such as 10.0.0.0/24, "
					     "which has only your clients",
					     flag, text);
	}
	return CTL_OK;
}

enum ctl_exit first_options_take(struct ctl *ctl, struct first_config *config, int *argc,
				 char **argv)
{
	const char *memory = command_take_option(argc, argv, "--memory");
	const char *workers = command_take_option(argc, argv, "--workers");
	const char *partitions = command_take_option(argc, argv, "--partitions");
	const char *copies = command_take_option(argc, argv, "--copies");
	struct options *options = &config->options;
	enum ctl_exit code;

	options_init(options);
	options->cluster_listen.port = FIRST_CONFIG_BUS_PORT;
	options->admin_tls_listen.port = CLIENT_ADMIN_PORT_OF_INIT;
	options->cluster_copies = FIRST_CONFIG_COPIES;
	if ((memory && !set(ctl, options, "storage.memory", memory)) ||
	    (workers && !set(ctl, options, "data.workers", workers)) ||
	    (partitions && !set(ctl, options, "storage.partitions", partitions)))
		return CTL_USAGE;
	/* The file gets a number, so the option's `auto` is of no use here. */
	if (copies && (!set(ctl, options, "cluster.copies", copies) ||
		       options_is_auto(options, "cluster.copies")))
		return command_usage(ctl, "--copies '%s': expected 1, 2 or 3", copies);
	code = take_networks(ctl, options, argc, argv, "--guests", "users.guest_networks",
			     &options->users_guest_networks);
	if (code == CTL_OK)
		code = take_networks(ctl, options, argc, argv, "--trust", "tcp.allow",
				     &options->tcp_allow);
	if (code == CTL_OK && options->users_guest_networks.count > 0 &&
	    option_networks_name_hosts(&options->tcp_allow))
		return command_usage(ctl, "choose --guests, with which clients of other networks "
					  "log in, or --trust, which refuses them");
	return code;
}

/* ---- hosts ---- */

static bool read_address(struct node_address *address, const char *host)
{
	return node_address_parse_host(address, host, host + strlen(host));
}

bool first_options_is_address(const char *host)
{
	return read_address(&(struct node_address){ 0 }, host);
}

bool first_options_is_same_host(const char *one, const char *other)
{
	struct node_address a = { 0 }, b = { 0 };

	return read_address(&a, one) && read_address(&b, other) ? node_address_same_host(&a, &b)
								: strcasecmp(one, other) == 0;
}

static bool list_host(struct ctl *ctl, struct first_config *config, const char *host, uint32_t port)
{
	char entry[OPTION_VALUE_SIZE];

	if (!append(ctl, &config->options, "cluster.join",
		    node_address_join(host, (uint16_t)port, entry, sizeof(entry))))
		return false;
	snprintf(config->hosts[config->host_count++], OPTION_HOST_SIZE, "%s", host);
	return true;
}

/* Whether a node can list the host, and take it as its address or announce it as its name. */
static bool suits_a_node(struct ctl *ctl, const char *host)
{
	const char *key =
		first_options_is_address(host) ? "data.address" : "resp.cluster_advertise";
	char entry[OPTION_VALUE_SIZE];
	struct options node;

	options_init(&node);
	node_address_join(host, FIRST_CONFIG_BUS_PORT, entry, sizeof(entry));
	return set(ctl, &node, "data.port.kind", "socket") && set(ctl, &node, key, host) &&
	       options_check(&node, ctl->err) == 0 && set(ctl, &node, "cluster.join", entry);
}

enum ctl_exit first_options_add_host(struct ctl *ctl, struct first_config *config, const char *host)
{
	const struct option_endpoints *join = &config->options.cluster_join;
	struct node_address address = { 0 };

	if (!suits_a_node(ctl, host))
		return command_usage(ctl, "'%s': expected the address or the name of one node",
				     host);
	if (join->count > 0 && read_address(&address, host) &&
	    node_address_family(&address) != node_address_family(&join->items[0]))
		return command_usage(ctl, "'%s': the nodes must all use IPv4, or all IPv6", host);
	for (uint32_t i = 0; i < config->host_count; i++) {
		if (first_options_is_same_host(config->hosts[i], host))
			return CTL_OK;
	}
	if (config->host_count == OPTION_ENDPOINT_COUNT_MAX)
		return command_fail(
			ctl, CTL_OK,
			"cluster.join is full, so set resp.cluster_advertise: %s on the new node",
			host);
	return list_host(ctl, config, host, config->options.cluster_listen.port) ? CTL_OK
										 : CTL_USAGE;
}

enum ctl_exit first_options_check_hosts(struct ctl *ctl, const struct first_config *config)
{
	const struct options *options = &config->options;
	const uint32_t workers = config->host_count * options->data_workers;

	if (config->host_count < options->cluster_copies)
		return command_usage(ctl, "%u copies need %u hosts: add one, or lower --copies",
				     options->cluster_copies, options->cluster_copies);
	if (options->storage_partitions != OPTION_AUTO &&
	    !options_allow_partitions(options->storage_partitions, workers))
		return command_usage(ctl,
				     "--partitions %u: expected a power of two, and at least one "
				     "partition for each worker; the %u hosts have %u workers",
				     options->storage_partitions, config->host_count, workers);
	return CTL_OK;
}

enum ctl_exit first_options_shrink(struct ctl *ctl, struct first_config *config)
{
	struct options *options = &config->options;
	const uint32_t count_min = MAX(options->cluster_copies, FIRST_CONFIG_HOSTS_MIN);

	if (config->host_count < count_min)
		return command_fail(ctl, CTL_NO,
				    "nothing was changed, because this cluster needs %u hosts: "
				    "add another one first, or use host add --replace",
				    count_min);
	if (config->host_count == FIRST_CONFIG_HOSTS_MIN)
		command_fail(ctl, CTL_OK, "warning: two nodes cannot fail over, so add a third");
	/* A node refuses a file that expects more nodes than its list can give. */
	config->has_new_expect = options->cluster_expect > config->host_count;
	if (config->has_new_expect)
		options->cluster_expect = config->host_count;
	return CTL_OK;
}

enum ctl_exit first_options_load(struct ctl *ctl, struct first_config *config, const char *path,
				 const char *dropped)
{
	struct options *options = &config->options;
	struct option_endpoints join;

	options_init(options);
	if (options_load(options, path, ctl->err) != 0 ||
	    !options_origin(options, "cluster.join").source)
		return command_fail(ctl, CTL_ERROR,
				    "nothing was changed: name the directory that godwitctl init "
				    "has filled, or . inside it");
	options->cluster_copies = options_new_cluster_copies(options);
	join = options->cluster_join;
	options->cluster_join = (struct option_endpoints){ 0 };
	for (uint32_t i = 0; i < join.count + join.host_count; i++) {
		struct option_host entry = { .port = join.items[i].port };

		if (i < join.count)
			node_address_format_host(&join.items[i], entry.name);
		else
			entry = join.hosts[i - join.count];
		if (dropped && first_options_is_same_host(entry.name, dropped))
			dropped = NULL;
		else if (!list_host(ctl, config, entry.name, entry.port))
			return CTL_ERROR;
	}
	return dropped ? command_fail(
				 ctl, CTL_NO,
				 "%s is not in cluster.join of %s: name the host as that list does",
				 dropped, path)
		       : CTL_OK;
}
