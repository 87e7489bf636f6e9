/* SPDX-License-Identifier: BSD-3-Clause */
/* Matches a reply with its requests, and decides for each whether it is finished or sent again. A
 * write goes into a new datagram only if it is known not to have been applied.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#include "dataplane/proxy/proxy_answer.h"

#include <rte_branch_prediction.h>
#include <string.h>
#include <sys/param.h>

#include "dataplane/core/request_local.h"
#include "dataplane/proxy/proxy_ask.h"
#include "dataplane/proxy/proxy_deadline.h"
#include "dataplane/proxy/proxy_local.h"
#include "dataplane/proxy/proxy_pace.h"
#include "dataplane/proxy/proxy_probe.h"
#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_options.h"
#include "dataplane/wire/wire_part.h"
#include "dataplane/wire/wire_partition.h"
#include "dataplane/wire/wire_query.h"
#include "dataplane/worker/request_forward.h"

/* A request that has reached the wrong node waits so long for newer routes. */
#define REFUSED_WAIT_MS 5u
/* For each read that another worker has refused, so many later ones go straight to their own, up to
 * a limit. Keys that are written all the time would otherwise be asked for twice.
 */
#define EXACT_READS 128u
#define EXACT_READS_MAX 4096u
/* The delay before a large value is sent again doubles with every fourth RETRY, up to this count.
 */
#define REFUSALS_MAX 12u
/* Replies are planned for values a quarter longer than the recent ones, but at most so many bytes
 * longer.
 */
#define VALUE_MARGIN_MAX 256u

/* Restores the original write in a request that has asked a new owner for that write's outcome. */
static void end_query(struct proxy *proxy, struct proxy_request *request)
{
	proxy_release(proxy, request->datagram);
	request->datagram = request->unanswered;
	request->at = request->unanswered_at;
	request->unanswered = NULL;
	request->is_write = true;
}

/* Whether the GET has found the version that the lost GET_AND_TOUCH touched. Another version may
 * come from a later command of the same connection, and must not be the answer.
 */
static bool has_read_touched(const struct proxy_request *request, enum proxy_outcome outcome)
{
	return outcome == PROXY_ANSWERED && request->reply.status == WIRE_OK &&
	       request->reply.version == wire_get_u64(request->number);
}

void proxy_finish(struct proxy *proxy, struct proxy_request *request, enum proxy_outcome outcome)
{
	if (unlikely(request->unanswered)) {
		end_query(proxy, request);
		outcome = PROXY_UNKNOWN;
	}
	if (unlikely(request->marks & PROXY_MARK_READS_TOUCHED)) {
		request->marks &= (uint8_t)~PROXY_MARK_READS_TOUCHED;
		outcome = has_read_touched(request, outcome) ? PROXY_ANSWERED : PROXY_UNKNOWN;
	}
	request->outcome = (uint8_t)outcome;
	if (unlikely(proxy_is_probe(proxy, request))) {
		request->becomes = proxy_take_probe(proxy, request);
	} else {
		if (unlikely(outcome != PROXY_ANSWERED))
			proxy_note_silence(proxy, request);
		request->becomes = proxy->done(proxy->context, request);
	}
	if (likely(request->becomes == 0)) {
		proxy->open_count--;
		return;
	}
	request->outcome = PROXY_OPEN;
	proxy_begin_time(proxy, request, request->becomes, proxy_partition_of(proxy, request));
	proxy_ask_again(proxy, request, 0);
}

/* Whether the request's key has an owner that this node can reach. */
static bool has_owner(const struct proxy *proxy, const struct proxy_request *request)
{
	const struct route_table *route = route_of(proxy);
	uint16_t node = route->owners[proxy_partition_of(proxy, request)];

	return node != WIRE_MAP_NO_OWNER &&
	       (node == route->self || request_forward_reaches(&route->peers[node]));
}

/* Repeats a request that was not executed after 'delay_ms', unless its deadline comes first. */
static void take_refusal(struct proxy *proxy, struct proxy_request *request, uint64_t delay_ms)
{
	if (proxy_is_late(proxy, request, proxy_now_ms(proxy) + delay_ms))
		proxy_finish(proxy, request, PROXY_NOT_APPLIED);
	else
		proxy_ask_again(proxy, request, delay_ms);
}

/* Whether a read went to any worker of its node, and so has not been to its own one yet. */
static bool has_missed_worker(struct proxy *proxy, const struct proxy_request *request)
{
	const struct wire_request_op op = proxy_operation_of(request);

	return (request->marks & PROXY_MARK_ANY_WORKER) &&
	       proxy_destination(proxy, &op) != request->datagram->destination;
}

static uint32_t retry_wait_ms(struct proxy_request *request)
{
	if (request->datagram->window && request->refusal_count < REFUSALS_MAX)
		request->refusal_count++;
	return request_local_wait_ms(&request->reply) << request->refusal_count / 4;
}

/* Updates the expected size of values, which is a moving average that grows fast and shrinks
 * slowly.
 */
static inline void learn_value_size(struct proxy *proxy, uint32_t size)
{
	if (size == proxy->value_size)
		return;
	proxy->value_size = size > proxy->value_size
				    ? (proxy->value_size + size + 1) / 2
				    : proxy->value_size - (proxy->value_size - size) / 16;
	proxy->value_room = proxy->value_size + MIN(proxy->value_size / 4, VALUE_MARGIN_MAX);
}

void proxy_note_value_size(struct proxy *proxy, uint32_t size)
{
	if (size <= proxy_datagram_size(proxy))
		learn_value_size(proxy, size);
}

static bool has_value(const struct wire_reply_op *reply)
{
	if (reply->status != WIRE_OK || wire_opcode_is_part(reply->opcode))
		return false;
	return wire_opcode_rule(reply->opcode)->returns_value ||
	       (reply->opcode == WIRE_META && reply->value_size > WIRE_META_FOUND_SIZE);
}

static uint8_t meaning_of_too_large(uint8_t opcode)
{
	if (opcode == WIRE_GET || opcode == WIRE_GET_AND_TOUCH)
		return PROXY_STATUS_IN_PARTS;
	if (opcode == WIRE_APPEND || opcode == WIRE_PREPEND)
		return PROXY_STATUS_OUTGROWN;
	return WIRE_TOO_LARGE;
}

/* Whether a read may have got TOO_LARGE only because other values had filled the reply. */
static bool may_fit_alone(struct proxy *proxy, const struct proxy_request *request)
{
	const struct wire_descriptor descriptor = proxy_request_descriptor(request);

	if (request->is_write || request->is_alone || request->datagram->count == 1 ||
	    descriptor.size > proxy_datagram_size(proxy))
		return false;
	if (descriptor.version != 0)
		learn_value_size(proxy, descriptor.size);
	return true;
}

/* Turns the new owner's report about a write into that write's reply. Returns false if the outcome
 * stays unknown.
 */
static bool take_queried(struct proxy *proxy, struct proxy_request *request)
{
	const struct proxy_datagram *write = request->unanswered;
	struct wire_reply_op *reply = &request->reply;
	struct wire_request_op op = { 0 };

	wire_request_op_read(write->bytes + request->unanswered_at, write->bytes + write->size,
			     &op);
	/* The proxy has encoded this operation itself, so it is valid. */
	assert(op.value);
	if (!wire_query_conclude(reply, wire_meta_opcode(&op),
				 *proxy->world.raw_ms - write->opened_raw_ms))
		return false;
	reply->opcode = op.opcode;
	reply->value = memcpy(request->number, reply->value, sizeof(request->number));
	end_query(proxy, request);
	return true;
}

static void ask_alone(struct proxy *proxy, struct proxy_request *request)
{
	request->is_alone = true;
	request->marks &= (uint8_t)~PROXY_MARK_FOLLOWS;
	proxy_ask_again(proxy, request, 0);
}

static void read_touched(struct proxy *proxy, struct proxy_request *request)
{
	wire_put_u64(request->number, request->reply.version);
	request->marks |= PROXY_MARK_READS_TOUCHED;
	request->becomes = WIRE_GET;
	request->is_write = false;
	ask_alone(proxy, request);
}

static bool has_newer_map(const struct proxy *proxy, const struct proxy_request *request)
{
	return request->datagram->map_version != route_of(proxy)->map_version;
}

static void take_reply(struct proxy *proxy, struct proxy_request *request)
{
	const struct wire_reply_op *reply = &request->reply;

	if (unlikely(request->unanswered) && !wire_status_is_refusal(reply->status)) {
		if (!take_queried(proxy, request)) {
			proxy_finish(proxy, request, PROXY_UNKNOWN);
			return;
		}
		if (wire_query_lacks_value(reply)) {
			read_touched(proxy, request);
			return;
		}
	}
	if (unlikely(wire_status_is_refusal(reply->status)) &&
	    (request->marks & PROXY_MARK_FOLLOWS) && !request->unanswered) {
		proxy->open_count--;
		proxy->put_back(request);
		return;
	}
	switch (reply->status) {
	case WIRE_RETRY:
		proxy_extend_deadline(proxy, request);
		if (request->is_part && request->takes_retry)
			proxy_finish(proxy, request, PROXY_ANSWERED);
		else if (is_put_off_by_reservation(request) && !request->is_alone)
			/* The owner can park a request until the key is free only if it comes
			 * alone.
			 */
			ask_alone(proxy, request);
		else
			take_refusal(proxy, request, retry_wait_ms(request));
		break;
	case WIRE_NOT_OWNER:
		/* During a move, two nodes may each name the other as the owner for a while. */
		if (has_owner(proxy, request))
			proxy_extend_deadline(proxy, request);
		if (has_missed_worker(proxy, request)) {
			proxy->exact_reads = MIN(proxy->exact_reads + EXACT_READS, EXACT_READS_MAX);
			take_refusal(proxy, request, 0);
			break;
		}
		take_refusal(proxy, request, has_newer_map(proxy, request) ? 0 : REFUSED_WAIT_MS);
		break;
	case WIRE_UNAVAILABLE:
		if ((is_control(proxy) && !route_of(proxy)->keeps_copies) ||
		    route_of(proxy)->is_lost[proxy_partition_of(proxy, request)])
			proxy_request_limit(request, 0);
		take_refusal(proxy, request, REFUSED_WAIT_MS);
		break;
	case WIRE_TOO_LARGE:
		request->reply.status = meaning_of_too_large(reply->opcode);
		if (!proxy_fill_local(proxy, request) && may_fit_alone(proxy, request)) {
			ask_alone(proxy, request);
			break;
		}
		/* fall through */
	default:
		if (has_value(reply))
			learn_value_size(proxy, reply->value_size);
		proxy_finish(proxy, request, PROXY_ANSWERED);
	}
}

/* Whether the same datagram must be repeated. All its writes got RETRY, but another transmission
 * may still be executed, so a new sequence number could apply them twice.
 */
static bool is_open_still(const struct proxy_datagram *datagram)
{
	if (!datagram->has_write || !(datagram->is_ambiguous || is_remote(datagram)))
		return false;
	for (uint32_t i = 0; i < datagram->count; i++) {
		if (datagram->requests[i]->is_write &&
		    datagram->requests[i]->reply.status != WIRE_RETRY)
			return false;
	}
	return true;
}

/* Reads one answer for each request. If the owner has refused the datagram as a whole, all get that
 * one answer.
 */
static bool read_replies(const struct proxy_datagram *datagram, const uint8_t *payload, size_t size)
{
	const uint8_t *at = payload + WIRE_HEADER_SIZE;
	bool is_refused = payload[WIRE_AT_OP_COUNT] != datagram->count;

	for (uint32_t i = 0; i < datagram->count && at; i++) {
		at = wire_reply_op_read(is_refused ? payload + WIRE_HEADER_SIZE : at,
					payload + size, &datagram->requests[i]->reply);
	}
	return at != NULL;
}

static void settle(struct proxy *proxy, struct proxy_datagram *datagram)
{
	proxy->by_sequence[datagram->sequence % SEQUENCE_BUCKETS] = NULL;
	proxy_leave_window(datagram);
	/* An extra reference keeps the datagram allocated while callers end their requests. */
	datagram->held++;
	for (uint32_t i = 0; i < datagram->count; i++)
		take_reply(proxy, datagram->requests[i]);
	proxy_release(proxy, datagram);
}

static struct proxy_datagram *find_datagram(const struct proxy *proxy,
					    const struct wire_header *header)
{
	struct proxy_datagram *datagram = proxy->by_sequence[header->sequence % SEQUENCE_BUCKETS];

	return datagram && datagram->is_sent && datagram->sequence == header->sequence &&
			       datagram->token == header->token
		       ? datagram
		       : NULL;
}

void proxy_answer(struct proxy *proxy, struct rte_mbuf *mbuf)
{
	const uint8_t *payload = rte_pktmbuf_mtod_offset(mbuf, uint8_t *, PACKET_AT_UDP_PAYLOAD);
	size_t size = mbuf->data_len - PACKET_AT_UDP_PAYLOAD;
	struct proxy_datagram *datagram;
	struct wire_header header;

	datagram = wire_header_read(payload, size, &header) ? find_datagram(proxy, &header) : NULL;
	if (!datagram || !read_replies(datagram, payload, size)) {
		rte_pktmbuf_free(mbuf);
		return;
	}
	datagram->is_unanswered = false;
	if (unlikely(datagram->window))
		proxy_note_reply(proxy, datagram);
	if (unlikely(is_open_still(datagram))) {
		for (uint32_t i = 0; i < datagram->count; i++)
			proxy_extend_deadline(proxy, datagram->requests[i]);
		datagram->interval_ms = REQUEST_LOCAL_REPEAT_MS;
		datagram->due_ms = proxy_now_ms(proxy) + retry_wait_ms(datagram->requests[0]);
		rte_pktmbuf_free(mbuf);
		return;
	}
	datagram->reply = mbuf;
	settle(proxy, datagram);
}
