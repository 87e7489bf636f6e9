/* SPDX-License-Identifier: BSD-3-Clause */
/* Shows that 200 nodes of one to three workers make all their copies. */
#include <inttypes.h>

#include "tests/simulation/wide_cluster.h"
#include "tests/unit/unit.h"

#define NODE_COUNT 200u
#define MS_MAX 300000u

int main(void)
{
	static struct wide_cluster wide = { .partition_count = 512,
					    .step_ms = 25,
					    .rebalances = true };
	uint32_t buffers;
	uint64_t ms;

	unit_eal_init();
	for (uint32_t i = 0; i < NODE_COUNT; i++)
		wide_add(&wide, i % 10 == 9 ? 3 : 1, 0);
	ms = wide_run(&wide, wide_has_all_copies, MS_MAX);
	printf("%u nodes, %u partitions: %s after %" PRIu64
	       " ms of virtual time; a worker has up to %u lanes\n",
	       NODE_COUNT, wide.partition_count,
	       ms < MS_MAX ? "all copies are made" : "NOT SETTLED", ms, wide_count_streams(&wide));
	buffers = rte_mempool_in_use_count(wide.nodes[0]->dataplane.node.pool);
	printf("%u packet buffers are in use\n", buffers);
	wide_fini(&wide);
	return ms == MS_MAX || buffers > 0;
}
