/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
#ifndef DATAPLANE_RESP_RESP_ROUND_H
#define DATAPLANE_RESP_RESP_ROUND_H

#include "dataplane/resp/resp_call.h"

#define ROUND_ENTRIES_MAX 256u

enum step_state {
	STEP_BEGIN,
	STEP_READ,
	STEP_READ_PARTS,
	STEP_RUN,
	STEP_WRITE,
	STEP_STORING,
	STEP_WRITE_PARTS,
};

struct resp_step {
	struct front_asker asker;
	struct front_host *host;
	struct resp_step *next; /* in its bucket */
	struct resp_step *next_ready;
	bool is_ready;
	bool has_lost; /* its last round met a conflict */
	bool has_leavers;
	/* Its rounds read and write whole values, because an outline has not been enough. */
	bool moves_all;
	/* Its only entry is of a RENAME, which also begins and ends the reservation. */
	bool is_renaming;
	enum step_state state;
	uint32_t
		single_count; /* so many first entries get a round each, because their common write was refused */
	struct resp_entry *first;
	struct resp_entry *last;
	uint64_t paused_until_ms; /* for lack of memory */
	uint32_t wanted_size;     /* of a value that found no memory, or 0 */
	struct front_waiter *waiter;
	struct core_reservation reservation;
	struct round {
		uint32_t count;  /* of the first entries, which take part */
		bool is_blind;   /* the key is written without having been read */
		bool is_guessed; /* the image is from a hint, and only the write can confirm it */
		bool needs_ttl;
		struct resp_reply
			refusal; /* of the round's write; a cache removes the key before it tells that */
		uint8_t *value; /* that was read, with room for a trailer behind it */
		/* The first entry has stopped for these bytes of the value, which the image lacks. */
		struct wire_transfer_range wanted;
		struct resp_call
			*call; /* with which the first entry goes on when it has time again */
		struct front_value *large;
		struct core_question question; /* reads the value, and later writes it */
		struct core_question ttl;
		struct resp_image image;
	} round;
	uint32_t hash;
	uint16_t key_size;
	uint8_t key[WIRE_KEY_SIZE_MAX];
};

static inline bool leads_session(const struct resp_entry *entry)
{
	return resp_session_of(entry)->front.first == &entry->front;
}

static inline bool go_to(struct resp_step *step, enum step_state state)
{
	step->state = state;
	return true;
}

static inline void end_question(const struct resp_step *step, struct core_question *question)
{
	if (question->parcel)
		core_question_end(step->host->client, question);
}

static inline bool is_open(const struct core_question *question)
{
	return question->parcel && question->outcome == CORE_OPEN;
}

static inline struct wire_request_op operation(const struct resp_step *step, uint8_t opcode,
					       uint8_t flags)
{
	return (struct wire_request_op){
		.opcode = opcode, .flags = flags, .key = step->key, .key_size = step->key_size
	};
}

static inline struct resp_hints *hints_of(const struct resp_step *step)
{
	return &resp_host_of(step->host)->hints;
}

static inline bool is_late(const struct resp_step *step)
{
	return front_now_ms(step->host) >= step->first->end_ms;
}

/* ---- what the states share ---- */

void resp_round_finish_first(struct resp_step *step);

/* Reads of a client that has left are dropped. So are its scripts, unless a later write of their line will take effect. */
bool resp_round_is_needless(const struct resp_entry *entry);

/* Finishing an entry may add another one to the step. */
void resp_round_drop_needless(struct resp_step *step);

void resp_round_make_ready(struct resp_step *step);

struct front_place resp_round_place(struct resp_step *step);

/* No question is open. The entries that are not finished take part in the next round. */
bool resp_round_end(struct resp_step *step);

/* Ends the entries of the round with the result of its last operation. If a write was certainly not applied, an entry that only reads does
 * not fail with it, but begins the next round.
 */
bool resp_round_finish(struct resp_step *step, uint8_t outcome, uint8_t status);

/* Removes the key, and then ends the round's entries with 'refusal'. A round that has read the
 * key removes only that version, because its scripts might have spared another one.
 */
bool resp_round_evict(struct resp_step *step, struct resp_reply refusal);

bool resp_round_meet_conflict(struct resp_step *step);

/* Waits for something that others use, so that no answer will wake the step. It runs in each turn, but lets the core sleep. */
bool resp_round_starve(struct resp_step *step);

/* Tries again a little later, unless the replies of the entry's own batch leave no room for 'size' more bytes. */
bool resp_round_lack_memory(struct resp_step *step, size_t size);

/* Does nothing if the question was asked already. */
bool resp_round_ask(struct resp_step *step, struct core_question *question,
		    struct wire_request_op op);

/* Queues for the memory of the value that has found none. Returns whether the round has it. */
bool resp_round_await_room(struct resp_step *step);

/* Makes a copy of a short value the image's. False: there is no memory. */
bool resp_round_copy_value(struct resp_step *step, const uint8_t *bytes, uint32_t size);

bool resp_round_make_large(struct resp_step *step);

/* ---- the states. Each function returns whether the next state may follow at once. ---- */

/* Only entries that are here before the read may take part. A later one could miss a write that was acknowledged before it came. */
bool resp_step_begin(struct resp_step *step);

bool resp_step_read_key(struct resp_step *step);

/* Reads bytes of the value that the image outlines. */
bool resp_step_begin_parts(struct resp_step *step, struct wire_transfer_range range);

bool resp_step_read_parts(struct resp_step *step);

/* Entries before the first change are finished at once. After a change, an entry that only reads is left for the next round, so that it does
 * not fail with another client's write. Behind an entry of its own client it takes part, or a pipeline would need a round for each read.
 */
bool resp_step_run(struct resp_step *step);

bool resp_step_write_key(struct resp_step *step);

bool resp_step_end_writing(struct resp_step *step, uint8_t outcome, uint8_t status,
			   uint64_t version);

#endif
