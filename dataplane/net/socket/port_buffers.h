/* SPDX-License-Identifier: BSD-3-Clause */
/* Provides lazy pools, whose packet buffers are made when they are first needed. */
#ifndef DATAPLANE_NET_PORT_BUFFERS_H
#define DATAPLANE_NET_PORT_BUFFERS_H

#include <rte_mempool.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/net/host/port_options.h"

/* Returns whether this kind of port uses a lazy pool, which makes a buffer only when no used one is
 * free. That saves memory, because all buffers of DPDK's own pools are resident. Lazy buffers have
 * no address for a device, so the kernel must copy the packets. Any thread may use the pool.
 */
static inline bool port_buffers_are_lazy(enum port_kind kind)
{
	return kind == PORT_SOCKET || kind == PORT_TAP || kind == PORT_AF_PACKET;
}

/* Creates a pool that makes up to 'count' packet buffers on demand. Returns NULL without memory.
 * rte_mempool_free() frees the pool.
 */
struct rte_mempool *port_buffers_create_lazy(const char *name, uint32_t count, uint32_t cache_size,
					     uint16_t private_size, uint16_t data_room);

struct port_buffers_growth {
	uint64_t made_bytes;
	uint64_t unmade_bytes;
};

/* Returns the bytes of the buffers that an on-demand pool has made, and has not made yet. Any
 * thread may call it.
 */
struct port_buffers_growth port_buffers_growth(const struct rte_mempool *pool);

/* Limits a pool that makes its buffers on demand to 'bytes', or to 'count_min' buffers if that is
 * more. Any thread may call it.
 */
void port_buffers_limit(struct rte_mempool *pool, uint64_t bytes, uint32_t count_min);

/* Returns the resident bytes of any pool of packet buffers. Any thread may call it. */
uint64_t port_buffers_resident_bytes(struct rte_mempool *pool);

#endif
