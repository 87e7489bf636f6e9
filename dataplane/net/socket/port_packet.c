/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the kernel's receive rings in the format TPACKET_V2, which packet(7) describes. */
#include "dataplane/net/socket/port_packet.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <rte_ether.h>
#include <rte_malloc.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/net/packet/packet_format.h"
#include "storage/base/limits.h"

/* The kernel reassembles fragments, and uses another ring if one is full. */
#define FANOUT_FLAGS (PACKET_FANOUT_FLAG_DEFRAG | PACKET_FANOUT_FLAG_ROLLOVER)

struct packet_queue {
	_Alignas(64) int fd;
	/* This is the index of the ring's next frame to read. */
	uint32_t next;
	uint8_t *ring;
};

struct port_packets {
	struct port_packet_options options;
	struct packet_queue queues[WORKER_COUNT_MAX];
	uint64_t missed;
};

static size_t ring_bytes(const struct port_packet_options *options)
{
	return (size_t)options->ring_size * PORT_PACKET_FRAME_SIZE;
}

static int map_ring(struct packet_queue *queue, const struct port_packet_options *options)
{
	const unsigned page_size = (unsigned)sysconf(_SC_PAGESIZE);
	const struct tpacket_req request = {
		.tp_block_size = page_size,
		.tp_block_nr = (unsigned)(ring_bytes(options) / page_size),
		.tp_frame_size = PORT_PACKET_FRAME_SIZE,
		.tp_frame_nr = options->ring_size,
	};
	const int version = TPACKET_V2;
	void *ring;

	if (setsockopt(queue->fd, SOL_PACKET, PACKET_VERSION, &version, sizeof(version)) < 0 ||
	    setsockopt(queue->fd, SOL_PACKET, PACKET_RX_RING, &request, sizeof(request)) < 0)
		return -errno;
	ring = mmap(NULL, ring_bytes(options), PROT_READ | PROT_WRITE, MAP_SHARED, queue->fd, 0);
	if (ring == MAP_FAILED)
		return -errno;
	queue->ring = ring;
	return 0;
}

/* Adds a queue's socket to the port's fanout group, and returns 0 or -errno. The first queue lets
 * the kernel choose an unused group number.
 */
static int join_group(const struct port_packets *packets, uint16_t index)
{
	const uint32_t mode = FANOUT_FLAGS | (packets->options.udp_port_base ? PACKET_FANOUT_CBPF
									     : PACKET_FANOUT_HASH);
	uint32_t fanout = (mode | PACKET_FANOUT_FLAG_UNIQUEID) << 16;
	socklen_t size = sizeof(fanout);

	if (index > 0) {
		if (getsockopt(packets->queues[0].fd, SOL_PACKET, PACKET_FANOUT, &fanout, &size) <
		    0)
			return -errno;
		fanout = mode << 16 | (fanout & UINT16_MAX);
	}
	if (setsockopt(packets->queues[index].fd, SOL_PACKET, PACKET_FANOUT, &fanout, size) < 0)
		return -errno;
	return 0;
}

static int open_queue(struct port_packets *packets, uint16_t index)
{
	const struct port_packet_options *options = &packets->options;
	const struct sockaddr_ll address = { .sll_family = AF_PACKET,
					     .sll_protocol = htons(ETH_P_ALL),
					     .sll_ifindex = (int)options->interface };
	struct packet_queue *queue = &packets->queues[index];
	int result;

	/* With protocol 0 the socket receives nothing until it is bound, so no frame of another
	 * interface gets into the ring.
	 */
	queue->fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
	if (queue->fd < 0)
		return -errno;
	result = map_ring(queue, options);
	if (result < 0)
		return result;
	if (bind(queue->fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		return -errno;
	/* Older kernels let no socket join a fanout group while the interface is down. A single
	 * queue needs no group.
	 */
	result = join_group(packets, index);
	return options->queues > 1 ? result : 0;
}

/* Installs a fanout program that chooses the queue by the UDP port. The kernel gives a frame to the
 * socket whose place in the group is the program's result, modulo the number of sockets. Frames
 * that are no datagrams for this node may land on any queue, so the program need not look at their
 * protocol.
 */
static int steer_by_udp_port(const struct port_packets *packets)
{
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_H | BPF_ABS,
			 (uint32_t)SKF_NET_OFF + PACKET_AT_UDP_DESTINATION - PACKET_ETHERNET_SIZE),
		BPF_STMT(BPF_ALU | BPF_SUB | BPF_K, packets->options.udp_port_base),
		BPF_STMT(BPF_RET | BPF_A, 0),
	};
	const struct sock_fprog program = { .len = RTE_DIM(code), .filter = code };

	if (setsockopt(packets->queues[0].fd, SOL_PACKET, PACKET_FANOUT_DATA, &program,
		       sizeof(program)) < 0)
		return -errno;
	return 0;
}

/* Makes the interface promiscuous, and returns 0 or -errno. The kernel ends the promiscuous mode
 * when the socket is closed, also after a crash.
 */
static int accept_all_addresses(const struct port_packets *packets)
{
	const struct packet_mreq request = { .mr_ifindex = (int)packets->options.interface,
					     .mr_type = PACKET_MR_PROMISC };

	if (setsockopt(packets->queues[0].fd, SOL_PACKET, PACKET_ADD_MEMBERSHIP, &request,
		       sizeof(request)) < 0)
		return -errno;
	return 0;
}

int port_packets_open(struct port_packets **packets, const struct port_packet_options *options)
{
	struct port_packets *opened = rte_zmalloc(NULL, sizeof(*opened), RTE_CACHE_LINE_SIZE);
	int result = 0;

	if (!opened)
		return -ENOMEM;
	opened->options = *options;
	for (uint16_t q = 0; q < options->queues; q++)
		opened->queues[q].fd = -1;
	for (uint16_t q = 0; q < options->queues && result == 0; q++)
		result = open_queue(opened, q);
	if (result == 0 && options->udp_port_base != 0)
		result = steer_by_udp_port(opened);
	if (result == 0 && options->is_promiscuous)
		result = accept_all_addresses(opened);
	if (result == 0)
		*packets = opened;
	else
		port_packets_close(opened);
	return result;
}

void port_packets_close(struct port_packets *packets)
{
	if (!packets)
		return;
	for (uint16_t q = 0; q < packets->options.queues; q++) {
		const struct packet_queue *queue = &packets->queues[q];

		if (queue->ring)
			munmap(queue->ring, ring_bytes(&packets->options));
		if (queue->fd >= 0)
			close(queue->fd);
	}
	rte_free(packets);
}

/* Copies a frame from the ring into 'mbuf', which always has room for it. It restores a VLAN tag
 * that the kernel has removed, or the node would answer frames of another VLAN.
 */
static void copy_frame(struct rte_mbuf *mbuf, const struct tpacket2_hdr *header)
{
	memcpy(rte_pktmbuf_mtod(mbuf, void *), (const uint8_t *)header + header->tp_mac,
	       header->tp_snaplen);
	mbuf->data_len = (uint16_t)header->tp_snaplen;
	mbuf->pkt_len = header->tp_snaplen;
	if (unlikely(header->tp_status & TP_STATUS_VLAN_VALID)) {
		mbuf->vlan_tci = header->tp_vlan_tci;
		rte_vlan_insert(&mbuf);
	}
}

uint16_t port_packets_receive(struct port_packets *packets, uint16_t index, struct rte_mbuf **mbufs,
			      uint16_t count)
{
	struct packet_queue *queue = &packets->queues[index];
	uint16_t received = 0;

	while (received < count) {
		struct tpacket2_hdr *header =
			(void *)(queue->ring + (size_t)queue->next * PORT_PACKET_FRAME_SIZE);

		if (!(__atomic_load_n(&header->tp_status, __ATOMIC_ACQUIRE) & TP_STATUS_USER))
			break;
		mbufs[received] = rte_pktmbuf_alloc(packets->options.pool);
		if (unlikely(!mbufs[received]))
			break;
		copy_frame(mbufs[received++], header);
		__atomic_store_n(&header->tp_status, TP_STATUS_KERNEL, __ATOMIC_RELEASE);
		queue->next = (queue->next + 1) & (packets->options.ring_size - 1);
	}
	return received;
}

int port_packets_socket(const struct port_packets *packets, uint16_t queue)
{
	return packets->queues[queue].fd;
}

/* Returns the total of dropped frames. The kernel sets its counters to 0 each time they are read.
 */
uint64_t port_packets_missed(struct port_packets *packets)
{
	for (uint16_t q = 0; q < packets->options.queues; q++) {
		struct tpacket_stats stats;
		socklen_t size = sizeof(stats);

		if (getsockopt(packets->queues[q].fd, SOL_PACKET, PACKET_STATISTICS, &stats,
			       &size) == 0)
			packets->missed += stats.tp_drops;
	}
	return packets->missed;
}
