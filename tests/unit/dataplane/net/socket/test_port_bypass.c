/* SPDX-License-Identifier: BSD-3-Clause */
/* The bypass takes the node's datagrams from a veth, and no other frame. The test has a network namespace of its own. */
#include <bpf/bpf.h>
#include <bpf/libbpf_version.h>
#include <dlfcn.h>
#include <net/if.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "dataplane/net/packet/packet_build.h"
#include "dataplane/net/port.h"
#include "dataplane/net/socket/net_xdp_socket.h"
#include "dataplane/net/socket/port_hops.h"
#include "dataplane/net/port_wake.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_machine.h"

#define NODE 0x0a4d0002u
#define CLIENT 0x0a4d0001u
#define UDP_PORT 7700u
#define RING_SIZE 64u
#define WAIT_MS 60000
#define ERROR_SIZE 512u
#if LIBBPF_MAJOR_VERSION == 1 && LIBBPF_MINOR_VERSION < 2
#define LOAD_OPTIONS const struct bpf_prog_load_opts
#else
#define LOAD_OPTIONS struct bpf_prog_load_opts
#endif

static bool has_network;
/* These make the machine seem older. */
static enum { JUMBO_WORKS, JUMBO_UNKNOWN_TO_DRIVER, JUMBO_UNKNOWN_TO_KERNEL } jumbo;
static const char *kernel_release;

int bpf_prog_load(enum bpf_prog_type type, const char *name, const char *license,
		  const struct bpf_insn *code, size_t count, LOAD_OPTIONS *options)
{
	__typeof__(bpf_prog_load) *real = dlsym(RTLD_NEXT, "bpf_prog_load");

	if (jumbo == JUMBO_UNKNOWN_TO_KERNEL && options && options->prog_flags)
		return -EINVAL;
	return real(type, name, license, code, count, jumbo == JUMBO_WORKS ? options : NULL);
}

int uname(struct utsname *name)
{
	__typeof__(uname) *real = dlsym(RTLD_NEXT, "uname");
	int result = real(name);

	if (kernel_release)
		snprintf(name->release, sizeof(name->release), "%s", kernel_release);
	return result;
}

struct scene {
	struct port *port;
	struct port_socket wire; /* sends from the other end of the veth */
};

static bool skip_without_network(void)
{
	if (!has_network)
		unit_skip("cannot make a network namespace with a veth");
	return !has_network;
}

static int open_port(struct port **port, uint16_t mtu, char error[ERROR_SIZE])
{
	const struct port_options options = { .kind = PORT_SOCKET,
					      .bypass = PORT_BYPASS_NATIVE,
					      .device = "node",
					      .ipv4 = NODE,
					      .mtu = mtu,
					      .ring_size = RING_SIZE };
	const struct port_needs needs = {
		.name = "by", .queues = 2, .udp_port_base = UDP_PORT, .mbufs_held = 256
	};

	return port_open(port, &options, &needs, error, ERROR_SIZE);
}

static bool open_scene(struct scene *scene)
{
	char error[ERROR_SIZE] = "";
	int result;

	if (skip_without_network())
		return false;
	result = open_port(&scene->port, 0, error);
	if (result == -EPERM || result == -ENOSYS || result == -EAFNOSUPPORT ||
	    result == -ENOBUFS) {
		unit_skip("cannot load an XDP program or open an AF_XDP socket");
		return false;
	}
	fputs(error, stdout);
	CU_ASSERT_EQUAL_FATAL(result, 0);
	CU_ASSERT_EQUAL_FATAL(port_socket_open(&scene->wire, if_nametoindex("wire"), 1u << 20), 0);
	return true;
}

static void close_scene(struct scene *scene)
{
	port_socket_close(&scene->wire);
	port_close(scene->port);
}

/* Sends a datagram for the node in which the byte at 'offset' is replaced. */
static void send_with(struct scene *scene, uint32_t offset, uint8_t byte)
{
	struct packet_flow flow = { .source_mac = { 2, 0, 0, 0, 0, 1 },
				    .source_ipv4 = CLIENT,
				    .destination_ipv4 = NODE,
				    .source_port = 9,
				    .destination_port = UDP_PORT };
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(scene->port->pool);
	uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *);

	memcpy(flow.destination_mac, scene->port->mac, PACKET_MAC_SIZE);
	frame[PACKET_AT_UDP_PAYLOAD] = 0;
	mbuf->data_len = (uint16_t)packet_build_udp(frame, &flow, 1, UDP_CHECKSUM_ABSENT);
	frame[offset] = byte;
	CU_ASSERT_EQUAL(port_socket_transmit(&scene->wire, &mbuf, 1), 1);
}

/* A marked datagram follows the changed one, so the test knows when both have been judged. */
static bool takes(struct scene *scene, uint32_t offset, uint8_t byte)
{
	struct pollfd wake = { .fd = port_wake_fd(scene->port, 0), .events = POLLIN };
	uint64_t before = port_bypass_counts(scene->port->bypass).xdp_received;
	bool has_mark = false;
	struct rte_mbuf *mbuf;

	send_with(scene, offset, byte);
	send_with(scene, PACKET_AT_UDP_PAYLOAD, 1);
	while (!has_mark) {
		CU_ASSERT_EQUAL_FATAL(poll(&wake, 1, WAIT_MS), 1);
		if (port_receive(scene->port, 0, &mbuf, 1) == 0)
			continue;
		has_mark = rte_pktmbuf_mtod(mbuf, uint8_t *)[PACKET_AT_UDP_PAYLOAD] == 1;
		rte_pktmbuf_free(mbuf);
	}
	return port_bypass_counts(scene->port->bypass).xdp_received == before + 2;
}

static void only_the_nodes_datagrams_are_taken(void)
{
	struct scene scene;

	if (!open_scene(&scene))
		return;
	for (uint32_t i = 0; i < 2 * RING_SIZE; i++)
		CU_ASSERT_TRUE(
			takes(&scene, PACKET_AT_UDP_DESTINATION + 1, (uint8_t)(UDP_PORT + i % 2)));
	CU_ASSERT_FALSE(takes(&scene, PACKET_AT_UDP_DESTINATION + 1, (uint8_t)(UDP_PORT + 2)));
	CU_ASSERT_FALSE(takes(&scene, PACKET_AT_UDP_DESTINATION + 1, (uint8_t)(UDP_PORT - 1)));
	CU_ASSERT_FALSE(takes(&scene, PACKET_AT_DESTINATION_MAC + 5, scene.port->mac[5] ^ 1));
	CU_ASSERT_FALSE(takes(&scene, PACKET_AT_ETHERTYPE + 1, 6));
	CU_ASSERT_FALSE(takes(&scene, PACKET_AT_IPV4_VERSION, 0x46));
	CU_ASSERT_FALSE(takes(&scene, PACKET_AT_IPV4_PROTOCOL, 6));
	CU_ASSERT_FALSE(takes(&scene, PACKET_AT_IPV4_FRAGMENT, 0x20));
	CU_ASSERT_FALSE(takes(&scene, PACKET_AT_IPV4_FRAGMENT + 1, 1));
	CU_ASSERT_FALSE(takes(&scene, PACKET_AT_IPV4_DESTINATION + 3, 3));
	close_scene(&scene);
}

static void the_hosts_own_addresses_are_not_believed_from_outside(void)
{
	struct scene scene;

	if (!open_scene(&scene))
		return;
	CU_ASSERT_TRUE(takes(&scene, PACKET_AT_IPV4_SOURCE, 223));
	CU_ASSERT_FALSE(takes(&scene, PACKET_AT_IPV4_SOURCE, 224));
	CU_ASSERT_FALSE(takes(&scene, PACKET_AT_IPV4_SOURCE, 127));
	CU_ASSERT_FALSE(takes(&scene, PACKET_AT_IPV4_SOURCE, 0));
	CU_ASSERT_FALSE(takes(&scene, PACKET_AT_IPV4_SOURCE + 3, (uint8_t)NODE));
	close_scene(&scene);
}

static void a_full_ring_is_counted(void)
{
	struct scene scene;

	if (!open_scene(&scene))
		return;
	for (uint32_t i = 0; i < RING_SIZE + 5; i++)
		send_with(&scene, PACKET_AT_UDP_PAYLOAD, 0);
	for (int ms = 0; ms < WAIT_MS && port_rx_missed(scene.port) < 5; ms++)
		usleep(1000);
	CU_ASSERT_EQUAL(port_rx_missed(scene.port), 5);
	close_scene(&scene);
}

static void set_mtu(const char *mtu)
{
	setenv("MTU", mtu, 1);
	CU_ASSERT_TRUE(unit_shell("for name in node wire; do ip link set $name mtu $MTU; done"));
}

/* Returns false, and skips the test, if this machine cannot run XDP with jumbo frames. */
static bool begin_jumbo_frames(void)
{
	struct scene scene;

	if (!xdp_socket_gets_split_frames()) {
		unit_skip("needs Linux 6.6");
		return false;
	}
	if (!open_scene(&scene))
		return false;
	close_scene(&scene);
	set_mtu("9001");
	return true;
}

static void expect_whole_frame(struct scene *scene, uint32_t payload_size)
{
	struct packet_flow flow = { .source_mac = { 2, 0, 0, 0, 0, 1 },
				    .source_ipv4 = CLIENT,
				    .destination_ipv4 = NODE,
				    .source_port = 9,
				    .destination_port = UDP_PORT };
	struct pollfd wake = { .fd = port_wake_fd(scene->port, 0), .events = POLLIN };
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(scene->port->pool);
	uint8_t frame[PACKET_AT_UDP_PAYLOAD + XDP_SOCKET_MTU_MAX];
	uint16_t size;

	memcpy(flow.destination_mac, scene->port->mac, PACKET_MAC_SIZE);
	for (uint32_t i = 0; i < payload_size; i++)
		frame[PACKET_AT_UDP_PAYLOAD + i] = (uint8_t)(i % 251 + payload_size);
	size = (uint16_t)packet_build_udp(frame, &flow, payload_size, UDP_CHECKSUM_ABSENT);
	memcpy(rte_pktmbuf_append(mbuf, size), frame, size);
	CU_ASSERT_EQUAL(port_socket_transmit(&scene->wire, &mbuf, 1), 1);
	do {
		CU_ASSERT_EQUAL_FATAL(poll(&wake, 1, WAIT_MS), 1);
	} while (port_receive(scene->port, 0, &mbuf, 1) == 0);
	CU_ASSERT_EQUAL(mbuf->data_len, size);
	CU_ASSERT_EQUAL(memcmp(rte_pktmbuf_mtod(mbuf, void *), frame, size), 0);
	rte_pktmbuf_free(mbuf);
}

/* A veth needs a second buffer for frames of over about 3,500 bytes. */
static void jumbo_frames_bypass_the_kernel_in_one_piece(void)
{
	const uint32_t headers = PACKET_AT_UDP_PAYLOAD - PACKET_AT_IPV4_VERSION;
	struct scene scene;

	if (!begin_jumbo_frames() || !open_scene(&scene))
		return;
	CU_ASSERT_STRING_EQUAL(scene.port->driver, "xdp_native");
	CU_ASSERT_EQUAL(scene.port->mtu, XDP_SOCKET_MTU_MAX);
	for (uint32_t size = 100; size + headers <= scene.port->mtu; size++)
		expect_whole_frame(&scene, size);
	CU_ASSERT_EQUAL(port_bypass_counts(scene.port->bypass).kernel_received, 0);
	close_scene(&scene);
	set_mtu("1500");
}

static void expect_mtu(const char *release, uint32_t mtu)
{
	struct scene scene;

	kernel_release = release;
	if (open_scene(&scene)) {
		CU_ASSERT_EQUAL(scene.port->mtu, mtu);
		close_scene(&scene);
	}
	kernel_release = NULL;
}

static void an_older_kernel_gets_only_frames_of_one_buffer(void)
{
	char error[ERROR_SIZE] = "";
	struct port *port;

	if (!begin_jumbo_frames())
		return;
	expect_mtu("5.19.0", 1500);
	expect_mtu("6.1.0-37-amd64", 1500);
	expect_mtu("6.6.0", XDP_SOCKET_MTU_MAX);
	expect_mtu("6.12.38+deb13-amd64", XDP_SOCKET_MTU_MAX);
	kernel_release = "6.5.13";
	CU_ASSERT_EQUAL(open_port(&port, 3000, error), -EINVAL);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "1500 at most, not 3000: lower data.mtu"));
	set_mtu("3000");
	expect_mtu("6.1.0-37-amd64", 3000);
	set_mtu("1500");
}

static void a_refusal_of_jumbo_frames_is_explained(void)
{
	if (!begin_jumbo_frames())
		return;
	for (jumbo = JUMBO_UNKNOWN_TO_KERNEL; jumbo != JUMBO_WORKS; jumbo--) {
		char error[ERROR_SIZE] = "";
		struct port *port;

		CU_ASSERT_EQUAL(open_port(&port, 0, error), -ERANGE);
		CU_ASSERT_PTR_NOT_NULL(strstr(error, "the driver of node refuses XDP"));
		CU_ASSERT_PTR_NOT_NULL(strstr(error, "its MTU is 9001"));
		CU_ASSERT_PTR_NOT_NULL(strstr(error, "XDP: run 'ip link set node mtu 1500'"));
		CU_ASSERT_PTR_NOT_NULL(strstr(error, "from the driver, but is slower"));
	}
	set_mtu("1500");
}

static uint64_t hop_by(uint32_t interface, uint32_t ipv4)
{
	struct neighbor neighbor = { .ipv4 = ipv4 };
	struct neighbor *all[] = { &neighbor };

	port_hops_learn(interface, NODE, all, 1, 1);
	return neighbor.mac;
}

static uint64_t hop_to(uint32_t ipv4)
{
	return hop_by(if_nametoindex("node"), ipv4);
}

static void next_hops_are_the_kernels(void)
{
	const uint64_t through_kernel = 0x024700000001;

	if (skip_without_network())
		return;
	CU_ASSERT_TRUE_FATAL(
		unit_shell("ip neighbour add 10.77.0.5 lladdr 02:00:00:00:00:05 dev node\n"
			   "ip route add 10.1.0.0/16 via 10.77.0.5\n"
			   "ip route add 10.2.0.0/16 via 10.77.0.5 dev wire onlink"));
	CU_ASSERT_EQUAL(hop_to(0x0a4d0005), 0x020000000005);
	CU_ASSERT_EQUAL(hop_to(0x0a010009), 0x020000000005);
	CU_ASSERT_EQUAL(hop_to(0x0a020009), through_kernel);
	CU_ASSERT_EQUAL(hop_to(0x0a4d0006), through_kernel);
	CU_ASSERT_EQUAL(hop_to(NODE), through_kernel);
	CU_ASSERT_EQUAL(hop_by(0, 0x0a4d0005), through_kernel);
	CU_ASSERT_EQUAL(hop_by(1000, 0x0a4d0005), through_kernel); /* that interface is gone */
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(only_the_nodes_datagrams_are_taken),
		UNIT_TEST(the_hosts_own_addresses_are_not_believed_from_outside),
		UNIT_TEST(a_full_ring_is_counted),
		UNIT_TEST(jumbo_frames_bypass_the_kernel_in_one_piece),
		UNIT_TEST(an_older_kernel_gets_only_frames_of_one_buffer),
		UNIT_TEST(a_refusal_of_jumbo_frames_is_explained),
		UNIT_TEST(next_hops_are_the_kernels),
		{ NULL, NULL },
	};

	has_network = unit_enter_network() &&
		      unit_shell("ip link add node type veth peer name wire\n"
				 "for name in lo node wire; do ip link set $name up; done\n"
				 "ip address add 10.77.0.2/24 dev node");
	unit_eal_init();
	return unit_run("port_bypass", tests);
}
