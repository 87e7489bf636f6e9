/* SPDX-License-Identifier: BSD-3-Clause */
/* A port of UDP sockets: what clients on this host send becomes frames, and frames become datagrams. */
#include <arpa/inet.h>
#include <netinet/udp.h>
#include <stdio.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/net/packet/packet_build.h"
#include "dataplane/net/packet/packet_parse.h"
#include "dataplane/net/port.h"
#include "dataplane/net/port_wake.h"
#include "dataplane/wire/wire_segment.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_machine.h"

#define NODE 0x7f000009u
#define CLIENT 0x7f000001u
#define ERROR_SIZE 256u

static uint16_t port_base(void)
{
	static uint16_t base;

	if (base == 0)
		base = unit_free_ports(NODE, 2);
	return base;
}

static int try_port(struct port **port, const char *name, uint32_t ipv4, char *error)
{
	const struct port_options options = { .kind = PORT_SOCKET, .ipv4 = ipv4 };
	const struct port_needs needs = { .name = name,
					  .queues = 2,
					  .udp_port_base = port_base(),
					  .mbuf_private_size = 64,
					  .mbufs_held = 256 };

	return port_open(port, &options, &needs, error, ERROR_SIZE);
}

static struct port *open_port(void)
{
	struct port *port = NULL;
	char error[ERROR_SIZE] = "";

	if (try_port(&port, "ua", NODE, error) < 0)
		printf("port_open: %s\n", error);
	CU_ASSERT_PTR_NOT_NULL_FATAL(port);
	return port;
}

static int open_client(struct sockaddr_in *address)
{
	socklen_t size = sizeof(*address);
	int fd = socket(AF_INET, SOCK_DGRAM, 0);

	CU_ASSERT_FATAL(fd >= 0);
	*address = (struct sockaddr_in){ .sin_family = AF_INET, .sin_addr.s_addr = htonl(CLIENT) };
	CU_ASSERT_EQUAL_FATAL(bind(fd, (struct sockaddr *)address, sizeof(*address)), 0);
	CU_ASSERT_EQUAL_FATAL(getsockname(fd, (struct sockaddr *)address, &size), 0);
	return fd;
}

static void client_sends(int fd, uint16_t queue, const void *bytes, size_t size)
{
	const struct sockaddr_in node = { .sin_family = AF_INET,
					  .sin_port = htons((uint16_t)(port_base() + queue)),
					  .sin_addr.s_addr = htonl(NODE) };

	CU_ASSERT_EQUAL_FATAL(
		sendto(fd, bytes, size, 0, (const struct sockaddr *)&node, sizeof(node)),
		(ssize_t)size);
}

static struct rte_mbuf *receive_one(struct port *port, uint16_t queue)
{
	struct rte_mbuf *mbuf = NULL;

	if (!port_wake_has_frames(port, queue))
		poll(&(struct pollfd){ .fd = port_wake_fd(port, queue), .events = POLLIN }, 1, 900);
	CU_ASSERT_EQUAL_FATAL(port_receive(port, queue, &mbuf, 1), 1);
	return mbuf;
}

static struct packet_local local_of(const struct port *port)
{
	struct packet_local local;

	packet_local_init(&local, port->mac, NODE, port_base(), 2);
	local.is_shared = true;
	return local;
}

static void a_request_arrives_at_its_workers_queue(void)
{
	struct port *port = open_port();
	struct packet_local local = local_of(port);
	uint8_t request[WIRE_HEADER_SIZE] = { 0 };
	struct sockaddr_in client;
	struct packet_view view;
	struct rte_mbuf *mbuf;
	int fd = open_client(&client);

	wire_header_write(request, &(struct wire_header){ .kind = WIRE_PING, .sequence = 77 });
	client_sends(fd, 1, request, sizeof(request));
	mbuf = receive_one(port, 1);
	CU_ASSERT_EQUAL(mbuf->data_len, PACKET_HEADERS_SIZE + sizeof(request));
	CU_ASSERT_EQUAL(packet_parse(&local, rte_pktmbuf_mtod(mbuf, uint8_t *), mbuf->data_len,
				     PACKET_CHECKED_IPV4 | PACKET_CHECKED_UDP, &view),
			DROP_NONE);
	CU_ASSERT_EQUAL(view.source_ipv4, CLIENT);
	CU_ASSERT_EQUAL(view.source_port, ntohs(client.sin_port));
	CU_ASSERT_EQUAL(view.destination_port, port_base() + 1);
	CU_ASSERT_EQUAL(view.wire.sequence, 77);
	rte_pktmbuf_free(mbuf);
	CU_ASSERT_EQUAL(port_receive(port, 0, &mbuf, 1), 0);
	close(fd);
	port_close(port);
}

/* Sends packets of 100, 100 and 50 bytes as one message. The first 'segments' of them are segments. */
static void client_sends_series(int fd, uint32_t segments, uint8_t fill)
{
	uint8_t bytes[250];

	memset(bytes, fill, sizeof(bytes));
	for (size_t i = 0; i < segments; i++)
		wire_segment_begin(bytes + 100 * i, 0);
	CU_ASSERT_EQUAL_FATAL(setsockopt(fd, SOL_UDP, UDP_SEGMENT, &(int){ 100 }, sizeof(int)), 0);
	client_sends(fd, 0, bytes, sizeof(bytes));
}

static void series_of_segments_stay_valid_until_the_next_burst(void)
{
	struct rte_mbuf *mbufs[PORT_BURST_MAX];
	struct port *port = open_port();
	struct sockaddr_in client;
	int fd = open_client(&client);

	for (uint8_t i = 0; i < UDP_INBOX_MESSAGES; i++)
		client_sends_series(fd, 3, i);
	client_sends_series(fd, 2, 99);
	CU_ASSERT_EQUAL_FATAL(port_receive(port, 0, mbufs, PORT_BURST_MAX), UDP_INBOX_MESSAGES);
	CU_ASSERT(port_datagrams_is_behind(port->datagrams, 0));
	for (uint8_t i = 0; i < UDP_INBOX_MESSAGES; i++) {
		const struct udp_series rest = port_datagrams_series(port->datagrams, 0, mbufs[i]);

		CU_ASSERT(rest.size == 150 && rest.packet_size == 100 && rest.bytes[149] == i);
	}
	rte_pktmbuf_free_bulk(mbufs, UDP_INBOX_MESSAGES);

	/* The last message ends in another datagram, so each of its packets makes a frame. */
	CU_ASSERT_EQUAL_FATAL(port_receive(port, 0, mbufs, PORT_BURST_MAX), 3);
	CU_ASSERT_FALSE(port_datagrams_is_behind(port->datagrams, 0));
	for (uint32_t i = 0; i < 3; i++)
		CU_ASSERT_EQUAL(port_datagrams_series(port->datagrams, 0, mbufs[i]).size, 0);
	rte_pktmbuf_free_bulk(mbufs, 3);
	close(fd);
	port_close(port);
}

/* A frame from worker 'queue' whose payload is 'size' bytes of 'fill'. */
static struct rte_mbuf *frame_to(struct port *port, uint16_t queue, const struct sockaddr_in *to,
				 uint16_t size, uint8_t fill)
{
	struct packet_flow flow = { .source_ipv4 = NODE,
				    .destination_ipv4 = ntohl(to->sin_addr.s_addr),
				    .source_port = (uint16_t)(port_base() + queue),
				    .destination_port = ntohs(to->sin_port) };
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(port->pool);
	uint8_t *frame;

	CU_ASSERT_PTR_NOT_NULL_FATAL(mbuf);
	frame = (uint8_t *)rte_pktmbuf_append(mbuf, (uint16_t)(PACKET_HEADERS_SIZE + size));
	memset(frame + PACKET_HEADERS_SIZE, fill, size);
	packet_build_udp(frame, &flow, size, UDP_CHECKSUM_SOFTWARE);
	return mbuf;
}

static void expect_datagram(int fd, uint16_t queue, size_t size, uint8_t fill)
{
	struct sockaddr_in from;
	socklen_t from_size = sizeof(from);
	uint8_t bytes[4096], expected[4096];

	memset(expected, fill, sizeof(expected));
	CU_ASSERT_EQUAL(recvfrom(fd, bytes, sizeof(bytes), MSG_DONTWAIT, (struct sockaddr *)&from,
				 &from_size),
			(ssize_t)size);
	CU_ASSERT_EQUAL(memcmp(bytes, expected, size), 0);
	CU_ASSERT_EQUAL(ntohl(from.sin_addr.s_addr), NODE);
	CU_ASSERT_EQUAL(ntohs(from.sin_port), port_base() + queue);
}

/* Some of them leave together, and each arrives by itself, in order. */
static void answers_leave_from_the_port_that_was_asked(void)
{
	static const struct {
		uint16_t queue;
		uint16_t size;
		bool is_second;
	} sent[] = { { 0, 100, false }, { 0, 100, false }, { 0, 60, false },  { 0, 100, false },
		     { 1, 100, false }, { 0, 100, true },  { 0, 200, true },  { 0, 0, false },
		     { 0, 1, false },   { 0, 1400, true }, { 0, 1400, true }, { 1, 1400, true } };
	struct port *port = open_port();
	struct rte_mbuf *mbufs[RTE_DIM(sent)];
	struct sockaddr_in clients[2];
	int fds[2] = { open_client(&clients[0]), open_client(&clients[1]) };

	for (uint32_t i = 0; i < RTE_DIM(sent); i++)
		mbufs[i] = frame_to(port, sent[i].queue, &clients[sent[i].is_second], sent[i].size,
				    (uint8_t)(i + 1));
	CU_ASSERT_EQUAL(port_transmit(port, 0, mbufs, RTE_DIM(sent)), RTE_DIM(sent));
	CU_ASSERT_EQUAL(port_take_refused(port, 0).frames, 0);
	for (uint32_t i = 0; i < RTE_DIM(sent); i++)
		expect_datagram(fds[sent[i].is_second], sent[i].queue, sent[i].size,
				(uint8_t)(i + 1));
	close(fds[0]);
	close(fds[1]);
	port_close(port);
}

static void what_the_kernel_refuses_is_told_and_stops_nobody(void)
{
	const struct sockaddr_in nobody = { .sin_addr.s_addr = htonl(0xffffffff),
					    .sin_port = htons(9) };
	struct port *port = open_port();
	struct sockaddr_in client;
	struct port_refused refused;
	struct rte_mbuf *mbufs[2];
	int fd = open_client(&client);

	mbufs[0] = frame_to(port, 0, &nobody, 10, 1);
	mbufs[1] = frame_to(port, 0, &client, 10, 2);
	CU_ASSERT_EQUAL(port_transmit(port, 0, mbufs, 2), 2);
	refused = port_take_refused(port, 0);
	CU_ASSERT_EQUAL(refused.frames, 1);
	CU_ASSERT_EQUAL(refused.bytes, PACKET_HEADERS_SIZE + 10);
	CU_ASSERT_EQUAL(port_take_refused(port, 0).frames, 0);
	expect_datagram(fd, 0, 10, 2);
	close(fd);
	port_close(port);
}

/* Forwarding asks where another node is before it sends. */
static void the_port_answers_who_has_an_address(void)
{
	struct port *port = open_port();
	struct packet_local local = local_of(port);
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(port->pool);
	struct packet_view view;
	size_t size;

	CU_ASSERT_PTR_NOT_NULL_FATAL(mbuf);
	size = packet_build_arp_request(rte_pktmbuf_mtod(mbuf, uint8_t *), port->mac, NODE, CLIENT);
	rte_pktmbuf_append(mbuf, (uint16_t)size);
	CU_ASSERT_EQUAL(port_transmit(port, 0, &mbuf, 1), 1);
	mbuf = receive_one(port, 0);
	CU_ASSERT_EQUAL(packet_parse(&local, rte_pktmbuf_mtod(mbuf, uint8_t *), mbuf->data_len,
				     PACKET_CHECKED_NOTHING, &view),
			DROP_NONE);
	CU_ASSERT_EQUAL(view.kind, PACKET_KIND_ARP_REPLY);
	CU_ASSERT_EQUAL(view.source_ipv4, CLIENT);
	rte_pktmbuf_free(mbuf);
	port_close(port);
}

static void an_address_that_cannot_be_had_is_explained(void)
{
	struct port *first = open_port();
	struct port *second = NULL;
	char error[ERROR_SIZE] = "";

	CU_ASSERT_EQUAL(try_port(&second, "ub", NODE, error), -EADDRINUSE);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "another process has UDP port"));
	port_close(first);
	CU_ASSERT_EQUAL(try_port(&second, "ub", 0xc0000201, error), -EADDRNOTAVAIL);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "192.0.2.1 is no address of this host"));
	CU_ASSERT_PTR_NULL(second);
}

/* A client with UDP_GRO receives in one piece what was sent as one message. */
static void a_refused_message_leaves_later_ones_whole(void)
{
	const struct timeval limit = { .tv_sec = 5 };
	const int on = 1;
	struct port *port = open_port();
	struct sockaddr_in client, nobody;
	struct rte_mbuf *mbufs[6];
	uint8_t bytes[1000];
	int fd = open_client(&client);

	CU_ASSERT_EQUAL_FATAL(setsockopt(fd, SOL_UDP, UDP_GRO, &on, sizeof(on)), 0);
	CU_ASSERT_EQUAL_FATAL(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)), 0);
	nobody = client;
	nobody.sin_port = 0;
	for (uint8_t i = 0; i < 6; i++)
		mbufs[i] = frame_to(port, 0, i < 3 ? &nobody : &client, 100, i);
	CU_ASSERT_EQUAL(port_transmit(port, 0, mbufs, 6), 6);
	CU_ASSERT_EQUAL(recv(fd, bytes, sizeof(bytes), 0), 300);
	CU_ASSERT_EQUAL(bytes[0], 3);
	CU_ASSERT_EQUAL(port_datagrams_unsegmented(port->datagrams), 0);
	close(fd);
	port_close(port);
}

/* The kernel cuts no message of a socket that sends without checksums. */
static void refused_segmentation_is_counted(void)
{
	const int on = 1;
	struct port *port = open_port();
	struct sockaddr_in client;
	struct rte_mbuf *mbufs[3];
	int fd = open_client(&client);
	int own = port_datagrams_socket(port->datagrams, 0);

	CU_ASSERT_EQUAL_FATAL(setsockopt(own, SOL_SOCKET, SO_NO_CHECK, &on, sizeof(on)), 0);
	for (uint8_t i = 0; i < 3; i++)
		mbufs[i] = frame_to(port, 0, &client, 100, i);
	CU_ASSERT_EQUAL(port_transmit(port, 0, mbufs, 3), 3);
	for (uint8_t i = 0; i < 3; i++)
		expect_datagram(fd, 0, 100, i);
	CU_ASSERT_EQUAL(port_datagrams_unsegmented(port->datagrams), 1);
	close(fd);
	port_close(port);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_request_arrives_at_its_workers_queue),
		UNIT_TEST(series_of_segments_stay_valid_until_the_next_burst),
		UNIT_TEST(answers_leave_from_the_port_that_was_asked),
		UNIT_TEST(what_the_kernel_refuses_is_told_and_stops_nobody),
		UNIT_TEST(a_refused_message_leaves_later_ones_whole),
		UNIT_TEST(refused_segmentation_is_counted),
		UNIT_TEST(the_port_answers_who_has_an_address),
		UNIT_TEST(an_address_that_cannot_be_had_is_explained),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("port_datagram", tests);
}
