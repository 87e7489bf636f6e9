/* SPDX-License-Identifier: BSD-3-Clause */
/* The node's one client, for the TCP front and HTTP: requests are packed, sent, repeated, matched with their answers. */
#ifndef DATAPLANE_OWN_CLIENT_CORE_CLIENT_H
#define DATAPLANE_OWN_CLIENT_CORE_CLIENT_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>
#include <sys/uio.h>

#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_part.h"
#include "dataplane/wire/wire_terms.h"
#include "dataplane/wire/wire_transfer.h"
#include "storage/large_value.h"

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
	/* These rules decide when the request is given up: enum proxy_policy. */
	uint8_t policy;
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

/* ---- followers ---- */

/* A follower that was not executed is not asked again by the client, because it could overtake an older operation. It is handed to
 * 'put_back', and is then as after core_client_keep().
 */
void core_client_allow_followers(struct core_client *client,
				 void (*put_back)(struct core_question *question));

/* An open question, and the hashes of its key and of the key that is to follow it. */
struct core_lead {
	const struct core_question *question;
	uint32_t hash;
	uint32_t follower_hash;
};

/* Asks 'op' in the parcel of the leading question, to be executed only if that one is finished. With 'op' NULL, the question was kept.
 * False: the two cannot travel together, and nothing has changed.
 */
bool core_client_follow(struct core_client *client, struct core_lead lead,
			struct core_question *question, const struct wire_request_op *op);

/* ---- reservations ---- */

/* The attempts of one asker to read a key and write it back. It begins as all zeros. */
struct core_reservation {
	uint32_t terms; /* 0: this attempt reserves nothing */
	uint8_t level;
};

/* Begins an attempt that reserves its key. */
void core_reservation_begin(struct core_client *client, struct core_reservation *reservation);

/* As core_client_ask_alone(). In such an attempt, a read reserves the key, and a write ends the reservation. */
bool core_reservation_ask(struct core_client *client, const struct core_reservation *reservation,
			  struct core_question *question, const struct wire_request_op *op);

/* Returns the terms of the attempt's write. */
static inline uint32_t core_reservation_last_terms(const struct core_reservation *reservation)
{
	return reservation->terms ? reservation->terms | WIRE_TERMS_ENDS : 0;
}

/* Notes that another write came first. If the key was reserved, the time was too short, and the next attempt gets more. */
static inline void core_reservation_note_conflict(struct core_reservation *reservation)
{
	if (reservation->terms != 0 && reservation->level < WIRE_RESERVATION_LEVEL_MAX)
		reservation->level++;
}

/* Ends the attempt, and tells the owner so, once and without an answer. Not within core_question_done. */
void core_reservation_end(struct core_client *client, struct core_reservation *reservation,
			  const uint8_t *key, uint16_t key_size);

/* Ends the attempt without telling the owner, as after its write. */
static inline void core_reservation_forget(struct core_reservation *reservation)
{
	reservation->terms = 0;
}

/* Gives terms of a reservation, or 0, to a question that core_client_ask_alone() has just taken. */
void core_question_set_terms(struct core_question *question, uint32_t terms);

/* ---- large values ---- */

/* The claimant sets the first four fields. */
struct core_claim {
	void (*granted)(struct core_claim *claim, void *context); /* after it has waited */
	uint32_t size;     /* bytes that it wants; once it is granted, those that it got */
	uint32_t size_min; /* bytes of one datagram, which it gets in any case */
	uint8_t kind;      /* enum core_claim_kind */
	uint8_t state;     /* enum core_claim_state */
	uint64_t since_ms; /* of its last progress */
	TAILQ_ENTRY(core_claim) link;
};

/* A transfer waits for room in the window of its key's owner, and then moves by itself. It is over at the deadline at the latest, and for a
 * write that was sent by then CORE_TRANSFER_LAST_MS later.
 *
 * Thread safety: that of its client.
 */

#define CORE_TRANSFER_PARTS_MAX 32u
#define CORE_TRANSFER_LAST_MS 1500u

TAILQ_HEAD(core_transfer_list, core_transfer);

/* All transfers of one client. */
struct core_transfers {
	struct core_client *client;
	const struct core *core;         /* NULL: the thread may not read this node's items */
	struct core_transfer_list ready; /* those with answers to take */
	struct core_transfer_list idle;  /* those that wait for a window or a parcel */
	struct core_transfer_list busy;  /* those that wait for answers */
	uint32_t datagram_size;          /* at the last run */
	uint32_t count;                  /* that are not over */
	uint32_t parts_max;              /* that each may have open; the caller may lower it */
	uint64_t looked_ms;
};

struct core_part {
	struct core_question question; /* first, so that it leads to the part; 'is_part' is set */
	struct core_transfer *transfer;
	struct wire_transfer_part part;
};

/* Where the 'total' bytes of a value that is read are to be put. It is asked again if the read begins again. NULL ends the read: with
 * WIRE_RETRY, unless the function has stopped the machine itself.
 */
typedef uint8_t *core_transfer_room(struct core_transfer *transfer, uint32_t total);

struct core_transfer {
	/* The owner sets these, and the rest to zero. */
	struct core_transfers *all;
	core_transfer_room *room;
	/* Called when it is over, unless it was over as soon as it began. It may free the transfer. May be NULL. */
	void (*done)(void *context);
	void *context;
	uint32_t last_terms; /* core_reservation_last_terms(), if its key is reserved for it */

	struct wire_transfer machine; /* has the result */
	uint8_t outcome; /* enum core_outcome; unless ANSWERED, the status is the last refusal */
	struct wire_request_op whole;
	bool is_moving;
	bool is_refused;            /* it asks one part at a time until one is accepted */
	struct core_window *window; /* of its claim */
	struct core_claim claim;
	struct core_transfer_list *list; /* that it is in, or NULL */
	TAILQ_ENTRY(core_transfer) link;
	struct core_token token; /* of a write that has sent parts */
	uint8_t *bytes;          /* of a read */
	/* A write to a worker of this node is offered whole at first. This is NULL otherwise. */
	struct value_offer *offer;
	uint32_t open; /* bit i: parts[i] is in use */
	struct core_part parts[CORE_TRANSFER_PARTS_MAX];
};

void core_transfers_init(struct core_transfers *all, struct core_client *client,
			 const struct core *core);
/* The client's core_question_done passes each question with 'is_part' on to this. */
void core_transfers_note_answer(struct core_question *question);
/* Takes answers and asks for further parts. While 'count' is not 0, each turn calls this, and later sends all parcels. */
void core_transfers_run(struct core_transfers *all);
/* When that is needed next, unless an answer comes first. 0: at once. */
uint64_t core_transfers_due_ms(const struct core_transfers *all);

/* Begins to read the key of 'get', with its client flags if that asks for them. The key outlives the transfer. 'outline' is what such a GET
 * was answered, and may be all zero. A version that this node has is copied from its memory.
 *
 * Of the outlined version it reads only 'range', as far as the value has it. Of any other version it
 * reads all bytes.
 */
void core_transfer_read(struct core_transfer *transfer, const struct wire_request_op *get,
			const struct wire_outline *outline, struct wire_transfer_range range,
			uint64_t deadline_ms);
/* Begins a write, whose key and value outlive the transfer. */
void core_transfer_write(struct core_transfer *transfer, const struct wire_request_op *write,
			 uint64_t deadline_ms);

/* Gives it up: it is over after the client's next poll and the next run. */
void core_transfer_cancel(struct core_transfer *transfer);
/* Ends it at once, without a call of done(). Its open parts will not be answered any more. */
void core_transfer_fini(struct core_transfer *transfer);

static inline bool core_transfer_is_over(const struct core_transfer *transfer)
{
	return !transfer->is_moving;
}

/* Whether the transfer has waited for 'ms' without progress, for an owner that seems silent. */
bool core_transfer_is_stalled(const struct core_transfer *transfer, uint32_t ms);

/* Records a result that the caller has got by other means, such as a transfer. */
static inline void core_question_set_result(struct core_question *question, uint8_t outcome,
					    struct wire_reply_op reply)
{
	question->outcome = outcome;
	question->reply = reply;
}

/* The window of the key's owner, as one bit. */
uint64_t core_client_window_bit(const struct core_client *client, const uint8_t *key,
				uint32_t key_size);

/* ---- values in this node's memory ---- */

/* Only the owner decides which version a read gets. The bytes of a version never change, so any copy may then supply them.
 *
 * Thread safety: any core. What it finds is valid until the end of its turn.
 */
struct near_value {
	uint32_t count;
	struct item *items[LARGE_PARTS_MAX]; /* whose values are its bytes, in their order */
};

/* Returns whether this node has all bytes of the value that the owner has outlined. */
bool near_value_find(const struct core *core, const uint8_t *key, uint32_t key_size,
		     const struct wire_outline *outline, struct near_value *value);
/* Copies the bytes from 'offset' on to the same offset of 'bytes'. It may copy some earlier ones too. */
void near_value_copy(const struct near_value *value, uint32_t offset, uint8_t *bytes);

static inline struct iovec near_value_piece(const struct near_value *value, uint32_t i)
{
	return (struct iovec){ (void *)(uintptr_t)item_value(value->items[i]),
			       item_value_size(value->items[i]) };
}

/* ---- the control thread's requests ---- */

/*      control thread                         a worker
 *        | packet with a REQUEST  --mailbox-->  | dispatched as if it had come by the port: executed, parked,
 *        |                                      | handed to another worker, forwarded to another node, refused
 *        | packet with the REPLY  <--ring-----  |
 *
 * The worker makes no system call for it, so answers are to be polled for. An operation ends after CORE_CLIENT_SILENCE_MS, with copies after
 * REQUEST_LOCAL_FAILOVER_MS. So does each part of a large value, and the whole value after CONTROL_LARGE_MS_MAX.
 *
 * Thread safety: one thread, the node's control thread, which also sets the routes. Workers may run or not.
 */
struct control_client;

/* Open at a time: operations in one datagram; writes of large values; all requests. */
#define CONTROL_SMALL_MAX 64u
#define CONTROL_UPLOADS_MAX 16u
#define CONTROL_REQUESTS_MAX 256u

#define CONTROL_LARGE_MS_MAX 8000u
/* A read of a large value that takes longer ends if its caller has gone. */
#define CONTROL_GONE_MS 1000u

struct control_answer {
	enum core_outcome outcome; /* never CORE_OPEN */
	uint8_t status;            /* enum wire_status; of CORE_NOT_APPLIED the last refusal */
	uint64_t version;
	const uint8_t *value; /* valid during the call */
	uint32_t value_size;
	uint32_t client_flags; /* of the item, when the request asked for them */
};

struct control_caller {
	/* Called once, by control_client_poll() or control_client_destroy(). It may make new requests in the former. */
	void (*done)(void *context, const struct control_answer *answer);
	bool (*has_gone)(void *context); /* NULL = never */
	void *context;
	/* Is asked at each poll before a large value is read. 0: go on; -errno ends the read. NULL = always go on. */
	int (*reserve)(void *context, uint32_t size);
	/* The caller of a GET needs only the size, so the answer for a large value has no bytes. */
	bool wants_only_size;
};

/* A client of the node that 'shared' belongs to and that outlives it. 0 or -errno. */
int control_client_create(struct control_client **client, const struct core_shared *shared);

/* Ends what is open as if its time were over. Accepts NULL. */
void control_client_destroy(struct control_client *client);

/* Makes a request of one operation, which is copied. 0; -EMSGSIZE: the value has more than control_client_value_size_max() bytes, without its
 * client flags; -EAGAIN: too many requests are open; -ENOMEM. On failure 'done' is not called. 'now_ms' is monotonic. A GET that asks for
 * client flags is also answered in a cluster in which not all nodes know them.
 */
int control_client_send(struct control_client *client, const struct wire_request_op *op,
			uint64_t now_ms, const struct control_caller *caller);

/* Takes answers, sends, and ends what is past its deadline. Returns whether requests are open: then call it again within about a
 * millisecond.
 */
bool control_client_poll(struct control_client *client, uint64_t now_ms);

/* Bytes of the largest value that may be stored under a key of 'key_size' bytes. */
uint32_t control_client_value_size_max(const struct control_client *client, uint32_t key_size);

uint32_t control_client_partition_count(const struct control_client *client);
bool control_client_has_slots(const struct control_client *client);

#endif
