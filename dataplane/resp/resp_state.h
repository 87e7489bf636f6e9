/* SPDX-License-Identifier: BSD-3-Clause */
/* Defines the state that the files of Redis' protocol share, for a thread and for a connection. The
 * front knows none of it.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_STATE_H
#define DATAPLANE_RESP_RESP_STATE_H

#include "dataplane/front/front_dialect.h"
#include "dataplane/resp/resp_command.h"
#include "dataplane/resp/resp_hint.h"
#include "dataplane/resp/resp_key.h"
#include "dataplane/resp/resp_node.h"
#include "dataplane/resp/resp_sandbox.h"

/* resp_session.c parses a command. resp_local.c answers it at once, resp_scan.c visits all
 * partitions for it, or resp_transaction.c queues it. resp_batch.c splits a transaction or a
 * command with several keys into tasks.
 *
 * resp_slot.c carries out the tasks for one key by one request. If that cannot do it, resp_fetch.c
 * fetches a large value, or resp_update.c reads, changes and writes the key.
 */

#define RESP_UPDATE_BUCKETS 1024u

struct resp_host {
	struct resp_node *node;
	/* This hash table finds the running update of a key. */
	struct resp_update *updates[RESP_UPDATE_BUCKETS];
	struct resp_hints hints;
	/* Each bucket has the newest fetch of its keys, which other GETs may share, or NULL. */
	struct resp_fetch *fetches[RESP_UPDATE_BUCKETS];
	/* These updates can go on. The oldest is first. */
	struct resp_update *ready;
	struct resp_update *ready_last;
	/* Each update counts here with RESP_UPDATE_SIZE bytes. */
	uint64_t updates_size;
	/* So many sessions were opened since the start. */
	uint64_t session_count;
	/* The sandbox was last used at this count of SCRIPT FLUSH. */
	uint32_t flushes;
	/* An update in 'ready' was woken, and does not merely poll. */
	bool has_woken;
	struct resp_sandbox sandbox;
	uint8_t line_array[RESP_LINE_ARRAY_SIZE];
};

/* A task is an action, its key and its reply. A task without a key needs no request. */
struct resp_task {
	struct resp_action action;
	/* This is the key as the client names it. 'at' is NULL if there is none. */
	struct resp_word key;
	struct resp_reply reply;
	/* This is the transaction's next task on the same key. */
	struct resp_task *next;
	/* The task is the 'next' of another one, and needs no slot of its own. */
	bool follows;
	/* This enum resp_fold says how the replies of the following tasks make up this one's. */
	uint8_t fold;
	/* So many following tasks belong to the same command. */
	uint32_t part_count;
};

/* This is how far a RENAME has come; see resp_rename.h. */
struct resp_rename {
	uint8_t phase;
	/* An attempt has stored the new key. */
	bool has_copied;
	/* It has thereby replaced a value that was not its own copy. */
	bool has_replaced;
	/* Both keys are reserved under these request options, since 'reserved_ms'. */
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

/* The tasks of a transaction, or of a command that is more than one operation, in the order of
 * their replies.
 */
struct resp_batch {
	/* The batch owns this list. */
	struct resp_command *commands;
	/* This is the first command that has no tasks yet. */
	const struct resp_command *unsplit;
	/* resp_batch_split() has finished. */
	bool is_split;
	/* The watched key has this size, and is stored behind 'tasks'. */
	uint8_t watched_size;
	uint8_t database;
	bool is_transaction;
	bool has_several_keys;
	/* The client waits for each reply of its transaction, so errors need resp_exec_error(). */
	bool is_stepwise;
	/* The tasks run only if their key has 'watched_version'. */
	bool is_watching;
	/* resp_batch_join() was called. */
	bool is_joined;
	/* No reply may be sent before all tasks are done. */
	bool stays_whole;
	/* The batch is a RENAME that may need a further task. */
	bool is_renaming;
	/* resp_share_fetch() has looked for so many scripts of the command 'unsplit'. */
	uint32_t sought_count;
	/* This owned block has the item that RENAME or SCRIPT LOAD stores, or is NULL. */
	const void *carried;
	uint64_t watched_version;
	struct resp_rename rename;
	/* This replaces the whole reply of a transaction on one key, if the watched key has changed
	 * or could not be reached.
	 */
	struct resp_reply verdict;
	/* The unsent replies hold so many bytes. It is RESP_BATCH_FULL after one has found no
	 * memory.
	 */
	uint64_t reply_size;
	/* So many tasks have been given to reply slots. */
	uint32_t begun;
	/* The replies of so many tasks may be sent. */
	uint32_t joined;
	uint32_t sent;
	/* The last so many tasks of an MGET are known to have succeeded. */
	uint32_t sound;
	uint32_t count;
	struct resp_task tasks[];
};

#define RESP_BATCH_FULL (UINT64_MAX / 2)

enum resp_slot_kind {
	/* The slot sends the reply of its task 'own'. */
	RESP_SLOT_SINGLE,
	/* The slot carries out a batch's tasks on one key. */
	RESP_SLOT_PART,
	/* The slot follows the parts of a batch, owns the batch, and sends its remaining replies.
	 */
	RESP_SLOT_BATCH,
	/* The slot runs the session's scan, and then becomes RESP_SLOT_SINGLE. */
	RESP_SLOT_SCAN,
	/* The slot deletes a key of a declined command, and sends nothing. */
	RESP_SLOT_INVALIDATION,
	/* The slot reads or stores a shared script, and sends nothing. */
	RESP_SLOT_SHARE,
};

struct resp_slot {
	struct front_slot front;
	/* This is an enum resp_slot_kind. */
	uint8_t kind;
	bool is_resp3;
	/* Its tasks have their replies. */
	bool is_done;
	/* The slot waits for its own fetch or a shared one. This and the next two are valid only
	 * with 'is_large'.
	 */
	bool is_fetching;
	/* This node had the value at the last check, so it is not fetched ahead. */
	bool is_local;
	/* The slot owns this fetch, which may be NULL. */
	struct resp_fetch *fetch;
	struct resp_task *tasks;
	/* The tasks belong to this batch, which may be NULL. */
	struct resp_batch *batch;
	struct resp_task own;
	struct resp_slot *next_in_update;
	/* An update gives the slot up at this time. */
	uint64_t end_ms;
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
	/* A valid command exceeded Godwit's limits. EXEC fails, and a cache invalidates the keys.
	 */
	RESP_TRANSACTION_DECLINED,
};

/* This is the progress of deleting the keys of declined commands: see resp_invalidation.h. */
struct resp_invalidation {
	/* These commands are read first, then 'text', and then the input. */
	struct resp_command *commands;
	struct resp_buffer text;
	/* So many bytes of the current command have been read. */
	size_t done_size;
	struct resp_parser parser;
	/* This is NULL if no further word of the command matters. */
	const struct resp_rule *rule;
	/* A single command has found no memory. If it is a DEL, it can still succeed here. */
	bool may_be_delete;
	bool is_delete;
	/* A key was left out, or its delete has failed. */
	bool is_incomplete;
	int64_t removed_count;
	/* These are the command's enum resp_option, as far as its words have come. */
	uint16_t options;
	/* 'key' can be deleted now, because no later option, such as NX, can spare it. */
	bool is_due;
	/* This is 0 if there is no key. */
	uint8_t key_size;
	/* The key is in its stored form. */
	uint8_t key[WIRE_KEY_SIZE_MAX];
	/* The next word after the key is a time. */
	bool awaits_time;
};

#define RESP_NAME_SIZE_MAX 128u

struct resp_session {
	struct front_session front;
	bool is_resp3;
	uint8_t database;
	/* The session has asked for memory for an unfinished command or transaction. */
	bool is_unfinished;
	/* So many bytes of the current large reply have been sent. */
	uint32_t sent;
	uint64_t id;
	/* The front has counted so many bytes for 'text' and 'transaction'. */
	uint64_t unfinished_size;
	/* A long command gathers in 'text', unless it was declined and is skipped. */
	struct resp_parser parser;
	struct resp_buffer text;
	/* This reply is sent next. It is the error of a declined command, or the QUEUED of a
	 * command in a transaction.
	 */
	struct resp_reply pending_reply;
	/* Unless this is NULL, keys must be deleted before 'pending_reply' is sent. */
	struct resp_invalidation *invalidation;
	/* The slots of this batch are being added. No later command begins meanwhile. */
	struct resp_batch *batch;
	struct resp_scan *scan;
	struct resp_transaction {
		/* This is an enum resp_transaction_state. */
		uint8_t state;
		uint8_t script_count;
		uint32_t count;
		/* This is the error of EXEC after a command was declined that Redis would have
		 * queued. Otherwise it is NULL.
		 */
		const char *exec_error;
		/* This is the first key that the commands name, or NULL. */
		const struct resp_word *key;
		/* The commands take so many bytes, including those of their future batch. */
		uint64_t size;
		struct resp_command *first;
		struct resp_command *last;
	} transaction;
	struct resp_watch {
		/* A WATCH was refused, so EXEC will fail. */
		bool has_failed;
		/* WATCH has got no answer, so EXEC fails unless WATCH is repeated. */
		bool is_unanswered;
		/* This is 0 if no key is watched. */
		uint8_t key_size;
		/* The key is in its stored form. */
		uint8_t key[WIRE_KEY_SIZE_MAX];
		/* WATCH has found this version. 0 means that the key was absent. */
		uint64_t version;
	} watch;
	char name[RESP_NAME_SIZE_MAX + 1];
	/* The last MULTI came alone, so the client probably waits for each reply. The plain port
	 * notes that only with resp.mark_exec_errors.
	 */
	bool is_stepwise;
	/* The parser can go on when the input has so many bytes. */
	uint32_t need;
	uint64_t opened_ms;
	/* These are the latest redirections in a row that have named one hash slot. */
	struct resp_circle {
		uint64_t began_ms;
		uint64_t last_ms;
		uint32_t hash_slot;
		/* Each redirection since the last pause has set the bit of its hash slot, modulo
		 * 64.
		 */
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

/* Appends a reply slot to the session. The caller has checked front_slot_has_room(). */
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
