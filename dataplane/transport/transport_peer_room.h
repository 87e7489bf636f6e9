/* SPDX-License-Identifier: BSD-3-Clause */
/* Computes how many bytes a worker may have in flight to or from one other node, so that no socket
 * overflows. It keeps no state.
 */
#ifndef DATAPLANE_TRANSPORT_TRANSPORT_PEER_ROOM_H
#define DATAPLANE_TRANSPORT_TRANSPORT_PEER_ROOM_H

#include "dataplane/core/core_state.h"
#include "dataplane/net/socket/port_datagram.h"

#define PEER_ROOM_MIN (64u << 10)
/* A port without sockets counts as having a receive buffer of this many bytes. */
#define PEER_ROOM_OF_DEVICE (64u << 20)

/* Returns the bytes that a worker's socket can buffer. It makes a system call, so keep the result.
 */
static inline uint32_t peer_room_of_port(const struct port *port)
{
	return port && port->datagrams ? port_datagrams_room(port->datagrams).granted
				       : PEER_ROOM_OF_DEVICE;
}

/* Returns how many bytes one stream, or the proxies' values, may have in flight with one peer.
 * 'room', the size of every member's socket buffer, is split into two shares for each peer. Bytes
 * on the wire are in no socket, so each millisecond of the round trip adds a share.
 */
static inline uint64_t peer_room_share(uint32_t room, const struct route_table *route,
				       uint32_t round_trip_ms)
{
	uint32_t peer_count = route->node_count > 1 ? route->node_count - 1u : 1;

	return RTE_MAX(room / (2 * peer_count), PEER_ROOM_MIN) * (round_trip_ms + UINT64_C(1));
}

#endif
