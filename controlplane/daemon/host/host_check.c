/* SPDX-License-Identifier: BSD-3-Clause */
/* Asks the machine, names the option. */
#include "controlplane/daemon/host/host_check.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <rte_ether.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "controlplane/daemon/host/dataplane_options.h"
#include "dataplane/dataplane_front.h"
#include "dataplane/net/port_check.h"
#include "dataplane/net/host/port_host.h"
#include "dataplane/net/host/port_kernel.h"
#include "dataplane/net/host/port_lower.h"
#include "dataplane/net/host/port_pci.h"
#include "dataplane/net/host/port_route.h"

#define ERROR_SIZE 512u
/* Descriptors of a node with a tap, a snapshot and a few connections, and those of each worker. */
#define FILES_OF_NODE 27u
#define FILES_OF_WORKER 6u
#define CAPACITY_PERCENT_MIN 90u
#define XDP_TELEMETRY_QUEUES_MAX 32u

static const char *ipv4_text(uint32_t ipv4, char text[INET_ADDRSTRLEN])
{
	return inet_ntop(AF_INET, &(struct in_addr){ htonl(ipv4) }, text, INET_ADDRSTRLEN);
}

/* A host's address in a network that this host does not know yet: for a hint that works. */
static uint32_t free_address(void)
{
	struct port_route route;
	uint32_t ipv4 = 0x0a4d0002; /* 10.77.0.2 */

	while (ipv4 < 0x0aff0002 && port_route_find(ipv4, &route) && route.prefix > 0)
		ipv4 += 1 << 16;
	return ipv4;
}

/* ---- mistakes ---- */

int host_find_port(const struct options *options, char *error, size_t error_size)
{
	const struct failure failure = { error, error_size };
	struct port_options port;

	port_options_make(&port, options);
	return port_check(&port, &failure);
}

/* Fills in the interface and the address that were left out. port_check() complains if the host has none. */
static void find_shared_interface(struct options *options)
{
	char *device = options->port_device;
	struct option_address address = { 0 };
	uint32_t ipv4;
	struct port_route route;

	if (options_origin(options, "data.address").source) {
		if (!device[0])
			if_indextoname(port_kernel_interface_of(options->data_address.host),
				       device);
		return;
	}
	if (!device[0] && port_route_find_default(&route))
		memcpy(device, route.interface, sizeof(route.interface));
	if (!port_kernel_address(device, &ipv4, &address.prefix))
		return;
	address.host = node_address_ipv4(ipv4, 0);
	options->data_address = address;
}

static void choose_xdp(struct options *options)
{
	int owner = (int)port_kernel_interface_of(options->data_address.host);
	const char *device = options->port_device;
	bool can_share = !device[0] || (owner != 0 && owner == port_kernel_index(device));
	struct port_kernel_queues queues;

	if (options->port_xdp == OPTION_XDP_AUTO)
		options->port_xdp = can_share ? OPTION_XDP_SHARED : OPTION_XDP_WHOLE;
	if (options->port_xdp == OPTION_XDP_WHOLE)
		return;
	find_shared_interface(options);
	queues = port_lower_queues(device);
	options->port_interface_queues = queues.combined + queues.receive;
}

bool host_choose_port(struct options *options, char *reason, size_t reason_size)
{
	int result = 0;

	if (options->port_kind == PORT_AF_XDP)
		choose_xdp(options);
	if (options->port_kind == PORT_TAP)
		result = host_find_port(options, reason, reason_size);
	return (result == -EPERM || result == -EACCES || result == -ENOENT || result == -ENODEV ||
		result == -ENXIO) &&
	       options_use_sockets(options);
}

/* A tap takes its network from the interface that has it now: with the host's router in it the host would be cut off. */
static uint32_t check_router(const struct options *options, FILE *errors)
{
	const struct option_address *data = &options->data_address;
	struct port_route out, to_router;
	char router[INET_ADDRSTRLEN], other[INET_ADDRSTRLEN];

	if (options->port_kind != PORT_TAP || options->port_host_address == OPTION_NONE ||
	    !port_route_find_default(&out) ||
	    (out.gateway ^ option_ipv4(data)) >> (32 - data->prefix) != 0)
		return 0;
	if (options->port_host_address != out.gateway && port_route_find(out.gateway, &to_router) &&
	    to_router.prefix >= data->prefix)
		return 0;
	options_mistake(
		options, errors, "data.address",
		"this host's router %s (interface %s) is in the same network: the host would "
		"lose its connection; choose another network, such as %s/24",
		ipv4_text(out.gateway, router), out.interface, ipv4_text(free_address(), other));
	return 1;
}

/* DPDK's drivers for these ports have a fixed largest frame; tap's has room for a VLAN tag. That of a card is known when it is open. */
static uint32_t check_mtu(const struct options *options, FILE *errors)
{
	bool is_tap = options->port_kind == PORT_TAP;
	uint32_t mtu_max = RTE_ETHER_MTU + (is_tap ? RTE_VLAN_HLEN : 0);

	if ((!is_tap && options->port_kind != PORT_MEMIF) || options->data_mtu <= mtu_max)
		return 0;
	options_mistake(options, errors, "data.mtu",
			"a %s port carries at most %u, not %u: lower it, or choose another "
			"data.port.kind",
			is_tap ? "tap" : "memif", mtu_max, options->data_mtu);
	return 1;
}

static uint32_t check_interface_mtu(const struct options *options, FILE *errors)
{
	int mtu = options->port_kind == PORT_AF_PACKET ? port_kernel_mtu(options->port_device) : -1;

	if (mtu < 0 || options->data_mtu <= (uint32_t)mtu)
		return 0;
	options_mistake(options, errors, "data.mtu",
			"the interface has an MTU of %d, not %u: lower data.mtu, or raise the "
			"interface's with 'ip link set'",
			mtu, options->data_mtu);
	return 1;
}

/* DPDK aborts when it has no descriptors for a worker. The node raises its limit to the hard one. */
static uint32_t check_open_files(const struct options *options, FILE *errors)
{
	uint32_t needed = FILES_OF_NODE + FILES_OF_WORKER * options->data_workers;
	struct rlimit files;

	if (options_listener_count(options) > 0)
		needed += options_listener_count(options) +
			  dataplane_front_descriptors(options->data_workers,
						      options_tcp_threads(options),
						      options_front_has_tls(options));
	if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_max >= needed)
		return 0;
	options_mistake(options, errors, "data.workers",
			"this process may open only %llu files, which is too few: its threads need "
			"%u; raise the limit to 1024 or more (ulimit -n, LimitNOFILE= of systemd, "
			"docker run --ulimit nofile)",
			(unsigned long long)files.rlim_max, needed);
	return 1;
}

/* DPDK's telemetry reads the driver's counters without the padding of port_device_stats(), so a query would end the process. */
static uint32_t check_telemetry(const struct options *options, FILE *errors)
{
	if (!options->dpdk_telemetry || options->port_kind != PORT_AF_XDP ||
	    options_has_sockets(options) ||
	    RTE_MIN(port_kernel_queues(options->port_device).combined, options->data_workers) <=
		    XDP_TELEMETRY_QUEUES_MAX)
		return 0;
	options_mistake(
		options, errors, "dpdk.telemetry",
		"DPDK's telemetry crashes on an af_xdp port with more than %u queues: set it "
		"to off",
		XDP_TELEMETRY_QUEUES_MAX);
	return 1;
}

uint32_t host_check_limits(const struct options *options, FILE *errors)
{
	return check_mtu(options, errors) + check_interface_mtu(options, errors) +
	       check_router(options, errors) + check_open_files(options, errors) +
	       check_telemetry(options, errors);
}

/* ---- warnings ---- */

static void warn_of_address(const struct options *options, const struct log *log)
{
	const struct option_address *data = &options->data_address;
	bool is_tap = options->port_kind == PORT_TAP && options->port_host_address != OPTION_NONE;
	char address[INET_ADDRSTRLEN], other[INET_ADDRSTRLEN];
	const char *message = NULL;
	struct port_route route;

	if (options->port_kind == PORT_MEMIF || options_has_sockets(options) ||
	    !port_route_find(option_ipv4(data), &route))
		return;
	if (route.is_local && options_use_interface(options) &&
	    (int)port_kernel_interface_of(data->host) == port_kernel_index(options->port_device))
		return;
	if (route.is_local)
		message = "data.address is already an address of this host: give the node an "
			  "address of its own";
	else if (is_tap && route.prefix >= data->prefix)
		message = "data.address is in the network of another interface, perhaps another "
			  "node's: this host will not reach this node; choose another network";
	else if (is_tap && route.prefix > 0)
		message = "the network of data.address overlaps that of another interface: this "
			  "host will not reach the other machines there; choose another network";
	if (message)
		log_warning(log, "port", message, "address=%s interface=%s free=%s/24",
			    ipv4_text(option_ipv4(data), address), route.interface,
			    ipv4_text(free_address(), other));
}

/* From a card that the kernel goes on using: a container's interface has none behind it, and is there for the node. */
static bool shares_card(const struct options *options)
{
	char path[PATH_MAX];
	struct port_pci pci;

	if (options->port_kind == PORT_PCI)
		return port_pci_read(&pci, "", options->port_device) &&
		       pci.owner == PORT_PCI_SHARED;
	snprintf(path, sizeof(path), "/sys/class/net/%s/device", options->port_device);
	return options->port_kind == PORT_AF_XDP && !options_has_sockets(options) &&
	       access(path, F_OK) == 0;
}

static void warn_of_card(const struct options *options, const struct log *log)
{
	char interface[IF_NAMESIZE];

	if (shares_card(options) && port_host_address_by(options->port_device, interface))
		log_warning(log, "port",
			    "this host has an address on the node's network card: nothing reaches "
			    "the host there while the node runs; use another card, or a virtual "
			    "function of this one",
			    "device=%s interface=%s", options->port_device, interface);
}

static void warn_of_cpus(const struct options *options, const struct host *host,
			 const struct eal_plan *plan, const struct log *log)
{
	uint32_t cpus = host_cpu_time(host);

	if (plan->idle == IDLE_SPIN && options->data_workers > cpus)
		log_warning(log, "worker",
			    "there are more spinning workers than CPUs, so requests wait for "
			    "milliseconds: lower data.workers, or set data.idle to adaptive",
			    "workers=%u cpus=%u", options->data_workers, cpus);
}

/* A node without a cluster has no `cluster check` that would tell this. */
static void warn_of_partitions(const struct options *options, const struct log *log)
{
	const uint32_t count = options->storage_partitions, workers = options->data_workers;
	const uint32_t percent = 100 * count / ((count + workers - 1) / workers * workers);

	if (options->cluster_listen.port == 0 && percent < CAPACITY_PERCENT_MIN)
		log_warning(
			log, "worker",
			"some workers have more partitions than others, and limit the node: make "
			"data.workers a power of two, or move the items to a node with a higher "
			"storage.partitions",
			"workers=%u partitions=%u usable_percent=%u", workers, count, percent);
}

void host_warn(const struct options *options, const struct host *host, const struct eal_plan *plan,
	       const struct log *log)
{
	warn_of_address(options, log);
	warn_of_card(options, log);
	warn_of_cpus(options, host, plan, log);
	warn_of_partitions(options, log);
}
