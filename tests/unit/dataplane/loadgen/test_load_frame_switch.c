/* SPDX-License-Identifier: BSD-3-Clause */
/* The switch between three nodes whose links are counters. */
#include "dataplane/loadgen/load_frame_switch.h"

#include <string.h>

#include "dataplane/net/packet/packet_format.h"
#include "tests/unit/unit.h"

#define PORTS 3u
#define BUFFERS (FRAME_SWITCH_FRAMES_MAX + 64u)

/* All bytes of an address are the same: node i has i + 1. */
#define GENERATOR 0x70u
#define BROADCAST 0xffu

struct links {
	struct frame_switch *network;
	uint32_t received[PORTS];
	uint8_t last_number[PORTS];
	bool is_full[PORTS];
};

static struct rte_mempool *pool;

static bool transmit(void *context, uint16_t port, struct rte_mbuf *mbuf)
{
	struct links *links = context;

	if (links->is_full[port])
		return false;
	links->received[port]++;
	links->last_number[port] = rte_pktmbuf_mtod(mbuf, uint8_t *)[PACKET_ETHERNET_SIZE];
	rte_pktmbuf_free(mbuf);
	return true;
}

/* Whether the generator got the frame. */
static bool send_frame(struct links *links, uint16_t from, uint8_t to, uint8_t number, uint64_t now)
{
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(pool);
	char *frame = rte_pktmbuf_append(mbuf, PACKET_ETHERNET_SIZE + 1);

	memset(frame + PACKET_AT_DESTINATION_MAC, to, PACKET_MAC_SIZE);
	memset(frame + PACKET_AT_SOURCE_MAC, from + 1, PACKET_MAC_SIZE);
	frame[PACKET_ETHERNET_SIZE] = (char)number;
	if (frame_switch_take(links->network, from, &mbuf, 1, now) == 0)
		return false;
	rte_pktmbuf_free(mbuf);
	return true;
}

/* Each node has spoken to the generator, so the switch knows them all. */
static void links_init(struct links *links, uint64_t delay_ticks, double loss_share)
{
	struct frame_switch_options options = { .port_count = PORTS,
						.delay_ticks = delay_ticks,
						.loss_share = loss_share,
						.transmit = transmit,
						.context = links };

	memset(links, 0, sizeof(*links));
	memset(options.own_mac, GENERATOR, sizeof(options.own_mac));
	links->network = frame_switch_create(&options);
	CU_ASSERT_PTR_NOT_NULL_FATAL(links->network);
	for (uint16_t port = 0; port < PORTS; port++)
		CU_ASSERT_TRUE(send_frame(links, port, GENERATOR, 0, 0));
}

static void links_fini(struct links *links)
{
	frame_switch_destroy(links->network);
	CU_ASSERT_EQUAL(rte_mempool_avail_count(pool), BUFFERS);
}

static void test_a_frame_reaches_only_its_node_after_the_delay(void)
{
	struct links links;

	links_init(&links, 100, 0);
	CU_ASSERT_FALSE(send_frame(&links, 0, 3, 7, 1000));
	frame_switch_deliver(links.network, 1099);
	CU_ASSERT_EQUAL(links.received[2], 0);
	frame_switch_deliver(links.network, 1100);
	CU_ASSERT_EQUAL(links.received[2], 1);
	CU_ASSERT_EQUAL(links.last_number[2], 7);
	CU_ASSERT_EQUAL(links.received[0] + links.received[1], 0);
	CU_ASSERT_EQUAL(links.network->counters.passed, 1);
	links_fini(&links);
}

static void test_broadcasts_and_unknown_addresses_reach_all_but_the_sender(void)
{
	struct links links;

	links_init(&links, 0, 0);
	CU_ASSERT_TRUE(send_frame(&links, 1, BROADCAST, 1, 0));
	CU_ASSERT_TRUE(send_frame(&links, 1, 0x42, 2, 0));
	frame_switch_deliver(links.network, 0);
	CU_ASSERT_EQUAL(links.received[0], 2);
	CU_ASSERT_EQUAL(links.received[1], 0);
	CU_ASSERT_EQUAL(links.received[2], 2);
	links_fini(&links);
}

static void test_its_share_is_lost_and_counted(void)
{
	struct links links;

	links_init(&links, 0, 0.1);
	for (unsigned i = 0; i < 10000; i++) {
		send_frame(&links, 0, 2, 0, 0);
		CU_ASSERT_TRUE(send_frame(&links, 0, GENERATOR, 0, 0));
		frame_switch_deliver(links.network, 0);
	}
	CU_ASSERT(links.network->counters.lost > 850 && links.network->counters.lost < 1150);
	CU_ASSERT_EQUAL(links.received[1] + links.network->counters.lost, 10000);
	links_fini(&links);
}

static void test_a_full_link_holds_up_only_its_own_frames(void)
{
	struct links links;

	links_init(&links, 0, 0);
	links.is_full[1] = true;
	send_frame(&links, 0, 2, 1, 0);
	send_frame(&links, 0, 2, 2, 0);
	send_frame(&links, 0, 3, 3, 0);
	frame_switch_deliver(links.network, 0);
	CU_ASSERT_EQUAL(links.received[2], 1);
	links.is_full[1] = false;
	frame_switch_deliver(links.network, 0);
	CU_ASSERT_EQUAL(links.received[1], 2);
	CU_ASSERT_EQUAL(links.last_number[1], 2);
	links_fini(&links);
}

static void test_frames_beyond_its_room_are_dropped_and_counted(void)
{
	struct links links;

	links_init(&links, 100, 0);
	for (unsigned i = 0; i < FRAME_SWITCH_FRAMES_MAX + 5; i++)
		send_frame(&links, 0, 2, 0, 0);
	CU_ASSERT_EQUAL(links.network->counters.dropped, 5);
	links_fini(&links);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(test_a_frame_reaches_only_its_node_after_the_delay),
		UNIT_TEST(test_broadcasts_and_unknown_addresses_reach_all_but_the_sender),
		UNIT_TEST(test_its_share_is_lost_and_counted),
		UNIT_TEST(test_a_full_link_holds_up_only_its_own_frames),
		UNIT_TEST(test_frames_beyond_its_room_are_dropped_and_counted),
		{ NULL, NULL },
	};

	unit_eal_init();
	pool = rte_pktmbuf_pool_create("switch", BUFFERS, 0, 0, RTE_PKTMBUF_HEADROOM + 64,
				       SOCKET_ID_ANY);
	return pool ? unit_run("load_frame_switch", tests) : 1;
}
