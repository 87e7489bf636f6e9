/* SPDX-License-Identifier: BSD-3-Clause */
/* This is the proxy's contract. The proxy carries out operations on any key of the cluster, for the
 * TCP ports and for HTTP. It finds the key's owner, packs requests into datagrams, repeats lost
 * ones, and matches the replies. Each request ends by its deadline with one outcome, and a write is
 * applied at most once. All other headers of this folder are private.
 *
 * Each front's thread has a proxy of its own, and so has the control thread.
 */
#ifndef DATAPLANE_PROXY_PROXY_H
#define DATAPLANE_PROXY_PROXY_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>
#include <sys/uio.h>

#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_options.h"
#include "dataplane/wire/wire_part.h"
#include "dataplane/wire/wire_transfer.h"
#include "storage/large_value.h"

struct core;
struct core_shared;
struct route_table;
struct rte_mbuf;

/* The proxy packs the requests for one owner into a datagram of the UDP protocol. A worker of this
 * node dispatches it like any client's: it executes it, parks it, hands it to another worker or
 * forwards it to another node. What this thread executes is answered when proxy_send() returns.
 * Other answers come through its mailbox.
 *
 * The operations of one datagram are executed in their order. Different datagrams have no order.
 */
struct proxy;

#define PROXY_DATAGRAM_OPERATIONS_MAX 32u

/* A request that its owner puts off, for example while its partition moves, is repeated for at most
 * this time.
 */
#define PROXY_DEADLINE_MS 10000u
/* A request is given up when its key's owner has been silent for this time. With replicas,
 * REQUEST_LOCAL_FAILOVER_MS applies instead.
 */
#define PROXY_SILENCE_MS 2000u

/* One proxy has at most so many datagrams in use. */
#define PROXY_DATAGRAMS_MAX 1024u
/* While over half of them are in use, a command that asks many owners makes so many requests. */
#define PROXY_CROWDED_REQUESTS_MAX 8u

/* This index marks the control thread's proxy. Its callers want to know soon, so a RETRY does not
 * extend a deadline. Without replicas, it does not wait for a key that has no owner.
 */
#define PROXY_CONTROL_THREAD UINT32_MAX

/* This is what a proxy needs from its thread. */
struct proxy_world {
	const struct core_shared *shared;
	/* This points to the routes of the current turn. */
	const struct route_table *const *route;
	const uint64_t *now_ms;
	/* This points to a time that NTP does not slew, for the ages of writes. */
	const uint64_t *raw_ms;
	/* This is the index of the core, or PROXY_CONTROL_THREAD. */
	uint32_t index;
	/* These are the counters of the core, or NULL. */
	struct core_counters *counters;
	/* Takes a packet to the core that is to dispatch it. */
	void (*send)(void *context, struct rte_mbuf *mbuf, uint32_t dispatcher);
	/* This is called after a series of send(). It may be NULL. */
	void (*flush)(void *context);
	void *context;
};

/* Returns the clock, routes and sending functions for a proxy that runs on 'core'. The core must
 * pass replies to proxy_answer().
 */
struct proxy_world proxy_world_of(struct core *core);

enum proxy_outcome {
	PROXY_OPEN,
	/* The request's 'reply' has the owner's answer. */
	PROXY_ANSWERED,
	/* The request had no effect: it was put off or refused until its deadline. */
	PROXY_NOT_APPLIED,
	/* No answer came. The write may have been applied, or may yet be. */
	PROXY_UNKNOWN,
};

/* On the wire, TOO_LARGE has three meanings. The proxy gives two of them a status of their own. So
 * for a caller, WIRE_TOO_LARGE only says that its own value exceeds a limit.
 */
enum proxy_status {
	/* The value has to be read in parts. A GET_AND_TOUCH has not touched its item. */
	PROXY_STATUS_IN_PARTS = 0x80,
	/* The result of an APPEND or PREPEND fits no datagram, so the caller has to build it. */
	PROXY_STATUS_OUTGROWN,
};

/* These bits record what has happened to a request. */
enum proxy_mark {
	/* The owner executes the request only if the previous one in its datagram has finished. */
	PROXY_MARK_FOLLOWS = 0x01,
	/* The request was put off because another caller had reserved its key. */
	PROXY_MARK_MET_RESERVATION = 0x02,
	/* A GET_AND_TOUCH was applied before a failover, but its reply was lost. The request now
	 * reads the value, whose version is in 'number'.
	 */
	PROXY_MARK_READS_TOUCHED = 0x04,
	/* The read first went to any worker of its node, so a later read of its key could pass it. */
	PROXY_MARK_ANY_WORKER = 0x08,
};

/* An operation and its answer, in the caller's memory. */
struct proxy_request {
	/* This enum proxy_outcome says how the request has ended, or that it is still open. */
	uint8_t outcome;
	bool is_write;
	/* The request or its answer needs a datagram of its own. */
	bool is_alone;
	/* The request belongs to a struct proxy_part of a transfer. */
	bool is_part;
	/* When the request is sent again, it gets this enum wire_opcode. With 0 it keeps its
	 * opcode.
	 */
	uint8_t becomes;
	/* These bits of enum proxy_mark record what has happened to the request. */
	uint8_t marks;
	/* The operation begins at this offset of its datagram. */
	uint16_t at;
	/* This datagram holds the operation and its reply. It is NULL after proxy_request_end(). */
	struct proxy_datagram *datagram;
	/* This links the requests that are to be sent again. */
	struct proxy_request *next;
	/* After a failover, this keeps the original write while the new owner is asked for its
	 * outcome. Otherwise it is NULL.
	 */
	struct proxy_datagram *unanswered;
	uint16_t unanswered_at;
	uint8_t unanswered_index;
	/* After a failover, this holds the numeric result that the new owner has reported for an
	 * unanswered write, or the version that a GET_AND_TOUCH has touched.
	 */
	uint8_t number[sizeof(uint64_t)];
	/* This counts the owner's RETRYs for a large value, which lengthen the next delay. */
	uint8_t refusal_count;
	/* The transfer handles a RETRY for this part itself, so the proxy does not repeat it. */
	bool takes_retry;
	/* These rules decide when the request is given up: enum proxy_policy. */
	uint8_t policy;
	union {
		/* The caller may use this to find its own state. */
		void *caller;
		/* A PUT_PART is copied from here when it is transmitted. Its datagram holds only
		 * the header.
		 */
		const uint8_t *part_bytes;
	};
	/* The request's datagrams identify their sender by this token. 0 means the proxy's common
	 * one.
	 */
	uint64_t token;
	union {
		uint64_t due_ms;
		/* Until the request starts, the caller may note here since when it has waited. */
		uint64_t kept_ms;
	};
	/* This is the latest time to which replies of the key's owner can extend 'deadline_ms'. */
	uint64_t end_ms;
	/* The request is given up at this time, unless its owner shows that it is alive. */
	uint64_t deadline_ms;
	struct wire_reply_op reply;
};

/* Gets the outcome of a request, but never during the call that makes it. It returns 0 to finish
 * the request. It may instead return an enum wire_opcode without a value, which is then requested
 * on the same key, and is called again. A TOUCH gets the expiry of the previous operation.
 */
typedef uint8_t proxy_request_done(void *context, struct proxy_request *request);

/* Creates a proxy, which calls done() with the outcome of each request. 'seed' must be random.
 * Returns 0 or -ENOMEM.
 */
int proxy_create(struct proxy **proxy, const struct proxy_world *world, uint64_t seed,
		 proxy_request_done *done, void *context);
/* Frees the proxy. Open requests get no outcome. Accepts NULL. */
void proxy_destroy(struct proxy *proxy);

/* From now on, a request that depends on another node is given up after 'wait_ms'. Its partition
 * then counts as silent: further requests for it end at once as PROXY_NOT_APPLIED, until a probe is
 * answered or the partition has a new owner. To be called once. Returns 0 or -ENOMEM.
 */
int proxy_limit_wait(struct proxy *proxy, uint32_t wait_ms);

/* Returns the size, in bytes, of the largest datagram that every member accepts. */
uint32_t proxy_datagram_size(const struct proxy *proxy);

/* Whether the operation fits one datagram, so that its value needs no transfer in parts. */
bool proxy_fits(const struct proxy *proxy, const struct wire_request_op *op);

/* Copies the operation for a request that is to start later. proxy_ask_kept() or
 * proxy_request_end() must follow. Returns false if no datagram is free.
 */
bool proxy_keep(struct proxy *proxy, struct proxy_request *request,
		const struct wire_request_op *op);

/* Starts a request that proxy_keep() has copied. Its deadline counts from now. If 'is_in_vain', it
 * is not sent, and soon ends as PROXY_NOT_APPLIED. It may be called within proxy_request_done.
 */
void proxy_ask_kept(struct proxy *proxy, struct proxy_request *request, bool is_in_vain);

/* Whether a command that has waited behind others since 'since_ms' would have timed out if it had
 * been sent then, because another request to its key's owner has. Such a command should fail at
 * once, or an ordered pipeline would wait the whole timeout for each of its commands.
 */
bool proxy_has_waited_in_vain(const struct proxy *proxy, uint32_t hash, uint64_t since_ms);

/* Makes a request by copying the operation into an unsent datagram. It must pass proxy_fits(), and
 * 'hash' is core_key_hash() of its key. Returns false if no datagram is free.
 */
bool proxy_ask(struct proxy *proxy, uint32_t hash, struct proxy_request *request,
	       const struct wire_request_op *op);

/* The same, but simple reads for all workers of a node share a datagram also with replicas. A read
 * that gets PROXY_MARK_ANY_WORKER is repeated at its own worker if another one cannot answer it.
 */
bool proxy_ask_any_worker(struct proxy *proxy, uint32_t hash, struct proxy_request *request,
			  const struct wire_request_op *op);

/* Makes a request by copying the operation into a datagram of its own. A 'token' other than 0
 * replaces the proxy's as the sender's identity, by which an owner finds an upload. Returns false
 * if no datagram is free.
 */
bool proxy_ask_alone(struct proxy *proxy, struct proxy_request *request,
		     const struct wire_request_op *op, uint64_t token);

/* A token identifies a sender to the owners of keys. This struct holds one that is lent to a single
 * transfer or datagram at a time.
 */
struct proxy_token {
	uint64_t token;
	/* This is the number of the last large value that was uploaded under 'token'. */
	uint32_t upload;
};

enum proxy_whom {
	/* Sends the datagrams that this thread can probably answer at once. */
	PROXY_SELF,
	/* Sends the writes for the other workers of this node. */
	PROXY_WORKERS,
	PROXY_ALL,
};

/* Sends the filled datagrams. It must not be called within proxy_request_done. */
void proxy_send(struct proxy *proxy, enum proxy_whom whom);

/* Matches the reply in 'mbuf' with its requests, and finishes or repeats them. The proxy then owns
 * 'mbuf'.
 */
void proxy_answer(struct proxy *proxy, struct rte_mbuf *mbuf);

/* Repeats the requests that are due, and gives up those past their deadline. Call it once in each
 * turn.
 */
void proxy_poll(struct proxy *proxy);

/* Returns when proxy_poll() is due, unless an answer comes first, or UINT64_MAX if no request is
 * open.
 */
uint64_t proxy_due_ms(const struct proxy *proxy);

/* Returns how many requests have no outcome yet. */
uint32_t proxy_open(const struct proxy *proxy);

/* Whether all datagrams are in use. */
bool proxy_is_full(const struct proxy *proxy);

/* Whether more than half of the datagrams are in use. */
bool proxy_is_crowded(const struct proxy *proxy);

/* Whether a caller that has 'open_count' requests open should wait for their answers before it
 * makes more. A command that asks many owners at once thus leaves datagrams to other clients.
 */
static inline bool proxy_has_given_share(const struct proxy *proxy, uint32_t open_count)
{
	return open_count >= PROXY_CROWDED_REQUESTS_MAX && proxy_is_crowded(proxy);
}

/* Returns the request's key, which is valid until proxy_request_end(). */
const uint8_t *proxy_request_key(const struct proxy_request *request, uint32_t *size);

/* Returns the size and version that came with PROXY_STATUS_IN_PARTS, or all zero. */
struct wire_descriptor proxy_request_descriptor(const struct proxy_request *request);

/* Returns the value of the request's operation, which is valid until proxy_request_end(). */
const uint8_t *proxy_request_value(const struct proxy_request *request, uint32_t *size);

/* Whether the request has its outcome, and still keeps one of the proxy's datagrams in use. */
bool proxy_request_ties_datagram(const struct proxy_request *request);

/* Frees datagrams by moving the operations and replies of up to PROXY_DATAGRAM_OPERATIONS_MAX
 * finished requests to the heap. Each must pass proxy_request_ties_datagram(). 'reply.value'
 * changes. Requests for which there is no room stay where they are.
 */
void proxy_set_aside(struct proxy *proxy, struct proxy_request *const *requests, uint32_t count);
/* Returns the bytes of the operations and replies that were moved from datagrams to the heap. */
uint64_t proxy_aside_size(const struct proxy *proxy);

/* Shortens the request's deadlines to 'end_ms' at most. With 0 it is given up at the next check. */
void proxy_request_limit(struct proxy_request *request, uint64_t end_ms);

/* Releases the request's datagram. Its key, value and reply are invalid afterwards. */
void proxy_request_end(struct proxy *proxy, struct proxy_request *request);

/* ---- followers ---- */

/* Sets the function that gets skipped followers. A follower is a request that the owner executes
 * only if the previous one in its datagram has finished. The proxy does not repeat a skipped
 * follower, because it could overtake an older request. It hands it to 'put_back', in the same
 * state as after proxy_keep().
 */
void proxy_allow_followers(struct proxy *proxy, void (*put_back)(struct proxy_request *request));

/* This names an open request behind which proxy_follow() is to add another one, and has the hashes
 * of both their keys.
 */
struct proxy_lead {
	const struct proxy_request *request;
	uint32_t hash;
	uint32_t follower_hash;
};

/* Adds 'op' to the datagram of the leading request, to be executed only if that one finishes. 'op'
 * is NULL after proxy_keep(). A write for this node may begin a continuation of that datagram.
 * Returns false, and changes nothing, if the two cannot travel together.
 */
bool proxy_follow(struct proxy *proxy, struct proxy_lead lead, struct proxy_request *request,
		  const struct wire_request_op *op);

/* ---- reservations ---- */

/* A caller that reads a busy key and writes it back can reserve it, so that the owner delays other
 * writes meanwhile. This state begins as all zeros.
 */
struct proxy_reservation {
	/* This identifies the reservation to the owner. With 0, nothing is reserved. */
	uint32_t options;
	uint8_t level;
};

/* Begins a reservation, by which a key's owner delays other writes between the caller's read and
 * write. This only chooses its identifier, and sends nothing.
 */
void proxy_reservation_begin(struct proxy *proxy, struct proxy_reservation *reservation);

/* Makes a reservation that has just begun tentative, as wire_options.h describes. Returns false if
 * the holder needs more time than such a one has.
 */
static inline bool proxy_reservation_make_tentative(struct proxy_reservation *reservation)
{
	if (reservation->level > 0)
		return false;
	reservation->options |= WIRE_RESERVATION_LEVEL_TENTATIVE << WIRE_OPTIONS_LEVEL_SHIFT;
	return true;
}

/* Makes a request in a datagram of its own. After proxy_reservation_begin(), a read reserves the
 * key, and a write releases it. Returns false if no datagram is free.
 */
bool proxy_reservation_ask(struct proxy *proxy, const struct proxy_reservation *reservation,
			   struct proxy_request *request, const struct wire_request_op *op);

/* Returns the request options with which a write releases the reserved key, or 0 if none is
 * reserved.
 */
static inline uint32_t proxy_reservation_last_options(const struct proxy_reservation *reservation)
{
	return reservation->options ? reservation->options | WIRE_OPTIONS_ENDS : 0;
}

/* Notes that another write came first. If the key was reserved, the time was too short, and the
 * next attempt gets more.
 */
static inline void proxy_reservation_note_conflict(struct proxy_reservation *reservation)
{
	if (reservation->options != 0 && reservation->level < WIRE_RESERVATION_LEVEL_MAX)
		reservation->level++;
}

/* Forgets the reservation without telling the key's owner, as when a write has released it. */
static inline void proxy_reservation_forget(struct proxy_reservation *reservation)
{
	reservation->options = 0;
}

/* Notes that the holder's write has succeeded 'ms' after its read, and so has released the key. If
 * the shortest time was enough, the earlier conflicts had another cause, such as a migration.
 */
static inline void proxy_reservation_note_write(struct proxy_reservation *reservation, uint64_t ms)
{
	proxy_reservation_forget(reservation);
	if (ms < WIRE_RESERVATION_MS)
		reservation->level = 0;
}

/* Releases the key by one message to its owner, which is not repeated. It must not be called within
 * proxy_request_done.
 */
void proxy_reservation_end(struct proxy *proxy, struct proxy_reservation *reservation,
			   const uint8_t *key, uint16_t key_size);

/* Sets the options that reserve or release a key, or 0, on a request that proxy_ask_alone() has
 * just made.
 */
void proxy_request_set_options(struct proxy_request *request, uint32_t options);

/* ---- large values ---- */

/* A datagram or a transfer claims bytes of a congestion window before it is sent. Only the proxy
 * uses these fields.
 */
struct proxy_claim {
	/* This is called when the congestion window has space for a sender that had to wait. */
	void (*granted)(struct proxy_claim *claim, void *context);
	/* The sender waits for this many bytes of the congestion window, or holds them once they
	 * are granted.
	 */
	uint32_t size;
	/* The congestion window grants at least this many bytes, which suffice for one datagram. */
	uint32_t size_min;
	/* This enum proxy_claim_kind says whether a datagram or a value in parts is to be sent. */
	uint8_t kind;
	/* This enum proxy_claim_state says whether bytes of the window are awaited or held. */
	uint8_t state;
	/* The bytes of the congestion window were granted or last renewed at this time. */
	uint64_t since_ms;
	TAILQ_ENTRY(proxy_claim) link;
};

/* A transfer reads or writes a value in parts. It waits for space in the congestion window of its
 * key's owner, and then runs by itself. It ends by its deadline. A final write that was sent by
 * then gets PROXY_TRANSFER_LAST_MS more.
 */

#define PROXY_TRANSFER_PARTS_MAX 32u
#define PROXY_TRANSFER_LAST_MS 1500u

TAILQ_HEAD(proxy_transfer_list, proxy_transfer);

/* This holds all transfers of one proxy. */
struct proxy_transfers {
	struct proxy *proxy;
	/* Transfers read this node's items through this core. It is NULL if the thread may not. */
	const struct core *core;
	/* These transfers have answers to process. */
	struct proxy_transfer_list ready;
	/* These transfers wait for space in a congestion window, or for a free datagram. */
	struct proxy_transfer_list idle;
	/* These transfers wait for the answers to their parts. */
	struct proxy_transfer_list busy;
	/* This was the largest size of a datagram, in bytes, at the last proxy_transfers_run(). */
	uint32_t datagram_size;
	/* So many transfers are under way. */
	uint32_t count;
	/* Each transfer may have so many parts under way. The caller may lower it. */
	uint32_t parts_max;
	uint64_t looked_ms;
};

struct proxy_part {
	/* This comes first, so that a request with 'is_part' can be cast to its part. */
	struct proxy_request request;
	struct proxy_transfer *transfer;
	struct wire_transfer_part part;
};

/* Returns the buffer for a value of 'total' bytes. It is called again if the read restarts. NULL
 * ends the read with WIRE_RETRY, unless the function has called wire_transfer_stop() itself.
 */
typedef uint8_t *proxy_transfer_allocate(struct proxy_transfer *transfer, uint32_t total);

struct proxy_transfer {
	/* The transfer belongs to this set. The caller sets the fields from here to 'last_options',
	 * and zeroes the rest.
	 */
	struct proxy_transfers *all;
	proxy_transfer_allocate *allocate;
	/* This is called at the end, unless the transfer ended within the call that began it. It
	 * may free the transfer, and may be NULL.
	 */
	void (*done)(void *context);
	void *context;
	/* The final write carries these request options to release a reserved key, and the parts
	 * name their holder. They are 0 if the key is not reserved.
	 */
	uint32_t last_options;

	/* This state machine chooses the parts, and ends with the value's status, size and version.
	 */
	struct wire_transfer machine;
	/* This enum proxy_outcome says how the transfer has ended. Unless it is PROXY_ANSWERED,
	 * 'machine.status' is the owner's last refusal.
	 */
	uint8_t outcome;
	struct wire_request_op whole;
	bool is_moving;
	/* The owner has put a part off, so only one is sent at a time until one is accepted. */
	bool is_refused;
	/* This is the congestion window of the key's owner, in which 'claim' holds or awaits bytes.
	 */
	struct proxy_window *window;
	struct proxy_claim claim;
	/* The transfer is in this list of struct proxy_transfers: ready, idle or busy. It may be
	 * NULL.
	 */
	struct proxy_transfer_list *list;
	TAILQ_ENTRY(proxy_transfer) link;
	/* This token identifies the sender of a write's parts to the key's owner. */
	struct proxy_token token;
	/* A read stores the value here. */
	uint8_t *bytes;
	/* This offer lets a worker of the same node copy the whole value at once. It is NULL if
	 * none was made.
	 */
	struct value_offer *offer;
	/* Bit i says that parts[i] is in use. */
	uint32_t open;
	struct proxy_part parts[PROXY_TRANSFER_PARTS_MAX];
};

void proxy_transfers_init(struct proxy_transfers *all, struct proxy *proxy,
			  const struct core *core);
/* Schedules the transfer of a part that has its outcome. The caller's proxy_request_done must call
 * this for each request with 'is_part'.
 */
void proxy_transfers_note_answer(struct proxy_request *request);
/* Processes the answers of all transfers, and requests further parts. While 'all->count' is not 0,
 * each turn must call this, and later proxy_send().
 */
void proxy_transfers_run(struct proxy_transfers *all);
/* Returns when proxy_transfers_run() is needed next, unless an answer comes first. 0 means at once.
 */
uint64_t proxy_transfers_due_ms(const struct proxy_transfers *all);

/* Begins to read the key of 'get', with its client flags if that asks for them. The key outlives
 * the transfer. 'descriptor' is what such a GET was answered, and may be all zero. A version that
 * this node has is copied from its memory.
 *
 * Of the described version it reads only 'range', as far as the value has it. Of any other version
 * it reads all bytes.
 */
void proxy_transfer_read(struct proxy_transfer *transfer, const struct wire_request_op *get,
			 const struct wire_descriptor *descriptor, struct wire_transfer_range range,
			 uint64_t deadline_ms);
/* Begins a write, whose key and value outlive the transfer. */
void proxy_transfer_write(struct proxy_transfer *transfer, const struct wire_request_op *write,
			  uint64_t deadline_ms);

/* Gives the transfer up. It ends after the next proxy_poll() and proxy_transfers_run(). */
void proxy_transfer_cancel(struct proxy_transfer *transfer);
/* Ends the transfer at once, without a call of done(). Its open parts get no answer. */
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

/* Returns a mask with one bit, which stands for the key's owner. In a large cluster, owners share
 * bits.
 */
uint64_t proxy_window_bit(const struct proxy *proxy, const uint8_t *key, uint32_t key_size);

/* ---- values in this node's memory ---- */

/* This refers to a value in this node's memory, in the version that the key's owner has named. The
 * bytes of a version never change, so a replica may supply them. Any core may find such a value,
 * and use it until the end of its turn.
 */
struct proxy_local_value {
	uint32_t count;
	/* The values of these items, in this order, make up the whole value. */
	struct item *items[LARGE_PARTS_MAX];
};

/* Returns whether this node has all bytes of the value that the owner has described. */
bool proxy_local_value_find(const struct core *core, const uint8_t *key, uint32_t key_size,
			    const struct wire_descriptor *descriptor,
			    struct proxy_local_value *value);
/* Copies the bytes from 'offset' on to the same offset of 'bytes'. It may copy some earlier ones
 * too.
 */
void proxy_local_value_copy(const struct proxy_local_value *value, uint32_t offset, uint8_t *bytes);

static inline struct iovec proxy_local_value_piece(const struct proxy_local_value *value,
						   uint32_t i)
{
	return (struct iovec){ (void *)(uintptr_t)item_value(value->items[i]),
			       item_value_size(value->items[i]) };
}

/* ---- the control thread's requests ---- */

/* The control thread sends its datagrams to a worker's mailbox, and gets the replies through a
 * ring. The worker then rings core_shared.control_bell, which costs it at most one system call
 * for each poll of the control thread.
 *
 * An operation ends after PROXY_SILENCE_MS, or with replicas after REQUEST_LOCAL_FAILOVER_MS. So
 * does each part of a large value, and the whole value ends after PROXY_CONTROL_LARGE_MS_MAX.
 *
 * Only the control thread, which also sets the routes, may call these functions. The workers need
 * not be running.
 */
struct proxy_control;

/* These limit what is open at once: small operations, writes of large values, and all together. */
#define PROXY_CONTROL_SMALL_MAX 64u
#define PROXY_CONTROL_UPLOADS_MAX 16u
#define PROXY_CONTROL_REQUESTS_MAX 256u

#define PROXY_CONTROL_LARGE_MS_MAX 8000u
/* After this time, a read of a large value begins to check whether its caller has gone, and then
 * ends.
 */
#define PROXY_CONTROL_GONE_MS 1000u

struct proxy_control_answer {
	/* This says how the request has ended. It is never PROXY_OPEN. */
	enum proxy_outcome outcome;
	/* This is an enum wire_status. With PROXY_NOT_APPLIED it is the owner's last refusal. */
	uint8_t status;
	uint64_t version;
	/* The value is valid only during done(). */
	const uint8_t *value;
	uint32_t value_size;
	/* These are the flags that a client has stored with the item, if the request asked for
	 * them.
	 */
	uint32_t client_flags;
};

struct proxy_control_caller {
	/* This gets the answer, once, from proxy_control_poll() or proxy_control_destroy(). It may
	 * make new requests only in the former.
	 */
	void (*done)(void *context, const struct proxy_control_answer *answer);
	/* Returns whether nobody waits for the answer any more. It may be NULL. */
	bool (*has_gone)(void *context);
	void *context;
	/* Lets the caller reserve memory for a large value of 'size' bytes, at each poll until the
	 * read begins. Returns 0 to go on, or -errno to end the read. It may be NULL.
	 */
	int (*reserve)(void *context, uint32_t size);
	/* The caller of a GET needs only the size, so the answer for a large value has no bytes. */
	bool wants_only_size;
};

/* Creates the control thread's proxy. 'shared' must outlive it. Returns 0 or -errno. */
int proxy_control_create(struct proxy_control **control, const struct core_shared *shared);

/* Ends all open requests as if they had timed out, and frees the proxy. Accepts NULL. */
void proxy_control_destroy(struct proxy_control *control);

/* Makes a request of one operation, which is copied. 'now_ms' is monotonic. Returns 0, -EAGAIN if
 * too many requests are open, -ENOMEM, or -EMSGSIZE if the value without its client flags exceeds
 * proxy_control_value_size_max(). On failure done() is not called. A GET that asks for client flags
 * is answered even if not all nodes know them.
 */
int proxy_control_send(struct proxy_control *control, const struct wire_request_op *op,
		       uint64_t now_ms, const struct proxy_control_caller *caller);

/* Takes answers, sends, and ends what is past its deadline. Returns whether requests are open: then
 * call it again when the bell rings, and for repetitions and deadlines within about a millisecond.
 * The write of a large value begins with the first poll after proxy_control_send().
 */
bool proxy_control_poll(struct proxy_control *control, uint64_t now_ms);

/* Returns the size, in bytes, of the largest value for a key of 'key_size' bytes. */
uint32_t proxy_control_value_size_max(const struct proxy_control *control, uint32_t key_size);

uint32_t proxy_control_partition_count(const struct proxy_control *control);
bool proxy_control_has_slots(const struct proxy_control *control);

#endif
