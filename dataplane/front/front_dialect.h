/* SPDX-License-Identifier: BSD-3-Clause */
/* This is the front's contract with a dialect, which implements a protocol that TCP clients speak.
 * The front owns the sockets, the order of commands, and the budgets of memory and time. It calls
 * the dialect's parse() with a client's input. The dialect adds a reply slot for each command, and
 * requests its operation through the proxy. When the answer has come, the front calls send(), which
 * writes the replies in the order of the slots.
 *
 * A dialect may read the hosts, sessions and slots defined here, but changes them only through
 * these functions. It returns what it waits for. front_pools.h has the budgets, and front_large.h
 * has blocks of memory and large values.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_FRONT_FRONT_DIALECT_H
#define DATAPLANE_FRONT_FRONT_DIALECT_H

#include <rte_branch_prediction.h>
#include <rte_common.h>
#include <string.h>

#include "dataplane/core/core_clock.h"
#include "dataplane/core/route_table.h"
#include "dataplane/front/front.h"
#include "dataplane/front/front_pools.h"
#include "dataplane/proxy/proxy.h"
#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_partition.h"
#include "dataplane/worker/worker_direct_read.h"

/* ---- dialects, hosts and sessions ---- */

/* A session is one client's connection, without its socket. A host is what the sessions of a thread
 * share.
 *
 * The commands of a key queue take effect in their order, except that neighbouring reads may pass
 * each other. With order by connection, a session has one queue for all keys. With order by key it
 * has one for each key, and other clients may see its commands for different keys in another order.
 * Replies leave in the order of the commands.
 */

/* This is the number of reply slots of one thread. */
#define FRONT_SLOTS_MAX 16384u
/* When fewer reply slots than this are free, only sessions that have none get one. */
#define FRONT_SLOTS_RESERVE (FRONT_SLOTS_MAX / 2)
/* Of the slots beyond that reserve, a session may have an eighth of what the other sessions leave.
 * So a lone pipeline gets FRONT_SESSION_SLOTS_MAX, and each further one still finds some.
 */
#define FRONT_SLOT_SHARES 8u
#define FRONT_SESSION_SLOTS_MAX ((FRONT_SLOTS_MAX - FRONT_SLOTS_RESERVE) / FRONT_SLOT_SHARES)
/* One command may need so many reply slots at once. */
#define FRONT_COMMAND_SLOTS_MAX 4u

/* The transfer of a large value must end within this time, however often its owner delays it or
 * changes.
 */
#define FRONT_TRANSFER_MS_MAX 30000u
/* A large value fills the output buffer only up to this many bytes at a time. */
#define FRONT_TRANSFER_OUTPUT_SIZE 65536u
/* These are the most bytes of a reply with statistics, and the most bytes that any reply needs
 * beside its value or statistics.
 */
#define FRONT_PAGE_SIZE_MAX 16384u
#define FRONT_REPLY_SIZE_MAX 640u

struct front_output {
	uint8_t *bytes;
	size_t used;
	size_t size;
	/* Writes the used bytes and then 'pieces' to the socket, as far as it accepts them. Returns
	 * how many bytes of 'pieces' were written. It may be NULL.
	 */
	size_t (*pass)(struct front_output *output, const struct iovec *pieces, uint32_t count);
	/* pass() finds the socket through this session. */
	struct front_session *session;
};

/* This is the first field of each struct that makes requests through the host's proxy. A request's
 * 'caller' points to it.
 */
struct front_caller {
	/* This is called with the outcome of each request. Its context is this struct. */
	proxy_request_done *answered;
};

/* How a reply slot uses its key. Neighbours in a key queue need not wait for each other if both
 * read, or if both are queued for one key.
 */
enum front_use : uint8_t {
	/* The slot is in no key queue. */
	FRONT_USE_NONE,
	FRONT_USE_READ,
	/* The dialect's begin() runs the slot's command, which only reads. */
	FRONT_USE_QUEUED_READ,
	FRONT_USE_WRITE,
	/* The slot writes a further key of the previous slot's command. This occurs only if several
	 * keys share a key queue.
	 */
	FRONT_USE_WRITE_MORE,
	/* The dialect's begin() runs the slot's command, which may write, or reads behind such a
	 * slot of its key. The dialect itself orders the queued slots of one key.
	 */
	FRONT_USE_QUEUED,
};

/* A reply slot keeps the position of a reply until it is sent. A dialect's slot begins with struct
 * front_slot, and has at most so many bytes.
 */
#define FRONT_SLOT_SIZE 288u
struct front_slot {
	/* This comes first, so that a request can be cast to its slot. Its caller is the session.
	 */
	struct proxy_request request;
	struct front_slot *next;
	/* These link the slot to its neighbours in its key queue. 'next_key_queue' chains the
	 * queues in a bucket of the host's 'key_queues'.
	 */
	struct front_slot *older;
	struct front_slot *younger;
	union {
		struct front_slot *next_key_queue;
		/* Until the slot joins a key queue, this is the session's slot before it. */
		struct front_slot *previous;
	};
	/* This many bytes are counted for transferring the slot's value while earlier replies are
	 * still unsent.
	 */
	uint32_t ahead_size;
	/* This is the hash of the key. */
	uint32_t hash;
	/* This enum front_use says whether the slot reads or writes its key. */
	uint8_t use;
	/* The slot waits for an older one in its key queue. */
	bool is_waiting;
	/* This read has found an older slot of its key in its key queue. */
	bool repeats_key;
	/* One request cannot finish the slot, usually because its value travels in parts. */
	bool is_large;
	/* No later command begins until this reply is sent. */
	bool holds;
};

#define FRONT_FENCED_TEXT "this node is cut off from its cluster: connect to another node"
#define FRONT_NEEDS_TLS_TEXT                                                                       \
	"this port is only for hosts in users.guest_networks: log in at a port with TLS"

/* A dialect returns what it waits for, and the front decides when to run it again. */
enum front_awaits {
	/* The dialect waits for input, an answer, memory or time, each of which wakes it. */
	FRONT_AWAITS_EVENT,
	/* The dialect has more replies than the output buffer can hold. */
	FRONT_AWAITS_OUTPUT,
	/* The dialect waits for something that other sessions use, such as datagrams. Nothing wakes
	 * it, so the front polls.
	 */
	FRONT_AWAITS_OTHERS,
	/* The dialect can go on in the next turn, so the thread must not sleep. */
	FRONT_AWAITS_TURN,
};

struct front_parsed {
	/* The dialect has consumed so many bytes of input. */
	size_t size;
	/* The dialect can go on when this many bytes of unconsumed input are there. With 0 it needs
	 * no input.
	 */
	size_t need;
};

/* A protocol that clients speak. Each listener names one. */
struct front_dialect {
	/* Options and the log call the dialect by this name. */
	const char *name;
	uint32_t index;
	/* This is the dialect's position in the node's 'dialects'. It differs from 'index' only for
	 * a second form of a protocol, which has listeners of its own.
	 */
	uint32_t variant;
	/* Its clients keep a map of the cluster, which they correct after redirections. */
	bool redirects;
	/* This error is sent to a connection beyond the node's limit. */
	const char *too_many;
	/* This error is sent to a new connection while the node is cut off from its cluster. */
	const char *fenced;
	/* This error is sent to a connection without TLS from outside the guests' networks. */
	const char *needs_tls;
	/* The dialect's clients may send a whole pipeline before they read any reply. */
	bool reads_ahead;
	/* The dialect's session has so many bytes, and begins with a struct front_session. */
	size_t session_size;
	void (*open)(struct front_session *session);
	/* Frees the session's slots and memory. No answer will come for it any more. */
	void (*close)(struct front_session *session);
	/* Parses and begins commands until one has to wait or is incomplete. */
	struct front_parsed (*parse)(struct front_session *session, const uint8_t *bytes,
				     size_t size);
	/* Answers the first commands straight from this node's items, as far as it can. The session
	 * has no slots. Returns how many bytes it has consumed.
	 */
	size_t (*read_directly)(struct front_session *session, const uint8_t *bytes, size_t size,
				struct front_output *output);
	/* Takes the answer to a reply slot's operation; its context is the session. */
	proxy_request_done *answered;
	/* Begins the command of a slot from front_slot_queue(), once the older slots of its key
	 * queue allow that. It may be NULL if the dialect never queues behind another slot.
	 */
	void (*begin)(struct front_slot *slot);
	/* Whether two slots from front_slot_queue() with equal hashes have the same key. It is NULL
	 * if begin() is.
	 */
	bool (*is_same_key)(const struct front_slot *a, const struct front_slot *b);
	/* Adds the replies that are ready to 'output', in their order. */
	enum front_awaits (*send)(struct front_session *session, struct front_output *output);
	/* Adds the ready replies of a client that does not read to 'output', up to the first large
	 * value. That frees their reply slots and datagrams for other sessions.
	 */
	enum front_awaits (*settle)(struct front_session *session, struct front_output *output);
	/* Whether the session holds memory for an incomplete command, and waits only for its
	 * client.
	 */
	bool (*is_filling)(const struct front_session *session);
	/* Notes that 'filled' bytes were received straight into a large value. Returns the buffer
	 * for that value's next bytes, which is empty if none are expected.
	 */
	struct iovec (*fill)(struct front_session *session, size_t filled);
	/* Returns about how many bytes of the memory budget the session holds. */
	uint64_t (*held_size)(const struct front_session *session);
	/* Is called when the value of a slot's answer has moved in memory. It is NULL if the
	 * dialect keeps no pointer to that value.
	 */
	void (*moved)(struct front_slot *slot);
	/* Goes on with the writing commands that a session had begun when its connection was closed,
	 * and drops its reads and replies. Returns true when nothing is left to begin. The front
	 * calls it after each answer or wake-up, or else in each turn, until it has returned true
	 * and no operation is under way.
	 */
	bool (*leave)(struct front_session *session);
	/* The host's 'states' gets a zeroed block of so many bytes for the dialect. */
	size_t state_size;
	/* The dialect builds replies in memory, and so needs the limits of enum front_stage. */
	bool builds_replies;
	/* Small commands may borrow this many bytes of memory that is planned for the dialect and
	 * seldom used.
	 */
	uint64_t borrowed_size_max;
	/* Prepares the dialect's state on a new host. It may be NULL. */
	void (*start)(struct front_host *host);
	/* Does work that belongs to no session, once in each turn. Only one dialect may have it. */
	enum front_awaits (*turn)(struct front_host *host);
	/* Frees what the dialect's state holds. It may be NULL. */
	void (*stop)(struct front_host *host);
};

#define FRONT_KEY_QUEUE_BITS 9u

/* A host is what the sessions of one thread share. */
struct front_host {
	/* This is the thread's state. Dialects reach it only through functions of the front. */
	struct core *core;
	struct front_node *node;
	/* This points to the current users, which are NULL if nobody has to log in. Another thread
	 * may replace them.
	 */
	const struct users *const *users;
	/* Called when a session that waited can go on. */
	void (*ready)(struct front_session *session);
	bool forbids_flush;
	bool forbids_listing;
	bool has_tls;
	uint32_t line_size_max;
	/* A request waits this long for another node (tcp.wait_ms). With 0, the proxy's default
	 * deadlines apply.
	 */
	uint32_t wait_ms;
	/* This is the budget, in bytes, for commands, values and replies. The reserves of each enum
	 * front_kind come on top.
	 */
	uint64_t large_size_max;

	struct proxy *proxy;
	/* These two point to the clock and the routes of the current turn. */
	const uint64_t *now_ms;
	const struct route_table *const *route;
	const struct key_secret *key_secret;
	uint32_t thread_index;
	uint32_t partition_count;
	/* Keys are placed by the hash slots of Redis Cluster. */
	bool has_slots;
	/* A value of up to so many bytes fits one datagram. */
	uint32_t value_size_max;
	/* A value of more bytes than this is stored in parts. */
	uint32_t item_value_size_max;
	/* This is the largest size, in bytes, of a value that is sent in parts. 0 forbids parts. */
	uint32_t large_value_size_max;
	/* Any reply fits so many bytes of output, except a large value, which leaves in pieces. */
	uint32_t output_size_min;
	/* This does a dialect's work that belongs to no session, once in each turn. It may be NULL.
	 */
	enum front_awaits (*turn)(struct front_host *host);
	/* This lists the free slots that have been used before. */
	struct front_slot *free;
	/* So many slots are free, including those whose memory was never touched. */
	uint32_t free_count;
	/* So many operations wait in key queues. */
	uint32_t waiting_count;
	uint8_t *slots;
	/* This has one key of each partition, to address requests for a whole partition. */
	uint8_t (*partition_keys)[WIRE_PARTITION_KEY_SIZE];
	/* A dialect may build a value here. It has the size of a datagram. */
	uint8_t *scratch;
	/* Commands, values and replies hold so many bytes of the memory budget. */
	uint64_t large_size;
	/* Several sessions are being served, so their single requests are collected and sent
	 * together.
	 */
	bool is_gathering;
	/* A dialect's turn() has unfinished work, and must be called again soon. */
	bool is_starved;
	/* A dialect's turn() can go on at once, so the thread must not sleep. */
	bool needs_turn;
	void *states[FRONT_DIALECTS];
	struct front_pools pools;
	/* This many bytes are counted for values that are transferred while earlier replies of
	 * their sessions are still unsent.
	 */
	uint64_t ahead_size;
	struct proxy_transfers transfers;
	struct front_counters counters[FRONT_DIALECTS];
	struct client_refusal refusals[FRONT_DIALECTS][FRONT_REFUSAL_KINDS];
	/* This hash table finds the youngest slot of a key queue, by session and key. */
	struct front_slot *key_queues[1u << FRONT_KEY_QUEUE_BITS];

	/* This many bytes of the memory in use wait to be appended or prepended to values. */
	uint64_t added_size;

	/* This filter has a bit set for each key that 'reader' reads. That is the last session which
	 * began to read without older slots. One filter for each session would cost too much memory.
	 */
	uint32_t read_keys[16];
	const struct front_session *reader;
};

struct front_session {
	struct front_caller caller;
	const struct front_dialect *dialect;
	struct front_host *host;
	struct front_counters *counters;
	/* The reply slots form a list in the order of the commands. */
	struct front_slot *first;
	struct front_slot *last;
	uint32_t slot_count;
	/* So many requests, transfers and updates are under way. */
	uint32_t open_count;
	/* So many operations wait in key queues. */
	uint16_t waiting_count;
	/* This many of the session's reply slots need several requests, usually for a large value.
	 */
	uint16_t large_count;
	/* This many bytes are counted for values that the session transfers while earlier replies
	 * are still unsent.
	 */
	uint32_t ahead_size;
	/* The client has quit or was refused, so no further command is read. */
	bool is_over;
	/* The user has logged in. */
	bool is_known;
	/* The client's last attempt to log in was with a secret that had been removed. */
	bool has_removed_secret;
	/* The session waits for something that other sessions use, so it is polled in each turn. */
	bool is_starved;
	/* The connection is closed, or the dialect has asked for that. */
	bool has_left;
	/* The client has connected with TLS. */
	bool is_tls;
	/* A script of the session has exceeded a limit, so its costly commands wait in the slowest
	 * queue, FRONT_OVERTIME.
	 */
	bool has_overrun;
	/* This score grows with each costly command, such as a script, that ends quickly, and
	 * shrinks with each slow one. It helps to choose the session's queue for CPU time.
	 */
	uint8_t credit;
	/* The last so many costly commands have run long. */
	uint8_t long_run_count;
	/* No further command begins until the reply slot of front_slot_hold() is removed. */
	bool is_held;
	/* The dialect can go on when so many bytes of input are there. */
	size_t need;
	/* This many bytes at the end of the output are an incomplete reply, and are not sent yet.
	 */
	size_t gathered;
	/* This is the session's entry in a queue for memory or time, or NULL if it does not wait.
	 */
	struct front_waiter *waiter;
	/* The session has sent this many commands since the busiest clients were last listed. */
	uint64_t request_count;
	/* This is the client's address, or FRONT_CLIENT_UNIX. */
	struct node_address client;
	/* The client has connected to this address. */
	struct node_address server;
	/* The commands that keep their order share a key queue. */
	enum front_order order;
	/* 'user' was looked up in the set of users that has this serial number. 0 forces a new
	 * lookup.
	 */
	uint64_t users_serial;
	const struct user *user;
	struct user_proof proof;
	/* The last command lists keys, or counts keys or replicas, and changes nothing. */
	bool is_listing;
	/* A long pipeline has met a limit, and goes on when it has only so many reply slots left.
	 * Otherwise this is 0.
	 */
	uint16_t resume_count;
	/* Each costly command, such as a script, moves this time ahead by a multiple of its
	 * duration. If it is far ahead of the clock, the session queues with the heavy users.
	 */
	uint32_t busy_until_us;
};

/* ---- the thread ---- */

/* Returns the monotonic time of this turn, for deadlines. */
static inline uint64_t front_now_ms(const struct front_host *host)
{
	return *host->now_ms;
}

/* Returns the routes, which are valid for this turn. */
static inline const struct route_table *front_route(const struct front_host *host)
{
	return *host->route;
}

static inline uint32_t front_value_size_max(const struct front_host *host)
{
	return RTE_MAX(host->large_value_size_max, host->value_size_max);
}

static inline uint32_t front_partition_of(const struct front_host *host, const void *key,
					  size_t size)
{
	return wire_place_key(key, size, host->partition_count, host->has_slots);
}

/* Asks for the dialect's turn() before the thread sleeps. */
static inline void front_host_wake(struct front_host *host)
{
	host->needs_turn = true;
}

/* Adds a key for front_read(), without copying it. Returns false if the batch is full, or this node
 * does not own the key.
 */
static inline bool front_read_add(const struct front_host *host, struct shard_batch *batch,
				  const uint8_t *key, uint32_t size, uint32_t partition)
{
	return direct_read_add(front_route(host), host->key_secret, batch, key, size, partition);
}

/* Returns the time of the item clock, by which items expire on all members. */
uint64_t front_item_ms(const struct front_host *host);
/* Returns the Unix time, which may jump. */
uint64_t front_unix_ms(const struct front_host *host);
/* Returns the Unix time that corresponds to front_item_ms(), to convert dates. */
uint64_t front_calendar_ms(const struct front_host *host);
/* Whether the thread is about to end, and must send nothing more. */
bool front_is_stopping(const struct front_host *host);
/* Whether requests can be forwarded to the node that has the index 'node' in the routes. */
bool front_reaches_node(const struct front_host *host, uint16_t node);
/* Whether the partition's owner in the routes has said that it knows itself to be the owner. */
bool front_is_owner_confirmed(const struct front_host *host, uint32_t partition);
/* Returns this node's items of a partition, which may be read during this turn. */
const struct partition *front_partition(const struct front_host *host, uint32_t partition);
/* Computes the digest of a key, which no client can predict. */
struct key_digest front_key_digest(const struct front_host *host, const uint8_t *key,
				   uint32_t size);
/* Gives a reply slot that joins no key queue the hash of its key. */
void front_slot_set_key(struct front_slot *slot, const uint8_t *key, uint32_t size);
/* Chooses one of 'count' buckets for the hash of a key. */
uint32_t front_hash_bucket(uint32_t hash, uint32_t count);
/* Finds the described version of a value in this node's memory. Returns false if the node lacks it.
 */
bool front_find_local(const struct front_host *host, const uint8_t *key, uint32_t key_size,
		      const struct wire_descriptor *descriptor, struct proxy_local_value *value);
/* Looks the batch's keys up in this node's shards. Returns how many keys, counted from the first,
 * may be answered from the result.
 */
uint32_t front_read(const struct front_host *host, struct shard_batch *batch);
/* Copies the value of key 'i', which is stored in parts. Returns false if it has just been
 * replaced.
 */
bool front_read_parts(const struct front_host *host, const struct shard_batch *batch, uint32_t i,
		      uint8_t *to);
/* Counts the first 'count' keys as answered GETs. Returns how many were absent. */
uint32_t front_read_count(const struct front_host *host, const struct shard_batch *batch,
			  uint32_t count);

/* ---- what a dialect reports about a session ---- */

/* Reads no further command. The connection closes after the replies that are due. */
static inline void front_session_end(struct front_session *session)
{
	session->is_over = true;
}

/* Has the connection closed without the replies that are still due. The dialect must add nothing
 * more to the output.
 */
static inline void front_session_break_off(struct front_session *session)
{
	session->is_over = session->has_left = true;
}

/* Counts commands for the list of the busiest clients. */
static inline void front_session_count(struct front_session *session, uint32_t count)
{
	session->request_count += count;
}

/* Says whether the last command only lists keys, and so may be dropped if its client leaves. */
static inline void front_session_set_listing(struct front_session *session, bool is_listing)
{
	session->is_listing = is_listing;
}

/* Keeps the last 'size' bytes of output from the socket, because an error may replace them. */
static inline void front_session_hold_back(struct front_session *session, size_t size)
{
	session->gathered = size;
}

/* Counts one more operation under way, which keeps the session allocated until the matching
 * front_session_answered().
 */
static inline void front_session_await(struct front_session *session)
{
	session->open_count++;
}

/* Notes that an operation of the session has its answer. */
static inline void front_session_answered(struct front_session *session)
{
	session->open_count--;
	session->host->ready(session);
}

/* Returns the users, which stay valid for this turn, or NULL if nobody has to log in. */
static inline const struct users *front_users_of(const struct front_host *host)
{
	return __atomic_load_n(host->users, __ATOMIC_ACQUIRE);
}

/* Asks the node's gate about a client that has reached the address 'server'. 'anonymous' is the
 * user with the proof none, or NULL.
 */
enum gate_verdict front_judge(const struct core *core, struct node_address client,
			      struct node_address server, bool is_tls,
			      const struct user *anonymous);

/* Looks the session's user up again after the users have changed. */
void front_session_find_user(struct front_session *session, const struct users *users);

/* Returns the user whose rights the session has now; NULL: it has none. A session whose user is
 * gone from 'users' is ended.
 */
static inline const struct user *front_session_user(struct front_session *session,
						    const struct users *users)
{
	if (unlikely(session->users_serial != users->serial))
		front_session_find_user(session, users);
	return session->user;
}

/* Returns the session's user without looking it up, or NULL if the users have changed since. */
static inline const struct user *front_session_known_user(const struct front_session *session,
							  const struct users *users)
{
	return session->users_serial == users->serial ? session->user : NULL;
}

/* Counts an attempt to log in. If 'text' is the "name secret" of a user, the session becomes that
 * user's, and true is returned.
 */
bool front_session_log_in(struct front_session *session, const struct users *users,
			  const uint8_t *text, uint32_t size);
void front_session_log_out(struct front_session *session);

/* Counts a command as refused, and notes it for the log. The error text 'answer' and the name
 * 'command' must be constant strings. 'command' may be NULL.
 */
void front_count_refusal(struct front_session *session, enum front_refusal_kind kind,
			 const char *answer, const char *command);
/* Notes for the log that the session begins a flush. */
void front_note_flush(const struct front_session *session, const char *command);

/* ---- reply slots ---- */

/* So many operations may wait in the key queues of one thread, because each may need a datagram of
 * its own. A session may have half of what the other sessions leave.
 */
#define FRONT_WAITING_MAX (PROXY_DATAGRAMS_MAX / 2)
#define FRONT_SESSION_WAITING_MAX (FRONT_WAITING_MAX / 2)

/* Whether the session may begin another command. 'has_begun' says that it has begun one since it
 * last sent replies.
 *
 * A session pauses after each datagram's worth of commands, to send the replies that are ready. So
 * it gets many slots only while it waits for other threads or nodes. Unsent answers keep datagrams
 * in use, so it also stops while datagrams are scarce: its first slot may need another one.
 */
static inline bool front_slot_has_room(const struct front_session *session, bool has_begun)
{
	if (unlikely(session->host->free_count < FRONT_SLOTS_RESERVE))
		return !session->first && session->host->free_count >= FRONT_COMMAND_SLOTS_MAX;
	if (!has_begun && session->first && proxy_is_crowded(session->host->proxy))
		return false;
	return likely(session->slot_count < PROXY_DATAGRAM_OPERATIONS_MAX) ||
	       (session->slot_count * (FRONT_SLOT_SHARES - 1) <
			session->host->free_count - FRONT_SLOTS_RESERVE &&
		session->large_count == 0 &&
		(!has_begun || session->slot_count % PROXY_DATAGRAM_OPERATIONS_MAX != 0));
}

/* Appends a reply slot to the session. The caller has checked front_slot_has_room(). */
static inline struct front_slot *front_slot_add(struct front_session *session)
{
	struct front_host *host = session->host;
	struct front_slot *slot = host->free;

	if (unlikely(!slot))
		slot = (void *)(host->slots +
				(size_t)(FRONT_SLOTS_MAX - host->free_count) * FRONT_SLOT_SIZE);
	host->free = slot->next;
	host->free_count--;
	slot->request.caller = session;
	slot->next = NULL;
	slot->previous = session->last;
	slot->use = FRONT_USE_NONE;
	slot->is_waiting = false;
	slot->is_large = false;
	slot->holds = false;
	*(session->last ? &session->last->next : &session->first) = slot;
	session->last = slot;
	session->slot_count++;
	return slot;
}

/* What a dialect allows for an operation that has an older slot in its key queue. */
enum front_permit {
	/* front_slot_ask() may return FRONT_TO_QUEUE, because the dialect can also run the
	 * operation itself.
	 */
	FRONT_MAY_QUEUE = 0x01,
	/* The operation belongs to the same command as the previous slot, so only an equal
	 * key orders the two.
	 */
	FRONT_SAME_COMMAND = 0x02,
};

enum front_asked {
	FRONT_ASKED,
	/* No datagram is free, or too many operations wait. The dialect tries again later. */
	FRONT_NOT_NOW,
	/* The dialect should use front_slot_queue(), because waiting would cost a round trip: the
	 * key's previous slot is queued too, reads and writes of the key alternate, or the slot
	 * reads behind a queued read that waits.
	 */
	FRONT_TO_QUEUE,
};

/* Requests the operation for the session's last slot, as soon as the older slots of its key queue
 * allow that. The operation is copied. 'permits' has bits of enum front_permit. Unless the result
 * is FRONT_ASKED, the slot was removed.
 */
enum front_asked front_slot_ask(struct front_session *session, const struct wire_request_op *op,
				uint32_t permits);

/* Whether the session has no unfinished slot in the queue of this key. */
bool front_slot_is_key_queue_empty(const struct front_session *session, const uint8_t *key,
				   uint32_t key_size);
/* Puts the session's last slot into the key queue of a key. The dialect's begin() gets it when its
 * turn has come, perhaps at once. 'use' is FRONT_USE_QUEUED or FRONT_USE_QUEUED_READ.
 */
void front_slot_queue(struct front_session *session, const uint8_t *key, uint32_t key_size,
		      enum front_use use);

/* Whether any unfinished reply slot of the session may write. */
bool front_slots_may_write(const struct front_session *session);

/* Whether a slot whose turn has come should fail at once; see proxy_has_waited_in_vain(). */
bool front_slot_has_waited_in_vain(const struct front_slot *slot);

/* Removes the slot from its key queue, and starts the younger slots that waited for it. */
void front_slot_leave_key_queue(struct front_slot *slot);

/* Keeps the session's later commands from beginning until 'slot' is removed. */
static inline void front_slot_hold(struct front_session *session, struct front_slot *slot)
{
	slot->holds = true;
	session->is_held = true;
}

/* Cancels all waiting of a session that ends, so that removing its slots starts no further
 * operation.
 */
void front_slots_abandon(struct front_session *session);

/* Frees the first slot, and its operation. */
static inline void front_slot_remove_first(struct front_session *session)
{
	struct front_slot *slot = session->first;
	struct front_host *host = session->host;

	if (unlikely(slot->use != FRONT_USE_NONE))
		front_slot_leave_key_queue(slot);
	if (slot->request.datagram)
		proxy_request_end(host->proxy, &slot->request);
	session->first = slot->next;
	if (!session->first)
		session->last = NULL;
	if (unlikely(slot->is_large)) {
		session->large_count--;
		session->ahead_size -= slot->ahead_size;
		host->ahead_size -= slot->ahead_size;
		slot->ahead_size = 0;
	}
	session->is_held &= !slot->holds;
	session->slot_count--;
	slot->next = host->free;
	host->free = slot;
	host->free_count++;
}

/* Notes that one request cannot finish the reply slot, usually because its value is large. */
static inline void front_slot_mark_large(struct front_slot *slot)
{
	struct front_session *session = slot->request.caller;

	assert(!slot->is_large);
	slot->is_large = true;
	session->large_count++;
}

/* ---- refused writes ---- */

/* Says what a refused command would have done to its key. Of several commands, the highest value
 * counts.
 */
enum [[nodiscard]] front_write {
	/* The command only reads, or what it writes depends on what the key has. */
	FRONT_WRITE_DEPENDS,
	/* The command replaces or deletes the value, whatever that was. */
	FRONT_WRITE_REPLACES,
};

/* Whether the key of a write that was refused for 'reason' must be deleted before the client gets
 * the error. FRONT_REFUSAL_SLOW stands for a write that has waited too long, and
 * FRONT_REFUSAL_KINDS for one that was not refused.
 */
bool front_removes_key(const struct front_host *host, enum front_write write,
		       enum front_refusal_kind reason);

#endif
