/* SPDX-License-Identifier: BSD-3-Clause */
/* What a command does to one key: as a function of the key's image, and as a single operation where one will do. Pure. */
#ifndef DATAPLANE_RESP_RESP_ACTION_H
#define DATAPLANE_RESP_RESP_ACTION_H

#include "dataplane/resp/resp_parser.h"
#include "dataplane/resp/resp_reply.h"

enum resp_verb {
	/* These only read a key. */
	RESP_GET,
	RESP_EXISTS,
	RESP_TYPE,
	RESP_TTL,
	RESP_STRLEN,
	RESP_WATCH,
	/* These may write it. */
	RESP_SET,
	RESP_DEL,
	RESP_INCR,
	RESP_EXPIRE,
	RESP_PERSIST,
	RESP_GETEX,
	RESP_EVAL,
	/* The front answers these by itself. */
	RESP_PING,
	RESP_ECHO,
	RESP_TIME,
	RESP_INFO,
	RESP_CLIENT,
	RESP_SCRIPT,
	RESP_READONLY,
	RESP_UNWATCH,
	/* The same, but a transaction cannot hold them, nor any below. */
	RESP_HELLO,
	RESP_AUTH,
	RESP_SELECT,
	/* These visit all partitions. */
	RESP_SCAN,
	RESP_KEYS,
	RESP_DBSIZE,
	RESP_FLUSHDB,
	RESP_FLUSHALL,
	/* These act at once, also in a transaction. */
	RESP_MULTI,
	RESP_EXEC,
	RESP_DISCARD,
	RESP_QUIT,
};

enum resp_option {
	RESP_NX = 0x01,
	RESP_XX = 0x02,
	RESP_GT = 0x04,
	RESP_LT = 0x08,
	RESP_TELLS_OLD = 0x10,   /* the reply is the value that the key had */
	RESP_TELLS_COUNT = 0x20, /* the reply is 1 or 0 */
	RESP_KEEPS_TTL = 0x40,
	RESP_ENDS_TTL = 0x80,
	RESP_HAS_TIME = 0x100,
	RESP_IN_SECONDS = 0x200,
	RESP_IS_ABSOLUTE = 0x400,
	RESP_IS_DOWN = 0x800,
	RESP_BY_DIGEST = 0x1000,
};

struct resp_action {
	uint8_t verb;     /* enum resp_verb, up to RESP_EVAL */
	uint16_t options; /* enum resp_option */
	int64_t number; /* is added by INCR; with RESP_HAS_TIME it is milliseconds from now, and 0 is past */
	union {
		struct resp_word value;             /* of SET */
		const struct resp_command *command; /* of EVAL */
	};
};

#define RESP_TTL_NONE (-1)

/* A key as commands see and change it. Assigning an earlier copy of the struct undoes the changes since. */
struct resp_image {
	struct resp_word value; /* is borrowed, or is in 'digits'; 'at' NULL: the key is absent */
	int64_t ttl_ms;         /* or RESP_TTL_NONE */
	bool is_changed;
	bool has_new_ttl;
	bool has_used_ttl; /* a reply or a change depends on 'ttl_ms' */
	bool is_replaced;  /* the item that was read is gone, and its client flags with it */
	uint8_t digits[DECIMAL_SIZE_MAX + WIRE_CLIENT_FLAGS_SIZE];
};

static inline bool resp_action_is_read(const struct resp_action *action)
{
	return action->verb < RESP_WATCH;
}

/* Whether neither its effect nor its reply depends on what the key has. */
static inline bool resp_action_is_blind(const struct resp_action *action)
{
	return action->verb == RESP_SET &&
	       !(action->options & (RESP_NX | RESP_XX | RESP_TELLS_OLD | RESP_KEEPS_TTL));
}

/* Carries out any action but EVAL. A string in the reply is borrowed until the next action. */
struct resp_reply resp_action_apply(const struct resp_action *action, struct resp_image *image);

/* Completes 'op', which has only its key, as the one operation that does the same. Its value may be in 'numbers'. False: there is none. */
bool resp_action_shortcut(const struct resp_action *action, struct wire_request_op *op,
			  uint8_t numbers[16]);

/* The reply by the answer to that operation. RESP_NOTHING: nothing was changed, and only an image can tell the reply. */
struct resp_reply resp_action_conclude(const struct resp_action *action,
				       const struct wire_reply_op *answer);

/* Gives an operation a time to live, which is above 0. */
void resp_set_ttl(struct wire_request_op *op, int64_t ttl_ms);

#endif
