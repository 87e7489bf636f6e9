/* SPDX-License-Identifier: BSD-3-Clause */
/* A port reads the counters of a driver that writes beyond struct rte_eth_stats. */
#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "dataplane/net/port.h"
#include "tests/unit/unit.h"

static int driver_result;

/* Replaces DPDK's function. Like the af_xdp driver, it writes an element of q_obytes for each of its queues. */
int rte_eth_stats_get(uint16_t id, struct rte_eth_stats *stats)
{
	uint8_t *bytes = (uint8_t *)stats;

	(void)id;
	*stats = (struct rte_eth_stats){ .opackets = 5, .imissed = 7 };
	memset(bytes + offsetof(struct rte_eth_stats, q_obytes), 0xff,
	       WORKER_COUNT_MAX * sizeof(uint64_t));
	return driver_result;
}

static void a_driver_may_write_counters_for_the_most_queues(void)
{
	static const struct port port = { .kind = PORT_AF_XDP, .device_count = 1 };

	CU_ASSERT_EQUAL(port_rx_missed(&port), 7);
	CU_ASSERT_EQUAL(port_device_stats(&port, 0).opackets, 5);
	driver_result = -ENOTSUP;
	CU_ASSERT_EQUAL(port_rx_missed(&port), 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_driver_may_write_counters_for_the_most_queues),
		{ NULL, NULL },
	};

	return unit_run("port_stats", tests);
}
