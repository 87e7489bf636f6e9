/* SPDX-License-Identifier: BSD-3-Clause */
/* A retransmitted write is applied once: what each session's last writes were answered, kept by
 * the worker that executed them.
 */
#ifndef DATAPLANE_SESSION_REPLAY_WINDOW_H
#define DATAPLANE_SESSION_REPLAY_WINDOW_H

#include <assert.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dataplane/session/age_list.h"

/* Sequences per session, of which each remembers the newest write: sequence s shares its slot
 * with s - 1024, s - 2048, ... A write is refused as old only when a newer one has taken its
 * slot, so any 1,024 successive sequences are safe.
 */
#define REPLAY_WINDOW_SIZE 1024u

/* A session's window is a small record. Its slots and its longer replies are in blocks, which it
 * borrows from one pool as it writes:
 *
 *      window (96 bytes) --+-- up to 128 blocks of 8 slots
 *                          +-- up to 128 blocks that form a ring of longer replies
 *
 * No write waits for a block. If none is free, the pool takes back the one that was used longest
 * ago. Its window then keeps the newest slot of that block, and notes that the other sequences must
 * not be executed again. docs/decisions/0029-replay-memory.md gives the reasons.
 */
#define REPLAY_BLOCK_SIZE 256u
#define REPLAY_BLOCK_SLOT_COUNT 8u
#define REPLAY_RING_SIZE 32768u

/* Reply bytes a slot holds: a reply operation with a number, as of one SET, DELETE, INCREMENT. */
#define REPLAY_SLOT_REPLY_SIZE 24u

/* No copy of a write arrives later than this; see SESSION_IDLE_MIN_MS. A window that was used less
 * long ago is never given to another session, and a block only if the pool has no other.
 */
#define REPLAY_IDLE_MIN_MS 30000u
/* The age of windows and blocks is known to this precision, so that most writes update no list. */
#define REPLAY_TOUCH_MS 50u

/* Per worker when the options name none. Memory is touched only as sessions write. */
#define REPLAY_WINDOW_COUNT_DEFAULT 16384u
#define REPLAY_BLOCK_COUNT_DEFAULT 262144u
#define REPLAY_COUNT_MAX 0x00ffffffu

/* Bytes of a window and of a block, with their places in the indexes and the lists. */
#define REPLAY_WINDOW_BYTES 108u
#define REPLAY_BLOCK_BYTES 280u

/* One window in so many is reserved for the nodes' own clients, whose session id is 0. */
#define REPLAY_OWN_SHARE 32u

struct replay_options {
	uint32_t window_count; /* 0 = default; at most REPLAY_COUNT_MAX */
	uint32_t block_count;  /* likewise */
};

/* Divides 'bytes' between windows and blocks, for a worker that grants 'session_count' sessions in a
 * node of 'worker_count' workers. Pure.
 */
struct replay_options replay_options_within(uint64_t bytes, uint32_t session_count,
					    uint32_t worker_count);

/* How many clients' sessions can write at a time with 'window_count' windows. */
static inline uint32_t replay_writers_max(uint32_t window_count)
{
	return window_count - window_count / REPLAY_OWN_SHARE;
}

/* To which node a write was sent that this one does not execute itself, and by which ownership. */
struct replay_binding {
	uint64_t token; /* of the session with that node */
	uint32_t ipv4;
	uint32_t ownership; /* see FORWARD in wire_format.h */
	uint16_t port;
};

struct replay_slot {
	uint32_t sequence; /* of the newest write of this slot; 0 = none yet */
	uint16_t size;     /* bytes of its reply, or one of REPLAY_SIZE_* */
	uint8_t op_count;
	bool is_evicted; /* of REPLAY_SIZE_FORGOTTEN: the pool took the block back early */
	union {
		uint8_t reply[REPLAY_SLOT_REPLY_SIZE]; /* when size fits */
		uint64_t ring_at; /* otherwise: what 'ring_head' was where the reply starts */
		struct replay_binding binding; /* REPLAY_SIZE_FORWARDED */
	};
};
static_assert(sizeof(struct replay_slot) == 32, "two slots per cache line");
static_assert(sizeof(struct replay_binding) <= REPLAY_SLOT_REPLY_SIZE, "in the reply's place");
#define REPLAY_SIZE_FORGOTTEN 0u
#define REPLAY_SIZE_IN_PROGRESS UINT16_MAX
#define REPLAY_SIZE_FORWARDED (UINT16_MAX - 1)

struct replay_window {
	uint64_t token; /* with session_id: whose window; 0 = free */
	uint32_t session_id;
	uint32_t next;       /* window in the same bucket, or free after this one */
	uint64_t touched_ms; /* last use, to REPLAY_TOUCH_MS */
	uint32_t group;      /* sequence / REPLAY_BLOCK_SLOT_COUNT of the last write, or UINT32_MAX */
	uint32_t block;      /* that has the slots of 'group' */
	uint64_t ring_head;  /* bytes ever put into the ring */
	uint64_t ring_floor; /* bytes before this position may have left with their block */

	/* What remains of the slots whose blocks were taken back. 'rescued' is the newest of them. Of
	 * the others, bit i of 'retired' says that sequence retired_top - i was used. All sequences
	 * below those 64 count as used.
	 */
	uint64_t retired;
	uint32_t retired_top;
	uint16_t block_count; /* that it holds now */
	bool has_evictions;   /* it has lost a block that was younger than REPLAY_IDLE_MIN_MS */
	struct replay_slot rescued;
} __attribute__((aligned(32)));
static_assert(sizeof(struct replay_window) == 96, "a write reads only the first 32 bytes");

/* Who holds a block. */
struct replay_loan {
	uint32_t tag;        /* window << 8 | the block's place in that window; UINT32_MAX = free */
	uint32_t next;       /* block in the same bucket, or free after this one; 0 = none */
	uint32_t touched_ms; /* low half of the time of its last use */
};

/* Blocks are numbered from 1, so that memory of zeros is an empty index. */
struct replay_pool {
	bool is_growth_barred; /* See replay_bar_growth(). It is naturally atomic. */
	struct replay_slot *slots; /* REPLAY_BLOCK_SLOT_COUNT for each block */
	struct replay_loan *loans;
	uint32_t *buckets; /* tag -> first block */
	uint32_t bucket_mask;
	uint32_t count;
	uint32_t free;    /* first free block that was used before */
	uint32_t touched; /* blocks above this one were never used, and need not be resident */
	struct age_list ages;
};

/* Sessions that get no window for a while: see replay_bar(). */
#define REPLAY_BAR_COUNT 256u
struct replay_bar {
	uint64_t token; /* 0: all tokens of this place, because two have met in it */
	uint64_t until_ms;
};

/* Thread safety: one worker owns a table and calls everything. Fields are for this module. */
struct replay_table {
	struct replay_window *windows;
	uint32_t *buckets; /* token -> first window */
	uint32_t bucket_mask;
	uint32_t window_count;
	uint32_t open_count;
	uint32_t free;      /* first free window that was used before */
	uint32_t untouched; /* windows from this one on never were, and are undefined */
	uint64_t now_ms;    /* of the last begin, to REPLAY_TOUCH_MS */
	struct age_list ages;
	struct replay_pool pool;
	uint64_t *windows_full, *evictions;       /* see replay_count_in() */
	struct replay_bar bars[REPLAY_BAR_COUNT]; /* by token */
};

/* 0 or -errno; 'options' may be NULL for defaults. */
int replay_table_create(struct replay_table **table, const struct replay_options *options);

/* While the node exceeds a limit of memory, the pool touches no new blocks, and so acts as a smaller
 * one. Any thread may call this.
 */
static inline void replay_bar_growth(struct replay_table *table, bool is_barred)
{
	__atomic_store_n(&table->pool.is_growth_barred, is_barred, __ATOMIC_RELAXED);
}
void replay_table_destroy(struct replay_table *table);

/* From now on the table counts its shortages of windows and blocks in these two counters. */
static inline void replay_count_in(struct replay_table *table, uint64_t *windows_full,
				   uint64_t *evictions)
{
	table->windows_full = windows_full;
	table->evictions = evictions;
}

/* Dropping FORGOTTEN, EVICTED and OLD is the honest answer: the client reports UNKNOWN, since neither "done"
 * with a made-up reply nor "failed" would be true.
 */
enum [[nodiscard]] replay_verdict {
	REPLAY_NEW,   /* never executed: execute, then commit or cancel the deduplication slot */
	REPLAY_KNOWN, /* executed: answer what replay_reply_copy() gives, execute nothing */
	REPLAY_IN_PROGRESS, /* a copy is being executed and will be answered: drop this one */
	REPLAY_FORGOTTEN,   /* executed, but the reply is no longer kept: drop */
	REPLAY_EVICTED,     /* perhaps executed, but its block was taken back early: drop */
	REPLAY_OLD,         /* a newer write has its slot, or the sequence is 0: drop */
	REPLAY_FORWARDED, /* sent to the node of replay_binding(), not answered: send it there again */
	REPLAY_NO_WINDOW, /* all windows are in use: answer RETRY; nothing is marked */
};

/* Names a write between its begin and its commit. May be carried through mailboxes; ends within
 * REPLAY_IDLE_MIN_MS.
 */
struct dedup_slot {
	uint32_t window;
	uint32_t sequence;
	uint32_t block; /* that had its slot at the begin */
};

/* Asks whether the write 'sequence' of the session may be executed, and marks it as in progress
 * when it may. The session has been checked by the caller; token is not 0. 'dedup_slot' is filled for
 * REPLAY_NEW, REPLAY_KNOWN and REPLAY_FORWARDED.
 */
enum replay_verdict replay_begin(struct replay_table *table, uint32_t session_id, uint64_t token,
				 uint32_t sequence, uint64_t now_ms, struct dedup_slot *dedup_slot);

/* This names a write that is about to begin. replay_prefetch() uses 'window' for itself. */
struct replay_hint {
	uint64_t token;
	uint32_t sequence;
	uint32_t window;
};

/* Fetches what replay_begin() will read for these writes. Their sessions need not be valid. */
void replay_prefetch(const struct replay_table *table, struct replay_hint *hints, uint32_t count);

/* Remembers what the write of 'dedup_slot' was answered: 'size' bytes of reply operations, copied. A
 * reply of over REPLAY_RING_SIZE / 2 is forgotten at once: its copies will get REPLAY_FORGOTTEN.
 */
void replay_commit(struct replay_table *table, struct dedup_slot dedup_slot, uint8_t op_count,
		   const uint8_t *replies, size_t size);

/* Instead of a commit: the write was executed, but its reply is lost. Its retransmissions will get REPLAY_FORGOTTEN. */
void replay_commit_unknown(struct replay_table *table, struct dedup_slot dedup_slot);

/* Forgets the session's window: the session is over, so that no copy of its writes is let in. No deduplication slot
 * of it is open.
 */
void replay_forget(struct replay_table *table, uint32_t session_id, uint64_t token);

/* For a session that has found no window, and has a write that must never be executed. It gets none before 'until_ms' either. */
void replay_bar(struct replay_table *table, uint64_t token, uint64_t now_ms, uint64_t until_ms);

/* Instead of a commit: the write is forwarded. It stays bound to that node until its answer is committed:
 * only that node knows whether it executed it, so no other may be asked.
 */
void replay_bind(struct replay_table *table, struct dedup_slot dedup_slot,
		 const struct replay_binding *binding);

/* The binding of REPLAY_FORWARDED. */
struct replay_binding replay_binding(const struct replay_table *table,
				     struct dedup_slot dedup_slot);

/* Whether the write is bound to a node and not answered; then fills 'dedup_slot', for replay_binding() and
 * replay_commit().
 */
bool replay_is_forwarded(const struct replay_table *table, uint32_t session_id, uint64_t token,
			 uint32_t sequence, struct dedup_slot *dedup_slot);

/* Takes the mark back: nothing of the request was executed (it was refused as a whole), so its
 * sequence may come again.
 */
void replay_cancel(struct replay_table *table, struct dedup_slot dedup_slot);

/* Writes the reply of REPLAY_KNOWN to 'to', which has room for any datagram this worker sends;
 * returns its bytes and sets '*op_count'.
 */
size_t replay_reply_copy(const struct replay_table *table, struct dedup_slot dedup_slot,
			 uint8_t *to, uint8_t *op_count);

#endif
