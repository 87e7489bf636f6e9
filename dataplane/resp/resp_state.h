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
 *        resp_scan     visits all partitions for it
 *        resp_invalidation    removes its keys if a cache declines it
 *        resp_batch    splits it, or a transaction, into tasks, and joins their replies
 *      resp_slot      carries out the tasks for one key, by one operation or else by
 *        resp_fetch    fetching the large value of a GET, or
 *        resp_update     reading the key, running them and their scripts on its working copy, and writing it back
 */

#define RESP_UPDATE_BUCKETS 1024u

struct resp_host {
	struct resp_node *node;
	struct resp_update *updates[RESP_UPDATE_BUCKETS]; /* by the hash of their keys */
	struct resp_hints hints;
	struct resp_fetch *fetches[RESP_UPDATE_BUCKETS]; /* the newest one for each hash, or NULL */
	struct resp_update *ready;                       /* updates that can go on, oldest first */
	struct resp_update *ready_last;
	/* An update in 'ready' was woken, and does not merely poll. */
	bool has_woken;
	uint64_t updates_size;  /* RESP_UPDATE_SIZE for each update */
	uint64_t session_count; /* since the start */
	uint32_t flushes;       /* of the node's scripts, as the sandbox has seen them */
	struct resp_sandbox sandbox;
	uint8_t line_array[RESP_LINE_ARRAY_SIZE];
};

/* What a command does to one key, and its reply. A task without a key has its reply from the beginning. */
struct resp_task {
	struct resp_action action;
	struct resp_word key; /* as the client names it; 'at' NULL: it has none */
	struct resp_reply reply;
	struct resp_task *next; /* of the transaction, for the same key */
	bool follows;           /* it is the 'next' of another task */
	uint8_t fold;        /* enum resp_fold: its reply is made of those of the following ... */
	uint32_t part_count; /* ... so many tasks */
};

/* This is how far a RENAME has come; see resp_rename.h. */
struct resp_rename {
	uint8_t phase;
	/* An attempt has stored the new key. */
	bool has_copied;
	/* It has thereby replaced a value that was not its own copy. */
	bool has_replaced;
	/* Both keys are reserved under these terms, since 'reserved_ms'. */
	struct proxy_reservation reservation;
	uint64_t reserved_ms;
	/* No further attempt begins after this time. */
	uint64_t end_ms;
	/* This attempt has found the keys in these versions. An absent key has 0. */
	uint64_t old_version;
	uint64_t new_version;
	/* The last copy that was stored has this version. */
	uint64_t copy_version;
};

/* The tasks of a transaction, or of a command that is more than one operation, in the order of their replies. */
struct resp_batch {
	struct resp_command *commands;      /* are owned */
	const struct resp_command *unsplit; /* the next of them that has no tasks yet */
	bool is_split;                      /* resp_batch_split() has finished */
	uint8_t watched_size;               /* of the watched key, which follows the tasks */
	uint8_t database;
	bool is_transaction;
	bool has_several_keys;
	bool is_stepwise;      /* as in its session */
	bool is_watching;      /* the tasks run only if their key has 'watched_version' */
	bool is_joined;        /* resp_batch_join() was called */
	bool stays_whole;      /* see resp_batch_join_early() */
	bool is_renaming;      /* a further task may follow; see resp_rename.h */
	uint32_t sought_count; /* digests of 'unsplit' that resp_share_fetch() has passed */
	const void *
		carried; /* an owned block with the item that RENAME or SCRIPT LOAD stores, or NULL */
	uint64_t watched_version;
	struct resp_rename rename;
	/* Replaces the reply of a transaction on one key: the key was not as watched, or could not be reached. */
	struct resp_reply verdict;
	uint64_t
		reply_size; /* bytes of the replies so far; RESP_BATCH_FULL after one has found no memory */
	uint32_t begun;  /* tasks that were given to reply slots */
	uint32_t joined; /* tasks whose replies may be sent */
	uint32_t sent;
	uint32_t sound; /* the last so many tasks of an MGET are known to have succeeded */
	uint32_t count;
	struct resp_task tasks[];
};

#define RESP_BATCH_FULL (UINT64_MAX / 2)

enum resp_slot_kind {
	RESP_SLOT_SINGLE, /* tells the reply of 'own' */
	RESP_SLOT_PART,   /* carries out the tasks of a batch for one key, and tells nothing */
	RESP_SLOT_BATCH,  /* follows these, owns the batch, and tells its replies */
	RESP_SLOT_SCAN,   /* runs the session's scan, and then becomes a single one */
	RESP_SLOT_INVALIDATION, /* adds the reply of 'own' to the session's 'invalidation' */
	RESP_SLOT_SHARE,        /* gives it to resp_share.h */
};

struct resp_slot {
	struct front_slot front;
	uint8_t kind; /* enum resp_slot_kind */
	bool is_resp3;
	bool is_done; /* its tasks have their replies */
	/* Only a reply slot with 'is_large' has these three. */
	bool is_fetching; /* it waits for its own fetch, or for that of another reply slot */
	bool is_local;    /* this node had its value when it last looked */
	struct resp_fetch *fetch; /* is owned; may be NULL */
	struct resp_task *tasks;
	struct resp_batch *batch; /* or NULL */
	struct resp_task own;
	struct resp_slot *next_in_update;
	uint64_t end_ms; /* of its time in an update */
};

static_assert(sizeof(struct resp_slot) <= FRONT_SLOT_SIZE, "it fits its place");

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

/* See resp_invalidation.h. */
struct resp_invalidation {
	struct resp_command *commands; /* are read first */
	struct resp_buffer text;
	size_t done_size; /* of the first of these */
	struct resp_parser parser;
	const struct resp_rule *rule; /* NULL: no further word of the command matters */
	bool may_be_delete;           /* a single command has found no memory */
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
	uint32_t sent;      /* bytes of a large reply */
	uint64_t id;
	/* The parser can go on when the input has so many bytes. */
	size_t need;
	uint64_t
		unfinished_size; /* bytes of 'text' and 'transaction', as the host has counted them */
	/* A long command gathers in 'text', unless it is skipped because of 'refusal'. */
	struct resp_parser parser;
	struct resp_buffer text;
	/* This reply is sent next. It is the error of a declined command, or the QUEUED of a command in a transaction. */
	struct resp_reply pending_reply;
	struct resp_invalidation *invalidation; /* delays that reply; may be NULL */
	struct resp_batch
		*batch; /* whose reply slots are being added; no later command begins meanwhile */
	struct resp_scan *scan;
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
		uint32_t hash_slot;
		/* Each redirection since the last pause has set the bit of its slot, modulo 64. */
		uint64_t slot_bits;
	} circle;
};

static inline struct resp_host *resp_host_of(const struct front_host *host)
{
	return host->states[DIALECT_RESP];
}

static inline struct resp_session *resp_session_of(const struct resp_slot *slot)
{
	return slot->front.request.caller;
}

/* Adds the session's last slot. The host has a free one. */
static inline struct resp_slot *resp_session_add(struct resp_session *session,
						 enum resp_slot_kind kind)
{
	struct resp_slot *slot = (struct resp_slot *)front_slot_add(&session->front);

	slot->kind = (uint8_t)kind;
	slot->is_resp3 = session->is_resp3;
	slot->is_done = false;
	slot->tasks = NULL;
	slot->batch = session->batch;
	slot->own.reply = resp_nothing();
	return slot;
}

static inline bool resp_in_transaction(const struct resp_session *session)
{
	return session->transaction.state != RESP_TRANSACTION_NONE;
}

#endif
