/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds the state of a front's sockets. It is private to five files: front_loop.c waits for events,
 * front_accept.c admits clients, front_connection.c serves them, front_stall.c closes those that
 * hold others up, and front_pressure.c slows them down while a cache lacks memory.
 *
 * Only the front's thread uses it. Other threads only add descriptors to its epoll.
 */
#ifndef DATAPLANE_FRONT_FRONT_STATE_H
#define DATAPLANE_FRONT_FRONT_STATE_H

#include <sys/epoll.h>
#include <sys/queue.h>
#include <sys/socket.h>

#include "dataplane/front/front.h"
#include "dataplane/front/front_host.h"
#include "dataplane/front/front_ring.h"
#include "storage/memory/memory_gauge.h"

/* One call of epoll_wait() fetches at most so many events. */
#define EVENTS_MAX 64u
#define INPUT_SIZE 65536u
/* At these intervals the front looks for idle connections, and for shortages that stalled ones
 * cause.
 */
#define IDLE_LOOK_MS 100u
#define STALL_LOOK_MS 5u
/* Each dialect, or variant of one, has up to eight listeners without TLS and eight with it. */
#define LISTENERS_MAX (2 * 8u * FRONT_VARIANTS)

/* This keeps a connection's unparsed input or unsent output between two turns. */
struct held {
	uint8_t *bytes;
	size_t size;
};

/* A spool buffers the commands of a client that keeps sending without reading. They come after the
 * connection's held input.
 */
struct spool {
	struct spool_piece *first;
	struct spool_piece *last;
	/* The buffered input takes this many bytes, including the headers of its pieces. */
	size_t size;
};

struct connection {
	int fd;
	bool is_readable;
	bool is_writable;
	/* epoll has reported the end of the input, and will not report it again. */
	bool is_shut;
	/* The client sends nothing more. */
	bool has_ended;
	/* The client has gone, and its replies are dropped while its writes go on. */
	bool drops_replies;
	/* The socket is closed. The struct remains until the commands that have begun are finished. */
	bool is_lost;
	/* The connection is in the front's list 'to_serve'. */
	bool is_listed;
	/* The output is held back, to be sent together with further replies of the same pipeline.
	 */
	bool is_collecting;
	/* All unanswered commands came in one read, so the client probably waits for all their
	 * replies.
	 */
	bool has_one_batch;
	/* The last input had at least BATCH_READ_SIZE bytes, so the next read is not batched with
	 * those of other connections.
	 */
	bool sends_much;
	/* Since 'active_ms', front_stall.c has found little memory in the socket. */
	bool holds_little;
	/* The client has sent or read so many bytes since 'progress_ms'. */
	uint32_t moved_size;
	/* This is the connection's TLS stream, or NULL without TLS. */
	struct tls_stream *tls;
	/* This is the connection's unprocessed result of a batched read, or NULL. */
	const struct front_ring_call *read;
	struct held input;
	struct held output;
	struct spool spool;
	/* The client last sent or read something at this time. */
	uint64_t active_ms;
	/* At this time the client had last sent or read enough not to count as stalled. It is
	 * updated only while memory or reply slots are short.
	 */
	uint64_t progress_ms;
	/* This is the next connection in the front's list of those that are to be served. */
	struct connection *next;
	LIST_ENTRY(connection) collecting;
	struct connection *older;
	struct connection *younger;
	/* This comes last, because the rest of the dialect's session follows it. */
	struct front_session session;
};

LIST_HEAD(connections, connection);

/* This lists connections in the order of their last activity. */
struct ages {
	struct connection *oldest;
	struct connection *youngest;
};

/* Reads and writes of up to this many bytes share a system call with those of other sockets. Longer
 * ones would gain little, and be copied once more.
 */
#define BATCH_READ_SIZE 1024u
#define BATCH_WRITE_SIZE 4096u

/* The short reads and writes of the connections that are served in one pass. */
struct socket_batch {
	bool is_open;
	uint32_t write_count;
	uint32_t output_size;
	struct connection *writers[FRONT_RING_CALLS_MAX];
	struct front_ring_call writes[FRONT_RING_CALLS_MAX];
	/* TLS has added so many bytes to each write, which the counters leave out. */
	uint32_t overheads[FRONT_RING_CALLS_MAX];
	struct front_ring_call reads[FRONT_RING_CALLS_MAX];
	uint8_t input[FRONT_RING_CALLS_MAX][BATCH_READ_SIZE];
	uint8_t output[16 * BATCH_WRITE_SIZE];
};

/* This is what a front knows of the node's memory. front_pressure.c explains it. */
struct front_pressure {
	/* The front may read and write so many more bytes before it needs a new measurement. */
	int64_t allowance;
	/* The front has served or accepted a client since its last look. */
	bool has_worked;
	bool is_short;
	uint32_t stale_looks;
	uint32_t ample_looks;
	/* The last reading had this serial, and was taken at this time. */
	uint64_t serial;
	uint64_t read_ms;
	uint64_t short_since_ms;
	/* The node must free so many bytes, by closing connections that have stalled for so long. */
	uint64_t missing_size;
	uint32_t stalled_ms;
	/* The connections have taken about so much of the heap at most, since the gauge last heard
	 * that they had freed some.
	 */
	uint64_t heap_size_max;
};

struct front {
	struct front_host host;
	struct front_node *node;
	struct core *core;
	int epoll;
	/* This timerfd wakes the thread from epoll_wait(). */
	int alarm;
	bool is_alarm_set;
	/* The timer that wakes the thread expires at this time, rounded down. */
	uint64_t alarm_ms;
	bool has_served_since_alarm;
	/* When descriptors run out, this one is closed, so that a client can be accepted and
	 * refused.
	 */
	int spare;
	uint64_t held_size;
	uint64_t held_size_max;
	struct front_pressure pressure;
	uint64_t looked_ms;
	uint64_t idle_looked_ms;
	uint64_t stalled_looked_ms;
	uint64_t scanned_ms;
	uint64_t hasty_until_ms;
	/* This many bytes of 'held_size' are no socket data, but entries of waiting commands and
	 * answers that were copied out of datagrams.
	 */
	uint64_t aside_size;
	uint64_t turned_away_ms;
	struct census *census;
	uint64_t counted_ms;
	/* The clients were last counted with the set of users that has this serial number. */
	uint64_t counted_users_serial;
	/* A client was last seen to be active or to leave at this time. It tells whether the list
	 * of the busiest clients needs an update.
	 */
	uint64_t changed_ms;
	/* The published list of the busiest clients covers a period that began at this time. */
	uint64_t shown_since_ms;
	/* These are the values for front_read_gap_ms() from the current census and the last one.
	 * Access to the latter is atomic.
	 */
	uint32_t gap_ms, shown_gap_ms;
	uint32_t listener_count;
	int listeners[LISTENERS_MAX];
	/* These are the epoll data of the listeners whose clients wait until there is memory. */
	uint32_t paused_count;
	uint64_t paused[LISTENERS_MAX];
	uint32_t connection_count;
	/* So many connections are open here, or on their way here. Access is atomic. */
	uint32_t dealt_count;
	/* A client sends commands without reading replies, and no memory is free to buffer them. */
	bool has_unread_pipelines;
	/* A connection in 'to_serve' can make progress, so the thread must not sleep. */
	bool has_work;
	struct connection *to_serve;
	struct connection *to_serve_last;
	/* These connections hold short replies back, to send them together with later ones. */
	struct connections collecting;
	/* At this time the connections in 'collecting' send the replies that they hold back. */
	uint64_t collects_until_ms;
	struct ages open;
	/* These connections are closed, but still have requests under way. */
	struct ages lost;
	uint8_t *input;
	uint8_t *output;
	/* The output is filled up to this size before it is written to the socket. */
	size_t chunk_size;
	/* So many events were fetched and not yet handled. */
	int event_count;
	struct epoll_event events[EVENTS_MAX];
	/* This io_uring carries out the calls of 'batch'. It is NULL if it is off or forbidden. */
	struct front_ring *ring;
	struct socket_batch batch;
};

/* The low bits of an epoll event's data say what it is about. The other bits hold a file descriptor
 * or a pointer.
 */
enum event_tag {
	/* The event has a pointer to a connection. */
	EVENT_CONNECTION = 0,
	EVENT_LISTENER = 1,
	/* The event has the descriptor of a connection that another thread has accepted. */
	EVENT_INCOMING = 2,
	/* The event only wakes the thread, for mail, a datagram or the timer. */
	EVENT_BELL = 3,
	EVENT_TLS_LISTENER = 4,
	/* A TLS handshake has ended, and the event points to its struct front_incoming. */
	EVENT_TLS_INCOMING = 5,
	/* This mask selects the enum event_tag in an epoll event's data. */
	EVENT_TAGS = 7,
};
#define EVENT_FD_SHIFT 3
#define EVENTS_OF_CONNECTION (EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET)

static inline bool watch(int epoll, int operation, int fd, uint32_t events, uint64_t data)
{
	struct epoll_event event = { .events = events, .data.u64 = data };

	return epoll_ctl(epoll, operation, fd, &event) == 0;
}

static inline uint64_t tag(int fd, enum event_tag tag)
{
	return (uint64_t)fd << EVENT_FD_SHIFT | tag;
}

/* The epoll data of a listener or a new connection has the dialect's number from this bit on. */
#define EVENT_DIALECT_SHIFT 40
static inline uint64_t tag_with(int fd, enum event_tag kind, uint32_t dialect)
{
	return (uint64_t)dialect << EVENT_DIALECT_SHIFT | tag(fd, kind);
}

static inline int fd_of_tag(uint64_t data)
{
	return (int)(uint32_t)(data >> EVENT_FD_SHIFT);
}

static inline struct front_incoming *incoming_of(const struct epoll_event *event)
{
	return (void *)(uintptr_t)(event->data.u64 & ~(uint64_t)EVENT_TAGS);
}

/* Schedules the connection for the next turn, without keeping the thread from sleeping first. */
static inline void serve_some_time(struct front *front, struct connection *connection)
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

static inline void serve_later(struct front *front, struct connection *connection)
{
	front->has_work = true;
	serve_some_time(front, connection);
}

/* Whether replies wait for the client to read earlier ones. */
static inline bool is_behind(const struct connection *connection)
{
	return connection->output.size > connection->session.gathered;
}

static inline bool wants_to_be_read_ahead(const struct connection *connection)
{
	return connection->session.dialect->reads_ahead && connection->is_readable &&
	       !connection->is_writable;
}

/* Returns how many bytes the front may buffer at present. */
static inline uint64_t held_limit_of(const struct front *front)
{
	return front->held_size_max + front->host.pools.memory.loan_size;
}

static inline uint64_t held_size_of(const struct connection *connection)
{
	return connection->input.size + connection->output.size + connection->spool.size;
}

/* ---- front_stall.c ---- */

/* Checks for shortages, and closes stalled connections. Call it every STALL_LOOK_MS while the
 * thread is awake.
 */
void front_stall_look(struct front *front);

/* Frees this front's share of 'missing_size' in struct front_pressure. The connections that have
 * stalled longest go first.
 */
void front_stall_free_sockets(struct front *front);

/* ---- front_pressure.c ---- */

/* Takes the latest measurement of the node's memory. Call it every STALL_LOOK_MS while the thread
 * is awake.
 */
void front_pressure_look(struct front *front);

/* Only front_pressure_admits() calls this. */
bool front_pressure_renew(struct front *front);

/* Whether the front may serve another connection now. */
static inline bool front_pressure_admits(struct front *front)
{
	return likely(front->pressure.allowance > 0) || front_pressure_renew(front);
}

/* ---- front_connection.c ---- */

/* Records a socket's local address for the statistics, and returns it. */
struct node_address front_show_server(const struct front *front, int fd);

void front_count_rejected(struct front *front, const struct front_dialect *dialect,
			  enum front_refusal_kind kind, struct node_address client,
			  const char *answer);

/* Creates a connection, which then owns 'fd' and 'tls'. 'operation' is for epoll_ctl(). */
void front_connection_open(struct front *front, const struct front_dialect *dialect, int fd,
			   struct tls_stream *tls, int operation);

/* Adds the connection's requests and memory to the count of the busiest clients. */
void front_connection_count(struct front *front, struct connection *connection);

/* Closes the socket at once. The connection is freed when its requests have ended. */
void front_connection_lose(struct front *front, struct connection *connection);

/* Serves the ready connections, and returns how many. All are read before any is answered, so that
 * the cache misses of their lookups overlap.
 */
uint32_t front_connections_serve(struct front *front);

#define BUFFERS "closed: it held unread replies or commands"

/* Closes a connection that holds up other clients, and logs 'name' as the reason. */
void front_connection_kick(struct front *front, struct connection *connection, const char *name);

void front_connections_close(struct front *front);

/* ---- front_accept.c ---- */

void front_accept_some(struct front *front, const struct front_dialect *dialect, int listener,
		       bool is_tls);

/* Begins to serve a connection after its TLS handshake, or closes it if that has failed. Frees
 * 'incoming'.
 */
void front_accept_incoming(struct front *front, struct front_incoming *incoming);

/* Watches the listeners again that front_accept_some() has paused for lack of memory. */
void front_accept_resume(struct front *front);

/* Shuts the listeners down, so that new clients try another node. */
void front_accept_stop(struct front *front);

/* Notes that a connection which was dealt to 'front' has ended. */
static inline void front_uncount_connection(struct front *front)
{
	__atomic_sub_fetch(&front->dealt_count, 1, __ATOMIC_RELAXED);
	__atomic_sub_fetch(&front->node->connection_count, 1, __ATOMIC_RELAXED);
}

#endif
