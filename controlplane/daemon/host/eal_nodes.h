/* SPDX-License-Identifier: BSD-3-Clause */
/* Limits the NUMA nodes that DPDK sees, so that it works on a machine with any number of them.
 *
 * DPDK has 32 heaps and 128 lists of memory segments. It takes a heap and some lists for each NUMA
 * node that it finds, but the index needs a heap too, and a list for each table. It also has no
 * memory at all for a card whose node has no CPU, or a number from 32 on.
 *
 * No argument of the EAL limits its nodes. It finds them by calling access() on paths in /sys, so
 * godwitd is linked with eal_nodes_access() in place of that function. DPDK takes the CPUs of a
 * hidden node for those of node 0, and a card there for one without a node. That affects only
 * where DPDK's own memory lies. Workers, items and index still use the real nodes.
 *
 * Thread safety: eal_nodes_show() is called before the EAL starts. Any thread may call the others.
 */
#ifndef CONTROLPLANE_DAEMON_HOST_EAL_NODES_H
#define CONTROLPLANE_DAEMON_HOST_EAL_NODES_H

#include <stdint.h>

#include "controlplane/daemon/host/host.h"

/* With two sizes of huge pages, so many nodes leave 96 lists to the index. */
constexpr uint32_t EAL_NODES_MAX = 16;

/* Returns the nodes that DPDK is to see, with one bit for each. They are node 0, the card's node,
 * and then those with most free huge pages. A node that DPDK cannot use is never among them.
 */
uint64_t eal_nodes_choose(const struct host *host);

/* Returns whether the set 'nodes' has 'node', which may be any number. */
static inline bool eal_nodes_has(uint64_t nodes, int node)
{
	return node >= 0 && node < 64 && (nodes >> node & 1);
}

/* Hides all other nodes from DPDK. Until this is called, none is hidden. */
void eal_nodes_show(uint64_t nodes);

/* Acts as access(), but fails with ENOENT for the paths that would show DPDK a hidden node. */
int eal_nodes_access(const char *path, int mode);

#endif
