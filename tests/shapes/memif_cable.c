/* SPDX-License-Identifier: BSD-3-Clause */
/* Connects a node's memif port to a tap interface, so that the kernel's clients and other nodes reach it. Runs until it is killed.
 *
 *      memif_cable SOCKET QUEUES MTU TAP
 *
 * dpdk-testpmd could do the same, but takes a whole CPU. This program sleeps while no frames come.
 */
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <rte_eal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "dataplane/net/packet/packet_format.h"
#include "dataplane/net/port.h"

/* The longer no frame has come, the longer it sleeps. */
#define NAP_NS_MIN 50000
#define NAP_NS_MAX 2000000

static int open_tap(const char *name)
{
	struct ifreq request = { .ifr_flags = IFF_TAP | IFF_NO_PI };
	int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);

	snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
	if (fd < 0 || ioctl(fd, TUNSETIFF, &request) < 0) {
		perror(name);
		exit(1);
	}
	return fd;
}

/* Returns how many frames there were. What the kernel refuses is lost, as on a wire. */
static unsigned to_kernel(struct port *port, uint16_t queue, int tap)
{
	struct rte_mbuf *frames[PORT_BURST_MAX];
	uint16_t count = port_receive(port, queue, frames, PORT_BURST_MAX);

	for (uint16_t i = 0; i < count; i++) {
		(void)!write(tap, rte_pktmbuf_mtod(frames[i], void *), frames[i]->data_len);
		rte_pktmbuf_free(frames[i]);
	}
	return count;
}

/* Chooses the queue by the UDP port, as a NIC with flow rules does. */
static unsigned to_node(struct port *port, int tap)
{
	for (unsigned count = 0; count < PORT_BURST_MAX; count++) {
		struct rte_mbuf *frame = rte_pktmbuf_alloc(port->pool);
		uint8_t *bytes = rte_pktmbuf_mtod(frame, uint8_t *);
		ssize_t size = read(tap, bytes, rte_pktmbuf_tailroom(frame));
		uint16_t queue;

		if (size <= 0) {
			rte_pktmbuf_free(frame);
			return count;
		}
		rte_pktmbuf_append(frame, (uint16_t)size);
		queue = (uint16_t)(bytes[PACKET_AT_UDP_DESTINATION + 1] % port->queues);
		if (port_transmit(port, queue, &frame, 1) == 0)
			rte_pktmbuf_free(frame);
	}
	return PORT_BURST_MAX;
}

int main(int argc, char **argv)
{
	char *eal[] = { argv[0],       "--no-huge",      "-m256",       "--no-pci",
			"--no-shconf", "--no-telemetry", "--log-level", "error" };
	struct port_options options = { .kind = PORT_MEMIF };
	struct port_needs needs = { .name = "cable", .mbufs_held = PORT_BURST_MAX };
	struct pollfd tap = { .events = POLLIN };
	char error[512] = "DPDK does not start";
	struct port *port;
	cpu_set_t cpus;

	if (argc != 5) {
		fprintf(stderr, "usage: memif_cable SOCKET QUEUES MTU TAP\n");
		return 2;
	}
	snprintf(options.device, sizeof(options.device), "%s", argv[1]);
	needs.queues = (uint16_t)atoi(argv[2]);
	options.mtu = (uint16_t)atoi(argv[3]);
	tap.fd = open_tap(argv[4]);
	sched_getaffinity(0, sizeof(cpus), &cpus);
	if (rte_eal_init(RTE_DIM(eal), eal) < 0 ||
	    port_open(&port, &options, &needs, error, sizeof(error)) < 0) {
		fprintf(stderr, "memif_cable: %s\n", error);
		return 1;
	}
	sched_setaffinity(0, sizeof(cpus), &cpus); /* DPDK has pinned this thread */
	while (port_links_up(port) < port->queues)
		usleep(1000); /* the test that started this has a deadline */
	fprintf(stderr, "memif_cable: connected\n");
	for (long nap_ns = NAP_NS_MIN;;) {
		unsigned count = to_node(port, tap.fd);

		for (uint16_t queue = 0; queue < port->queues; queue++)
			count += to_kernel(port, queue, tap.fd);
		nap_ns = count > 0 ? NAP_NS_MIN : RTE_MIN(2 * nap_ns, NAP_NS_MAX);
		if (count == 0)
			ppoll(&tap, 1, &(struct timespec){ .tv_nsec = nap_ns }, NULL);
	}
}
