/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
#ifndef DATAPLANE_FRONT_FRONT_HOST_H
#define DATAPLANE_FRONT_FRONT_HOST_H

#include "dataplane/core/core_state.h"
#include "dataplane/front/front_dialect.h"

/* Fills the rest of 'host', of which everything above 'client' is set. 0 or -ENOMEM; front_host_fini() follows in both cases. */
int front_host_init(struct front_host *host, uint64_t seed);

void front_host_fini(struct front_host *host);

/* Lets large values take the answers to their parts. Before sessions are served, this saves them a turn. */
static inline void front_host_move_values(struct front_host *host)
{
	if (unlikely(host->transfers.count > 0))
		proxy_transfers_run(&host->transfers);
}

/* Ends a turn of the core: the dialects do their own work, and all operations are sent, repeated or given up. */
void front_host_turn(struct front_host *host);

/* When the host needs its next turn, unless an answer comes first or it has 'needs_turn'. */
uint64_t front_host_due_ms(const struct front_host *host);

/* 'session' has the dialect's 'session_size'. The dialect's close() ends it. */
void front_session_init(struct front_session *session, struct front_host *host,
			const struct front_dialect *dialect);

/* Carries out the commands in 'bytes' behind the first '*done', and adds their replies to 'output', until one has to wait: for the rest of it, or for
 * an answer; host->ready() tells when to go on. Moves '*done' behind what needs not be given again. False: it waits for room in 'output', which has
 * less than front_output_size_min() left.
 */
bool front_session_run(struct front_session *session, const uint8_t *bytes, size_t size,
		       size_t *done, struct front_output *output);

/* Returns the user for a report. It never ends the session. */
const struct user *front_session_shown_user(const struct front_session *session);

/* Only notes it for the log. */
void front_note_refusal(const struct front_session *session, enum front_refusal_kind kind,
			const char *answer, const char *command);

/* While something is starved, the core sleeps no longer. Whoever frees what it needs does so in a turn, and another turn follows. */
#define FRONT_STARVED_MS 2u

/* A session with so many operations on their way is worth waking other workers early, and polling for their answers. */
#define FRONT_PIPELINE_MIN 8u

/* Copies what dialects may know of the thread into the host. front_host_init() calls it. */
void front_host_read_core(struct front_host *host);

/* For proxy_allow_followers(): the reply slot waits in its key queue again. */
void front_slot_put_back(struct proxy_request *request);

/* Moves the answers that the session has not sent yet out of their datagrams. */
void front_slots_set_aside(struct front_session *session);

/* Bytes of values that a session moves behind its first slot at most. */
#define FRONT_AHEAD_SIZE_MAX (8u << 20)

/* A value whose owner has not sent its size counts as so many bytes until its first part comes. */
#define FRONT_AHEAD_SIZE_GUESS 16384u

/* Whether the reply slot may have a value of 'size' bytes in memory now. The first slot of a session always may. Later ones cannot be sent
 * yet, so together they get only a quarter of the room for large values. Their bytes count until the reply slot is removed.
 */
bool front_large_admit(struct front_slot *slot, uint32_t size);

/* Whether the block has at least 'size' bytes for its user. Accepts NULL. */
bool front_block_holds(const void *block, size_t size);

/* ---- the pools ---- */

/* Each kind of time begins no further run in a turn after so long. */
#define FRONT_TURN_NS 1000000u

/* Bytes that a request takes while it waits. */
#define FRONT_WAITER_SIZE 80u

void front_pools_init(struct front_pools *pools);

/* Gives each kind a new share of time. */
static inline void front_pools_renew_time(struct front_pools *pools)
{
	for (uint32_t kind = FRONT_BRIEF_TIME; kind < FRONT_KINDS; kind++)
		pools->queues[kind].used = 0;
}

/* Asks for the memory of a value that a session's first slot reads. */
enum front_verdict front_memory_ask_for_value(struct front_host *host, struct front_waker waker,
					      struct front_allocation *allocation);

/* Whether the session's first slot waits for the memory of a value. */
bool front_memory_is_value_awaited(const struct front_session *session);

/* Counts bytes in, or out if 'size' is negative. */
void front_memory_count(struct front_host *host, uint8_t kind, int64_t size);

/* Removes the waiters that were woken in the last turn and have not asked again. */
void front_waiters_drop_woken(struct front_host *host);
/* Checks from time to time which nodes do not answer. */
void front_memory_survey(struct front_host *host);
/* Wakes the waiters whose memory is free now, or whose deadline has passed. */
void front_memory_deal(struct front_host *host);
/* Wakes the waiters that may run in the next turn. */
void front_time_deal(struct front_host *host);

#endif
