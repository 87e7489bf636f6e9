/* SPDX-License-Identifier: BSD-3-Clause */
/* Tests what a card is asked and told while it is set up. This file replaces DPDK's functions. */
#include "dataplane/net/port_setup.h"

#include <errno.h>
#include <string.h>

#include "dataplane/net/port_check.h"
#include "tests/unit/unit.h"

static struct fake_card {
	uint16_t queues;
	uint64_t offloads;
	uint16_t vlan;
	int filter_result;
	uint32_t starts;
} card;

/* As in bnxt_rss_hash_tbl_size(), the size of the table follows the configured queues. */
int rte_eth_dev_info_get(uint16_t, struct rte_eth_dev_info *info)
{
	*info = (struct rte_eth_dev_info){ .max_rx_queues = 8,
					   .max_tx_queues = 8,
					   .reta_size = card.queues ? 64 : 0,
					   .rx_offload_capa = RTE_ETH_RX_OFFLOAD_VLAN_FILTER };
	return 0;
}

int rte_eth_dev_configure(uint16_t, uint16_t queues, uint16_t, const struct rte_eth_conf *conf)
{
	card.queues = queues;
	card.offloads = conf->rxmode.offloads;
	return 0;
}

int rte_eth_dev_vlan_filter(uint16_t, uint16_t vlan, int is_on)
{
	card.vlan = is_on && card.filter_result == 0 ? vlan : 0;
	return card.filter_result;
}

int rte_eth_rx_queue_setup(uint16_t, uint16_t, uint16_t, unsigned, const struct rte_eth_rxconf *,
			   struct rte_mempool *)
{
	return 0;
}

int rte_eth_tx_queue_setup(uint16_t, uint16_t, uint16_t, unsigned, const struct rte_eth_txconf *)
{
	return 0;
}

int rte_eth_dev_socket_id(uint16_t)
{
	return SOCKET_ID_ANY;
}

int rte_eth_dev_stop(uint16_t)
{
	return 0;
}

int rte_eth_dev_start(uint16_t)
{
	card.starts++;
	return 0;
}

/* Sets up a card whose filter answers 'filter_result'. Returns the size of its RSS table, as the port knows it. */
static uint16_t set_up(uint16_t vlan, int filter_result)
{
	const struct failure failure = {};
	struct port port = { .kind = PORT_PCI, .device_count = 1, .vlan = vlan };
	struct port_opening opening = { .port = &port, .needs.queues = 4, .failure = &failure };

	card = (struct fake_card){ .filter_result = filter_result };
	CU_ASSERT_EQUAL(port_setup_ask_driver(&opening), 0);
	CU_ASSERT_EQUAL(port_setup_configure(&opening), 0);
	CU_ASSERT_EQUAL(port_setup_start(&opening), 0);
	CU_ASSERT_EQUAL(port_setup_vlan(&opening), 0);
	return opening.info.reta_size;
}

static void limits_are_read_after_the_configuration(void)
{
	CU_ASSERT_EQUAL(set_up(0, 0), 64);
}

static void a_filter_is_asked_for_only_with_a_vlan(void)
{
	set_up(0, 0);
	CU_ASSERT_EQUAL(card.offloads, 0);
	set_up(100, 0);
	CU_ASSERT_EQUAL(card.offloads, RTE_ETH_RX_OFFLOAD_VLAN_FILTER);
	CU_ASSERT_EQUAL(card.vlan, 100);
	CU_ASSERT_EQUAL(card.starts, 1);
}

static void a_card_that_refuses_the_vlan_runs_without_a_filter(void)
{
	/* virtio_send_command() returns the host's status, which is 1 for a refusal. */
	set_up(100, 1);
	CU_ASSERT_EQUAL(card.offloads, 0);
	CU_ASSERT_EQUAL(card.starts, 2);
	/* bnxt_add_vlan_filter() has found the filter of an earlier start. */
	set_up(100, -EEXIST);
	CU_ASSERT_EQUAL(card.offloads, RTE_ETH_RX_OFFLOAD_VLAN_FILTER);
}

static bool refuses_arguments(const char *arguments)
{
	struct port_options options = { .kind = PORT_PCI, .device = "none" };
	const struct failure failure = {};

	snprintf(options.device_args, sizeof(options.device_args), "%s", arguments);
	return port_check(&options, &failure) == -EINVAL;
}

static void buffers_that_packets_share_are_refused(void)
{
	CU_ASSERT_TRUE(refuses_arguments("mprq_en=1"));
	CU_ASSERT_TRUE(refuses_arguments("representor=[0,2],mprq_en=0,mprq_en=0x1"));
	CU_ASSERT_FALSE(refuses_arguments("mprq_en=0,rxqs_min_mprq=1"));
	CU_ASSERT_FALSE(refuses_arguments("mprq_en"));
	CU_ASSERT_FALSE(refuses_arguments(""));
}

/* Returns whether a frame that the card has stripped of 'tag' is left untagged for VLAN 7. */
static bool admits_stripped(uint16_t tag)
{
	alignas(uint16_t) uint8_t buffer[128] = {};
	struct rte_mbuf frame = { .buf_addr = buffer,
				  .data_off = 64,
				  .data_len = 60,
				  .pkt_len = 60,
				  .vlan_tci = tag,
				  .ol_flags = RTE_MBUF_F_RX_VLAN | RTE_MBUF_F_RX_VLAN_STRIPPED };
	struct rte_mbuf *burst = &frame;

	rte_mbuf_refcnt_set(&frame, 1);
	port_vlan_strip(7, &burst, 1);
	return frame.data_len == 60;
}

static void a_tag_counts_although_the_card_has_stripped_it(void)
{
	CU_ASSERT_TRUE(admits_stripped(0xa007));
	CU_ASSERT_FALSE(admits_stripped(8));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(limits_are_read_after_the_configuration),
		UNIT_TEST(a_filter_is_asked_for_only_with_a_vlan),
		UNIT_TEST(a_card_that_refuses_the_vlan_runs_without_a_filter),
		UNIT_TEST(buffers_that_packets_share_are_refused),
		UNIT_TEST(a_tag_counts_although_the_card_has_stripped_it),
		{ nullptr, nullptr },
	};

	return unit_run("port_setup", tests);
}
