/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
#ifndef DATAPLANE_FRONT_FRONT_DIALECT_H
#define DATAPLANE_FRONT_FRONT_DIALECT_H

#include <rte_branch_prediction.h>
#include <rte_common.h>
#include <string.h>

#include "dataplane/core/core_clock.h"
#include "dataplane/core/route_table.h"
#include "dataplane/front/front.h"
#include "dataplane/proxy/proxy.h"
#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_partition.h"
#include "dataplane/worker/direct_read.h"

/* ---- the pools of memory and time ---- */

/* Each kind of request has a queue, which is served by age, and a reserve, so that no other kind can hold it up. The common room goes to
 * the oldest request of all. front_stall.c closes the connections that hold a pool without progress.
 *
 *      ask --does not fit--> queued --fits, or is late--> woken --asks again in the next turn--> goes on
 *
 * A request that was woken and does not ask again loses its place.
 *
 * Thread safety: that of the host.
 */
struct front_host;
struct front_session;
struct front_waiter;

enum front_kind {
	FRONT_SPARE, /* memory that a request can do without; it never waits */
	FRONT_SMALL, /* a short command of a session that has nothing else under way; it never waits */
	FRONT_LEADER, /* see front_memory_ask_for_command() */
	FRONT_GROWTH,
	FRONT_SHORT_COMMAND,
	FRONT_COMMAND,
	FRONT_LONG_COMMAND,
	FRONT_SCAN, /* a command that visits all partitions, and so keeps its memory for long */
	FRONT_SHORT_VALUE, /* a value that is read for a session's first slot */
	FRONT_VALUE,
	FRONT_LONG_VALUE,
	FRONT_STUCK,      /* a command or a value whose owner does not answer at present */
	FRONT_BRIEF_TIME, /* time for a session that has lately used little of it, in short runs */
	FRONT_TRIAL_TIME, /* the same for one that has no record of short runs */
	FRONT_TIME,
	FRONT_OVERTIME, /* time for a session whose run has exceeded its limit, until it has earned its full credit again */
	FRONT_KINDS,
};

enum front_verdict {
	FRONT_GO,
	FRONT_WAIT,
	FRONT_REFUSED, /* the request has waited for PROXY_DEADLINE_MS, or can never fit */
};

/* The further a command has come, the more memory it may use. So the commands that hold memory can finish, and give it back. */
enum front_stage {
	FRONT_STAGE_COMMAND,
	FRONT_STAGE_VALUE, /* a large value is read for it */
	FRONT_STAGE_REPLY,
};

/* With 'has_stages', each stage adds the size of the largest value, and this, to the common room. */
#define FRONT_STAGE_SIZE (1u << 20)

TAILQ_HEAD(front_waiters, front_waiter);

struct front_queue {
	struct front_waiters waiters;
	uint64_t used;     /* bytes, or nanoseconds of this turn */
	uint64_t promised; /* bytes, to those that were woken */
	uint64_t stuck;    /* the bytes of 'used' that wait for silent nodes */
};

/* front_memory.c owns this state. */
struct front_memory_pool {
	/* A dialect builds replies in memory, so each enum front_stage has a limit of its own. */
	bool has_stages;
	/* FRONT_SMALL may borrow so many bytes that a dialect has planned and seldom uses. */
	uint64_t borrowed_size_max;
	/* So many bytes were denied without queueing, since front_stall.c last checked. */
	uint64_t refused;
	/* Commands and transactions that will ask for more memory hold so many bytes. */
	uint64_t unfinished_size;
	/* Of those bytes, 'leader' holds so many. */
	uint64_t led_size;
	/* This session may exceed the share of unfinished commands, so that one can finish. */
	const struct front_session *leader;
	/* Each node that does not answer has its proxy_window_bit() set here. */
	uint64_t silent_nodes;
	/* 'silent_nodes' was last computed at this time. */
	uint64_t surveyed_ms;
};

/* front_time.c owns this state. */
struct front_time_pool {
	/* The last run was admitted under this enum front_kind. */
	uint8_t running;
	/* No run of FRONT_OVERTIME begins before this time. */
	uint64_t rests_until_ms;
};

/* These are the two pools, and the queues in which front_waiter.c keeps their waiters. */
struct front_pools {
	/* Somebody waits, or time was used in this turn. */
	bool is_busy;
	uint32_t waiter_count;
	/* This counts all waiters so far, and so numbers them by age. */
	uint64_t tickets;
	/* So many bytes are set aside for waiters that were woken. */
	uint64_t promised;
	/* The waiters in the queues ask for so many bytes. */
	uint64_t wanted;
	struct front_waiters woken;
	struct front_queue queues[FRONT_KINDS];
	struct front_memory_pool memory;
	struct front_time_pool time;
};

/* Where a request keeps its place in a queue, and whom the pool wakes. 'waiter' NULL: the request does not queue. */
struct front_waker {
	struct front_waiter **waiter; /* points to NULL while nothing waits */
	void (*wake)(void *context);
	void *context;
};

#define FRONT_NO_WAKER ((struct front_waker){ 0 })

/* A session has one place. It is for its first slot, or for its next command if it has no reply slot. */
struct front_waker front_waker_of_slot(struct front_session *session);
struct front_waker front_waker_of_command(struct front_session *session);
/* Gives a place up. '*waiter' may be NULL. */
void front_waiter_cancel(struct front_host *host, struct front_waiter **waiter);

/* ---- memory ---- */

struct front_allocation {
	uint64_t size;
	const uint8_t *key; /* NULL: it is not known */
	uint32_t key_size;
	/* Only a command has these three. */
	uint64_t held_size; /* bytes that it has already */
	bool is_unfinished; /* it will ask for more before it begins */
	bool is_scan;
	/* With FRONT_GO, the caller takes the bytes at once, and counts them under this enum front_kind. */
	uint8_t kind;
};

/* Asks for the memory of a session's next command.
 *
 * Unfinished commands and transactions hold memory while they wait for more, so they could all wait for each other. To prevent that, they
 * share only half of the common room, and one session at a time, the leader, may use the rest. A command that needs more than this rest
 * does not wait.
 */
enum front_verdict front_memory_ask_for_command(struct front_session *session,
						struct front_allocation *allocation);
/* The session's unfinished command or transaction had 'before' bytes, and now has 'size'. */
void front_memory_note_unfinished(const struct front_session *session, uint64_t before,
				  uint64_t size);

/* Bytes of the loan that are in use. They take nothing from the room or from the other reserves. */
uint64_t front_memory_borrowed(const struct front_host *host);
/* Whether the common room has 'size' bytes that no request waits for. */
bool front_memory_is_spare(const struct front_host *host, uint64_t size);
/* Whether a command that was admitted may take a further block of 'size' bytes. Short blocks have a reserve. */
bool front_memory_has(struct front_host *host, uint64_t size);
uint64_t front_memory_limit(const struct front_host *host, enum front_stage stage);

/* ---- time ---- */

/* Whether the session may run a script, match a pattern or list keys now. Each queue moves in every turn, except during a rest. */
bool front_time_ask(const struct front_session *session, struct front_waker waker);
/* Counts the run that has followed such a request. */
void front_time_count(struct front_session *session, uint64_t ns);
/* A run that met its limit has held the thread for 'ns'. All sessions with such runs then pause for a multiple of that. */
void front_time_rest(struct front_session *session, uint64_t ns);

/* ---- dialects, hosts and sessions ---- */

/* The commands of a key queue take effect in their order, except that neighbouring reads may pass each other. With order by connection, a session
 * has one key queue. With order by key it has one for each key, and other clients may see its commands for different keys in another order.
 * Replies leave in the order of the commands.
 *
 * Thread safety: a host, its sessions and their reply slots belong to one core.
 */

/* Commands, and keys of them, that wait for their answers: of all sessions of a core, and of one. */
#define FRONT_SLOTS_MAX 16384u
#define FRONT_SESSION_SLOTS_MAX 512u
/* The last so many are only for sessions that have none. */
#define FRONT_SLOTS_RESERVE (FRONT_SLOTS_MAX / 2)
/* That one command may need. */
#define FRONT_COMMAND_SLOTS_MAX 4u

/* A large value has so long from its first part to its result, however often its owner puts it off or changes. */
#define FRONT_TRANSFER_MS_MAX 30000u
/* Bytes of output behind which the rest of a large value waits until they are sent. */
#define FRONT_TRANSFER_OUTPUT_SIZE 65536u
/* Bytes of a page of statistics, and bytes that a reply takes beside its value or page. */
#define FRONT_PAGE_SIZE_MAX 16384u
#define FRONT_REPLY_SIZE_MAX 640u

struct front_output {
	uint8_t *bytes;
	size_t used;
	size_t size;
	/* Sends the used bytes and then 'pieces', as far as the client takes them now. Returns how many bytes of 'pieces'. May be NULL. */
	size_t (*pass)(struct front_output *output, const struct iovec *pieces, uint32_t count);
	struct front_session *session; /* for 'pass' */
};

/* The first member of whatever asks the proxy. A request's 'caller' points to it. */
struct front_caller {
	proxy_request_done *answered; /* gets the caller as its context */
};

/* How a reply slot uses its key. Neighbours in a key queue need not wait for each other if both read, or if both are queued for one key. */
enum front_use {
	FRONT_USE_NONE, /* it stands in no key queue */
	FRONT_USE_READ,
	FRONT_USE_WRITE,
	FRONT_USE_WRITE_MORE, /* by connection: it writes a further key of the older slot's command */
	FRONT_USE_QUEUED, /* the dialect carries it out, and keeps the order among such reply slots */
};

/* Something that a session still has to tell. A dialect's reply slot begins with it, and has at most FRONT_SLOT_SIZE bytes. */
#define FRONT_SLOT_SIZE 288u
struct front_slot {
	struct proxy_request
		request; /* is first, so that it leads to the reply slot; its caller is the session */
	struct front_slot *next;
	/* The session's unfinished reply slots form key queues. The youngest one of each is in the host's 'key_queues'. */
	struct front_slot *older;
	struct front_slot *younger;
	struct front_slot *next_key_queue;
	uint32_t ahead_size; /* see front_large_admit(); 0 in a free reply slot */
	uint32_t hash;       /* of the key */
	uint8_t use;         /* enum front_use */
	bool is_waiting;     /* for an older slot of its key queue */
	bool is_large; /* the dialect moves its value apart from its request, and tells it piece by piece */
	bool holds; /* no later command begins until it is sent */
};

#define FRONT_FENCED_TEXT "this node is cut off from its cluster: connect to another node"

/* A dialect returns what it waits for, and the front decides when to run it again. */
enum front_awaits {
	/* It waits for input, an answer, memory or time. Each of these wakes it by itself. */
	FRONT_AWAITS_EVENT,
	/* It has more replies than the output can hold. */
	FRONT_AWAITS_OUTPUT,
	/* It waits for something that other sessions use. Nothing wakes it, so the front polls. */
	FRONT_AWAITS_OTHERS,
	/* It can go on in the next turn, so the thread must not sleep. */
	FRONT_AWAITS_TURN,
};

struct front_parsed {
	/* The dialect has consumed so many bytes of input. */
	size_t size;
	/* It can go on when the rest of the input has so many bytes. With 0 it needs no input. */
	size_t need;
};

/* A protocol that clients speak. Each listener names one. */
struct front_dialect {
	const char *name; /* of its options and its lines in the log */
	uint32_t index;
	/* A listener names the dialect by this. It differs from 'index' only in a variant. */
	uint32_t variant;
	const char *too_many; /* is sent to a connection that is one too many */
	const char *fenced; /* is sent to a new connection while the routes have 'is_long_fenced' */
	bool reads_ahead;   /* its clients may send a whole pipeline before they read any reply */
	size_t session_size; /* of its session, which begins with a front_session */
	void (*open)(struct front_session *session);
	/* Forgets the reply slots. No operation is on its way, or none will be answered. */
	void (*close)(struct front_session *session);
	/* Parses and begins commands until one has to wait or is incomplete. Sets 'need', and returns how many bytes are done with. */
	struct front_parsed (*parse)(struct front_session *session, const uint8_t *bytes,
				     size_t size);
	/* Answers the first commands by direct_read.h, as far as that can be done. The session has
	 * no reply slots. Returns how many bytes those commands had.
	 */
	size_t (*read_directly)(struct front_session *session, const uint8_t *bytes, size_t size,
				struct front_output *output);
	/* Takes the answer to a reply slot's operation; its context is the session. */
	proxy_request_done *answered;
	/* Begins a reply slot of FRONT_USE_QUEUED when its turn has come. NULL: the dialect queues reply slots only in empty key queues. */
	void (*begin)(struct front_slot *slot);
	/* Adds the replies that are due to 'output'. False: there are more, for which it has no room. */
	enum front_awaits (*send)(struct front_session *session, struct front_output *output);
	/* Does the same for a client that does not read, up to the first large value, so that reply slots and datagrams serve other sessions. */
	enum front_awaits (*settle)(struct front_session *session, struct front_output *output);
	/* Whether the session holds memory for an incomplete command, and waits only for its client. */
	bool (*is_filling)(const struct front_session *session);
	/* Counts 'filled' bytes that were received straight into a large value. Returns where that
	 * value's next bytes belong, which is nowhere if the session does not wait for any.
	 */
	struct iovec (*fill)(struct front_session *session, size_t filled);
	/* Bytes of the memory in transit that the session holds, without small overheads. */
	uint64_t (*held_size)(const struct front_session *session);
	/* The value of the reply slot's answer has moved. NULL: the dialect keeps no pointer to it. */
	void (*moved)(struct front_slot *slot);
	/* Frees what it can of a session with 'has_left' that still has open operations. It is called after each answer. */
	void (*leave)(struct front_session *session);
	/* The host's 'states' gets a zeroed block of so many bytes for the dialect. */
	size_t state_size;
	/* The dialect builds replies in memory, and so needs the limits of enum front_stage. */
	bool builds_replies;
	/* Small commands may borrow so many bytes that the dialect has planned and seldom uses. */
	uint64_t borrowed_size_max;
	/* Prepares the dialect's state on a new host. It may be NULL. */
	void (*start)(struct front_host *host);
	/* Does work that belongs to no session, once in each turn. Only one dialect may have it. */
	enum front_awaits (*turn)(struct front_host *host);
	/* Frees what the dialect's state holds. It may be NULL. */
	void (*stop)(struct front_host *host);
};

#define FRONT_KEY_QUEUE_BITS 9u

/* What the sessions of a core share. */
struct front_host {
	/* Only the front knows this type. Dialects use the functions under "the thread". */
	struct core *core;
	struct front_node *node;
	/* '*users' NULL: nobody has to log in. Any thread may change it. */
	const struct users *const *users;
	/* Called when a session that waited can go on. */
	void (*ready)(struct front_session *session);
	bool forbids_flush;
	bool forbids_listing;
	bool has_tls;
	uint32_t line_size_max;
	uint32_t wait_ms;        /* see proxy_limit_wait(); 0 = no such limit */
	uint64_t large_size_max; /* of 'large_size'; the reserves of front_pool.h come on top */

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
	/* A value that travels in parts may have so many bytes. With 0, none may travel so. */
	uint32_t large_value_size_max;
	/* Any reply fits so many bytes of output, except a large value, which leaves in pieces. */
	uint32_t output_size_min;
	/* This is turn() of the dialect that has one, or NULL. */
	enum front_awaits (*turn)(struct front_host *host);
	struct front_slot *free; /* of those that were used before */
	uint32_t free_count;     /* with the others: the last ones, which need not be resident */
	uint32_t waiting_count;  /* operations that wait for their keys */
	uint8_t *slots;
	uint8_t (*partition_keys)[WIRE_PARTITION_KEY_SIZE]; /* a key of each partition */
	uint8_t *scratch;                                   /* has room for a datagram */
	uint64_t large_size; /* bytes of values that no datagram can carry, whole in memory */
	bool is_gathering; /* a single operation is not sent: the caller sends those of many sessions together */
	bool is_starved; /* a dialect waits for what others use, as a starved session does */
	bool needs_turn; /* a dialect has work that no answer will wake */
	void *states[FRONT_DIALECTS];
	struct front_pools pools;
	uint64_t ahead_size; /* the sum of that of all reply slots */
	struct proxy_transfers transfers;
	struct front_counters counters[FRONT_DIALECTS];
	struct client_refusal refusals[FRONT_DIALECTS][FRONT_REFUSAL_KINDS];
	struct front_slot *key_queues[1u << FRONT_KEY_QUEUE_BITS]; /* by session and key */

	uint64_t added_size; /* the share of 'large_size' that such commands have brought */
};

struct front_session {
	struct front_caller caller;
	const struct front_dialect *dialect;
	struct front_host *host;
	struct front_counters *counters;
	struct front_slot *first; /* of those that wait, in the order of the commands */
	struct front_slot *last;
	uint32_t slot_count;
	uint32_t open_count;    /* of operations on their way */
	uint16_t waiting_count; /* of operations that wait for their keys */
	uint16_t large_count;   /* of reply slots with 'is_large' */
	uint32_t ahead_size;    /* the sum of that of its reply slots */
	bool is_over;           /* the client said goodbye, or is refused: nothing more is read */
	bool is_known;          /* the user has logged in */
	bool is_starved;  /* it waits for a datagram or a rival, and is to be run in each turn */
	bool has_left;    /* its connection is closed */
	bool is_tls;      /* The client has connected with TLS. */
	bool has_overrun; /* see FRONT_OVERTIME */
	bool is_listing;  /* its last slot lists or counts keys, and changes nothing */
	uint8_t credit;   /* grows with each short run; see front_time_count() */
	bool is_held;     /* a reply slot has 'holds' */
	size_t need;      /* bytes of input with which it could go on */
	size_t gathered;  /* bytes at the end of the output that are a reply without its end */
	struct front_waiter *waiter; /* its place in a queue of the pools, or NULL */
	uint64_t request_count;      /* since the last census */
	struct node_address client;  /* see front_refusal.h; set by whoever knows it */
	struct node_address server;  /* the address that the client has reached, in the same form */
	uint32_t
		key_queue_mask; /* the bits of a key's hash that choose its key queue: all or none */
	uint64_t users_serial;  /* of the set that 'user' is in; 0 = it has to be found */
	const struct user *user;
	struct user_proof proof;
	uint32_t busy_until_us; /* see front_time_count() */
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

/* Adds a key, which is borrowed. False: the batch is full, or this node does not own the key. */
static inline bool front_read_add(const struct front_host *host, struct shard_batch *batch,
				  const uint8_t *key, uint32_t size, uint32_t partition)
{
	return direct_read_add(front_route(host), host->key_secret, batch, key, size, partition);
}

/* Returns the time by which items expire. All members have the same. */
uint64_t front_item_ms(const struct front_host *host);
/* Returns the Unix time, which may jump. */
uint64_t front_unix_ms(const struct front_host *host);
/* Returns the Unix time that corresponds to front_item_ms(), to convert dates. */
uint64_t front_calendar_ms(const struct front_host *host);
/* Whether the thread is about to end, and must send nothing more. */
bool front_is_stopping(const struct front_host *host);
/* Whether requests can be forwarded to that node of the routes. */
bool front_reaches_node(const struct front_host *host, uint16_t node);
/* Returns this node's items of a partition, which may be read during this turn. */
const struct partition *front_partition(const struct front_host *host, uint32_t partition);
/* Computes the digest of a key, which no client can predict. */
struct key_digest front_key_digest(const struct front_host *host, const uint8_t *key,
				   uint32_t size);
/* Gives a reply slot that joins no key queue the hash of its key. */
void front_slot_set_key(struct front_slot *slot, const uint8_t *key, uint32_t size);
/* Chooses one of 'count' buckets for the hash of a key. */
uint32_t front_hash_bucket(uint32_t hash, uint32_t count);
/* Finds the outlined version of a value in this node's memory. False: the node lacks it. */
bool front_find_local(const struct front_host *host, const uint8_t *key, uint32_t key_size,
		      const struct wire_outline *outline, struct proxy_local_value *value);
/* Looks the keys up in this node, and returns how many of the first ones may be answered. */
uint32_t front_read(const struct front_host *host, struct shard_batch *batch);
/* Copies the value of key 'i', which is stored in parts. False: it has just been replaced. */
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

/* Notes work that is under way. The session is not freed before front_session_answered(). */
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

/* NULL: nobody has to log in. The set stays valid for this turn of the core. */
static inline const struct users *front_users_of(const struct front_host *host)
{
	return __atomic_load_n(host->users, __ATOMIC_ACQUIRE);
}

/* For front_session_user(). */
void front_session_find_user(struct front_session *session, const struct users *users);

/* Returns the user whose rights the session has now; NULL: it has none. A session whose user is gone from 'users' is ended. */
static inline const struct user *front_session_user(struct front_session *session,
						    const struct users *users)
{
	if (unlikely(session->users_serial != users->serial))
		front_session_find_user(session, users);
	return session->user;
}

/* Does the same without a search, so it also returns NULL if the users have changed. */
static inline const struct user *front_session_known_user(const struct front_session *session,
							  const struct users *users)
{
	return session->users_serial == users->serial ? session->user : NULL;
}

/* Counts an attempt to log in. If 'text' is the "name secret" of a user, the session becomes that user's, and true is returned. */
bool front_session_log_in(struct front_session *session, const struct users *users,
			  const uint8_t *text, uint32_t size);
void front_session_log_out(struct front_session *session);

/* Counts a command as refused, and notes it for the log. 'answer' is a constant, and so is the name 'command', which may be NULL. */
void front_count_refusal(struct front_session *session, enum front_refusal_kind kind,
			 const char *answer, const char *command);
/* Notes for the log that the session begins a flush. */
void front_note_flush(const struct front_session *session, const char *command);

/* ---- reply slots ---- */

/* Operations that may wait for their keys, in a session and in a host. Each may later take a datagram of its own. */
#define FRONT_SESSION_WAITING_MAX 64u
#define FRONT_WAITING_MAX (PROXY_DATAGRAMS_MAX / 4)

/* Whether the session may begin another command. 'has_begun' says that it has begun one since it last told replies.
 *
 * After each datagram's worth of commands, what this core can answer is answered and told. So only a session that waits for others gets many
 * reply slots. Their answers keep datagrams in use, so such a session stops while datagrams are scarce: its first slot may need another one.
 */
static inline bool front_slot_has_room(const struct front_session *session, bool has_begun)
{
	if (unlikely(session->host->free_count < FRONT_SLOTS_RESERVE))
		return !session->first && session->host->free_count >= FRONT_COMMAND_SLOTS_MAX;
	if (!has_begun && session->first && proxy_is_crowded(session->host->proxy))
		return false;
	return likely(session->slot_count < PROXY_DATAGRAM_OPERATIONS_MAX) ||
	       (session->slot_count < FRONT_SESSION_SLOTS_MAX && session->large_count == 0 &&
		(!has_begun || session->slot_count % PROXY_DATAGRAM_OPERATIONS_MAX != 0));
}

/* Adds the session's last slot. The host has a free one. */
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
	FRONT_MAY_QUEUE = 0x01, /* the dialect can carry it out by front_slot_queue(), too */
	FRONT_SAME_COMMAND =
		0x02, /* it needs no order with the reply slot before it, unless by key */
};

enum front_asked {
	FRONT_ASKED,
	FRONT_NOT_NOW, /* there is no room for it */
	FRONT_TO_QUEUE, /* its key queue alternates between uses, each of which would cost a round trip */
};

/* Asks the operation for the session's last slot, as soon as the older reply slots of its key queue allow that. The operation is copied.
 * 'permits' is of enum front_permit. Unless the result is FRONT_ASKED, the reply slot was removed.
 */
enum front_asked front_slot_ask(struct front_session *session, const struct wire_request_op *op,
				uint32_t permits);

/* Whether no unfinished reply slot of the session stands in the key queue of the key. */
bool front_slot_is_key_queue_empty(const struct front_session *session, const uint8_t *key,
				   uint32_t key_size);
/* Puts the session's last slot into the key queue of a key. The dialect's begin() gets it when its turn has come, perhaps at once. */
void front_slot_queue(struct front_session *session, const uint8_t *key, uint32_t key_size);

/* The reply slot has finished with its key, so younger reply slots of its key queue go on. */
void front_slot_leave_key_queue(struct front_slot *slot);

/* No later command begins until the reply slot is removed. */
static inline void front_slot_hold(struct front_session *session, struct front_slot *slot)
{
	slot->holds = true;
	session->is_held = true;
}

/* Dissolves the key queues of a session that ends, so that removing its reply slots begins nothing. It also leaves its queue. */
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

/* ---- blocks of memory ---- */

/* Works as realloc() does, within the limit of the last stage. */
void *front_block_resize(struct front_host *host, void *block, size_t size);
/* Returns zeroed memory, or NULL. */
void *front_block_calloc(struct front_host *host, size_t size);
/* Accepts NULL. */
void front_block_free(struct front_host *host, const void *block);

/* From now on the block counts under that enum front_kind. A new block counts as FRONT_SPARE. Accepts NULL. */
void front_block_assign(struct front_host *host, const void *block, uint8_t kind);
/* Accepts NULL. */
uint32_t front_block_size(const void *block);
/* Returns its enum front_kind. Accepts NULL. */
uint8_t front_block_kind(const void *block);

/* Returns the memory of a wish that the pool has granted, and 'more' bytes beside it, or NULL. The
 * control thread has limits of its own, and passes no host to this and to front_block_free().
 */
void *front_block_of_allocation(struct front_host *host, const struct front_allocation *allocation,
				uint32_t more);

/* Counts bytes that wait to be appended to a value. A negative 'size' counts them out. */
static inline void front_memory_count_added(struct front_host *host, int64_t size)
{
	host->added_size += (uint64_t)size;
}

/* ---- large replies ---- */

/* Pieces of one reply at most. */
#define FRONT_PIECES_MAX 256u

/* Whether a further reply slot of the session would be admitted. */
bool front_large_fits_budget(const struct front_session *session, uint32_t size);
/* Counts the value of such a reply slot without judging it again. */
void front_large_count(struct front_slot *slot, uint32_t size);

/* Tells a reply that consists of 'pieces', from its byte '*told' on, and moves '*told'. It changes 'pieces'. What the client's socket
 * takes at once is not copied. 'is_last' says that no other reply could share that system call. False: the output has no room for the rest.
 */
bool front_large_send(struct front_output *output, struct iovec *pieces, uint32_t count,
		      uint32_t *sent, bool is_last);

/* ---- large values ---- */

/* A value's block has so many bytes behind the value, for the end of a line or of a request. */
#define FRONT_VALUE_TRAILER_SIZE WIRE_TRAILER_SIZE_MAX

#define FRONT_VALUE_ALL ((struct wire_transfer_range){ 0, UINT32_MAX })
#define FRONT_VALUE_NO_BYTES ((struct wire_transfer_range){ 0, 0 })

/* Says for whom a value is moved. Only a value that a client waits for may queue for memory. */
struct front_value_user {
	struct front_host *host;
	/* The value of a reply slot is awaited while that is its session's first. It may be NULL. */
	struct front_slot *slot;
	/* This says the same of a value that has no reply slot of its own. */
	bool is_awaited;
	uint16_t key_size;
	const uint8_t *key;
};

enum front_value_result {
	FRONT_VALUE_MOVING,
	FRONT_VALUE_DONE,
	FRONT_VALUE_ABSENT,
	/* A read has found no memory for the value's size. */
	FRONT_VALUE_LACKS_MEMORY,
	/* The owner has given another status. */
	FRONT_VALUE_REFUSED,
	/* The outcome tells whether a write may have been applied. */
	FRONT_VALUE_UNANSWERED,
};

struct front_value {
	struct front_value_user user;
	/* This block is owned, or NULL. The user may put one here, or take it away. */
	uint8_t *bytes;
	/* A read leaves room for so many bytes that the user will add. */
	uint32_t added_size;
	bool wants_bytes;
	/* This has the outcome, and its machine has the status, the size and the version. */
	struct proxy_transfer parts;
	uint8_t key[WIRE_KEY_SIZE_MAX];
};

/* Makes '*block' hold a value of 'size' bytes. A smaller block is freed first. */
enum front_verdict front_value_find_memory(const struct front_value_user *user,
					   struct front_waker waker, uint32_t size,
					   uint8_t **block);

/* Prepares a value that is all zero, and copies the key. 'done' is as in struct proxy_transfer. */
void front_value_init(struct front_value *value, struct front_value_user user,
		      struct proxy_transfers *all, void (*done)(void *context), void *context);

/* Begins to read 'range' of the value, which takes its usual place in the block, and the client
 * flags. 'outline' may be all zero. With FRONT_VALUE_NO_BYTES it takes no memory.
 */
void front_value_read(struct front_value *value, struct wire_outline outline,
		      struct wire_transfer_range range, uint64_t deadline_ms);

enum front_value_result front_value_result(const struct front_value *value);

void front_value_drop_bytes(struct front_value *value);

/* Ends what is under way without a call of done(), and frees the block. */
void front_value_fini(struct front_value *value);

/* Begins to fetch the values behind the session's first slot, as far as front_large_admit()
 * allows. 'wants' sees each large reply slot, and learns whether it could still be admitted.
 */
void front_values_go_ahead(const struct front_session *session,
			   bool (*wants)(struct front_slot *slot, bool has_room),
			   void (*begin)(struct front_slot *slot));

/* ---- refused writes ---- */

/* What a command would have done to its key. Of several commands, the highest one counts. */
enum front_write {
	/* The command only reads, or what it writes depends on what the key has. */
	FRONT_WRITE_DEPENDS,
	/* It replaces or deletes the value, whatever that was. */
	FRONT_WRITE_REPLACES,
	/* It is memcached's set, after whose refusal that protocol promises a miss. */
	FRONT_WRITE_PROMISES_MISS,
	FRONT_WRITE_KINDS,
};

/* Whether the caller has to delete the key before it tells the refusal. A write that has waited
 * too long for its turn has the reason FRONT_REFUSAL_SLOW. FRONT_REFUSAL_KINDS is no refusal.
 */
bool front_removes_key(const struct front_host *host, enum front_write write,
		       enum front_refusal_kind reason);

#endif
