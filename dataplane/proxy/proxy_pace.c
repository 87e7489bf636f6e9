/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds datagrams with large values back until the congestion window of their owner has space.
 * Small operations and those with a reservation pass at once.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#include "dataplane/proxy/proxy_pace.h"

#include <sys/param.h>

#include "dataplane/proxy/proxy_ask.h"
#include "dataplane/proxy/proxy_deadline.h"
#include "dataplane/transport/transport_peer_room.h"
#include "dataplane/wire/wire_options.h"

/* A datagram whose operations average fewer bytes than this bypasses the congestion window. */
#define LARGE_OPERATION_SIZE 512u
/* A window has at most so many bytes for each millisecond of its round trip. The owner's
 * replication can buffer that much.
 */
#define WINDOW_SIZE_PER_MS (1u << 20)
/* A window has at most so many full datagrams, so that requests for one slow node cannot use up all
 * of them.
 */
#define WINDOW_DATAGRAMS_MAX (DATAGRAMS_MAX / 4)
/* A datagram that has waited is sent only if it has time for this many round trips. */
#define NEEDED_ROUND_TRIPS 2u

/* ---- tokens ---- */

/* Gives a datagram a sender's token of its own if it has writes for another node and expects a long
 * reply. An owner does not remember long replies under a shared token. The datagram also gets a new
 * sequence number, because those of a token must grow.
 */
static void choose_token(struct proxy *proxy, struct proxy_datagram *datagram)
{
	if (datagram->reply_size <= WIRE_SHARED_REPLY_SIZE_MAX || !is_remote(datagram) ||
	    datagram->requests[0]->token != 0)
		return;
	proxy_renumber(proxy, datagram);
	datagram->borrowed = proxy_borrow_token(proxy);
	datagram->has_borrowed = true;
	datagram->token = datagram->borrowed.token ^ proxy->wraps;
}

/* ---- windows ---- */

static struct proxy_window *window_of(struct proxy *proxy, uint32_t partition)
{
	const struct route_table *route = route_of(proxy);
	uint32_t index = route->owners[partition] % WINDOWS_MAX;
	struct proxy_window *window = &proxy->windows[index];
	uint64_t size = WINDOW_SIZE_PER_MS;

	if (!route_is_own(route, partition))
		size = MIN(size * (window->shortest_ms + 1),
			   peer_room_share(proxy->port_room, route, window->shortest_ms));
	size = MIN(size, (uint64_t)WINDOW_DATAGRAMS_MAX * proxy_datagram_size(proxy));
	proxy_window_limit(window, (uint32_t)size);
	return window;
}

uint64_t proxy_window_bit(const struct proxy *proxy, const uint8_t *key, uint32_t key_size)
{
	uint32_t partition = core_partition_of(proxy->world.shared, key, key_size);

	return UINT64_C(1) << route_of(proxy)->owners[partition] % WINDOWS_MAX;
}

static bool claim_in(struct proxy *proxy, struct proxy_window *window, struct proxy_claim *claim)
{
	if (proxy_window_claim(window, claim, proxy_now_ms(proxy)))
		return true;
	proxy->awaited_windows |= UINT64_C(1) << (window - proxy->windows);
	return false;
}

struct proxy_window *proxy_claim(struct proxy *proxy, const struct wire_request_op *op,
				 struct proxy_claim *claim)
{
	struct proxy_window *window =
		window_of(proxy, core_partition_of(proxy->world.shared, op->key, op->key_size));

	claim_in(proxy, window, claim);
	return window;
}

void proxy_grant(struct proxy *proxy)
{
	for (uint64_t left = proxy->awaited_windows; left != 0; left &= left - 1) {
		struct proxy_window *window = &proxy->windows[__builtin_ctzll(left)];

		window->spares_datagrams = proxy_is_crowded(proxy);
		if (!proxy_window_grant(window, proxy_now_ms(proxy), proxy))
			proxy->awaited_windows &= ~(left & -left);
	}
}

/* ---- datagrams ---- */

static uint32_t weight_of(const struct proxy_datagram *datagram)
{
	return MAX(datagram->size, datagram->reply_size);
}

static void send_first(struct proxy *proxy, struct proxy_datagram *datagram)
{
	choose_token(proxy, datagram);
	datagram->first_sent_ms = proxy_now_ms(proxy);
	datagram->interval_ms = proxy_window_wait_ms(datagram->window);
	proxy_transmit(proxy, datagram);
}

/* Sends a datagram that has waited for its window, unless its answer would come too late. It then
 * leaves the window to the next one, and ends as not applied at its deadline. In an overload the
 * oldest datagram always has the least time left, so the owner would otherwise work only for those.
 */
static void take_grant(struct proxy_claim *claim, void *context)
{
	struct proxy_datagram *datagram = container_of(claim, struct proxy_datagram, claim);
	struct proxy *proxy = context;
	const uint64_t now_ms = proxy_now_ms(proxy);
	const uint32_t needed_ms =
		NEEDED_ROUND_TRIPS * proxy_window_longest_ms(datagram->window, now_ms);

	if (proxy_datagram_is_late(proxy, datagram, now_ms + needed_ms))
		proxy_leave_window(datagram);
	else
		send_first(proxy, datagram);
}

void proxy_pace(struct proxy *proxy, struct proxy_datagram *datagram)
{
	const struct proxy_request *first = datagram->requests[0];
	const uint32_t weight = weight_of(datagram);
	bool leaves_node = is_remote(datagram) || datagram->destination >> 24 == TO_NODE >> 24;
	/* A datagram with a reservation bypasses the window, because the writes that fill it may be
	 * waiting for the reserved key.
	 */
	bool has_reservation = datagram->options & WIRE_OPTIONS_RESERVATION;

	if (!first->is_part &&
	    (!leaves_node || has_reservation || weight < datagram->count * LARGE_OPERATION_SIZE)) {
		choose_token(proxy, datagram);
		proxy_transmit(proxy, datagram);
		return;
	}
	datagram->window = window_of(proxy, proxy_partition_of(proxy, first));
	datagram->claim = (struct proxy_claim){ .granted = take_grant,
						.size = weight,
						.size_min = weight,
						.kind = PROXY_CLAIM_DATAGRAM };
	/* A part of a large value is sent at once, because its transfer already holds space in the
	 * congestion window.
	 */
	if (first->is_part || claim_in(proxy, datagram->window, &datagram->claim))
		send_first(proxy, datagram);
}

void proxy_note_reply(const struct proxy *proxy, struct proxy_datagram *datagram)
{
	uint64_t now_ms = proxy_now_ms(proxy);

	/* A RETRY for a reserved key is no sign of congestion. */
	if (is_put_off_by_reservation(datagram->requests[0]))
		proxy_leave_window(datagram);
	else if (datagram->requests[0]->reply.status == WIRE_RETRY)
		proxy_window_note_trouble(datagram->window, now_ms);
	else if (!(datagram->requests[0]->marks & PROXY_MARK_MET_RESERVATION))
		proxy_window_note_answer(datagram->window, weight_of(datagram),
					 datagram->first_sent_ms, now_ms);
}
