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

enum memcached_slot_kind {
	/* With an operation. */
	SLOT_REPLY,  /* its answer is the reply */
	SLOT_KEY,    /* is a part of the reply to get */
	SLOT_TTL,    /* is sent by the next reply slot */
	SLOT_SILENT, /* is nothing, unless it went wrong: then it is the next SLOT_RESULT's */
	/* Without. */
	SLOT_RESULT, /* the reply is by 'refusal' */
	SLOT_TEXT,
	SLOT_KEYS_END,
	SLOT_STATS,
	SLOT_SERVERS,
	SLOT_LIST, /* the session's */
};

struct memcached_slot {
	struct front_slot front; /* the value of a large one comes or goes by 'transfer' */
	const char *text;
	uint8_t kind; /* enum memcached_slot_kind */
	uint8_t refusal; /* enum memcached_result that is sent, whatever the operation was answered; DONE = none */
	uint8_t refusal_kind; /* of SLOT_TEXT: the command's */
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

static_assert(sizeof(struct memcached_slot) <= FRONT_SLOT_SIZE, "it fits its place");
static_assert(MEMCACHED_REPLY_SIZE_MAX <= FRONT_REPLY_SIZE_MAX,
	      "the front leaves room for a reply");

static inline struct memcached_slot *memcached_slot_of(struct front_slot *slot)
{
	return (struct memcached_slot *)slot;
}

static inline struct memcached_session *memcached_session_of(const struct memcached_slot *slot)
{
	return slot->front.request.caller;
}

static inline bool memcached_slot_extends(const struct memcached_slot *slot)
{
	return memcached_verb_extends(slot->form.verb);
}

/* What t tells of an item that had so long left, or WIRE_META_NEVER. */
static inline int64_t memcached_slot_ttl_s(const struct memcached_slot *slot, uint32_t left_s)
{
	if (slot->knows_ttl)
		return slot->ttl_s;
	return left_s == WIRE_META_NEVER ? -1 : (int64_t)left_s;
}

/* Whether the reply to a read has the value. */
static inline bool memcached_form_wants_value(const struct memcached_form *form)
{
	return form->is_meta ? form->meta.wants_value : form->verb == MEMCACHED_GET;
}

/* Whether a plain GET has found a stale item that nobody was told to renew, for an mg: then the owner has to choose. */
static inline bool memcached_slot_has_to_claim(const struct memcached_slot *slot)
{
	const struct wire_reply_op *reply = &slot->front.request.reply;

	return (reply->flags & (WIRE_REPLY_STALE | WIRE_REPLY_TAKEN)) == WIRE_REPLY_STALE &&
	       reply->opcode == WIRE_GET && slot->form.is_meta && slot->form.verb == MEMCACHED_GET;
}

/* What an operation's status tells the client. */
enum memcached_result memcached_result_of_status(uint8_t status);

/* Whether a command with this enum memcached_verb removes its key after that result. */
bool memcached_removes_key(const struct memcached_session *session, uint8_t verb, bool has_cas,
			   enum memcached_result result);

enum front_refusal_kind memcached_reason_of(enum memcached_result result);

#endif
