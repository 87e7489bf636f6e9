/* SPDX-License-Identifier: BSD-3-Clause */
/* The proxy, for the TCP front and HTTP: requests are packed, sent, repeated, matched with their answers. */
#ifndef DATAPLANE_PROXY_PROXY_H
#define DATAPLANE_PROXY_PROXY_H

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

/* What asks puts its operations into datagrams, each a REQUEST as any client could send it, with all operations on their way to one owner. A
 * worker dispatches them as it does with datagrams: so they are executed, parked, handed to another worker or forwarded to another node, and
 * applied once. Answers to what this worker executes are there when proxy_send() returns, others come by mail.
 *
 * Operations of one datagram are executed in their order. Nothing is said about the order of datagrams.
 *
 * Thread safety: one thread, a core or the control thread.
 */
struct proxy;

#define PROXY_DATAGRAM_OPERATIONS_MAX 32u

/* An operation that was put off, as during the hand-over of its partition, is asked again until so long after it was first asked. */
#define PROXY_DEADLINE_MS 10000u
/* It is given up earlier when its owner has given no sign of life for so long, or with copies for REQUEST_LOCAL_FAILOVER_MS. */
#define PROXY_SILENCE_MS 2000u

/* Datagrams that one client has under way at most. */
#define PROXY_DATAGRAMS_MAX 1024u

/* In place of a core's index. The control thread dispatches nothing itself. It has callers that want to know soon: nothing is asked for longer
 * than a silence, and without copies a key that nobody owns is not waited for.
 */
#define PROXY_CONTROL_THREAD UINT32_MAX

/* Where a client lives. */
struct proxy_world {
	const struct core_shared *shared;
	const struct route_table *const *route; /* of this turn */
	const uint64_t *now_ms;
	uint32_t index; /* of the core, or PROXY_CONTROL_THREAD */
	/* Takes a packet to the core that is to dispatch it. */
	void (*send)(void *context, struct rte_mbuf *mbuf, uint32_t dispatcher);
	void (*flush)(void *context); /* after some of them; may be NULL */
	void *context;
};

/* That of a core, which calls proxy_answer() with what is for it. */
struct proxy_world proxy_world_of(struct core *core);

enum proxy_outcome {
	PROXY_OPEN,
	PROXY_ANSWERED,    /* as 'reply' says */
	PROXY_NOT_APPLIED, /* it was put off or refused until the deadline */
	PROXY_UNKNOWN,     /* no answer: it may or may not have been applied, or may yet be */
};

/* On the wire, TOO_LARGE has three meanings. The client gives two of them a status of their own. So
 * for an caller, WIRE_TOO_LARGE only says that the value which it has brought exceeds a limit.
 */
enum proxy_status {
	/* The value has to be read in parts. A GET_AND_TOUCH has not touched its item. */
	PROXY_STATUS_IN_PARTS = 0x80,
	/* The result of an APPEND or PREPEND fits no datagram, so the caller has to build it. */
	PROXY_STATUS_OUTGROWN,
};

/* proxy_terms.h explains the first two. */
enum proxy_mark {
	PROXY_MARK_FOLLOWS = 0x01,
	PROXY_MARK_MET_RESERVATION = 0x02,
	/* It reads the value of a recalled GET_AND_TOUCH, whose version is in 'number'. */
	PROXY_MARK_READS_TOUCHED = 0x04,
};

/* An operation and its answer, in the caller's memory. */
struct proxy_request {
	uint8_t outcome; /* enum proxy_outcome */
	bool is_write;
	bool is_alone;                   /* it, or its answer, needs a datagram of its own */
	bool is_part;                    /* the caller's: what it has around the request */
	uint8_t becomes;                 /* enum wire_opcode that is asked next; 0 = as it was */
	uint8_t marks;                   /* enum proxy_mark */
	uint16_t at;                     /* in its datagram's bytes */
	struct proxy_datagram *datagram; /* that holds it, and its reply */
	struct proxy_request *next;      /* that is to be asked again */
	struct proxy_datagram
		*unanswered; /* that holds the write while a RECALL asks about it, or NULL */
	uint16_t unanswered_at;
	uint8_t unanswered_index;
	uint8_t number[sizeof(uint64_t)]; /* in the reply that was recalled */
	uint8_t refusal_count;            /* of RETRYs so far */
	bool takes_retry;                 /* of a part: RETRY is an answer, and is not repeated */
	/* These rules decide when the request is given up: enum proxy_policy. */
	uint8_t policy;
	union {
		void *caller; /* the caller's own */
		/* The bytes of a PUT_PART stay here, and its datagram only keeps their place free. */
		const uint8_t *part_bytes;
	};
	uint64_t token; /* of the datagrams that hold it; 0 = the client's */
	uint64_t due_ms;
	uint64_t end_ms;      /* whatever its owner does */
	uint64_t deadline_ms; /* without another sign of its owner */
	struct wire_reply_op reply;
};

/* Called once for each request, with its outcome; not while the caller asks. It may say which operation on the same key, without a value, is to
 * follow: enum wire_opcode; then it is called again. A TOUCH has the expiry of the operation before it. 0 = the request is answered.
 */
typedef uint8_t proxy_request_done(void *context, struct proxy_request *request);

/* 0 or -ENOMEM. 'seed' is random. */
int proxy_create(struct proxy **proxy, const struct proxy_world *world, uint64_t seed,
		 proxy_request_done *done, void *context);
/* Forgets what is open. Accepts NULL. */
void proxy_destroy(struct proxy *proxy);

/* From now on, a request that depends on another node is given up after 'wait_ms'. Its partition then counts as silent: further requests
 * for it end at once as PROXY_NOT_APPLIED, until a probe is answered or the partition has a new owner. To be called once. 0 or -ENOMEM.
 */
int proxy_limit_wait(struct proxy *proxy, uint32_t wait_ms);

/* Bytes of the largest datagram that every member takes. */
uint32_t proxy_datagram_size(const struct proxy *proxy);

/* Whether the operation fits such a datagram, and its value an item at every member. */
bool proxy_fits(const struct proxy *proxy, const struct wire_request_op *op);

/* Copies the operation as proxy_ask() does, but sends nothing. proxy_ask_kept() or proxy_request_end() follows. */
bool proxy_keep(struct proxy *proxy, struct proxy_request *request,
		const struct wire_request_op *op);

/* Asks a request that was kept. Its time begins now. It may be called within proxy_request_done. */
void proxy_ask_kept(struct proxy *proxy, struct proxy_request *request);

/* Copies the operation, which fits a datagram of its own, into a datagram. 'hash' is core_key_hash() of its key. False: too many datagrams are in use. */
bool proxy_ask(struct proxy *proxy, uint32_t hash, struct proxy_request *request,
	       const struct wire_request_op *op);

/* The same in a datagram of its own, which has the caller's 'token' if that is not 0: uploads are known by it. False: too many datagrams are in use. */
bool proxy_ask_alone(struct proxy *proxy, struct proxy_request *request,
		     const struct wire_request_op *op, uint64_t token);

/* Such a token. Each write by it is answered before the next one is asked. */
struct proxy_token {
	uint64_t token;
	uint32_t upload; /* the number of its last one */
};

enum proxy_whom {
	PROXY_SELF,    /* what this worker is likely to answer at once */
	PROXY_WORKERS, /* writes for the other workers of this node */
	PROXY_ALL,
};

/* Sends datagrams; not within proxy_request_done. */
void proxy_send(struct proxy *proxy, enum proxy_whom whom);

/* Takes a packet with an answer. */
void proxy_answer(struct proxy *proxy, struct rte_mbuf *mbuf);

/* Repeats and gives up what is due. To be called once each turn. */
void proxy_poll(struct proxy *proxy);

/* When proxy_poll() is needed next, unless an answer comes first. UINT64_MAX: no request is open. */
uint64_t proxy_due_ms(const struct proxy *proxy);

/* Requests that have no final answer. */
uint32_t proxy_open(const struct proxy *proxy);

/* Whether all datagrams are in use. */
bool proxy_is_full(const struct proxy *proxy);

/* Whether more than half of them are. */
bool proxy_is_crowded(const struct proxy *proxy);

/* The operation's key, until proxy_request_end(). */
const uint8_t *proxy_request_key(const struct proxy_request *request, uint32_t *size);

/* Returns what the owner has told beside PROXY_STATUS_IN_PARTS, or all zero. */
struct wire_outline proxy_request_outline(const struct proxy_request *request);

/* The operation's value, until proxy_request_end(). */
const uint8_t *proxy_request_value(const struct proxy_request *request, uint32_t *size);

/* Whether the request has its outcome, and still keeps one of the client's datagrams in use. */
bool proxy_request_ties_datagram(const struct proxy_request *request);

/* Moves up to PROXY_DATAGRAM_OPERATIONS_MAX such requests, with their operations and replies, from their datagrams into a block of the heap.
 * 'reply.value' changes. Requests for which there is no room stay where they are.
 */
void proxy_set_aside(struct proxy *proxy, struct proxy_request *const *requests, uint32_t count);
/* Bytes of these blocks. */
uint64_t proxy_aside_size(const struct proxy *proxy);

/* The caller has read the answer. */
void proxy_request_end(struct proxy *proxy, struct proxy_request *request);

/* ---- followers ---- */

/* A follower that was not executed is not asked again by the client, because it could overtake an older operation. It is handed to
 * 'put_back', and is then as after proxy_keep().
 */
void proxy_allow_followers(struct proxy *proxy, void (*put_back)(struct proxy_request *request));

/* An open request, and the hashes of its key and of the key that is to follow it. */
struct proxy_lead {
	const struct proxy_request *request;
	uint32_t hash;
	uint32_t follower_hash;
};

/* Asks 'op' in the datagram of the leading request, to be executed only if that one is finished. With 'op' NULL, the request was kept.
 * False: the two cannot travel together, and nothing has changed.
 */
bool proxy_follow(struct proxy *proxy, struct proxy_lead lead, struct proxy_request *request,
		  const struct wire_request_op *op);

/* ---- reservations ---- */

/* The attempts of one caller to read a key and write it back. It begins as all zeros. */
struct proxy_reservation {
	uint32_t terms; /* 0: this attempt reserves nothing */
	uint8_t level;
};

/* Begins an attempt that reserves its key. */
void proxy_reservation_begin(struct proxy *proxy, struct proxy_reservation *reservation);

/* As proxy_ask_alone(). In such an attempt, a read reserves the key, and a write ends the reservation. */
bool proxy_reservation_ask(struct proxy *proxy, const struct proxy_reservation *reservation,
			   struct proxy_request *request, const struct wire_request_op *op);

/* Returns the terms of the attempt's write. */
static inline uint32_t proxy_reservation_last_terms(const struct proxy_reservation *reservation)
{
	return reservation->terms ? reservation->terms | WIRE_TERMS_ENDS : 0;
}

/* Notes that another write came first. If the key was reserved, the time was too short, and the next attempt gets more. */
static inline void proxy_reservation_note_conflict(struct proxy_reservation *reservation)
{
	if (reservation->terms != 0 && reservation->level < WIRE_RESERVATION_LEVEL_MAX)
		reservation->level++;
}

/* Ends the attempt, and tells the owner so, once and without an answer. Not within proxy_request_done. */
void proxy_reservation_end(struct proxy *proxy, struct proxy_reservation *reservation,
			   const uint8_t *key, uint16_t key_size);

/* Ends the attempt without telling the owner, as after its write. */
static inline void proxy_reservation_forget(struct proxy_reservation *reservation)
{
	reservation->terms = 0;
}

/* Gives terms of a reservation, or 0, to a request that proxy_ask_alone() has just taken. */
void proxy_request_set_terms(struct proxy_request *request, uint32_t terms);

/* ---- large values ---- */

/* The claimant sets the first four fields. */
struct proxy_claim {
	void (*granted)(struct proxy_claim *claim, void *context); /* after it has waited */
	uint32_t size;     /* bytes that it wants; once it is granted, those that it got */
	uint32_t size_min; /* bytes of one datagram, which it gets in any case */
	uint8_t kind;      /* enum proxy_claim_kind */
	uint8_t state;     /* enum proxy_claim_state */
	uint64_t since_ms; /* of its last progress */
	TAILQ_ENTRY(proxy_claim) link;
};

/* A transfer waits for room in the window of its key's owner, and then moves by itself. It is over at the deadline at the latest, and for a
 * write that was sent by then PROXY_TRANSFER_LAST_MS later.
 *
 * Thread safety: that of its client.
 */

#define PROXY_TRANSFER_PARTS_MAX 32u
#define PROXY_TRANSFER_LAST_MS 1500u

TAILQ_HEAD(proxy_transfer_list, proxy_transfer);

/* All transfers of one client. */
struct proxy_transfers {
	struct proxy *proxy;
	const struct core *core;          /* NULL: the thread may not read this node's items */
	struct proxy_transfer_list ready; /* those with answers to take */
	struct proxy_transfer_list idle;  /* those that wait for a window or a datagram */
	struct proxy_transfer_list busy;  /* those that wait for answers */
	uint32_t datagram_size;           /* at the last run */
	uint32_t count;                   /* that are not over */
	uint32_t parts_max;               /* that each may have open; the caller may lower it */
	uint64_t looked_ms;
};

struct proxy_part {
	struct proxy_request request; /* first, so that it leads to the part; 'is_part' is set */
	struct proxy_transfer *transfer;
	struct wire_transfer_part part;
};

/* Where the 'total' bytes of a value that is read are to be put. It is asked again if the read begins again. NULL ends the read: with
 * WIRE_RETRY, unless the function has stopped the machine itself.
 */
typedef uint8_t *proxy_transfer_allocate(struct proxy_transfer *transfer, uint32_t total);

struct proxy_transfer {
	/* The owner sets these, and the rest to zero. */
	struct proxy_transfers *all;
	proxy_transfer_allocate *allocate;
	/* Called when it is over, unless it was over as soon as it began. It may free the transfer. May be NULL. */
	void (*done)(void *context);
	void *context;
	uint32_t last_terms; /* proxy_reservation_last_terms(), if its key is reserved for it */

	struct wire_transfer machine; /* has the result */
	uint8_t outcome; /* enum proxy_outcome; unless ANSWERED, the status is the last refusal */
	struct wire_request_op whole;
	bool is_moving;
	bool is_refused;             /* it asks one part at a time until one is accepted */
	struct proxy_window *window; /* of its claim */
	struct proxy_claim claim;
	struct proxy_transfer_list *list; /* that it is in, or NULL */
	TAILQ_ENTRY(proxy_transfer) link;
	struct proxy_token token; /* of a write that has sent parts */
	uint8_t *bytes;           /* of a read */
	/* A write to a worker of this node is offered whole at first. This is NULL otherwise. */
	struct value_offer *offer;
	uint32_t open; /* bit i: parts[i] is in use */
	struct proxy_part parts[PROXY_TRANSFER_PARTS_MAX];
};

void proxy_transfers_init(struct proxy_transfers *all, struct proxy *proxy,
			  const struct core *core);
/* The client's proxy_request_done passes each request with 'is_part' on to this. */
void proxy_transfers_note_answer(struct proxy_request *request);
/* Takes answers and asks for further parts. While 'count' is not 0, each turn calls this, and later sends all datagrams. */
void proxy_transfers_run(struct proxy_transfers *all);
/* When that is needed next, unless an answer comes first. 0: at once. */
uint64_t proxy_transfers_due_ms(const struct proxy_transfers *all);

/* Begins to read the key of 'get', with its client flags if that asks for them. The key outlives the transfer. 'outline' is what such a GET
 * was answered, and may be all zero. A version that this node has is copied from its memory.
 *
 * Of the outlined version it reads only 'range', as far as the value has it. Of any other version it
 * reads all bytes.
 */
void proxy_transfer_read(struct proxy_transfer *transfer, const struct wire_request_op *get,
			 const struct wire_outline *outline, struct wire_transfer_range range,
			 uint64_t deadline_ms);
/* Begins a write, whose key and value outlive the transfer. */
void proxy_transfer_write(struct proxy_transfer *transfer, const struct wire_request_op *write,
			  uint64_t deadline_ms);

/* Gives it up: it is over after the client's next poll and the next run. */
void proxy_transfer_cancel(struct proxy_transfer *transfer);
/* Ends it at once, without a call of done(). Its open parts will not be answered any more. */
void proxy_transfer_fini(struct proxy_transfer *transfer);

static inline bool proxy_transfer_is_over(const struct proxy_transfer *transfer)
{
	return !transfer->is_moving;
}

/* Whether the transfer has waited for 'ms' without progress, for an owner that seems silent. */
bool proxy_transfer_is_stalled(const struct proxy_transfer *transfer, uint32_t ms);

/* Records a result that the caller has got by other means, such as a transfer. */
static inline void proxy_request_set_result(struct proxy_request *request, uint8_t outcome,
					    struct wire_reply_op reply)
{
	request->outcome = outcome;
	request->reply = reply;
}

/* The window of the key's owner, as one bit. */
uint64_t proxy_window_bit(const struct proxy *proxy, const uint8_t *key, uint32_t key_size);

/* ---- values in this node's memory ---- */

/* Only the owner decides which version a read gets. The bytes of a version never change, so any copy may then supply them.
 *
 * Thread safety: any core. What it finds is valid until the end of its turn.
 */
struct proxy_local_value {
	uint32_t count;
	struct item *items[LARGE_PARTS_MAX]; /* whose values are its bytes, in their order */
};

/* Returns whether this node has all bytes of the value that the owner has outlined. */
bool proxy_local_value_find(const struct core *core, const uint8_t *key, uint32_t key_size,
			    const struct wire_outline *outline, struct proxy_local_value *value);
/* Copies the bytes from 'offset' on to the same offset of 'bytes'. It may copy some earlier ones too. */
void proxy_local_value_copy(const struct proxy_local_value *value, uint32_t offset, uint8_t *bytes);

static inline struct iovec proxy_local_value_piece(const struct proxy_local_value *value,
						   uint32_t i)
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
 * The worker makes no system call for it, so answers are to be polled for. An operation ends after PROXY_SILENCE_MS, with copies after
 * REQUEST_LOCAL_FAILOVER_MS. So does each part of a large value, and the whole value after PROXY_CONTROL_LARGE_MS_MAX.
 *
 * Thread safety: one thread, the node's control thread, which also sets the routes. Workers may run or not.
 */
struct proxy_control;

/* Open at a time: operations in one datagram; writes of large values; all requests. */
#define PROXY_CONTROL_SMALL_MAX 64u
#define PROXY_CONTROL_UPLOADS_MAX 16u
#define PROXY_CONTROL_REQUESTS_MAX 256u

#define PROXY_CONTROL_LARGE_MS_MAX 8000u
/* A read of a large value that takes longer ends if its caller has gone. */
#define PROXY_CONTROL_GONE_MS 1000u

struct proxy_control_answer {
	enum proxy_outcome outcome; /* never PROXY_OPEN */
	uint8_t status;             /* enum wire_status; of PROXY_NOT_APPLIED the last refusal */
	uint64_t version;
	const uint8_t *value; /* valid during the call */
	uint32_t value_size;
	uint32_t client_flags; /* of the item, when the request asked for them */
};

struct proxy_control_caller {
	/* Called once, by proxy_control_poll() or proxy_control_destroy(). It may make new requests in the former. */
	void (*done)(void *context, const struct proxy_control_answer *answer);
	bool (*has_gone)(void *context); /* NULL = never */
	void *context;
	/* Is asked at each poll before a large value is read. 0: go on; -errno ends the read. NULL = always go on. */
	int (*reserve)(void *context, uint32_t size);
	/* The caller of a GET needs only the size, so the answer for a large value has no bytes. */
	bool wants_only_size;
};

/* A client of the node that 'shared' belongs to and that outlives it. 0 or -errno. */
int proxy_control_create(struct proxy_control **control, const struct core_shared *shared);

/* Ends what is open as if its time were over. Accepts NULL. */
void proxy_control_destroy(struct proxy_control *control);

/* Makes a request of one operation, which is copied. 0; -EMSGSIZE: the value has more than proxy_control_value_size_max() bytes, without its
 * client flags; -EAGAIN: too many requests are open; -ENOMEM. On failure 'done' is not called. 'now_ms' is monotonic. A GET that asks for
 * client flags is also answered in a cluster in which not all nodes know them.
 */
int proxy_control_send(struct proxy_control *control, const struct wire_request_op *op,
		       uint64_t now_ms, const struct proxy_control_caller *caller);

/* Takes answers, sends, and ends what is past its deadline. Returns whether requests are open: then call it again within about a
 * millisecond.
 */
bool proxy_control_poll(struct proxy_control *control, uint64_t now_ms);

/* Bytes of the largest value that may be stored under a key of 'key_size' bytes. */
uint32_t proxy_control_value_size_max(const struct proxy_control *control, uint32_t key_size);

uint32_t proxy_control_partition_count(const struct proxy_control *control);
bool proxy_control_has_slots(const struct proxy_control *control);

#endif
