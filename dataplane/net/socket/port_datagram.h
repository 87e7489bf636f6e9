/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements a port made of ordinary UDP sockets, which needs no rights and no interface of its
 * own.
 */
#ifndef DATAPLANE_NET_PORT_DATAGRAM_H
#define DATAPLANE_NET_PORT_DATAGRAM_H

#include <rte_mbuf.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/net/socket/port_backlog.h"
#include "dataplane/net/host/failure.h"
#include "dataplane/net/host/port_link.h"
#include "dataplane/net/socket/port_socket.h"
#include "dataplane/wire/wire_node_address.h"
#include "dataplane/wire/wire_udp_inbox.h"

/* The kernel keeps Ethernet, IPv4 and UDP headers to itself, and the data plane works on frames. So
 * this port writes headers before each datagram that it receives, sends the payload of each frame
 * to the address in its headers, and answers ARP requests itself. On IPv6 the headers have aliases,
 * and the real address stands before the frame: see packet_format.h.
 *
 * One socket for each worker's UDP port, all of one address. An answer leaves by the socket of its
 * frame's source port, whichever worker sends it.
 *
 * Thread safety: one thread at a time receives and transmits on a queue; any thread may ask for
 * what was missed.
 */
struct port_datagrams;

/* Every station that is reached through the kernel has this address in the port's frames. */
static const uint8_t port_datagram_kernel_mac[6] = { 0x02, 0x47, 0, 0, 0, 1 };

/* A frame with this bit in its 'ol_flags' is never combined with others by UDP_SEGMENT. */
#define PORT_DATAGRAM_ALONE RTE_MBUF_F_LAST_FREE

struct port_datagram_options {
	/* This is an address of this host, with the port of the first queue. */
	struct node_address address;
	uint16_t queues;
	/* Received frames get this destination address. */
	uint8_t mac[6];
	/* The kernel may buffer this many bytes for each queue. */
	uint32_t room;
	struct rte_mempool *pool;
	/* Segments that arrive as one message make one frame: see port_datagrams_series(). */
	bool keeps_series;
	/* Each datagram goes to the kernel as a message of its own, without UDP_SEGMENT. */
	bool sends_singly;
};

/* Opens one UDP socket for each queue. Returns 0, or -errno with advice in 'failure'. */
int port_datagrams_open(struct port_datagrams **datagrams,
			const struct port_datagram_options *options, const struct failure *failure);

/* Closes the UDP sockets and frees their state. Accepts NULL. */
void port_datagrams_close(struct port_datagrams *datagrams);

/* The first two functions receive or transmit up to 'count' frames, and return how many. The third
 * returns and resets the count of what the kernel refused to send.
 */
uint16_t port_datagrams_receive(struct port_datagrams *datagrams, uint16_t queue,
				struct rte_mbuf **mbufs, uint16_t count);
uint16_t port_datagrams_transmit(struct port_datagrams *datagrams, uint16_t queue,
				 struct rte_mbuf **mbufs, uint16_t count);
struct port_refused port_datagrams_take_refused(struct port_datagrams *datagrams, uint16_t queue);

struct iovec;

/* The kernel cuts the 'size' bytes of these pieces into packets of 'segment_size' bytes. */
struct port_series {
	/* The packets get the addresses of the first of these frames. */
	struct rte_mbuf *const *datagrams;
	struct iovec *pieces;
	uint32_t piece_count;
	uint32_t size;
	uint16_t segment_size;
};

#define PORT_SERIES_MAX 8u

/* Sends up to PORT_SERIES_MAX series, each as one message. Their pieces must follow each other in
 * one array. Returns how many of the first ones the kernel has taken.
 */
uint32_t port_datagrams_send_series(const struct port_datagrams *datagrams,
				    const struct port_series *series, uint32_t count);

/* The kernel delivers a series of segments as one message, and a buffer for each segment would only
 * cost time.
 *
 * With 'keeps_series', a message that has nothing but segments makes one frame, which has the first
 * segment. This function returns the others. 'mbuf' is any frame of the queue's last
 * port_datagrams_receive(), and the result is valid until the next one.
 */
struct udp_series port_datagrams_series(const struct port_datagrams *datagrams, uint16_t queue,
					const struct rte_mbuf *mbuf);
/* Returns whether the last port_datagrams_receive() has left messages in the socket, in order to
 * keep the results of port_datagrams_series() valid.
 */
bool port_datagrams_is_behind(const struct port_datagrams *datagrams, uint16_t queue);

/* Returns which of the datagrams that the worker has just received it should drop: see
 * port_backlog.h. It has been behind without a break since 'behind_ms'.
 */
enum port_shedding port_datagrams_shedding(struct port_datagrams *datagrams, uint16_t queue,
					   uint64_t behind_ms, uint64_t now_ms);
/* Frees such a frame, and counts it as missed. */
void port_datagrams_shed(struct port_datagrams *datagrams, uint16_t queue, struct rte_mbuf *mbuf);

/* Returns whether frames wait of which the socket does not tell: answers to ARP requests, or the
 * rest of a long message.
 */
bool port_datagrams_has_answers(const struct port_datagrams *datagrams, uint16_t queue);
/* Returns the queue's socket, for a worker that sleeps. */
int port_datagrams_socket(const struct port_datagrams *datagrams, uint16_t queue);

/* Returns the wanted and the granted size of a receive buffer. The kernel cuts what a process
 * without rights asks for to net.core.rmem_max, and reports no error.
 */
struct port_room port_datagrams_room(const struct port_datagrams *datagrams);

/* Counts the messages of several datagrams that the kernel refused to cut, and then took one by
 * one. Any thread may call it.
 */
uint64_t port_datagrams_unsegmented(const struct port_datagrams *datagrams);

/* Counts the datagrams that the kernel dropped because a queue's room was full, and those that were
 * shed.
 */
uint64_t port_datagrams_missed(const struct port_datagrams *datagrams);

#endif
