/* SPDX-License-Identifier: BSD-3-Clause */
/* Adds up DPDK's rings and packet buffers, and rounds them and the items to whole pages. */
#include "controlplane/daemon/host/page_plan.h"

#include "controlplane/daemon/host/dataplane_options.h"
#include "controlplane/daemon/host/eal_nodes.h"
#include "dataplane/net/port.h"
#include "storage/memory/item_memory.h"
#include "storage/memory/memory_gauge.h"

#define MIB ((uint64_t)1 << 20)

/* What DPDK allocates beside packet buffers: rings, mailboxes, devices, the EAL itself. */
#define DPDK_MIB_BASE 64u
#define DPDK_MIB_PER_WORKER 16u

/* Packet buffers of one worker: those in both rings of its queue, and those it holds. */
#define BUFFERS_HELD_MAX 2048u
#define BUFFER_OVERHEAD_MIN 256u
#define BUFFER_OVERHEAD_MAX 768u /* bytes: headers of the buffer, headroom, link layer */
#define BUFFER_DATA_MIN 2048u
#define BUFFER_ROUNDING_MAX 1024u

/* Bytes of packet that a buffer has room for; those for a NIC are rounded up. */
static uint64_t buffer_data(const struct options *options)
{
	struct port_options port;
	uint64_t size;

	port_options_make(&port, options);
	size = RTE_MAX(port_mtu_max(&port), BUFFER_DATA_MIN);
	return options->port_kind == PORT_PCI && size > BUFFER_DATA_MIN ? size + BUFFER_ROUNDING_MAX
									: size;
}

uint64_t page_plan_dpdk_bytes(const struct options *options)
{
	uint64_t ring = options->port_ring_size ? options->port_ring_size : PORT_RING_SIZE_DEFAULT;
	uint64_t data = buffer_data(options);
	uint64_t buffers = (2 * ring + BUFFERS_HELD_MAX) * (data + BUFFER_OVERHEAD_MAX);
	uint32_t cores = options->data_workers + options_tcp_threads(options);

	return DPDK_MIB_BASE * MIB +
	       cores * (DPDK_MIB_PER_WORKER * MIB + (buffers + MIB - 1) / MIB * MIB);
}

uint64_t page_plan_locked_bytes(const struct options *options)
{
	uint64_t ring = options->port_ring_size ? options->port_ring_size : PORT_RING_SIZE_DEFAULT;
	uint64_t data = options->data_mtu > BUFFER_DATA_MIN ? options->data_mtu : BUFFER_DATA_MIN;

	return options->data_workers * (2 * ring + BUFFERS_HELD_MAX) * (data + BUFFER_OVERHEAD_MIN);
}

uint64_t page_plan_huge_pages(const struct options *options, uint64_t page)
{
	uint64_t dpdk = page_plan_dpdk_bytes(options);

	if (page == 0)
		return 0;
	if (page <= PAGE_PLAN_USUAL_SIZE)
		return (options->storage_memory + dpdk + page - 1) / page;
	return item_memory_size(options->storage_memory, page) / page + (dpdk + page - 1) / page;
}

bool page_plan_fits_group(const struct options *options, const struct host *host)
{
	const uint64_t page = host->huge_page_bytes;

	return !host->memory_is_limited || !host->groups_count_huge_pages ||
	       page_plan_huge_pages(options, page) * page <= memory_gauge_share(host->memory_bytes);
}

int page_plan_card_node(const struct options *options, const struct host *host)
{
	return options_has_card(options) && eal_nodes_has(eal_nodes_choose(host), host->nic_node)
		       ? host->nic_node
		       : -1;
}

/* This compares with a low estimate, because the generous one would refuse nodes that can start. */
bool page_plan_fits_nodes(const struct options *options, const struct host *host)
{
	const int card_node = page_plan_card_node(options, host);
	const uint64_t nodes = card_node < 0 ? eal_nodes_choose(host) : UINT64_C(1) << card_node;
	uint64_t all_bytes = 0, usable_bytes = 0;

	for (int node = 0; node < (int)HOST_NODE_MAX; node++) {
		all_bytes += host->node_huge_bytes[node];
		if (eal_nodes_has(nodes, node))
			usable_bytes += host->node_huge_bytes[node];
	}
	/* If no other node has any, as without NUMA, the count of the whole host decides. */
	return usable_bytes == all_bytes || usable_bytes >= page_plan_locked_bytes(options);
}

bool page_plan_gets_huge_pages(const struct options *options, const struct host *host)
{
	return host->huge_page_bytes && options->storage_huge_pages != OPTION_SWITCH_OFF &&
	       page_plan_huge_pages(options, host->huge_page_bytes) <= host->huge_pages_free &&
	       page_plan_fits_nodes(options, host) && page_plan_fits_group(options, host);
}
