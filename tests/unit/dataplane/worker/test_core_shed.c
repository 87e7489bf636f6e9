/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks which frames a worker drops while its socket has a long queue, and that they are counted. */
#include "dataplane/worker/core_shed.h"

#include <arpa/inet.h>
#include <unistd.h>

#include "dataplane/net/packet/packet_build.h"
#include "tests/unit/dataplane/replication/backed_pair.h"
#include "tests/unit/unit_machine.h"

static constexpr uint32_t LOOPBACK = 0x7f000009;
static constexpr uint16_t CLIENT_PORT = 5000;

static struct port *port;
static struct core *core;

/* The owner gets a port of sockets, in which 'waiting' datagrams wait. */
static void begin_behind(uint32_t waiting)
{
	const struct port_options options = { .kind = PORT_SOCKET, .ipv4 = LOOPBACK };
	const struct port_needs needs = { .name = "shed",
					  .queues = 1,
					  .udp_port_base = unit_free_ports(LOOPBACK, 1),
					  .mbuf_private_size = 64,
					  .mbufs_held = 256 };
	const struct sockaddr_in to = { .sin_family = AF_INET,
					.sin_port = htons(needs.udp_port_base),
					.sin_addr.s_addr = htonl(LOOPBACK) };
	const int fd = socket(AF_INET, SOCK_DGRAM, 0);
	char error[256];

	begin();
	CU_ASSERT_FATAL(fd >= 0);
	CU_ASSERT_EQUAL_FATAL(port_open(&port, &options, &needs, error, sizeof(error)), 0);
	for (uint32_t i = 0; i < waiting; i++)
		CU_ASSERT_EQUAL(sendto(fd, "x", 1, 0, (const struct sockaddr *)&to, sizeof(to)), 1);
	close(fd);
	core = cluster.nodes[OWNER].cores[0];
	core->behind_ms = core->now_ms;
}

static void end(void)
{
	port_close(port);
	unit_cluster_destroy(&cluster);
}

static bool is_shed(uint16_t source_port, uint8_t kind)
{
	const struct packet_flow flow = { .source_ipv4 = UNIT_NODE_IPV4 + BACKUP,
					  .source_port = source_port };
	struct core_shared *shared = cluster.nodes[OWNER].shared;
	struct port *const own = shared->port;
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(port->pool);
	uint8_t *frame =
		(uint8_t *)rte_pktmbuf_append(mbuf, PACKET_HEADERS_SIZE + WIRE_HEADER_SIZE);
	uint32_t kept;

	wire_header_write(frame + PACKET_HEADERS_SIZE, &(struct wire_header){ .kind = kind });
	packet_build_udp(frame, &flow, WIRE_HEADER_SIZE, UDP_CHECKSUM_SOFTWARE);
	shared->port = port;
	kept = core_shed(core, &mbuf, 1);
	shared->port = own;
	rte_pktmbuf_free_bulk(&mbuf, kept);
	return kept == 0;
}

/* The client runs on the host of the other member. */
static void a_long_queue_costs_only_the_datagrams_of_clients(void)
{
	begin_behind(100);
	CU_ASSERT_FALSE(is_shed(CLIENT_PORT, WIRE_REQUEST));
	core->now_ms += PORT_BACKLOG_LOOK_MS;
	CU_ASSERT_FALSE(is_shed(CLIENT_PORT, WIRE_REQUEST));
	core->now_ms += PORT_BACKLOG_LOOK_MS;
	CU_ASSERT(is_shed(CLIENT_PORT, WIRE_REQUEST));
	CU_ASSERT_FALSE(is_shed(UNIT_NODE_PORT, WIRE_COPY) || is_shed(UNIT_NODE_PORT, WIRE_PING));
	core->behind_ms = core->now_ms;
	CU_ASSERT(is_shed(CLIENT_PORT, WIRE_PING) && is_shed(CLIENT_PORT, WIRE_MAP_REQUEST));
	CU_ASSERT_FALSE(is_shed(CLIENT_PORT, WIRE_REQUEST) || is_shed(CLIENT_PORT, WIRE_HELLO));
	CU_ASSERT_FALSE(is_shed(UNIT_NODE_PORT, WIRE_PING));
	CU_ASSERT_EQUAL(port_rx_missed(port), 3);
	end();
}

/* The worker takes four fifths of the queue between two looks. */
static void a_worker_that_catches_up_drops_nothing(void)
{
	struct rte_mbuf *mbuf;

	begin_behind(100);
	CU_ASSERT_FALSE(is_shed(CLIENT_PORT, WIRE_REQUEST));
	core->now_ms += PORT_BACKLOG_LOOK_MS;
	CU_ASSERT_FALSE(is_shed(CLIENT_PORT, WIRE_REQUEST));
	for (uint32_t i = 0; i < 80; i++)
		rte_pktmbuf_free_bulk(&mbuf, port_receive(port, 0, &mbuf, 1));
	core->now_ms += PORT_BACKLOG_LOOK_MS;
	CU_ASSERT_FALSE(is_shed(CLIENT_PORT, WIRE_REQUEST) || is_shed(CLIENT_PORT, WIRE_PING));
	end();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_long_queue_costs_only_the_datagrams_of_clients),
		UNIT_TEST(a_worker_that_catches_up_drops_nothing),
		{ nullptr, nullptr },
	};

	unit_eal_init();
	return unit_run("core_shed", tests);
}
