/* SPDX-License-Identifier: BSD-3-Clause */
/* This is the front's contract with the code that assembles and watches a node. A front serves the
 * TCP connections of one thread. Protocols plug in through front_dialect.h and front_large.h.
 * All other headers of this folder are private.
 *
 * The control thread creates and destroys fronts. Each section says what other threads may do.
 */
#ifndef DATAPLANE_FRONT_FRONT_H
#define DATAPLANE_FRONT_FRONT_H

#include <assert.h>
#include <sys/queue.h>

#include "dataplane/access/access_census.h"
#include "dataplane/access/access_client_refusal.h"
#include "dataplane/access/access_tls_stream.h"
#include "dataplane/access/access_users.h"
#include "dataplane/core/counter_table.h"
#include "dataplane/wire/wire_node_address.h"
#include "storage/base/limits.h"

struct memory_gauge;

/* This is the number of protocols, or dialects. Each dialect has an index below it. */
#define FRONT_DIALECTS 2u
/* This is the number of dialects and their variants. A variant has its own listeners, but shares
 * the counters and state of its dialect.
 */
#define FRONT_VARIANTS 3u

/* ---- counters ---- */

/* These counters come first in every dialect. Each row is X(CONSTANT, name, help). */
#define FRONT_COUNTERS(X)                                                                          \
	X(TOTAL_CONNECTIONS, total_connections, "connections of clients")                          \
	X(CLOSED_CONNECTIONS, closed_connections, "of those, closed")                              \
	X(REJECTED_CONNECTIONS, rejected_connections,                                              \
	  "connections refused: too many, from a network that may not connect, or no lease")       \
	X(CONNECTIONS_FULL, connections_full,                                                      \
	  "connections of any protocol refused because there were too many")                       \
	X(IDLE_KICKS, idle_kicks, "connections closed because they were idle for too long")        \
	X(SLOW_KICKS, slow_kicks, "connections closed because they held up other clients")         \
	X(MEMORY_DELAYS, memory_delays,                                                            \
	  "times that new connections had to wait until a cache had evicted for its buffers")      \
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

/* These are the counters of one dialect in one front. Only the front's thread adds to them. Any
 * thread may read a single counter, which is naturally atomic.
 */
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

/* Adds 'counters' to 'sums'. Any thread may call it. */
static inline void front_counters_sum(struct front_counters *sums,
				      const struct front_counters *counters)
{
	for (uint32_t i = 0; i < FRONT_COUNTERS_MAX; i++)
		sums->values[i] += __atomic_load_n(&counters->values[i], __ATOMIC_RELAXED);
}

/* ---- refusals and clients ---- */

enum front_refusal_kind {
	/* The command is unknown or malformed. */
	FRONT_REFUSAL_COMMAND,
	/* The command is valid in its protocol, but Godwit cannot run it. */
	FRONT_REFUSAL_MISSING,
	/* An option has switched the command off. */
	FRONT_REFUSAL_FORBIDDEN,
	FRONT_REFUSAL_LOGIN,
	/* The user may not use the command or its key. */
	FRONT_REFUSAL_DENIED,
	/* The client's secret or user was removed. That is a refusal of a login too. */
	FRONT_REFUSAL_REMOVED,
	FRONT_REFUSAL_TOO_LARGE,
	FRONT_REFUSAL_NO_MEMORY,
	/* The cluster could not carry the command out. */
	FRONT_REFUSAL_CLUSTER,
	/* The client comes from a network that is not allowed. */
	FRONT_REFUSAL_STRANGER,
	/* The client has connected without TLS from outside the guests' networks. */
	FRONT_REFUSAL_CLEAR,
	FRONT_REFUSAL_TOO_MANY,
	FRONT_REFUSAL_SLOW,
	FRONT_REFUSAL_HANDSHAKE,
	/* The node is cut off from its cluster. */
	FRONT_REFUSAL_FENCED,
	FRONT_REFUSAL_KINDS,
};

/* A client of a Unix socket has no address, and gets this one. */
#define FRONT_CLIENT_UNIX ((struct node_address){ .port = 1 })
#define FRONT_CLIENT_TEXT_SIZE NODE_ADDRESS_TEXT_SIZE

static inline bool front_client_is_unix(struct node_address client)
{
	return node_address_equals(&client, &FRONT_CLIENT_UNIX);
}

/* Whether a client that has reached the address 'server' runs on this host. A host on another link
 * may have the same link-local address.
 */
static inline bool front_client_is_local(struct node_address client, struct node_address server)
{
	return node_address_is_loopback(&client) ||
	       (node_address_same_host(&client, &server) && !node_address_is_link_local(&client));
}

/* Returns the address of a socket's client. Unlike getpeername(), it works after the client has
 * gone.
 */
struct node_address front_client_at(int fd);
/* Returns the socket's local address, at which it listens or its client has reached it. */
struct node_address front_server_at(int fd);

/* Writes "10.0.0.1:40000", "[fd00::1]:40000", "unix" or "unknown", and returns 'text'. */
const char *front_client_text(struct node_address client, char text[FRONT_CLIENT_TEXT_SIZE]);

/* ---- TLS handshakes ---- */

/* These limits bound the time and memory of TLS handshakes. A handshake needs one of 'count_max'
 * seats to begin. Connections get seats by age, and only once their client has sent something, so a
 * silent one uses none of OpenSSL's memory.
 */
struct front_handshake_limits {
	/* This is the number of seats. A TLS handshake needs a free seat to begin. */
	uint32_t count_max;
	/* A handshake must end within this time after its connection was accepted. */
	uint32_t ms_max;
	/* A TLS handshake that has run for this time makes way for a waiting one. */
	uint32_t crowded_ms_max;
	/* Memory is planned for this many connections, which may be 0. For each one that is not
	 * open, one slow TLS handshake may continue beyond 'count_max'.
	 */
	uint32_t connections_max;
};

#define FRONT_HANDSHAKES_MAX 256u
#define FRONT_HANDSHAKE_MS_MAX 10000u
#define FRONT_HANDSHAKE_CROWDED_MS_MAX 1000u

/* A connection on its way from the listener to its front. */
struct front_incoming {
	int fd;
	/* This is the index of the listener's dialect. */
	uint32_t dialect;
	struct node_address client;
	/* When the handshake has ended, 'fd' is added to this epoll with 'event'. The thread that
	 * gets the event then owns this struct.
	 */
	int epoll;
	uint64_t event;
	/* If that fails, this count of that thread's connections is lowered atomically. */
	uint32_t *dealt_count;
	/* The connection goes ahead of those that wait for their handshake. */
	bool is_urgent;
	/* This is the TLS stream after the handshake, or NULL if the handshake has failed. */
	struct tls_stream *tls;
	/* This constant says why the handshake failed. It is NULL if the client left without
	 * sending anything.
	 */
	const char *failure;

	/* Only the handshake thread uses the remaining fields. */
	uint8_t state;
	uint64_t arrived_ms;
	uint64_t begun_ms;
	TAILQ_ENTRY(front_incoming) by_age;
	TAILQ_ENTRY(front_incoming) in_state;
};

/* Frees the connection, and closes its socket. */
void front_incoming_destroy(struct front_incoming *incoming);

/* This is the state of the thread that does TLS handshakes. Any thread may call
 * front_handshakes_begin() and front_handshakes_set_context().
 */
struct front_handshakes;

/* The handshake thread opens so many file descriptors for itself. */
#define FRONT_HANDSHAKES_DESCRIPTORS 2u

/* Starts the handshake thread, which takes a reference of 'context'. The thread lowers
 * '*connection_count' atomically for each connection that it cannot hand back to a front. Returns 0
 * or -errno.
 */
int front_handshakes_create(struct front_handshakes **handshakes, SSL_CTX *context,
			    const struct front_handshake_limits *limits,
			    uint32_t *connection_count);
/* Lets no handshake begin while 'gauge' finds memory short. Call it before the first one. */
void front_handshakes_set_gauge(struct front_handshakes *handshakes, struct memory_gauge *gauge);
/* Ends the thread, and closes the connections that it still has. Accepts NULL. */
void front_handshakes_destroy(struct front_handshakes *handshakes);

/* Handshakes that begin from now on use 'context', of which a reference is taken. */
void front_handshakes_set_context(struct front_handshakes *handshakes, SSL_CTX *context);

/* Hands a connection to the handshake thread. 'incoming' comes from calloc(), and its fields above
 * 'tls' are set. Returns false on failure, and the caller then still owns it.
 */
bool front_handshakes_begin(struct front_handshakes *handshakes, struct front_incoming *incoming);

/* ---- the node ---- */

struct front_limits {
	/* The whole node serves at most so many connections. */
	uint32_t connections_max;
	/* A connection is closed after it has been idle for so long. 0 means never. */
	uint32_t idle_ms;
	/* A request waits this long for another node (tcp.wait_ms). With 0, the proxy's default
	 * deadlines apply.
	 */
	uint32_t wait_ms;
	uint32_t line_size_max;
	/* So many bytes of replies may wait for one client to read them. */
	uint32_t output_size_max;
	/* One thread buffers at most so many bytes of input and output for all its clients. */
	uint64_t held_size_max;
	/* The kernel's socket buffers count against a memory limit too, so they are kept small. */
	bool spares_kernel;
};

/* A connection's output may exceed 'output_size_max' by this many bytes, for the replies to
 * commands that had begun when its client stopped reading.
 */
#define FRONT_SETTLED_SIZE (512u << 10)

/* Says which commands of a connection take effect in their order. Neighbouring reads may always
 * pass each other.
 */
enum front_order : uint8_t {
	FRONT_ORDER_KEY,
	/* Commands keep their order if their keys have the same hash slot. */
	FRONT_ORDER_SLOT,
	FRONT_ORDER_CONNECTION,
};

#define FRONT_SERVERS_SIZE 4224u
struct front_settings {
	bool forbids_flush;
	bool forbids_listing;
	enum front_order orders[FRONT_VARIANTS];
	bool evicts;
	bool has_tls;
	/* Sockets are read and written in batches, by io_uring. */
	bool uses_ring;
	/* This is the port of the first listener, or 0 if there is none. */
	uint16_t port;
	/* These are the permissions of the Unix socket. */
	uint32_t socket_mode;
	uint32_t backlog;
	char address[NODE_ADDRESS_TEXT_SIZE];
	/* This is the path of the first Unix socket. */
	char path[108];
	/* memcached's auto discovery reports these servers, as "NAME|ADDRESS|PORT ...". If the list
	 * is empty, the node reports itself.
	 */
	char servers[FRONT_SERVERS_SIZE];
};

/* These index the counts of expired and evicted items in 'sums' of struct front_totals. */
enum front_sum {
	FRONT_SUM_EXPIRED = FRONT_COUNTERS_MAX,
	FRONT_SUM_EVICTED,
	FRONT_SUM_COUNT,
};

/* Statistics list only the connections whose file descriptor is below this number. A connection's
 * front writes its struct front_peer, and any thread reads it.
 */
#define FRONT_PEERS_MAX 4096u
struct front_peer {
	struct address_cell client;
	/* This is the socket's local address. For a listener, no other field is set. */
	struct address_cell server;
	/* The connection was last active at this time, to within a second. */
	uint64_t active_ms;
};

struct front;
struct front_handshakes;
struct reclaim;

/* A front opens so many file descriptors for itself. */
#define FRONT_DESCRIPTORS 4u

/* Each thread has only a share of the node's budgets, but one client's pipeline or transaction is
 * served by one thread. So one thread at a time may raise its budgets to those of the whole node.
 */
struct front_loan {
	/* Each of the borrower's budgets grows by so many bytes. With 0, nothing is lent. */
	uint64_t size;
	/* Access to the following is atomic. */
	bool is_taken;
	/* Another thread has asked for it since the borrower last looked. */
	bool is_wanted;
	/* A thread has given it back since the heaps were last trimmed. */
	bool was_returned;
};

/* What the fronts of a node share. */
struct front_node {
	struct core_shared *shared;
	struct front_limits limits;
	struct front_settings settings;
	/* Items may use so much memory. */
	uint64_t memory_limit_bytes;
	/* This measures the memory of a cache under a limit. Other nodes have NULL. */
	struct memory_gauge *gauge;
	/* These users may log in, and are read under RCU. With NULL, nobody has to log in. */
	const struct users *users;
	/* The control thread frees replaced sets of users through this. */
	struct reclaim *old_users;
	/* These are the dialects, by their 'variant'. One that the node does not serve is NULL. */
	const struct front_dialect *dialects[FRONT_VARIANTS];
	/* Each dialect may keep state here that all threads share. */
	void *states[FRONT_DIALECTS];
	/* This thread does the TLS handshakes. It is NULL if no listener has TLS. */
	struct front_handshakes *handshakes;
	uint32_t front_count;
	/* Among equals, this front gets the next connection. Only the accepting thread uses it. */
	uint32_t next;
	/* So many connections are open. All fronts change it atomically. */
	_Alignas(64) uint32_t connection_count;
	struct front_loan loan;
	struct front *fronts[WORKER_COUNT_MAX];
	/* Other threads read each front's counters and refusals through these. */
	const struct front_host *hosts[WORKER_COUNT_MAX];
	/* These were the sums of struct front_totals when a client last reset the statistics.
	 * Access is atomic.
	 */
	uint64_t sums_at_reset[FRONT_SUM_COUNT];
	/* Statistics show these addresses and times of sockets, indexed by file descriptor. */
	struct front_peer peers[FRONT_PEERS_MAX];
};

/* These statistics are summed over all fronts and workers of a node, since its start. */
struct front_totals {
	/* The counters of one dialect come first, and then those of enum front_sum. */
	uint64_t sums[FRONT_SUM_COUNT];
	uint64_t items;
	uint64_t item_bytes;
};

/* Adds up a dialect's counters over all fronts. Any thread may call the functions front_node_*().
 */
void front_node_add_up(const struct front_node *node, uint32_t dialect,
		       struct front_totals *totals);
uint64_t front_node_now_ms(const struct front_node *node);

/* Returns when the node started, by the clock of front_node_now_ms(). */
uint64_t front_node_started_ms(const struct front_node *node);
/* Returns the Unix time. */
uint64_t front_node_unix_ms(const struct front_node *node);
/* Returns the size of the largest value that the node stores. */
uint32_t front_node_value_size_max(const struct front_node *node);
/* Resets the statistics that clients see, by saving the present totals in 'sums_at_reset'. The
 * counters themselves go on, for /metrics.
 */
void front_node_reset_sums(struct front_node *node, uint32_t dialect);

/* ---- the front of one thread ---- */

struct core;

#define FRONT_CENSUS_MS 1000u

/* Creates the node's next front, which the loop of 'core' will run. Returns 0 or -errno. */
int front_create(struct front_node *node, struct core *core);
/* Closes all connections, and frees the front. Its thread must have stopped. Accepts NULL. */
void front_destroy(struct front *front);

/* Accepts clients from the listening socket 'fd', which the caller still owns, and spreads them
 * over all fronts. Any thread may call it. Returns 0 or -errno.
 */
int front_listen(struct front *front, int fd, uint32_t dialect, bool is_tls);

/* Adds the clients of the front's last census to 'table'. Any thread may call it. */
void front_read_clients(const struct front *front, uint64_t now_ms, struct census_table table);

/* Returns the mean time between two requests of the slowest connection that follows redirections,
 * by the last census. An idle one counts as 1 ms, and a new one as FRONT_CENSUS_MS. Returns 0 if
 * there is none. Any thread may call it.
 */
uint32_t front_read_gap_ms(const struct front *front);

/* Returns "on" if all fronts use io_uring, "unavailable" if the kernel has refused it, or "off".
 * Accepts NULL. Any thread may call it.
 */
const char *front_io_uring_state(const struct front_node *node);

#endif
