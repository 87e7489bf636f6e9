/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets ordered operations share a datagram, and reserves busy keys at their owners. Operations
 * share a datagram only if a failover cannot change their order.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#include "dataplane/proxy/proxy.h"

#include "dataplane/core/request_local.h"
#include "dataplane/proxy/proxy_ask.h"
#include "dataplane/wire/wire_opcode.h"

static_assert(PROXY_DATAGRAM_OPERATIONS_MAX <= WIRE_OPTIONS_OPERATIONS_MAX, "each has a bit");

static uint32_t partition_of(const struct proxy *proxy, uint32_t hash)
{
	return hash & (proxy->world.shared->partition_count - 1);
}

/* ---- followers ---- */

void proxy_allow_followers(struct proxy *proxy, void (*put_back)(struct proxy_request *request))
{
	proxy->put_back = put_back;
}

/* Whether an operation keeps its order if it joins the datagram of the request in 'lead'. A backup
 * gets the writes of one partition in order, so after a failover the first ones of a datagram are
 * applied and the others are not. That does not hold across partitions, and a read that is repeated
 * then would see later writes. Without copies, reads stay out of datagrams that may be repeated,
 * because an owner remembers only so many bytes of replies. Reads of one key keep their order.
 */
static bool keeps_order(const struct proxy *proxy, struct proxy_lead lead, bool is_write)
{
	const bool are_writes = is_write && lead.request->is_write;

	if (lead.request->marks & PROXY_MARK_ANY_WORKER)
		return !is_write && lead.hash == lead.follower_hash;
	if (route_of(proxy)->keeps_copies)
		return are_writes &&
		       partition_of(proxy, lead.hash) == partition_of(proxy, lead.follower_hash);
	return are_writes || lead.request->datagram->destination == TO_SELF;
}

bool proxy_follow(struct proxy *proxy, struct proxy_lead lead, struct proxy_request *request,
		  const struct wire_request_op *op)
{
	struct proxy_datagram *datagram = lead.request->datagram,
			      *kept = op ? NULL : request->datagram;
	struct wire_request_op kept_op;

	if (!op) {
		kept_op = proxy_operation_of(request);
		op = &kept_op;
	}
	/* A request that was put back would be refused again behind a datagram that is under way. */
	if (!datagram->takes_followers || (kept && datagram->is_sent) ||
	    !keeps_order(proxy, lead, wire_opcode_rule(op->opcode)->is_write) ||
	    !proxy_ask_behind(proxy, datagram, partition_of(proxy, lead.follower_hash), request,
			      op))
		return false;
	request->marks |= PROXY_MARK_FOLLOWS;
	request->marks |= lead.request->marks & PROXY_MARK_ANY_WORKER;
	/* The first operation of a continuation is a follower without a bit. */
	if (request->datagram == datagram)
		datagram->options |= 1u << (datagram->count - 1);
	if (kept)
		proxy_release(proxy, kept);
	return true;
}

/* ---- reservations ---- */

void proxy_reservation_begin(struct proxy *proxy, struct proxy_reservation *reservation)
{
	assert(reservation->options == 0);
	reservation->options =
		wire_options_reserving((uint32_t)proxy_draw(proxy), reservation->level);
}

/* Tells the owner that a reservation has ended. The answer is dropped, because no datagram has the
 * sequence 0. If the message is lost, the reservation times out.
 */
static void send_end(struct proxy *proxy, const struct wire_request_op *op, uint32_t options)
{
	const struct proxy_world *world = &proxy->world;
	const uint32_t partition =
		partition_of(proxy, core_key_hash(proxy->world.shared, op->key, op->key_size));
	uint8_t bytes[WIRE_HEADER_SIZE + WIRE_REQUEST_OP_SIZE + WIRE_KEY_SIZE_MAX] = { 0 };
	const uint8_t *end = wire_request_op_write(bytes + WIRE_HEADER_SIZE, op);
	const struct request_local request = {
		.worker = world->shared->worker_of[partition],
		.port = request_local_port(world->index),
		.size = (uint16_t)(end - bytes),
		.datagram = bytes,
		.header = { .kind = WIRE_REQUEST,
			    .op_count = 1,
			    .token = proxy->token,
			    .map_version = options },
	};
	struct rte_mbuf *mbuf = request_local_packet(world->shared, &request);

	if (mbuf)
		world->send(world->context, mbuf, request.worker);
}

void proxy_reservation_end(struct proxy *proxy, struct proxy_reservation *reservation,
			   const uint8_t *key, uint16_t key_size)
{
	const struct wire_request_op op = { .opcode = WIRE_EXISTS,
					    .key = key,
					    .key_size = key_size };

	if (reservation->options != 0)
		send_end(proxy, &op, proxy_reservation_last_options(reservation));
	proxy_reservation_forget(reservation);
}

bool proxy_reservation_ask(struct proxy *proxy, const struct proxy_reservation *reservation,
			   struct proxy_request *request, const struct wire_request_op *op)
{
	if (!proxy_ask_alone(proxy, request, op, 0))
		return false;
	proxy_request_set_options(request, request->is_write
						   ? proxy_reservation_last_options(reservation)
						   : reservation->options);
	return true;
}

/* Sets the options of the request's own datagram. A request for a partition that does not answer
 * has no such datagram, and is never sent.
 */
void proxy_request_set_options(struct proxy_request *request, uint32_t options)
{
	if (request->is_alone)
		request->datagram->options = options;
}
