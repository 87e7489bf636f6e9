/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides whether a cluster client gets MOVED, and to which node. When in doubt, this node carries
 * the command out itself.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_redirect.h"

#include "dataplane/front/front_dialect.h"

/* A client counts as unable to follow MOVED if it keeps asking for one hash slot for CIRCLE_MS,
 * with no pause over CIRCLE_PAUSE_MS.
 */
#define CIRCLE_MS 5000u
#define CIRCLE_PAUSE_MS 500u

static const struct client_endpoint *endpoint_of(const struct front_session *session, uint16_t node)
{
	return &front_route(session->host)->contacts[node].endpoints[session->is_tls];
}

/* Returns whether the client can be sent to 'node'. Another node with this node's address is ruled
 * out, because the client would come back for ever.
 */
bool resp_redirect_may_name(const struct front_session *session, uint16_t node)
{
	const struct route_table *route = front_route(session->host);
	const struct client_endpoint *endpoint = endpoint_of(session, node);

	return node == route->self ||
	       (endpoint->port != 0 && front_reaches_node(session->host, node) &&
		!client_endpoint_equals(endpoint, endpoint_of(session, route->self)));
}

/* Returns the member that stands in for owners without a port for cluster clients: the usable one
 * with the lowest id. All members must choose the same, or a client that scans every node would
 * list keys several times.
 */
static uint16_t find_stand_in(const struct front_session *session)
{
	const struct route_table *route = front_route(session->host);
	uint16_t found = route->self;

	for (uint16_t node = 0; node < route->node_count; node++) {
		if (route->contacts[node].id < route->contacts[found].id &&
		    resp_redirect_may_name(session, node))
			found = node;
	}
	return found;
}

uint16_t resp_redirect_node_of(const struct front_session *session, uint32_t partition)
{
	const struct route_table *route = front_route(session->host);
	const uint16_t owner = route->owners[partition];

	if (owner == route->self || owner == WIRE_MAP_NO_OWNER)
		return route->self;
	if (endpoint_of(session, owner)->port == 0)
		return find_stand_in(session);
	return resp_redirect_may_name(session, owner) ? owner : route->self;
}

struct client_endpoint resp_redirect_endpoint(const struct front_session *session, uint16_t node)
{
	struct client_endpoint endpoint = *endpoint_of(session, node);

	if (endpoint.host[0] == '\0')
		node_address_format_host(&session->server, endpoint.host);
	return endpoint;
}

/* Returns whether the session's WATCH or transaction forbids a MOVED. A transaction stays at the
 * node that has taken its first key.
 *
 * php-redis and node-redis cannot repeat a transaction elsewhere, so a move must not cause a MOVED
 * within theirs. php-redis sends it command by command. node-redis connects when it reads the map,
 * so its connection is older than any move that it has missed. But a transaction must not overtake
 * a command of its hash slot that was just redirected, and that its client is yet to repeat.
 */
static bool is_bound_to_node(const struct resp_session *session, uint32_t hash_slot,
			     uint64_t settled_ms)
{
	const bool may_overtake =
		front_now_ms(session->front.host) - session->circle.last_ms <= CIRCLE_PAUSE_MS &&
		(session->circle.slot_bits >> hash_slot % 64 & 1);

	return session->watch.key_size > 0 ||
	       (resp_in_transaction(session) &&
		(session->transaction.first || session->is_stepwise ||
		 (session->opened_ms < settled_ms && !may_overtake)));
}

/* Notes a redirection. Returns true, for the rest of the connection, once the client has been
 * redirected for one hash slot for CIRCLE_MS.
 *
 * php-redis 5 gives a node up when it is down. If that node returns, the client asks another one,
 * is redirected, and repeats this without end. A client with a time-out under CIRCLE_MS stops by
 * itself, which is better, because it then connects again.
 */
static bool goes_in_circles(struct resp_circle *circle, uint32_t hash_slot, uint64_t now_ms)
{
	if (circle->lasted_ms >= CIRCLE_MS)
		return true;
	if (now_ms - circle->last_ms > CIRCLE_PAUSE_MS)
		circle->slot_bits = 0;
	if (hash_slot != circle->hash_slot || circle->slot_bits == 0)
		circle->lasted_ms = 0;
	else
		circle->lasted_ms += (uint32_t)(now_ms - circle->last_ms);
	circle->hash_slot = hash_slot;
	circle->slot_bits |= UINT64_C(1) << hash_slot % 64;
	circle->last_ms = now_ms;
	return false;
}

static __rte_noinline struct resp_reply redirect(struct resp_session *session, uint32_t hash_slot,
						 uint32_t partition)
{
	struct front_session *front = &session->front;
	const struct front_host *host = front->host;
	const uint16_t node = resp_redirect_node_of(front, partition);
	const uint64_t settled_ms =
		front_route(host)->histories[partition].epoch_learned_ms + RESP_REDIRECT_AFTER_MS;
	struct client_endpoint endpoint;
	struct resp_reply reply;

	if (node == front_route(host)->self ||
	    (front_now_ms(host) < settled_ms && !front_is_owner_confirmed(host, partition)) ||
	    is_bound_to_node(session, hash_slot, settled_ms) ||
	    goes_in_circles(&session->circle, hash_slot, front_now_ms(host)))
		return resp_nothing();
	endpoint = resp_redirect_endpoint(front, node);
	reply = resp_line(front->host, RESP_ERROR, "MOVED %u %s:%u", hash_slot, endpoint.host,
			  endpoint.port);
	reply.refusal = FRONT_REFUSAL_KINDS;
	front_count(front->counters, RESP_COUNT_REDIRECTIONS);
	return reply;
}

static uint32_t slot_of(struct resp_word key)
{
	return wire_slot_of(key.at, key.size);
}

struct resp_reply resp_redirect_judge(struct resp_session *session,
				      const struct resp_command *command)
{
	const struct route_table *route = front_route(session->front.host);
	const struct resp_key_words keys = resp_command_key_words(command);
	uint32_t hash_slot, partition;

	/* WATCH is never redirected, because this node could then still run the transaction,
	 * without watching the key.
	 */
	if (keys.first == 0 || command->rule->verb == RESP_WATCH)
		return resp_nothing();
	hash_slot = slot_of(command->words[keys.first]);
	for (int32_t i = keys.first + keys.step; i <= keys.last; i += keys.step) {
		if (slot_of(command->words[i]) != hash_slot)
			return resp_error("CROSSSLOT Keys in request don't hash to the same slot");
	}
	partition = wire_slot_partition(hash_slot, route->partition_count);
	return likely(route_is_own(route, partition)) ? resp_nothing()
						      : redirect(session, hash_slot, partition);
}
