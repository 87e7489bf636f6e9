/* SPDX-License-Identifier: BSD-3-Clause */
/* Long replies reach their clients through real sockets whole, once, and in their order. */
#include "dataplane/transport/transport_segment_gather.h"

#include <arpa/inet.h>
#include <poll.h>
#include <unistd.h>

#include "dataplane/transport/transport_segment_cut.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_node.h"

/* There are more clients than one system call serves. */
#define CLIENTS (PORT_SERIES_MAX + 2)
#define LONG_SIZE (LENT_PART_AT + WIRE_PART_SIZE_BEST)

static struct unit_node node;
static struct port *port;
static struct core *core;
static uint16_t node_port, client_ports[CLIENTS];
static int clients[CLIENTS];
/* The reply with the number n consists of these bytes from offset n on, except for its kind. */
static uint8_t bytes[2 * LONG_SIZE];
static uint32_t frames_sent;

static void transmit(struct core *from, void *context __rte_unused)
{
	CU_ASSERT_EQUAL(port_transmit(port, 0, from->tx, (uint16_t)from->tx_count), from->tx_count);
	frames_sent += from->tx_count;
	from->tx_count = 0;
}

static const struct segment_sink sink = { .transmit = transmit };

static int open_socket(uint16_t *udp_port)
{
	struct sockaddr_in name = { .sin_family = AF_INET,
				    .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t size = sizeof(name);
	const int fd = socket(AF_INET, SOCK_DGRAM, 0);

	CU_ASSERT_FATAL(fd >= 0);
	CU_ASSERT_EQUAL_FATAL(bind(fd, (struct sockaddr *)&name, size), 0);
	CU_ASSERT_EQUAL_FATAL(getsockname(fd, (struct sockaddr *)&name, &size), 0);
	*udp_port = ntohs(name.sin_port);
	return fd;
}

static void begin(void)
{
	const struct port_options options = { .kind = PORT_SOCKET, .ipv4 = INADDR_LOOPBACK + 9 };
	struct port_needs needs = { .name = "gather", .queues = 1, .mbufs_held = 256 };
	uint64_t random = 1;
	char error[256];

	for (uint32_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = (uint8_t)unit_random(&random);
	for (uint32_t i = 0; i < CLIENTS; i++)
		clients[i] = open_socket(&client_ports[i]);
	needs.udp_port_base = node_port = client_ports[0];
	CU_ASSERT_EQUAL_FATAL(port_open(&port, &options, &needs, error, sizeof(error)), 0);
	unit_node_create(&node, &(struct unit_node_options){ 0 });
	unit_node_use_segments(&node, true);
	node.shared->port = port;
	core = node.cores[0];
	frames_sent = 0;
}

static void end(void)
{
	for (uint32_t i = 0; i < CLIENTS; i++) {
		CU_ASSERT(recv(clients[i], NULL, 0, MSG_DONTWAIT) < 0);
		close(clients[i]);
	}
	CU_ASSERT_EQUAL(rte_mempool_in_use_count(node.shared->long_pool), 0);
	node.shared->port = NULL;
	unit_node_destroy(&node);
	port_close(port);
}

static void write_reply(uint8_t *payload, uint32_t number, uint32_t size)
{
	memcpy(payload, bytes + number, size);
	payload[WIRE_AT_VERSION] = WIRE_VERSION;
	payload[WIRE_AT_KIND] = WIRE_REPLY;
}

/* Queues a reply in a long buffer. One with an odd number only points to its part. */
static void queue_reply(uint16_t to, uint32_t number, uint32_t size)
{
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(node.shared->long_pool);
	uint8_t *frame = memset(rte_pktmbuf_mtod(mbuf, void *), 0, PACKET_HEADERS_SIZE + size);

	wire_put_u16(frame + PACKET_AT_ETHERTYPE, PACKET_ETHERTYPE_IPV4);
	frame[PACKET_AT_IPV4_PROTOCOL] = PACKET_PROTOCOL_UDP;
	wire_put_u32(frame + PACKET_AT_IPV4_DESTINATION, INADDR_LOOPBACK);
	wire_put_u16(frame + PACKET_AT_UDP_SOURCE, node_port);
	wire_put_u16(frame + PACKET_AT_UDP_DESTINATION, to);
	write_reply(frame + PACKET_HEADERS_SIZE, number, number % 2 ? LENT_PART_AT : size);
	if (number % 2)
		lent_part_set(mbuf, bytes + number + LENT_PART_AT, size - LENT_PART_AT);
	core_set_frame(mbuf, PACKET_HEADERS_SIZE + size);
	core_send_frame(core, mbuf);
}

static size_t receive(uint32_t client, uint8_t packet[UNIT_NODE_MTU])
{
	CU_ASSERT_EQUAL_FATAL(poll(&(struct pollfd){ clients[client], POLLIN, 0 }, 1, 5000), 1);
	return (size_t)recv(clients[client], packet, UNIT_NODE_MTU, 0);
}

/* Expects 'count' replies with numbers from the client's own on. All but the last are long. */
static void expect_replies(uint32_t client, uint32_t count, uint32_t last_size)
{
	uint8_t packet[UNIT_NODE_MTU], wanted[LONG_SIZE];
	const uint8_t *at = packet, *packet_end = packet;
	struct wire_fragment fragment;

	for (uint32_t i = 0; i < count; i++) {
		const uint32_t size = i + 1 < count ? LONG_SIZE : last_size;

		write_reply(wanted, client + i, size);
		for (uint32_t offset = 0; offset < size; offset += fragment.size) {
			if (!wire_segment_goes_on(at, packet_end)) {
				packet_end = packet + receive(client, packet);
				at = packet + WIRE_SEGMENT_HEADER_SIZE;
			}
			at = wire_fragment_read(at, packet_end, &fragment);
			CU_ASSERT_FATAL(at && fragment.total == size && fragment.offset == offset);
			CU_ASSERT_EQUAL(memcmp(fragment.bytes, wanted + offset, fragment.size), 0);
		}
	}
}

static void reply_to_clients(uint32_t client_count, uint32_t count, uint32_t last_size)
{
	for (uint32_t i = 0; i < count; i++) {
		for (uint32_t client = 0; client < client_count; client++)
			queue_reply(client_ports[client], client + i,
				    i + 1 < count ? LONG_SIZE : last_size);
	}
	segment_cut_frames(core, &sink);
	for (uint32_t client = 0; client < client_count; client++)
		expect_replies(client, count, last_size);
}

static void replies_to_many_clients_need_no_frames(void)
{
	begin();
	for (uint32_t count = 1; count <= 4; count++)
		reply_to_clients(CLIENTS, count, LONG_SIZE);
	reply_to_clients(4, SEGMENT_SERIES_DATAGRAMS + 1, LONG_SIZE);
	CU_ASSERT_EQUAL(frames_sent, 0);
	end();
}

/* Linux refuses UDP_SEGMENT on a socket without checksums. */
static void refused_replies_are_cut_in_their_order(void)
{
	begin();
	CU_ASSERT_EQUAL(setsockopt(port_datagrams_socket(port->datagrams, 0), SOL_SOCKET,
				   SO_NO_CHECK, &(int){ 1 }, sizeof(int)),
			0);
	reply_to_clients(CLIENTS, 2, LONG_SIZE);
	reply_to_clients(2, SEGMENT_SERIES_DATAGRAMS + 1, 7500);
	CU_ASSERT(frames_sent > 0);
	end();
}

/* Linux refuses the destination port 0. */
static void a_refused_reply_costs_the_others_nothing(void)
{
	begin();
	queue_reply(client_ports[2], 2, LONG_SIZE);
	queue_reply(0, 0, LONG_SIZE);
	reply_to_clients(2, 2, LONG_SIZE);
	expect_replies(2, 1, LONG_SIZE);
	end();
}

static void receipts_wait_for_the_end_of_the_turn(void)
{
	uint8_t packet[UNIT_NODE_MTU];

	begin();
	queue_reply(client_ports[0], 0, 40);
	segment_cut_frames(core, &sink);
	CU_ASSERT(frames_sent == 0 && core->has_uncut);
	segment_cut_finish(core, &sink);
	CU_ASSERT_EQUAL(receive(0, packet), 40);
	end();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(replies_to_many_clients_need_no_frames),
		UNIT_TEST(refused_replies_are_cut_in_their_order),
		UNIT_TEST(a_refused_reply_costs_the_others_nothing),
		UNIT_TEST(receipts_wait_for_the_end_of_the_turn),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("transport_segment_gather", tests);
}
