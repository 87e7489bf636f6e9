/* SPDX-License-Identifier: BSD-3-Clause */
/* Sends filled datagrams, repeats unanswered ones, and gives up late ones. After a failover it asks
 * the new owner what became of a write, instead of repeating the write.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#include "dataplane/proxy/proxy_answer.h"

#include <rte_branch_prediction.h>

#include "dataplane/core/request_local.h"
#include "dataplane/proxy/proxy_ask.h"
#include "dataplane/proxy/proxy_deadline.h"
#include "dataplane/proxy/proxy_pace.h"
#include "dataplane/wire/wire_options.h"
#include "dataplane/wire/wire_query.h"

/* ---- time ---- */

static void give_up(struct proxy *proxy, struct proxy_datagram *datagram)
{
	bool is_known = !datagram->is_unanswered && !datagram->is_ambiguous;

	proxy->by_sequence[datagram->sequence % SEQUENCE_BUCKETS] = NULL;
	proxy_leave_window(datagram);
	datagram->held++;
	for (uint32_t i = 0; i < datagram->count; i++) {
		struct proxy_request *request = datagram->requests[i];

		proxy_finish(proxy, request,
			     is_known || !request->is_write ? PROXY_NOT_APPLIED : PROXY_UNKNOWN);
	}
	proxy_release(proxy, datagram);
}

/* Whether the datagram's writes may wait for a node that does not own them any more. */
static bool has_successor(struct proxy *proxy, const struct proxy_datagram *datagram)
{
	return datagram->has_write && datagram->is_unanswered &&
	       request_local_needs_query(route_of(proxy), datagram->map_version,
					 *proxy->world.raw_ms - datagram->opened_raw_ms);
}

static void query_all(struct proxy *proxy, struct proxy_datagram *datagram)
{
	proxy->by_sequence[datagram->sequence % SEQUENCE_BUCKETS] = NULL;
	proxy_leave_window(datagram);
	for (uint8_t i = 0; i < datagram->count; i++) {
		struct proxy_request *request = datagram->requests[i];

		if (request->is_write) {
			datagram->held++;
			request->unanswered = datagram;
			request->unanswered_at = request->at;
			request->unanswered_index = i;
			request->is_write = false;
		}
		proxy_ask_again(proxy, request, 0);
	}
}

/* Whether a late datagram was sent so recently that its answer is worth waiting for. That spares a
 * write an unknown outcome. A read that reserves its key is treated alike.
 */
static bool is_answer_due(const struct proxy_datagram *datagram, uint64_t now_ms)
{
	return (datagram->has_write || wire_options_reserve(datagram->options)) &&
	       datagram->is_unanswered && now_ms < datagram->sent_ms + REQUEST_LOCAL_REPEAT_MS;
}

/* Moves 'sequence_scanned' past the entries that have become free, and returns it. */
static uint32_t first_to_scan(struct proxy *proxy)
{
	uint32_t first = proxy->sequence -
			 RTE_MIN(proxy->sequence - proxy->sequence_scanned, SEQUENCE_BUCKETS - 1);

	while (first != proxy->sequence && !proxy->by_sequence[first % SEQUENCE_BUCKETS])
		first++;
	proxy->sequence_scanned = first;
	return first;
}

static void look_at_datagrams(struct proxy *proxy)
{
	const uint32_t end = proxy->sequence + 1;
	uint64_t now_ms = proxy_now_ms(proxy);

	for (uint32_t i = first_to_scan(proxy); i != end; i++) {
		struct proxy_datagram *datagram = proxy->by_sequence[i % SEQUENCE_BUCKETS];

		if (!datagram || (!datagram->is_sent && !datagram->window))
			continue;
		if (proxy_datagram_is_late(proxy, datagram, now_ms)) {
			if (!is_answer_due(datagram, now_ms))
				give_up(proxy, datagram);
			continue;
		}
		/* An unsent datagram is waiting for space in its window. */
		if (!datagram->is_sent)
			continue;
		/* tcp.wait_ms may end before the next repetition, so a new owner is asked about a
		 * write at once.
		 */
		if (now_ms < datagram->due_ms &&
		    !(datagram->requests[0]->policy == PROXY_POLICY_LIMITED &&
		      has_successor(proxy, datagram)))
			continue;
		if (datagram->window && datagram->is_unanswered)
			proxy_window_note_silence(datagram->window, now_ms);
		if (has_successor(proxy, datagram))
			query_all(proxy, datagram);
		else
			proxy_transmit(proxy, datagram);
	}
}

/* Builds the operation that the caller wants after 'op', on the same key. */
static struct wire_request_op successor(const struct wire_request_op *op, uint8_t opcode)
{
	struct wire_request_op next = { .opcode = opcode,
					.key = op->key,
					.key_size = op->key_size };

	if (opcode == WIRE_TOUCH) {
		next.flags = op->flags & (WIRE_HAS_DATE | WIRE_TTL_SECONDS | WIRE_BY_CAS);
		next.ttl_ms = op->ttl_ms;
	} else if (opcode == WIRE_GET) {
		next.flags = op->flags & (WIRE_CLIENT_FLAGS | WIRE_BY_CAS);
	}
	return next;
}

static struct wire_request_op query_of(const struct proxy_request *request,
				       uint8_t value[WIRE_QUERY_SIZE])
{
	const struct wire_request_op write = proxy_operation_of(request);
	const struct wire_query query = { request->datagram->token, REQUEST_LOCAL_SESSION_ID,
					  request->datagram->sequence, request->unanswered_index,
					  write.opcode };

	return wire_query_operation(&write, &query, value);
}

/* Puts the request into another datagram. Returns false if there is none. */
static bool move_request(struct proxy *proxy, struct proxy_request *request)
{
	struct wire_request_op op = proxy_operation_of(request);
	struct proxy_datagram *before = request->datagram;
	uint8_t query[WIRE_QUERY_SIZE];
	struct proxy_datagram *datagram;

	if (request->becomes)
		op = successor(&op, request->becomes);
	else if (request->unanswered == before)
		op = query_of(request, query);
	datagram = request->is_alone
			   ? proxy_open_alone(proxy, request->token, &op)
			   : proxy_datagram_for(proxy, proxy_destination(proxy, &op), &op);
	if (!datagram)
		return false;
	/* A repeated operation may not be the last one of its command, so nothing may depend on it.
	 */
	datagram->takes_followers = false;
	if (((before->options & WIRE_OPTIONS_RESERVATION) || request->is_part) &&
	    !request->unanswered)
		datagram->options = before->options;
	proxy_put_into(proxy, datagram, request, &op);
	proxy_release(proxy, before);
	return true;
}

static void look_at_requests(struct proxy *proxy)
{
	struct proxy_request *request = proxy->again;
	uint64_t now_ms = proxy_now_ms(proxy);

	proxy->has_more = false;
	proxy->again = NULL;
	while (request) {
		struct proxy_request *next = request->next;

		if (proxy_is_late(proxy, request, now_ms)) {
			proxy_finish(proxy, request, PROXY_NOT_APPLIED);
		} else if (now_ms < request->due_ms || !move_request(proxy, request)) {
			request->next = proxy->again;
			proxy->again = request;
		}
		request = next;
	}
}

/* ---- turns ---- */

/* Sends the complete datagrams, oldest first. So the parts of a value leave in their order, by
 * which its owner knows when a read has ended.
 */
static void send_closed(struct proxy *proxy)
{
	struct proxy_datagram *oldest = NULL, *datagram;

	while ((datagram = proxy->closed)) {
		proxy->closed = datagram->next;
		datagram->next = oldest;
		oldest = datagram;
	}
	while ((datagram = oldest)) {
		oldest = datagram->next;
		if (likely((uint32_t)datagram->size + datagram->reply_size <= PACE_LIGHT_SIZE))
			proxy_transmit(proxy, datagram);
		else
			proxy_pace(proxy, datagram);
	}
}

static void send_filled(struct proxy *proxy, enum proxy_whom whom)
{
	for (uint32_t i = proxy->filling_count; i-- > 0;) {
		uint32_t destination = proxy->filling[i]->destination;

		if (whom == PROXY_ALL ||
		    destination >> 24 == (whom == PROXY_SELF ? TO_SELF : TO_WORKER) >> 24)
			proxy_close_datagram(proxy, i);
	}
	if (unlikely(proxy->awaited_windows) && whom == PROXY_ALL)
		proxy_grant(proxy);
	while (proxy->closed)
		send_closed(proxy);
	if (proxy->world.flush)
		proxy->world.flush(proxy->world.context);
}

void proxy_send(struct proxy *proxy, enum proxy_whom whom)
{
	send_filled(proxy, whom);
	while (unlikely(proxy->has_more)) {
		look_at_requests(proxy);
		send_filled(proxy, whom);
	}
}

void proxy_poll(struct proxy *proxy)
{
	if (proxy->open_count == 0)
		return;
	if (proxy_now_ms(proxy) != proxy->looked_ms) {
		proxy->looked_ms = proxy_now_ms(proxy);
		look_at_datagrams(proxy);
	}
	if (proxy->again)
		look_at_requests(proxy);
}

uint64_t proxy_due_ms(const struct proxy *proxy)
{
	uint64_t now_ms = proxy_now_ms(proxy), due_ms = now_ms + proxy_look_ms(proxy);
	uint32_t count = RTE_MIN(proxy->sequence - proxy->sequence_first + 1, SEQUENCE_BUCKETS);

	if (proxy->open_count == 0)
		return UINT64_MAX;
	if (proxy->has_more || proxy->closed || proxy->filling_count > 0)
		return now_ms;
	/* While senders wait for a congestion window, the proxy polls every millisecond, because a
	 * stalled sender may lose its share.
	 */
	if (proxy->awaited_windows)
		return now_ms + 1;
	for (const struct proxy_request *again = proxy->again; again; again = again->next)
		due_ms = RTE_MIN(due_ms, again->due_ms);
	for (uint32_t i = 0; i < count; i++) {
		const struct proxy_datagram *datagram =
			proxy->by_sequence[(proxy->sequence - i) % SEQUENCE_BUCKETS];

		if (datagram && datagram->is_sent)
			due_ms = RTE_MIN(due_ms, datagram->due_ms);
	}
	return RTE_MAX(due_ms, now_ms + 1);
}
