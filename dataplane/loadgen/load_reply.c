/* SPDX-License-Identifier: BSD-3-Clause */
/* Replies: matching, checking, counting. */
#include "dataplane/loadgen/load_steps.h"

#include "dataplane/wire/wire_query.h"

/* Kinds are counted as they are named in a mix. */
static unsigned counted_as(const struct operation *operation)
{
	return operation->kind == OPERATION_CAS_READ ? OPERATION_GET : operation->kind;
}

/* Whether the ledger keeps an entry for the operation's key. */
static bool in_ledger(const struct ledger *ledger, const struct operation *operation)
{
	return ledger && operation->space == KEY_SPACE_PLAIN && operation->key < ledger->key_count;
}

static void check_absent(struct load_worker *worker, const struct operation *operation,
			 struct tally *tally)
{
	const struct load_settings *settings = worker->settings;
	bool is_large = operation->space == KEY_SPACE_LARGE; /* nothing deletes these */

	if (!(is_large || in_ledger(settings->ledger, operation)) || settings->missing_allowed)
		return;
	tally_add(&tally->checked, 1);
	if (is_large || !ledger_may_be_absent(settings->ledger, operation->key))
		tally_add(&tally->missing, 1);
}

static void check_value(struct load_worker *worker, const struct operation *operation,
			const struct wire_reply_op *reply, struct tally *tally)
{
	const struct load_settings *settings = worker->settings;
	const struct operation_format *format = &settings->workload.format;

	tally_add(&tally->checked, 1);
	if (operation->space == KEY_SPACE_COUNTER) {
		if (!ledger_counter_matches(settings->ledger, operation->key, reply->value,
					    reply->value_size))
			tally_add(&tally->wrong, 1);
	} else if (!operation_value_matches(format, operation, reply->value, reply->value_size)) {
		tally_add(&tally->wrong, 1);
	} else if (operation->kind != OPERATION_GET_AND_TOUCH &&
		   reply->version < operation->number) {
		tally_add(&tally->stale, 1);
	}
}

/* Holds a reply against the ledger, and lets the ledger learn from it. */
static void verify(struct load_worker *worker, const struct operation *operation,
		   const struct wire_reply_op *reply, struct tally *tally)
{
	const struct wire_opcode_rule *rule = operation_rule(operation->kind);
	struct ledger *ledger = worker->settings->ledger;

	if (rule->returns_value && reply->status == WIRE_NOT_FOUND)
		check_absent(worker, operation, tally);
	if (reply->status != WIRE_OK)
		return;
	if (rule->returns_value)
		check_value(worker, operation, reply, tally);
	else if (operation->kind == OPERATION_INCREMENT)
		ledger_count_increment(ledger, operation->key, true);
	else if (rule->value_size_max > 0 && in_ledger(ledger, operation))
		ledger_acknowledge(ledger, operation->key, reply->version);
}

static void fail_to_load(struct load_worker *worker, unsigned status)
{
	const struct operation_format *format = &worker->settings->workload.format;
	uint32_t room = worker->server.datagram_size_max - WIRE_HEADER_SIZE - WIRE_REQUEST_OP_SIZE -
			format->key_size - (format->ttl_ms ? 4 : 0);

	if (status == WIRE_TOO_LARGE)
		load_worker_fail(
			worker,
			"the server takes values of at most %u bytes with keys of %u: "
			"lower --value-size",
			room < worker->server.value_size_max ? room : worker->server.value_size_max,
			format->key_size);
	else
		load_worker_fail(
			worker, "the server answers '%s' to a SET of the load phase%s",
			tally_status_name(status),
			status == WIRE_NO_SPACE ? ": give it more memory, or load fewer keys" : "");
}

/* Redirects of one operation that are followed without waiting: two nodes may name each other. */
#define REDIRECTS_AT_ONCE 2u
/* Without copies only a newer map helps against UNAVAILABLE. libgodwit waits as long for one. */
#define NEWER_MAP_SECONDS 0.1

/* When an operation that was not executed may be asked again. Follows a redirect. */
static uint64_t take_refusal(struct load_worker *worker, struct operation *operation,
			     const struct wire_reply_op *reply, uint64_t now)
{
	uint32_t us = PUT_OFF_US_DEFAULT;

	if (reply->status == WIRE_RETRY && reply->value_size == 4)
		us = wire_get_u32(reply->value);
	if (reply->status == WIRE_UNAVAILABLE)
		load_map_doubt(&worker->map);
	if (reply->status == WIRE_NOT_OWNER) {
		if (load_connect_redirect(worker, operation, reply) &&
		    operation->redirects < REDIRECTS_AT_ONCE)
			us = 0;
		if (operation->redirects < UINT8_MAX)
			operation->redirects++;
	}
	return now + clock_ticks(&worker->settings->clock, us / 1e6);
}

/* There is always room: see has_room_to_put_off(). */
static void ask_again(struct load_worker *worker, const struct operation *operation,
		      uint64_t planned, uint64_t due)
{
	if (!put_off_add(&worker->put_off, operation, planned, due))
		load_worker_fail(worker, "too many operations wait to be asked again");
}

void load_reply_note_refusal(struct load_worker *worker, unsigned status, uint64_t now)
{
	const struct load_settings *settings = worker->settings;
	uint32_t seconds = settings->refused_seconds_max ? settings->refused_seconds_max
							 : LOAD_REFUSED_SECONDS;

	if (worker->refused_since == 0)
		worker->refused_since = now;
	if (now - worker->refused_since > clock_ticks(&settings->clock, seconds))
		load_worker_fail(worker,
				 "the server has answered nothing but '%s' for %u s of the load "
				 "phase: run godwitctl cluster check",
				 tally_status_name(status), seconds);
}

/* In the load phases every operation must come to an end that is not the server's passing mood. */
static void take_load_outcome(struct load_worker *worker, struct operation *operation,
			      const struct wire_reply_op *reply, uint64_t now)
{
	const struct load_settings *settings = worker->settings;
	unsigned status = reply->status;

	if (wire_status_is_refusal(reply->status) || status == WIRE_TOO_FEW_COPIES) {
		ask_again(worker, operation, now, take_refusal(worker, operation, reply, now));
		load_reply_note_refusal(worker, status, now);
		return;
	}
	worker->refused_since = 0;
	if (worker->phase.kind == LOAD_PRELOAD && status != WIRE_OK)
		fail_to_load(worker, status);
	else if (worker->phase.kind == LOAD_PRELOAD && in_ledger(settings->ledger, operation))
		ledger_expect(settings->ledger, operation->key);
}

/* What a reply means for operations still to come. */
static void follow_up(struct load_worker *worker, const struct operation *operation,
		      const struct wire_reply_op *reply, struct tally *tally, uint64_t now)
{
	struct operation cas = *operation;

	if (operation->kind == OPERATION_INSERT) {
		workload_insert_done(&worker->source.cursor, operation->key);
	} else if (operation->kind == OPERATION_CAS_READ) {
		cas.kind = OPERATION_CAS;
		cas.redirects = 0;
		cas.number = reply->version;
		if (reply->status != WIRE_OK || !load_source_follow(&worker->source, &cas, now))
			tally_add(&tally->cas_skipped, 1);
	}
}

/* For how long after its planned time an operation that was refused with 'status' is asked again. */
static uint64_t persistence_ticks(const struct load_worker *worker, unsigned status)
{
	const struct load_settings *settings = worker->settings;

	if (status != WIRE_UNAVAILABLE || worker->has_copies)
		return settings->timeout_ticks;
	if (!worker->map.is_followed)
		return 0;
	return RTE_MIN(settings->timeout_ticks, clock_ticks(&settings->clock, NEWER_MAP_SECONDS));
}

/* Asks a refused operation again later, as libgodwit does. False: it is too late for that. */
static bool put_off(struct load_worker *worker, struct operation *operation, uint64_t planned,
		    const struct wire_reply_op *reply, uint64_t now)
{
	uint64_t due = take_refusal(worker, operation, reply, now);

	if (due - planned > persistence_ticks(worker, reply->status))
		return false;
	ask_again(worker, operation, planned, due);
	operation->is_put_off = true;
	return true;
}

/* One operation's reply, to a request planned for 'planned'. */
static void take_operation(struct load_worker *worker, struct operation *operation,
			   uint64_t planned, const struct wire_reply_op *reply, struct tally *tally,
			   uint64_t now)
{
	if (__builtin_expect(wire_status_is_refusal(reply->status), 0) &&
	    worker->phase.kind == LOAD_RUN && put_off(worker, operation, planned, reply, now)) {
		tally_add(reply->status == WIRE_UNAVAILABLE ? &tally->unavailable : &tally->put_off,
			  1);
		tally_add(&tally->not_owner, reply->status == WIRE_NOT_OWNER);
		return;
	}
	tally_add(&tally->statuses[counted_as(operation)][reply->status], 1);
	worker->burst_errors += tally_is_error(reply->status);
	if (worker->settings->ledger)
		verify(worker, operation, reply, tally);
	if (worker->phase.kind != LOAD_RUN)
		take_load_outcome(worker, operation, reply, now);
	else if (operation->kind == OPERATION_INSERT || operation->kind == OPERATION_CAS_READ)
		follow_up(worker, operation, reply, tally, now);
}

/* Records the latency of neighbouring operations of the same kind at once. Returns how many have their answer. */
static uint32_t record_latency(struct tally *tally, const struct operation *operations,
			       uint32_t count, uint64_t ns)
{
	uint32_t answered = 0;
	uint32_t from = 0;

	for (uint32_t i = 1; i <= count; i++) {
		if (i < count && operations[i].kind == operations[from].kind &&
		    operations[i].is_put_off == operations[from].is_put_off)
			continue;
		if (!operations[from].is_put_off) {
			histogram_record(&tally->latency[counted_as(&operations[from])], ns,
					 i - from);
			answered += i - from;
		}
		from = i;
	}
	return answered;
}

/* Whether the reply tells of a value that is now read in parts. */
static bool goes_on_in_parts(struct load_worker *worker, struct operation *operation,
			     uint64_t planned, const struct wire_reply_op *reply)
{
	if (__builtin_expect(reply->status != WIRE_TOO_LARGE, 1) || reply->opcode != WIRE_GET ||
	    !worker->large)
		return false;
	operation->is_put_off = load_large_add(worker, operation, planned);
	return operation->is_put_off;
}

/* The operations of a reply; false when they are not those of the request. */
static bool take_operations(struct load_worker *worker, const struct request *request,
			    struct operation *operations, const struct transport_datagram *datagram,
			    struct tally *tally, uint64_t now)
{
	const uint8_t *at = datagram->payload + WIRE_HEADER_SIZE;
	const uint8_t *end = datagram->payload + datagram->size;

	for (uint32_t i = 0; i < request->op_count; i++) {
		struct wire_reply_op reply;

		at = wire_reply_op_read(at, end, &reply);
		if (!at || reply.opcode != operation_traits[operations[i].kind].opcode ||
		    reply.status >= WIRE_STATUS_COUNT)
			return false;
		if (!goes_on_in_parts(worker, &operations[i], request->planned, &reply))
			take_operation(worker, &operations[i], request->planned, &reply, tally, now);
	}
	return at == end;
}

/* The outcome of these operations stays unknown. */
static void doubt_operations(struct load_worker *worker, const struct operation *operations,
			     uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		if (operations[i].kind == OPERATION_INCREMENT && worker->settings->ledger)
			ledger_count_increment(worker->settings->ledger, operations[i].key, false);
		if (operations[i].kind == OPERATION_INSERT && worker->phase.kind == LOAD_RUN)
			workload_insert_done(&worker->source.cursor, operations[i].key);
	}
}

void load_reply_take_large(struct load_worker *worker, struct operation *operation,
			   uint64_t planned, const struct wire_reply_op *reply, uint64_t now)
{
	struct tally *tally = load_worker_tally(worker, planned);

	if (!reply) {
		doubt_operations(worker, operation, 1);
		return;
	}
	take_operation(worker, operation, planned, reply, tally, now);
	worker->burst_ops += record_latency(tally, operation, 1,
					    clock_ns(&worker->settings->clock, now - planned));
}

static void take_part(struct load_worker *worker, struct request *request,
		      const struct transport_datagram *datagram, uint64_t now)
{
	const uint8_t *end = datagram->payload + datagram->size;
	struct wire_reply_op reply = { 0 };
	bool whole = wire_reply_op_read(datagram->payload + WIRE_HEADER_SIZE, end, &reply) == end &&
		     reply.status < WIRE_STATUS_COUNT;

	if (!whole)
		tally_add(&load_worker_tally(worker, request->planned)->malformed, 1);
	worker->burst_datagrams++;
	load_large_take(worker, request, whole ? &reply : NULL, now);
}

static void end_request(struct load_worker *worker, struct flow *flow, struct request *request)
{
	worker->outstanding--;
	flow_end(flow, request);
}

void load_reply_give_up(struct load_worker *worker, struct flow *flow, struct request *request)
{
	tally_add(&load_worker_tally(worker, request->planned)->lost, 1);
	if (worker->phase.kind != LOAD_RUN)
		load_worker_fail(worker, "no reply to a request of the load phase after %u tries",
				 request->tries);
	if (request->channel != 0) {
		load_large_take(worker, request, NULL, request->sent);
		return;
	}
	doubt_operations(worker, flow_operations_of(flow, request), request->op_count);
	end_request(worker, flow, request);
}

/* The session is unknown to the server: it is asked for a new one; the request goes out again when
 * its time-out comes.
 */
static void take_need_hello(struct flow *flow, struct tally *tally)
{
	tally_add(&tally->need_hello, 1);
	if (flow->state == FLOW_OPEN)
		flow_renew(flow);
}

/* Whether all writes of a request were answered RETRY. The server then remembers nothing of it. */
static bool is_forgotten(const struct request *request, const struct transport_datagram *datagram)
{
	const uint8_t *at = datagram->payload + WIRE_HEADER_SIZE;
	bool writes = false;

	for (uint32_t i = 0; i < request->op_count; i++) {
		struct wire_reply_op reply;

		at = wire_reply_op_read(at, datagram->payload + datagram->size, &reply);
		if (!at)
			return false;
		if (!wire_opcode_rule(reply.opcode)->is_write)
			continue;
		if (reply.status != WIRE_RETRY)
			return false;
		writes = true;
	}
	return writes;
}

/* Another copy of a repeated request may still be executed, so its writes must keep their sequence:
 * the same bytes go out again at the next look for requests without reply.
 */
static bool stays(struct load_worker *worker, struct request *request,
		  const struct transport_datagram *datagram)
{
	if (request->tries == 1 || worker->phase.kind != LOAD_RUN ||
	    worker->settings->repeat_ticks == 0 || !is_forgotten(request, datagram))
		return false;
	tally_add(&load_worker_tally(worker, request->planned)->put_off, request->op_count);
	request->sent = 0;
	return true;
}

static void take_answer(struct load_worker *worker, struct flow *flow, struct request *request,
			const struct transport_datagram *datagram, uint64_t now)
{
	struct operation *operations = flow_operations_of(flow, request);
	struct tally *tally = load_worker_tally(worker, request->planned);
	bool whole = true;

	if (!worker->settings->echo) {
		whole = datagram->payload[WIRE_AT_OP_COUNT] == request->op_count &&
			take_operations(worker, request, operations, datagram, tally, now);
		flow->map_version = wire_get_u32(datagram->payload + WIRE_AT_MAP_VERSION);
		if (load_map_is_old(&worker->map, flow->map_version))
			load_connect_ask_map(worker, flow, now);
	}
	if (!whole) {
		tally_add(&tally->malformed, 1);
		doubt_operations(worker, operations, request->op_count);
	}
	worker->burst_ops +=
		record_latency(tally, operations, request->op_count,
			       clock_ns(&worker->settings->clock, now - request->planned));
	worker->burst_datagrams++;
	end_request(worker, flow, request);
}

void load_reply_take(struct load_worker *worker, const struct transport_datagram *datagram,
		     uint64_t now)
{
	struct flow *flow = worker->flows[datagram->flow];
	struct wire_header header;
	struct request *request;

	if (!wire_header_read(datagram->payload, datagram->size, &header)) {
		tally_add(&worker->rest->unexpected, 1);
		return;
	}
	if (header.kind == WIRE_HELLO_REPLY) {
		flow_take_hello_reply(flow, datagram->payload, datagram->size, &worker->server);
		worker->has_copies |= (worker->server.features & WIRE_FEATURE_COPIES) != 0;
		/* A look visits all flows, so only a place's first session is worth an early one. */
		if (!worker->places[flow->server_worker].current)
			worker->expire_next = now;
		return;
	}
	if (header.kind == WIRE_MAP_REPLY && worker->map.is_followed) {
		load_connect_take_map(worker, flow, &header, datagram, now);
		return;
	}
	request = flow_find(flow, header.sequence);
	if (!request || header.token != flow->token ||
	    header.kind != (worker->settings->echo ? WIRE_REQUEST : WIRE_REPLY))
		tally_add(&worker->rest->unexpected, 1);
	else if (header.op_count == 0)
		take_need_hello(flow, load_worker_tally(worker, request->planned));
	else if (request->channel != 0)
		take_part(worker, request, datagram, now);
	else if (!stays(worker, request, datagram))
		take_answer(worker, flow, request, datagram, now);
}
