/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds what the states of an update share. A round is one attempt to read, change and write the
 * key. resp_update.h shows the states. Only its files use this header.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_ROUND_H
#define DATAPLANE_RESP_RESP_ROUND_H

#include "dataplane/resp/resp_task.h"

#define ROUND_SLOTS_MAX 256u

enum update_state {
	UPDATE_BEGIN,
	UPDATE_READ,
	UPDATE_READ_PARTS,
	UPDATE_RUN,
	UPDATE_WRITE,
	UPDATE_STORING,
	UPDATE_WRITE_PARTS,
};

struct resp_update {
	struct front_caller caller;
	struct front_host *host;
	/* This is the next update in the same bucket of the thread's hash table. */
	struct resp_update *next;
	struct resp_update *next_ready;
	bool is_ready;
	/* The last round met a conflict, so the next one reserves the key. */
	bool has_lost;
	/* A tentative round has confirmed nothing, so no round is tentative until a slot ends. */
	bool needs_confirmed;
	bool has_closed_sessions;
	/* Rounds read the whole value, because working with a part of it has failed. */
	bool reads_all;
	/* The update serves one task of a RENAME, which manages the reservation itself. */
	bool is_renaming;
	enum update_state state;
	/* So many reply slots at the head of the update's queue each get a round of their own,
	 * because their combined write was refused.
	 */
	uint32_t single_count;
	struct resp_slot *first;
	struct resp_slot *last;
	/* After a lack of memory, no round begins before this time. */
	uint64_t paused_until_ms;
	/* The next round first waits for so many bytes of memory, unless this is 0. */
	uint32_t wanted_size;
	struct front_waiter *waiter;
	struct proxy_reservation reservation;
	struct round {
		/* So many reply slots at the head of the update's queue take part in the round. */
		uint32_t count;
		/* The key is written without having been read. */
		bool is_blind;
		/* The working copy is a guess, or a value that the replicas may lack. So all replies
		 * wait for the round's conditional write, whose success confirms it.
		 */
		bool is_tentative;
		/* The round reads the key's expiry too. */
		bool needs_ttl;
		/* The owner's answer to the round's read came at this time. */
		uint64_t read_ms;
		/* The working copy's TTL is what was left at this time. */
		uint64_t aged_ms;
		/* The round's write was refused with this error. A cache deletes the key before the
		 * client gets the error.
		 */
		struct resp_reply refusal;
		/* This buffer holds the value that was read, with space to append its flags for the
		 * write.
		 */
		uint8_t *value;
		/* This byte range of the value must be read before the update's first reply slot
		 * can go on.
		 */
		struct wire_transfer_range wanted;
		/* The update's first reply slot has used up its share of the thread's time, and
		 * resumes at this task. Otherwise this is NULL.
		 */
		struct resp_task *task;
		struct front_value *large;
		/* This request reads the value, and later writes it. */
		struct proxy_request request;
		struct proxy_request ttl;
		struct resp_working_copy working;
	} round;
	uint32_t hash;
	uint16_t key_size;
	uint8_t key[WIRE_KEY_SIZE_MAX];
};

static inline bool leads_session(const struct resp_slot *slot)
{
	return resp_session_of(slot)->front.first == &slot->front;
}

static inline bool go_to(struct resp_update *update, enum update_state state)
{
	update->state = state;
	return true;
}

static inline void end_request(const struct resp_update *update, struct proxy_request *request)
{
	if (request->datagram)
		proxy_request_end(update->host->proxy, request);
}

static inline bool is_open(const struct proxy_request *request)
{
	return request->datagram && request->outcome == PROXY_OPEN;
}

static inline struct wire_request_op operation(const struct resp_update *update, uint8_t opcode,
					       uint8_t flags)
{
	return (struct wire_request_op){
		.opcode = opcode, .flags = flags, .key = update->key, .key_size = update->key_size
	};
}

static inline struct resp_hints *hints_of(const struct resp_update *update)
{
	return &resp_host_of(update->host)->hints;
}

/* Whether the working copy is a remembered item. Every other tentative round reserves its key. */
static inline bool is_guessed(const struct resp_update *update)
{
	return update->round.is_tentative && update->reservation.options == 0;
}

static inline bool is_late(const struct resp_update *update)
{
	return front_now_ms(update->host) >= update->first->end_ms;
}

/* ---- helpers for all states of an update ---- */

/* Removes the first slot from the update, and lets its session send the reply. */
void resp_round_finish_first(struct resp_update *update);

/* Whether the slot can be dropped because its client has left. That holds for reads, and for
 * scripts unless a later write of their key queue may take effect.
 */
bool resp_round_is_needless(const struct resp_slot *slot);

/* Drops the slots that nobody needs any more. Finishing one may add another to the update. */
void resp_round_drop_needless(struct resp_update *update);

/* Makes the update run before the thread sleeps. */
void resp_round_make_ready(struct resp_update *update);

struct front_waker resp_round_waker(struct resp_update *update);

/* Ends the round and frees its memory. No request may be open. Unfinished reply slots take part in
 * the next round. Always returns true.
 */
bool resp_round_end(struct resp_update *update);

/* Ends a round that has written nothing. A tentative one has then confirmed nothing, so its slots
 * run again, on a value that the replicas have.
 */
bool resp_round_end_unwritten(struct resp_update *update);

/* Ends the reply slots of the round with the result of its last operation. A slot that only reads
 * does not fail with a write, but stays for the next round, unless it could then see a later write
 * of its own client.
 */
bool resp_round_finish(struct resp_update *update, uint8_t outcome, uint8_t status);

/* Deletes the key, and then fails the round's slots with 'refusal'. If the round has read the key,
 * it deletes only that version, because its scripts might not have written another one.
 */
bool resp_round_evict(struct resp_update *update, struct resp_reply refusal);

/* Ends a round whose key another client has changed. */
bool resp_round_meet_conflict(struct resp_update *update);

/* Makes an update that lacks memory or a datagram retry in each turn, without keeping the thread
 * awake, and returns false. Past the deadline it ends the round, and returns true.
 */
bool resp_round_starve(struct resp_update *update);

/* Ends a round that has found no memory, to try again soon. If the batch's own replies leave no
 * space for 'size' bytes, waiting cannot help, and the slot fails.
 */
bool resp_round_lack_memory(struct resp_update *update, size_t size);

/* Hands 'op' to the proxy as 'request', unless that request has begun already. Returns false if no
 * datagram is free.
 */
bool resp_round_ask(struct resp_update *update, struct proxy_request *request,
		    struct wire_request_op op);

/* Asks the memory budget for the update's 'wanted_size' bytes, to read a large value. Returns
 * whether the round has got them.
 */
bool resp_round_await_memory(struct resp_update *update);

/* Copies a short value into the working copy. Returns false without memory. */
bool resp_round_copy_value(struct resp_update *update, const uint8_t *bytes, uint32_t size);

/* Prepares the round for a transfer in parts. Returns false without memory. */
bool resp_round_make_large(struct resp_update *update);

/* ---- the states. Each function returns whether the next state may follow at once. ---- */

/* Begins a round with the slots that wait now. Unless the round is tentative, a later slot must not
 * share its read, or it could miss a write that was acknowledged before it came.
 */
bool resp_update_begin(struct resp_update *update);

bool resp_update_read_key(struct resp_update *update);

/* Begins to read 'range' of a large value, whose size and version the working copy has. */
bool resp_update_begin_parts(struct resp_update *update, struct wire_transfer_range range);

bool resp_update_read_parts(struct resp_update *update);

/* Runs the round's slots on the working copy. Those before the first change finish at once, unless
 * the round is tentative. All others wait for the write.
 */
bool resp_update_run(struct resp_update *update);

bool resp_update_write_key(struct resp_update *update);

bool resp_update_end_writing(struct resp_update *update, uint8_t outcome, uint8_t status,
			     uint64_t version);

#endif
