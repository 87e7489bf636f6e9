/* SPDX-License-Identifier: BSD-3-Clause */
/* The state that the files of a front share. front.c waits for events and takes turns, front_accept.c admits clients,
 * front_connection.c serves them, and front_stall.c closes those that hold others up.
 *
 * Thread safety: only the front's core uses it. Another front only adds descriptors to its epoll.
 */
#ifndef DATAPLANE_FRONT_FRONT_STATE_H
#define DATAPLANE_FRONT_FRONT_STATE_H

#include <sys/epoll.h>
#include <sys/queue.h>
#include <sys/socket.h>

#include "dataplane/front/front.h"
#include "dataplane/front/front_census.h"
#include "dataplane/front/front_host.h"
#include "dataplane/front/front_ring.h"

/* Events of one call, and connections that a turn serves. */
#define EVENTS_MAX 64u
#define INPUT_SIZE 65536u
/* How often connections are searched for idle ones, and how often the pools are looked at. */
#define IDLE_LOOK_MS 100u
#define STALL_LOOK_MS 5u
#define LISTENERS_MAX (2 * 8u * FRONT_VARIANTS) /* in clear, and with TLS */

/* Bytes that wait between two turns. */
struct held {
	uint8_t *bytes;
	size_t size;
};

/* Input that was read ahead, piece by piece. It follows the held input. */
struct spool {
	struct spool_piece *first;
	struct spool_piece *last;
	size_t size; /* of the pieces, with their heads */
};

struct connection {
	int fd;
	bool is_readable;
	bool is_writable;
	bool is_shut;        /* the end of its input has arrived: no further event will tell it */
	bool has_ended;      /* the client sends nothing more */
	bool is_lost;        /* nor does it read */
	bool is_listed;      /* as one that is to be served */
	bool is_collecting;  /* its output waits for further replies of its pipeline */
	bool has_one_batch;  /* all its open commands have arrived together */
	bool sends_much;     /* Its last read would not have fitted BATCH_READ_SIZE. */
	uint32_t moved_size; /* bytes that its client has sent or read since 'progress_ms' */
	struct tls_stream *tls; /* NULL: it is in clear */
	/* This read was made for it together with others, and is yet to be taken. It may be NULL. */
	const struct front_ring_call *read;
	struct held input;
	struct held output;
	struct spool spool;
	uint64_t active_ms;      /* when it last sent or read something */
	uint64_t progress_ms;    /* is kept up only while a pool is short */
	struct connection *next; /* that is to be served */
	LIST_ENTRY(connection) collecting;
	struct connection *older;
	struct connection *younger;
	struct front_session
		session; /* is last, because the rest of the dialect's session follows it */
};

LIST_HEAD(connections, connection);

/* Connections by their last activity. */
struct ages {
	struct connection *oldest;
	struct connection *youngest;
};

/* Longer reads and writes gain little from sharing a system call, and would be copied once more. */
#define BATCH_READ_SIZE 1024u
#define BATCH_WRITE_SIZE 4096u

/* The short reads and writes of the connections that are served in one pass. */
struct socket_batch {
	bool is_open;
	uint32_t write_count;
	uint32_t output_size;
	struct connection *writers[FRONT_RING_CALLS_MAX];
	struct front_ring_call writes[FRONT_RING_CALLS_MAX];
	struct front_ring_call reads[FRONT_RING_CALLS_MAX];
	uint8_t input[FRONT_RING_CALLS_MAX][BATCH_READ_SIZE];
	uint8_t output[16 * BATCH_WRITE_SIZE];
};

struct front {
	struct front_host host;
	struct front_node *node;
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
	uint64_t scanned_ms;
	uint64_t hasty_until_ms;
	uint64_t aside_size; /* the share of 'held_size' that is not in the connections' buffers */
	uint64_t turned_away_ms;
	struct front_census *census;
	uint64_t counted_ms;
	uint64_t changed_ms; /* when a client last did something, as far as the census has seen */
	uint64_t shown_since_ms; /* when the published count began */
	uint32_t listener_count;
	int listeners[LISTENERS_MAX];
	uint32_t connection_count;
	bool has_unread_pipelines; /* a connection waits for room to read ahead */
	bool has_work;             /* one of those to be served is not merely starved */
	struct connection *to_serve;
	struct connection *to_serve_last;
	struct connections collecting; /* those with 'is_collecting', which all send ... */
	uint64_t collects_until_ms;    /* ... at this time */
	struct ages open;
	struct ages lost; /* those that wait for answers nobody reads */
	uint8_t *input;
	uint8_t *output;
	size_t chunk_size; /* of 'output', which is filled while a client reads */
	int event_count;   /* fetched and not yet taken */
	struct epoll_event events[EVENTS_MAX];
	/* Without a ring, no batch is opened. */
	struct front_ring *ring;
	struct socket_batch batch;
};

/* What an event is about: one of these, together with a descriptor or with an address. */
enum event_tag {
	EVENT_CONNECTION = 0, /* with the address of a connection */
	EVENT_LISTENER = 1,
	EVENT_INCOMING = 2, /* a connection that another worker has accepted */
	EVENT_BELL = 3,     /* only ends a sleep: mail, a datagram, the alarm */
	EVENT_TLS_LISTENER = 4,
	EVENT_TLS_INCOMING = 5, /* with the address of a front_incoming */
	EVENT_TAGS = 7,         /* all bits */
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

/* The tag of a listener or an arrival has its dialect above the descriptor. */
#define EVENT_DIALECT_SHIFT 40
static inline uint64_t tag_with(int fd, enum event_tag kind, uint32_t dialect)
{
	return (uint64_t)dialect << EVENT_DIALECT_SHIFT | tag(fd, kind);
}

static inline struct front_incoming *incoming_of(const struct epoll_event *event)
{
	return (void *)(uintptr_t)(event->data.u64 & ~(uint64_t)EVENT_TAGS);
}

/* The connection is served in the next turn, but the core may sleep before that. */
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

static inline uint64_t held_size_of(const struct connection *connection)
{
	return connection->input.size + connection->output.size + connection->spool.size;
}

/* ---- front_stall.c ---- */

/* To be called every STALL_LOOK_MS while the core is awake. */
void front_stall_look(struct front *front);

/* ---- front_connection.c ---- */

/* Notes the own address of a socket for "stats conns", and returns it. */
struct node_address front_show_server(const struct front *front, int fd);

void front_count_rejected(struct front *front, const struct front_dialect *dialect,
			  enum front_refusal_kind kind, struct node_address client,
			  const char *answer);

/* Takes the descriptor, and its stream if it has one. */
void front_connection_open(struct front *front, const struct front_dialect *dialect, int fd,
			   struct tls_stream *tls, int operation);

/* Adds the connection to the census. */
void front_connection_count(struct front *front, struct connection *connection);

/* The socket is closed at once, the rest when no operation is on its way. */
void front_connection_lose(struct front *front, struct connection *connection);

/* Clients that send one command at a time share a lookup, so that their cache misses overlap: all are read first, then all are answered. */
uint32_t front_connections_serve(struct front *front);

#define BUFFERS "closed: it held unread replies or commands"

/* Closes a connection that holds up other clients, and logs 'name' as the reason. */
void front_connection_kick(struct front *front, struct connection *connection, const char *name);

void front_connections_close(struct front *front);

/* ---- front_accept.c ---- */

void front_accept_some(struct front *front, const struct front_dialect *dialect, int listener,
		       bool is_tls);

/* Takes a connection whose handshake has ended. */
void front_accept_incoming(struct front *front, struct front_incoming *incoming);

/* Who connects from here on is refused, and tries another node. */
void front_accept_stop(struct front *front);

#endif
