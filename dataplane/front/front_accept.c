/* SPDX-License-Identifier: BSD-3-Clause */
/* Accepts or refuses new clients, and gives each to the front that has the fewest. The node never
 * serves more connections than its limit.
 *
 * The first front accepts. The control thread adds the listeners.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/front/front_state.h"

#define ACCEPTS_MAX 16u

/* No verdict that refuses a connection depends on the users, so this leaves them out. */
static enum gate_verdict judge(const struct front *front, int fd, bool is_tls)
{
	return front_judge(front->core, front_client_at(fd), front_server_at(fd), is_tls, NULL);
}

static void refuse(struct front *front, const struct front_dialect *dialect, int fd,
		   enum front_refusal_kind kind, const char *text)
{
	front_count_rejected(front, dialect, kind, front_client_at(fd), text);
	if (text)
		send(fd, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT);
	close(fd);
}

/* Hands the socket to the TLS thread, which passes it to the front 'to' after the handshake.
 * Returns false if there is no memory.
 */
static bool begin_handshake(struct front *to, const struct front_dialect *dialect, int fd)
{
	struct front_incoming *incoming = calloc(1, sizeof(*incoming));
	const int on = 1;

	if (!incoming)
		return false;
	/* TCP_NODELAY fails harmlessly for a Unix socket. */
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	incoming->fd = fd;
	incoming->dialect = dialect->variant;
	incoming->client = front_client_at(fd);
	incoming->epoll = to->epoll;
	incoming->dealt_count = &to->dealt_count;
	incoming->event = (uintptr_t)incoming | EVENT_TLS_INCOMING;
	if (front_handshakes_begin(to->node->handshakes, incoming))
		return true;
	free(incoming);
	return false;
}

void front_accept_incoming(struct front *front, struct front_incoming *incoming)
{
	const struct front_dialect *dialect = front->node->dialects[incoming->dialect];

	if (incoming->tls) {
		front_connection_open(front, dialect, incoming->fd, incoming->tls, EPOLL_CTL_MOD);
		free(incoming);
		return;
	}
	if (incoming->failure) {
		front_count(&front->host.counters[dialect->index], FRONT_COUNT_TLS_ERRORS);
		client_refusal_note(&front->host.refusals[dialect->index][FRONT_REFUSAL_HANDSHAKE],
				    incoming->client, incoming->failure);
	}
	front_incoming_destroy(incoming);
	front_uncount_connection(front);
}

/* Returns the error text for too many connections, or NULL for a TLS client, which would not
 * understand plain text.
 */
static const char *too_many(const struct front_dialect *dialect, bool is_tls)
{
	return is_tls ? NULL : dialect->too_many;
}

/* Returns the front with the fewest connections. Equal ones take turns. */
static struct front *choose_front(struct front_node *node)
{
	uint32_t chosen = 0, fewest = UINT32_MAX;

	for (uint32_t i = 0; i < node->front_count; i++) {
		const uint32_t at = (node->next + i) % node->front_count;
		const uint32_t count =
			__atomic_load_n(&node->fronts[at]->dealt_count, __ATOMIC_RELAXED);

		if (count < fewest) {
			fewest = count;
			chosen = at;
		}
	}
	node->next = chosen + 1;
	return node->fronts[chosen];
}

/* Gives a new connection to a front, or refuses it if the node has too many. */
static void deal(struct front *front, const struct front_dialect *dialect, int fd, bool is_tls)
{
	struct front_node *node = front->node;
	struct front *to = choose_front(node);

	__atomic_add_fetch(&to->dealt_count, 1, __ATOMIC_RELAXED);
	if (__atomic_add_fetch(&node->connection_count, 1, __ATOMIC_RELAXED) >
	    node->limits.connections_max) {
		front_uncount_connection(to);
		refuse(front, dialect, fd, FRONT_REFUSAL_TOO_MANY, too_many(dialect, is_tls));
	} else if (to == front && !is_tls) {
		front_connection_open(front, dialect, fd, NULL, EPOLL_CTL_ADD);
	} else if (is_tls ? !begin_handshake(to, dialect, fd)
			  : !watch(to->epoll, EPOLL_CTL_ADD, fd, EVENTS_OF_CONNECTION,
				   tag_with(fd, EVENT_INCOMING, dialect->variant))) {
		front_uncount_connection(to);
		refuse(front, dialect, fd, FRONT_REFUSAL_TOO_MANY, NULL);
	}
}

/* Accepts and refuses a client when file descriptors have run out, by closing a spare one. The
 * client would otherwise stay in the backlog, and wake the thread for ever.
 */
static void refuse_by_spare(struct front *front, const struct front_dialect *dialect, int listener,
			    bool is_tls)
{
	int fd;

	if (front->spare >= 0)
		close(front->spare);
	fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (fd >= 0 && judge(front, fd, is_tls) != GATE_SHUT)
		refuse(front, dialect, fd, FRONT_REFUSAL_TOO_MANY, too_many(dialect, is_tls));
	else if (fd >= 0)
		refuse(front, dialect, fd, FRONT_REFUSAL_STRANGER, NULL);
	front->spare = epoll_create1(EPOLL_CLOEXEC);
}

static uint64_t tag_of_listener(int fd, uint32_t dialect, bool is_tls)
{
	return tag_with(fd, is_tls ? EVENT_TLS_LISTENER : EVENT_LISTENER, dialect);
}

/* Leaves new clients in the backlog. With EPOLLONESHOT, not even an error of the listener is
 * reported again and again.
 */
static void pause_listener(struct front *front, const struct front_dialect *dialect, int listener,
			   bool is_tls)
{
	const uint64_t data = tag_of_listener(listener, dialect->variant, is_tls);

	if (front->paused_count == LISTENERS_MAX ||
	    !watch(front->epoll, EPOLL_CTL_MOD, listener, EPOLLONESHOT, data))
		return;
	front->paused[front->paused_count++] = data;
	front_count(&front->host.counters[dialect->index], FRONT_COUNT_MEMORY_DELAYS);
}

void front_accept_resume(struct front *front)
{
	while (front->paused_count > 0) {
		const uint64_t data = front->paused[--front->paused_count];

		watch(front->epoll, EPOLL_CTL_MOD, fd_of_tag(data), EPOLLIN, data);
	}
}

void front_accept_some(struct front *front, const struct front_dialect *dialect, int listener,
		       bool is_tls)
{
	front->pressure.has_worked = true;
	if (!front_pressure_admits(front) || front->pressure.is_short) {
		pause_listener(front, dialect, listener, is_tls);
		return;
	}
	/* The spare file descriptor, which allows refusing clients when all others are in use, is
	 * opened again if another thread had taken its place.
	 */
	if (front->spare < 0)
		front->spare = epoll_create1(EPOLL_CLOEXEC);
	for (uint32_t i = 0; i < ACCEPTS_MAX; i++) {
		const int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
		enum gate_verdict verdict;

		if (fd < 0) {
			if (errno == EMFILE || errno == ENFILE)
				refuse_by_spare(front, dialect, listener, is_tls);
			return;
		}
		/* The client may have filled its socket already. */
		front->pressure.allowance -= INPUT_SIZE;
		verdict = judge(front, fd, is_tls);
		if (verdict == GATE_SHUT)
			refuse(front, dialect, fd, FRONT_REFUSAL_STRANGER, NULL);
		else if (verdict == GATE_NEEDS_TLS)
			refuse(front, dialect, fd, FRONT_REFUSAL_CLEAR, dialect->needs_tls);
		else if (front->core->route->is_long_fenced)
			refuse(front, dialect, fd, FRONT_REFUSAL_FENCED,
			       is_tls ? NULL : dialect->fenced);
		else
			deal(front, dialect, fd, is_tls);
	}
}

int front_listen(struct front *front, int fd, uint32_t dialect, bool is_tls)
{
	if (front->listener_count == LISTENERS_MAX)
		return -ENOSPC;
	if (!watch(front->epoll, EPOLL_CTL_ADD, fd, EPOLLIN, tag_of_listener(fd, dialect, is_tls)))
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
