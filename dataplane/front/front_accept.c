/* SPDX-License-Identifier: BSD-3-Clause */
/* Accepts or refuses new clients, and deals their connections to the fronts. */
#include <arpa/inet.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/front/front_state.h"

#define ACCEPTS_MAX 16u

static bool is_allowed(const struct front_networks *networks,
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

static void refuse(struct front *front, const struct front_dialect *dialect, int fd,
		   enum front_refusal_kind kind, const char *text)
{
	front_count_rejected(front, dialect, kind, front_client_at(fd), text);
	if (text)
		send(fd, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT);
	close(fd);
}

/* Gives the connection to the workers in turn. */
static void deal(struct front *front, const struct front_dialect *dialect, int fd)
{
	struct front_node *node = front->node;
	struct front *to = node->fronts[node->next++ % node->front_count];

	if (__atomic_add_fetch(&node->connection_count, 1, __ATOMIC_RELAXED) >
	    node->limits.connections_max) {
		__atomic_sub_fetch(&node->connection_count, 1, __ATOMIC_RELAXED);
		refuse(front, dialect, fd, FRONT_REFUSAL_TOO_MANY, dialect->too_many);
	} else if (to == front) {
		front_connection_open(front, dialect, fd, EPOLL_CTL_ADD);
	} else if (!watch(to->epoll, EPOLL_CTL_ADD, fd, EVENTS_OF_CONNECTION,
			  tag_with(fd, EVENT_ARRIVAL, dialect->index))) {
		__atomic_sub_fetch(&node->connection_count, 1, __ATOMIC_RELAXED);
		refuse(front, dialect, fd, FRONT_REFUSAL_TOO_MANY, NULL);
	}
}

/* Without a descriptor the connection would stay in the queue, and call without end. */
static void refuse_by_spare(struct front *front, const struct front_dialect *dialect, int listener)
{
	struct sockaddr_storage address = { 0 };
	socklen_t size = sizeof(address);
	int fd;

	if (front->spare >= 0)
		close(front->spare);
	fd = accept4(listener, (struct sockaddr *)&address, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (fd >= 0 && is_allowed(&front->node->networks, &address))
		refuse(front, dialect, fd, FRONT_REFUSAL_TOO_MANY, dialect->too_many);
	else if (fd >= 0)
		refuse(front, dialect, fd, FRONT_REFUSAL_STRANGER, NULL);
	front->spare = epoll_create1(EPOLL_CLOEXEC);
}

void front_accept_some(struct front *front, const struct front_dialect *dialect, int listener)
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
				refuse_by_spare(front, dialect, listener);
			return;
		}
		if (is_allowed(&front->node->networks, &address))
			deal(front, dialect, fd);
		else
			refuse(front, dialect, fd, FRONT_REFUSAL_STRANGER, NULL);
	}
}

int front_listen(struct front *front, int fd, enum front_dialect_index dialect)
{
	if (front->listener_count == LISTENERS_MAX)
		return -ENOSPC;
	if (!watch(front->epoll, EPOLL_CTL_ADD, fd, EPOLLIN, tag_with(fd, EVENT_LISTENER, dialect)))
		return -errno;
	front_show_server(front, fd);
	front->listeners[front->listener_count++] = fd;
	return 0;
}

void front_accept_stop(struct front *front)
{
	while (front->listener_count > 0) {
		int fd = front->listeners[--front->listener_count];

		epoll_ctl(front->epoll, EPOLL_CTL_DEL, fd, NULL);
		shutdown(fd, SHUT_RDWR);
	}
}
