/* SPDX-License-Identifier: BSD-3-Clause */
/* What a memcached client asks for: one command, or one key of a command with many. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_COMMAND_H
#define DATAPLANE_MEMCACHED_MEMCACHED_COMMAND_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/memcached/memcached_binary.h"

/* The level of compatibility: clients compare it, and some refuse to talk to a server below 1. Godwit's own release is in `stats`. */
#define MEMCACHED_VERSION "1.6.99"

enum memcached_verb {
	MEMCACHED_NOTHING, /* the parser needs more bytes */
	MEMCACHED_SAY,     /* nothing but an answer: 'text' */
	MEMCACHED_GET,     /* one key of get, gets, gat and gats; mg */
	MEMCACHED_GET_END, /* the end of a line of keys, where the last key did not tell */
	MEMCACHED_SET,
	MEMCACHED_ADD,
	MEMCACHED_REPLACE,
	MEMCACHED_APPEND,
	MEMCACHED_PREPEND,
	MEMCACHED_DELETE,
	MEMCACHED_COUNT, /* incr, decr, ma */
	MEMCACHED_TOUCH,
	MEMCACHED_DEBUG, /* me */
	MEMCACHED_FLUSH,
	MEMCACHED_STATS,
	MEMCACHED_QUIT, /* the connection ends; a binary one may have an answer, as MEMCACHED_SAY */
	MEMCACHED_SASL, /* list, auth and step: 'key' = the mechanism, 'value' = its message */
	MEMCACHED_LIST, /* keys: 'delta' of them at most, in 'list_form' */
	MEMCACHED_SERVERS, /* config get cluster */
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

/* Letters of flags whose values a meta command wants back, and the opaque that it gets back. */
#define MEMCACHED_RETURNS_MAX 12u
#define MEMCACHED_OPAQUE_MAX 31u

struct memcached_meta {
	uint8_t return_count;
	uint8_t opaque_size;
	bool wants_value;                    /* v */
	bool wants_ttl;                      /* t */
	bool wants_size;                     /* s */
	bool has_binary_key;                 /* b: the key came in base64, and goes back in it */
	char returns[MEMCACHED_RETURNS_MAX]; /* in the order of the request */
	uint8_t opaque[MEMCACHED_OPAQUE_MAX];
};

/* What the flags of a meta command ask beyond those of other commands. Times are as clients write them. */
struct memcached_meta_flags {
	bool peeks;                      /* u */
	bool wants_use;                  /* h */
	bool invalidates;                /* I */
	bool empties;                    /* x */
	bool renews_later;               /* R stands behind T, and looks at its time */
	bool returns_touch;              /* so does t */
	int64_t renewal;                 /* R; 0 = none */
	int64_t reported_initial_expiry; /* what t tells of an item that the command makes */
	uint64_t new_cas;                /* E; 0 = none */
};

/* Keys, values and texts are borrowed: from the bytes that were parsed, and from the parser. */
struct memcached_command {
	uint8_t verb;         /* enum memcached_verb */
	bool is_meta;         /* then 'meta' and 'meta_flags' are filled */
	bool is_binary;       /* then 'binary' is filled */
	bool is_quiet;        /* noreply, q */
	bool wants_cas;       /* gets, gats */
	bool ends_line;       /* the last key of its line */
	bool breaks_reply;    /* said instead of all that the line's keys before would have got */
	bool has_expiry;      /* 'expiry' was given, in commands that need none */
	bool has_cas;         /* only if the item has the version 'cas' */
	bool is_down;         /* decr */
	bool creates;         /* an item that is not there: by 'initial' and 'initial_expiry' */
	bool is_too_large;    /* its value is thrown away */
	uint8_t list_form;    /* enum memcached_list_form */
	uint8_t refusal_kind; /* enum front_refusal_kind, if what it is sent is an error */
	uint8_t refused_verb; /* that it had before it was refused; MEMCACHED_NOTHING: none */
	uint8_t key_size;
	uint32_t value_size;
	uint32_t client_flags;
	const uint8_t *key;
	const uint8_t *value;
	const char *
		text; /* a line with its end, or a binary answer's value; of STATS: NUL-terminated argument */
	int64_t expiry; /* as clients write it, see memcached_expiry.h; of FLUSH: the delay */
	uint64_t cas;
	uint64_t delta;
	uint64_t initial;
	int64_t initial_expiry;
	struct memcached_meta meta;
	struct memcached_meta_flags meta_flags;
	struct memcached_binary binary;
};

#endif
