/* SPDX-License-Identifier: BSD-3-Clause */
/* Receives the frames of an af_packet port. Each queue has a packet socket, and a ring that it
 * shares with the kernel.
 */
#ifndef DATAPLANE_NET_PORT_PACKET_H
#define DATAPLANE_NET_PORT_PACKET_H

#include <rte_mbuf.h>
#include <stdbool.h>
#include <stdint.h>

/* One slot of a ring has this many bytes, for the kernel's header and a frame of the largest MTU.
 */
#define PORT_PACKET_FRAME_SIZE 2048u
#define PORT_PACKET_MTU_MAX 1500u

/* The sockets of a port form a fanout group, so the kernel gives each frame to one of them.
 * port_socket.h transmits.
 *
 * Thread safety: one thread at a time receives on a queue. Only the control thread calls
 * port_packets_missed().
 */
struct port_packets;

struct port_packet_options {
	/* This is the kernel's index of the interface. */
	uint32_t interface;
	uint16_t queues;
	/* Datagrams for this port plus q land on queue q. With 0, a hash chooses the queue. */
	uint16_t udp_port_base;
	/* Each ring holds this many frames, a power of two. */
	uint32_t ring_size;
	/* The port has another MAC address than the interface. */
	bool is_promiscuous;
	struct rte_mempool *pool;
};

/* Opens a packet socket and a receive ring for each queue. Returns 0 or -errno. */
int port_packets_open(struct port_packets **packets, const struct port_packet_options *options);

/* Closes the packet sockets and frees their rings. Accepts NULL. */
void port_packets_close(struct port_packets *packets);

/* Receives up to 'count' frames without a system call, and returns how many. Frames stay in the
 * ring while the pool has no buffers.
 */
uint16_t port_packets_receive(struct port_packets *packets, uint16_t queue, struct rte_mbuf **mbufs,
			      uint16_t count);

/* Returns the queue's socket. It is readable while the ring has frames, so a worker can sleep on
 * it.
 */
int port_packets_socket(const struct port_packets *packets, uint16_t queue);

/* Counts the frames that the kernel has dropped so far because a ring was full. */
uint64_t port_packets_missed(struct port_packets *packets);

#endif
