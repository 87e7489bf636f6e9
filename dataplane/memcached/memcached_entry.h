/* SPDX-License-Identifier: BSD-3-Clause */
/* What a session still has to tell, in order: an entry for each operation, and for what needs none. Its own files alone use it. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_ENTRY_H
#define DATAPLANE_MEMCACHED_MEMCACHED_ENTRY_H

#include "dataplane/memcached/memcached_session.h"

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
	struct core_question question; /* first, so that it leads to the entry */
	struct memcached_entry *next;
	struct memcached_session *session;
	const char *text;
	uint8_t kind; /* enum memcached_entry_kind */
	uint8_t refusal; /* enum memcached_result that is told, whatever the operation was answered; DONE = none */
	uint8_t refusal_kind; /* of ENTRY_TEXT: the command's */
	bool is_over;
	bool removes_if_refused;
	bool ends_line;
	bool breaks_reply;
	bool is_large;  /* its value comes or goes by 'transfer' */
	bool knows_ttl; /* 'ttl_s' is what the item has left; of ENTRY_TTL: if there is none yet */
	int64_t ttl_s;
	struct memcached_transfer *transfer; /* NULL: has not begun */
	struct memcached_form form;
};

static inline bool memcached_entry_extends(const struct memcached_entry *entry)
{
	return entry->form.verb == MEMCACHED_APPEND || entry->form.verb == MEMCACHED_PREPEND;
}

/* Adds the last entry; there is one free. */
struct memcached_entry *memcached_entry_add(struct memcached_session *session,
					    enum memcached_entry_kind kind,
					    const struct memcached_command *command);

/* The last entry was never asked. */
void memcached_entry_take_back(struct memcached_session *session, struct memcached_entry *entry);

/* What an operation's status tells the client. */
enum memcached_result memcached_result_of_status(uint8_t status);

/* Counts a command as refused, and notes it for the log. 'answer' is a constant. */
void memcached_count_refusal(struct memcached_session *session, enum memcached_refusal_kind kind,
			     const char *answer);

/* As core_question_done. */
uint8_t memcached_entry_done(void *context, struct core_question *question);

/* Adds the replies that are due to 'output'. False: there are more, for which it has no room. */
bool memcached_entries_tell(struct memcached_session *session, struct memcached_output *output);

#endif
