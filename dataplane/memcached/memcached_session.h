/* SPDX-License-Identifier: BSD-3-Clause */
/* One client of memcached's protocol, text or binary: its bytes become operations, their answers its replies, in order. Without sockets and clocks. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_SESSION_H
#define DATAPLANE_MEMCACHED_MEMCACHED_SESSION_H

#include "dataplane/memcached/memcached_counters.h"
#include "dataplane/memcached/memcached_listing.h"
#include "dataplane/memcached/memcached_parser.h"
#include "dataplane/memcached/memcached_refusal.h"
#include "dataplane/memcached/memcached_reply.h"
#include "dataplane/core/core_state.h"
#include "dataplane/worker/core_transfer.h"

/* Commands of a session are carried out in their order, as far as anybody can see:
 *
 *   - any number of reads may be on their way, or writes, and reads, of different keys in one parcel, whose operations are executed in order;
 *   - everything else waits until what is on its way was answered.
 *
 * Replies leave in the order of the commands, whatever is answered first.
 *
 * Thread safety: all of this belongs to one core.
 */
struct memcached_session;

/* Users by name and password, as in the file of memcached's -Y. */
#define MEMCACHED_USERS_MAX 64u
struct memcached_users {
	uint32_t count;
	struct memcached_user {
		uint8_t size;   /* of 'text' */
		char text[255]; /* "name password" */
	} items[MEMCACHED_USERS_MAX];
};

/* Commands, and keys of them, that wait for their answers: of all sessions of a core, and of one. */
#define MEMCACHED_ENTRIES_MAX 16384u
#define MEMCACHED_SESSION_ENTRIES_MAX 512u
/* That one command may need. */
#define MEMCACHED_COMMAND_ENTRIES_MAX 4u

/* Values that are sent to their owners in parts at a time, and parts of all values that are on their way. */
#define MEMCACHED_UPLOADS_MAX 8u
#define MEMCACHED_PARTS_MAX 256u

/* What the sessions of a core share. */
struct memcached_host {
	struct core *core;
	struct core_client *client;
	struct memcached_counters *counters;
	const struct memcached_users *const
		*users; /* '*users' NULL = nobody has to log in; any thread may change it */
	/* Called when a session that waited can go on. */
	void (*ready)(struct memcached_session *session);
	/* Writes the answer to "stats ARGUMENT"; returns the byte behind it. There is room for MEMCACHED_STATS_SIZE_MAX. */
	uint8_t *(*stats)(struct memcached_host *host, const char *argument, uint8_t *at);
	/* The same for "config get cluster". */
	uint8_t *(*servers)(struct memcached_session *session, uint8_t *at);
	bool forbids_flush;
	bool forbids_listing;
	void *context;           /* of the functions */
	uint64_t large_size_max; /* of 'large_size'; a single value may have more */

	struct memcached_entry *free; /* of those that were used before */
	uint32_t free_count; /* with the others: the last ones, which need not be resident */
	struct memcached_entry *entries;
	char (*partition_keys)[12]; /* a key of each partition */
	uint8_t *scratch;           /* for a value with its client flags */
	uint64_t large_size; /* bytes of values that no datagram can carry, whole in memory */
	bool is_gathering; /* a single operation is not sent: the caller sends those of many sessions together */
	bool lacks_memory;   /* for another one of these; whoever makes room clears it */
	uint32_t part_count; /* on their way */
	struct core_upload uploads[MEMCACHED_UPLOADS_MAX];
	struct memcached_refusal refusals[MEMCACHED_REFUSAL_KINDS];
};

#define MEMCACHED_STATS_SIZE_MAX 16384u

/* Fills the rest of 'host', of which everything above 'free' but 'client' is set. 0 or -ENOMEM. */
int memcached_host_init(struct memcached_host *host, uint64_t seed);
void memcached_host_fini(struct memcached_host *host);

struct memcached_session {
	struct memcached_host *host;
	struct memcached_entry *first; /* of those that wait, in the order of the commands */
	struct memcached_entry *last;
	uint32_t entry_count;
	uint32_t open_count; /* of operations on their way */
	uint64_t parcel;     /* that holds all of them; 0 = several do */
	uint64_t touched[4]; /* their keys, a bit each by its hash */
	bool has_write;      /* one of them writes */
	bool is_over;        /* the client said goodbye, or is refused: nothing more is read */
	bool is_known;       /* the user has logged in */
	bool awaits_step;    /* SASL has asked the client for its name and password */
	bool is_broken;      /* an error was said instead of the reply that is being written */
	bool is_starved;     /* it waits for what others use: to be run in the next turn, too */
	bool is_held; /* its last command may write in a later step: nothing behind it is begun */
	uint32_t large_count; /* of entries whose values no datagram can carry */
	struct memcached_transfer
		*store; /* one of these, which the client sends: nothing behind it is done before */
	uint64_t short_since_ms; /* that a value found no memory; 0 = none waits for it */
	uint8_t aside_result; /* enum memcached_result of operations that have no reply of their own */
	bool may_have_flushed; /* one of those, its partition */
	uint8_t keys_result; /* enum memcached_result of a binary multi-get that has not come to its end */
	uint32_t step; /* of the next command, done before it had to wait */
	int64_t aside_ttl_s;
	size_t gathered; /* bytes at the end of the output that are a reply without its end */
	uint64_t client; /* see memcached_refusal.h; set by whoever knows it */
	struct memcached_listing listing; /* nothing behind one that is open is begun */
	struct memcached_parser parser;
};

struct memcached_output {
	uint8_t *bytes;
	size_t used;
	size_t size;
};

void memcached_session_init(struct memcached_session *session, struct memcached_host *host,
			    uint32_t line_size_max, uint32_t value_size_max);

/* Forgets replies that wait. No operation is on its way, or none will be answered. */
void memcached_session_fini(struct memcached_session *session);

/* Carries out the commands in 'bytes' behind the first '*done', and adds their replies to 'output', until one has to wait: for the rest of it, or for
 * an answer; host->ready() tells when to go on. Moves '*done' behind what needs not be given again. False: it waits for room in 'output', which has
 * less than memcached_output_size_min() left.
 */
bool memcached_session_run(struct memcached_session *session, const uint8_t *bytes, size_t size,
			   size_t *done, struct memcached_output *output);

/* For a client that does not read: adds the replies that are answered already to 'output', as far as it has room and up to the first large value,
 * and goes on with a transfer that is under way. It begins nothing. Entries, parcels and uploads then serve other sessions.
 */
void memcached_session_settle(struct memcached_session *session, struct memcached_output *output);

/* Whether it waits for nothing but the rest of a value, which it has begun to take. */
bool memcached_session_is_filling(const struct memcached_session *session);

/* Bytes that the largest reply may take, but for values that no datagram can carry: they leave piece by piece. */
size_t memcached_output_size_min(const struct memcached_host *host);

#endif
