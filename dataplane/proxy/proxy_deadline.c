/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides how long a request may wait. It extends a deadline only while there are signs that the
 * key's owner is alive.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#include "dataplane/proxy/proxy_deadline.h"

#include <sys/param.h>

/* Deadlines are checked at least every LOOK_MS, and LOOKS_PER_WAIT times within tcp.wait_ms. */
#define LOOK_MS 20u
#define LOOKS_PER_WAIT 16u

/* A deadline is extended by so many round trips: three until a lost datagram is repeated, and one
 * for its answer.
 */
#define GRACE_ROUND_TRIPS 4u

void proxy_set_wait(struct proxy *proxy, uint32_t wait_ms)
{
	assert(proxy->policy == PROXY_POLICY_PATIENT && wait_ms > 0);
	proxy->policy = PROXY_POLICY_LIMITED;
	proxy->wait_ms = wait_ms;
}

uint32_t proxy_look_ms(const struct proxy *proxy)
{
	return proxy->policy == PROXY_POLICY_LIMITED ? MIN(proxy->wait_ms / LOOKS_PER_WAIT, LOOK_MS)
						     : LOOK_MS;
}

void proxy_extend_deadline(const struct proxy *proxy, struct proxy_request *request)
{
	if (is_put_off_by_reservation(request) && !(request->marks & PROXY_MARK_MET_RESERVATION)) {
		request->marks |= PROXY_MARK_MET_RESERVATION;
		if (wire_options_reserve(request->datagram->options) &&
		    request->policy == PROXY_POLICY_LIMITED && request->end_ms != 0)
			request->end_ms = proxy_now_ms(proxy) + PROXY_DEADLINE_MS;
	}
	request->deadline_ms =
		MIN(proxy_now_ms(proxy) +
			    proxy_silence_ms(proxy, request, proxy_partition_of(proxy, request)),
		    request->end_ms);
}

/* Returns the request's deadline, which under tcp.wait_ms is extended if the owner has lately
 * answered large requests. That option is meant for a silent owner, and not for a request that was
 * lost or delayed among others.
 */
static uint64_t extended_deadline_ms(const struct proxy *proxy, const struct proxy_request *request)
{
	const uint32_t partition = proxy_partition_of(proxy, request);
	const struct proxy_window *window =
		&proxy->windows[route_of(proxy)->owners[partition] % WINDOWS_MAX];
	const uint64_t heard_until_ms = MIN(window->answered_ms + proxy->wait_ms, request->end_ms);

	if (request->policy != PROXY_POLICY_LIMITED)
		return request->deadline_ms;
	return MAX(request->deadline_ms, heard_until_ms) +
	       GRACE_ROUND_TRIPS * proxy_window_longest_ms(window, proxy_now_ms(proxy));
}

/* Whether the request's deadline has passed at 'at_ms'. The deadline 0 says that the caller has
 * given up, and is never extended.
 */
bool proxy_is_late(const struct proxy *proxy, const struct proxy_request *request, uint64_t at_ms)
{
	const uint64_t deadline_ms = request->deadline_ms;

	return at_ms >= deadline_ms &&
	       (deadline_ms == 0 || at_ms >= extended_deadline_ms(proxy, request));
}

bool proxy_has_waited_in_vain(const struct proxy *proxy, uint32_t hash, uint64_t since_ms)
{
	const struct route_table *route = route_of(proxy);
	const uint16_t owner = route->owners[hash & (proxy->world.shared->partition_count - 1)];

	return owner != route->self && proxy->windows[owner % WINDOWS_MAX].given_up_ms >=
					       since_ms + proxy_usual_silence_ms(route);
}

bool proxy_datagram_is_late(const struct proxy *proxy, const struct proxy_datagram *datagram,
			    uint64_t now_ms)
{
	const struct proxy_request *earliest = datagram->requests[0];

	for (uint32_t i = 1; earliest->policy == PROXY_POLICY_LIMITED && i < datagram->count; i++) {
		if (datagram->requests[i]->deadline_ms < earliest->deadline_ms)
			earliest = datagram->requests[i];
	}
	return proxy_is_late(proxy, earliest, now_ms);
}
