/* SPDX-License-Identifier: BSD-3-Clause */
/* Edge-triggered epoll: a connection costs one system call to read and one to write, and none to be waited for. */
#include "dataplane/memcached/memcached_front.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <rte_branch_prediction.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "dataplane/memcached/memcached_transfer.h"
#include "dataplane/worker/core_loop.h"
#include "dataplane/worker/core_sleep.h"

/* Events of one call, and connections that a turn serves. */
#define EVENTS_MAX 64u
#define ACCEPTS_MAX 16u
#define INPUT_SIZE 65536u
/* How often sockets are looked at while no client is connected, and connections for those that are idle. */
#define LOOK_MS 1u
#define IDLE_LOOK_MS 100u
#define LISTENERS_MAX 8u
/* A connection that stands still for so long is closed if others wait for what it holds. */
#define STALLED_MS 1000u
/* With 'spares_kernel': bytes that a socket takes beyond what its client has room for, and replies that are made before they are sent. */
#define UNSENT_SIZE 65536
#define STEP_SIZE (MEMCACHED_TRANSFER_OUTPUT_SIZE + MEMCACHED_STATS_SIZE_MAX)

/* Bytes that wait between two turns. */
struct held {
	uint8_t *bytes;
	size_t size;
};

struct connection {
	struct memcached_session session; /* first, so that it leads to the connection */
	int fd;
	bool is_readable;
	bool is_writable;
	bool is_shut;   /* the end of its input has arrived: no further event will tell it */
	bool has_ended; /* the client sends nothing more */
	bool is_lost;   /* nor does it read */
	bool is_listed; /* as one that is to be served */
	struct held input;
	struct held output;
	uint64_t active_ms;      /* when it last sent or read something */
	struct connection *next; /* that is to be served */
	struct connection *older;
	struct connection *younger;
};

/* Connections by their last activity. */
struct ages {
	struct connection *oldest;
	struct connection *youngest;
};

struct memcached_front {
	struct memcached_host host;
	struct memcached_counters counters;
	struct memcached_node *node;
	struct core *core;
	int epoll;
	int alarm; /* a timer that ends sleeps */
	bool is_alarm_set;
	uint64_t alarm_ms; /* when it rings, rounded down */
	bool has_served_since_alarm;
	int spare; /* descriptor that is given up to refuse a connection when there is no other */
	uint64_t held_size;
	uint64_t held_size_max;
	uint64_t looked_ms;
	uint64_t idle_looked_ms;
	uint64_t stalled_looked_ms;
	uint64_t turned_away_ms;
	uint32_t listener_count;
	int listeners[LISTENERS_MAX];
	uint32_t connection_count;
	bool has_served; /* in the last turn */
	struct connection *to_serve;
	struct connection *to_serve_last;
	struct ages open;
	struct ages lost; /* those that wait for answers nobody reads */
	uint8_t *input;
	uint8_t *output;
	size_t step_size; /* of 'output', which is filled while a client reads */
	int event_count;  /* fetched and not yet taken */
	struct epoll_event events[EVENTS_MAX];
};

/* What an event is about: a connection's address, or a descriptor and one of these. */
enum event_tag {
	EVENT_CONNECTION = 0,
	EVENT_LISTENER = 1,
	EVENT_ARRIVAL = 2, /* a connection that another worker has accepted */
	EVENT_BELL = 3,    /* only ends a sleep: mail, a datagram, the alarm */
	EVENT_TAGS = 3,    /* all bits */
};
#define EVENTS_OF_CONNECTION (EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET)

static bool watch(int epoll, int operation, int fd, uint32_t events, uint64_t data)
{
	struct epoll_event event = { .events = events, .data.u64 = data };

	return epoll_ctl(epoll, operation, fd, &event) == 0;
}

static uint64_t tag(int fd, enum event_tag tag)
{
	return (uint64_t)fd << 2 | tag;
}

/* ---- lists ---- */

static void serve_later(struct memcached_front *front, struct connection *connection)
{
	if (connection->is_listed)
		return;
	connection->is_listed = true;
	connection->next = NULL;
	if (front->to_serve)
		front->to_serve_last->next = connection;
	else
		front->to_serve = connection;
	front->to_serve_last = connection;
}

static void session_ready(struct memcached_session *session)
{
	serve_later(session->host->context, (struct connection *)session);
}

static void leave(struct ages *ages, struct connection *connection)
{
	*(connection->older ? &connection->older->younger : &ages->oldest) = connection->younger;
	*(connection->younger ? &connection->younger->older : &ages->youngest) = connection->older;
}

static void join(struct ages *ages, struct connection *connection, uint64_t now_ms)
{
	connection->active_ms = now_ms;
	connection->older = ages->youngest;
	connection->younger = NULL;
	*(ages->youngest ? &ages->youngest->younger : &ages->oldest) = connection;
	ages->youngest = connection;
}

/* For "stats conns"; 'client' 0: the descriptor is about to be closed. */
static void show(const struct memcached_front *front, int fd, uint64_t client)
{
	if ((uint32_t)fd >= MEMCACHED_PEERS_MAX)
		return;
	__atomic_store_n(&front->node->peers[fd].active_ms, front->core->now_ms, __ATOMIC_RELAXED);
	__atomic_store_n(&front->node->peers[fd].client, client, __ATOMIC_RELAXED);
}

static void note_activity(struct memcached_front *front, struct connection *connection)
{
	if (connection->active_ms == front->core->now_ms)
		return;
	if (connection->active_ms / 1000 != front->core->now_ms / 1000)
		show(front, connection->fd, connection->session.client);
	leave(&front->open, connection);
	join(&front->open, connection, front->core->now_ms);
}

/* ---- bytes that wait ---- */

static void drop_held(struct memcached_front *front, struct held *held)
{
	front->held_size -= held->size;
	free(held->bytes);
	*held = (struct held){ 0 };
}

/* Moves what waited to 'bytes'; returns its size. */
static size_t take_held(struct memcached_front *front, struct held *held, uint8_t *bytes)
{
	size_t size = held->size;

	if (likely(size == 0))
		return 0;
	memcpy(bytes, held->bytes, size);
	drop_held(front, held);
	return size;
}

/* False: there is no memory. */
static bool hold(struct memcached_front *front, struct held *held, const uint8_t *bytes,
		 size_t size)
{
	if (likely(size == 0))
		return true;
	held->bytes = malloc(size);
	if (!held->bytes)
		return false;
	memcpy(held->bytes, bytes, size);
	held->size = size;
	front->held_size += size;
	return true;
}

/* ---- the life of a connection ---- */

static void count(struct memcached_front *front, enum memcached_counter counter)
{
	memcached_count(&front->counters, counter);
}

static uint64_t client_of(const struct sockaddr_storage *address)
{
	struct sockaddr_in internet;

	if (address->ss_family != AF_INET)
		return MEMCACHED_CLIENT_UNIX;
	memcpy(&internet, address, sizeof(internet));
	return memcached_client_of(ntohl(internet.sin_addr.s_addr), ntohs(internet.sin_port));
}

/* getpeername() would not tell of a client that has gone, though its commands are still to be read. */
static uint64_t client_at(int fd)
{
	struct sockaddr_storage address = { 0 };
	socklen_t size = sizeof(struct sockaddr_in);

	getsockopt(fd, SOL_SOCKET, SO_PEERNAME, &address, &size);
	return client_of(&address);
}

static void count_rejected(struct memcached_front *front, enum memcached_refusal_kind kind,
			   uint64_t client, const char *answer)
{
	count(front, MEMCACHED_COUNT_REJECTED_CONNECTIONS);
	memcached_refusal_note(&front->host.refusals[kind], client, answer ? answer : "none");
}

static void count_slow(struct memcached_front *front, const struct connection *connection)
{
	count(front, MEMCACHED_COUNT_SLOW_KICKS);
	memcached_refusal_note(&front->host.refusals[MEMCACHED_REFUSAL_SLOW],
			       connection->session.client, "none");
}

/* Takes the descriptor. */
static void open_connection(struct memcached_front *front, int fd, int operation)
{
	const struct memcached_limits *limits = &front->node->limits;
	struct connection *connection = calloc(1, sizeof(*connection));
	const uint64_t client = client_at(fd);
	const int on = 1, unsent = UNSENT_SIZE;

	if (!connection ||
	    !watch(front->epoll, operation, fd, EVENTS_OF_CONNECTION, (uintptr_t)connection)) {
		free(connection);
		close(fd);
		__atomic_sub_fetch(&front->node->connection_count, 1, __ATOMIC_RELAXED);
		count_rejected(front, MEMCACHED_REFUSAL_TOO_MANY, client, NULL);
		return;
	}
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)); /* fails for Unix sockets */
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
	if (limits->spares_kernel)
		setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof(unsent));
	connection->fd = fd;
	memcached_session_init(&connection->session, &front->host, limits->line_size_max,
			       front->core->shared->value_size_max);
	connection->session.client = client;
	show(front, fd, client);
	join(&front->open, connection, front->core->now_ms);
	front->connection_count++;
	count(front, MEMCACHED_COUNT_TOTAL_CONNECTIONS);
}

/* The socket is closed at once, the rest when no operation is on its way. */
static void lose(struct memcached_front *front, struct connection *connection)
{
	if (connection->is_lost)
		return;
	connection->is_lost = true;
	show(front, connection->fd, 0);
	close(connection->fd);
	leave(&front->open, connection);
	join(&front->lost, connection, front->core->now_ms);
	drop_held(front, &connection->input);
	drop_held(front, &connection->output);
	count(front, MEMCACHED_COUNT_CLOSED_CONNECTIONS);
	__atomic_sub_fetch(&front->node->connection_count, 1, __ATOMIC_RELAXED);
	serve_later(front, connection);
}

static void end_lost(struct memcached_front *front, struct connection *connection)
{
	if (connection->session.open_count > 0)
		return;
	memcached_session_fini(&connection->session);
	leave(&front->lost, connection);
	front->connection_count--;
	free(connection);
}

/* ---- reading and writing ---- */

/* A worker that is to stop reads nothing more. */
static bool may_read(const struct memcached_front *front, const struct connection *connection)
{
	return connection->is_readable && likely(front->core->command_seen == CORE_RUN);
}

/* Reads behind the 'size' bytes of input that wait already; returns how many there are then. */
static size_t read_more(struct memcached_front *front, struct connection *connection, size_t size)
{
	size_t room = INPUT_SIZE - size;
	ssize_t count_read;

	if (!may_read(front, connection) || connection->session.is_over || room == 0)
		return size;
	count_read = recv(connection->fd, front->input + size, room, 0);
	if (count_read > 0) {
		connection->is_readable = (size_t)count_read == room || connection->is_shut;
		memcached_count_add(&front->counters, MEMCACHED_COUNT_BYTES_READ,
				    (uint64_t)count_read);
		note_activity(front, connection);
		return size + (size_t)count_read;
	}
	if (count_read == 0 || (errno != EAGAIN && errno != EINTR))
		connection->has_ended = true;
	connection->is_readable = count_read < 0 && errno == EINTR;
	return size;
}

/* Sends the first 'size' bytes of 'output', and moves the rest to its front. */
static void write_some(struct memcached_front *front, struct connection *connection,
		       struct memcached_output *output, size_t size)
{
	ssize_t sent = 0;

	if (size > 0 && connection->is_writable)
		sent = send(connection->fd, output->bytes, size, MSG_NOSIGNAL);
	if (sent < 0 && errno != EAGAIN && errno != EINTR) {
		lose(front, connection);
		return;
	}
	if (sent <= 0) {
		connection->is_writable &= size == 0;
		return;
	}
	connection->is_writable = (size_t)sent == size;
	memcached_count_add(&front->counters, MEMCACHED_COUNT_BYTES_WRITTEN, (uint64_t)sent);
	note_activity(front, connection);
	output->used -= (size_t)sent;
	if (output->used > 0)
		memmove(output->bytes, output->bytes + sent, output->used);
}

/* A reply without its end is kept as long as there is room: an error may take its place. */
static void write_output(struct memcached_front *front, struct connection *connection,
			 struct memcached_output *output, bool is_full)
{
	struct memcached_session *session = &connection->session;

	if (is_full && session->gathered == output->used)
		session->gathered = 0;
	write_some(front, connection, output, output->used - session->gathered);
}

/* ---- serving ---- */

/* A client that does not read keeps only bytes, which make_room() limits. Entries and parcels are few, and all clients need them. */
static void settle(const struct memcached_front *front, struct connection *connection,
		   struct memcached_output *output)
{
	if (connection->is_lost || connection->is_writable)
		return;
	output->size = front->node->limits.output_size_max + MEMCACHED_SETTLED_SIZE;
	memcached_session_settle(&connection->session, output);
}

/* Lets the session go on until it has to wait. Returns how many bytes of input are done with. */
static size_t run(struct memcached_front *front, struct connection *connection, size_t size,
		  struct memcached_output *output)
{
	size_t done = 0;

	while (!memcached_session_run(&connection->session, front->input, size, &done, output)) {
		write_output(front, connection, output, true);
		if (connection->is_lost || !connection->is_writable) {
			settle(front, connection, output);
			break;
		}
	}
	return done;
}

/* Whether it waits for nothing but parcels or entries that others use. */
static bool lacks_room(const struct connection *connection)
{
	const struct memcached_session *session = &connection->session;

	/* Gathered output waits for the rest of its reply, so no event of the socket follows it. */
	return session->is_starved ||
	       (connection->input.size >= session->parser.need && !session->first &&
		connection->output.size == session->gathered);
}

/* Whether it waits for the client alone. */
static bool wants_input(const struct connection *connection)
{
	return !connection->session.first || memcached_session_is_filling(&connection->session);
}

static bool is_finished(const struct connection *connection)
{
	const struct memcached_session *session = &connection->session;

	return (connection->has_ended || session->is_over) && wants_input(connection) &&
	       session->open_count == 0 && connection->output.size == 0 &&
	       (session->is_over || connection->input.size < session->parser.need);
}

static size_t held_size_of(const struct connection *connection)
{
	return connection->input.size + connection->output.size;
}

/* Makes room for 'size' bytes of 'connection' by closing the one that holds most, if that holds as many. False: there is no room. */
static bool make_room(struct memcached_front *front, struct connection *connection, size_t size)
{
	struct connection *largest = connection; /* holds nothing while it is served */

	if (likely(front->held_size + size <= front->held_size_max))
		return true;
	for (struct connection *other = front->open.oldest; other; other = other->younger) {
		if (held_size_of(other) > held_size_of(largest))
			largest = other;
	}
	if (held_size_of(largest) < size)
		return false;
	count_slow(front, largest);
	lose(front, largest);
	return true;
}

/* Keeps what could not be read or written now. False: too much waits, and this connection would hold most. */
static bool hold_rest(struct memcached_front *front, struct connection *connection,
		      const uint8_t *input, size_t input_size,
		      const struct memcached_output *output)
{
	if (make_room(front, connection, input_size + output->used) &&
	    hold(front, &connection->input, input, input_size) &&
	    hold(front, &connection->output, output->bytes, output->used))
		return true;
	count_slow(front, connection);
	return false;
}

/* Whether replies wait for the client to read earlier ones. */
static bool is_behind(const struct connection *connection)
{
	return connection->output.size > connection->session.gathered;
}

/* Sends those replies, or adds the answers that have come since. Returns whether all are sent. */
static __attribute__((noinline)) bool catch_up(struct memcached_front *front,
					       struct connection *connection)
{
	const struct memcached_session *session = &connection->session;
	struct memcached_output output = { .bytes = front->output };
	size_t size;

	if (!connection->is_writable && (!session->first || session->open_count > 0))
		return false;
	if (!connection->is_writable && session->first->is_large) {
		settle(front, connection,
		       &output); /* adds no reply, so what is held stays where it is */
		return false;
	}
	output.used = take_held(front, &connection->output, front->output);
	size = take_held(front, &connection->input, front->input);
	write_output(front, connection, &output, false);
	settle(front, connection, &output);
	if (!connection->is_lost && !hold_rest(front, connection, front->input, size, &output))
		lose(front, connection);
	return !connection->is_lost && connection->is_writable;
}

/* Returns whether it has something to do at once. */
static bool serve(struct memcached_front *front, struct connection *connection)
{
	struct memcached_output output = { .bytes = front->output, .size = front->step_size };
	size_t size, done;

	/* who does not read is not read */
	if (unlikely(is_behind(connection)) && !catch_up(front, connection))
		return connection->is_lost ||
		       (connection->session.first && connection->session.is_starved);
	output.used = take_held(front, &connection->output, front->output);
	size = read_more(front, connection, take_held(front, &connection->input, front->input));
	done = run(front, connection, size, &output);
	if (!connection->is_lost)
		write_output(front, connection, &output, false);
	if (!connection->is_lost &&
	    (!hold_rest(front, connection, front->input + done, size - done, &output) ||
	     is_finished(connection)))
		lose(front, connection);
	return connection->is_lost || lacks_room(connection) ||
	       (may_read(front, connection) && connection->is_writable && wants_input(connection));
}

/* Those that are listed now; who is listed meanwhile comes next turn. */
static uint32_t serve_listed(struct memcached_front *front)
{
	struct connection *connection = front->to_serve;
	uint32_t served = 0;

	front->to_serve = NULL;
	for (struct connection *next; connection; connection = next, served++) {
		bool goes_on = false;

		next = connection->next;
		if (likely(!connection->is_lost))
			goes_on = serve(front, connection); /* is not listed by its own answers */
		connection->is_listed = false;
		if (goes_on)
			serve_later(front, connection);
		else if (connection->is_lost)
			end_lost(front, connection);
	}
	return served;
}

/* Clients that send one command at a time share a lookup, so that their cache misses overlap: all are read first, then all are answered. */
static uint32_t serve_together(struct memcached_front *front)
{
	uint32_t served;

	if (!front->to_serve || !front->to_serve->next)
		return serve_listed(front);
	front->host.is_gathering = true;
	served = serve_listed(front);
	front->host.is_gathering = false;
	core_client_send(front->host.client, CORE_CLIENT_SELF);
	return served + serve_listed(front);
}

/* ---- accepting ---- */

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
	count_rejected(front, kind, client_at(fd), text);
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
		open_connection(front, fd, EPOLL_CTL_ADD);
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

static void accept_some(struct memcached_front *front, int listener)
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

/* ---- before the node ends ---- */

/* Who connects from here on is refused, and tries another node. */
static void stop_listening(struct memcached_front *front)
{
	while (front->listener_count > 0) {
		int fd = front->listeners[--front->listener_count];

		epoll_ctl(front->epoll, EPOLL_CTL_DEL, fd, NULL);
		shutdown(fd, SHUT_RDWR);
	}
}

/* Whether the client has all its answers and has asked for nothing since. */
static bool is_at_rest(const struct connection *connection)
{
	const struct memcached_session *session = &connection->session;
	uint8_t byte;

	return !connection->is_listed && !connection->is_readable && !session->first &&
	       session->open_count == 0 && connection->input.size == 0 &&
	       connection->output.size == 0 &&
	       recv(connection->fd, &byte, sizeof(byte), MSG_PEEK | MSG_DONTWAIT) < 0;
}

/* Closes connections between two commands, so that a command without an answer was not carried out. */
static void turn_away(struct memcached_front *front)
{
	struct connection *connection = front->open.oldest;

	if (likely(!front->core->route->turns_away) || front->core->now_ms == front->turned_away_ms)
		return;
	front->turned_away_ms = front->core->now_ms;
	stop_listening(front);
	while (connection) {
		struct connection *younger = connection->younger;

		if (is_at_rest(connection))
			lose(front, connection);
		connection = younger;
	}
}

/* ---- turns ---- */

static void take_event(struct memcached_front *front, const struct epoll_event *event)
{
	struct connection *connection = (struct connection *)(uintptr_t)event->data.u64;
	int fd = (int)(event->data.u64 >> 2);

	switch (event->data.u64 & EVENT_TAGS) {
	case EVENT_LISTENER:
		accept_some(front, fd);
		return;
	case EVENT_ARRIVAL:
		open_connection(front, fd, EPOLL_CTL_MOD);
		return;
	case EVENT_BELL:
		front->is_alarm_set &= fd != front->alarm;
		return;
	default:
		break;
	}
	if (event->events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR))
		connection->is_shut = true;
	if (event->events & (EPOLLIN | EPOLLRDHUP | EPOLLHUP | EPOLLERR))
		connection->is_readable = true;
	if (event->events & (EPOLLOUT | EPOLLHUP | EPOLLERR))
		connection->is_writable = true;
	serve_later(front, connection);
}

static void fetch_events(struct memcached_front *front, int timeout_ms)
{
	front->event_count = epoll_wait(front->epoll, front->events, EVENTS_MAX, timeout_ms);
}

static bool has_to_fetch(const struct memcached_front *front)
{
	if (front->event_count > 0)
		return false;
	if (front->connection_count == 0)
		return front->core->now_ms >= front->looked_ms + LOOK_MS;
	/* a core that has finished its work is about to sleep, and gets its events by that */
	return !front->has_served || front->to_serve || !core_sleep_is_in_guest(front->core);
}

static void take_events(struct memcached_front *front)
{
	if (has_to_fetch(front)) {
		front->looked_ms = front->core->now_ms;
		fetch_events(front, 0);
	}
	for (int i = 0; i < front->event_count; i++)
		take_event(front, &front->events[i]);
	front->event_count = 0;
}

static void end_idle(struct memcached_front *front)
{
	uint32_t idle_ms = front->node->limits.idle_ms;

	if (idle_ms == 0 || front->core->now_ms < front->idle_looked_ms + IDLE_LOOK_MS)
		return;
	front->idle_looked_ms = front->core->now_ms;
	while (front->open.oldest &&
	       front->open.oldest->active_ms + idle_ms <= front->core->now_ms) {
		count(front, MEMCACHED_COUNT_IDLE_KICKS);
		lose(front, front->open.oldest);
	}
}

/* Whether something is short that an upload holds: memory, or an entry. */
static bool needs_uploads_room(const struct memcached_host *host)
{
	return host->lacks_memory || host->free_count < MEMCACHED_COMMAND_ENTRIES_MAX;
}

/* Whether it has replies that settle() could not take, or room for a large value that others lack, and waits for its client alone. */
static bool is_in_the_way(const struct connection *connection, bool ends_uploads)
{
	const struct memcached_session *session = &connection->session;

	return session->open_count == 0 &&
	       ((ends_uploads && memcached_session_is_filling(session)) ||
		(session->first && is_behind(connection)));
}

/* Makes room where a client has left off in the midst of a large value. */
static void end_stalled(struct memcached_front *front)
{
	uint64_t now_ms = front->core->now_ms;
	struct connection *connection = front->open.oldest;
	bool ends_uploads = needs_uploads_room(&front->host);

	if (now_ms < front->stalled_looked_ms + IDLE_LOOK_MS)
		return;
	front->stalled_looked_ms = now_ms;
	if (!ends_uploads && !core_client_is_full(front->host.client))
		return;
	front->host.lacks_memory = false;
	while (connection && connection->active_ms + STALLED_MS <= now_ms) {
		struct connection *younger = connection->younger;

		if (is_in_the_way(connection, ends_uploads)) {
			count_slow(front, connection);
			lose(front, connection);
		}
		connection = younger;
	}
}

static uint32_t turn(void *context)
{
	struct memcached_front *front = context;
	uint32_t served;

	take_events(front);
	served = serve_together(front);
	front->has_served = served > 0;
	front->has_served_since_alarm |= served > 0;
	end_idle(front);
	end_stalled(front);
	turn_away(front);
	core_client_poll(front->host.client);
	if (core_client_open(front->host.client) > 0)
		core_client_send(front->host.client, CORE_CLIENT_ALL);
	return served;
}

static void answer(void *context, struct rte_mbuf *mbuf)
{
	struct memcached_front *front = context;

	core_client_answer(front->host.client, mbuf);
}

static uint64_t due_ms(void *context)
{
	const struct memcached_front *front = context;
	const struct connection *oldest = front->open.oldest;
	uint32_t idle_ms = front->node->limits.idle_ms;

	if (front->to_serve)
		return 0;
	if (core_client_open(front->host.client) > 0 || front->host.lacks_memory ||
	    (oldest && front->turned_away_ms == front->core->now_ms))
		return front->core->now_ms;
	if (!oldest || idle_ms == 0)
		return UINT64_MAX;
	return RTE_MAX(oldest->active_ms + idle_ms, front->idle_looked_ms + IDLE_LOOK_MS);
}

/* A sleep with its own time-out programs the CPU's timer twice, which is slow in a virtual machine. One alarm serves many sleeps. */
static void set_alarm(struct memcached_front *front, uint32_t ns)
{
	uint64_t alarm_ms = front->core->now_ms + ns / 1000000u;
	const struct itimerspec time = {
		.it_value.tv_nsec =
			front->has_served_since_alarm ? RTE_MAX(ns, CORE_NAP_NS_MAX) : ns,
	};

	if (front->is_alarm_set && front->alarm_ms <= alarm_ms)
		return;
	front->is_alarm_set = timerfd_settime(front->alarm, 0, &time, NULL) == 0;
	front->alarm_ms = alarm_ms;
	front->has_served_since_alarm = false;
}

static void wait_for_events(void *context, uint32_t ns)
{
	struct memcached_front *front = context;

	if (ns > 0)
		set_alarm(front, ns);
	fetch_events(front, ns > 0 && front->is_alarm_set ? -1 : 0);
}

/* ---- life ---- */

static uint8_t *tell_stats(struct memcached_host *host, const char *argument, uint8_t *at)
{
	const struct memcached_front *front = host->context;

	return memcached_stats_write(front->node, argument, at);
}

static uint8_t *tell_servers(struct memcached_session *session, uint8_t *at)
{
	const struct memcached_front *front = session->host->context;
	struct sockaddr_storage address = { 0 };
	socklen_t size = sizeof(address);

	getsockname(((struct connection *)session)->fd, (struct sockaddr *)&address, &size);
	return memcached_servers_write(front->node, client_of(&address), at);
}

/* Edge-triggered, so that they need not be read. */
static bool watch_bell(const struct memcached_front *front, int fd)
{
	return fd >= 0 &&
	       watch(front->epoll, EPOLL_CTL_ADD, fd, EPOLLIN | EPOLLET, tag(fd, EVENT_BELL));
}

/* Where the core sleeps in wait_for_events(). */
static bool watch_core(const struct memcached_front *front)
{
	const struct core *core = front->core;
	int fd;

	if (!core->bell.is_open || !core_sleep_is_in_guest(core))
		return true;
	fd = core_sleep_port_fd(core);
	return watch_bell(front, core->bell.fd) &&
	       (fd < 0 || watch(front->epoll, EPOLL_CTL_ADD, fd, EPOLLIN, tag(fd, EVENT_BELL)));
}

static int make(struct memcached_front *front)
{
	const struct memcached_limits *limits = &front->node->limits;
	uint64_t seed;

	if (limits->line_size_max + front->core->shared->value_size_max + 2 > INPUT_SIZE)
		return -EINVAL;
	front->epoll = epoll_create1(EPOLL_CLOEXEC);
	front->spare = epoll_create1(EPOLL_CLOEXEC);
	front->alarm = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
	if (front->epoll < 0 || front->spare < 0 || !watch_bell(front, front->alarm))
		return -errno;
	front->input = malloc(INPUT_SIZE);
	front->output = malloc(limits->output_size_max + MEMCACHED_SETTLED_SIZE);
	front->step_size = limits->spares_kernel ? RTE_MIN(limits->output_size_max, STEP_SIZE)
						 : limits->output_size_max;
	if (!front->input || !front->output)
		return -ENOMEM;
	if (getrandom(&seed, sizeof(seed), 0) != (ssize_t)sizeof(seed))
		return -EIO;
	return memcached_host_init(&front->host, seed);
}

int memcached_front_create(struct memcached_node *node, struct core *core)
{
	struct memcached_front *front = aligned_alloc(64, sizeof(*front));
	int result;

	if (!front)
		return -ENOMEM;
	memset(front, 0, sizeof(*front));
	front->node = node;
	front->core = core;
	front->epoll = -1;
	front->spare = -1;
	front->alarm = -1;
	/* However small the node is, one client may have all that its own limits allow. */
	front->held_size_max = RTE_MAX(node->limits.held_size_max,
				       (uint64_t)INPUT_SIZE + node->limits.output_size_max +
					       MEMCACHED_SETTLED_SIZE);
	front->host = (struct memcached_host){ .core = core,
					       .counters = &front->counters,
					       .users = &node->users,
					       .ready = session_ready,
					       .stats = tell_stats,
					       .servers = tell_servers,
					       .forbids_flush = node->settings.forbids_flush,
					       .forbids_listing = node->settings.forbids_listing,
					       .large_size_max = node->limits.held_size_max,
					       .context = front };
	result = make(front);
	core->guest = (struct core_guest){
		.turn = turn,
		.answer = answer,
		.due_ms = due_ms,
		.wait = wait_for_events,
		.fd = front->epoll,
		.context = front,
	};
	if (result == 0 && !watch_core(front))
		result = -errno;
	if (result != 0) {
		memcached_front_destroy(front);
		return result;
	}
	node->fronts[node->front_count++] = front;
	return 0;
}

static void close_all(struct memcached_front *front)
{
	struct connection *connection, *younger;

	while (front->open.oldest)
		lose(front, front->open.oldest);
	for (connection = front->lost.oldest; connection; connection = younger) {
		younger = connection->younger;
		memcached_session_fini(&connection->session);
		free(connection);
	}
}

void memcached_front_destroy(struct memcached_front *front)
{
	if (!front)
		return;
	close_all(front);
	memcached_host_fini(&front->host);
	if (front->epoll >= 0)
		close(front->epoll);
	if (front->spare >= 0)
		close(front->spare);
	if (front->alarm >= 0)
		close(front->alarm);
	free(front->input);
	free(front->output);
	front->core->guest = (struct core_guest){ 0 };
	free(front);
}

const struct memcached_counters *memcached_front_counters(const struct memcached_front *front)
{
	return &front->counters;
}

const struct memcached_refusal *memcached_front_refusals(const struct memcached_front *front)
{
	return front->host.refusals;
}
