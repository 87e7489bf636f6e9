/* SPDX-License-Identifier: BSD-3-Clause */
/* Defines a parsed command, or one key of a command with many. The text, meta and binary protocols
 * all produce this one form.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_COMMAND_H
#define DATAPLANE_MEMCACHED_MEMCACHED_COMMAND_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/memcached/memcached_binary.h"

/* The node reports this version of memcached, because some clients refuse a server below 1.
 * Godwit's own release is in `stats`.
 */
#define MEMCACHED_VERSION "1.6.99"

enum memcached_verb {
	/* The parser needs more bytes. */
	MEMCACHED_NOTHING,
	/* The command needs no operation, and is answered with 'text'. */
	MEMCACHED_SAY,
	/* This is mg, or one key of get, gets, gat or gats. */
	MEMCACHED_GET,
	/* A line of keys has ended, and its last key did not have 'ends_line'. */
	MEMCACHED_GET_END,
	MEMCACHED_SET,
	MEMCACHED_ADD,
	MEMCACHED_REPLACE,
	MEMCACHED_APPEND,
	MEMCACHED_PREPEND,
	MEMCACHED_DELETE,
	/* This is incr, decr or ma. */
	MEMCACHED_COUNT,
	MEMCACHED_TOUCH,
	/* This is the meta command me. */
	MEMCACHED_DEBUG,
	MEMCACHED_FLUSH,
	MEMCACHED_STATS,
	/* The connection ends. In the binary protocol it may get a last response. */
	MEMCACHED_QUIT,
	/* This is a request of SASL. 'key' has the mechanism, and 'value' its message. */
	MEMCACHED_SASL,
	/* This lists at most 'delta' keys, in 'list_form'. */
	MEMCACHED_LIST,
	/* This is "config get cluster". */
	MEMCACHED_SERVERS,
};

static inline bool memcached_verb_extends(uint8_t verb)
{
	return verb == MEMCACHED_APPEND || verb == MEMCACHED_PREPEND;
}

enum memcached_list_form {
	MEMCACHED_LIST_METADUMP,
	MEMCACHED_LIST_MGDUMP,
	MEMCACHED_LIST_CACHEDUMP,
};

/* A meta command may ask for so many return flags, and its opaque token may have so many bytes. */
#define MEMCACHED_RETURNS_MAX 12u
#define MEMCACHED_OPAQUE_MAX 31u

struct memcached_meta {
	uint8_t return_count;
	uint8_t opaque_size;
	/* The flag v asks for the value. */
	bool wants_value;
	/* The flag t asks for the time to live. */
	bool wants_ttl;
	/* The flag s asks for the value's size. */
	bool wants_size;
	/* With the flag b, the key comes and returns in base64. */
	bool has_binary_key;
	/* The reply has these flags, in the order of the request. */
	char returns[MEMCACHED_RETURNS_MAX];
	uint8_t opaque[MEMCACHED_OPAQUE_MAX];
};

/* These are the flags that only meta commands have. Times are as the client wrote them. */
struct memcached_meta_flags {
	/* With the flag u, the read does not count as a use of the item. */
	bool peeks;
	/* The flag h asks whether the item was read before. */
	bool wants_use;
	/* The flag I marks the item as stale. */
	bool invalidates;
	/* The flag x removes the value, and keeps the item. */
	bool empties;
	/* The flag R follows T, so it is compared with the new time to live. */
	bool renews_later;
	/* The flag t follows T, so it returns the new time to live. */
	bool returns_touch;
	/* With the flag R, a client wins the right to renew an item that has less time left than
	 * this.
	 */
	int64_t renewal;
	/* The flag t returns this time for an item that the command creates. */
	int64_t reported_initial_expiry;
	/* The flag E gives the item this CAS value, unless it is 0. */
	uint64_t new_cas;
};

/* Keys, values and texts are borrowed: from the bytes that were parsed, and from the parser. */
struct memcached_command {
	/* This is an enum memcached_verb. */
	uint8_t verb;
	/* This is a meta command, so 'meta' and 'meta_flags' are filled. */
	bool is_meta;
	/* This is a binary command, so 'binary' is filled. */
	bool is_binary;
	/* The command has noreply, the flag q or a quiet opcode. */
	bool is_quiet;
	/* The reply includes the CAS value, as for gets and gats. */
	bool wants_cas;
	/* This is the last key of its line. */
	bool ends_line;
	/* This error replaces the replies to the earlier keys of its line. */
	bool breaks_reply;
	/* The client has given 'expiry'. */
	bool has_expiry;
	/* The command applies only if the item has the CAS value 'cas'. */
	bool has_cas;
	/* The counter is decremented. */
	bool is_down;
	/* A missing item is created, with 'initial' and 'initial_expiry'. */
	bool creates;
	/* The value is too long for the parser, which skips it unless a transfer takes it. */
	bool is_too_large;
	/* This is an enum memcached_list_form. */
	uint8_t list_form;
	/* If the reply is an error, it is logged under this enum front_refusal_kind. */
	uint8_t refusal_kind;
	/* A refused command had this verb. Otherwise it is MEMCACHED_NOTHING. */
	uint8_t refused_verb;
	uint8_t key_size;
	uint32_t value_size;
	uint32_t client_flags;
	const uint8_t *key;
	const uint8_t *value;
	/* This is the reply's whole line, or the value of a binary response. For stats it is the
	 * argument.
	 */
	const char *text;
	/* This time is as the client wrote it: see memcached_expiry.h. For a flush it is the delay.
	 */
	int64_t expiry;
	uint64_t cas;
	uint64_t delta;
	uint64_t initial;
	int64_t initial_expiry;
	struct memcached_meta meta;
	struct memcached_meta_flags meta_flags;
	struct memcached_binary binary;
};

#endif
