/* SPDX-License-Identifier: BSD-3-Clause */
/* One server port as the client talks to it: its handshake, the operations queued for it, the
 * datagrams in flight.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_SESSION_H
#define DATAPLANE_CLIENT_CLIENT_SESSION_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "dataplane/client/client_address.h"
#include "dataplane/client/client_backoff.h"
#include "dataplane/client/client_key.h"
#include "dataplane/client/client_operation.h"
#include "dataplane/client/client_overload.h"
#include "dataplane/client/client_pace.h"
#include "dataplane/client/client_path.h"
#include "dataplane/client/client_series.h"
#include "dataplane/wire/wire_codec.h"

struct godwit;
struct client_request;

/* Sequences in flight never span more than this, so that the oldest is always inside the server's
 * replay window.
 */
#define CLIENT_SPAN_MAX 512u

TAILQ_HEAD(client_request_list, client_request);
TAILQ_HEAD(client_session_list, client_session);

/* clang-format off */
/*          start              challenge             granted
 *   IDLE ----------> GREETING ----------> PROVING -----------> OPEN
 *    ^                |    ^                |                   |
 *    +-- not needed --+    +-- unanswered --+                   |
 *    +---------- NEED_HELLO, or it is worn ---------------------+
 */
/* clang-format on */
enum client_session_state {
	CLIENT_SESSION_IDLE,
	CLIENT_SESSION_GREETING, /* HELLO sent */
	CLIENT_SESSION_PROVING,  /* HELLO with the challenge sent */
	CLIENT_SESSION_OPEN,
};

struct client_session {
	TAILQ_ENTRY(client_session) active_link;
	struct client_session *next_of_bucket;
	struct node_address address;
	enum client_session_state state;
	bool is_active; /* in the client's list of sessions that have anything to do */
	bool is_wanted; /* the handshake is needed though nothing is queued */

	/* The handshake. */
	uint64_t nonce;
	uint64_t challenge;
	uint64_t hello_sent_us;
	uint32_t hello_count;    /* sent in the present state */
	uint64_t hello_first_us; /* when the first of them was */
	uint64_t greeting_us;    /* how long the challenge took to come */

	/* Of a sealed handle. */
	struct client_key key;
	uint64_t ticket_us; /* when the ticket of the key was fetched */
	uint64_t stamp_us;  /* the key's stamp is of this time or later; a reply may have waited for long */
	bool is_renewing;   /* the handshake replaces a session that is worn */
	/* The node has refused the login's new secret, so the session has the ticket of the former one. */
	bool has_former_ticket;
	/* The refused ticket was fetched at this time. The node is offered the next one. */
	uint64_t refused_us;

	/* While its address was never reached: see client_session_carrier(). */
	bool is_unreached;
	bool is_carried_well; /* an answer has come that way */
	uint64_t greet_after_us;
	uint64_t probe_after_us; /* the next read that finds out whether writes may be sent */

	uint64_t tried_us; /* when its node last refused or was silent, or was asked for that reason; 0 = never */

	uint64_t used_us;     /* when it last had anything to do, or gave a map; 0 = never */
	uint64_t routed_map;  /* the number of the last map that had a route to it */

	/* What the server granted. */
	uint32_t id;
	uint64_t token;
	uint64_t boot_id;   /* 0 = no session was ever granted */
	uint32_t node_ipv4; /* the alias of the node's address in the map; 0 = not told */
	uint32_t cluster_tag;
	/* Its node may be of another cluster than the handle's: see client_known.h. */
	bool is_outdated;
	bool has_slots;     /* Its node places keys by wire_slot.h. */
	/* Its node has said WIRE_HELLO_HAS_ROOM. */
	bool has_room;
	/* Its node has said WIRE_HELLO_SHARES_READS. */
	bool shares_reads;
	uint32_t datagram_size_max;
	uint32_t long_size_max; /* of a write, or the reply to a read; at least datagram_size_max */
	uint32_t value_size_max;
	uint32_t large_value_size_max; /* of a value in parts; 0 = none may be */
	uint32_t span_max;
	uint16_t worker_count;

	struct client_pace pace;
	struct client_backoff backoff;
	struct client_overload overload;
	struct client_path path;
	struct client_series series;
	/* A long request or reply last arrived at this time. */
	uint64_t long_passed_us;
	/* Reads and writes share no request until this time: see client_session_part_reads(). */
	uint64_t parted_until_us;
	uint64_t short_until_us; /* see client_segment_suspect(); 0 = datagrams may be long */

	struct client_operation_list queue; /* not yet in a datagram */
	/* The queue ends with its late operations, from this one on. NULL means that it has none. */
	struct client_operation *first_late;
	uint32_t queue_count;
	uint32_t queue_writes; /* of those */
	uint32_t queue_bytes;
	uint32_t uploads; /* whose turn has come */

	uint32_t next_sequence;
	uint32_t oldest_sequence; /* none before it is outstanding */
	uint64_t kept_bytes;      /* the server keeps of all requests' replies so far, at most */
	uint32_t outstanding;     /* requests in the ring */
	struct client_request **ring;       /* by sequence modulo CLIENT_SPAN_MAX */
	struct client_request_list flight;  /* sent; the one sent longest ago first */
	struct client_request_list overtaken; /* a later one was answered; likewise */
	struct client_request_list waiting; /* the server asked to wait; the one due first first */
	struct client_request_list orphans; /* writes of a session the server forgot; likewise */
	uint32_t flying;        /* the weight of the requests in the outbox and in 'flight' */
	uint32_t losses_in_row; /* time-outs since the last answer */
	uint64_t quiet_since_us; /* the last answer or time-out */
};

/* Returns whether the session has lost no datagram lately. A loss shrinks its window for a while. */
static inline bool client_session_is_lossless(const struct client_session *session)
{
	return session->losses_in_row == 0 && session->pace.window == session->pace.window_max;
}

/* The session with the port at 'address', made if it is new. NULL without memory. It lives as long
 * as the client.
 */
struct client_session *client_session_find(struct godwit *client, struct node_address address);
/* The same, but NULL if it is new. */
struct client_session *client_session_lookup(const struct godwit *client,
					     struct node_address address);
void client_session_destroy_all(struct godwit *client);

/* Tells the server that an open session is over, by one datagram, which may be lost. The server then forgets the
 * session's writes, so none of them may be outstanding or being queried.
 */
void client_session_leave(struct godwit *client, struct client_session *session);

/* Tells all servers that their sessions are over: a datagram each, which may be lost. */
void client_session_leave_all(struct godwit *client);

/* Ends the handshakes that have sent no proof yet, and the sessions that these were to replace.
 * Returns whether a proof has no answer yet, so that its node may have granted a session.
 */
bool client_session_end_greetings(struct godwit *client);

/* Starts the handshake unless one is under way or done. */
void client_session_start(struct godwit *client, struct client_session *session);

/* Who sends what is queued for 'session': itself, or, when the address that the map names was never reached from
 * here (it is behind a relay, or a published port), the node that gave the map: it forwards the requests to their owner.
 * Writes go that way once an answer has come by it, so that none is in doubt because the owner is gone. What was sent
 * stays with the session it was sent in.
 */
struct client_session *client_session_carrier(const struct godwit *client,
					      struct client_session *session);

/* Whether writes that are queued for 'session' may be sent by 'carrier'. Not while nobody answers there, nor when no node has answered for a
 * while: the one that the map names may have been stopped since. What is not sent is not in doubt, and goes where the partition is then. A read
 * is sent to find out. A sealed session also needs a recent stamp, which the answer to that read brings.
 */
bool client_session_may_write(const struct godwit *client, const struct client_session *session,
			      const struct client_session *carrier);

/* Notes that a request with a write got no answer. A node holds such a reply while the write's replica
 * is silent, so for a while the session's reads travel apart from its writes, and may pass them.
 */
void client_session_part_reads(const struct godwit *client, struct client_session *session);

/* If the node has a queue instead, further datagrams would only lengthen it. */
static inline bool client_session_is_parted(const struct client_session *session, uint64_t now_us)
{
	return now_us < session->parted_until_us && !client_overload_sees_queue(&session->overload);
}

/* Queues 'operation', which is nowhere else; before all others. */
void client_session_enqueue_first(struct godwit *client, struct client_session *session,
				  struct client_operation *operation);

/* Queues 'operation', which is nowhere else. */
void client_session_enqueue(struct godwit *client, struct client_session *session,
			    struct client_operation *operation);

/* Takes 'operation' out of the session's queue. */
void client_session_unqueue(struct client_session *session, struct client_operation *operation);

/* Numbers 'request' by the next sequence and keeps it in the ring; the opposite. */
void client_session_admit(struct client_session *session, struct client_request *request);
void client_session_release(struct client_session *session, struct client_request *request);

/* Makes requests of what is queued and puts them into the outbox, as far as the flight limits
 * allow. 'only_full': leaves operations that would not fill a datagram.
 */
void client_session_fill(struct godwit *client, struct client_session *session, bool only_full);

/* Takes in a HELLO_REPLY or a REPLY from the session's address; false when it is not the answer to
 * anything asked.
 */
bool client_session_on_hello_reply(struct godwit *client, struct client_session *session,
				   const struct wire_header *header, const uint8_t *body,
				   size_t body_size, bool is_trusted);
bool client_session_on_reply(struct godwit *client, struct client_session *session,
			     const struct wire_header *header, const uint8_t *body,
			     size_t body_size);

/* The same for a REPLY that has reached a sealed handle in clear. */
bool client_session_on_hint(struct godwit *client, struct client_session *session,
			    const struct wire_header *header);

/* Returns whether a timeout may send a datagram to the session's node now, and then counts that. */
bool client_session_may_repeat(struct godwit *client, struct client_session *session);

/* Sends a MAP_REQUEST or a GOODBYE, sealed if the handle is. It may be lost. */
void client_session_send(struct godwit *client, struct client_session *session,
			 const uint8_t *bytes, size_t size);

/* Begins the handshakes anew that have waited for the ticket, and lets the sessions of old ones be renewed. */
void client_session_use_new_ticket(struct godwit *client);

/* Does what is due: handshakes, repetitions. Removes the session from the active list when nothing
 * is left to do.
 */
void client_session_tick(struct godwit *client, struct client_session *session);
/* When client_session_tick is to be called next, CLIENT_FOREVER if never. What is queued
 * waits at least until 'send_us'.
 */
uint64_t client_session_due_us(const struct godwit *client, struct client_session *session,
			       uint64_t send_us);

/* Asks the node of an open session whether its cluster has copies by now. */
void client_session_ask_features(struct godwit *client, struct client_session *session);

#endif
