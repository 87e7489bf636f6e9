/* SPDX-License-Identifier: BSD-3-Clause */
/* Defines the verbs and options of commands. Commands that do the same, such as SET and SETEX,
 * share a verb. The verbs are ordered in groups, so code may compare them.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_RESP_RESP_VERB_H
#define DATAPLANE_RESP_RESP_VERB_H

#include <assert.h>

#include "dataplane/front/front_dialect.h"
#include "dataplane/resp/resp_parser.h"

enum resp_verb {
	/* The verbs from here to RESP_WATCH only read a key. */
	RESP_GET,
	RESP_EXISTS,
	RESP_TYPE,
	RESP_TTL,
	RESP_EXPIRETIME,
	RESP_STRLEN,
	RESP_GETRANGE,
	RESP_HGET,
	RESP_HMGET,
	RESP_HEXISTS,
	RESP_HSTRLEN,
	RESP_HLEN,
	RESP_HKEYS,
	RESP_HVALS,
	RESP_HSCAN,
	RESP_HGETALL,
	RESP_DUMP,
	/* This step of RENAME reserves a key and reads its version, which is 0 if the key is
	 * absent.
	 */
	RESP_HOLD,
	/* This step of RENAME reads the item. The reply is a struct resp_dump as a string, or null.
	 */
	RESP_COPY_OUT,
	RESP_WATCH,
	/* The verbs from here to RESP_EVAL may write a key. */
	RESP_SET,
	RESP_DEL,
	RESP_INCR,
	RESP_INCR_FLOAT,
	RESP_APPEND,
	RESP_HSET,
	RESP_HDEL,
	RESP_HINCR,
	RESP_HINCR_FLOAT,
	RESP_RESTORE,
	/* RENAME stores the new key by RESP_COPY_IN and deletes a key by RESP_TAKE, if the key's
	 * version is the action's 'number'. The reply is the version of the write, or null if the
	 * key has changed.
	 */
	RESP_COPY_IN,
	RESP_TAKE,
	/* This verb deletes the key of a refused write, and replies with the error for the enum
	 * wire_status in the action's 'number'.
	 */
	RESP_EVICT,
	RESP_EXPIRE,
	RESP_PERSIST,
	RESP_GETEX,
	RESP_EVAL,
	/* The verbs from here to RESP_CLUSTER name no key, and this node answers them itself. */
	RESP_PING,
	RESP_ECHO,
	RESP_TIME,
	RESP_INFO,
	RESP_ROLE,
	/* Outside a transaction or script, WAIT asks the owners. */
	RESP_WAIT,
	RESP_CLIENT,
	RESP_SCRIPT,
	RESP_READONLY,
	RESP_UNWATCH,
	/* RESP_HELLO and all later verbs cannot be queued in a transaction, except for a SELECT of
	 * the present database.
	 */
	RESP_HELLO,
	RESP_AUTH,
	RESP_SELECT,
	/* This stands for both CLUSTER and COMMAND. */
	RESP_CLUSTER,
	/* RENAME runs as a series of tasks. */
	RESP_RENAME,
	/* The verbs from here to RESP_FLUSHALL visit all partitions. */
	RESP_SCAN,
	RESP_KEYS,
	RESP_DBSIZE,
	RESP_FLUSHDB,
	RESP_FLUSHALL,
	/* The verbs from here on run at once, even after MULTI. */
	RESP_MULTI,
	RESP_EXEC,
	RESP_DISCARD,
	RESP_QUIT,
};

/* These macros make bit masks with one bit for each enum resp_verb. */
#define RESP_VERB(verb) (UINT64_C(1) << (verb))
#define RESP_VERBS(first, last) (2 * RESP_VERB(last) - RESP_VERB(first))
#define RESP_HASH_VERBS                                                                            \
	(RESP_VERBS(RESP_HGET, RESP_HGETALL) | RESP_VERBS(RESP_HSET, RESP_HINCR_FLOAT))
/* These verbs process the whole value even for a short reply, so their time is rationed like that
 * of scripts.
 */
#define RESP_COSTLY_VERBS                                                                          \
	(RESP_HASH_VERBS | RESP_VERBS(RESP_INCR_FLOAT, RESP_APPEND) | RESP_VERB(RESP_DUMP) |       \
	 RESP_VERB(RESP_RESTORE))
static_assert(RESP_QUIT < 64, "a set has a bit for each verb");

enum resp_option {
	RESP_NX = 0x01,
	RESP_XX = 0x02,
	RESP_GT = 0x04,
	RESP_LT = 0x08,
	/* The reply is the value that the key had. */
	RESP_RETURNS_OLD = 0x10,
	/* The reply is the number of keys or fields that were added, instead of OK. */
	RESP_RETURNS_COUNT = 0x20,
	RESP_KEEPS_TTL = 0x40,
	RESP_ENDS_TTL = 0x80,
	RESP_HAS_TIME = 0x100,
	RESP_IN_SECONDS = 0x200,
	RESP_IS_ABSOLUTE = 0x400,
	RESP_IS_DOWN = 0x800,
	RESP_BY_DIGEST = 0x1000,
	/* A key that holds a hash gives null instead of WRONGTYPE, as in MGET. */
	RESP_SKIPS_HASH = 0x2000,
	/* An array in the reply is encoded for version 3 of the protocol. */
	RESP_IN_RESP3 = 0x4000,
	/* The script may call no command that writes. */
	RESP_ONLY_READS = 0x8000,
};

/* This holds the item that RENAME copies. */
struct resp_dump {
	uint64_t version;
	/* The item expires at this time of the item clock, or never if this is 0. */
	uint64_t date_ms;
	uint32_t client_flags;
	uint32_t size;
	bool is_hash;
	uint8_t bytes[] __attribute__((counted_by(size)));
};

struct resp_action {
	/* This enum resp_verb, at most RESP_EVAL, says what is done to the key. */
	uint8_t verb;
	/* These are the command's options, as bits of enum resp_option. */
	uint16_t options;
	/* This is the numeric argument, such as the amount of INCR. With RESP_HAS_TIME it is a time
	 * to live in milliseconds, or with RESP_IS_ABSOLUTE a date by the item clock. A time of 0
	 * deletes the key.
	 */
	int64_t number;
	union {
		/* SET, APPEND, INCRBYFLOAT and RESTORE have this argument. */
		struct resp_word value;
		/* EVAL keeps its whole command. */
		const struct resp_command *command;
		struct {
			/* A command for hashes keeps all its words. */
			const struct resp_word *words;
			uint32_t word_count;
		};
		const struct resp_dump *dump;
		/* GETRANGE reads from the offset 'number' to this one. */
		int64_t last;
	};
};

/* Returns whether a command replaces its key whatever its value, which front_removes_key() needs to
 * know. A script counts by the commands that it calls.
 */
static inline enum front_write resp_write_of(uint8_t verb, uint16_t options)
{
	const uint64_t verbs = RESP_VERB(RESP_SET) | RESP_VERB(RESP_DEL) | RESP_VERB(RESP_RESTORE) |
			       RESP_VERB(RESP_COPY_IN);

	return (RESP_VERB(verb) & verbs) && !(options & RESP_NX) ? FRONT_WRITE_REPLACES
								 : FRONT_WRITE_DEPENDS;
}

static inline bool resp_action_is_read(const struct resp_action *action)
{
	return action->verb < RESP_WATCH;
}

static inline bool resp_action_may_write(const struct resp_action *action)
{
	return !resp_action_is_read(action) && !(action->options & RESP_ONLY_READS);
}

/* Returns whether the action can run without reading its key, as a plain SET can. */
static inline bool resp_action_is_blind(const struct resp_action *action)
{
	if (action->verb == RESP_EVICT)
		return true;
	return action->verb == RESP_SET &&
	       !(action->options & (RESP_NX | RESP_XX | RESP_RETURNS_OLD | RESP_KEEPS_TTL));
}

#endif
