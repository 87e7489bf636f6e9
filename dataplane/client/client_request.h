/* SPDX-License-Identifier: BSD-3-Clause */
/* One datagram of operations, from its building to the verdict on each of them. */
#ifndef DATAPLANE_CLIENT_CLIENT_REQUEST_H
#define DATAPLANE_CLIENT_CLIENT_REQUEST_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "dataplane/client/client_session.h"

/*                   sent                answer
 *     OUTBOX ---------------> FLIGHT ------------> resolved
 *       ^                     | | | RETRY
 *       |      silence        | | +------> WAITING ---- the time is over --+
 *       +---------------------+ | a later one is answered                  |
 *       |                       +--------> OVERTAKEN -- no answer in time -+
 *       +------------------------------------------------------------------+
 *
 *     any of them -- session forgotten, a write was sent --> ORPHAN: a late answer counts,
 *                                                            nothing is sent
 *
 * The same sequence and bytes, but for map_version, are sent each time. The exception is a write that has turned out too long
 * for the path. A fence takes its place: a short write without effect, under the same sequence. A node executes one datagram of a
 * sequence, so it either repeats its reply to the write, or answers the fence, and then the write can be sent anew.
 */
enum client_request_place {
	CLIENT_REQUEST_OUTBOX,
	CLIENT_REQUEST_FLIGHT,
	CLIENT_REQUEST_OVERTAKEN,
	CLIENT_REQUEST_WAITING,
	CLIENT_REQUEST_ORPHAN,
};

struct client_request {
	TAILQ_ENTRY(client_request) link;
	struct client_session *session; /* that it is sent in */
	struct client_session *owner; /* whose queue it was made of; see client_session_carrier() */
	enum client_request_place place;
	uint32_t session_id;
	uint64_t token;
	uint32_t sequence;
	uint32_t stamp; /* in a sealed session; each transmission has the same */
	uint32_t transmissions; /* that the kernel took */
	uint64_t first_sent_us;
	uint64_t orphaned_us;   /* when its silent node was first missing from the map; 0 = never */
	uint64_t sent_us;       /* the last one */
	uint64_t due_us;        /* WAITING, ORPHAN; CLIENT_FOREVER = the next session decides */
	uint32_t early_us;      /* the least of its operations */
	bool has_value;         /* in its reply */
	bool has_write;
	bool is_fence;
	uint32_t reply_size_max;
	uint32_t frames;             /* that it is charged for */
	uint32_t weight;             /* its part of the session's congestion window */
	struct client_segments *cut; /* NULL unless it is long */
	/* The request is one long write, and 'bytes' has only its header. */
	bool is_long_write;
	uint32_t charge; /* its part of the client's 'charged' */
	uint32_t op_count;
	uint32_t live_count;                  /* operations not yet resolved */
	uint64_t kept_bytes_before;           /* the session's kept_bytes when this one was made */
	uint32_t size;                        /* of 'bytes' */
	struct client_operation **operations; /* NULL for one that is resolved */
	uint8_t *opcodes;
	/* A long request has only its header here. */
	uint8_t *bytes;
};

/* Takes as many operations from the front of the owner's queue as fit one datagram into a new
 * request in the outbox, numbered by the carrier's next sequence. Operations that can fit none end
 * with GODWIT_TOO_LARGE. It stops at an operation that has less time than 'demand' says, unless
 * that continues earlier work. False: no request was made.
 */
bool client_request_build(struct godwit *client, struct client_session *owner,
			  struct client_session *carrier, struct client_demand demand);

/* Sends the outbox as far as the kernel takes it. */
void client_request_flush(struct godwit *client);

/* Routes anew what was sent in 'session' and cannot be answered there: the node has a successor, or the path is too narrow. */
void client_request_review_all(struct godwit *client, struct client_session *session);

/* The same for one request, which otherwise goes back into the outbox. */
void client_request_send_again(struct godwit *client, struct client_request *request);

/* Judges the reply of 'op_count' operations in 'body'. False: malformed, nothing changed. Else
 * 'request' may be gone.
 */
bool client_request_resolve(struct godwit *client, struct client_request *request, uint8_t op_count,
			    const uint8_t *body, size_t body_size);

/* The server forgot the request's session. 'is_refused': it said so of this request. What was
 * certainly not executed is routed anew; other writes are left as an orphan until the next session
 * tells more, or are completed with GODWIT_UNKNOWN when it has.
 */
void client_request_orphan(struct godwit *client, struct client_request *request, bool is_refused);

/* The session is open again. Its node was started again at 'begin_us' or earlier (CLIENT_FOREVER: not known): it never
 * knew the old session, so what was first sent after that was certainly not executed, and is routed anew.
 * Of other orphans, those that were refused end with GODWIT_UNKNOWN.
 */
void client_request_judge_orphans(struct godwit *client, struct client_session *session,
				  uint64_t begin_us);

/* Gives up on an orphan. */
void client_request_abandon(struct godwit *client, struct client_request *request);

/* Takes 'operation' out of its request, and destroys the request with its last one. A request that was not sent yet will be
 * sent without it.
 */
void client_request_detach(struct godwit *client, struct client_operation *operation);

/* Moves the reads that are queued for several idle workers of a node to one of them, as far as they
 * fit one datagram. So a small batch takes one for each node, and a large one reaches all workers.
 */
void client_request_gather(struct godwit *client);

#endif
