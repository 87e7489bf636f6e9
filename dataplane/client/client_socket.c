/* SPDX-License-Identifier: BSD-3-Clause */
/* sendmmsg and recvmmsg over one non-blocking UDP socket. */
#include "dataplane/client/client_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/wire/wire_udp_series.h"

struct envelope {
	union socket_name name;
	struct udp_series_control control;
};

/* Fragments are of no use, a Godwit node drops them: the kernel shall refuse too long datagrams. */
static int configure(struct client_socket *sock, int fd, const struct node_address *local)
{
	int bytes = sock->buffer_bytes > INT32_MAX ? INT32_MAX : (int)sock->buffer_bytes;
	socklen_t size = sizeof(bytes);
	int discover = IP_PMTUDISC_DO;

	udp_inbox_attach(&sock->inbox, fd);
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
	(void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof(bytes));
	if (getsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, &size) < 0 ||
	    setsockopt(fd, IPPROTO_IP, IP_MTU_DISCOVER, &discover, sizeof(discover)) < 0)
		return -1;
	/* The kernel frees what was read only a quarter at a time. Another quarter is for duplicates. */
	sock->room = (uint32_t)bytes / 2;
	if (!node_address_is_ipv4(local) && setsockopt(fd, IPPROTO_IPV6, IPV6_MTU_DISCOVER,
						       &(int){ IPV6_PMTUDISC_DO }, sizeof(int)) < 0)
		return -1;
	return local->port == 0 && node_address_is_wildcard(local) ? 0
								   : node_address_bind(fd, local);
}

static int mark_as_own(struct client_socket *sock)
{
	void *page = mmap(NULL, 1, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (page == MAP_FAILED)
		return -1;
	sock->is_own = page;
	*sock->is_own = true;
	if (madvise(page, 1, MADV_WIPEONFORK) < 0) /* before Linux 4.14, and in some sandboxes */
		sock->owner = getpid();
	return 0;
}

bool client_socket_renew(struct client_socket *sock)
{
	const struct node_address local = node_address_of_ip(sock->local.ip, 0);
	int fd = node_address_socket(&local, SOCK_DGRAM | SOCK_NONBLOCK);

	if (fd < 0)
		return false;
	*sock->is_own = configure(sock, fd, &local) == 0 &&
			(fd == sock->fd || dup3(fd, sock->fd, O_CLOEXEC) >= 0);
	if (fd != sock->fd)
		close(fd);
	if (sock->owner)
		sock->owner = getpid();
	return *sock->is_own;
}

enum godwit_status client_socket_open(struct client_socket *sock, const struct node_address *local,
				      uint32_t buffer_bytes)
{
	*sock = (struct client_socket){ .fd = -1, .local = *local, .buffer_bytes = buffer_bytes };
	if (!udp_inbox_init(&sock->inbox))
		return GODWIT_NO_MEMORY;
	sock->fd = node_address_socket(local, SOCK_DGRAM | SOCK_NONBLOCK);
	if (sock->fd < 0 || configure(sock, sock->fd, local) < 0 || mark_as_own(sock) < 0) {
		int error = errno;

		client_socket_close(sock);
		errno = error;
		return GODWIT_SYSTEM_ERROR;
	}
	return GODWIT_OK;
}

void client_socket_close(struct client_socket *sock)
{
	if (sock->inbox.buffers && sock->fd >= 0)
		close(sock->fd);
	if (sock->is_own)
		munmap(sock->is_own, 1);
	udp_inbox_fini(&sock->inbox);
	*sock = (struct client_socket){ .fd = -1 };
}

/* Returns how many datagrams form one message: all but the last have the size of the first. */
static size_t series_count(const struct client_datagram *datagrams, size_t count)
{
	const size_t size = datagrams[0].size;
	size_t i = 1;

	while (i < count && datagrams[i].may_join && i < UDP_SERIES_PACKETS_MAX &&
	       (i + 1) * size <= UDP_SERIES_SIZE_MAX && datagrams[i - 1].size == size &&
	       datagrams[i].size > 0 && datagrams[i].size <= size &&
	       node_address_equals(&datagrams[i].address, &datagrams[0].address))
		i++;
	return i;
}

int client_socket_send(struct client_socket *sock, const struct client_datagram *datagrams,
		       size_t count)
{
	struct mmsghdr messages[CLIENT_SOCKET_SEND_MAX];
	struct envelope envelopes[CLIENT_SOCKET_SEND_MAX];
	struct iovec vectors[CLIENT_SOCKET_SEND_MAX];
	const int family = node_address_family(&sock->local);
	unsigned int made = 0;
	int sent;

	if (!client_socket_is_own(sock))
		return -EAGAIN;
	if (count > CLIENT_SOCKET_SEND_MAX)
		count = CLIENT_SOCKET_SEND_MAX;
	for (size_t i = 0; i < count; i++)
		vectors[i] =
			(struct iovec){ (void *)(uintptr_t)datagrams[i].bytes, datagrams[i].size };
	for (size_t i = 0; i < count; made++) {
		struct msghdr *message = &messages[made].msg_hdr;
		union socket_name *name = &envelopes[made].name;

		*message = (struct msghdr){
			.msg_name = name,
			.msg_namelen = node_address_to_socket(&datagrams[i].address, family, name),
			.msg_iov = &vectors[i],
			.msg_iovlen = series_count(datagrams + i, count - i),
		};
		if (message->msg_iovlen > 1)
			udp_series_cut(message, &envelopes[made].control,
				       (uint16_t)datagrams[i].size);
		i += message->msg_iovlen;
	}
	do
		sent = sendmmsg(sock->fd, messages, made, 0);
	while (sent < 0 && errno == EINTR);
	if (sent < 0)
		return -errno;
	return sent < (int)made ? (int)(messages[sent].msg_hdr.msg_iov - vectors) : (int)count;
}

size_t client_socket_receive(struct client_socket *sock, struct client_datagram *datagrams)
{
	size_t count = 0;

	if (!client_socket_is_own(sock))
		return 0;
	udp_inbox_fetch(&sock->inbox, sock->fd);
	while (count < CLIENT_SOCKET_BURST && udp_inbox_has_packets(&sock->inbox)) {
		const struct udp_packet packet = udp_inbox_take(&sock->inbox);

		datagrams[count++] = (struct client_datagram){
			node_address_of_socket(&packet.from->any), packet.bytes,
			.size = packet.size > CLIENT_DATAGRAM_SIZE_MAX ? 0 : packet.size
		};
	}
	return count;
}
