/* SPDX-License-Identifier: BSD-3-Clause */
/* Opens and accepts the channels of pipes, and makes a mover's task of each. */
#include "controlplane/migration/pipe_sockets.h"

#include <errno.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <rte_common.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "controlplane/util/listener_guard.h"

#define SERVICE "pipe"
/* Pipes leave the other channels to gossip and to operators. */
#define SOCKET_COUNT_MAX (BUS_CHANNEL_COUNT_MAX / 2)
/* A pipe's window holds two segments, or TCP would delay its acknowledgements. It also holds four
 * of the usual size, so that TCP notices a loss without a time-out.
 */
#define WINDOW_SIZE_MIN 6000u
/* With at most so many unread bytes, a socket's buffer is far from full, so its window is open. */
#define UNREAD_SIZE_MAX 16384

struct pipe_socket {
	struct mover_task task;
	struct pipe_sockets *all;
	struct pipe_socket *next;
	uint64_t node;
	/* This is NULL once the task has the socket. */
	struct bus_channel *channel;
	/* This is NULL until the ticket has come. */
	struct pipe *pipe;
	uint8_t ticket[PIPE_TICKET_SIZE];
	/* The ticket has to come by this time. It is 0 until the first tick. */
	uint64_t ticket_due_ms;
	uint64_t counted_in;
	uint64_t counted_out;
	/* The mover uses these. 'is_held' says that the total rate has held the pipe in this step. */
	struct link_flow flow;
	bool is_held;
	/* The window was last set at this time, when the pipe had received so many bytes. */
	uint64_t limited_ms;
	uint64_t limited_bytes;
};

/* ---- on a mover ---- */

static bool carries_batches(const struct pipe_socket *socket, enum link_direction direction)
{
	return direction == (socket->pipe->wire.is_opener ? LINK_OUT : LINK_IN);
}

static ssize_t judge_transfer(struct pipe_socket *socket, enum link_direction direction,
			      ssize_t count)
{
	if (count > 0 && carries_batches(socket, direction))
		socket->flow.booked -= RTE_MIN(socket->flow.booked, (size_t)count);
	if (count > 0)
		return count;
	return count < 0 && (errno == EAGAIN || errno == EINTR) ? 0 : -1;
}

/* Returns how many of 'size' bytes the total rate lets pass now. It does not hold answers. */
static size_t admit_bytes(struct pipe_socket *socket, enum link_direction direction, size_t size)
{
	const struct pipe *pipe = socket->pipe;

	if (pipe->orders.total_bytes_per_s == 0 || !carries_batches(socket, direction))
		return size;
	size = link_share_book(&socket->all->link, &socket->flow, direction,
			       pipe->orders.total_bytes_per_s, size, pipe->now_ms);
	socket->is_held = size == 0;
	return size;
}

static ssize_t read_socket(void *context, uint8_t *bytes, size_t size)
{
	struct pipe_socket *socket = context;

	size = admit_bytes(socket, LINK_IN, size);
	return size > 0 ? judge_transfer(socket, LINK_IN, recv(socket->task.fd, bytes, size, 0))
			: 0;
}

static ssize_t write_socket(void *context, const uint8_t *bytes, size_t size)
{
	struct pipe_socket *socket = context;

	size = admit_bytes(socket, LINK_OUT, size);
	if (size == 0)
		return 0;
	return judge_transfer(socket, LINK_OUT, send(socket->task.fd, bytes, size, MSG_NOSIGNAL));
}

/* Limits the window that TCP offers to the source. The limit
 * is set again and again, because the kernel replaces it whenever it enlarges the socket's buffer.
 * SO_RCVBUF would end that tuning, but net.core.rmem_max often keeps it too small for a long path.
 *
 * It is not set while the pipe lags behind its socket. The link is not the limit then, and some
 * kernels from 5.15 to 6.6 never open a window again that was limited while it was closed.
 */
static void limit_window(struct pipe_socket *socket)
{
	const struct pipe *pipe = socket->pipe;
	const uint64_t received = pipe->wire.bytes_in - socket->limited_bytes;
	struct tcp_info info = { 0 };
	uint32_t window;
	int unread;

	if (received == 0 || pipe->now_ms == socket->limited_ms)
		return;
	socket->limited_ms = pipe->now_ms;
	socket->limited_bytes = pipe->wire.bytes_in;
	getsockopt(socket->task.fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){ sizeof(info) });
	window = link_share_receive(&socket->all->link, &socket->flow, received, info.tcpi_min_rtt,
				    pipe->now_ms);
	window = RTE_MAX(window, RTE_MAX(2 * info.tcpi_advmss, WINDOW_SIZE_MIN));
	if (ioctl(socket->task.fd, FIONREAD, &unread) != 0 || unread > UNREAD_SIZE_MAX)
		return;
	setsockopt(socket->task.fd, IPPROTO_TCP, TCP_WINDOW_CLAMP, &window, sizeof(window));
}

static struct mover_wish step_socket(struct mover_task *task, struct reader *reader)
{
	struct pipe_socket *socket = (struct pipe_socket *)task;
	struct pipe *pipe = socket->pipe;
	struct mover_wish wish;

	socket->is_held = false;
	wish = pipe_step(pipe, (struct pipe_stream){ read_socket, write_socket, socket }, reader);
	if (!pipe->wire.is_opener)
		limit_window(socket);
	/* The socket is ready, so a pipe that the total rate holds waits for its time instead. */
	if (socket->is_held) {
		wish.reads &= pipe->wire.is_opener;
		wish.writes &= !pipe->wire.is_opener;
		wish.wait_us = (uint32_t)RTE_MIN((uint64_t)wish.wait_us,
						 (socket->flow.due_ms - pipe->now_ms) * 1000);
	}
	return wish;
}

/* ---- one connection ---- */

static void count_bytes(struct pipe_socket *socket)
{
	const struct pipe_report report = pipe_read_report(socket->pipe);

	bus_transport_count_bytes(socket->all->bus, report.bytes_in - socket->counted_in,
				  report.bytes_out - socket->counted_out);
	socket->counted_in = report.bytes_in;
	socket->counted_out = report.bytes_out;
}

static void destroy_socket(struct mover_task *task)
{
	struct pipe_socket *socket = (struct pipe_socket *)task, **link = &socket->all->first;

	while (*link != socket)
		link = &(*link)->next;
	*link = socket->next;
	socket->all->count--;
	link_share_leave(&socket->all->link, &socket->flow);
	bus_channel_close(socket->channel);
	if (task->fd >= 0)
		bus_transport_close_socket(socket->all->bus, task->fd);
	if (socket->pipe) {
		count_bytes(socket);
		pipe_detach(socket->pipe);
	}
	explicit_bzero(socket->ticket, sizeof(socket->ticket));
	free(socket);
}

static struct pipe_socket *create_socket(struct pipe_sockets *all, uint64_t node)
{
	struct pipe_socket *socket;

	if (all->count == SOCKET_COUNT_MAX) {
		bus_transport_count_full(all->bus, BUS_LIMIT_CHANNELS);
		return NULL;
	}
	socket = malloc(sizeof(*socket));
	if (!socket)
		return NULL;
	*socket = (struct pipe_socket){
		.task = { .fd = -1, .step = step_socket, .done = destroy_socket },
		.all = all,
		.next = all->first,
		.node = node,
		.flow.node = node,
	};
	all->first = socket;
	all->count++;
	return socket;
}

static void fail_socket(struct pipe_socket *socket)
{
	const struct pipe_sockets *all = socket->all;

	destroy_socket(&socket->task);
	all->hear(all->context);
}

/* The votes and the snapshot need files even when clients hold all that they may. */
static bool leaves_files(int fd)
{
	struct rlimit files;

	return getrlimit(RLIMIT_NOFILE, &files) != 0 ||
	       (uint64_t)fd + listener_reserve(files.rlim_cur) / 4 < files.rlim_cur;
}

/* The opener ends with a reset. That frees its port at once, and drops the batches that still wait. */
static void hand_to_mover(struct pipe_socket *socket)
{
	const struct linger linger = { .l_onoff = socket->pipe->wire.is_opener };
	/* A low total rate can keep a window closed for long. The full sync notices real silence. */
	const int no_timeout = 0;
	/* Without Nagle's algorithm, a source would fill the rest of a small window with short segments. */
	const int no_delay = !socket->pipe->wire.is_opener;

	socket->pipe->connection = socket;
	socket->task.fd = bus_channel_detach(socket->channel);
	socket->channel = NULL;
	if (socket->task.fd < 0 || !leaves_files(socket->task.fd) ||
	    setsockopt(socket->task.fd, IPPROTO_TCP, TCP_NODELAY, &no_delay, sizeof(int)) != 0 ||
	    setsockopt(socket->task.fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger)) != 0 ||
	    setsockopt(socket->task.fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &no_timeout, sizeof(int)) !=
		    0 ||
	    !movers_add(socket->all->movers, &socket->task))
		fail_socket(socket);
}

static void on_opened(void *context, struct bus_channel *channel)
{
	struct pipe_socket *socket = context;

	if (bus_channel_send(channel, socket->ticket, sizeof(socket->ticket)) == 0)
		hand_to_mover(socket);
	else
		fail_socket(socket);
}

static void on_ticket(void *context, struct bus_channel *channel __rte_unused, const uint8_t *bytes,
		      size_t size)
{
	struct pipe_socket *socket = context;

	socket->pipe = socket->all->accept(socket->all->context, socket->node, bytes, size);
	if (socket->pipe)
		hand_to_mover(socket);
	else
		destroy_socket(&socket->task);
}

static void on_closed(void *context, struct bus_channel *channel __rte_unused,
		      const struct bus_close *close __rte_unused)
{
	struct pipe_socket *socket = context;

	socket->channel = NULL;
	fail_socket(socket);
}

static const struct bus_channel_handlers handlers = { on_opened, on_ticket, on_closed };

static enum bus_refusal accept_channel(void *context, struct bus_channel *channel,
				       const struct bus_peer *peer, char *detail __rte_unused)
{
	struct pipe_socket *socket = create_socket(context, peer->id);

	if (!socket)
		return BUS_REFUSED_BUSY;
	socket->channel = channel;
	bus_channel_set_handlers(channel, &handlers, socket);
	return BUS_ACCEPTED;
}

/* ---- the host ---- */

static bool connect_pipe(void *context, struct pipe *pipe, uint64_t node, const uint8_t *ticket)
{
	struct pipe_sockets *all = context;
	struct pipe_socket *socket = create_socket(all, node);
	struct node_address address;

	if (!socket)
		return false;
	if (all->find_address(all->context, node, &address))
		socket->channel =
			bus_transport_open(all->bus, &address, SERVICE, &handlers, socket);
	if (!socket->channel) {
		destroy_socket(&socket->task);
		return false;
	}
	memcpy(socket->ticket, ticket, sizeof(socket->ticket));
	socket->pipe = pipe;
	pipe->connection = socket;
	return true;
}

static void wake_pipe(struct pipe *pipe)
{
	struct pipe_socket *socket = pipe->connection;

	if (!socket->channel)
		movers_wake(&socket->task);
	else if (pipe_is_ending(pipe))
		destroy_socket(&socket->task);
}

void pipe_sockets_shorten(struct pipe_sockets *sockets, uint64_t node)
{
	struct node_address address;

	if (!sockets->find_address(sockets->context, node, &address))
		return;
	bus_transport_shorten(sockets->bus, &address);
	for (const struct pipe_socket *socket = sockets->first; socket; socket = socket->next) {
		if (socket->node == node && !socket->channel && socket->pipe->wire.is_opener &&
		    !bus_socket_is_short(socket->task.fd))
			shutdown(socket->task.fd, SHUT_RDWR);
	}
}

static void shorten_pipes(void *context, uint64_t node)
{
	pipe_sockets_shorten(context, node);
}

struct pipe_host pipe_sockets_host(struct pipe_sockets *sockets)
{
	return (struct pipe_host){ connect_pipe, wake_pipe, shorten_pipes, sockets };
}

void pipe_sockets_tick(struct pipe_sockets *sockets, uint64_t now_ms)
{
	for (struct pipe_socket *socket = sockets->first, *next; socket; socket = next) {
		next = socket->next;
		if (socket->pipe)
			count_bytes(socket);
		else if (socket->ticket_due_ms == 0)
			socket->ticket_due_ms = now_ms + BUS_HANDSHAKE_MS;
		else if (now_ms >= socket->ticket_due_ms)
			destroy_socket(&socket->task);
	}
}

int pipe_sockets_start(struct pipe_sockets *sockets)
{
	return bus_transport_serve(sockets->bus, SERVICE, accept_channel, sockets);
}

void pipe_sockets_fini(struct pipe_sockets *sockets)
{
	for (struct pipe_socket *socket = sockets->first, *next; socket; socket = next) {
		next = socket->next;
		destroy_socket(&socket->task);
	}
}
