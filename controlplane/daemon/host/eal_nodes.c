/* SPDX-License-Identifier: BSD-3-Clause */
/* Chooses the NUMA nodes for DPDK, and answers its questions to /sys about the others. */
#include "controlplane/daemon/host/eal_nodes.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <rte_config.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <unistd.h>

#define NODE_FOLDER "/sys/devices/system/node/node"

/* DPDK knows only the nodes below its limit, and a set holds 64. */
constexpr int NODE_NUMBERS = MIN(RTE_MAX_NUMA_NODES, 64);

/* This is file-level state, because access() passes no context. With 0, no node is hidden. */
static uint64_t shown_nodes;

/* Returns the nodes that DPDK could use. It finds a node by its CPUs. */
static uint64_t usable_nodes(const struct host *host)
{
	uint64_t nodes = 0;

	for (uint32_t cpu = 0; cpu < HOST_CPU_MAX; cpu++) {
		if (host->node_of[cpu] < NODE_NUMBERS)
			nodes |= UINT64_C(1) << host->node_of[cpu];
	}
	return nodes;
}

/* Returns the card's node if it is among 'nodes', or else the one with most free huge pages. */
static int best_node(const struct host *host, uint64_t nodes)
{
	int best = __builtin_ctzll(nodes);

	if (eal_nodes_has(nodes, host->nic_node))
		return host->nic_node;
	for (int node = best; node < NODE_NUMBERS; node++) {
		if (eal_nodes_has(nodes, node) &&
		    host->node_huge_bytes[node] > host->node_huge_bytes[best])
			best = node;
	}
	return best;
}

uint64_t eal_nodes_choose(const struct host *host)
{
	const uint64_t usable = usable_nodes(host);
	uint64_t chosen = 1;

	for (uint32_t count = 1; count < EAL_NODES_MAX && (usable & ~chosen); count++)
		chosen |= UINT64_C(1) << best_node(host, usable & ~chosen);
	return chosen;
}

void eal_nodes_show(uint64_t nodes)
{
	shown_nodes = nodes;
}

/* Returns the node that DPDK would learn of if 'path' exists, or -1. These are the paths of its
 * functions eal_cpu_socket_id() and pci_scan_one().
 */
static int node_behind(const char *path)
{
	if (fnmatch(NODE_FOLDER "*/cpu[0-9]*", path, FNM_PATHNAME) == 0)
		return (int)strtol(path + strlen(NODE_FOLDER), nullptr, 10);
	if (fnmatch("/sys/bus/pci/devices/*/numa_node", path, FNM_PATHNAME) == 0)
		return host_read_node_number(path);
	return -1;
}

int eal_nodes_access(const char *path, int mode)
{
	const int node = shown_nodes ? node_behind(path) : -1;

	if (node >= 0 && !eal_nodes_has(shown_nodes, node)) {
		errno = ENOENT;
		return -1;
	}
	/* The C library's faccessat() begins with a newer call, which old container runtimes forbid. */
	return (int)syscall(SYS_faccessat, AT_FDCWD, path, mode);
}
