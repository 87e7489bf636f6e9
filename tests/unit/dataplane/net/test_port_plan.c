/* SPDX-License-Identifier: BSD-3-Clause */
/* What is asked of each common NIC, by what DPDK 22.11's driver of it says in rte_eth_dev_info. */
#include "dataplane/net/port_plan.h"

#include <rte_ether.h>
#include <rte_version.h>
#include <stdio.h>
#include <string.h>

#include "dataplane/net/port.h"
#include "tests/unit/unit.h"

#define CHECKSUMS_RX (RTE_ETH_RX_OFFLOAD_IPV4_CKSUM | RTE_ETH_RX_OFFLOAD_UDP_CKSUM)
#define CHECKSUMS_TX (RTE_ETH_TX_OFFLOAD_IPV4_CKSUM | RTE_ETH_TX_OFFLOAD_UDP_CKSUM)

/* How a driver cuts the size of a buffer down to what its card can be told. */
static uint32_t as_it_is(uint32_t size)
{
	return size;
}

static uint32_t to_128(uint32_t size)
{
	return RTE_MIN(size / 128 * 128, 16384u - 128);
}

static uint32_t to_1024(uint32_t size)
{
	return size / 1024 * 1024;
}

static uint32_t to_power_of_2(uint32_t size)
{
	return RTE_MIN(rte_align32prevpow2(size), 16384u);
}

struct card {
	const char *driver;
	uint16_t queues;    /* that it says it has */
	uint16_t mtu_max;   /* likewise; UINT16_MAX = it says nothing */
	uint32_t frame_max; /* likewise */
	uint32_t overhead;  /* that it adds to an MTU when it checks the size of buffers */
	uint16_t ring_min[2], ring_max[2];
	bool has_rss;
	uint32_t (*round_buffer)(uint32_t size);
	uint16_t queues_of_8;    /* expected of 8 wanted */
	struct port_rings rings; /* expected of 1024 wanted */
};

static const struct card cards[] = {
	{ "net_e1000_em",
	  2,
	  UINT16_MAX,
	  16383,
	  18,
	  { 32, 32 },
	  { 4096, 4096 },
	  false,
	  to_power_of_2,
	  1,
	  { 1024, 1024 } },
	{ "net_e1000_igb",
	  8,
	  16357,
	  16383,
	  26,
	  { 32, 32 },
	  { 4096, 4096 },
	  true,
	  to_1024,
	  8,
	  { 1024, 1024 } },
	{ "net_ixgbe",
	  64,
	  15846,
	  15872,
	  26,
	  { 32, 32 },
	  { 4096, 4096 },
	  true,
	  to_1024,
	  8,
	  { 1024, 1024 } },
	{ "net_i40e",
	  64,
	  9702,
	  9728,
	  26,
	  { 64, 64 },
	  { 4096, 4096 },
	  true,
	  to_128,
	  8,
	  { 1024, 1024 } },
	{ "net_ice",
	  64,
	  9702,
	  9728,
	  26,
	  { 64, 64 },
	  { 4096, 4096 },
	  true,
	  to_128,
	  8,
	  { 1024, 1024 } },
	{ "net_iavf",
	  256,
	  9702,
	  9728,
	  26,
	  { 64, 64 },
	  { 4096, 4096 },
	  true,
	  to_128,
	  8,
	  { 1024, 1024 } },
	{ "net_ena",
	  4,
	  9216,
	  9234,
	  18,
	  { 128, 128 },
	  { 1024, 512 },
	  true,
	  as_it_is,
	  4,
	  { 1024, 512 } },
	{ "net_virtio",
	  4,
	  9698,
	  9728,
	  30,
	  { 32, 32 },
	  { 32768, 32768 },
	  false,
	  as_it_is,
	  4,
	  { 1024, 1024 } },
	{ "net_vmxnet3",
	  16,
	  9000,
	  16384,
	  18,
	  { 256, 512 },
	  { 4096, 4096 },
	  true,
	  as_it_is,
	  8,
	  { 1024, 1024 } },
	{ "mlx5_pci",
	  1024,
	  9978,
	  10000,
	  22,
	  { 0, 0 },
	  { 32768, 32768 },
	  true,
	  as_it_is,
	  8,
	  { 1024, 1024 } },
};

static struct rte_eth_dev_info info_of(const struct card *card)
{
	struct rte_eth_dev_info info = {
		.driver_name = card->driver,
		.max_rx_queues = card->queues,
		.max_tx_queues = card->queues,
		.max_mtu = card->mtu_max,
		.max_rx_pktlen = card->frame_max,
		.rx_desc_lim = { .nb_min = card->ring_min[0], .nb_max = card->ring_max[0] },
		.tx_desc_lim = { .nb_min = card->ring_min[1], .nb_max = card->ring_max[1] },
	};

	if (card->has_rss)
		info.flow_type_rss_offloads = RTE_ETH_RSS_IP | RTE_ETH_RSS_UDP | RTE_ETH_RSS_TCP;
	return info;
}

/* Whatever the MTU, a frame is received in one piece after the driver has rounded the buffer. */
static void every_frame_fits_one_buffer(void)
{
	for (size_t i = 0; i < RTE_DIM(cards); i++) {
		const struct rte_eth_dev_info info = info_of(&cards[i]);
		uint32_t too_small = 0;

		CU_ASSERT_EQUAL(port_plan_mtu_max(&info), PORT_MTU_MAX);
		for (uint16_t mtu = PORT_MTU_MIN; mtu <= PORT_MTU_MAX; mtu++) {
			uint32_t size = port_plan_buffer_size(&info, mtu);

			CU_ASSERT_FATAL(size <= 16384);
			too_small +=
				cards[i].round_buffer(size) < mtu + RTE_MAX(cards[i].overhead, 26u);
		}
		CU_ASSERT_EQUAL(too_small, 0);
		if (too_small)
			printf("%s: buffers too small for %u MTUs\n", cards[i].driver, too_small);
	}
}

static void the_usual_frame_takes_2_KiB(void)
{
	for (size_t i = 0; i < RTE_DIM(cards); i++) {
		const struct rte_eth_dev_info info = info_of(&cards[i]);

		CU_ASSERT_EQUAL(port_plan_buffer_size(&info, 1500), 2048);
	}
}

static void queues_and_rings_are_within_what_works(void)
{
	for (size_t i = 0; i < RTE_DIM(cards); i++) {
		const struct rte_eth_dev_info info = info_of(&cards[i]);
		const struct port_rings rings = port_plan_rings(&info, 1024);

		CU_ASSERT_EQUAL(port_plan_queues(&info, 8), cards[i].queues_of_8);
		CU_ASSERT_EQUAL(port_plan_queues(&info, 1), 1);
		CU_ASSERT_EQUAL(rings.receive, cards[i].rings.receive);
		CU_ASSERT_EQUAL(rings.transmit, cards[i].rings.transmit);
	}
}

static void rings_keep_to_the_limits(void)
{
	struct rte_eth_dev_info info = { .rx_desc_lim = { .nb_min = 256, .nb_max = 4096 },
					 .tx_desc_lim = { .nb_min = 512, .nb_max = 1000 } };

	CU_ASSERT_EQUAL(port_plan_rings(&info, 64).receive, 256);
	CU_ASSERT_EQUAL(port_plan_rings(&info, 64).transmit, 512);
	CU_ASSERT_EQUAL(port_plan_rings(&info, 16384).receive, 4096);
	/* a power of two: ena takes nothing else */
	CU_ASSERT_EQUAL(port_plan_rings(&info, 16384).transmit, 512);
}

static void a_refused_number_of_queues_is_lowered_to_powers_of_2(void)
{
	CU_ASSERT_EQUAL(port_plan_fewer_queues(64), 32);
	CU_ASSERT_EQUAL(port_plan_fewer_queues(12), 8);
	CU_ASSERT_EQUAL(port_plan_fewer_queues(3), 2);
	CU_ASSERT_EQUAL(port_plan_fewer_queues(2), 1);
	CU_ASSERT_EQUAL(port_plan_fewer_queues(1), 0);
}

static void both_receive_rings_of_vmxnet3_are_filled(void)
{
	const struct port_rings rings = { 1024, 512 };
	const struct rte_eth_dev_info vmxnet3 = { .driver_name = "net_vmxnet3" };
	const struct rte_eth_dev_info other = { .driver_name = "net_ice" }, nameless = { 0 };

	CU_ASSERT_EQUAL(port_plan_buffers(&vmxnet3, &rings), 2560);
	CU_ASSERT_EQUAL(port_plan_buffers(&other, &rings), 1536);
	CU_ASSERT_EQUAL(port_plan_buffers(&nameless, &rings), 1536);
}

static void only_what_the_card_can_is_asked_for(void)
{
	struct rte_eth_dev_info info = info_of(&cards[2]);
	struct rte_eth_conf conf;

	info.rx_offload_capa = CHECKSUMS_RX | RTE_ETH_RX_OFFLOAD_TCP_LRO;
	info.tx_offload_capa = CHECKSUMS_TX | RTE_ETH_TX_OFFLOAD_MULTI_SEGS;
	conf = port_plan_conf(&info, 4, 9000);
	CU_ASSERT_EQUAL(conf.rxmode.mtu, 9000);
	CU_ASSERT_EQUAL(conf.rxmode.mq_mode, RTE_ETH_MQ_RX_RSS);
	CU_ASSERT_EQUAL(conf.rx_adv_conf.rss_conf.rss_hf & ~info.flow_type_rss_offloads, 0);
	CU_ASSERT_EQUAL(conf.rxmode.offloads, CHECKSUMS_RX);
	CU_ASSERT_EQUAL(conf.txmode.offloads, CHECKSUMS_TX);
	conf = port_plan_conf(&info, 1, 1500);
	CU_ASSERT_EQUAL(conf.rxmode.mq_mode, RTE_ETH_MQ_RX_NONE);
	/* virtio has checksums of UDP alone */
	info.rx_offload_capa = RTE_ETH_RX_OFFLOAD_UDP_CKSUM;
	info.tx_offload_capa = RTE_ETH_TX_OFFLOAD_UDP_CKSUM;
	info.flow_type_rss_offloads = 0;
	conf = port_plan_conf(&info, 4, 1500);
	CU_ASSERT_EQUAL(conf.rxmode.offloads, RTE_ETH_RX_OFFLOAD_UDP_CKSUM);
	CU_ASSERT_EQUAL(conf.txmode.offloads, RTE_ETH_TX_OFFLOAD_UDP_CKSUM);
	CU_ASSERT_EQUAL(conf.rxmode.mq_mode, RTE_ETH_MQ_RX_NONE);
}

static void a_full_queue_drops_when_there_are_others(void)
{
	const struct rte_eth_dev_info info = { .default_rxconf = { .rx_free_thresh = 32 } };

	CU_ASSERT_EQUAL(port_plan_rx_conf(&info, 1).rx_drop_en, 0);
	CU_ASSERT_EQUAL(port_plan_rx_conf(&info, 2).rx_drop_en, 1);
	CU_ASSERT_EQUAL(port_plan_rx_conf(&info, 2).rx_free_thresh, 32);
}

/* sfc_rx_qcheck_conf() refuses anything else. */
static void a_driver_that_drops_by_default_keeps_doing_so(void)
{
	const struct rte_eth_dev_info info = { .default_rxconf.rx_drop_en = 1 };

	CU_ASSERT_EQUAL(port_plan_rx_conf(&info, 1).rx_drop_en, 1);
}

/* These are the limits that gve_dev_info_get() reports for the older format of queues. */
static void the_mtu_fits_the_largest_buffer_of_the_card(void)
{
	struct rte_eth_dev_info info = { .driver_name = "net_gve",
					 .max_mtu = 8896,
					 .max_rx_pktlen = 8910 };

#if RTE_VERSION >= RTE_VERSION_NUM(23, 11, 0, 0)
	info.max_rx_bufsize = 4096;
#endif
	CU_ASSERT_EQUAL(port_plan_mtu_max(&info), 4070);
	CU_ASSERT_EQUAL(port_plan_buffer_size(&info, 4070), 4096);
}

static void only_virtio_is_asked_to_free_sent_buffers_early(void)
{
	struct rte_eth_dev_info info = { .driver_name = "net_ixgbe",
					 .default_txconf.tx_free_thresh = 7 };

	CU_ASSERT_EQUAL(port_plan_tx_conf(&info, 1024).tx_free_thresh, 7);
	info.driver_name = "net_virtio_user";
	CU_ASSERT_EQUAL(port_plan_tx_conf(&info, 1024).tx_free_thresh, 992);
	info.driver_name = "net_virtio";
	CU_ASSERT_EQUAL(port_plan_tx_conf(&info, 1024).tx_free_thresh, 224);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(every_frame_fits_one_buffer),
		UNIT_TEST(the_usual_frame_takes_2_KiB),
		UNIT_TEST(queues_and_rings_are_within_what_works),
		UNIT_TEST(rings_keep_to_the_limits),
		UNIT_TEST(a_refused_number_of_queues_is_lowered_to_powers_of_2),
		UNIT_TEST(both_receive_rings_of_vmxnet3_are_filled),
		UNIT_TEST(only_what_the_card_can_is_asked_for),
		UNIT_TEST(a_full_queue_drops_when_there_are_others),
		UNIT_TEST(a_driver_that_drops_by_default_keeps_doing_so),
		UNIT_TEST(the_mtu_fits_the_largest_buffer_of_the_card),
		UNIT_TEST(only_virtio_is_asked_to_free_sent_buffers_early),
		{ NULL, NULL },
	};

	return unit_run("port_plan", tests);
}
