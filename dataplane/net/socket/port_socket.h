/* SPDX-License-Identifier: BSD-3-Clause */
/* Transmits the frames of an af_packet port, through one packet socket for each queue. */
#ifndef DATAPLANE_NET_PORT_SOCKET_H
#define DATAPLANE_NET_PORT_SOCKET_H

#include <rte_mbuf.h>
#include <stdbool.h>
#include <stdint.h>

/* This counts what the kernel did not send. */
struct port_refused {
	uint32_t frames;
	uint32_t bytes;
};

/* This is the packet socket by which one thread transmits on a queue. It reports each frame that
 * the interface refuses. DPDK's af_packet driver uses a transmit ring instead, in which a refused
 * frame blocks all later ones.
 */
struct port_socket {
	_Alignas(64) int fd;
	/* This counts what the kernel has refused to send since the last
	 * port_socket_take_refused().
	 */
	struct port_refused refused;
};

/* Opens the socket on interface number 'interface', with room for 'bytes' that are on their way.
 * Returns 0 or -errno.
 */
int port_socket_open(struct port_socket *socket, uint32_t interface, uint32_t bytes);
void port_socket_close(const struct port_socket *socket);

/* Transmits frames in order. Returns how many were sent or refused, and freed; the caller still
 * owns the others, for which there is no room now.
 */
uint16_t port_socket_transmit(struct port_socket *socket, struct rte_mbuf **mbufs, uint16_t count);

/* Returns whether the socket is still bound to the interface. An interface loses its sockets when
 * it moves to another network namespace. Any thread may call it.
 */
bool port_socket_is_bound(const struct port_socket *socket, uint32_t interface);

/* Returns the frames and bytes that the kernel has refused to send since the last call. */
static inline struct port_refused port_socket_take_refused(struct port_socket *socket)
{
	struct port_refused refused = socket->refused;

	socket->refused = (struct port_refused){ 0 };
	return refused;
}

#endif
