/* SPDX-License-Identifier: BSD-3-Clause */
/* The state of a core and of a session that the files of this dialect share. All of it belongs to one core. */
#ifndef DATAPLANE_RESP_RESP_STATE_H
#define DATAPLANE_RESP_RESP_STATE_H

#include "dataplane/front/front_dialect.h"
#include "dataplane/resp/resp_command.h"
#include "dataplane/resp/resp_hint.h"
#include "dataplane/resp/resp_key.h"
#include "dataplane/resp/resp_node.h"
#include "dataplane/resp/resp_sandbox.h"

/* The way of a command:
 *
 *      resp_session    takes it from the input
 *        resp_local    answers it at once
 *        resp_walk     visits all partitions for it
 *        resp_stale    removes its keys if a cache declines it
 *        resp_batch    splits it, or a transaction, into calls, and joins their replies
 *      resp_entry      carries out the calls for one key, by one operation or else by
 *        resp_fetch    fetching the large value of a GET, or
 *        resp_step     reading the key, running them and their scripts on its image, and writing it back
 */

#define RESP_STEP_BUCKETS 1024u

struct resp_host {
	struct resp_node *node;
	struct resp_step *steps[RESP_STEP_BUCKETS]; /* by the hash of their keys */
	struct resp_hints hints;
	struct resp_fetch *fetches[RESP_STEP_BUCKETS]; /* the newest one for each hash, or NULL */
	struct resp_step *ready;                       /* steps that can go on, oldest first */
	struct resp_step *ready_last;
	/* A step in 'ready' was woken, and does not merely poll. */
	bool has_woken;
	uint64_t steps_size;    /* RESP_STEP_SIZE for each step */
	uint64_t session_count; /* since the start */
	uint32_t flushes;       /* of the node's scripts, as the sandbox has seen them */
	struct resp_sandbox sandbox;
	uint8_t line_array[RESP_LINE_ARRAY_SIZE];
};

/* What a command does to one key, and its reply. A call without a key has its reply from the beginning. */
struct resp_call {
	struct resp_action action;
	struct resp_word key; /* as the client names it; 'at' NULL: it has none */
	struct resp_reply reply;
	struct resp_call *next; /* of the transaction, for the same key */
	bool follows;           /* it is the 'next' of another call */
	uint8_t fold;        /* enum resp_fold: its reply is made of those of the following ... */
	uint32_t part_count; /* ... so many calls */
};

/* This is how far a RENAME has come; see resp_rename.h. */
struct resp_rename {
	uint8_t phase;
	/* An attempt has stored the new key. */
	bool has_copied;
	/* It has thereby replaced a value that was not its own copy. */
	bool has_replaced;
	/* Both keys are reserved under these terms, since 'reserved_ms'. */
	struct core_reservation reservation;
	uint64_t reserved_ms;
	/* No further attempt begins after this time. */
	uint64_t end_ms;
	/* This attempt has found the keys in these versions. An absent key has 0. */
	uint64_t old_version;
	uint64_t new_version;
	/* The last copy that was stored has this version. */
	uint64_t copy_version;
};

/* The calls of a transaction, or of a command that is more than one operation, in the order of their replies. */
struct resp_batch {
	struct resp_command *commands;      /* are owned */
	const struct resp_command *unsplit; /* the next of them that has no calls yet */
	bool is_split;                      /* resp_batch_split() has finished */
	uint8_t watched_size;               /* of the watched key, which follows the calls */
	uint8_t database;
	bool is_transaction;
	bool has_several_keys;
	bool is_stepwise;      /* as in its session */
	bool is_watching;      /* the calls run only if their key has 'watched_version' */
	bool is_joined;        /* resp_batch_join() was called */
	bool stays_whole;      /* see resp_batch_join_early() */
	bool is_renaming;      /* a further call may follow; see resp_rename.h */
	uint32_t sought_count; /* digests of 'unsplit' that resp_share_fetch() has passed */
	const void *
		carried; /* an owned block with the item that RENAME or SCRIPT LOAD stores, or NULL */
	uint64_t watched_version;
	struct resp_rename rename;
	/* Replaces the reply of a transaction on one key: the key was not as watched, or could not be reached. */
	struct resp_reply verdict;
	uint64_t
		reply_size; /* bytes of the replies so far; RESP_BATCH_FULL after one has found no room */
	uint32_t begun;  /* calls that were given to entries */
	uint32_t joined; /* calls whose replies may be told */
	uint32_t told;
	uint32_t sound; /* the last so many calls of an MGET are known to have succeeded */
	uint32_t count;
	struct resp_call calls[];
};

#define RESP_BATCH_FULL (UINT64_MAX / 2)

enum resp_entry_kind {
	RESP_ENTRY_SINGLE, /* tells the reply of 'own' */
	RESP_ENTRY_PART,   /* carries out the calls of a batch for one key, and tells nothing */
	RESP_ENTRY_BATCH,  /* follows these, owns the batch, and tells its replies */
	RESP_ENTRY_WALK,   /* runs the session's walk, and then becomes a single one */
	RESP_ENTRY_STALE,  /* adds the reply of 'own' to the session's 'stale' */
	RESP_ENTRY_SHARE,  /* gives it to resp_share.h */
};

struct resp_entry {
	struct front_entry front;
	uint8_t kind; /* enum resp_entry_kind */
	bool is_resp3;
	bool is_done; /* its calls have their replies */
	/* Only an entry with 'is_large' has these three. */
	bool is_fetching;         /* it waits for its own fetch, or for that of another entry */
	bool is_near;             /* this node had its value when it last looked */
	struct resp_fetch *fetch; /* is owned; may be NULL */
	struct resp_call *calls;
	struct resp_batch *batch; /* or NULL */
	struct resp_call own;
	struct resp_entry *next_in_step;
	uint64_t end_ms; /* of its time in a step */
};

static_assert(sizeof(struct resp_entry) <= FRONT_ENTRY_SIZE, "it fits its place");

/* resp_transaction.h shows the transitions. */
enum resp_transaction_state {
	RESP_TRANSACTION_NONE,
	/* MULTI has come, and commands are kept until EXEC. */
	RESP_TRANSACTION_QUEUING,
	/* The last command gets its reply when its keys have been checked. */
	RESP_TRANSACTION_CHECKING,
	/* A command was wrong, as it would be in Redis. Later ones are dropped, and EXEC fails. */
	RESP_TRANSACTION_FAILED,
	/* A valid command exceeded Godwit's limits. EXEC fails, and a cache invalidates the keys. */
	RESP_TRANSACTION_DECLINED,
};

/* See resp_stale.h. */
struct resp_stale {
	struct resp_command *commands; /* are read first */
	struct resp_buffer text;
	size_t done_size; /* of the first of these */
	struct resp_parser parser;
	const struct resp_rule *rule; /* NULL: no further word of the command matters */
	bool may_be_delete;           /* a single command has found no room */
	bool is_delete;
	bool is_incomplete; /* a key was left out, or its delete has failed */
	int64_t removed_count;
	/* These are the command's enum resp_option, as far as its words have come. */
	uint16_t options;
	bool is_due;                    /* no later word can spare 'key' */
	uint8_t key_size;               /* 0: there is no key */
	uint8_t key[WIRE_KEY_SIZE_MAX]; /* as it is stored */
	/* The next word after the key is a time. */
	bool awaits_time;
};

#define RESP_NAME_SIZE_MAX 128u

struct resp_session {
	struct front_session front;
	bool is_resp3;
	uint8_t database;
	bool is_unfinished; /* it has asked for the memory of an unfinished command or transaction */
	uint32_t told;      /* bytes of a large reply */
	uint64_t id;
	/* The parser can go on when the input has so many bytes. */
	size_t need;
	uint64_t
		unfinished_size; /* bytes of 'text' and 'transaction', as the host has counted them */
	/* A long command gathers in 'text', unless it is skipped because of 'refusal'. */
	struct resp_parser parser;
	struct resp_buffer text;
	/* This reply is told next. It is the error of a declined command, or the QUEUED of a command in a transaction. */
	struct resp_reply pending_reply;
	struct resp_stale *stale; /* delays that reply; may be NULL */
	struct resp_batch
		*batch; /* whose entries are being added; no later command begins meanwhile */
	struct resp_walk *walk;
	struct resp_transaction {
		/* This is an enum resp_transaction_state. */
		uint8_t state;
		uint8_t script_count;
		uint32_t count;
		/* This is the error of EXEC after a command was declined that Redis would have queued. Otherwise it is NULL. */
		const char *exec_error;
		const struct resp_word *key; /* the first one that its commands name, or NULL */
		uint64_t size; /* bytes that its commands take, or will take as a batch */
		struct resp_command *first;
		struct resp_command *last;
	} transaction;
	struct resp_watch {
		bool has_failed;                /* a WATCH was refused, so EXEC will be */
		bool is_unanswered;             /* EXEC is refused unless WATCH is repeated */
		uint8_t key_size;               /* 0: no key is watched */
		uint8_t key[WIRE_KEY_SIZE_MAX]; /* as it is stored */
		uint64_t version;               /* 0: it was absent */
	} watch;
	char name[RESP_NAME_SIZE_MAX + 1];
	/* The last MULTI came without the next command. The plain port notes that only with
	 * resp.mark_exec_errors.
	 */
	bool is_stepwise;
	uint64_t opened_ms;
	/* These are the latest redirections in a row that have named one slot. */
	struct resp_circle {
		uint64_t began_ms;
		uint64_t last_ms;
		uint32_t slot;
		/* Each redirection since the last pause has set the bit of its slot, modulo 64. */
		uint64_t slot_bits;
	} circle;
};

static inline struct resp_host *resp_host_of(const struct front_host *host)
{
	return host->states[DIALECT_RESP];
}

static inline struct resp_session *resp_session_of(const struct resp_entry *entry)
{
	return entry->front.question.asker;
}

/* Adds the session's last entry. The host has a free one. */
static inline struct resp_entry *resp_session_add(struct resp_session *session,
						  enum resp_entry_kind kind)
{
	struct resp_entry *entry = (struct resp_entry *)front_entry_add(&session->front);

	entry->kind = (uint8_t)kind;
	entry->is_resp3 = session->is_resp3;
	entry->is_done = false;
	entry->calls = NULL;
	entry->batch = session->batch;
	entry->own.reply = resp_nothing();
	return entry;
}

static inline bool resp_in_transaction(const struct resp_session *session)
{
	return session->transaction.state != RESP_TRANSACTION_NONE;
}

#endif
