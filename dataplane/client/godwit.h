/* SPDX-License-Identifier: BSD-3-Clause */
/* libgodwit: the client of a Godwit cluster, a partitioned in-memory key-value server.
 *
 *     #include <godwit.h>                         cc app.c $(pkg-config --cflags --libs godwit)
 *
 *     struct godwit *client;
 *     struct godwit_result result;
 *
 *     if (godwit_open(&client, "10.77.0.2", NULL) != GODWIT_OK)
 *             return 1;
 *     godwit_set(client, "user:7", 6, "Ada", 3, GODWIT_NO_TTL, NULL);
 *     if (godwit_get(client, "user:7", 6, &result) == GODWIT_OK)
 *             printf("%.*s\n", (int)result.value_size, (const char *)result.value);
 *     godwit_close(client);
 *
 * Keys are 1..GODWIT_KEY_SIZE_MAX bytes, values 0..value_size_max bytes (see godwit_info), both of
 * any bytes; sizes are in bytes. Times are in milliseconds; a time to live is 32 bits of them, so
 * 49.7 days at most, or 136 years by godwit_operation_set_ttl(). Each item has a version, a number
 * that differs after each write; godwit_cas() compares it. A value that fits no datagram comes and goes
 * in parts; a call that takes or gives one is like any other, but godwit_get_and_touch() then is a
 * touch first and a read after it.
 *
 * Outcomes. Every call reports one of three things, and never guesses:
 *   - what the server answered (GODWIT_OK, GODWIT_NOT_FOUND, ...);
 *   - that the operation was certainly not executed, and why (GODWIT_NO_SERVER, ...);
 *   - GODWIT_UNKNOWN: a write was sent, and no answer came before the time-out. It may or may not
 *     have been executed. Until the time-out the library sends lost datagrams again; the server
 *     executes a repeated write only once.
 *
 * Thread safety: a handle is used by one thread at a time; other threads open their own from a
 * godwit_cluster. The library starts no threads, keeps no global state, and touches no signals. After
 * fork() both processes can use a handle. The child's first operation opens a new socket under the
 * same descriptor (add it to an epoll set again); what was pending ends in the child as at godwit_close().
 *
 * Order: operations that are in flight together (one batch, or several godwit_submit) may be
 * executed in any order. If the order matters, wait for a result before you submit the next operation.
 */
#ifndef GODWIT_H
#define GODWIT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#if defined(__GNUC__)
#define GODWIT_API __attribute__((visibility("default")))
#else
#define GODWIT_API
#endif

#define GODWIT_PORT_DEFAULT 7700
#define GODWIT_KEY_SIZE_MAX 250
#define GODWIT_TIMEOUT_MS_DEFAULT 5000
#define GODWIT_TIMEOUT_MS_MAX 25000
#define GODWIT_TTL_MS_MAX UINT64_C(4294967295000) /* for godwit_operation_set_ttl() */
#define GODWIT_NO_TTL 0u            /* as a ttl_ms: the item never expires */
#define GODWIT_TTL_NEVER UINT64_MAX /* as a result's ttl_ms: it has no expiry */

/* A result has this version after a write that has failed. No item has it. */
#define GODWIT_NO_VERSION UINT64_MAX

enum godwit_status {
	GODWIT_OK = 0,

	/* Answers of the server: the item is unchanged. */
	GODWIT_NOT_FOUND = 1,        /* no such key, or expired */
	GODWIT_EXISTS_ALREADY = 2,   /* add: result.number is the item's version */
	GODWIT_VERSION_MISMATCH = 3, /* cas, delete: result.number is the item's version */
	GODWIT_NOT_A_NUMBER = 4,     /* increment: not a decimal 64-bit number, or an overflow */
	GODWIT_TOO_LARGE = 5,        /* the value is, or would become, too large: see godwit_info */
	GODWIT_NO_SPACE = 6,         /* the server's memory is full */
	GODWIT_BAD_REQUEST = 7,      /* the server could not parse the request */
	GODWIT_UNSUPPORTED = 8,      /* the server does not know this operation */
	GODWIT_NOT_OWNER = 9,    /* the node that owns the key was not found before the time-out */
	GODWIT_RETRY = 10,       /* the server asked to try later until the time-out passed */
	GODWIT_UNAVAILABLE = 11, /* no node serves the key's partition at present */
	GODWIT_TOO_FEW_COPIES = 14, /* a write: fewer copies are in step than cluster.copies_min */
	GODWIT_DENIED = 15, /* the user lacks the right or the key, or the login was refused */

	/* Determined by the library. */
	GODWIT_UNKNOWN = 64,          /* a write was sent, no answer came: see "Outcomes" above */
	GODWIT_TIMEOUT = 65,          /* no answer to a read, or a write that was not sent yet */
	GODWIT_NO_SERVER = 66,        /* the server could not be reached; nothing was sent */
	GODWIT_INVALID_ARGUMENT = 67, /* a bad key, address, ...; a blocking call in a callback */
	GODWIT_NO_MEMORY = 68,        /* the process's memory, not the server's */
	GODWIT_BUSY = 69,             /* submit: pending_max operations are pending */
	GODWIT_SYSTEM_ERROR = 70,     /* a socket could not be opened or bound; see errno */
	GODWIT_CLOSED = 71,           /* the handle was closed: a read, or a write not sent yet */
	GODWIT_BUFFER_TOO_SMALL = 72, /* get_into: result.value_size is the size needed */
	GODWIT_VERSION_UNKNOWN = 73,  /* the server speaks another protocol version */
};

/* A constant English sentence fragment, e.g. "not found"; never NULL. */
GODWIT_API const char *godwit_status_text(enum godwit_status status);

/* The library's version, e.g. "0.1.0". */
GODWIT_API const char *godwit_version(void);

/* ---- opening and closing ---- */

struct godwit; /* a handle: one client of one cluster */

/* Every field that is 0 or NULL takes its default. Made by
 *     struct godwit_options options = GODWIT_OPTIONS_INIT;
 */
struct godwit_options {
	size_t struct_size; /* set by GODWIT_OPTIONS_INIT */

	/* Each operation ends within this time, which includes its wait in the handle's queue. In an overload, one that has too
	 * little time left ends earlier and unsent. At most GODWIT_TIMEOUT_MS_MAX. The default,
	 * GODWIT_TIMEOUT_MS_DEFAULT, outlasts the failover from a dead host.
	 */
	uint32_t timeout_ms;

	/* How long godwit_open() waits for a server. Default 3000. */
	uint32_t connect_timeout_ms;

	/* A datagram without an answer is sent again after this time. The time doubles with each
	 * repetition, up to 8 times this value. Where the measured round trip needs it, the library
	 * waits longer. Default 20.
	 */
	uint32_t retry_interval_ms;

	/* Most datagrams in flight to each server port, 1..256; fewer after losses, delays or refusals.
	 * While writes get no answer, one further datagram may carry reads. Default 64.
	 */
	uint32_t in_flight_max;

	/* Most operations that may be pending: accepted, and without an outcome yet. Default 65536. */
	uint32_t pending_max;

	/* Size of the kernel's send buffer and receive buffer, if it allows that (net.core.rmem_max).
	 * No more is under way than the buffer that it grants holds. Default 4 MiB.
	 */
	uint32_t socket_buffer_bytes;

	/* godwit_open() returns at once; operations wait for the first server. Default false. */
	bool no_wait;

	/* "10.77.0.1", "10.77.0.1:5000" or "[fd00::1]:5000" to send from. Default: the kernel's choice. */
	const char *local_address;
};
/* clang-format off */
#define GODWIT_OPTIONS_INIT { sizeof(struct godwit_options), 0, 0, 0, 0, 0, 0, false, NULL }
/* clang-format on */

/* Opens a handle to a cluster. 'seeds' names one to 16 of its nodes, each as "ADDRESS[:PORT]",
 * separated by commas. ADDRESS is an IPv4 address, an IPv6 address, which needs brackets before a
 * port and cannot be link-local, or a host name, of which all addresses are tried.
 * PORT is the first port of the node, default GODWIT_PORT_DEFAULT. 'options' may be NULL.
 *
 * Names are resolved here, and again if no node has answered for a while, because nodes may come back
 * with other addresses. That can block a later call, also godwit_process(), for about a second for each
 * DNS server that does not answer. Addresses and names in /etc/hosts never block. A name that has no
 * address yet is tried again until connect_timeout_ms has passed.
 *
 * The seeds only serve to find a cluster. If they answer for different ones, the handle takes that of more than half of those that
 * answer, or none. It then stays with its cluster, and ignores nodes of others. It takes another one only while its own is silent and
 * the other answers at more than half of the seeds, so it finds a cluster that was created anew.
 *
 * GODWIT_OK: close '*client' with godwit_close(). Otherwise it is NULL: GODWIT_INVALID_ARGUMENT
 * (seeds or options), GODWIT_NO_SERVER (no node answered within connect_timeout_ms; errno is ENXIO
 * if no name has an address, and otherwise ETIMEDOUT), GODWIT_VERSION_UNKNOWN, GODWIT_SYSTEM_ERROR, GODWIT_NO_MEMORY.
 */
GODWIT_API enum godwit_status godwit_open(struct godwit **client, const char *seeds,
					  const struct godwit_options *options);

/* What POST /v1/tickets answers. */
struct godwit_ticket {
	uint32_t lifetime_s;
	uint32_t size; /* of 'bytes' */
	uint8_t bytes[256];
	uint8_t secret[32];
};

/* The login and the cipher of a sealed handle. libgodwit has no cryptography of its own: godwit_tls_create() of libgodwit-tls makes one of
 * these with OpenSSL. A program with another library can fill in the functions itself.
 */
struct godwit_security {
	/* Gets a new ticket over HTTPS. GODWIT_BUSY: it is under way, and is called again within milliseconds. GODWIT_DENIED: the login was
	 * refused, or the node is not trusted. Any other failure means that no node was reached.
	 * At the call, the last eight of the ticket's 'bytes' have the tag of the client's cluster (see HELLO_REPLY), or 0 if that is
	 * not known, and then its complement. A ticket from another cluster is of no use.
	 */
	enum godwit_status (*fetch)(struct godwit_security *security, struct godwit_ticket *ticket);

	/* Derives a key of 32 bytes by HKDF-SHA256 without a salt. NULL on failure. destroy_key() wipes it. */
	void *(*create_key)(struct godwit_security *security, const uint8_t secret[32],
			    const void *info, size_t info_size);
	void (*destroy_key)(void *key);

	/* AES-256-GCM in place, on 'size' bytes: 16 of associated data, whose last 12 are the nonce, then the text, and a tag of 16.
	 * open() returns whether all is authentic.
	 */
	bool (*seal)(struct godwit_security *security, const void *key, uint8_t *bytes, size_t size);
	bool (*open)(struct godwit_security *security, const void *key, uint8_t *bytes, size_t size);
};

/* Like godwit_open(), for a handle that logs in as a user, and encrypts and authenticates all requests and replies. It never falls back to
 * clear text, and renews its ticket by itself. 'security' serves only this handle, and outlives it.
 *
 * GODWIT_DENIED: the login or its ticket was refused. godwit_open() returns that if the nodes serve no client in clear. That is so with
 * data.clear: refuse, and by default if a password, users or a private socket guard the items at another port.
 */
GODWIT_API enum godwit_status godwit_open_sealed(struct godwit **client, const char *seeds,
						 const struct godwit_options *options,
						 struct godwit_security *security);

/* A program with several handles, such as one for each thread, should open them from one godwit_cluster. It keeps what any of them has
 * learned: which cluster it is, its present nodes, and the ticket. So a new handle needs no login, and works when all seeds are gone.
 * Any thread may use it, also in a child process.
 */
struct godwit_cluster;

/* Resolves 'seeds' as godwit_open() does, and sends nothing. 'security' is NULL for handles that send in clear. Otherwise it serves all
 * handles, and outlives them: one thread at a time calls its fetch(), but several may use different keys at once.
 *
 * GODWIT_OK: release '*cluster' with godwit_cluster_release(). Otherwise it is NULL: GODWIT_INVALID_ARGUMENT, GODWIT_NO_MEMORY.
 */
GODWIT_API enum godwit_status godwit_cluster_create(struct godwit_cluster **cluster,
						    const char *seeds,
						    struct godwit_security *security);

/* Like godwit_open() or godwit_open_sealed(), for one more handle of 'cluster'. */
GODWIT_API enum godwit_status godwit_cluster_open(struct godwit **client,
						  struct godwit_cluster *cluster,
						  const struct godwit_options *options);

/* Handles that are open keep working, and the last one frees the cluster. Accepts NULL. */
GODWIT_API void godwit_cluster_release(struct godwit_cluster *cluster);

/* Closes the handle and tells the servers. Only a sealed handle in the middle of a handshake waits
 * for that, for a round trip and at most 100 ms. Pending operations end, and their
 * callbacks are called: with GODWIT_UNKNOWN for writes that were sent, with GODWIT_CLOSED for all
 * others. Accepts NULL. Must not be called from a callback.
 */
GODWIT_API void godwit_close(struct godwit *client);

/* ---- operations ---- */

enum godwit_opcode {
	GODWIT_OP_GET = 1,
	GODWIT_OP_SET = 2,            /* stores value, replaces an older one */
	GODWIT_OP_DELETE = 3,         /* if 'version' is not 0: only that version */
	GODWIT_OP_ADD = 4,            /* stores value if the key is absent */
	GODWIT_OP_REPLACE = 5,        /* stores value if the key is present */
	GODWIT_OP_CAS = 6,            /* stores value if the item's version is 'version' */
	GODWIT_OP_INCREMENT = 7,      /* adds delta to a decimal number */
	GODWIT_OP_APPEND = 8,         /* adds value's bytes at the end of a present item */
	GODWIT_OP_TOUCH = 9,          /* sets the expiry */
	GODWIT_OP_GET_AND_TOUCH = 10, /* returns the value and sets the expiry */
	GODWIT_OP_EXISTS = 11,        /* returns the version, not the value */
	GODWIT_OP_TTL = 12,           /* returns the time until expiry */

	GODWIT_OP_FLUSH =
		15, /* removes all items of the key's partition; see godwit_remove_all() */
	GODWIT_OP_COUNT = 16,   /* like INCREMENT, for unsigned numbers: wraps at 2^64, ends at 0 */
	GODWIT_OP_PREPEND = 17, /* adds value's bytes at the beginning of a present item */

	/* The same with client flags, a number of 32 bits that items keep for their clients: stored from 'delta', returned in
	 * result.number.
	 */
	GODWIT_OP_GET_FLAGS = 0x101,
	GODWIT_OP_SET_FLAGS = 0x102,
	GODWIT_OP_ADD_FLAGS = 0x104,
	GODWIT_OP_REPLACE_FLAGS = 0x105,
	GODWIT_OP_CAS_FLAGS = 0x106,
	GODWIT_OP_GET_AND_TOUCH_FLAGS = 0x10a,

	/* No operation, but a bit that godwit_operation_set_ttl() adds to one: its ttl_ms counts seconds. */
	GODWIT_OP_TTL_SECONDS = 0x200,

	/* These are for programs that copy items. They work like those with client flags, but the number also has GODWIT_ITEM_HASH if
	 * the item is a hash of Redis' port.
	 */
	GODWIT_OP_GET_ITEM = 0x501,
	GODWIT_OP_SET_ITEM = 0x502,
	GODWIT_OP_ADD_ITEM = 0x504,
	GODWIT_OP_CAS_ITEM = 0x506,

	/* This works like GODWIT_OP_CAS_FLAGS, but takes no ttl_ms: the item keeps its expiry exactly. */
	GODWIT_OP_CAS_KEEP_TTL = 0x906,
};

#define GODWIT_ITEM_HASH (INT64_C(1) << 32)

/* One operation for the batch calls and the asynchronous calls. Leave the fields at 0 that the
 * opcode does not use. A write with a version or a ttl_ms that its opcode does not take is
 * GODWIT_INVALID_ARGUMENT, and so is one with GODWIT_NO_VERSION.
 */
struct godwit_operation {
	enum godwit_opcode opcode;
	const void *key;
	size_t key_size;   /* 1..GODWIT_KEY_SIZE_MAX */
	const void *value; /* SET ADD REPLACE CAS APPEND PREPEND; may be NULL when value_size is 0 */
	size_t value_size;
	uint64_t version; /* CAS; DELETE, COUNT (0 = any) */

	/* SET ADD REPLACE CAS TOUCH GET_AND_TOUCH, and INCREMENT when it stores 'initial': time to
	 * live from now on. GODWIT_NO_TTL = never expires; UINT32_MAX = 49.7 days is the longest;
	 * godwit_operation_set_ttl() sets longer ones.
	 */
	uint32_t ttl_ms;

	/* INCREMENT, COUNT: 'delta' may be negative. If the key is absent: with has_initial, 'initial' is
	 * stored and delta is not added; otherwise the outcome is GODWIT_NOT_FOUND.
	 * SET_FLAGS and so on: 'delta' is the item's client flags, 0..UINT32_MAX.
	 */
	bool has_initial;
	int64_t delta;
	int64_t initial;
};

/* Sets the time to live of 'operation', whose opcode is set already, for godwit_execute() or
 * godwit_submit(). Beyond 49.7 days it is rounded to seconds, and the opcode gets
 * GODWIT_OP_TTL_SECONDS. GODWIT_OK, or GODWIT_INVALID_ARGUMENT if 'ttl_ms' is over
 * GODWIT_TTL_MS_MAX (136 years): nothing was changed.
 */
GODWIT_API enum godwit_status godwit_operation_set_ttl(struct godwit_operation *operation,
						       uint64_t ttl_ms);

struct godwit_result {
	enum godwit_status status;
	/* Of GET and GET_AND_TOUCH (also with GODWIT_NO_SPACE), otherwise NULL. The library's memory:
	 * see each call for how long it is valid.
	 */
	const void *value;
	size_t value_size;
	/* The item's, after a write the new one; 0 if a read finds no item. A write that has failed
	 * and returns no value has GODWIT_NO_VERSION, which godwit_cas() and godwit_delete() refuse.
	 * So a caller that has not got a lock cannot renew or release that of another holder.
	 */
	uint64_t version;
	int64_t number;   /* INCREMENT: the new number; COUNT: as uint64_t; GET_FLAGS: the client flags */
	uint64_t ttl_ms;  /* TTL: the time until expiry, or GODWIT_TTL_NEVER */
};

/* ---- blocking calls ----
 *
 * Each call waits for the outcome of its operation, at most timeout_ms, and returns its status.
 * 'result' may be NULL; otherwise it is filled in, whatever the status is. result->value stays valid
 * until the next blocking call on the handle, or godwit_close(). It may be passed to that next call
 * as a key or a value, in any operation of a batch too: the call copies its arguments before it
 * frees the earlier results. Callbacks of asynchronous operations may be called during a blocking
 * call.
 */

GODWIT_API enum godwit_status godwit_get(struct godwit *client, const void *key, size_t key_size,
					 struct godwit_result *result);
/* Like godwit_get(), but copies the value into 'buffer'; result->value is 'buffer'.
 * GODWIT_BUFFER_TOO_SMALL: nothing was copied.
 */
GODWIT_API enum godwit_status godwit_get_into(struct godwit *client, const void *key,
					      size_t key_size, void *buffer, size_t buffer_size,
					      struct godwit_result *result);
GODWIT_API enum godwit_status godwit_set(struct godwit *client, const void *key, size_t key_size,
					 const void *value, size_t value_size, uint32_t ttl_ms,
					 struct godwit_result *result);
GODWIT_API enum godwit_status godwit_add(struct godwit *client, const void *key, size_t key_size,
					 const void *value, size_t value_size, uint32_t ttl_ms,
					 struct godwit_result *result);
GODWIT_API enum godwit_status godwit_replace(struct godwit *client, const void *key,
					     size_t key_size, const void *value, size_t value_size,
					     uint32_t ttl_ms, struct godwit_result *result);
GODWIT_API enum godwit_status godwit_cas(struct godwit *client, const void *key, size_t key_size,
					 uint64_t version, const void *value, size_t value_size,
					 uint32_t ttl_ms, struct godwit_result *result);
/* 'version' 0 deletes any version, otherwise only that one. GODWIT_NO_VERSION, which a failed
 * write gives, is GODWIT_INVALID_ARGUMENT.
 */
GODWIT_API enum godwit_status godwit_delete(struct godwit *client, const void *key, size_t key_size,
					    uint64_t version, struct godwit_result *result);
/* result->number is the new number. GODWIT_NOT_FOUND if the key is absent. */
GODWIT_API enum godwit_status godwit_increment(struct godwit *client, const void *key,
					       size_t key_size, int64_t delta,
					       struct godwit_result *result);
/* Like godwit_increment(), but stores 'initial' with 'ttl_ms' if the key is absent. An existing item
 * keeps its expiry.
 */
GODWIT_API enum godwit_status godwit_increment_initial(struct godwit *client, const void *key,
						       size_t key_size, int64_t delta,
						       int64_t initial, uint32_t ttl_ms,
						       struct godwit_result *result);
GODWIT_API enum godwit_status godwit_append(struct godwit *client, const void *key, size_t key_size,
					    const void *value, size_t value_size,
					    struct godwit_result *result);
GODWIT_API enum godwit_status godwit_prepend(struct godwit *client, const void *key,
					     size_t key_size, const void *value, size_t value_size,
					     struct godwit_result *result);
/* Like godwit_increment() for an unsigned number, as memcached's incr and decr: after 2^64 - 1 it goes on at 0, and downwards it
 * ends at 0. result->number is the new number as uint64_t.
 */
GODWIT_API enum godwit_status godwit_count(struct godwit *client, const void *key, size_t key_size,
					   int64_t delta, struct godwit_result *result);
/* Like godwit_set() and godwit_get(), with the item's client flags; those of an item stored without are 0. */
GODWIT_API enum godwit_status godwit_set_with_flags(struct godwit *client, const void *key,
						    size_t key_size, const void *value,
						    size_t value_size, uint32_t client_flags,
						    uint32_t ttl_ms, struct godwit_result *result);
GODWIT_API enum godwit_status godwit_get_with_flags(struct godwit *client, const void *key,
						    size_t key_size, uint32_t *client_flags,
						    struct godwit_result *result);
/* Removes all items of the cluster, or, if 'delay_ms' is not 0, all that it has after that time. The last call counts. GODWIT_OK: of all
 * partitions; otherwise the first other outcome, and some may have been emptied: call it again.
 */
GODWIT_API enum godwit_status godwit_remove_all(struct godwit *client, uint32_t delay_ms);
/* Both set the expiry and give the item a new version, which is result->version. They compare no
 * version, so they may renew the lock of a later holder: renew a lock with godwit_cas().
 */
GODWIT_API enum godwit_status godwit_touch(struct godwit *client, const void *key, size_t key_size,
					   uint32_t ttl_ms, struct godwit_result *result);
GODWIT_API enum godwit_status godwit_get_and_touch(struct godwit *client, const void *key,
						   size_t key_size, uint32_t ttl_ms,
						   struct godwit_result *result);
GODWIT_API enum godwit_status godwit_exists(struct godwit *client, const void *key, size_t key_size,
					    struct godwit_result *result);
GODWIT_API enum godwit_status godwit_ttl(struct godwit *client, const void *key, size_t key_size,
					 struct godwit_result *result);

/* ---- batches ----
 *
 * Operations are packed into as few datagrams as possible, grouped by the node or port that serves
 * their keys. results[i] belongs to operation i. Each operation has its own outcome: a batch is not
 * atomic. Its operations on one key take effect in their order, unless both only read, or are
 * increments that leave the same item in either order. After a timeout, the key's later operations
 * get GODWIT_TIMEOUT, and are not sent. The values of all results stay valid until the next blocking
 * call on the handle, and may be that call's keys and values. Returns the number of results that
 * are GODWIT_OK.
 */

GODWIT_API size_t godwit_execute(struct godwit *client, const struct godwit_operation *operations,
				 size_t count, struct godwit_result *results);

struct godwit_key {
	const void *key;
	size_t key_size;
};
GODWIT_API size_t godwit_get_many(struct godwit *client, const struct godwit_key *keys,
				  size_t count, struct godwit_result *results);

struct godwit_pair {
	const void *key;
	size_t key_size;
	const void *value;
	size_t value_size;
};
GODWIT_API size_t godwit_set_many(struct godwit *client, const struct godwit_pair *pairs,
				  size_t count, uint32_t ttl_ms, struct godwit_result *results);

/* ---- asynchronous calls ----
 *
 *     godwit_submit(client, &operation, on_result, context);          any number of times
 *     poll() until godwit_fd(client) is readable, at most godwit_timeout_ms(client)
 *     godwit_process(client);                                         calls the callbacks
 */

/* Called once for each accepted operation, from within godwit_process(), a blocking call, or
 * godwit_close(). 'result' and its value are valid until the callback returns. A callback may submit
 * operations, but must not make a blocking call, or call godwit_process() or godwit_close().
 */
typedef void godwit_callback(void *context, const struct godwit_result *result);

/* Accepts one operation; key and value are copied. Operations submitted one after the other share
 * datagrams. A datagram that is not full is sent by the next godwit_flush(), or by
 * godwit_process() when it is due.
 *
 * GODWIT_OK: 'callback' will be called. Otherwise it will not be called, and nothing was sent:
 * GODWIT_INVALID_ARGUMENT, GODWIT_TOO_LARGE (over 16 MiB; the server's own limit may be lower, and is
 * reported to the callback), GODWIT_BUSY, GODWIT_NO_MEMORY.
 */
GODWIT_API enum godwit_status godwit_submit(struct godwit *client,
					    const struct godwit_operation *operation,
					    godwit_callback *callback, void *context);

/* Sends what was submitted, as far as in_flight_max, the socket's buffer and losses allow. */
GODWIT_API void godwit_flush(struct godwit *client);

/* Sends as godwit_process() does, which lets the datagrams of a busy handle fill. With 16 or more
 * pending operations, and over 32,000 a second, one that is not full waits for the replies to the
 * last send. The wait ends after 0.5 ms at the latest, which godwit_timeout_ms() rounds up to 1.
 */
GODWIT_API void godwit_flush_due(struct godwit *client);

/* Reads what has arrived, sends what is due, and calls callbacks. Never waits. Returns how many
 * operations ended.
 */
GODWIT_API size_t godwit_process(struct godwit *client);

/* The descriptor to poll for reading. It belongs to the handle: do not read from it or close it. */
GODWIT_API int godwit_fd(const struct godwit *client);

/* Milliseconds after which godwit_process() must be called even if nothing arrives; -1 = not needed.
 * Can be passed to poll() and epoll_wait().
 */
GODWIT_API int godwit_timeout_ms(const struct godwit *client);

/* Number of operations that are accepted and have no outcome yet. */
GODWIT_API size_t godwit_pending(const struct godwit *client);

/* Ends all pending operations at once, with the outcomes that godwit_close() would give them. The handle stays open. A write that ends
 * with GODWIT_UNKNOWN may still be executed afterwards. Does nothing in a callback.
 */
GODWIT_API void godwit_cancel(struct godwit *client);

/* ---- asynchronous calls without callbacks ----
 *
 *     godwit_enqueue(client, operations, count, first_tag, NULL);     any number of times
 *     poll() until godwit_fd(client) is readable, at most godwit_timeout_ms(client)
 *     count = godwit_collect(client, completions, room);
 *
 * These suit other languages, whose errors cannot pass through a C callback. godwit_close() drops the results that have not been
 * collected. To get all of them, call godwit_cancel(), and then godwit_collect() until it returns 0.
 */

struct godwit_completion {
	uint64_t tag; /* The caller has given the operation this number. */
	struct godwit_result result;
};

/* Accepts operations as godwit_submit() does, in their order, until it refuses one. Operation i gets the tag 'first_tag' + i. Returns
 * how many it has accepted. '*refusal' (may be NULL) says why it has refused the next one, or is GODWIT_OK. Results count for
 * pending_max until they are collected.
 */
GODWIT_API size_t godwit_enqueue(struct godwit *client, const struct godwit_operation *operations,
				 size_t count, uint64_t first_tag, enum godwit_status *refusal);

/* The same with a GODWIT_OP_GET for each key. */
GODWIT_API size_t godwit_enqueue_gets(struct godwit *client, const struct godwit_key *keys,
				      size_t count, uint64_t first_tag,
				      enum godwit_status *refusal);

/* Does what godwit_process() does, and then hands over up to 'room' results, each of them once. Returns their number. While more are
 * left, godwit_timeout_ms() is 0. Their values are valid until the next godwit_collect() or godwit_close().
 */
GODWIT_API size_t godwit_collect(struct godwit *client, struct godwit_completion *completions,
				 size_t room);

/* Does what godwit_cancel() does, but only for the enqueued operations with these tags, which are in ascending order. A tag whose
 * operation has ended already is ignored. No two pending operations may have the same one of these tags. The call may look at every
 * pending operation, so pass many tags at once.
 */
GODWIT_API void godwit_cancel_tags(struct godwit *client, const uint64_t *tags, size_t count);

/* Says that the caller will cancel the operations that it submits from now on after this time, or with 0 that it waits for timeout_ms.
 * In an overload, the handle then sends those that can still succeed in that time, and may end others early with GODWIT_TIMEOUT.
 * The call cancels nothing itself.
 */
GODWIT_API void godwit_set_patience(struct godwit *client, uint32_t patience_ms);

/* ---- the cluster ---- */

/* Returns whether a node of another cluster has answered within the last timeout_ms, which may be the cause of a GODWIT_NO_SERVER or a
 * GODWIT_TIMEOUT. It then writes that node's address, for which GODWIT_ADDRESS_SIZE_MAX bytes are enough.
 */
GODWIT_API bool godwit_stranger(const struct godwit *client, char *address, size_t address_size);

/* Checks whether the node at 'address' answers ("ADDRESS[:PORT]"; NULL: the node that sent the map, or
 * any seed). Needs no session. '*round_trip_us' (may be NULL) is the round-trip time of the attempt that
 * was answered, in microseconds. Blocking. GODWIT_OK, GODWIT_NO_SERVER, GODWIT_INVALID_ARGUMENT.
 */
GODWIT_API enum godwit_status godwit_ping(struct godwit *client, const char *address,
					  uint64_t *round_trip_us);

/* The address in the next two structs is "" if it does not fit, as most of IPv6 do not. godwit_address() gives all. */
#define GODWIT_ADDRESS_SIZE 24

struct godwit_info {
	char address[GODWIT_ADDRESS_SIZE]; /* of the node that sent the map, "10.77.0.2:7700" */
	uint32_t map_version;
	uint32_t partition_count;
	uint32_t node_count;
	uint32_t worker_count;    /* of that node */
	size_t value_size_max;    /* bytes of the largest value that can be stored and read */
	size_t datagram_size_max; /* bytes of UDP payload; a key, its value and 44 more fit */
	uint64_t boot_id;         /* of that node; changes when it restarts */
};

/* What the handle knows about its cluster. Sends nothing. GODWIT_NO_SERVER before the first map. */
GODWIT_API enum godwit_status godwit_info(const struct godwit *client, struct godwit_info *info);

struct godwit_node {
	char address[GODWIT_ADDRESS_SIZE];
	uint32_t worker_count;
	uint32_t partition_count; /* that it owns */
};

/* Node 'index' (0..node_count-1) of the map. GODWIT_INVALID_ARGUMENT if there is no such node. */
GODWIT_API enum godwit_status godwit_node(const struct godwit *client, uint32_t index,
					  struct godwit_node *node);

#define GODWIT_ADDRESS_SIZE_MAX 56
#define GODWIT_MAP_SENDER 0xffffffffu

/* Writes the address of node 'index' of the map, or of the node that sent the map for GODWIT_MAP_SENDER:
 * "10.77.0.2:7700" or "[fd00::2]:7700". GODWIT_ADDRESS_SIZE_MAX bytes are always enough. Otherwise the
 * text is "": GODWIT_INVALID_ARGUMENT if there is no such node, GODWIT_TOO_LARGE if it does not fit.
 */
GODWIT_API enum godwit_status godwit_address(const struct godwit *client, uint32_t index,
					     char *text, size_t text_size);

/* Counters since the handle was opened. */
struct godwit_stats {
	uint64_t datagrams_sent;
	uint64_t datagrams_received;
	uint64_t operations;      /* ended, with any outcome */
	uint64_t retransmissions; /* datagrams sent again */
	uint64_t replies_ignored; /* duplicate, late, malformed or foreign datagrams */
	uint64_t sessions_opened;
	uint64_t sessions_lost; /* ended by the server, e.g. because it restarted */
	uint64_t maps_fetched;
	uint64_t redirects; /* operations sent on to another node */
};
GODWIT_API void godwit_stats(const struct godwit *client, struct godwit_stats *stats);

#ifdef __cplusplus
}
#endif

#endif
