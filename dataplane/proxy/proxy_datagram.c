/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds the proxy's state and its datagrams. It transmits them through a worker of this node, and
 * frees each when its last request has ended.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#include "dataplane/proxy/proxy_datagram.h"

#include <errno.h>
#include <rte_branch_prediction.h>
#include <stdlib.h>
#include <sys/param.h>

#include "dataplane/core/core_outbox.h"
#include "dataplane/core/request_local.h"
#include "dataplane/transport/transport_peer_room.h"
#include "dataplane/transport/transport_segment_cut.h"
#include "dataplane/wire/wire_options.h"
#include "dataplane/wire/wire_partition.h"
#include "dataplane/worker/core_loop.h"
#include "dataplane/worker/request_dispatch.h"

/* ---- the thread ---- */

uint64_t proxy_now_ms(const struct proxy *proxy)
{
	return *proxy->world.now_ms;
}

uint32_t proxy_datagram_size(const struct proxy *proxy)
{
	return route_datagram_size(route_of(proxy), proxy->world.shared->datagram_size_max);
}

bool proxy_fits(const struct proxy *proxy, const struct wire_request_op *op)
{
	uint32_t room = proxy_datagram_size(proxy) - WIRE_HEADER_SIZE;

	return wire_request_op_size(op) <= room && WIRE_REPLY_OP_SIZE + op->value_size <= room &&
	       op->value_size <= proxy->world.shared->value_size_max;
}

static void send_by_core(void *context, struct rte_mbuf *mbuf, uint32_t dispatcher)
{
	struct core *core = context;

	core->calm_until_ms = 0;
	/* The transmit queue needs room for two frames: the packet, and a request for a neighbour's
	 * address.
	 */
	if (unlikely(core->tx_count + 2 > CORE_TX_MAX || segment_series_is_full(core)))
		core_transmit(core);
	if (dispatcher != core->index)
		core_hand_over(core, mbuf, &core_mail(mbuf)->view, MAIL_REQUEST, dispatcher);
	else
		request_dispatch(core, mbuf, &core_mail(mbuf)->view);
}

static void flush_core(void *context)
{
	request_flush(context);
}

struct proxy_world proxy_world_of(struct core *core)
{
	return (struct proxy_world){ .shared = core->shared,
				     .route = &core->route,
				     .now_ms = &core->now_ms,
				     .raw_ms = &core->raw_ms,
				     .index = core->index,
				     .counters = &core->counters,
				     .send = send_by_core,
				     .flush = flush_core,
				     .context = core };
}

/* ---- creating and destroying ---- */

uint64_t proxy_draw(struct proxy *proxy)
{
	uint64_t token = prng_next(&proxy->random) & ~WIRE_TOKEN_IS_SHARED;

	return token ? token : 1;
}

struct proxy_token proxy_borrow_token(struct proxy *proxy)
{
	if (proxy->spare_count == 0)
		return (struct proxy_token){ .token = proxy_draw(proxy) };
	return proxy->spare_tokens[--proxy->spare_count];
}

void proxy_return_token(struct proxy *proxy, struct proxy_token token)
{
	if (proxy->spare_count < RTE_DIM(proxy->spare_tokens))
		proxy->spare_tokens[proxy->spare_count++] = token;
}

void proxy_add_datagram(struct proxy *proxy)
{
	if (proxy->free || proxy->made_count == DATAGRAMS_MAX)
		return;
	proxy->free = &proxy->datagrams[proxy->made_count];
	proxy->free->bytes = proxy->datagrams[0].bytes + proxy->made_count++ * proxy->datagram_size;
}

int proxy_create(struct proxy **result, const struct proxy_world *world, uint64_t seed,
		 proxy_request_done *done, void *context)
{
	size_t size = world->shared->datagram_size_max;
	struct proxy *proxy = calloc(1, sizeof(*proxy));
	/* Pages of this block become resident only when they are used. */
	uint8_t *bytes = calloc(DATAGRAMS_MAX, size);

	if (!proxy || !bytes) {
		free(proxy);
		free(bytes);
		return -ENOMEM;
	}
	proxy->world = *world;
	proxy->port_room = peer_room_of_port(world->shared->port);
	proxy->policy = is_control(proxy) ? PROXY_POLICY_CONTROL : PROXY_POLICY_PATIENT;
	proxy->done = done;
	proxy->context = context;
	prng_init(&proxy->random, seed);
	proxy->token = proxy_draw(proxy) | WIRE_TOKEN_IS_SHARED;
	proxy->datagrams[0].bytes = bytes;
	proxy->datagram_size = size;
	proxy_add_datagram(proxy);
	*result = proxy;
	return 0;
}

void proxy_destroy(struct proxy *proxy)
{
	if (!proxy)
		return;
	for (uint32_t i = 0; i < proxy->made_count; i++)
		rte_pktmbuf_free(proxy->datagrams[i].reply);
	free(proxy->probes);
	free(proxy->probe_keys);
	free(proxy->datagrams[0].bytes);
	free(proxy);
}

void proxy_release(struct proxy *proxy, struct proxy_datagram *datagram)
{
	if (--datagram->held > 0)
		return;
	if (unlikely(datagram->is_aside)) {
		proxy->aside_size -= datagram->claim.size;
		free(datagram);
		return;
	}
	rte_pktmbuf_free(datagram->reply);
	if (unlikely(datagram->has_borrowed))
		proxy_return_token(proxy, datagram->borrowed);
	if (proxy->keeping == datagram)
		proxy->keeping = NULL;
	proxy->used_count--;
	datagram->reply = NULL;
	datagram->next = proxy->free;
	proxy->free = datagram;
}

/* ---- sending ---- */

struct wire_request_op proxy_operation_of(const struct proxy_request *request)
{
	const struct proxy_datagram *datagram = request->datagram;
	struct wire_request_op op = { 0 };

	wire_request_op_read(datagram->bytes + request->at, datagram->bytes + datagram->size, &op);
	return op;
}

uint32_t proxy_partition_of(const struct proxy *proxy, const struct proxy_request *request)
{
	const struct wire_request_op op = proxy_operation_of(request);

	return core_partition_of(proxy->world.shared, op.key, op.key_size);
}

/* Returns the worker through which the datagram would leave the node. Every repetition takes the
 * same one.
 */
static uint32_t exit_worker(const struct proxy *proxy, const struct proxy_datagram *datagram)
{
	const struct core_shared *shared = proxy->world.shared;
	struct wire_request_op op;

	if (proxy->world.index < shared->worker_count)
		return proxy->world.index;
	op = proxy_operation_of(datagram->requests[0]);
	return shared->worker_of[core_partition_of(shared, op.key, op.key_size)];
}

/* Returns the core that dispatches this transmission. A core that is no worker cannot forward, so
 * it keeps only the first transmission of local reads.
 */
static uint32_t dispatcher_of(const struct proxy *proxy, const struct proxy_datagram *datagram,
			      uint32_t worker)
{
	if (unlikely(datagram->destination >> 24 == TO_READ_AT_OWNER >> 24))
		return datagram->destination & 0xff;
	return datagram->destination >> 24 == TO_SELF >> 24 && !datagram->is_sent &&
			       !is_control(proxy)
		       ? proxy->world.index
		       : worker;
}

static struct rte_mbuf *make_packet(const struct proxy *proxy,
				    const struct proxy_datagram *datagram, uint32_t worker)
{
	struct request_local request = {
		.worker = worker,
		.port = is_control(proxy) ? REQUEST_LOCAL_CONTROL
					  : request_local_port(proxy->world.index),
		.size = datagram->size,
		.datagram = datagram->bytes,
		.header = { .kind = WIRE_REQUEST,
			    .op_count = datagram->count,
			    .session_id = REQUEST_LOCAL_SESSION_ID,
			    .token = datagram->token,
			    .sequence = datagram->sequence,
			    .map_version = datagram->options },
		.is_lead = datagram->is_lead,
		.lead_distance = datagram->lead_distance,
	};

	if (unlikely(datagram->bytes[WIRE_HEADER_SIZE] == WIRE_PUT_PART)) {
		assert(datagram->count == 1);
		request.tail = datagram->requests[0]->part_bytes;
		request.tail_size =
			proxy_operation_of(datagram->requests[0]).value_size - WIRE_PUT_PART_SIZE;
	}
	return request_local_packet(proxy->world.shared, &request);
}

void proxy_transmit(struct proxy *proxy, struct proxy_datagram *datagram)
{
	uint32_t worker = exit_worker(proxy, datagram);
	uint32_t dispatcher = dispatcher_of(proxy, datagram, worker);
	struct rte_mbuf *mbuf = make_packet(proxy, datagram, worker);

	datagram->is_sent = true;
	datagram->sent_ms = proxy_now_ms(proxy);
	datagram->due_ms = datagram->sent_ms + datagram->interval_ms;
	datagram->interval_ms *= 2;
	if (datagram->interval_ms > REQUEST_LOCAL_REPEAT_MS_MAX)
		datagram->interval_ms = REQUEST_LOCAL_REPEAT_MS_MAX;
	if (unlikely(!mbuf))
		return;
	datagram->is_ambiguous |= datagram->is_unanswered;
	datagram->is_unanswered = true;
	proxy->world.send(proxy->world.context, mbuf, dispatcher);
}

/* ---- answers that wait for long ---- */

bool proxy_request_ties_datagram(const struct proxy_request *request)
{
	return request->datagram && request->outcome != PROXY_OPEN && !request->datagram->is_aside;
}

static uint32_t reply_size_of(const struct proxy_request *request)
{
	return request->outcome == PROXY_ANSWERED ? request->reply.value_size : 0;
}

static void move_into(struct proxy *proxy, struct proxy_datagram *block,
		      struct proxy_request *request, uint8_t *value)
{
	const struct wire_request_op op = proxy_operation_of(request);

	assert(proxy_request_ties_datagram(request));
	if (reply_size_of(request) > 0)
		memcpy(value, request->reply.value, reply_size_of(request));
	request->reply.value = value;
	request->reply.value_size = reply_size_of(request);
	memcpy(block->bytes + block->size, request->datagram->bytes + request->at,
	       wire_request_op_size(&op));
	request->at = block->size;
	block->size = (uint16_t)(block->size + wire_request_op_size(&op));
	proxy_release(proxy, request->datagram);
	request->datagram = block;
}

void proxy_set_aside(struct proxy *proxy, struct proxy_request *const *requests, uint32_t count)
{
	size_t ops_size = 0, size = sizeof(struct proxy_datagram);
	struct proxy_datagram *block;
	uint32_t taken = 0;
	uint8_t *value;

	for (; taken < count; taken++) {
		const struct wire_request_op op = proxy_operation_of(requests[taken]);

		if (ops_size + wire_request_op_size(&op) > UINT16_MAX)
			break;
		ops_size += wire_request_op_size(&op);
		size += wire_request_op_size(&op) + reply_size_of(requests[taken]);
	}
	block = taken > 0 ? malloc(size) : NULL;
	if (!block)
		return;
	*block = (struct proxy_datagram){ .held = (uint8_t)taken,
					  .is_aside = true,
					  .bytes = (uint8_t *)(block + 1),
					  .claim.size = (uint32_t)size };
	proxy->aside_size += size;
	value = block->bytes + ops_size;
	for (uint32_t i = 0; i < taken; value += reply_size_of(requests[i++]))
		move_into(proxy, block, requests[i], value);
}

uint64_t proxy_aside_size(const struct proxy *proxy)
{
	return proxy->aside_size;
}

/* ---- what callers see ---- */

uint32_t proxy_open(const struct proxy *proxy)
{
	return proxy->open_count;
}

bool proxy_is_full(const struct proxy *proxy)
{
	return !proxy->free;
}

bool proxy_is_crowded(const struct proxy *proxy)
{
	return proxy->used_count > DATAGRAMS_MAX / 2;
}

void proxy_request_limit(struct proxy_request *request, uint64_t end_ms)
{
	request->end_ms = MIN(request->end_ms, end_ms);
	request->deadline_ms = MIN(request->deadline_ms, end_ms);
}

const uint8_t *proxy_request_key(const struct proxy_request *request, uint32_t *size)
{
	const struct wire_request_op op = proxy_operation_of(request);

	*size = op.key_size;
	return op.key;
}

const uint8_t *proxy_request_value(const struct proxy_request *request, uint32_t *size)
{
	const struct wire_request_op op = proxy_operation_of(request);

	*size = op.value_size;
	return op.value;
}

struct wire_descriptor proxy_request_descriptor(const struct proxy_request *request)
{
	struct wire_reply_op reply = request->reply;

	reply.status = reply.status == PROXY_STATUS_IN_PARTS ? WIRE_TOO_LARGE : WIRE_OK;
	return wire_descriptor_of(&reply);
}

void proxy_request_end(struct proxy *proxy, struct proxy_request *request)
{
	proxy_release(proxy, request->datagram);
	request->datagram = NULL;
}
