/* SPDX-License-Identifier: BSD-3-Clause */
/* Tests which NUMA nodes DPDK sees, and whether their huge pages suffice. */
#include "controlplane/daemon/host/eal_nodes.h"

#include "controlplane/daemon/host/page_plan.h"
#include "tests/unit/unit.h"

constexpr uint64_t GIB = UINT64_C(1) << 30;

/* Returns a machine with four CPUs on each node, and 512 free huge pages on 'page_node'. */
static struct host machine_of(uint32_t node_count, int card_node, int page_node)
{
	struct host host = { .nic_node = card_node,
			     .huge_page_bytes = 2 << 20,
			     .huge_pages_free = 512 };

	for (uint32_t cpu = 0; cpu < 4 * node_count; cpu++)
		host.node_of[cpu] = (uint16_t)(cpu / 4);
	host.node_huge_bytes[page_node] = GIB;
	return host;
}

static uint64_t chosen(uint32_t node_count, int card_node, int page_node)
{
	const struct host host = machine_of(node_count, card_node, page_node);

	return eal_nodes_choose(&host);
}

static bool gets_huge_pages(enum port_kind kind, uint32_t node_count, int card_node, int page_node)
{
	const struct host host = machine_of(node_count, card_node, page_node);
	struct options options;

	options_init(&options);
	options.port_kind = kind;
	options.storage_memory = GIB / 2;
	return page_plan_gets_huge_pages(&options, &host);
}

static void up_to_sixteen_nodes_are_all_shown(void)
{
	CU_ASSERT_EQUAL(chosen(1, -1, 0), 0x1);
	CU_ASSERT_EQUAL(chosen(2, 1, 0), 0x3);
	CU_ASSERT_EQUAL(chosen(16, 9, 3), 0xffff);
}

static void of_more_nodes_the_card_and_the_pages_choose(void)
{
	CU_ASSERT_EQUAL(chosen(17, -1, 0), 0xffff);
	CU_ASSERT_EQUAL(chosen(32, 31, 20), 0x80103fff);
}

static void a_node_that_dpdk_cannot_use_is_not_shown(void)
{
	CU_ASSERT_EQUAL(chosen(256, 200, 100), 0xffff);
	/* The card's node has no CPU. */
	CU_ASSERT_EQUAL(chosen(2, 2, 0), 0x3);
}

static void a_card_needs_huge_pages_on_its_node(void)
{
	CU_ASSERT_TRUE(gets_huge_pages(PORT_PCI, 2, 1, 1));
	CU_ASSERT_FALSE(gets_huge_pages(PORT_PCI, 2, 1, 0));
	CU_ASSERT_TRUE(gets_huge_pages(PORT_PCI, 2, -1, 1));
	/* DPDK is not told the node of this card. */
	CU_ASSERT_TRUE(gets_huge_pages(PORT_PCI, 256, 200, 7));
}

static void other_ports_need_huge_pages_on_a_node_that_dpdk_sees(void)
{
	CU_ASSERT_TRUE(gets_huge_pages(PORT_AF_PACKET, 2, 1, 0));
	CU_ASSERT_TRUE(gets_huge_pages(PORT_SOCKET, 256, -1, 31));
	CU_ASSERT_FALSE(gets_huge_pages(PORT_SOCKET, 256, -1, 200));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(up_to_sixteen_nodes_are_all_shown),
		UNIT_TEST(of_more_nodes_the_card_and_the_pages_choose),
		UNIT_TEST(a_node_that_dpdk_cannot_use_is_not_shown),
		UNIT_TEST(a_card_needs_huge_pages_on_its_node),
		UNIT_TEST(other_ports_need_huge_pages_on_a_node_that_dpdk_sees),
		{ nullptr, nullptr },
	};

	return unit_run("eal_nodes", tests);
}
