/* SPDX-License-Identifier: BSD-3-Clause */
/* Deals out a front's memory in transit, and its time for costly commands, to the sessions of all dialects. */
#ifndef DATAPLANE_FRONT_FRONT_POOL_H
#define DATAPLANE_FRONT_FRONT_POOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

/* Each kind of request has a queue, which is served by age, and a reserve, so that no other kind can hold it up. The common room goes to
 * the oldest request of all. front_stall.c closes the connections that hold a pool without progress.
 *
 *      ask --does not fit--> queued --fits, or is late--> woken --asks again in the next turn--> goes on
 *
 * A request that was woken and does not ask again loses its place.
 *
 * Thread safety: that of the host.
 */
struct front_host;
struct front_session;
struct front_waiter;

enum front_kind {
	FRONT_SPARE, /* memory that a request can do without; it never waits */
	FRONT_SMALL, /* a short command of a session that has nothing else under way; it never waits */
	FRONT_LEADER, /* see front_room_ask_for_command() */
	FRONT_GROWTH,
	FRONT_SHORT_COMMAND,
	FRONT_COMMAND,
	FRONT_LONG_COMMAND,
	FRONT_WALK, /* a command that visits all partitions, and so keeps its memory for long */
	FRONT_SHORT_VALUE, /* a value that is read for a session's first entry */
	FRONT_VALUE,
	FRONT_LONG_VALUE,
	FRONT_STUCK,      /* a command or a value whose owner does not answer at present */
	FRONT_BRIEF_TIME, /* time for a session that has lately used little of it, in short runs */
	FRONT_TRIAL_TIME, /* the same for one that has no record of short runs */
	FRONT_TIME,
	FRONT_OVERTIME, /* time for a session whose run has exceeded its limit, until it has earned its full credit again */
	FRONT_KINDS,
};

enum front_verdict {
	FRONT_GO,
	FRONT_WAIT,
	FRONT_REFUSED, /* the request has waited for CORE_CLIENT_DEADLINE_MS, or can never fit */
};

/* The further a command has come, the more memory it may use. So the commands that hold memory can finish, and give it back. */
enum front_stage {
	FRONT_STAGE_COMMAND,
	FRONT_STAGE_VALUE, /* a large value is read for it */
	FRONT_STAGE_REPLY,
};

/* With 'has_stages', each stage adds the size of the largest value, and this, to the common room. */
#define FRONT_STAGE_SIZE (1u << 20)
/* Each kind of time begins no further run in a turn after so long. */
#define FRONT_TURN_NS 1000000u
/* Bytes that a request takes while it waits. */
#define FRONT_WAITER_SIZE 80u

TAILQ_HEAD(front_waiters, front_waiter);

struct front_queue {
	struct front_waiters waiters;
	uint64_t used;     /* bytes, or nanoseconds of this turn */
	uint64_t promised; /* bytes, to those that were woken */
	uint64_t stuck;    /* the bytes of 'used' that wait for silent nodes */
};

struct front_pools {
	bool is_busy;    /* requests wait, or time was used in this turn */
	bool has_stages; /* a dialect builds replies in memory; it sets this at its start */
	uint8_t running; /* the kind of time that was last given */
	uint32_t waiter_count;
	uint64_t loan_size_max; /* that a dialect lends to FRONT_SMALL from memory of its own */
	uint64_t tickets;
	uint64_t promised;
	uint64_t wanted;  /* bytes, by the requests in the queues */
	uint64_t refused; /* bytes that found no room and could not queue, since the last look */
	uint64_t unfinished_size; /* bytes of commands and transactions that will ask for more */
	uint64_t led_size;        /* the leader's share of these */
	const struct front_session *leader;
	uint64_t silent_nodes; /* bits of core_client_window_bit() */
	uint64_t surveyed_ms;
	uint64_t rests_until_ms;
	struct front_waiters woken;
	struct front_queue queues[FRONT_KINDS];
};

/* Where a request keeps its place in a queue, and whom the pool wakes. 'waiter' NULL: the request does not queue. */
struct front_place {
	struct front_waiter **waiter; /* points to NULL while nothing waits */
	void (*wake)(void *context);
	void *context;
};

#define FRONT_NO_PLACE ((struct front_place){ 0 })

void front_pools_init(struct front_pools *pools);

/* Gives each kind a new share of time. */
static inline void front_pools_renew_time(struct front_pools *pools)
{
	for (uint32_t kind = FRONT_BRIEF_TIME; kind < FRONT_KINDS; kind++)
		pools->queues[kind].used = 0;
}

/* Ends a turn of a host whose pools are busy: wakes the requests whose turn has come. */
void front_pools_turn(struct front_host *host);

/* A session has one place. It is for its first entry, or for its next command if it has no entry. */
struct front_place front_place_of_entry(struct front_session *session);
struct front_place front_place_of_command(struct front_session *session);
/* Gives a place up. '*waiter' may be NULL. */
void front_place_leave(struct front_host *host, struct front_waiter **waiter);

/* ---- memory ---- */

struct front_wish {
	uint64_t size;
	const uint8_t *key; /* NULL: it is not known */
	uint32_t key_size;
	/* Only a command has these three. */
	uint64_t held_size; /* bytes that it has already */
	bool is_unfinished; /* it will ask for more before it begins */
	bool is_walk;
	/* With FRONT_GO, the caller takes the bytes at once, and counts them under this enum front_kind. */
	uint8_t kind;
};

/* Asks for the memory of a session's next command.
 *
 * Unfinished commands and transactions hold memory while they wait for more, so they could all wait for each other. To prevent that, they
 * share only half of the common room, and one session at a time, the leader, may use the rest. A command that needs more than this rest
 * does not wait.
 */
enum front_verdict front_room_ask_for_command(struct front_session *session,
					      struct front_wish *wish);
/* The session's unfinished command or transaction had 'before' bytes, and now has 'size'. */
void front_room_note_unfinished(const struct front_session *session, uint64_t before,
				uint64_t size);

/* Asks for the memory of a value that a session's first entry reads. */
enum front_verdict front_room_ask_for_value(struct front_host *host, struct front_place place,
					    struct front_wish *wish);

/* Bytes of the loan that are in use. They take nothing from the room or from the other reserves. */
uint64_t front_room_lent(const struct front_host *host);
/* Whether the session's first entry waits for the memory of a value. */
bool front_room_is_value_awaited(const struct front_session *session);
/* Whether the common room has 'size' bytes that no request waits for. */
bool front_room_is_spare(const struct front_host *host, uint64_t size);
/* Whether a command that was admitted may take a further block of 'size' bytes. Short blocks have a reserve. */
bool front_room_has(struct front_host *host, uint64_t size);
uint64_t front_room_limit(const struct front_host *host, enum front_stage stage);
/* Counts bytes in, or out if 'size' is negative. */
void front_room_count(struct front_host *host, uint8_t kind, int64_t size);

/* ---- time ---- */

/* Whether the session may run a script, match a pattern or list keys now. Each queue moves in every turn, except during a rest. */
bool front_time_ask(const struct front_session *session, struct front_place place);
/* Counts the run that has followed such a request. */
void front_time_count(struct front_session *session, uint64_t ns);
/* A run that met its limit has held the thread for 'ns'. All sessions with such runs then pause for a multiple of that. */
void front_time_rest(struct front_session *session, uint64_t ns);

#endif
