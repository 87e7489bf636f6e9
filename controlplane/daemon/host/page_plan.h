/* SPDX-License-Identifier: BSD-3-Clause */
/* Computes the memory that DPDK takes, and whether it and the items get reserved huge pages.
 *
 * Thread safety: all functions are pure.
 */
#ifndef CONTROLPLANE_DAEMON_HOST_PAGE_PLAN_H
#define CONTROLPLANE_DAEMON_HOST_PAGE_PLAN_H

#include <stdint.h>

#include "controlplane/config/options.h"
#include "controlplane/daemon/host/host.h"

#define PAGE_PLAN_USUAL_SIZE ((uint64_t)2 << 20)

/* Returns the memory for DPDK. Without huge pages it is address space until it is used, so it may be generous. */
uint64_t page_plan_dpdk_bytes(const struct options *options);

/* Returns what the kernel locks at least, which is the packet buffers of each worker. */
uint64_t page_plan_locked_bytes(const struct options *options);

/* Returns how many huge pages of 'page' bytes the node needs. Items and DPDK share no page, which matters for large ones. */
uint64_t page_plan_huge_pages(const struct options *options, uint64_t page);

/* Whether the group's limit holds those pages, if it counts them. A thread that touches one too many stalls. */
bool page_plan_fits_group(const struct options *options, const struct host *host);

/* Returns the NUMA node from which DPDK takes the memory for a card, or -1 if any will do. */
int page_plan_card_node(const struct options *options, const struct host *host);

/* Whether the NUMA nodes that DPDK takes its memory from have huge pages for the packet buffers. Items may lie on any node. */
bool page_plan_fits_nodes(const struct options *options, const struct host *host);

/* Whether the host has enough huge pages, and the options and the group let the node use them. */
bool page_plan_gets_huge_pages(const struct options *options, const struct host *host);

#endif
