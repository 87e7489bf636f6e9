/* SPDX-License-Identifier: BSD-3-Clause */
/* A client of any dialect: its commands become entries, and their answers become replies. It knows no socket and no clock. */
#ifndef DATAPLANE_FRONT_FRONT_SESSION_H
#define DATAPLANE_FRONT_FRONT_SESSION_H

#include <sys/uio.h>

#include "dataplane/access/users.h"
#include "dataplane/core/core_state.h"
#include "dataplane/front/front_counters.h"
#include "dataplane/front/front_pool.h"
#include "dataplane/front/front_refusal.h"
#include "dataplane/wire/wire_partition.h"
#include "dataplane/own_client/core_client_terms.h"
#include "dataplane/own_client/core_transfer.h"

/* The commands of a line take effect in their order, except that neighbouring reads may pass each other. With order by connection, a session
 * has one line. With order by key it has one for each key, and other clients may see its commands for different keys in another order.
 * Replies leave in the order of the commands.
 *
 * Thread safety: a host, its sessions and their entries belong to one core.
 */
struct front_session;
struct front_host;
struct front_node;

/* Commands, and keys of them, that wait for their answers: of all sessions of a core, and of one. */
#define FRONT_ENTRIES_MAX 16384u
#define FRONT_SESSION_ENTRIES_MAX 512u
/* The last so many are only for sessions that have none. */
#define FRONT_ENTRIES_RESERVE (FRONT_ENTRIES_MAX / 2)
/* That one command may need. */
#define FRONT_COMMAND_ENTRIES_MAX 4u

/* While something is starved, the core sleeps no longer. Whoever frees what it needs does so in a turn, and another turn follows. */
#define FRONT_STARVED_MS 2u
/* A large value has so long from its first part to its result, however often its owner puts it off or changes. */
#define FRONT_TRANSFER_MS_MAX 30000u
/* Bytes of output behind which the rest of a large value waits until they are sent. */
#define FRONT_TRANSFER_OUTPUT_SIZE 65536u
/* Bytes of a page of statistics, and bytes that a reply takes beside its value or page. */
#define FRONT_PAGE_SIZE_MAX 16384u
#define FRONT_REPLY_SIZE_MAX 640u

/* A session with so many operations on their way is worth waking other workers early, and polling for their answers. */
#define FRONT_PIPELINE_MIN 8u

struct front_output {
	uint8_t *bytes;
	size_t used;
	size_t size;
	/* Sends the used bytes and then 'pieces', as far as the client takes them now. Returns how many bytes of 'pieces'. May be NULL. */
	size_t (*pass)(struct front_output *output, const struct iovec *pieces, uint32_t count);
	struct front_session *session; /* for 'pass' */
};

/* The first member of whatever asks the node's client. A question's 'asker' points to it. */
struct front_asker {
	core_question_done *answered; /* gets the asker as its context */
};

/* How an entry uses its key. Neighbours in a line need not wait for each other if both read, or if both are queued for one key. */
enum front_use {
	FRONT_USE_NONE, /* it stands in no line */
	FRONT_USE_READ,
	FRONT_USE_WRITE,
	FRONT_USE_WRITE_MORE, /* by connection: it writes a further key of the older entry's command */
	FRONT_USE_QUEUED, /* the dialect carries it out, and keeps the order among such entries */
};

/* Something that a session still has to tell. A dialect's entry begins with it, and has at most FRONT_ENTRY_SIZE bytes. */
#define FRONT_ENTRY_SIZE 288u
struct front_entry {
	struct core_question
		question; /* is first, so that it leads to the entry; its asker is the session */
	struct front_entry *next;
	/* The session's unfinished entries form lines. The youngest one of each is in the host's 'lines'. */
	struct front_entry *older;
	struct front_entry *younger;
	struct front_entry *next_line;
	uint32_t ahead_size; /* see front_large_admit(); 0 in a free entry */
	uint32_t hash;       /* of the key */
	uint8_t use;         /* enum front_use */
	bool is_waiting;     /* for an older entry of its line */
	bool is_large; /* the dialect moves its value apart from its question, and tells it piece by piece */
	bool holds; /* no later command begins until it is told */
};

enum front_dialect_index {
	FRONT_MEMCACHED,
	FRONT_RESP,
	FRONT_DIALECTS,
	/* This variant has its own listeners. It shares the state and the counters of FRONT_RESP. */
	FRONT_RESP_CLUSTER = FRONT_DIALECTS,
	FRONT_VARIANTS,
};

#define FRONT_FENCED_TEXT "this node is cut off from its cluster: connect to another node"

/* A protocol that clients speak. Each listener names one. */
struct front_dialect {
	const char *name; /* of its options and its lines in the log */
	enum front_dialect_index index;
	/* A listener names the dialect by this. It differs from 'index' only in a variant. */
	enum front_dialect_index variant;
	const char *too_many; /* is sent to a connection that is one too many */
	const char *fenced; /* is sent to a new connection while the routes have 'is_long_fenced' */
	bool reads_ahead;   /* its clients may send a whole pipeline before they read any reply */
	size_t session_size; /* of its session, which begins with a front_session */
	void (*open)(struct front_session *session);
	/* Forgets the entries. No operation is on its way, or none will be answered. */
	void (*close)(struct front_session *session);
	/* Parses and begins commands until one has to wait or is incomplete. Sets 'need', and returns how many bytes are done with. */
	size_t (*take)(struct front_session *session, const uint8_t *bytes, size_t size);
	/* Answers the first commands by direct_read.h, as far as that can be done. The session has
	 * no entries. Returns how many bytes those commands had.
	 */
	size_t (*read_directly)(struct front_session *session, const uint8_t *bytes, size_t size,
				struct front_output *output);
	/* Takes the answer to an entry's operation; its context is the session. */
	core_question_done *answered;
	/* Begins an entry of FRONT_USE_QUEUED when its turn has come. NULL: the dialect queues entries only in empty lines. */
	void (*begin)(struct front_entry *entry);
	/* Adds the replies that are due to 'output'. False: there are more, for which it has no room. */
	bool (*tell)(struct front_session *session, struct front_output *output);
	/* Does the same for a client that does not read, up to the first large value, so that entries and parcels serve other sessions. */
	void (*settle)(struct front_session *session, struct front_output *output);
	/* Whether the session holds memory for an incomplete command, and waits only for its client. */
	bool (*is_filling)(const struct front_session *session);
	/* Counts 'filled' bytes that were received straight into a large value. Returns where that
	 * value's next bytes belong, which is nowhere if the session does not wait for any.
	 */
	struct iovec (*fill)(struct front_session *session, size_t filled);
	/* Bytes of the memory in transit that the session holds, without small overheads. */
	uint64_t (*held_size)(const struct front_session *session);
	/* The value of the entry's answer has moved. NULL: the dialect keeps no pointer to it. */
	void (*moved)(struct front_entry *entry);
	/* Frees what it can of a session with 'has_left' that still has open operations. It is called after each answer. */
	void (*leave)(struct front_session *session);
	/* A dialect that keeps something in the host's 'states' has these three. start() returns 0 or -errno. */
	int (*start)(struct front_host *host);
	void (*turn)(struct front_host *host);
	void (*stop)(struct front_host *host);
};

#define FRONT_LINE_BITS 9u

/* What the sessions of a core share. */
struct front_host {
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
	uint32_t wait_ms;        /* see core_client_limit_wait(); 0 = no such limit */
	uint64_t large_size_max; /* of 'large_size'; the reserves of front_pool.h come on top */

	struct core_client *client;
	struct front_entry *free; /* of those that were used before */
	uint32_t free_count;      /* with the others: the last ones, which need not be resident */
	uint32_t waiting_count;   /* operations that wait for their keys */
	uint8_t *entries;
	uint8_t (*partition_keys)[WIRE_PARTITION_KEY_SIZE]; /* a key of each partition */
	uint8_t *scratch;                                   /* has room for a datagram */
	uint64_t large_size; /* bytes of values that no datagram can carry, whole in memory */
	bool is_gathering; /* a single operation is not sent: the caller sends those of many sessions together */
	bool is_starved; /* a dialect waits for what others use, as a starved session does */
	bool needs_turn; /* a dialect has work that no answer will wake */
	void *states[FRONT_DIALECTS];
	struct front_pools pools;
	uint64_t ahead_size; /* the sum of that of all entries */
	struct core_transfers transfers;
	struct front_counters counters[FRONT_DIALECTS];
	struct client_refusal refusals[FRONT_DIALECTS][FRONT_REFUSAL_KINDS];
	struct front_entry *lines[1u << FRONT_LINE_BITS]; /* by session and key */
	/* Appends and prepends that read and write a value, or wait to do so. The youngest one is first. */
	LIST_HEAD(front_extensions, memcached_transfer) extensions;
	uint64_t added_size; /* the share of 'large_size' that such commands have brought */
};

struct front_session {
	struct front_asker asker;
	const struct front_dialect *dialect;
	struct front_host *host;
	struct front_counters *counters;
	struct front_entry *first; /* of those that wait, in the order of the commands */
	struct front_entry *last;
	uint32_t entry_count;
	uint32_t open_count;    /* of operations on their way */
	uint16_t waiting_count; /* of operations that wait for their keys */
	uint16_t large_count;   /* of entries with 'is_large' */
	uint32_t ahead_size;    /* the sum of that of its entries */
	bool is_over;           /* the client said goodbye, or is refused: nothing more is read */
	bool is_known;          /* the user has logged in */
	bool is_starved;  /* it waits for a parcel or a rival, and is to be run in each turn */
	bool has_left;    /* its connection is closed */
	bool is_tls;      /* The client has connected with TLS. */
	bool has_overrun; /* see FRONT_OVERTIME */
	bool is_listing;  /* its last entry lists or counts keys, and changes nothing */
	uint8_t credit;   /* grows with each short run; see front_time_count() */
	bool is_held;     /* an entry has 'holds' */
	size_t need;      /* bytes of input with which it could go on */
	size_t gathered;  /* bytes at the end of the output that are a reply without its end */
	struct front_waiter *waiter; /* its place in a queue of the pools, or NULL */
	uint64_t request_count;      /* since the last census */
	struct node_address client;  /* see front_refusal.h; set by whoever knows it */
	struct node_address server;  /* the address that the client has reached, in the same form */
	uint32_t line_mask;    /* the bits of a key's hash that choose its line: all or none */
	uint64_t users_serial; /* of the set that 'user' is in; 0 = it has to be found */
	const struct user *user;
	struct user_proof proof;
	uint32_t busy_until_us; /* see front_time_count() */
};

/* Fills the rest of 'host', of which everything above 'client' is set. 0 or -ENOMEM; front_host_fini() follows in both cases. */
int front_host_init(struct front_host *host, uint64_t seed);
void front_host_fini(struct front_host *host);

/* Lets large values take the answers to their parts. Before sessions are served, this saves them a turn. */
static inline void front_host_move_values(struct front_host *host)
{
	if (unlikely(host->transfers.count > 0))
		core_transfers_run(&host->transfers);
}

/* Ends a turn of the core: the dialects do their own work, and all operations are sent, repeated or given up. */
void front_host_turn(struct front_host *host);
/* When the host needs its next turn, unless an answer comes first or it has 'needs_turn'. */
uint64_t front_host_due_ms(const struct front_host *host);

/* 'session' has the dialect's 'session_size'. The dialect's close() ends it. */
void front_session_init(struct front_session *session, struct front_host *host,
			const struct front_dialect *dialect);

/* Carries out the commands in 'bytes' behind the first '*done', and adds their replies to 'output', until one has to wait: for the rest of it, or for
 * an answer; host->ready() tells when to go on. Moves '*done' behind what needs not be given again. False: it waits for room in 'output', which has
 * less than front_output_size_min() left.
 */
bool front_session_run(struct front_session *session, const uint8_t *bytes, size_t size,
		       size_t *done, struct front_output *output);

/* Bytes that the largest reply may take, but for values that no datagram can carry: they leave piece by piece. */
static inline size_t front_output_size_min(const struct front_host *host)
{
	return RTE_MAX(host->core->shared->datagram_size_max, FRONT_PAGE_SIZE_MAX) +
	       FRONT_REPLY_SIZE_MAX;
}

static inline uint32_t front_value_size_max(const struct front_host *host)
{
	return RTE_MAX(host->core->shared->large_value_size_max,
		       host->core->shared->value_size_max);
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

/* Returns the user for a report. It never ends the session. */
const struct user *front_session_shown_user(const struct front_session *session);

/* Counts an attempt to log in. If 'text' is the "name secret" of a user, the session becomes that user's, and true is returned. */
bool front_session_log_in(struct front_session *session, const struct users *users,
			  const uint8_t *text, uint32_t size);
void front_session_log_out(struct front_session *session);

/* Counts a command as refused, and notes it for the log. 'answer' is a constant, and so is the name 'command', which may be NULL. */
void front_count_refusal(struct front_session *session, enum front_refusal_kind kind,
			 const char *answer, const char *command);
/* Only notes it for the log. */
void front_note_refusal(const struct front_session *session, enum front_refusal_kind kind,
			const char *answer, const char *command);
/* Notes for the log that the session begins a flush. */
void front_note_flush(const struct front_session *session, const char *command);

#endif
