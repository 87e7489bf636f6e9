/* SPDX-License-Identifier: BSD-3-Clause */
/* Declares what only the front does with hosts, sessions and pools. Nothing here uses a socket, so
 * tests can drive a dialect with plain bytes.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_FRONT_FRONT_HOST_H
#define DATAPLANE_FRONT_FRONT_HOST_H

#include "dataplane/core/core_state.h"
#include "dataplane/front/front_large.h"

/* Completes a host whose fields above 'proxy' are set. Returns 0 or -ENOMEM. front_host_fini() must
 * follow in both cases.
 */
int front_host_init(struct front_host *host, uint64_t seed);

void front_host_fini(struct front_host *host);

/* Processes the answers to parts of large values. Calling it before sessions are served saves them
 * a turn.
 */
static inline void front_host_move_values(struct front_host *host)
{
	if (unlikely(host->transfers.count > 0))
		proxy_transfers_run(&host->transfers);
}

/* Ends a turn of the core: the dialects do their own work, and all operations are sent, repeated or
 * given up.
 */
void front_host_turn(struct front_host *host);

/* Returns when front_host_turn() is due, unless an answer comes first or 'needs_turn' is set. */
uint64_t front_host_due_ms(const struct front_host *host);

/* Initializes a session in memory of the dialect's 'session_size'. The dialect's close() ends it.
 */
void front_session_init(struct front_session *session, struct front_host *host,
			const struct front_dialect *dialect);

/* Runs the commands in 'bytes' from offset '*done' on, and adds their replies to 'output', until
 * one has to wait. host->ready() is called when it can go on. '*done' advances over the consumed
 * input. Returns false if the output has less than 'output_size_min' left.
 */
bool front_session_run(struct front_session *session, const uint8_t *bytes, size_t size,
		       size_t *done, struct front_output *output);

/* Returns the session's user for logs and statistics. Unlike front_session_user(), it never ends
 * the session.
 */
const struct user *front_session_shown_user(const struct front_session *session);

/* Notes a refusal for the log, without counting it. */
void front_note_refusal(const struct front_session *session, enum front_refusal_kind kind,
			const char *answer, const char *command);

/* While a session polls for something that others use, the thread sleeps at most so long. */
#define FRONT_STARVED_MS 2u

/* When a session has this many operations under way, its writes for other workers are sent at once,
 * so that those wake up early.
 */
#define FRONT_PIPELINE_MIN 8u
/* A pipeline with so many reply slots is long: half of them still fill several datagrams. */
#define FRONT_LONG_PIPELINE_MIN (4 * PROXY_DATAGRAM_OPERATIONS_MAX)

/* Copies what dialects may know of the thread into the host. front_host_init() calls it. */
void front_host_read_core(struct front_host *host);

/* The proxy calls this for a request that the owner skipped because an earlier one in its datagram
 * did not finish. The slot waits in its key queue again.
 */
void front_slot_put_back(struct proxy_request *request);

/* Copies the session's unsent answers to the heap, so that their datagrams become free. */
void front_slots_set_aside(struct front_session *session);

/* A session transfers at most so many bytes of values for slots behind its first one. */
#define FRONT_AHEAD_SIZE_MAX (8u << 20)

/* A value whose owner has not sent its size counts as so many bytes until its first part comes. */
#define FRONT_AHEAD_SIZE_GUESS 16384u

/* Whether the slot may have a value of 'size' bytes in memory now. A session's first slot always
 * may. Later ones cannot be sent yet, so together they get only a quarter of the memory budget.
 * Their bytes count until the slot is removed.
 */
bool front_large_admit(struct front_slot *slot, uint32_t size);

/* Whether the block has at least 'size' bytes for its user. Accepts NULL. */
bool front_block_holds(const void *block, size_t size);

/* ---- the pools ---- */

/* When costly commands of one kind have run for so long in a turn, no further one begins. */
#define FRONT_TURN_NS 1000000u

/* Each entry in a queue for memory or time is counted as this many bytes. */
#define FRONT_WAITER_SIZE 80u

void front_pools_init(struct front_pools *pools);

/* Resets the time that each queue of costly commands has used in this turn. */
static inline void front_pools_renew_time(struct front_pools *pools)
{
	for (uint32_t kind = FRONT_BRIEF_TIME; kind < FRONT_KINDS; kind++)
		pools->queues[kind].used = 0;
}

/* Asks for memory for the value of a session's next reply. Returns FRONT_GO if it is granted,
 * FRONT_WAIT if the caller must ask again, and FRONT_REFUSED if it must give up.
 */
enum front_verdict front_memory_ask_for_value(struct front_host *host, struct front_waker waker,
					      struct front_allocation *allocation);

/* Whether the session's first slot waits for the memory of a value. */
bool front_memory_is_value_awaited(const struct front_session *session);

/* Adds 'size' bytes to the memory in use. A negative size gives them back. */
void front_memory_count(struct front_host *host, uint8_t kind, int64_t size);

/* Drops the queue entries of commands that were woken in the last turn, and have not asked for
 * their memory or time again.
 */
void front_waiters_drop_woken(struct front_host *host);
/* Checks from time to time which nodes do not answer. */
void front_memory_survey(struct front_host *host);
/* Wakes the waiters whose memory is free now, or whose deadline has passed. */
void front_memory_deal(struct front_host *host);
/* Wakes the commands that wait for CPU time and may run in the next turn. */
void front_time_deal(struct front_host *host);

#endif
