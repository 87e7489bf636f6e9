/* SPDX-License-Identifier: BSD-3-Clause */
/* Provides lazy pools, whose packet buffers are made when they are first needed. */
#ifndef DATAPLANE_NET_PORT_BUFFERS_H
#define DATAPLANE_NET_PORT_BUFFERS_H

#include <rte_mempool.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/net/port_options.h"

/* DPDK writes to each buffer of a pool when it creates it, and hands them out in a circle, so all
 * are resident. A NIC needs that. A port whose packets the kernel copies does not: its pool makes a
 * buffer only when no used one is free. A node then has as many as it ever needed at one time. They
 * have no address for a device.
 *
 * Thread safety: as any pool; there is no lock.
 */
static inline bool port_buffers_are_lazy(enum port_kind kind)
{
	return kind == PORT_SOCKET || kind == PORT_TAP || kind == PORT_AF_PACKET;
}

/* Works like rte_pktmbuf_pool_create(), and returns NULL without memory. rte_mempool_free() frees
 * the pool.
 */
struct rte_mempool *port_buffers_create_lazy(const char *name, uint32_t count, uint32_t cache_size,
					     uint16_t private_size, uint16_t data_room);

struct port_buffers_growth {
	uint64_t made_bytes;
	uint64_t unmade_bytes;
};

/* Tells how far a lazy pool has grown. Any thread may call it. */
struct port_buffers_growth port_buffers_growth(const struct rte_mempool *pool);

/* Lets a lazy pool grow only to this many bytes, or to 'count_min' buffers if that is more. Any
 * thread may call it.
 */
void port_buffers_limit(struct rte_mempool *pool, uint64_t bytes, uint32_t count_min);

/* Returns the resident bytes of a pool, lazy or not. Any thread may call it. */
uint64_t port_buffers_resident_bytes(struct rte_mempool *pool);

#endif
