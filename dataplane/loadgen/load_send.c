/* SPDX-License-Identifier: BSD-3-Clause */
/* From operations to datagrams on their way. */
#include "dataplane/loadgen/load_steps.h"

#define BURST TRANSPORT_BURST_MAX
/* Parts of one turn: small requests that are due meanwhile wait for them. */
#define PARTS_BURST 4u
/* One search looks at so many flows at most. The next one goes on where it has ended. */
#define SEARCH_FLOWS_MAX 16u

/* Returns a flow to 'server_worker' with room for one more request, or NULL. Without --spread that is
 * the last one used for as long as it has room, because its lines are in the cache. While a node
 * that the map names has not answered, the server that was given forwards what it owns.
 */
static inline struct flow *choose_flow(struct load_worker *worker, uint16_t server_worker)
{
	struct load_place *place = &worker->places[server_worker];

	if (!place->current && worker->map.is_followed)
		place = &worker->places[server_worker % worker->map.server_workers];
	if (!place->current || (!worker->settings->spreads && flow_has_room(place->current)))
		return place->current;
	for (uint32_t tried = 0; tried < SEARCH_FLOWS_MAX; tried++) {
		place->current = place->current->next ? place->current->next : place->first;
		if (flow_has_room(place->current))
			return place->current;
	}
	return NULL;
}

struct flow *load_send_flow_for(struct load_worker *worker, const struct operation *operation)
{
	return choose_flow(worker, load_source_worker_of(&worker->source, operation));
}

/* What the ledger must know before these operations leave. */
static void note_sending(struct ledger *ledger, struct operation *operations, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		struct operation *operation = &operations[i];

		if (operation->space != KEY_SPACE_PLAIN || operation->key >= ledger->key_count)
			continue;
		if (operation->kind == OPERATION_GET || operation->kind == OPERATION_CAS_READ)
			operation->number = ledger_floor(ledger, operation->key);
		else if (operation->kind == OPERATION_DELETE)
			ledger_doubt(ledger, operation->key);
	}
}

/* Writes a request's bytes from what the flow remembers of it. */
static void encode(const struct load_worker *worker, struct flow *flow,
		   const struct request *request, struct transport_datagram *datagram)
{
	const struct operation_format *format = &worker->settings->workload.format;
	const struct operation *operations = flow_operations_of(flow, request);
	uint8_t *at = datagram->payload + WIRE_HEADER_SIZE;

	flow_write_header(flow, request, datagram->payload);
	if (__builtin_expect(request->channel != 0, 0)) {
		at = load_large_write(worker, request, at);
	} else {
		for (uint32_t i = 0; i < request->op_count; i++)
			at = operation_write(format, &operations[i], at);
	}
	datagram->size = (uint32_t)(at - datagram->payload);
	datagram->flow = flow->index;
}

/* A repeated write is answered only while the server remembers its reply. */
static void note_reply(const struct load_worker *worker, struct flow *flow,
		       const struct request *request)
{
	const struct operation *operations = flow_operations_of(flow, request);
	uint32_t size = 0, size_max = worker->server.datagram_size_max;
	bool writes = false;

	for (uint32_t i = 0; i < request->op_count; i++)
		writes |= operation_rule(operations[i].kind)->is_write;
	for (uint32_t i = 0; writes && i < request->op_count; i++)
		size += operation_reply_size_max(&worker->settings->workload.format,
						 operations[i].kind);
	if (size > WIRE_REPLAY_SMALL_REPLY_SIZE)
		flow_keep(flow, RTE_MIN(WIRE_HEADER_SIZE + size, size_max), size_max);
}

/* Makes the datagram of a request that has its operations. */
static inline void complete(struct load_worker *worker, struct flow *flow, struct request *request,
			    uint64_t planned, uint64_t now, struct transport_datagram *datagram)
{
	request->planned = planned;
	request->first_sent = request->sent = now;
	request->tries = 1;
	if (worker->settings->ledger)
		note_sending(worker->settings->ledger, flow_operations_of(flow, request),
			     request->op_count);
	if (worker->settings->repeat_ticks || worker->phase.kind == LOAD_PRELOAD)
		note_reply(worker, flow, request);
	encode(worker, flow, request, datagram);
	worker->outstanding++;
	tally_add(&load_worker_tally(worker, planned)->sent, 1);
}

/* Whether the server may refuse all that is on its way, and one more datagram. Otherwise new requests
 * wait, which shows as latency: a full queue must not turn a RETRY into an error.
 */
static bool has_room_to_put_off(const struct load_worker *worker)
{
	return put_off_count(&worker->put_off) +
		       (worker->outstanding + 1) * worker->source.ops_per_datagram <=
	       worker->put_off.capacity;
}

/* A flow to 'server_worker' that can take the operations of one more datagram, or NULL. */
static inline struct flow *flow_with_room(struct load_worker *worker, uint16_t server_worker)
{
	if (worker->large && !load_large_has_room(worker))
		return NULL;
	return choose_flow(worker, server_worker);
}

/* Makes datagrams[*built] of a request that has its operations, and counts it there, unless all of
 * them are large writes.
 */
static inline void issue(struct load_worker *worker, struct flow *flow, struct request *request,
			 uint64_t planned, uint64_t now, struct transport_datagram *datagrams,
			 uint32_t *built)
{
	if (__builtin_expect(worker->large != NULL, 0))
		request->op_count = (uint8_t)load_large_take_writes(
			worker, flow_operations_of(flow, request), request->op_count, planned);
	if (request->op_count > 0)
		complete(worker, flow, request, planned, now, &datagrams[(*built)++]);
	else
		flow_end(flow, request);
}

/* Builds the next datagram of the phase, or of operations that follow others; false when there is
 * none, or no room.
 */
static bool build(struct load_worker *worker, uint64_t planned, uint64_t now,
		  struct transport_datagram *datagrams, uint32_t *built)
{
	struct load_source *source = &worker->source;
	bool follows = load_source_has_followup(source);
	struct request *request;
	struct operation *operations;
	uint16_t server_worker;
	struct flow *flow;

	if (follows)
		server_worker = load_source_followup_worker(source);
	else if (!load_source_ready(source, &server_worker)) {
		worker->exhausted = true;
		return false;
	}
	flow = flow_with_room(worker, server_worker);
	if (!flow || !has_room_to_put_off(worker))
		return false;
	if (flow->server_worker != server_worker && now > worker->places[server_worker].open_by)
		tally_add(&load_worker_tally(worker, planned)->forwarded, 1);
	request = flow_begin(flow);
	operations = flow_operations_of(flow, request);
	request->op_count =
		(uint8_t)(follows ? load_source_take_followups(source, operations, &planned)
				  : load_source_take(source, operations));
	issue(worker, flow, request, planned, now, datagrams, built);
	return true;
}

static void send_built(struct load_worker *worker, struct transport_datagram *datagrams,
		       uint32_t built, uint32_t acquired)
{
	struct transport *transport = worker->transport;

	if (built)
		load_seal_send(worker, datagrams, built);
	if (built < acquired)
		transport->ops->release(transport, datagrams + built, acquired - built);
}

uint32_t load_send_closed(struct load_worker *worker, uint64_t now)
{
	struct transport_datagram datagrams[BURST];
	/* who was put off waits as if there were no reply */
	uint32_t ops = worker->source.ops_per_datagram;
	uint32_t waiting = worker->outstanding + (put_off_count(&worker->put_off) + ops - 1) / ops;
	uint32_t want = worker->settings->outstanding_max - waiting;
	uint32_t built = 0;
	uint32_t acquired;

	if (waiting >= worker->settings->outstanding_max)
		return 0;
	acquired = worker->transport->ops->acquire(worker->transport, datagrams,
						   want < BURST ? want : BURST);
	for (uint32_t i = 0; i < acquired; i++) {
		if (!build(worker, now, now, datagrams, &built))
			break;
	}
	send_built(worker, datagrams, built, acquired);
	return built;
}

/* Without the map its owner is unknown, and a node forwards a datagram only when all its keys belong
 * to one other node.
 */
static bool goes_alone(const struct load_worker *worker, const struct operation *operation)
{
	return operation->redirects > 0 && !worker->map.is_followed;
}

/* Takes the first operation that was put off, which is due and goes to 'server_worker', and those
 * that can go with it: planned for the same time, so that they share a latency. Returns how many.
 */
static uint8_t take_put_off(struct load_worker *worker, uint16_t server_worker, uint64_t now,
			    struct operation *operations)
{
	struct put_off_queue *queue = &worker->put_off;
	const struct put_off_operation first = *put_off_at(queue, 0);
	uint32_t most = goes_alone(worker, &first.operation) ? 1 : worker->source.ops_per_datagram;
	uint32_t skipped = 0;
	uint8_t count = 0;

	operations[count++] = first.operation;
	put_off_take(queue, 0);
	while (count < most && skipped < most) {
		const struct put_off_operation *next = put_off_due(queue, skipped, now);

		if (!next || next->planned != first.planned)
			break;
		if (goes_alone(worker, &next->operation) ||
		    load_source_worker_of(&worker->source, &next->operation) != server_worker) {
			skipped++;
			continue;
		}
		operations[count++] = next->operation;
		put_off_take(queue, skipped);
	}
	return count;
}

/* Like build(), of operations that were put off and are due again. */
static bool build_put_off(struct load_worker *worker, uint64_t now,
			  struct transport_datagram *datagrams, uint32_t *built)
{
	const struct put_off_operation *due = put_off_due(&worker->put_off, 0, now);
	struct request *request;
	uint16_t server_worker;
	struct flow *flow;
	uint64_t planned;

	if (!due)
		return false;
	/* a refused datagram of a load may become many requests */
	if (worker->phase.kind != LOAD_RUN &&
	    worker->outstanding >= worker->settings->outstanding_max)
		return false;
	planned = due->planned;
	server_worker = load_source_worker_of(&worker->source, &due->operation);
	flow = flow_with_room(worker, server_worker);
	if (!flow)
		return false;
	request = flow_begin(flow);
	request->op_count =
		take_put_off(worker, server_worker, now, flow_operations_of(flow, request));
	issue(worker, flow, request, planned, now, datagrams, built);
	return true;
}

uint32_t load_send_put_off(struct load_worker *worker, uint64_t now)
{
	struct transport_datagram datagrams[BURST];
	uint32_t built = 0;
	uint32_t acquired;

	if (!put_off_due(&worker->put_off, 0, now))
		return 0;
	acquired = worker->transport->ops->acquire(worker->transport, datagrams, BURST);
	while (built < acquired && build_put_off(worker, now, datagrams, &built))
		;
	send_built(worker, datagrams, built, acquired);
	return built;
}

uint32_t load_send_parts(struct load_worker *worker, uint64_t now)
{
	struct transport_datagram datagrams[PARTS_BURST];
	struct request *request;
	struct flow *flow;
	uint32_t built = 0;
	uint32_t acquired;

	if (!load_large_prepare(worker, now))
		return 0;
	acquired = worker->transport->ops->acquire(worker->transport, datagrams, PARTS_BURST);
	while (built < acquired && (request = load_large_next(worker, now, &flow)) != NULL) {
		request->first_sent = request->sent = now;
		request->tries = 1;
		encode(worker, flow, request, &datagrams[built++]);
		tally_add(&load_worker_tally(worker, request->planned)->sent, 1);
	}
	send_built(worker, datagrams, built, acquired);
	return built;
}

/* A datagram planned for 'planned' leaves now, or cannot. */
static void count_lateness(struct load_worker *worker, uint64_t planned, uint64_t now)
{
	struct tally *tally = load_worker_tally(worker, planned);
	uint64_t late = now - planned;

	tally_add(&tally->planned, 1);
	if (late > tally->late_ticks_max)
		tally->late_ticks_max = late;
	if (late > worker->settings->late_limit_ticks)
		tally_add(&tally->late, 1);
}

/* Whether a datagram's planned time has come, or an operation follows another one's reply. */
static bool is_due(const struct load_worker *worker, uint64_t now)
{
	uint64_t planned = arrival_peek(&worker->arrival);

	return (planned <= now && planned < worker->phase.until) ||
	       load_source_has_followup(&worker->source);
}

uint32_t load_send_open(struct load_worker *worker, uint64_t now)
{
	struct transport_datagram datagrams[BURST];
	uint32_t built = 0;
	uint32_t acquired;

	if (!is_due(worker, now))
		return 0;
	acquired = worker->transport->ops->acquire(worker->transport, datagrams, BURST);
	while (built < acquired && is_due(worker, now)) {
		uint64_t planned = arrival_peek(&worker->arrival);
		bool follows = load_source_has_followup(&worker->source);

		if (!build(worker, planned, now, datagrams, &built)) {
			tally_add(&load_worker_tally(worker, now)->blocked, 1);
			break;
		}
		if (follows)
			continue;
		count_lateness(worker, planned, now);
		arrival_advance(&worker->arrival);
	}
	send_built(worker, datagrams, built, acquired);
	return built;
}

uint64_t load_send_end(const struct load_worker *worker)
{
	if (worker->phase.datagrams_per_second <= 0.0)
		return worker->phase.until;
	if (arrival_peek(&worker->arrival) >= worker->phase.until)
		return worker->phase.until;
	return worker->phase.until + worker->settings->late_limit_ticks;
}

void load_send_count_unsent(struct load_worker *worker)
{
	uint64_t now = worker->phase.until + worker->settings->late_limit_ticks + 1;

	while (arrival_peek(&worker->arrival) < worker->phase.until) {
		uint64_t planned = arrival_peek(&worker->arrival);

		count_lateness(worker, planned, now);
		tally_add(&load_worker_tally(worker, planned)->unsent, 1);
		arrival_advance(&worker->arrival);
	}
}

void load_send_again(struct load_worker *worker, struct flow *flow, struct request *request,
		     uint64_t now)
{
	struct transport *transport = worker->transport;
	struct transport_datagram datagram;

	if (flow->state != FLOW_OPEN || transport->ops->acquire(transport, &datagram, 1) == 0)
		return;
	encode(worker, flow, request, &datagram);
	load_seal_send(worker, &datagram, 1);
	request->sent = now;
	if (request->tries < UINT8_MAX)
		request->tries++;
	tally_add(&load_worker_tally(worker, request->planned)->retried, 1);
}
