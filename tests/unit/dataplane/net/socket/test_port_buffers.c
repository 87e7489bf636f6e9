/* SPDX-License-Identifier: BSD-3-Clause */
/* A pool that makes its packet buffers when they are needed. */
#include "dataplane/net/socket/port_buffers.h"

#include <rte_mbuf.h>
#include <string.h>

#include "storage/base/mapping.h"
#include "tests/unit/unit.h"

#define COUNT 1000u
#define DATA_ROOM 9216u
#define PRIVATE_SIZE 64u

static struct rte_mempool *lazy_pool(uint32_t cache_size)
{
	struct rte_mempool *pool =
		port_buffers_create_lazy("unit_lazy", COUNT, cache_size, PRIVATE_SIZE, DATA_ROOM);

	CU_ASSERT_PTR_NOT_NULL_FATAL(pool);
	return pool;
}

static void only_buffers_that_were_needed_at_one_time_are_resident(void)
{
	struct rte_mempool *pool = lazy_pool(0);
	struct rte_mbuf *mbufs[10];

	CU_ASSERT_EQUAL(port_buffers_resident_bytes(pool), 0);
	for (uint32_t round = 0; round < COUNT; round++) {
		CU_ASSERT_EQUAL_FATAL(rte_pktmbuf_alloc_bulk(pool, mbufs, 1 + round % 10), 0);
		rte_pktmbuf_free_bulk(mbufs, 1 + round % 10);
	}
	CU_ASSERT(port_buffers_resident_bytes(pool) >= 10 * 4096);
	CU_ASSERT(port_buffers_resident_bytes(pool) <= 20 * 4096);
	rte_mempool_free(pool);
}

static void each_buffer_is_there_once(void)
{
	struct rte_mempool *pool = lazy_pool(64);
	struct rte_mbuf *mbufs[COUNT];
	uint32_t count = 0, wrong = 0;

	while (count < COUNT && (mbufs[count] = rte_pktmbuf_alloc(pool))) {
		wrong += mbufs[count]->buf_len != DATA_ROOM ||
			 mbufs[count]->priv_size != PRIVATE_SIZE;
		memset(mbufs[count]->buf_addr, (int)count, DATA_ROOM);
		count++;
	}
	CU_ASSERT_EQUAL(count, COUNT);
	CU_ASSERT_PTR_NULL(rte_pktmbuf_alloc(pool));
	for (uint32_t i = 0; i < count; i++) {
		const uint8_t *bytes = mbufs[i]->buf_addr;

		wrong += bytes[0] != (uint8_t)i || bytes[DATA_ROOM - 1] != (uint8_t)i;
		wrong += mbufs[i]->pool != pool;
	}
	CU_ASSERT_EQUAL(wrong, 0);
	rte_pktmbuf_free_bulk(mbufs, count);
	CU_ASSERT_EQUAL(rte_mempool_avail_count(pool), COUNT);
	rte_mempool_free(pool);
}

static void asking_for_too_many_takes_none(void)
{
	struct rte_mempool *pool = lazy_pool(0);
	struct rte_mbuf *mbufs[COUNT + 1];

	CU_ASSERT_EQUAL_FATAL(rte_pktmbuf_alloc_bulk(pool, mbufs, 10), 0);
	rte_pktmbuf_free_bulk(mbufs, 10);
	CU_ASSERT(rte_pktmbuf_alloc_bulk(pool, mbufs, COUNT + 1) < 0);
	CU_ASSERT_EQUAL(rte_pktmbuf_alloc_bulk(pool, mbufs, COUNT), 0);
	rte_mempool_free(pool);
}

static void caches_of_absent_lcores_work(void)
{
	struct rte_mempool *pool = lazy_pool(64);
	struct rte_mempool_cache *late = rte_mempool_default_cache(pool, RTE_MAX_LCORE - 2);
	void *buffers[10];

	CU_ASSERT_EQUAL(late->size, 64);
	CU_ASSERT_EQUAL_FATAL(rte_mempool_generic_get(pool, buffers, 10, late), 0);
	CU_ASSERT_EQUAL(rte_mempool_avail_count(pool), COUNT - 10);
	rte_mempool_generic_put(pool, buffers, 10, late);
	CU_ASSERT_EQUAL(rte_mempool_avail_count(pool), COUNT);
	rte_mempool_free(pool);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(only_buffers_that_were_needed_at_one_time_are_resident),
		UNIT_TEST(each_buffer_is_there_once),
		UNIT_TEST(asking_for_too_many_takes_none),
		UNIT_TEST(caches_of_absent_lcores_work),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("port_buffers", tests);
}
