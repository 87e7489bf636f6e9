/* SPDX-License-Identifier: BSD-3-Clause */
/* Provides an AF_XDP socket on one queue of an interface, with frame memory of its own. */
#ifndef DATAPLANE_NET_NET_XDP_SOCKET_H
#define DATAPLANE_NET_NET_XDP_SOCKET_H

#include <rte_mbuf.h>
#include <stdbool.h>
#include <stdint.h>

/* A frame must fit a page of 4,096 bytes, behind the kernel's headroom of 256 bytes and the
 * Ethernet header.
 */
#define XDP_SOCKET_MTU_MAX 3826u

/* Different steps of opening the port need different capabilities. Each error names all of them,
 * so that the next start succeeds.
 */
#define XDP_CAPABILITIES_ADVICE                                                                    \
	"an af_xdp port needs root, or CAP_NET_RAW, CAP_NET_ADMIN, CAP_BPF and CAP_IPC_LOCK, "     \
	"which godwitd-nic.conf gives the service, and --cap-add gives a container"

/* The kernel copies frames to and from the socket's memory. The card never receives into it, so a
 * node that stalls takes no buffers from the host's own traffic.
 *
 * Thread safety: one thread receives and transmits. Any thread may call xdp_socket_is_bound() and
 * xdp_socket_missed().
 */
struct xdp_socket;

struct xdp_socket_options {
	const char *device;
	uint32_t queue;
	/* Each ring holds this many frames, a power of two. */
	uint32_t ring_size;
	uint32_t mtu;
	bool transmits;
	struct rte_mempool *pool;
};

/* Returns the bytes that the kernel locks for one direction of a socket. Pure. */
uint64_t xdp_socket_ring_bytes(uint32_t ring_size, uint32_t mtu);

/* Returns whether this kernel gives a socket a frame that the driver has spread over several
 * buffers. Linux does so from 6.6 on, in one piece, and earlier versions drop the frame.
 */
bool xdp_socket_gets_split_frames(void);

/* Opens an AF_XDP socket on one queue. Returns 0 or -errno. -EBUSY means that the queue has another
 * socket.
 */
int xdp_socket_open(struct xdp_socket **socket, const struct xdp_socket_options *options);

/* Closes and frees the socket. Accepts NULL. */
void xdp_socket_close(struct xdp_socket *socket);

/* Returns the size of the socket's frame memory, all of which is resident. */
uint64_t xdp_socket_bytes(const struct xdp_socket *socket);

/* Returns the socket's file descriptor, which is readable while received frames wait. */
int xdp_socket_fd(const struct xdp_socket *socket);

/* Receives up to 'count' frames, and returns how many. Frames stay in the ring while the pool has
 * no buffers.
 */
uint16_t xdp_socket_receive(struct xdp_socket *socket, struct rte_mbuf **mbufs, uint16_t count);

/* Queues up to 'count' frames for xdp_socket_flush(), frees their buffers, and returns how many.
 * The caller keeps the others.
 */
uint16_t xdp_socket_transmit(struct xdp_socket *socket, struct rte_mbuf **mbufs, uint16_t count);

/* Makes a system call if frames wait to be sent. Those that the interface has no room for wait for
 * the next call.
 */
void xdp_socket_flush(struct xdp_socket *socket);

/* Tells whether frames wait for the next xdp_socket_flush(). */
bool xdp_socket_has_unsent(const struct xdp_socket *socket);

/* Returns false once the interface was removed, or has left the network namespace. */
bool xdp_socket_is_bound(const struct xdp_socket *socket);

/* Returns how many frames the kernel has dropped because the ring was full or they were too large.
 */
uint64_t xdp_socket_missed(const struct xdp_socket *socket);

#endif
