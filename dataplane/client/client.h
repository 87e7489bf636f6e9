/* SPDX-License-Identifier: BSD-3-Clause */
/* The handle of a client: what all its parts share. Nothing here is for applications; they include
 * godwit.h.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_H
#define DATAPLANE_CLIENT_CLIENT_H

#include "dataplane/client/client_address.h"
#include "dataplane/client/client_collect.h"
#include "dataplane/client/client_denial.h"
#include "dataplane/client/client_hold.h"
#include "dataplane/client/client_known.h"
#include "dataplane/client/client_login.h"
#include "dataplane/client/client_map.h"
#include "dataplane/client/client_operation.h"
#include "dataplane/client/client_request.h"
#include "dataplane/client/client_seeds.h"
#include "dataplane/client/client_segment.h"
#include "dataplane/client/client_session.h"
#include "dataplane/client/client_socket.h"
#include "dataplane/client/client_transfer.h"
#include "dataplane/client/client_values.h"
#include "dataplane/client/client_world.h"
#include "dataplane/client/godwit.h"

#define CLIENT_BUCKET_COUNT 256u

/* How large values are, so that as many reads share a datagram as their replies will fit. In 1/16 bytes. */
struct client_value_sizes {
	int32_t mean;
	int32_t deviation; /* mean distance from it */
	bool is_known;
	bool has_read; /* what was written counts until something is read */
};

/* A ping under way. */
struct client_ping {
	struct node_address address; /* port 0 = any seed */
	uint64_t token;
	uint32_t sequence; /* of the last attempt: 1 + microseconds since 'begun_us'; 0 = no ping */
	uint64_t begun_us;
	uint64_t sent_us;     /* the last attempt, then the one that was answered */
	uint64_t answered_us; /* 0 = not yet */
};

struct godwit {
	struct client_world world;
	uint64_t now_us; /* when the present call began */
	/* The socket was last emptied at this time, so what it has now has arrived later. */
	uint64_t drained_us;
	uint64_t timeout_us;
	uint64_t connect_timeout_us;
	uint64_t retry_interval_us;
	uint32_t in_flight_max;
	uint32_t pending_max;
	uint32_t early_us; /* New operations get this. */

	struct client_socket socket;
	struct client_joiner *joiner;
	uint32_t cut_number; /* of the next datagram in segments */
	struct client_known known;
	struct client_seeds seeds;
	struct client_login login;
	struct client_denials denials;
	uint32_t greeted;  /* seeds and nodes so far, to go on from there */
	uint64_t heard_us; /* when a server answered last */
	/* The handle continues the search of one that has failed to open. */
	bool is_resumed;
	/* It greets the seeds and the known nodes from this position on. */
	uint32_t greeted_first;

	struct client_session *buckets[CLIENT_BUCKET_COUNT]; /* all sessions by address */
	struct client_session_list active;
	struct client_map map;
	struct client_map_fetch fetch;

	struct client_operation_list live;     /* all, by deadline */
	struct client_operation_list unrouted; /* those that wait for a map, or to ask again */
	uint64_t reroute_us;                   /* when the first of them is due */
	uint32_t pending;
	struct client_request_list outbox;
	struct client_hold hold;
	/* A request could not be allocated, and is tried again at this time. */
	uint64_t allocate_again_us;
	uint32_t charged;                      /* of socket.room, by all requests */
	struct client_value_sizes value_sizes; /* of what was read lately, or written before that */

	struct client_transfer_list transfers; /* in the order of their turns */
	/* These transfers have waited until they were late. The newest comes first. */
	struct client_transfer_list late_transfers;
	struct client_transfer_list active_transfers;
	struct client_duration transfer_duration;
	struct client_excess excess;
	struct client_guess guess;
	uint32_t transfers_active;
	uint32_t parts_max;     /* under way for each value; 0 without client_transfer_follow_progress() */
	uint32_t upload_number; /* of the last one */

	struct client_collector collector;
	struct client_ping ping;
	struct client_values values; /* of the last blocking call */
	size_t blocked;              /* operations the present blocking call waits for */
	bool is_in_callback;
	bool saw_foreign_version;
	bool is_refused; /* the last handshake that has ended was refused */
	uint64_t refused_ticket_us; /* The first ticket that was refused in a row was fetched then. */
	bool has_copies; /* a node has said so: a partition without an owner may soon have one */
	struct godwit_stats stats;
	struct client_spares spares;
};

/* Returns how long the present call may last. A handle without a map may still be opening. */
static inline uint64_t client_call_us(const struct godwit *client)
{
	return client->map.partition_count == 0 && client->connect_timeout_us < client->timeout_us
		       ? client->connect_timeout_us
		       : client->timeout_us;
}

static inline bool client_has_time(const struct godwit *client,
				   const struct client_operation *operation,
				   struct client_demand demand)
{
	return operation->deadline_us >=
	       client->now_us + operation->early_us +
		       client_demand_us(demand, client->timeout_us - operation->early_us);
}

/* godwit_open() in a world of the caller's. */
enum godwit_status client_open(struct godwit **client, const char *seeds,
			       const struct godwit_options *options,
			       const struct client_world *world);

/* godwit_open_sealed() likewise; 'security' may be NULL. */
enum godwit_status client_open_sealed(struct godwit **client, const char *seeds,
				      const struct godwit_options *options,
				      const struct client_world *world,
				      struct godwit_security *security);

/* godwit_cluster_open() likewise. */
enum godwit_status client_open_in(struct godwit **client, struct godwit_cluster *cluster,
				  const struct godwit_options *options,
				  const struct client_world *world);

/* Each call that may send begins with this. It reads the clock, and takes over what other handles
 * have learned. In a child process it ends what the parent had under way, and opens a new socket.
 */
void client_begin_call(struct godwit *client);

/* Accepts an operation like godwit_submit(). That of a blocking call counts in client->blocked. */
enum godwit_status client_submit(struct godwit *client, const struct godwit_operation *wanted,
				 const struct client_caller *caller);

/* Queues 'operation', which is in no queue and no request, where it is routed to; without a route
 * it waits.
 */
void client_route(struct godwit *client, struct client_operation *operation);
/* The same, not before 'not_before_us'. */
void client_route_later(struct godwit *client, struct client_operation *operation,
			uint64_t not_before_us);

/* Asks, before all that is queued for 'session', whether the key of 'question' exists: the answer only shows
 * that its node is reached. It does nothing while the session has a probe, or has just had one.
 */
void client_probe(struct godwit *client, struct client_session *session,
		  const struct client_operation *question);

/* Takes 'operation' out of the queue or request it is in. */
void client_detach(struct godwit *client, struct client_operation *operation);

/* Detaches 'operation', hands over 'result', frees it. Only while godwit_process(), a blocking call
 * or godwit_close() runs.
 */
void client_complete(struct godwit *client, struct client_operation *operation,
		     const struct godwit_result *result);
/* The same with nothing but a status. */
void client_complete_status(struct godwit *client, struct client_operation *operation,
			    enum godwit_status status);
/* The same with GODWIT_UNKNOWN if the operation may have changed its item, and otherwise with GODWIT_CLOSED. */
void client_cancel(struct godwit *client, struct client_operation *operation);
/* Settles that 'operation' ends with 'status'; the next client_process() completes it. */
void client_complete_later(struct godwit *client, struct client_operation *operation,
			   enum godwit_status status);

/* Sends a datagram that belongs to no request; it may be lost. */
void client_send(struct godwit *client, struct node_address address, const uint8_t *bytes,
		 size_t size);

/* Sends what is queued, as far as the flight limits and client_hold.h allow. */
void client_flush(struct godwit *client);

/* One round of everything godwit_process() does. */
void client_process(struct godwit *client);

/* Waits for a datagram or what is due, at most until 'deadline_us', then processes. */
void client_wait(struct godwit *client, uint64_t deadline_us);

/* The present time, also noted in client->now_us. */
uint64_t client_now_us(struct godwit *client);

#endif
