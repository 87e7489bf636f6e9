/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_STATE_H
#define DATAPLANE_MEMCACHED_MEMCACHED_STATE_H

#include "dataplane/front/front_dialect.h"
#include "dataplane/memcached/memcached_counters.h"
#include "dataplane/memcached/memcached_listing.h"
#include "dataplane/memcached/memcached_parser.h"
#include "dataplane/memcached/memcached_reply.h"

struct memcached_host {
	/* These appends and prepends rewrite a value, or wait to do so. The youngest is first. */
	LIST_HEAD(memcached_extensions, memcached_transfer) extensions;
};

static inline struct memcached_host *memcached_host_of(const struct front_host *host)
{
	return host->states[DIALECT_MEMCACHED];
}

struct memcached_session {
	struct front_session front;
	/* Writes the answer to "stats ARGUMENT", as memcached_stats_write() does. */
	uint8_t *(*stats)(struct front_node *node, const char *argument, uint8_t *at);
	/* A transfer has stopped for something that other sessions use. */
	bool is_starved;
	bool awaits_step;   /* SASL has asked the client for its name and password */
	bool has_tried_set; /* see memcached_judge() */
	bool is_broken;     /* an error was said instead of the reply that is being written */
	/* A large value that the client sends. No later command begins before all its bytes are here. */
	struct memcached_transfer *store;
	uint8_t aside_result; /* enum memcached_result of operations that have no reply of their own */
	bool may_have_flushed; /* one of those, its partition */
	uint8_t keys_result; /* enum memcached_result of a binary multi-get that has not come to its end */
	uint32_t step; /* of the next command, done before it had to wait */
	int64_t aside_ttl_s;
	struct memcached_listing listing; /* nothing behind one that is open is begun */
	struct memcached_parser parser;
};

struct memcached_transfer;

enum memcached_entry_kind {
	/* With an operation. */
	ENTRY_REPLY,  /* its answer is the reply */
	ENTRY_KEY,    /* is a part of the reply to get */
	ENTRY_TTL,    /* is told by the next entry */
	ENTRY_SILENT, /* is nothing, unless it went wrong: then it is the next ENTRY_RESULT's */
	/* Without. */
	ENTRY_RESULT, /* the reply is by 'refusal' */
	ENTRY_TEXT,
	ENTRY_KEYS_END,
	ENTRY_STATS,
	ENTRY_SERVERS,
	ENTRY_LIST, /* the session's */
};

struct memcached_entry {
	struct front_entry front; /* the value of a large one comes or goes by 'transfer' */
	const char *text;
	uint8_t kind; /* enum memcached_entry_kind */
	uint8_t refusal; /* enum memcached_result that is told, whatever the operation was answered; DONE = none */
	uint8_t refusal_kind; /* of ENTRY_TEXT: the command's */
	uint8_t refused_verb; /* likewise */
	bool is_over;
	bool creates;       /* mg has N */
	bool removes_after; /* a read with a time that is past */
	bool ends_line;
	bool breaks_reply;
	bool knows_ttl;      /* 'ttl_s' is told of an item that is there, not what it had left */
	uint32_t value_size; /* of the command */
	uint64_t cas;        /* of the command */
	int64_t ttl_s;
	int64_t initial_ttl_s;               /* is told of an item that the command makes */
	struct memcached_transfer *transfer; /* NULL: has not begun */
	struct memcached_form form;
};

static_assert(sizeof(struct memcached_entry) <= FRONT_ENTRY_SIZE, "it fits its place");
static_assert(MEMCACHED_REPLY_SIZE_MAX <= FRONT_REPLY_SIZE_MAX,
	      "the front leaves room for a reply");

static inline struct memcached_entry *memcached_entry_of(struct front_entry *entry)
{
	return (struct memcached_entry *)entry;
}

static inline struct memcached_session *memcached_session_of(const struct memcached_entry *entry)
{
	return entry->front.question.asker;
}

static inline bool memcached_entry_extends(const struct memcached_entry *entry)
{
	return memcached_verb_extends(entry->form.verb);
}

/* What t tells of an item that had so long left, or WIRE_META_NEVER. */
static inline int64_t memcached_entry_ttl_s(const struct memcached_entry *entry, uint32_t left_s)
{
	if (entry->knows_ttl)
		return entry->ttl_s;
	return left_s == WIRE_META_NEVER ? -1 : (int64_t)left_s;
}

/* Whether the reply to a read has the value. */
static inline bool memcached_form_wants_value(const struct memcached_form *form)
{
	return form->is_meta ? form->meta.wants_value : form->verb == MEMCACHED_GET;
}

/* Whether a plain GET has found a stale item that nobody was told to renew, for an mg: then the owner has to choose. */
static inline bool memcached_entry_has_to_claim(const struct memcached_entry *entry)
{
	const struct wire_reply_op *reply = &entry->front.question.reply;

	return (reply->flags & (WIRE_REPLY_STALE | WIRE_REPLY_TAKEN)) == WIRE_REPLY_STALE &&
	       reply->opcode == WIRE_GET && entry->form.is_meta &&
	       entry->form.verb == MEMCACHED_GET;
}

/* What an operation's status tells the client. */
enum memcached_result memcached_result_of_status(uint8_t status);

/* Whether a command with this enum memcached_verb removes its key after that result. */
bool memcached_removes_key(const struct memcached_session *session, uint8_t verb, bool has_cas,
			   enum memcached_result result);

enum front_refusal_kind memcached_reason_of(enum memcached_result result);

#endif
