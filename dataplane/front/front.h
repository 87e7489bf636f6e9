/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
#ifndef DATAPLANE_FRONT_FRONT_H
#define DATAPLANE_FRONT_FRONT_H

#include <assert.h>
#include <sys/queue.h>

#include "dataplane/access/client_refusal.h"
#include "dataplane/access/tls_stream.h"
#include "dataplane/access/users.h"
#include "dataplane/core/counter_table.h"
#include "dataplane/wire/node_address.h"
#include "storage/limits.h"
#include "dataplane/net/network_list.h"

/* A node serves so many protocols, which are called dialects. Each has an index below this. */
#define FRONT_DIALECTS 2u
/* A variant of a dialect has a further index and listeners of its own, and shares all else. */
#define FRONT_VARIANTS 3u

/* ---- counters ---- */

/* X(CONSTANT, name, help). The counters of every dialect begin with these. */
#define FRONT_COUNTERS(X)                                                                          \
	X(TOTAL_CONNECTIONS, total_connections, "connections of clients")                          \
	X(CLOSED_CONNECTIONS, closed_connections, "of those, closed")                              \
	X(REJECTED_CONNECTIONS, rejected_connections,                                              \
	  "connections refused: too many, not in memcached.allow, or no lease")                    \
	X(CONNECTIONS_FULL, connections_full,                                                      \
	  "connections of any protocol refused because there were too many")                       \
	X(IDLE_KICKS, idle_kicks, "connections closed because they were idle for too long")        \
	X(SLOW_KICKS, slow_kicks, "connections closed because they held up other clients")         \
	X(AUTH_CMDS, auth_cmds, "attempts to log in")                                              \
	X(AUTH_ERRORS, auth_errors, "of those, refused")                                           \
	X(DENIED, denied, "commands refused because their user lacks the right or the key")        \
	X(TLS_CONNECTIONS, tls_connections, "connections with a complete TLS handshake")           \
	X(TLS_ERRORS, tls_errors, "TLS handshakes that have failed, or took too long")             \
	X(ERRORS, errors, "commands refused with an error, also if that is not sent")              \
	X(UNANSWERED, unanswered, "keys whose owner is dead, or did not answer in time")           \
	X(BYTES_READ, bytes_read, "bytes received from clients")                                   \
	X(BYTES_WRITTEN, bytes_written, "bytes sent to clients")

enum front_counter {
#define FRONT_COUNTER_ENUM(constant, name, help) FRONT_COUNT_##constant,
	FRONT_COUNTERS(FRONT_COUNTER_ENUM)
#undef FRONT_COUNTER_ENUM
};

#define FRONT_COUNTERS_MAX 40u

/* Thread safety: one core adds; any thread reads single counters, which are naturally atomic. */
struct front_counters {
	_Alignas(64) uint64_t values[FRONT_COUNTERS_MAX];
};

static inline void front_count_add(struct front_counters *counters, uint32_t counter,
				   uint64_t count)
{
	__atomic_store_n(&counters->values[counter], counters->values[counter] + count,
			 __ATOMIC_RELAXED);
}

static inline void front_count(struct front_counters *counters, uint32_t counter)
{
	front_count_add(counters, counter, 1);
}

/* Adds 'counters' to 'sums'. Any thread. */
static inline void front_counters_sum(struct front_counters *sums,
				      const struct front_counters *counters)
{
	for (uint32_t i = 0; i < FRONT_COUNTERS_MAX; i++)
		sums->values[i] += __atomic_load_n(&counters->values[i], __ATOMIC_RELAXED);
}

/* ---- refusals and clients ---- */

enum front_refusal_kind {
	FRONT_REFUSAL_COMMAND,   /* it is unknown or malformed */
	FRONT_REFUSAL_MISSING,   /* Redis can do it, and Godwit cannot */
	FRONT_REFUSAL_FORBIDDEN, /* an option has switched it off */
	FRONT_REFUSAL_LOGIN,
	FRONT_REFUSAL_DENIED, /* its user lacks the right or the key */
	FRONT_REFUSAL_TOO_LARGE,
	FRONT_REFUSAL_NO_MEMORY,
	FRONT_REFUSAL_CLUSTER, /* it could not do it */
	FRONT_REFUSAL_STRANGER,
	FRONT_REFUSAL_TOO_MANY,
	FRONT_REFUSAL_SLOW,
	FRONT_REFUSAL_HANDSHAKE,
	FRONT_REFUSAL_FENCED,
	FRONT_REFUSAL_KINDS,
};

/* A client is its address and port, or this. */
#define FRONT_CLIENT_UNIX ((struct node_address){ .port = 1 })
#define FRONT_CLIENT_TEXT_SIZE NODE_ADDRESS_TEXT_SIZE

static inline bool front_client_is_unix(struct node_address client)
{
	return node_address_equals(&client, &FRONT_CLIENT_UNIX);
}

/* Whether a client that has reached the address 'server' runs on this host. A host on another link may have the same link-local address. */
static inline bool front_client_is_local(struct node_address client, struct node_address server)
{
	return node_address_is_loopback(&client) ||
	       (node_address_same_host(&client, &server) && !node_address_is_link_local(&client));
}

/* The client of a socket, also if it has gone: getpeername() would not tell that one. In front_node.c. */
struct node_address front_client_at(int fd);
/* The address that this client has reached, or at which a socket listens. */
struct node_address front_server_at(int fd);

/* "10.0.0.1:40000", "[fd00::1]:40000", "unix" or "unknown"; returns 'text'. In front_node.c. */
const char *front_client_text(struct node_address client, char text[FRONT_CLIENT_TEXT_SIZE]);

/* ---- TLS handshakes ---- */

/*      accepted --> silent --first byte--> waiting --a place is free--> shaking --> back at a front
 *
 * A connection takes a place, and OpenSSL's memory, only once its client has sent something. In every state it fails at its deadline.
 * Places go by age, and none goes to a client that has left.
 */
struct front_handshake_limits {
	uint32_t count_max;      /* places */
	uint32_t ms_max;         /* from the arrival to the end of the handshake */
	uint32_t crowded_ms_max; /* for which a handshake keeps its place while others wait */
	/* Memory is planned for so many connections, so each unused one lets a slow handshake go on. 0: none is planned. */
	uint32_t connections_max;
};

#define FRONT_HANDSHAKES_MAX 256u
#define FRONT_HANDSHAKE_MS_MAX 10000u
#define FRONT_HANDSHAKE_CROWDED_MS_MAX 1000u

/* A connection on its way from the listener to its front. */
struct front_incoming {
	int fd;
	uint32_t dialect; /* enum front_dialect_index */
	struct node_address client;
	/* When the handshake has ended, 'fd' is added to this epoll with 'event'. Who takes that event owns the arrival. */
	int epoll;
	uint64_t event;
	bool is_urgent;         /* it passes those that wait for a place */
	struct tls_stream *tls; /* NULL: the handshake has failed */
	const char *failure;    /* why, as a constant; NULL: the client left without a word */

	/* The thread's own: */
	uint8_t state;
	uint64_t arrived_ms;
	uint64_t begun_ms;
	TAILQ_ENTRY(front_incoming) by_age;
	TAILQ_ENTRY(front_incoming) in_state;
};

/* Closes its socket, too. */
void front_incoming_destroy(struct front_incoming *incoming);

/* Thread safety: any thread may call front_handshakes_begin() and front_handshakes_set_context(). */
struct front_handshakes;

/* That it opens for itself. */
#define FRONT_HANDSHAKES_DESCRIPTORS 2u

/* Starts the thread, which takes a reference of 'context'. '*connection_count' is lowered, atomically, for each arrival that the
 * thread cannot give back. 0 or -errno.
 */
int front_handshakes_create(struct front_handshakes **handshakes, SSL_CTX *context,
			    const struct front_handshake_limits *limits,
			    uint32_t *connection_count);
/* Ends the thread, and destroys the arrivals that it still has. Accepts NULL. */
void front_handshakes_destroy(struct front_handshakes *handshakes);

/* Handshakes that begin from now on use 'context', of which a reference is taken. */
void front_handshakes_set_context(struct front_handshakes *handshakes, SSL_CTX *context);

/* Takes an arrival from calloc(), whose members above 'tls' are set. It costs one system call. False: the caller still owns it. */
bool front_handshakes_begin(struct front_handshakes *handshakes, struct front_incoming *incoming);

/* ---- the node ---- */

struct front_limits {
	uint32_t connections_max; /* of the node */
	uint32_t idle_ms;         /* after which a connection is closed; 0 = never */
	uint32_t wait_ms;         /* see struct front_host */
	uint32_t line_size_max;
	uint32_t output_size_max; /* bytes of replies that may wait for one client to read them */
	uint64_t held_size_max;   /* bytes that may wait for all clients of a worker, or of them */
	bool spares_kernel;       /* the kernel's buffers count against a limit, too */
};

/* Bytes beyond 'output_size_max', for the replies to commands that were begun when their client stopped reading. */
#define FRONT_SETTLED_SIZE (512u << 10)

/* What clients may do, and what they are told about the node. */
#define FRONT_SERVERS_SIZE 4224u
struct front_settings {
	bool forbids_flush;
	bool forbids_listing;
	bool orders_connection[FRONT_DIALECTS]; /* see front_session.h */
	bool evicts;
	bool has_tls;
	bool uses_ring;       /* See front_ring.h. */
	uint16_t port;        /* of the first address; 0 = there is none */
	uint32_t socket_mode; /* of 'path' */
	uint32_t backlog;
	char address[NODE_ADDRESS_TEXT_SIZE];
	char path[108]; /* of the first Unix socket */
	char servers
		[FRONT_SERVERS_SIZE]; /* "NAME|ADDRESS|PORT ..."; empty: the one that was asked */
};

/* What "stats reset" makes 0 beside the counters. */
enum front_sum {
	FRONT_SUM_EXPIRED = FRONT_COUNTERS_MAX,
	FRONT_SUM_EVICTED,
	FRONT_SUM_COUNT,
};

/* A connection as "stats conns" shows it. Any thread reads it; the front that has its descriptor writes it. */
#define FRONT_PEERS_MAX 4096u
struct front_peer {
	struct address_cell client;
	struct address_cell server; /* the address that it has reached; a listener has only this */
	uint64_t active_ms;         /* to a second */
};

struct front;
struct front_handshakes;
struct reclaim;

/* That a front opens for itself. */
#define FRONT_DESCRIPTORS 4u

/* What the fronts of a node share. */
struct front_node {
	struct core_shared *shared;
	struct front_limits limits;
	struct network_list networks; /* who may connect from beyond this host; empty = all */
	struct front_settings settings;
	uint64_t memory_limit_bytes; /* of items */
	const struct users *users;   /* is read under RCU; see struct front_host */
	struct reclaim *old_users;   /* the control thread's */
	const struct front_dialect *dialects[FRONT_VARIANTS]; /* NULL: it is not served */
	void *states[FRONT_DIALECTS];        /* what each of them shares among the fronts */
	struct front_handshakes *handshakes; /* NULL: no listener has TLS */
	uint32_t front_count;
	uint32_t next; /* that gets the next connection; the accepting worker's */
	_Alignas(64) uint32_t connection_count; /* now; changed by all workers */
	struct front *fronts[WORKER_COUNT_MAX];
	const struct front_host *hosts
		[WORKER_COUNT_MAX]; /* of these; other threads read their counters and refusals */
	uint64_t sums_at_reset[FRONT_SUM_COUNT];  /* naturally atomic; any front */
	struct front_peer peers[FRONT_PEERS_MAX]; /* by descriptor */
};

/* All fronts and workers of a node together, since its start. */
struct front_totals {
	uint64_t sums[FRONT_SUM_COUNT]; /* the counters of one dialect, and enum front_sum */
	uint64_t items;
	uint64_t item_bytes;
};

/* Any thread may call these two. */
void front_node_add_up(const struct front_node *node, uint32_t dialect,
		       struct front_totals *totals);
uint64_t front_node_now_ms(const struct front_node *node);

/* Returns when the node started, by the clock of front_node_now_ms(). */
uint64_t front_node_started_ms(const struct front_node *node);
/* Returns the Unix time. */
uint64_t front_node_unix_ms(const struct front_node *node);
/* Returns the size of the largest value that the node stores. */
uint32_t front_node_value_size_max(const struct front_node *node);
/* Saves the present sums in 'sums_at_reset'. The counters themselves go on, for /metrics. */
void front_node_reset_sums(struct front_node *node, uint32_t dialect);

/* ---- the front of one thread ---- */

struct core;

#define FRONT_CENSUS_MS 1000u

/* Clients that one census keeps. Beyond that, heavier ones displace lighter ones. */
#define FRONT_CENSUS_CLIENTS 256u

/* All connections that one host has to one protocol as one user. */
struct front_client {
	struct node_address address; /* has the port of the heaviest connection */
	const char *protocol;        /* a constant; NULL: the row is free */
	char user[USER_NAME_SIZE_MAX + 1];
	uint32_t connection_count;
	uint64_t requests; /* in a published census, those of one second */
	uint64_t held_size;
	uint64_t heaviest; /* the weight of that connection */
};

/* Makes the node's next front, as the guest of 'core'. 0 or -errno. */
int front_create(struct front_node *node, struct core *core);
/* Closes its connections. The core does not run. Accepts NULL. */
void front_destroy(struct front *front);

/* Accepts what connects to the listening socket 'fd', which stays the caller's, and deals it out to all workers. Any thread. 0 or -errno. */
int front_listen(struct front *front, int fd, uint32_t dialect, bool is_tls);

/* As front_census_read(). Any thread. */
void front_read_clients(const struct front *front, struct front_client *clients);

#endif
