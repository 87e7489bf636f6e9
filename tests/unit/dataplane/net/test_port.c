/* SPDX-License-Identifier: BSD-3-Clause */
/* Ports of each kind that a test machine can have: what they carry, and how they refuse. */
#include <arpa/inet.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <rte_ether.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "dataplane/net/port.h"
#include "dataplane/net/port_restart.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_machine.h"

#define ERROR_SIZE 256u

static struct port_options memif_options(bool server)
{
	struct port_options options = { .kind = PORT_MEMIF, .memif_server = server };

	options.ipv4 = server ? 0x0a630001 : 0x0a630002;
	options.ipv4_prefix = 24;
	snprintf(options.device, sizeof(options.device), "%s/memif", unit_folder());
	return options;
}

static struct port *open_port(const struct port_options *options, const char *name, uint16_t queues)
{
	struct port_needs needs = {
		.name = name, .queues = queues, .mbuf_private_size = 64, .mbufs_held = 256
	};
	struct port *port = NULL;
	char error[ERROR_SIZE] = "";

	if (port_open(&port, options, &needs, error, sizeof(error)) < 0) {
		printf("port_open: %s\n", error);
		return NULL;
	}
	return port;
}

static bool wait_for_links(const struct port *a, const struct port *b, int queues)
{
	for (int i = 0; i < 500 && port_links_up(a) + port_links_up(b) < 2 * queues; i++)
		usleep(10000);
	return port_links_up(a) == queues && port_links_up(b) == queues;
}

/* Sends one frame of 'size' bytes of 'fill' and checks that it arrives whole on the same queue of
 * the other side.
 */
static void check_frame_crosses(struct port *from, struct port *to, uint16_t queue, uint16_t size,
				uint8_t fill)
{
	struct rte_mbuf *sent = rte_pktmbuf_alloc(from->pool);
	struct rte_mbuf *received = NULL;
	uint8_t expected[2048];

	CU_ASSERT_PTR_NOT_NULL_FATAL(sent);
	/* a memif client gives the server buffers when it first polls */
	CU_ASSERT_EQUAL(port_receive(to, queue, &received, 1), 0);
	memset(rte_pktmbuf_append(sent, size), fill, size);
	memset(expected, fill, size);
	CU_ASSERT_EQUAL_FATAL(port_transmit(from, queue, &sent, 1), 1);
	for (int i = 0; i < 1000 && !received; i++) {
		if (port_receive(to, queue, &received, 1) == 0)
			usleep(100);
	}
	CU_ASSERT_PTR_NOT_NULL_FATAL(received);
	CU_ASSERT_EQUAL(received->pkt_len, size);
	CU_ASSERT_EQUAL(memcmp(rte_pktmbuf_mtod(received, void *), expected, size), 0);
	rte_pktmbuf_free(received);
}

static void memif_carries_frames_on_each_queue(void)
{
	struct port_options server_options = memif_options(true);
	struct port_options client_options = memif_options(false);
	struct port *server = open_port(&server_options, "ps", 2);
	struct port *client = open_port(&client_options, "pc", 2);

	CU_ASSERT_PTR_NOT_NULL_FATAL(server);
	CU_ASSERT_PTR_NOT_NULL_FATAL(client);
	CU_ASSERT_EQUAL(server->queues, 2);
	CU_ASSERT_EQUAL(server->mtu, 1500);
	CU_ASSERT_EQUAL(rte_pktmbuf_priv_size(server->pool), 64);
	CU_ASSERT_EQUAL(memcmp(server->mac, "\x02\x47\x0a\x63\x00\x01", 6), 0);
	CU_ASSERT_FALSE(server->rx_partial_checksums);
	CU_ASSERT_TRUE_FATAL(wait_for_links(server, client, 2));
	for (uint16_t queue = 0; queue < 2; queue++) {
		check_frame_crosses(client, server, queue, 60, (uint8_t)(0x10 + queue));
		check_frame_crosses(server, client, queue, 1514, (uint8_t)(0x20 + queue));
	}
	port_close(client);
	port_close(server);
	port_close(NULL);
}

/* Each queue is a device of DPDK, which has 32 at most: the workers beyond them go without. */
static void a_memif_has_as_many_queues_as_there_are_devices(void)
{
	struct port_options options = memif_options(true);
	struct port *port;

	options.ring_size = 64;
	port = open_port(&options, "pm", 40);
	CU_ASSERT_PTR_NOT_NULL_FATAL(port);
	CU_ASSERT_EQUAL(port->queues, RTE_MAX_ETHPORTS);
	CU_ASSERT_EQUAL(port->device_count, RTE_MAX_ETHPORTS);
	port_close(port);
}

static void memif_server_replaces_a_stale_socket_only(void)
{
	struct port_options options = memif_options(true);
	struct port_needs needs = { .name = "ps", .queues = 1 };
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	char error[ERROR_SIZE] = "";
	struct port *port = NULL;
	int fd = socket(AF_UNIX, SOCK_SEQPACKET, 0);

	memcpy(address.sun_path, options.device, sizeof(address.sun_path));
	unlink(options.device);
	CU_ASSERT_EQUAL_FATAL(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	CU_ASSERT_EQUAL_FATAL(listen(fd, 1), 0);
	CU_ASSERT_EQUAL(port_open(&port, &options, &needs, error, sizeof(error)), -EADDRINUSE);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "another process serves memif"));
	close(fd);
	CU_ASSERT_EQUAL(access(options.device, F_OK), 0);
	port = open_port(&options, "ps", 1);
	CU_ASSERT_PTR_NOT_NULL(port);
	port_close(port);
}

static void a_name_is_used_once_in_a_process(void)
{
	struct port_options options = memif_options(true);
	struct port_needs needs = { .name = "ps", .queues = 1 };
	char error[ERROR_SIZE] = "";
	struct port *second = NULL;
	struct port *first = open_port(&options, "ps", 1);

	CU_ASSERT_PTR_NOT_NULL_FATAL(first);
	strcat(options.device, "2");
	CU_ASSERT_EQUAL(port_open(&second, &options, &needs, error, sizeof(error)), -EEXIST);
	CU_ASSERT_PTR_NULL(second);
	port_close(first);
}

static void tap_creates_its_interface(void)
{
	struct port_options options = { .kind = PORT_TAP,
					.ipv4 = 0x0a630101,
					.host_ipv4 = 0x0a630102,
					.ipv4_prefix = 24,
					.mtu = 1400 };
	struct port_needs needs = { .name = "pt", .queues = 2 };
	char error[ERROR_SIZE] = "";
	struct port *second = NULL;
	struct port *port;

	if (unit_skip_without_tap())
		return;
	snprintf(options.device, sizeof(options.device), "dct%d", (int)getpid() % 100000);
	port = open_port(&options, "pt", 2);
	CU_ASSERT_PTR_NOT_NULL_FATAL(port);
	CU_ASSERT_EQUAL(port->queues, 2);
	CU_ASSERT_EQUAL(port->mtu, 1400);
	CU_ASSERT_EQUAL(memcmp(port->mac, "\x02\x47\x0a\x63\x01\x01", 6), 0);
	CU_ASSERT_NOT_EQUAL(if_nametoindex(options.device), 0);
	CU_ASSERT_EQUAL(port_open(&second, &options, &needs, error, sizeof(error)), -EEXIST);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "exists already"));
	port_close(port);
	CU_ASSERT_EQUAL(if_nametoindex(options.device), 0);
}

/* Whether a frame that the port sends arrives at the kernel's side of its interface. */
static bool reaches_the_kernel(struct port *port)
{
	const struct timeval second = { .tv_sec = 1 };
	struct sockaddr_ll address = { .sll_family = AF_PACKET,
				       .sll_protocol = htons(0x88b5),
				       .sll_ifindex = (int)port->interface };
	int fd = socket(AF_PACKET, SOCK_RAW, htons(0x88b5));
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(port->pool);
	uint8_t frame[64];
	bool arrives;

	CU_ASSERT_EQUAL_FATAL(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &second, sizeof(second));
	memset(rte_pktmbuf_append(mbuf, 60), 0xff, 60);
	memcpy(rte_pktmbuf_mtod(mbuf, uint8_t *) + 6, "\x02\0\0\0\0\x01\x88\xb5", 8);
	arrives = port_transmit(port, 0, &mbuf, 1) == 1 && recv(fd, frame, sizeof(frame), 0) == 60;
	close(fd);
	return arrives;
}

/* As after the reset of a card: taps are the devices that each machine has. */
static void a_port_is_set_up_again(void)
{
	struct port_options options = {
		.kind = PORT_TAP, .ipv4 = 0x0a630201, .host_ipv4 = 0x0a630202, .ipv4_prefix = 24
	};
	char error[ERROR_SIZE] = "";
	struct rte_mbuf *mbuf;
	struct port *port;

	if (unit_skip_without_tap())
		return;
	snprintf(options.device, sizeof(options.device), "dcr%d", (int)getpid() % 100000);
	port = open_port(&options, "pr", 2);
	CU_ASSERT_PTR_NOT_NULL_FATAL(port);
	CU_ASSERT_FALSE(port_needs_restart(port));
	CU_ASSERT_TRUE(reaches_the_kernel(port));
	for (int i = 0; i < 3; i++) {
		CU_ASSERT_EQUAL(port_restart(port, error, sizeof(error)), 0);
		CU_ASSERT_STRING_EQUAL(error, "");
		CU_ASSERT_EQUAL(port->queues, 2);
		CU_ASSERT_TRUE(reaches_the_kernel(port));
	}
	/* with fewer queues, which others may still ask for */
	port_restart_with(port, 1);
	CU_ASSERT_TRUE(port_needs_restart(port));
	CU_ASSERT_EQUAL(port_restart(port, error, sizeof(error)), 0);
	CU_ASSERT_FALSE(port_needs_restart(port));
	CU_ASSERT_EQUAL(port->queues, 1);
	CU_ASSERT_TRUE(reaches_the_kernel(port));
	CU_ASSERT_EQUAL(port_receive(port, 1, &mbuf, 1), 0);
	port_close(port);
}

/* Each side polls its own queues; those the other side does not have are silent, whatever crosses the others. */
static void memif_sides_may_have_different_queues(void)
{
	struct port_options server_options = memif_options(true);
	struct port_options client_options = memif_options(false);
	struct port *server = open_port(&server_options, "ps", 3);
	struct port *client = open_port(&client_options, "pc", 1);
	struct rte_mbuf *mbuf;

	CU_ASSERT_PTR_NOT_NULL_FATAL(server);
	CU_ASSERT_PTR_NOT_NULL_FATAL(client);
	CU_ASSERT_TRUE(server->answers_by_same_queue);
	for (int i = 0; i < 500 && port_links_up(server) + port_links_up(client) < 2; i++)
		usleep(10000);
	CU_ASSERT_EQUAL(port_links_up(server), 1);
	CU_ASSERT_EQUAL(port_links_up(client), 1);
	for (int round = 0; round < 20; round++) {
		check_frame_crosses(client, server, 0, 100, (uint8_t)round);
		CU_ASSERT_EQUAL(port_receive(server, 1, &mbuf, 1), 0);
		CU_ASSERT_EQUAL(port_receive(server, 2, &mbuf, 1), 0);
		check_frame_crosses(server, client, 0, 100, (uint8_t)round);
	}
	mbuf = rte_pktmbuf_alloc(server->pool);
	rte_pktmbuf_append(mbuf, 100);
	CU_ASSERT_EQUAL(port_transmit(server, 1, &mbuf, 1), 0);
	rte_pktmbuf_free(mbuf);
	port_close(server);
	port_close(client);
}

static void what_cannot_be_opened_is_said_in_one_line(void)
{
	static const struct {
		enum port_kind kind;
		const char *device;
		uint16_t mtu;
		const char *error;
	} cases[] = {
		{ PORT_AF_PACKET, "dc-nothing", 0, "no network interface 'dc-nothing'" },
		{ PORT_AF_XDP, "dc-nothing", 0, "no network interface 'dc-nothing'" },
		{ PORT_TAP, "a-name-of-sixteen", 0, "too long" },
		{ PORT_PCI, "ffff:ff:1f.7", 0, "no PCI device ffff:ff:1f.7" },
		{ PORT_MEMIF, NULL, 9000, "cannot carry an MTU of 9000" },
		{ PORT_MEMIF, NULL, 100, "too small" },
		{ PORT_MEMIF, "/dev/null", 0, "is not a socket" },
		{ PORT_MEMIF, "/nonexistent/memif", 0, "there is no such directory; create it" },
		{ PORT_MEMIF, "/dev/null/memif", 0, "there is no such directory; create it" },
		{ PORT_MEMIF, "/sys/memif", 0, "choose a path in a directory this user may write" },
	};

	for (size_t i = 0; i < RTE_DIM(cases); i++) {
		struct port_options options = { .kind = cases[i].kind,
						.mtu = cases[i].mtu,
						.memif_server = true };
		struct port_needs needs = { .name = "px", .queues = 1 };
		struct port *port = NULL;
		char error[ERROR_SIZE] = "";
		bool lacks_right =
			!unit_can_open_packet_socket() &&
			(cases[i].kind == PORT_AF_PACKET || cases[i].kind == PORT_AF_XDP);
		const char *expected = lacks_right ? "CAP_NET_RAW" : cases[i].error;

		if (cases[i].device)
			snprintf(options.device, sizeof(options.device), "%s", cases[i].device);
		else
			options = memif_options(true), options.mtu = cases[i].mtu;
		CU_ASSERT_TRUE(port_open(&port, &options, &needs, error, sizeof(error)) < 0);
		CU_ASSERT_PTR_NULL(port);
		CU_ASSERT_PTR_NOT_NULL(strstr(error, expected));
		CU_ASSERT_PTR_NULL(strchr(error, '\n'));
		if (!strstr(error, expected))
			printf("case %zu: %s\n", i, error);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(memif_carries_frames_on_each_queue),
		UNIT_TEST(memif_sides_may_have_different_queues),
		UNIT_TEST(a_memif_has_as_many_queues_as_there_are_devices),
		UNIT_TEST(memif_server_replaces_a_stale_socket_only),
		UNIT_TEST(a_name_is_used_once_in_a_process),
		UNIT_TEST(tap_creates_its_interface),
		UNIT_TEST(a_port_is_set_up_again),
		UNIT_TEST(what_cannot_be_opened_is_said_in_one_line),
		{ NULL, NULL },
	};

	/* The taps stay out of the machine's network wherever a namespace is allowed. */
	unit_enter_network_with_sysfs();
	unit_eal_init();
	return unit_run("port", tests);
}
