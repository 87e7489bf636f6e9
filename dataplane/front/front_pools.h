/* SPDX-License-Identifier: BSD-3-Clause */
/* This part of the front's contract with a dialect shares a thread's memory and CPU time among its
 * sessions. Dialects get it through front_dialect.h.
 */
#ifndef DATAPLANE_FRONT_FRONT_POOLS_H
#define DATAPLANE_FRONT_FRONT_POOLS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

/* A command that finds no memory or time becomes a waiter. Each kind of waiter has a queue, which
 * is served by age, and a reserve, so that no other kind can hold it up. The common budget goes to
 * the oldest waiter of all.
 *
 * A waiter is woken when its turn or its deadline has come. It must then ask again in the next
 * turn, or it is dropped.
 */
struct front_host;
struct front_loan;
struct front_session;
struct front_waiter;

enum front_kind {
	/* This kind of memory is taken only if it is free, so no command queues for it. */
	FRONT_SPARE,
	/* This memory is for a short command of an otherwise idle session. It has no queue. */
	FRONT_SMALL,
	/* This memory is for the leader: the one session whose partly received command or
	 * transaction may exceed the common limit of those, so that it can finish.
	 */
	FRONT_LEADER,
	/* This memory is for a command or transaction that will need more before it can run. */
	FRONT_GROWTH,
	/* These three kinds of memory are for a whole command: up to 16 KiB, up to 128 KiB, and
	 * larger.
	 */
	FRONT_SHORT_COMMAND,
	FRONT_COMMAND,
	FRONT_LONG_COMMAND,
	/* This memory is for a command that visits all partitions, and so keeps it for long. */
	FRONT_SCAN,
	/* These three kinds of memory are for the value of a session's next reply: up to 16 KiB, up
	 * to 128 KiB, and larger.
	 */
	FRONT_SHORT_VALUE,
	FRONT_VALUE,
	FRONT_LONG_VALUE,
	/* This memory is for a command or value whose key's owner does not answer at present. */
	FRONT_STUCK,
	/* Sessions queue here for CPU time if their costly commands were few and short lately. */
	FRONT_BRIEF_TIME,
	/* Sessions queue here for CPU time if they have used little, but their costly commands are
	 * not yet known to be short.
	 */
	FRONT_TRIAL_TIME,
	/* Listings of keys queue here for CPU time, and so do sessions that have used much lately.
	 */
	FRONT_TIME,
	/* A session queues here for CPU time after its script has exceeded a limit, until enough of
	 * its costly commands have been short.
	 */
	FRONT_OVERTIME,
	FRONT_KINDS,
};

enum [[nodiscard]] front_verdict {
	FRONT_GO,
	FRONT_WAIT,
	/* The allocation has waited for PROXY_DEADLINE_MS, or can never fit. */
	FRONT_REFUSED,
};

/* The further a command has come, the more memory it may use. So the commands that hold memory can
 * finish, and give it back.
 */
enum front_stage {
	FRONT_STAGE_COMMAND,
	/* A large value is being read for the command. */
	FRONT_STAGE_VALUE,
	FRONT_STAGE_REPLY,
};

/* The memory limit of each enum front_stage exceeds the previous one by this many bytes plus the
 * size of the largest value.
 */
#define FRONT_STAGE_SIZE (1u << 20)

TAILQ_HEAD(front_waiters, front_waiter);

struct front_queue {
	struct front_waiters waiters;
	/* For a queue of memory, these are the bytes in use under its enum front_kind. For a queue
	 * of CPU time, they are the nanoseconds used in this turn.
	 */
	uint64_t used;
	/* This many bytes are set aside for commands that were woken from this queue. */
	uint64_t promised;
	/* So many bytes of 'used' belong to values whose owner does not answer. */
	uint64_t stuck;
};

/* This is the state of a front's memory budget. Only front_memory.c decides by it. */
struct front_memory_pool {
	/* A dialect builds replies in memory, so each enum front_stage has a limit of its own. */
	bool has_stages;
	/* Small commands may borrow this many bytes beyond the budget, from memory that is planned
	 * for a dialect and seldom used.
	 */
	uint64_t borrowed_size_max;
	/* This is the node's loan, or NULL. */
	struct front_loan *loan;
	/* This is the loan's size while this thread has it, and otherwise 0. */
	uint64_t loan_size;
	/* Allocations of this many bytes have failed since front_stall.c last looked for shortages.
	 */
	uint64_t refused;
	/* Commands and transactions that will ask for more memory hold so many bytes. */
	uint64_t unfinished_size;
	/* The session 'leader' holds this many of the bytes in 'unfinished_size'. */
	uint64_t led_size;
	/* Partly received commands and transactions share half of the memory budget. Only this
	 * session may exceed that half, so that one of them can finish. It may be NULL.
	 */
	const struct front_session *leader;
	/* Each node that does not answer has its proxy_window_bit() set here. */
	uint64_t silent_nodes;
	/* The front last checked at this time which nodes do not answer. */
	uint64_t surveyed_ms;
};

/* With this state, front_time.c shares the thread's time among costly commands. */
struct front_time_pool {
	/* The latest costly command, such as a script, ran under this enum front_kind. */
	uint8_t running;
	/* Sessions whose scripts have exceeded a limit run no costly command before this time. */
	uint64_t rests_until_ms;
};

/* These are a front's budgets of memory and CPU time, and the queues of commands that wait for
 * them.
 */
struct front_pools {
	/* The pools need a check in each turn, because a command waits, a costly one has run, or a
	 * node does not answer.
	 */
	bool is_busy;
	uint32_t waiter_count;
	/* This counts the commands that have ever queued, and so numbers them by age. */
	uint64_t tickets;
	/* This many bytes are set aside for commands that were woken and have yet to take them. */
	uint64_t promised;
	/* The queued commands wait for this many bytes of memory in all. */
	uint64_t wanted;
	struct front_waiters woken;
	struct front_queue queues[FRONT_KINDS];
	struct front_memory_pool memory;
	struct front_time_pool time;
};

/* Says how to wake a caller that queues for memory or time, and where it keeps its queue entry. If
 * 'waiter' is NULL, the caller does not queue.
 */
struct front_waker {
	/* The caller keeps its queue entry in '*waiter', which is NULL while it does not wait. */
	struct front_waiter **waiter;
	void (*wake)(void *context);
	void *context;
};

#define FRONT_NO_WAKER ((struct front_waker){ 0 })

/* These return the waker with which a session queues for memory or time: for its first reply slot,
 * or for its next command. A command queues only if the session has no slot.
 */
struct front_waker front_waker_of_slot(struct front_session *session);
struct front_waker front_waker_of_command(struct front_session *session);
/* Removes the waiter from its queue, and frees it. '*waiter' may be NULL. */
void front_waiter_cancel(struct front_host *host, struct front_waiter **waiter);

/* ---- memory ---- */

struct front_allocation {
	uint64_t size;
	/* The memory is for this key, which is NULL if it is not known yet. */
	const uint8_t *key;
	uint32_t key_size;
	/* The command holds so many bytes already. */
	uint64_t held_size;
	/* The command will ask for more memory before it begins. */
	bool is_unfinished;
	bool is_scan;
	/* When the memory is granted, this is set to the enum front_kind under which the caller
	 * must count it. The caller allocates at once.
	 */
	uint8_t kind;
};

/* Asks for the memory of a session's next command.
 *
 * Unfinished commands and transactions hold memory while they wait for more, so they could all wait
 * for each other. To prevent that, they share only half of the budget, and one session at a time,
 * the leader, may use the rest. A command that needs more than this rest does not wait.
 */
enum front_verdict front_memory_ask_for_command(struct front_session *session,
						struct front_allocation *allocation);
/* Records that the memory of the session's partly received command or transaction has changed from
 * 'before' to 'size' bytes.
 */
void front_memory_note_unfinished(const struct front_session *session, uint64_t before,
				  uint64_t size);

/* Returns the bytes that small commands have borrowed from a dialect. They do not count against the
 * budget.
 */
uint64_t front_memory_borrowed(const struct front_host *host);
/* Whether the budget has 'size' free bytes that nobody waits for. */
bool front_memory_is_spare(const struct front_host *host, uint64_t size);
/* Whether a command that was admitted may take a further block of 'size' bytes. Short blocks have a
 * reserve.
 */
bool front_memory_has(struct front_host *host, uint64_t size);
uint64_t front_memory_limit(const struct front_host *host, enum front_stage stage);
/* Whether 'size' bytes are within the limit of 'stage'. If not, this first tries to take the loan. */
bool front_memory_reach(struct front_host *host, uint64_t size, enum front_stage stage);
/* Takes the node's loan, or else notes that it is wanted. */
void front_memory_take_loan(struct front_host *host);
/* Gives this thread's loan back if its own budget is enough for its commands. */
void front_memory_return_loan(struct front_host *host);

/* ---- time ---- */

/* Whether the session may run a script, match a pattern or list keys now. If not, 'waker' is called
 * when it may ask again.
 */
bool front_time_ask(const struct front_session *session, struct front_waker waker);
/* Whether the session's recent costly commands have run long. */
bool front_time_is_costly(const struct front_session *session);
/* Charges the session 'ns' for a costly command that front_time_ask() has allowed. */
void front_time_count(struct front_session *session, uint64_t ns);
/* Notes that a script was stopped at a limit after 'ns'. If its session has done that before, all
 * such sessions pause for a multiple of that time.
 */
void front_time_rest(struct front_session *session, uint64_t ns);

#endif
