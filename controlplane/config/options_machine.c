/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks up the host name, the environment, the interfaces and the default route. */
#include "controlplane/config/options_machine.h"

#include <arpa/inet.h>
#include <limits.h>
#include <linux/if_addr.h>
#include <linux/in6.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "controlplane/util/timed_job.h"

#define LOOKUPS_MS 5000u /* for all names of cluster.join together */
#define VARIABLE_PREFIX "env:"
#define LINK_LOCAL_IPV4 0xa9feu /* 169.254.0.0/16 */

static uint32_t give_up(struct options *options, const char *key)
{
	options_note_mistake(options, key);
	return 1;
}

/* options_check() looks at the characters. */
static uint32_t resolve_name(struct options *options, const char *host_name, FILE *errors)
{
	if (strcasecmp(options->node_name, "auto") != 0)
		return 0;
	if (!host_name[0] || strlen(host_name) > OPTION_NAME_MAX) {
		options_mistake(options, errors, "node.name",
				"auto needs a host name of 1..%u characters: set a name",
				OPTION_NAME_MAX);
		return give_up(options, "node.name");
	}
	snprintf(options->node_name, sizeof(options->node_name), "%s", host_name);
	return 0;
}

/* Returns whether the path fits into the option. */
static bool put_snapshot_into(struct options *options, const char *directory, size_t length)
{
	while (length > 0 && directory[length - 1] == '/')
		length--;
	return snprintf(options->storage_snapshot, OPTION_TEXT_SIZE, "%.*s/snapshot", (int)length,
			directory) < (int)OPTION_TEXT_SIZE;
}

/* The file's name is fixed, so that a new container, which has another host name, finds it. The
 * whole path lets the log and the messages say where the items are.
 */
static uint32_t resolve_snapshot(struct options *options, const struct machine *machine,
				 FILE *errors)
{
	const char *state = machine->state_directories ?: "", *working = machine->working_directory;
	const size_t state_length = strcspn(state, ":");

	if (!options_save_by_default(options))
		return 0;
	if (state_length == 0) {
		if (!working || !put_snapshot_into(options, working, strlen(working)))
			put_snapshot_into(options, ".", 1);
		return 0;
	}
	if (put_snapshot_into(options, state, state_length))
		return 0;
	options_mistake(options, errors, "storage.snapshot",
			"the path in $STATE_DIRECTORY is too long: name a file, or set none");
	return give_up(options, "storage.snapshot");
}

static uint32_t resolve_device(struct options *options, FILE *errors)
{
	const char *key = "data.port.device";
	const char *name = options->port_device + strlen(VARIABLE_PREFIX);
	const char *value;

	if (strncmp(options->port_device, VARIABLE_PREFIX, strlen(VARIABLE_PREFIX)) != 0)
		return 0;
	value = getenv(name);
	if (value && value[0])
		return options_set(options, key, value, options_origin(options, key), errors) != 0;
	options_mistake(options, errors, key,
			"the environment has no variable '%s': set it, or name the device itself",
			name);
	return give_up(options, key);
}

/* ---- the data address ---- */

/* The interfaces that `auto` could mean: the first two of them. */
struct candidates {
	uint32_t count;
	char names[2][IF_NAMESIZE];
};

static void add_candidate(struct candidates *found, const char *name)
{
	if (found->count == 2 || (found->count == 1 && strcmp(found->names[0], name) == 0))
		return;
	snprintf(found->names[found->count++], IF_NAMESIZE, "%.*s", IF_NAMESIZE - 1, name);
}

/* Returns false if the entry has no address of that family that a data port can use. */
static bool read_address(const struct ifaddrs *entry, int family, struct option_address *address)
{
	struct node_address mask;

	if (!entry->ifa_addr || !entry->ifa_netmask || entry->ifa_addr->sa_family != family)
		return false;
	*address = (struct option_address){ .host = node_address_of_socket(entry->ifa_addr) };
	if (node_address_is_link_local(&address->host) ||
	    (family == AF_INET && node_address_alias(&address->host) >> 16 == LINK_LOCAL_IPV4))
		return false;
	mask = node_address_of_socket(entry->ifa_netmask);
	for (size_t i = family == AF_INET ? 12 : 0; i < sizeof(mask.ip); i++)
		address->prefix += (uint32_t)__builtin_popcount(mask.ip[i]);
	address->prefix = MAX(address->prefix, OPTION_PREFIX_MIN);
	/* An address may have a label such as eth0:1. */
	snprintf(address->interface, sizeof(address->interface), "%.*s",
		 (int)strcspn(entry->ifa_name, ":"), entry->ifa_name);
	return true;
}

/* Completes 'wanted', which has an address or an interface. An interface's first address counts. */
static bool find_address(const struct ifaddrs *interfaces, int family,
			 struct option_address *wanted)
{
	struct option_address address;

	for (const struct ifaddrs *entry = interfaces; entry; entry = entry->ifa_next) {
		if (!read_address(entry, family, &address) ||
		    (node_address_is_none(&wanted->host)
			     ? strcmp(address.interface, wanted->interface) != 0
			     : !node_address_same_host(&address.host, &wanted->host)))
			continue;
		*wanted = address;
		return true;
	}
	return false;
}

/* A pod with IPv6 may have a default route of IPv4 on an interface that has only a link-local address. */
static bool has_address(const struct ifaddrs *interfaces, const char *name)
{
	struct option_address address = { 0 };

	snprintf(address.interface, sizeof(address.interface), "%.*s", IF_NAMESIZE - 1, name);
	return find_address(interfaces, AF_INET, &address) ||
	       find_address(interfaces, AF_INET6, &address);
}

/* The columns of a table of routes in /proc. */
struct route_format {
	int name, metric, mask, last;
	int metric_base;
	const char *no_interface; /* stands in a route that refuses packets */
};

static const struct route_format ipv4_format = { 0, 6, 7, 7, 10, "*" };
static const struct route_format ipv6_format = { 9, 5, 1, 9, 16, "lo" };

/* Finds the interfaces of the default routes that have the lowest metric. */
static void find_default_routes(const struct ifaddrs *interfaces, FILE *routes,
				const struct route_format *format, struct candidates *found)
{
	enum { FIELD_COUNT = 10 };
	unsigned long lowest = ULONG_MAX;
	char line[256];

	while (routes && fgets(line, sizeof(line), routes)) {
		char *fields[FIELD_COUNT], *rest;
		unsigned long metric;

		for (int i = 0; i < FIELD_COUNT; i++)
			fields[i] = strtok_r(i == 0 ? line : NULL, " \t\n", &rest);
		if (!fields[format->last] ||
		    fields[format->mask][strspn(fields[format->mask], "0")] != '\0' ||
		    strcmp(fields[format->name], format->no_interface) == 0 ||
		    !has_address(interfaces, fields[format->name]))
			continue;
		metric = strtoul(fields[format->metric], NULL, format->metric_base);
		if (metric < lowest)
			found->count = 0;
		lowest = MIN(lowest, metric);
		if (metric == lowest)
			add_candidate(found, fields[format->name]);
	}
}

static void find_connected(const struct ifaddrs *interfaces, int family, struct candidates *found)
{
	struct option_address address;

	for (const struct ifaddrs *entry = interfaces; entry; entry = entry->ifa_next) {
		if ((entry->ifa_flags & (IFF_UP | IFF_LOOPBACK)) == IFF_UP &&
		    read_address(entry, family, &address))
			add_candidate(found, address.interface);
	}
}

/* Connecting a UDP socket sends nothing, but makes the kernel choose the source. 'index' is the
 * interface for a multicast group of IPv6, or 0.
 */
static struct node_address ask_for_source_on(const struct node_address *peer, unsigned int index)
{
	const int lasting = IPV6_PREFER_SRC_PUBLIC;
	const int fd = node_address_socket(peer, SOCK_DGRAM);
	struct node_address source = { 0 };
	union socket_name name = { 0 };
	socklen_t size = sizeof(name);
	bool is_ready;

	if (fd < 0)
		return source;
	is_ready = node_address_is_ipv4(peer) ||
		   (setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, &lasting,
			       sizeof(lasting)) == 0 &&
		    setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_IF, &index, sizeof(index)) == 0);
	if (is_ready && node_address_connect(fd, peer) == 0 &&
	    getsockname(fd, &name.any, &size) == 0)
		source = node_address_of_socket(&name.any);
	close(fd);
	source.port = 0;
	return source;
}

static struct node_address ask_for_source(const struct node_address *peer)
{
	return ask_for_source_on(peer, 0);
}

/* Only a default route leads to the first global address, which nobody has. A multicast group of
 * global scope has a route on every interface.
 */
static struct node_address ask_for_ipv6_source(const char *interface)
{
	struct node_address peer = { 0 };

	inet_pton(AF_INET6, interface ? "ff0e::1" : "2000::", peer.ip);
	return ask_for_source_on(&peer, interface ? if_nametoindex(interface) : 0);
}

/* A line of that file has the address, the interface's index, the prefix, the scope and the flags, all in hexadecimal. */
static bool is_transient(const struct node_address *address)
{
	FILE *file = fopen("/proc/net/if_inet6", "re");
	char wanted[33], listed[33], flags[9];
	bool is_so = false;

	if (!file)
		return false;
	for (size_t i = 0; i < sizeof(address->ip); i++)
		snprintf(wanted + 2 * i, 3, "%02x", address->ip[i]);
	while (fscanf(file, "%32s %*s %*s %*s %8s %*s", listed, flags) == 2)
		is_so |= strcmp(listed, wanted) == 0 &&
			 (strtoul(flags, NULL, 16) & (IFA_F_DEPRECATED | IFA_F_TEMPORARY));
	fclose(file);
	return is_so;
}

/* Returns false if the kernel has no source there that a data port can use. */
static bool find_ipv6_source(const struct machine *machine, const char *interface,
			     struct option_address *source)
{
	*source = (struct option_address){ .host = machine->ipv6_source(interface) };
	return !node_address_is_none(&source->host) &&
	       find_address(machine->interfaces, AF_INET6, source) &&
	       strcmp(source->interface, "lo") != 0;
}

/* Completes 'wanted' as find_address() does. IPv6 lists an interface's newest address first, which may be a floating or temporary one.
 * So the kernel's choice counts: that for the default route if it is on this interface, and else that for the interface.
 * An interface that the operator has named keeps its first address if that one lasts.
 */
static bool find_ipv6_address(const struct machine *machine, struct option_address *wanted,
			      bool is_named)
{
	const char *const ways[] = { NULL, wanted->interface };
	struct option_address source = *wanted;

	if (is_named && find_address(machine->interfaces, AF_INET6, &source) &&
	    !(machine->is_transient && machine->is_transient(&source.host)))
		wanted->host = source.host;

	for (size_t i = 0; i < 2 && node_address_is_none(&wanted->host); i++) {
		if (find_ipv6_source(machine, ways[i], &source) &&
		    strcmp(source.interface, wanted->interface) == 0)
			wanted->host = source.host;
	}
	return find_address(machine->interfaces, AF_INET6, wanted);
}

/* Whether the operator has named the interface of the data port. */
static bool has_device(const struct options *options)
{
	return options_use_interface(options) && options->port_device[0];
}

/* Writes the interface that `auto` stands for into data.address. */
static bool choose_interface(struct options *options, const struct machine *machine, FILE *errors)
{
	const char *reason = "have equal default routes";
	struct candidates found = { 0 };
	struct option_address source;

	if (has_device(options))
		add_candidate(&found, options->port_device);
	else
		find_default_routes(machine->interfaces, machine->routes, &ipv4_format, &found);
	/* The list of IPv6 routes mixes all routing tables, so it counts only if the kernel names no source. */
	if (found.count == 0 && find_ipv6_source(machine, NULL, &source))
		add_candidate(&found, source.interface);
	if (found.count == 0)
		find_default_routes(machine->interfaces, machine->ipv6_routes, &ipv6_format,
				    &found);
	if (found.count == 0) {
		reason = "have addresses, and there is no default route";
		find_connected(machine->interfaces, AF_INET, &found);
	}
	if (found.count == 0)
		find_connected(machine->interfaces, AF_INET6, &found);
	if (found.count == 0)
		options_mistake(options, errors, "data.address",
				"auto finds no interface with an IP address but loopback: "
				"connect this host to a network, or set 127.0.0.1");
	else if (found.count > 1)
		options_mistake(options, errors, "data.address",
				"auto cannot choose, because both %s and %s %s: set the interface "
				"by which clients reach the node",
				found.names[0], found.names[1], reason);
	else
		memcpy(options->data_address.interface, found.names[0], IF_NAMESIZE);
	return found.count == 1;
}

/* An af_xdp port without data.address gets its address from find_shared_interface(). */
static uint32_t resolve_address(struct options *options, const struct machine *machine,
				FILE *errors)
{
	struct option_address *address = &options->data_address;
	const bool is_named = address->interface[0] != '\0';

	if (address->prefix != 0 || options_is_mistaken(options, "data"))
		return 0;
	if (node_address_is_none(&address->host) && !address->interface[0] &&
	    !choose_interface(options, machine, errors))
		return give_up(options, "data.address");
	if (find_address(machine->interfaces, AF_INET, address) ||
	    find_ipv6_address(machine, address, is_named) || !node_address_is_none(&address->host))
		return 0;
	options_mistake(options, errors, "data.address",
			"this host has no interface '%s' with an IP address: 'ip address' lists "
			"those it has",
			address->interface);
	return give_up(options, "data.address");
}

/* ---- this host's entry of cluster.join ---- */

struct lookup {
	struct timed_job job;
	char name[OPTION_HOST_SIZE];
	struct node_address found[OPTION_ENDPOINT_COUNT_MAX];
	int count;
};

static void run_lookup(void *argument)
{
	struct lookup *lookup = argument;

	lookup->count =
		node_address_look_up(lookup->name, lookup->found, OPTION_ENDPOINT_COUNT_MAX);
}

static int look_up_in_time(const char *name, struct node_address *addresses, uint32_t ms_max)
{
	struct lookup *lookup = calloc(1, sizeof(*lookup));
	int count = 0;

	if (!lookup)
		return 0;
	snprintf(lookup->name, sizeof(lookup->name), "%s", name);
	if (!timed_job_start(&lookup->job, run_lookup, free))
		return 0;
	if (timed_job_wait(&lookup->job, deadline_after_ms(ms_max))) {
		memcpy(addresses, lookup->found, sizeof(lookup->found));
		count = lookup->count;
	}
	timed_job_release(&lookup->job);
	return count;
}

struct entry_search {
	/* This counts the entries that stand for this host. The next two fields are of the last. */
	uint32_t count;
	const char *name;
	/* It is none for a name that has several addresses here, or only one of loopback. */
	struct node_address listed;
	/* From this address the host reaches the first other entry that has a route. */
	struct node_address routed;
	bool has_unknown_name;
};

/* Debian lets a host's own name stand for 127.0.1.1, which tells the entry but not the address. */
static void match_entry(struct entry_search *own, const struct machine *machine, const char *name,
			const struct node_address *addresses, int count)
{
	bool is_own = name && strcasecmp(name, machine->host_name) == 0;
	uint32_t local_count = 0;

	for (int i = 0; i < count; i++) {
		struct option_address local = { .host = addresses[i] };

		if (name && node_address_is_loopback(&local.host))
			is_own = true;
		else if (find_address(machine->interfaces, node_address_family(&addresses[0]),
				      &local))
			own->listed = ++local_count == 1 ? local.host : NODE_ADDRESS_NONE;
	}
	if (is_own || local_count > 0) {
		own->count++;
		own->name = name;
	} else if (count > 0 && node_address_is_none(&own->routed)) {
		own->routed = machine->source_for(&addresses[0]);
	}
}

static struct own_entry find_own_entry(const struct option_endpoints *join,
				       const struct name_answer *answers,
				       const struct machine *machine)
{
	struct entry_search search = { 0 };
	struct option_address chosen = { 0 };
	struct own_entry own = { 0 };

	for (uint32_t i = 0; i < join->count - join->resolved_count; i++)
		match_entry(&search, machine, NULL, &join->items[i], 1);
	for (uint32_t i = 0; i < join->host_count; i++) {
		search.has_unknown_name |= answers[i].count <= 0;
		match_entry(&search, machine, join->hosts[i].name, answers[i].addresses,
			    answers[i].count);
	}
	if (search.count == 1 && search.name)
		snprintf(own.name, sizeof(own.name), "%s", search.name);
	chosen.host = node_address_is_none(&search.listed) ? search.routed : search.listed;
	if (search.count <= 1 &&
	    find_address(machine->interfaces, node_address_family(&chosen.host), &chosen))
		own.address = chosen;
	own.is_name_final = !search.has_unknown_name || search.count > 0;
	own.is_address_final = !search.has_unknown_name || !node_address_is_none(&search.listed);
	return own;
}

/* Whether the entry has an address that the data port can use. */
static bool has_usable_address(const struct options *options, const struct own_entry *own)
{
	return !node_address_is_none(&own->address.host) &&
	       (!has_device(options) || strcmp(options->port_device, own->address.interface) == 0);
}

/* Applies data.address_from_join. An address, a device or an announced host that is set stays.
 * If the list tells nothing, `auto` keeps its usual meaning, so that a node starts without DNS.
 */
static void follow_join(struct options *options, const struct machine *machine)
{
	const struct option_endpoints *join = &options->cluster_join;
	struct option_address *address = &options->data_address;
	const bool is_auto = node_address_is_none(&address->host) && !address->interface[0];
	struct name_answer answers[OPTION_ENDPOINT_COUNT_MAX];
	struct own_entry own;

	if (!options->data_follows_join || join->count + join->host_count == 0 ||
	    (!is_auto && options->resp_cluster_advertise[0]))
		return;
	for (uint32_t i = 0; i < join->host_count; i++)
		answers[i].count = machine->look_up(join->hosts[i].name, answers[i].addresses,
						    LOOKUPS_MS / join->host_count);
	own = find_own_entry(join, answers, machine);
	if (!options->resp_cluster_advertise[0])
		snprintf(options->resp_cluster_advertise, OPTION_TEXT_SIZE, "%s", own.name);
	if (is_auto && has_usable_address(options, &own))
		*address = own.address;
	options->is_address_guessed = is_auto && !own.is_address_final && !has_device(options);
	options->seeks_own_entry = options->is_address_guessed || !own.is_name_final;
	if ((is_auto && node_address_is_none(&own.address.host)) || !own.is_name_final)
		options->address_warning =
			options->seeks_own_entry
				? "cluster.join does not tell this host's address yet, so clients "
				  "may get a wrong one while the node keeps asking: check that "
				  "list and DNS, or set data.address and resp.cluster_advertise"
				: "cluster.join does not tell this host's address, so clients may "
				  "get a wrong one: check that list and DNS and restart, or set "
				  "data.address and resp.cluster_advertise";
}

struct own_entry options_find_own_entry(const struct option_endpoints *join,
					const struct name_answer *answers)
{
	char host_name[HOST_NAME_MAX + 1] = "";
	struct machine machine = { .host_name = host_name, .source_for = ask_for_source };
	struct ifaddrs *interfaces;
	struct own_entry own;

	if (gethostname(host_name, sizeof(host_name)) != 0 || getifaddrs(&interfaces) != 0)
		return (struct own_entry){ 0 };
	machine.interfaces = interfaces;
	own = find_own_entry(join, answers, &machine);
	freeifaddrs(interfaces);
	return own;
}

bool options_take_own_entry(struct options *options, const struct own_entry *own)
{
	const bool is_wrong =
		options->is_address_guessed && own->is_address_final &&
		!node_address_is_none(&own->address.host) &&
		!node_address_same_host(&own->address.host, &options->data_address.host);

	/* options_check() has found no mistake, and a valid host adds none. */
	if (!options->resp_cluster_advertise[0] && client_host_is_valid(own->name)) {
		snprintf(options->resp_cluster_advertise, OPTION_TEXT_SIZE, "%s", own->name);
		options_advertise(options, stderr);
	}
	options->is_address_guessed &= !own->is_address_final;
	options->seeks_own_entry = options->is_address_guessed || !own->is_name_final;
	return is_wrong;
}

uint32_t options_resolve_on(struct options *options, const struct machine *machine, FILE *errors)
{
	uint32_t missing = resolve_name(options, machine->host_name, errors);

	missing += resolve_snapshot(options, machine, errors);
	missing += resolve_device(options, errors);
	follow_join(options, machine);
	missing += resolve_address(options, machine, errors);
	if (!node_address_is_none(&options->data_address.host) &&
	    !node_address_is_ipv4(&options->data_address.host))
		options_widen_stars(options);
	return missing;
}

uint32_t options_resolve(struct options *options, FILE *errors)
{
	char host_name[HOST_NAME_MAX + 1] = "", directory[OPTION_TEXT_SIZE];
	struct machine machine = { .host_name = host_name,
				   .state_directories = getenv("STATE_DIRECTORY"),
				   .working_directory = getcwd(directory, sizeof(directory)),
				   .ipv6_source = ask_for_ipv6_source,
				   .is_transient = is_transient,
				   .look_up = look_up_in_time,
				   .source_for = ask_for_source };
	struct ifaddrs *interfaces = NULL;
	uint32_t missing;

	if (gethostname(host_name, sizeof(host_name)) != 0)
		host_name[0] = '\0';
	/* Listing the interfaces can wait for a driver, so an address with a prefix avoids it. */
	if ((options->data_address.prefix == 0 || options->data_follows_join) &&
	    getifaddrs(&interfaces) == 0) {
		machine.interfaces = interfaces;
		machine.routes = fopen("/proc/net/route", "re");
		machine.ipv6_routes = fopen("/proc/net/ipv6_route", "re");
	}
	missing = options_resolve_on(options, &machine, errors);
	if (machine.routes)
		fclose(machine.routes);
	if (machine.ipv6_routes)
		fclose(machine.ipv6_routes);
	if (interfaces)
		freeifaddrs(interfaces);
	return missing;
}
