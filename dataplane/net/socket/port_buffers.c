/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements a DPDK mempool driver that reuses freed buffers from a ring, and makes new ones from a
 * mapping only when the ring is empty.
 */
#include "dataplane/net/socket/port_buffers.h"

#include <errno.h>
#include <rte_mbuf.h>
#include <rte_ring.h>
#include <stdlib.h>

#include "storage/base/mapping.h"

#define DRIVER_NAME "godwit_lazy"

struct lazy_pool {
	struct rte_ring *used;
	struct mapping mapping;
	size_t stride;
	/* This many buffers at the start of the mapping are initialized. Access is atomic. */
	uint32_t made;
	/* The pool may grow to this many buffers. Access is atomic. */
	uint32_t made_max;
};

static void pool_free(struct rte_mempool *pool)
{
	struct lazy_pool *lazy = pool->pool_data;

	if (!lazy)
		return;
	rte_ring_free(lazy->used);
	mapping_fini(&lazy->mapping);
	free(lazy);
}

/* Sets up the pool's ring and memory, and returns 0 or -errno. Buffers lie an odd number of cache
 * lines apart, so that their headers spread over the cache sets.
 */
static int pool_alloc(struct rte_mempool *pool)
{
	struct lazy_pool *lazy = calloc(1, sizeof(*lazy));
	size_t size = pool->header_size + pool->elt_size + pool->trailer_size;

	pool->pool_data = lazy;
	if (!lazy)
		return -ENOMEM;
	lazy->made_max = pool->size;
	lazy->stride = mapping_round_up(size, RTE_CACHE_LINE_SIZE) | RTE_CACHE_LINE_SIZE;
	lazy->used = rte_ring_create(pool->name, pool->size, SOCKET_ID_ANY, RING_F_EXACT_SZ);
	return lazy->used ? mapping_init(&lazy->mapping, pool->size * lazy->stride) : -ENOMEM;
}

static int pool_put(struct rte_mempool *pool, void *const *buffers, unsigned count)
{
	struct lazy_pool *lazy = pool->pool_data;

	return rte_ring_mp_enqueue_bulk(lazy->used, buffers, count, NULL) == count ? 0 : -ENOBUFS;
}

static void *make_buffer(struct rte_mempool *pool, uint32_t number)
{
	const struct lazy_pool *lazy = pool->pool_data;
	void *buffer = lazy->mapping.start + number * lazy->stride + pool->header_size;

	rte_mempool_get_header(buffer)->mp = pool;
	rte_pktmbuf_init(pool, NULL, buffer, number);
	return buffer;
}

/* Makes 'count' new buffers. Returns false and makes none if that would exceed the limit. */
static bool make_buffers(struct rte_mempool *pool, void **buffers, uint32_t count)
{
	struct lazy_pool *lazy = pool->pool_data;
	uint32_t first = __atomic_load_n(&lazy->made, __ATOMIC_RELAXED);

	do {
		if (first + count > __atomic_load_n(&lazy->made_max, __ATOMIC_RELAXED))
			return false;
	} while (!__atomic_compare_exchange_n(&lazy->made, &first, first + count, false,
					      __ATOMIC_RELAXED, __ATOMIC_RELAXED));
	for (uint32_t i = 0; i < count; i++)
		buffers[i] = make_buffer(pool, first + i);
	return true;
}

static int pool_get(struct rte_mempool *pool, void **buffers, unsigned count)
{
	struct lazy_pool *lazy = pool->pool_data;
	unsigned taken = rte_ring_mc_dequeue_burst(lazy->used, buffers, count, NULL);

	if (taken == count || make_buffers(pool, buffers + taken, count - taken))
		return 0;
	pool_put(pool, buffers, taken);
	return -ENOBUFS;
}

static unsigned pool_count(const struct rte_mempool *pool)
{
	const struct lazy_pool *lazy = pool->pool_data;

	return rte_ring_count(lazy->used) + pool->size -
	       __atomic_load_n(&lazy->made, __ATOMIC_RELAXED);
}

static const struct rte_mempool_ops lazy_ops = {
	.name = DRIVER_NAME,
	.alloc = pool_alloc,
	.free = pool_free,
	.enqueue = pool_put,
	.dequeue = pool_get,
	.get_count = pool_count,
};

RTE_MEMPOOL_REGISTER_OPS(lazy_ops)

struct rte_mempool *port_buffers_create_lazy(const char *name, uint32_t count, uint32_t cache_size,
					     uint16_t private_size, uint16_t data_room)
{
	struct rte_pktmbuf_pool_private sizes = { .mbuf_data_room_size = data_room,
						  .mbuf_priv_size = private_size };
	struct rte_mempool *pool = rte_mempool_create_empty(
		name, count, (unsigned)sizeof(struct rte_mbuf) + private_size + data_room,
		cache_size, sizeof(sizes), SOCKET_ID_ANY, RTE_MEMPOOL_F_NO_SPREAD);

	if (!pool)
		return NULL;
	if (rte_mempool_set_ops_byname(pool, DRIVER_NAME, NULL) != 0 || pool_alloc(pool) != 0) {
		rte_mempool_free(pool);
		return NULL;
	}
	rte_pktmbuf_pool_init(pool, &sizes);
	return pool;
}

struct port_buffers_growth port_buffers_growth(const struct rte_mempool *pool)
{
	const struct lazy_pool *lazy = pool->pool_data;
	const uint32_t made = __atomic_load_n(&lazy->made, __ATOMIC_RELAXED);

	return (struct port_buffers_growth){ made * lazy->stride,
					     (pool->size - made) * lazy->stride };
}

void port_buffers_limit(struct rte_mempool *pool, uint64_t bytes, uint32_t count_min)
{
	struct lazy_pool *lazy = pool->pool_data;
	const uint64_t count = RTE_MAX(bytes / lazy->stride, count_min);

	__atomic_store_n(&lazy->made_max, (uint32_t)RTE_MIN(count, pool->size), __ATOMIC_RELAXED);
}

static void add_chunk(struct rte_mempool *pool, void *sum, struct rte_mempool_memhdr *chunk,
		      unsigned number)
{
	(void)pool;
	(void)number;
	*(uint64_t *)sum += mapping_resident_bytes(chunk->addr, chunk->len);
}

uint64_t port_buffers_resident_bytes(struct rte_mempool *pool)
{
	const struct lazy_pool *lazy = pool->pool_data;
	uint64_t sum = 0;

	if (rte_mempool_get_ops(pool->ops_index)->alloc == pool_alloc)
		return mapping_resident_bytes(lazy->mapping.start, lazy->mapping.size);
	rte_mempool_mem_iter(pool, add_chunk, &sum);
	return sum;
}
