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
	/* This hash table by key holds the newest fetch of a large value in each bucket, or NULL.
	 * Other GETs may share that fetch.
	 */
	struct resp_fetch *fetches[RESP_UPDATE_BUCKETS];
	/* This list holds the updates that are ready to run, oldest first. */
	struct resp_update *ready;
	struct resp_update *ready_last;
	/* While memory is short, only this listing of keys may enlarge its reply. It may be NULL. */
	const struct resp_scan *leading_scan;
	/* The thread's updates take so many bytes, at RESP_UPDATE_SIZE each. */
	uint64_t updates_size;
	/* So many sessions were opened since the start. */
	uint64_t session_count;
	/* This is the node's count of SCRIPT FLUSH when this thread last used Lua. If the count has
	 * changed, the thread drops its compiled scripts.
	 */
	uint32_t flushes;
	/* An event has made an update ready, so the thread must run it before it sleeps. */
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
	/* The task follows an earlier one on the same key, and shares that task's reply slot. */
	bool follows;
	/* This enum resp_fold says how the replies of the following tasks make up this one's. */
	uint8_t fold;
	/* The task may free a lock: see resp_unlock.h. */
	bool is_unlock;
	/* The task is the first on a key that has an unlock, and its reply is not ready yet. */
	bool is_deferred;
	union {
		/* In the first task of a command such as MGET, this counts the tasks that follow,
		 * one for each key.
		 */
		uint32_t part_count;
		/* In an unlock, this is the index of the first task on its key. */
		uint32_t first_index;
	};
};

/* This is how far a RENAME has come; see resp_rename.h. */
struct resp_rename {
	uint8_t phase;
	/* An attempt of this RENAME has stored the value under the new key. */
	bool has_copied;
	/* RENAME has overwritten a value of the new key that it had not stored itself. */
	bool has_replaced;
	/* This reservation holds off other writes of RENAME's two keys, since 'reserved_ms'. */
	struct proxy_reservation reservation;
	uint64_t reserved_ms;
	/* RENAME begins no further attempt after this time of front_now_ms(). */
	uint64_t end_ms;
	/* RENAME's current attempt has read these versions of the old and the new key. An absent
	 * key has 0.
	 */
	uint64_t old_version;
	uint64_t new_version;
	/* RENAME's last write of the new key has got this version. */
	uint64_t copy_version;
};

/* This is how far a transaction's unlocks have come; see resp_unlock.h. */
struct resp_unlocks {
	/* So many unlocks have not begun yet. */
	uint32_t left;
	/* This task is the next unlock. */
	uint32_t next_index;
	/* The next unlock is due when the batch's 'begun' has passed this task. */
	uint32_t due_index;
	/* This was the batch's 'begun' when the latest unlock began. It is 0 before the first. */
	uint32_t begun_then;
};

/* The tasks of a transaction, or of a command that is more than one operation, in the order of
 * their replies.
 */
struct resp_batch {
	/* The tasks are made from this list of commands, which the batch owns. */
	struct resp_command *commands;
	/* This is the first command that has no tasks yet. */
	const struct resp_command *unsplit;
	/* All commands of the batch have been split into tasks. */
	bool is_split;
	/* The key of WATCH has so many bytes, or 0 if there is none. It is stored behind 'tasks'.
	 */
	uint8_t watched_size;
	uint8_t database;
	bool is_transaction;
	bool has_several_keys;
	/* The client waits for each reply of its transaction, so errors need resp_exec_error(). */
	bool is_stepwise;
	/* The transaction follows a WATCH, so it runs only if its key still has 'watched_version'.
	 */
	bool is_watching;
	/* All tasks are done, and resp_batch_join() has combined their replies. */
	bool is_joined;
	/* No reply may be sent before all tasks are done. */
	bool stays_whole;
	/* The batch is a RENAME that may need a further task. */
	bool is_renaming;
	/* A finished write has not got the error in 'failure', so it may have been done. */
	bool has_other_write;
	/* A finished task has a value as its reply, whose memory is freed when it is sent. */
	bool has_value;
	/* resp_share_fetch() has looked up so many script digests of the command that is being
	 * split into tasks.
	 */
	uint32_t sought_count;
	/* This owned block has the item that RENAME or SCRIPT LOAD stores, or is NULL. */
	const void *carried;
	uint64_t watched_version;
	struct resp_rename rename;
	struct resp_unlocks unlocks;
	/* This replaces the whole reply of a transaction on one key, if the watched key has changed
	 * or could not be reached.
	 */
	struct resp_reply verdict;
	/* This is the error of a write that the cluster has failed, or RESP_NOTHING. */
	struct resp_reply failure;
	/* The batch's unsent replies hold so many bytes. This is RESP_BATCH_FULL after a reply has
	 * found no memory.
	 */
	uint64_t reply_size;
	/* So many tasks have been given to reply slots, or are deferred. */
	uint32_t begun;
	/* The first so many tasks are known to be done. */
	uint32_t done;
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
	/* The slot sends one reply, which is in its field 'own'. */
	RESP_SLOT_SINGLE,
	/* The slot carries out a batch's tasks on one key. */
	RESP_SLOT_PART,
	/* The slot comes last among those of a transaction or command. It owns their struct
	 * resp_batch, and sends the remaining replies.
	 */
	RESP_SLOT_BATCH,
	/* The slot runs the session's scan, and then becomes RESP_SLOT_SINGLE. */
	RESP_SLOT_SCAN,
	/* The slot runs a WAIT, and then becomes RESP_SLOT_SINGLE. */
	RESP_SLOT_WAIT,
	/* The slot deletes a key of a declined command, and sends nothing. */
	RESP_SLOT_INVALIDATION,
	/* The slot reads or stores a shared script, and sends nothing. */
	RESP_SLOT_SHARE,
};

struct resp_slot {
	struct front_slot front;
	/* This enum resp_slot_kind says what the reply slot does. */
	uint8_t kind;
	bool is_resp3;
	/* All tasks of the reply slot have their replies. */
	bool is_done;
	/* The slot waits for the transfer of a large value. This is valid only with
	 * 'front.is_large'.
	 */
	bool is_fetching;
	/* This node had a copy of the large value at the last check, so it is not fetched ahead.
	 * This is valid only with 'front.is_large'.
	 */
	bool is_local;
	/* The slot's item was looked up while the slot waited in its key queue. */
	bool is_prefetched;
	union {
		/* The slot owns this transfer of a large value, which may be NULL. This is valid
		 * only with 'front.is_large'.
		 */
		struct resp_fetch *fetch;
		/* A slot of the kind RESP_SLOT_WAIT owns this. */
		struct resp_wait *wait;
	};
	struct resp_task *tasks;
	/* The tasks belong to this batch, which may be NULL. */
	struct resp_batch *batch;
	struct resp_task own;
	struct resp_slot *next_in_update;
	/* If the slot still waits in an update at this time of front_now_ms(), it fails. */
	uint64_t end_ms;
};

static_assert(sizeof(struct resp_slot) <= FRONT_SLOT_SIZE, "it fits its place");

/* Says how far a program may rely on the atomicity of a command; see resp_atomicity.h. */
enum resp_reliance {
	RESP_RELIANCE_DELETES,
	RESP_RELIANCE_BATCH,
	RESP_RELIANCE_ATOMIC,
};

/* These are the states of a session's MULTI. resp_transaction.h shows the transitions. */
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
	/* These declined commands are searched for keys to delete, before 'text' and the
	 * connection's input.
	 */
	struct resp_command *commands;
	struct resp_buffer text;
	/* So many bytes of the current command have been read. */
	size_t done_size;
	struct resp_parser parser;
	/* This is the declined command's entry in the table of commands, or NULL if its remaining
	 * words can be skipped.
	 */
	const struct resp_rule *rule;
	/* The command was declined for lack of memory, outside a transaction. If it is a DEL,
	 * deleting its keys makes it succeed.
	 */
	bool may_be_delete;
	bool is_delete;
	/* A key of a declined command was skipped, or could not be deleted. */
	bool is_incomplete;
	int64_t removed_count;
	/* These bits of enum resp_option are the declined command's options that were read so far.
	 */
	uint16_t options;
	/* 'key' can be deleted now, because no later option, such as NX, can spare it. */
	bool is_due;
	/* The key that is to be deleted has so many bytes, or 0 if there is none. */
	uint8_t key_size;
	/* This is the key to delete, as resp_key_stored() encodes it with its database. */
	uint8_t key[WIRE_KEY_SIZE_MAX];
	/* The declined command's next argument, apart from its key, is an expiry time. */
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
	/* The memory budget counts so many bytes for the session's partly received command and open
	 * transaction.
	 */
	uint64_t unfinished_size;
	/* This parses a command that is too long for the input buffer. Its bytes gather in 'text',
	 * unless it was declined.
	 */
	struct resp_parser parser;
	struct resp_buffer text;
	/* This reply is sent next. It is the error of a declined command, or the QUEUED of a
	 * command in a transaction.
	 */
	struct resp_reply pending_reply;
	/* Unless this is NULL, keys must be deleted before 'pending_reply' is sent. */
	struct resp_invalidation *invalidation;
	/* This is the command or transaction whose tasks are getting reply slots, or NULL. No later
	 * command begins meanwhile.
	 */
	struct resp_batch *batch;
	struct resp_scan *scan;
	struct resp_transaction {
		/* This enum resp_transaction_state says how far the session's MULTI has come. */
		uint8_t state;
		uint8_t script_count;
		uint32_t count;
		/* This is the error of EXEC after a command was declined that Redis would have
		 * queued. Otherwise it is NULL.
		 */
		const char *exec_error;
		/* This is the first key that the transaction's queued commands name, or NULL. */
		const struct resp_word *key;
		/* The queued commands name another key than that, or than the watched one. */
		bool has_other_key;
		/* This is the highest value of the queued commands. */
		enum resp_reliance reliance;
		/* The queued commands take so many bytes, including the tasks that EXEC will make.
		 */
		uint64_t size;
		struct resp_command *first;
		struct resp_command *last;
	} transaction;
	struct resp_watch {
		/* A WATCH was refused, so EXEC will fail. */
		bool has_failed;
		/* WATCH has got no answer, so EXEC fails unless WATCH is repeated. */
		bool is_unanswered;
		/* The watched key has so many bytes, or 0 if no key is watched. */
		uint8_t key_size;
		/* This is the watched key, as resp_key_stored() encodes it with its database. */
		uint8_t key[WIRE_KEY_SIZE_MAX];
		/* WATCH has found this version. 0 means that the key was absent. */
		uint64_t version;
	} watch;
	char name[RESP_NAME_SIZE_MAX + 1];
	/* No command arrived together with the last MULTI, so the client probably waits for each
	 * reply. This is set only for cluster clients, or with resp.mark_exec_errors.
	 */
	bool is_stepwise;
	/* The parser can go on when the input has so many bytes. */
	uint32_t need;
	uint64_t opened_ms;
	/* This tracks consecutive MOVED replies for one hash slot, to detect a client that cannot
	 * follow them.
	 */
	struct resp_circle {
		uint64_t last_ms;
		uint32_t lasted_ms;
		uint32_t hash_slot;
		/* Bit n is set if a hash slot that is n modulo 64 has got MOVED. A pause of
		 * CIRCLE_PAUSE_MS between redirections clears the bits.
		 */
		uint64_t slot_bits;
	} circle;
	/* WAIT covers these writes. The partitions are filters, as in wire_replicas.h. */
	struct resp_writes {
		uint32_t all;
		/* No WAIT has found the writes to these partitions at all their replicas. */
		uint32_t unconfirmed;
		/* A WAIT has found all other writes at all configured replicas, under the routes
		 * with these low bits of their serial number. Otherwise this is 0.
		 */
		uint32_t confirmed_serial;
		/* The first unconfirmed write began at this time. With 0, the next write clears 'unconfirmed'. */
		uint64_t since_ms;
	} writes;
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
	slot->is_done = slot->is_prefetched = false;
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
