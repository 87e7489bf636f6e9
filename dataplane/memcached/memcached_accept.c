/* SPDX-License-Identifier: BSD-3-Clause */
/* Accepts or refuses new clients, and deals their connections to the fronts. */
#include <arpa/inet.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/memcached/memcached_front_state.h"

#define ACCEPTS_MAX 16u
#define TOO_MANY_CONNECTIONS "ERROR Too many open connections\r\n"

static bool is_allowed(const struct memcached_networks *networks,
		       const struct sockaddr_storage *address)
{
	struct sockaddr_in internet;
	uint32_t ipv4;

	memcpy(&internet, address, sizeof(internet));
	ipv4 = ntohl(internet.sin_addr.s_addr);
	if (networks->count == 0 || address->ss_family != AF_INET || ipv4 >> 24 == 127)
		return true;
	for (uint32_t i = 0; i < networks->count; i++) {
		if ((ipv4 & networks->items[i].mask) == networks->items[i].ipv4)
			return true;
	}
	return false;
}

static void refuse(struct memcached_front *front, int fd, enum memcached_refusal_kind kind,
		   const char *text)
{
	memcached_count_rejected(front, kind, memcached_client_at(fd), text);
	if (text)
		send(fd, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT);
	close(fd);
}

/* Gives the connection to the workers in turn. */
static void deal(struct memcached_front *front, int fd)
{
	struct memcached_node *node = front->node;
	struct memcached_front *to = node->fronts[node->next++ % node->front_count];

	if (__atomic_add_fetch(&node->connection_count, 1, __ATOMIC_RELAXED) >
	    node->limits.connections_max) {
		__atomic_sub_fetch(&node->connection_count, 1, __ATOMIC_RELAXED);
		refuse(front, fd, MEMCACHED_REFUSAL_TOO_MANY, TOO_MANY_CONNECTIONS);
	} else if (to == front) {
		memcached_connection_open(front, fd, EPOLL_CTL_ADD);
	} else if (!watch(to->epoll, EPOLL_CTL_ADD, fd, EVENTS_OF_CONNECTION,
			  tag(fd, EVENT_ARRIVAL))) {
		__atomic_sub_fetch(&node->connection_count, 1, __ATOMIC_RELAXED);
		refuse(front, fd, MEMCACHED_REFUSAL_TOO_MANY, NULL);
	}
}

/* Without a descriptor the connection would stay in the queue, and call without end. */
static void refuse_by_spare(struct memcached_front *front, int listener)
{
	struct sockaddr_storage address = { 0 };
	socklen_t size = sizeof(address);
	int fd;

	if (front->spare >= 0)
		close(front->spare);
	fd = accept4(listener, (struct sockaddr *)&address, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (fd >= 0 && is_allowed(&front->node->networks, &address))
		refuse(front, fd, MEMCACHED_REFUSAL_TOO_MANY, TOO_MANY_CONNECTIONS);
	else if (fd >= 0)
		refuse(front, fd, MEMCACHED_REFUSAL_STRANGER, NULL);
	front->spare = epoll_create1(EPOLL_CLOEXEC);
}

void memcached_accept_some(struct memcached_front *front, int listener)
{
	if (front->spare < 0) /* another thread took its number */
		front->spare = epoll_create1(EPOLL_CLOEXEC);
	for (uint32_t i = 0; i < ACCEPTS_MAX; i++) {
		struct sockaddr_storage address = { 0 };
		socklen_t size = sizeof(address);
		int fd = accept4(listener, (struct sockaddr *)&address, &size,
				 SOCK_NONBLOCK | SOCK_CLOEXEC);

		if (fd < 0) {
			if (errno == EMFILE || errno == ENFILE)
				refuse_by_spare(front, listener);
			return;
		}
		if (is_allowed(&front->node->networks, &address))
			deal(front, fd);
		else
			refuse(front, fd, MEMCACHED_REFUSAL_STRANGER, NULL);
	}
}

int memcached_front_listen(struct memcached_front *front, int fd)
{
	if (front->listener_count == LISTENERS_MAX)
		return -ENOSPC;
	if (!watch(front->epoll, EPOLL_CTL_ADD, fd, EPOLLIN, tag(fd, EVENT_LISTENER)))
		return -errno;
	front->listeners[front->listener_count++] = fd;
	return 0;
}

void memcached_accept_stop(struct memcached_front *front)
{
	while (front->listener_count > 0) {
		int fd = front->listeners[--front->listener_count];

		epoll_ctl(front->epoll, EPOLL_CTL_DEL, fd, NULL);
		shutdown(fd, SHUT_RDWR);
	}
}
