/* SPDX-License-Identifier: BSD-3-Clause */
/* The node's one client, for the TCP front and HTTP: requests are packed, sent, repeated, matched with their answers. */
#ifndef DATAPLANE_OWN_CLIENT_CORE_CLIENT_H
#define DATAPLANE_OWN_CLIENT_CORE_CLIENT_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_part.h"

struct core;
struct core_shared;
struct route_table;
struct rte_mbuf;

/* What asks puts its operations into parcels, each a REQUEST as any client could send it, with all operations on their way to one owner. A
 * worker dispatches them as it does with datagrams: so they are executed, parked, handed to another worker or forwarded to another node, and
 * applied once. Answers to what this worker executes are there when core_client_send() returns, others come by mail.
 *
 * Operations of one parcel are executed in their order. Nothing is said about the order of parcels.
 *
 * Thread safety: one thread, a core or the control thread.
 */
struct core_client;

#define CORE_PARCEL_OPERATIONS_MAX 32u

/* An operation that was put off, as during the hand-over of its partition, is asked again until so long after it was first asked. */
#define CORE_CLIENT_DEADLINE_MS 10000u
/* It is given up earlier when its owner has given no sign of life for so long, or with copies for REQUEST_LOCAL_FAILOVER_MS. */
#define CORE_CLIENT_SILENCE_MS 2000u

/* Datagrams that one client has under way at most. */
#define CORE_CLIENT_PARCELS_MAX 1024u

/* In place of a core's index. The control thread dispatches nothing itself. It has callers that want to know soon: nothing is asked for longer
 * than a silence, and without copies a key that nobody owns is not waited for.
 */
#define CORE_CLIENT_CONTROL UINT32_MAX

/* Where a client lives. */
struct core_client_world {
	const struct core_shared *shared;
	const struct route_table *const *route; /* of this turn */
	const uint64_t *now_ms;
	uint32_t index; /* of the core, or CORE_CLIENT_CONTROL */
	/* Takes a packet to the core that is to dispatch it. */
	void (*send)(void *context, struct rte_mbuf *mbuf, uint32_t dispatcher);
	void (*flush)(void *context); /* after some of them; may be NULL */
	void *context;
};

/* That of a core, which calls core_client_answer() with what is for it. */
struct core_client_world core_client_world_of(struct core *core);

enum core_outcome {
	CORE_OPEN,
	CORE_ANSWERED,    /* as 'reply' says */
	CORE_NOT_APPLIED, /* it was put off or refused until the deadline */
	CORE_UNKNOWN,     /* no answer: it may or may not have been applied, or may yet be */
};

/* On the wire, TOO_LARGE has three meanings. The client gives two of them a status of their own. So
 * for an asker, WIRE_TOO_LARGE only says that the value which it has brought exceeds a limit.
 */
enum core_status {
	/* The value has to be read in parts. A GET_AND_TOUCH has not touched its item. */
	CORE_STATUS_IN_PARTS = 0x80,
	/* The result of an APPEND or PREPEND fits no datagram, so the asker has to build it. */
	CORE_STATUS_OUTGROWN,
};

/* core_client_terms.h explains the first two. */
enum core_mark {
	CORE_MARK_FOLLOWS = 0x01,
	CORE_MARK_MET_RESERVATION = 0x02,
	/* It reads the value of a recalled GET_AND_TOUCH, whose version is in 'number'. */
	CORE_MARK_READS_TOUCHED = 0x04,
};

/* An operation and its answer, in the asker's memory. */
struct core_question {
	uint8_t outcome; /* enum core_outcome */
	bool is_write;
	bool is_alone;              /* it, or its answer, needs a datagram of its own */
	bool is_part;               /* the asker's: what it has around the question */
	uint8_t becomes;            /* enum wire_opcode that is asked next; 0 = as it was */
	uint8_t marks;              /* enum core_mark */
	uint16_t at;                /* in its parcel's bytes */
	struct core_parcel *parcel; /* that holds it, and its reply */
	struct core_question *next; /* that is to be asked again */
	struct core_parcel
		*unanswered; /* that holds the write while a RECALL asks about it, or NULL */
	uint16_t unanswered_at;
	uint8_t unanswered_index;
	uint8_t number[sizeof(uint64_t)]; /* in the reply that was recalled */
	uint8_t refusal_count;            /* of RETRYs so far */
	bool takes_retry;                 /* of a part: RETRY is an answer, and is not repeated */
	union {
		void *asker; /* the asker's own */
		/* The bytes of a PUT_PART stay here, and its parcel only keeps their place free. */
		const uint8_t *part_bytes;
	};
	uint64_t token; /* of the parcels that hold it; 0 = the client's */
	uint64_t due_ms;
	uint64_t end_ms;      /* whatever its owner does */
	uint64_t deadline_ms; /* without another sign of its owner */
	struct wire_reply_op reply;
};

/* Called once for each question, with its outcome; not while the asker asks. It may say which operation on the same key, without a value, is to
 * follow: enum wire_opcode; then it is called again. A TOUCH has the expiry of the operation before it. 0 = the question is answered.
 */
typedef uint8_t core_question_done(void *context, struct core_question *question);

/* 0 or -ENOMEM. 'seed' is random. */
int core_client_create(struct core_client **client, const struct core_client_world *world,
		       uint64_t seed, core_question_done *done, void *context);
/* Forgets what is open. Accepts NULL. */
void core_client_destroy(struct core_client *client);

/* From now on, a question that depends on another node is given up after 'wait_ms'. Its partition then counts as silent: further questions
 * for it end at once as CORE_NOT_APPLIED, until a probe is answered or the partition has a new owner. To be called once. 0 or -ENOMEM.
 */
int core_client_limit_wait(struct core_client *client, uint32_t wait_ms);

uint64_t core_client_now_ms(const struct core_client *client);

/* Bytes of the largest datagram that every member takes. */
uint32_t core_client_datagram_size(const struct core_client *client);

/* Whether the operation fits such a datagram, and its value an item at every member. */
bool core_client_fits(const struct core_client *client, const struct wire_request_op *op);

/* Copies the operation as core_client_ask() does, but sends nothing. core_client_ask_kept() or core_question_end() follows. */
bool core_client_keep(struct core_client *client, struct core_question *question,
		      const struct wire_request_op *op);

/* Asks a question that was kept. Its time begins now. It may be called within core_question_done. */
void core_client_ask_kept(struct core_client *client, struct core_question *question);

/* Copies the operation, which fits a datagram of its own, into a parcel. 'hash' is core_key_hash() of its key. False: too many parcels are in use. */
bool core_client_ask(struct core_client *client, uint32_t hash, struct core_question *question,
		     const struct wire_request_op *op);

/* The same in a parcel of its own, which has the asker's 'token' if that is not 0: uploads are known by it. False: too many parcels are in use. */
bool core_client_ask_alone(struct core_client *client, struct core_question *question,
			   const struct wire_request_op *op, uint64_t token);

/* Such a token. Each write by it is answered before the next one is asked. */
struct core_token {
	uint64_t token;
	uint32_t upload; /* the number of its last one */
};

/* Offers the first 'size' bytes of the write's value as the token's next upload: see value_offer.h.
 * NULL: they have to go in parts, for example because another node owns the key.
 */
struct value_offer *core_client_offer(const struct core_client *client, struct core_token *token,
				      const struct wire_request_op *write, uint32_t size);

enum core_client_whom {
	CORE_CLIENT_SELF,    /* what this worker is likely to answer at once */
	CORE_CLIENT_WORKERS, /* writes for the other workers of this node */
	CORE_CLIENT_ALL,
};

/* Sends parcels; not within core_question_done. */
void core_client_send(struct core_client *client, enum core_client_whom whom);

/* Takes a packet with an answer. */
void core_client_answer(struct core_client *client, struct rte_mbuf *mbuf);

/* Repeats and gives up what is due. To be called once each turn. */
void core_client_poll(struct core_client *client);

/* When core_client_poll() is needed next, unless an answer comes first. UINT64_MAX: no question is open. */
uint64_t core_client_due_ms(const struct core_client *client);

/* Questions that have no final answer. */
uint32_t core_client_open(const struct core_client *client);

/* Whether all parcels are in use. */
bool core_client_is_full(const struct core_client *client);

/* Whether more than half of them are. */
bool core_client_is_crowded(const struct core_client *client);

/* The question, which was asked alone, is given up at 'end_ms' at the latest. */
void core_question_limit(struct core_question *question, uint64_t end_ms);

/* The operation's key, until core_question_end(). */
const uint8_t *core_question_key(const struct core_question *question, uint32_t *size);

/* Returns what the owner has told beside CORE_STATUS_IN_PARTS, or all zero. */
struct wire_outline core_question_outline(const struct core_question *question);

/* The operation's value, until core_question_end(). */
const uint8_t *core_question_value(const struct core_question *question, uint32_t *size);

/* Whether the question has its outcome, and still keeps one of the client's parcels in use. */
bool core_question_ties_parcel(const struct core_question *question);

/* Moves up to CORE_PARCEL_OPERATIONS_MAX such questions, with their operations and replies, from their parcels into a block of the heap.
 * 'reply.value' changes. Questions for which there is no room stay where they are.
 */
void core_client_set_aside(struct core_client *client, struct core_question *const *questions,
			   uint32_t count);
/* Bytes of these blocks. */
uint64_t core_client_aside_size(const struct core_client *client);

/* The asker has read the answer. */
void core_question_end(struct core_client *client, struct core_question *question);

#endif
