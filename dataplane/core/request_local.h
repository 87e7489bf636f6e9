/* SPDX-License-Identifier: BSD-3-Clause */
/* Requests of the node itself, of its control thread and its workers: the packets they are, and their answers, which do not go to the port. */
#ifndef DATAPLANE_CORE_REQUEST_LOCAL_H
#define DATAPLANE_CORE_REQUEST_LOCAL_H

#include <stddef.h>

#include "dataplane/core/core_state.h"

/* Requests of the control thread come by mail, those of workers (see proxy.h) are dispatched by themselves. Their
 * views say is_local, and by the source port who asked. In a FORWARD they are those of the address REQUEST_LOCAL_IPV4, from which nothing
 * can come by the port: packet_parse() drops it.
 *
 * Thread safety: the core's own.
 */
#define REQUEST_LOCAL_IPV4 0u

/* Who asks: the control thread, or worker 'worker' for its guest. */
#define REQUEST_LOCAL_CONTROL 0u
static inline uint16_t request_local_port(uint32_t worker)
{
	return (uint16_t)(worker + 1);
}

/* Their session: no node grants the id 0, and the token tells cores and lives of the node apart. */
#define REQUEST_LOCAL_SESSION_ID 0u

/* No new request takes a sequence so far from that of an open one: replay windows remember the last REPLAY_WINDOW_SIZE. */
#define REQUEST_LOCAL_SPAN_MAX (REPLAY_WINDOW_SIZE / 2)

/* A request without an answer is repeated after so long, then after twice as long, ... */
#define REQUEST_LOCAL_REPEAT_MS 50u
#define REQUEST_LOCAL_REPEAT_MS_MAX 400u

/* Where a backup may take over, a request waits so long for a sign of its owner. */
#define REQUEST_LOCAL_FAILOVER_MS 6000u
/* A write without an answer for so long is queried if the map has changed by then. */
#define REQUEST_LOCAL_QUERY_MS 200u

/* Whether a write that was first sent 'age_ms' ago, under 'map_version', may wait for a node that does not own it any more. */
static inline bool request_local_needs_query(const struct route_table *route, uint32_t map_version,
					     uint64_t age_ms)
{
	return route->keeps_copies && age_ms >= REQUEST_LOCAL_QUERY_MS &&
	       route->map_version != map_version;
}

struct request_local {
	uint32_t worker;         /* that dispatches it */
	uint16_t port;           /* who asks */
	uint16_t size;           /* of 'datagram' */
	const uint8_t *datagram; /* room for a header, and the operations */
	struct wire_header header;
	/* The last 'tail_size' bytes of the datagram are taken from here. */
	const uint8_t *tail;
	uint32_t tail_size;
	/* These two link the request with others, as those of struct packet_view do. */
	bool is_lead;
	uint8_t lead_distance;
};

/* Returns whether the request is a continuation. Its first operation is then a follower of the last
 * one in an earlier request, the lead. So a long series of writes need not wait for the replica
 * between its datagrams. A continuation is never forwarded, because only the worker that has
 * executed the lead knows whether that has finished.
 */
static inline bool request_is_continuation(const struct packet_view *view)
{
	return view->is_local && view->lead_distance != 0;
}

/* The packet as a worker finds it in its mailbox. NULL: there is no memory, and it is lost, as on any way. */
struct rte_mbuf *request_local_packet(const struct core_shared *shared,
				      const struct request_local *request);

/* Milliseconds until an operation that was answered RETRY may be asked again. */
static inline uint32_t request_local_wait_ms(const struct wire_reply_op *reply)
{
	return reply->value_size >= sizeof(uint32_t) ? wire_get_u32(reply->value) / 1000 + 1 : 1;
}

/* Answers that wait for the control thread. What finds no room is dropped: its request will be repeated. */
#define REQUEST_LOCAL_ANSWERS_MAX 255u

/* Hands 'mbuf' to who asked, as the view in its private area tells. Its UDP payload is the answer, of 'payload_size' bytes, but for its kind
 * and map version.
 */
void request_local_answer(struct core *core, struct rte_mbuf *mbuf, size_t payload_size);

#endif
