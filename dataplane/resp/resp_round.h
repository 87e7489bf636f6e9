/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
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
	struct resp_update *next; /* in its bucket */
	struct resp_update *next_ready;
	bool is_ready;
	bool has_lost; /* its last round met a conflict */
	bool has_leavers;
	/* Its rounds read and write whole values, because an outline has not been enough. */
	bool moves_all;
	/* Its only reply slot is of a RENAME, which also begins and ends the reservation. */
	bool is_renaming;
	enum update_state state;
	uint32_t
		single_count; /* so many first reply slots get a round each, because their common write was refused */
	struct resp_slot *first;
	struct resp_slot *last;
	uint64_t paused_until_ms; /* for lack of memory */
	uint32_t wanted_size;     /* of a value that found no memory, or 0 */
	struct front_waiter *waiter;
	struct proxy_reservation reservation;
	struct round {
		uint32_t count; /* of the first reply slots, which take part */
		bool is_blind;  /* the key is written without having been read */
		bool is_guessed; /* the working copy is from a hint, and only the write can confirm it */
		bool needs_ttl;
		struct resp_reply
			refusal; /* of the round's write; a cache removes the key before it tells that */
		uint8_t *value; /* that was read, with room for a trailer behind it */
		/* The first slot has stopped for these bytes of the value, which the working copy lacks. */
		struct wire_transfer_range wanted;
		struct resp_task
			*task; /* with which the first slot goes on when it has time again */
		struct front_value *large;
		struct proxy_request request; /* reads the value, and later writes it */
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

static inline bool is_late(const struct resp_update *update)
{
	return front_now_ms(update->host) >= update->first->end_ms;
}

/* ---- what the states share ---- */

void resp_round_finish_first(struct resp_update *update);

/* Reads of a client that has left are dropped. So are its scripts, unless a later write of their line will take effect. */
bool resp_round_is_needless(const struct resp_slot *slot);

/* Finishing a reply slot may add another one to the update. */
void resp_round_drop_needless(struct resp_update *update);

void resp_round_make_ready(struct resp_update *update);

struct front_waker resp_round_waker(struct resp_update *update);

/* No request is open. The reply slots that are not finished take part in the next round. */
bool resp_round_end(struct resp_update *update);

/* Ends the reply slots of the round with the result of its last operation. If a write was certainly not applied, a reply slot that only reads does
 * not fail with it, but begins the next round.
 */
bool resp_round_finish(struct resp_update *update, uint8_t outcome, uint8_t status);

/* Removes the key, and then ends the round's reply slots with 'refusal'. A round that has read the
 * key removes only that version, because its scripts might have spared another one.
 */
bool resp_round_evict(struct resp_update *update, struct resp_reply refusal);

bool resp_round_meet_conflict(struct resp_update *update);

/* Waits for something that others use, so that no answer will wake the update. It runs in each turn, but lets the core sleep. */
bool resp_round_starve(struct resp_update *update);

/* Tries again a little later, unless the replies of the reply slot's own batch leave no room for 'size' more bytes. */
bool resp_round_lack_memory(struct resp_update *update, size_t size);

/* Does nothing if the request was asked already. */
bool resp_round_ask(struct resp_update *update, struct proxy_request *request,
		    struct wire_request_op op);

/* Queues for the memory of the value that has found none. Returns whether the round has it. */
bool resp_round_await_memory(struct resp_update *update);

/* Makes a copy of a short value the working copy's. False: there is no memory. */
bool resp_round_copy_value(struct resp_update *update, const uint8_t *bytes, uint32_t size);

bool resp_round_make_large(struct resp_update *update);

/* ---- the states. Each function returns whether the next state may follow at once. ---- */

/* Only reply slots that are here before the read may take part. A later one could miss a write that was acknowledged before it came. */
bool resp_update_begin(struct resp_update *update);

bool resp_update_read_key(struct resp_update *update);

/* Reads bytes of the value that the working copy outlines. */
bool resp_update_begin_parts(struct resp_update *update, struct wire_transfer_range range);

bool resp_update_read_parts(struct resp_update *update);

/* Reply slots before the first change are finished at once. After a change, a reply slot that only reads is left for the next round, so that it does
 * not fail with another client's write. Behind a reply slot of its proxy it takes part, or a pipeline would need a round for each read.
 */
bool resp_update_run(struct resp_update *update);

bool resp_update_write_key(struct resp_update *update);

bool resp_update_end_writing(struct resp_update *update, uint8_t outcome, uint8_t status,
			     uint64_t version);

#endif
