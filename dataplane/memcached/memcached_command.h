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
	/* The command touches no item, and is answered with the fixed string in its field 'text'.
	 */
	MEMCACHED_SAY,
	/* This is mg, or one key of get, gets, gat or gats. */
	MEMCACHED_GET,
	/* The line of a get or gat has ended without a further key, so only END is left to send. */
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
	/* The command lists this node's keys: metadump, mgdump or cachedump. */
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

/* These limit the number of flags that a meta reply returns, and the bytes of the flag O's token.
 */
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
	/* These are the letters of the flags that the reply returns, in the order of the request.
	 */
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
	/* The flag R (renew early) stands after T (set the time to live), so its threshold is
	 * compared with the new time to live.
	 */
	bool renews_later;
	/* The flag t (return the time to live) stands after T (set it), so it returns the new one.
	 */
	bool returns_touch;
	/* With the flag R, one client is told to recompute an item that has fewer seconds left than
	 * this.
	 */
	int64_t renewal;
	/* The flag t reports this expiry, in seconds, for an item that the command creates. */
	int64_t reported_initial_expiry;
	/* The flag E gives the item this CAS value, unless it is 0. */
	uint64_t new_cas;
};

/* This is one parsed command. Its pointers lead into the input, the parser or constant text. */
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
	/* The key is the last one of a get or gat, which is parsed as one command for each key. */
	bool ends_line;
	/* The key is not the only one of its get or gat. */
	bool has_other_keys;
	/* The command is an error within a get of many keys, and replaces the earlier keys'
	 * replies.
	 */
	bool breaks_reply;
	/* The client has given an expiry time, which is in the field 'expiry'. */
	bool has_expiry;
	/* The command applies only if the item has the CAS value 'cas'. */
	bool has_cas;
	/* The counter is decremented. */
	bool is_down;
	/* A missing item is created, with 'initial' and 'initial_expiry'. */
	bool creates;
	/* The value exceeds the parser's limit. It is skipped, unless memcached_transfer.c receives
	 * it.
	 */
	bool is_too_large;
	/* For a listing of keys, this enum memcached_list_form is the format of its lines. */
	uint8_t list_form;
	/* If the reply is an error, it is logged under this enum front_refusal_kind. */
	uint8_t refusal_kind;
	/* If a refusal has replaced 'verb', this keeps the original verb for the log. */
	uint8_t refused_verb;
	uint8_t key_size;
	uint32_t value_size;
	uint32_t client_flags;
	const uint8_t *key;
	const uint8_t *value;
	/* A command with a fixed reply has that reply's text here. "stats" has its argument here.
	 */
	const char *text;
	/* This is the item's expiry, or the delay of a flush, as the client wrote it: seconds from
	 * now, or a Unix time.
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
