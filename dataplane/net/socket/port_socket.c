/* SPDX-License-Identifier: BSD-3-Clause */
/* Transmits the frames of an af_packet port through packet sockets that receive nothing. */
#include "dataplane/net/socket/port_socket.h"

#include <errno.h>
#include <linux/if_packet.h>
#include <rte_branch_prediction.h>
#include <rte_common.h>
#include <sys/socket.h>
#include <unistd.h>

/* One system call sends at most this many frames. */
#define BURST 32u

/* Binds the socket and sizes its send buffer. Frames bypass the queueing discipline, as received
 * ones do. They are then not shown to other packet sockets, including those on which the port
 * receives.
 */
static int set_up(int fd, uint32_t interface, uint32_t bytes)
{
	const struct sockaddr_ll address = { .sll_family = AF_PACKET,
					     .sll_ifindex = (int)interface };
	const int on = 1;

	if (setsockopt(fd, SOL_PACKET, PACKET_QDISC_BYPASS, &on, sizeof(on)) < 0 ||
	    bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		return -errno;
	/* The forced option exceeds the system's limit for socket buffers, but needs privileges.
	 * Without them, a smaller buffer still works.
	 */
	if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof(bytes)) < 0)
		setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
	return 0;
}

int port_socket_open(struct port_socket *port_socket, uint32_t interface, uint32_t bytes)
{
	int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
	int result;

	if (fd < 0)
		return -errno;
	result = set_up(fd, interface, bytes);
	if (result < 0) {
		close(fd);
		return result;
	}
	*port_socket = (struct port_socket){ .fd = fd };
	return 0;
}

void port_socket_close(const struct port_socket *port_socket)
{
	close(port_socket->fd);
}

bool port_socket_is_bound(const struct port_socket *port_socket, uint32_t interface)
{
	struct sockaddr_ll address = { 0 };
	socklen_t size = sizeof(address);

	return getsockname(port_socket->fd, (struct sockaddr *)&address, &size) == 0 &&
	       address.sll_ifindex == (int)interface;
}

static int send_burst(int fd, struct rte_mbuf **mbufs, uint32_t count)
{
	struct mmsghdr messages[BURST];
	struct iovec parts[BURST];

	for (uint32_t i = 0; i < count; i++) {
		parts[i] = (struct iovec){ rte_pktmbuf_mtod(mbufs[i], void *), mbufs[i]->data_len };
		messages[i] =
			(struct mmsghdr){ .msg_hdr = { .msg_iov = &parts[i], .msg_iovlen = 1 } };
	}
	return sendmmsg(fd, messages, count, MSG_DONTWAIT);
}

/* Counts the first frame as refused, or all of them if the interface is down or gone. Returns how
 * many.
 */
static int refuse(struct port_socket *port_socket, struct rte_mbuf **mbufs, uint32_t count)
{
	if (errno != ENETDOWN && errno != ENXIO)
		count = 1;
	port_socket->refused.frames += count;
	for (uint32_t i = 0; i < count; i++)
		port_socket->refused.bytes += mbufs[i]->data_len;
	return (int)count;
}

uint16_t port_socket_transmit(struct port_socket *port_socket, struct rte_mbuf **mbufs,
			      uint16_t count)
{
	uint32_t done = 0;

	while (done < count) {
		uint32_t burst = RTE_MIN(count - done, BURST);
		int sent = send_burst(port_socket->fd, mbufs + done, burst);

		if (unlikely(sent < 0)) {
			if (errno == EAGAIN || errno == EINTR)
				break;
			sent = refuse(port_socket, mbufs + done, burst);
		}
		rte_pktmbuf_free_bulk(mbufs + done, (uint32_t)sent);
		done += (uint32_t)sent;
	}
	return (uint16_t)done;
}
