/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets the datagrams of a socket port bypass the kernel's stack. This is how af_xdp shares an
 * interface and an address with the host.
 */
#ifndef DATAPLANE_NET_PORT_BYPASS_H
#define DATAPLANE_NET_PORT_BYPASS_H

#include <rte_mbuf.h>
#include <stdbool.h>
#include <stdint.h>

/* At most this many queues of an interface get an AF_XDP socket. Datagrams on further queues reach
 * the node through its UDP sockets.
 */
#define PORT_BYPASS_QUEUES_MAX 256u

/* interface -> XDP program -+- node's datagrams -> AF_XDP socket of queue q -> worker q % workers
 *                           +- all else -> kernel -+-> the host's programs
 * this host's clients -------------------> kernel -+-> UDP socket of worker w --> worker w
 *
 * A frame that is addressed to port_datagram_kernel_mac leaves by a UDP socket, and any other frame
 * by an AF_XDP socket. So a reply goes back the way that its request came.
 *
 * Thread safety: each worker receives and transmits with its own number. Any thread may read the
 * counts.
 */
struct port_bypass;
struct port_opening;

/* These count the frames that passed through AF_XDP sockets, and through the kernel's UDP sockets.
 */
struct port_bypass_counts {
	uint64_t xdp_received;
	uint64_t xdp_sent;
	uint64_t kernel_received;
	uint64_t kernel_sent;
};

/* Adds the XDP program and AF_XDP sockets to a port whose UDP sockets are open. Returns 0, or
 * -errno with one line in o->failure.
 */
int port_bypass_open(struct port_opening *o);

/* Removes the XDP program and closes the AF_XDP sockets. Accepts NULL, and a bypass whose opening
 * has failed.
 */
void port_bypass_close(struct port_bypass *bypass);

/* These receive or transmit up to 'count' frames for a worker, and return how many. Only the first
 * port->transmit_queues workers transmit.
 */
uint16_t port_bypass_receive(struct port_bypass *bypass, uint16_t worker, struct rte_mbuf **mbufs,
			     uint16_t count);
uint16_t port_bypass_transmit(struct port_bypass *bypass, uint16_t worker, struct rte_mbuf **mbufs,
			      uint16_t count);

/* Returns whether the worker has frames that the interface had no room for. They are tried again
 * when it next receives or transmits.
 */
bool port_bypass_has_unsent(const struct port_bypass *bypass, uint16_t worker);

/* Returns a file descriptor that is readable while any socket of the worker has frames. */
int port_bypass_wake_fd(const struct port_bypass *bypass, uint16_t worker);

/* Returns false once the interface of the AF_XDP sockets was removed, or has left the network
 * namespace.
 */
bool port_bypass_is_bound(const struct port_bypass *bypass);

/* Returns how many frames the AF_XDP sockets had no room for. Accepts NULL. */
uint64_t port_bypass_missed(const struct port_bypass *bypass);

/* Returns the resident bytes of the AF_XDP sockets' frames. Accepts NULL. */
uint64_t port_bypass_bytes(const struct port_bypass *bypass);

struct port_bypass_counts port_bypass_counts(const struct port_bypass *bypass);

#endif
