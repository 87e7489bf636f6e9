/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides how long a request may wait. The request gets its policy when it is made, and only this
 * module reads tcp.wait_ms.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#ifndef DATAPLANE_PROXY_PROXY_DEADLINE_H
#define DATAPLANE_PROXY_PROXY_DEADLINE_H

#include "dataplane/core/request_local.h"
#include "dataplane/proxy/proxy_datagram.h"
#include "dataplane/wire/wire_opcode.h"

/* Whether tcp.wait_ms applies to the request. It does not if this node can answer by itself. */
static inline bool proxy_is_impatient(const struct proxy *proxy,
				      const struct proxy_request *request, uint32_t partition)
{
	const struct route_table *route = route_of(proxy);

	return request->policy == PROXY_POLICY_LIMITED &&
	       (route->keeps_copies || route->access[partition] != ROUTE_SERVED);
}

/* Returns how long a request waits for a silent owner if tcp.wait_ms does not apply. */
static inline uint32_t proxy_usual_silence_ms(const struct route_table *route)
{
	return route->keeps_copies ? REQUEST_LOCAL_FAILOVER_MS : PROXY_SILENCE_MS;
}

/* Returns how long the request waits without hearing from its key's owner. */
static inline uint32_t proxy_silence_ms(const struct proxy *proxy,
					const struct proxy_request *request, uint32_t partition)
{
	if (proxy_is_impatient(proxy, request, partition))
		return proxy->wait_ms;
	return proxy_usual_silence_ms(route_of(proxy));
}

/* Gives a new request its policy and its deadlines. An owner accepts only a few uploads at a time,
 * so it may put off the part of a large value for longer than tcp.wait_ms.
 */
static inline void proxy_begin_time(const struct proxy *proxy, struct proxy_request *request,
				    uint8_t opcode, uint32_t partition)
{
	const uint64_t now_ms = *proxy->world.now_ms;
	bool is_brief;

	request->policy = proxy->policy;
	is_brief = request->policy == PROXY_POLICY_CONTROL ||
		   (proxy_is_impatient(proxy, request, partition) && opcode != WIRE_PUT_PART);
	request->is_write = wire_opcode_rule(opcode)->is_write;
	request->marks = 0;
	request->deadline_ms = now_ms + proxy_silence_ms(proxy, request, partition);
	request->end_ms = is_brief ? request->deadline_ms : now_ms + PROXY_DEADLINE_MS;
}

/* Limits to 'wait_ms' how long all later requests wait for other nodes. */
void proxy_set_wait(struct proxy *proxy, uint32_t wait_ms);

/* Returns the longest time that may pass between two checks of the deadlines. */
uint32_t proxy_look_ms(const struct proxy *proxy);

/* Whether the request's deadline has passed at 'at_ms'. tcp.wait_ms is extended while large values
 * queue on the path to the owner.
 */
bool proxy_is_late(const struct proxy *proxy, const struct proxy_request *request, uint64_t at_ms);

/* Extends the deadline of a request whose owner has put it off, and so is alive. Requests that
 * reserve a key take turns, so they may exceed tcp.wait_ms.
 */
void proxy_extend_deadline(const struct proxy *proxy, struct proxy_request *request);

/* Whether the datagram is to be given up. Under tcp.wait_ms its earliest deadline counts, so that a
 * repeated request gains no time from newer ones.
 */
bool proxy_datagram_is_late(const struct proxy *proxy, const struct proxy_datagram *datagram,
			    uint64_t now_ms);

#endif
