/* SPDX-License-Identifier: BSD-3-Clause */
/* Detects that a partition does not answer, and probes it until it does. Silence is noted for each
 * partition, because a healthy owner also holds the replies of those partitions whose backup is
 * silent.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#include "dataplane/proxy/proxy_probe.h"

#include <errno.h>
#include <stdlib.h>

#include "dataplane/core/core_state.h"
#include "dataplane/proxy/proxy_ask.h"
#include "dataplane/proxy/proxy_deadline.h"

/* Up to this many probes of silent partitions get a datagram each. Further ones share datagrams,
 * whose reply needs all their partitions to answer.
 */
#define ALONE_MAX 64u

int proxy_limit_wait(struct proxy *proxy, uint32_t wait_ms)
{
	uint32_t count = proxy->world.shared->partition_count;

	proxy->probes = calloc(count, sizeof(*proxy->probes));
	proxy->probe_keys = calloc(count, sizeof(*proxy->probe_keys));
	if (!proxy->probes || !proxy->probe_keys)
		return -ENOMEM;
	wire_partition_keys(proxy->probe_keys, count, proxy->world.shared->has_slots);
	proxy_set_wait(proxy, wait_ms);
	return 0;
}

/* Starts to probe a partition. If no datagram is free for that, the partition is not marked as
 * silent.
 */
static void begin_probe(struct proxy *proxy, uint32_t partition)
{
	const struct wire_request_op op = { .opcode = WIRE_EXISTS,
					    .key = proxy->probe_keys[partition],
					    .key_size = WIRE_PARTITION_KEY_SIZE };
	struct proxy_probe *probe = &proxy->probes[partition];

	probe->epoch = route_of(proxy)->epochs[partition];
	if (probe->request.datagram)
		return;
	probe->request.caller = proxy;
	if (proxy->probe_count < ALONE_MAX
		    ? proxy_ask_alone(proxy, &probe->request, &op, 0)
		    : proxy_ask(proxy, core_key_hash(proxy->world.shared, op.key, op.key_size),
				&probe->request, &op))
		proxy->probe_count++;
}

void proxy_note_silence(struct proxy *proxy, const struct proxy_request *request)
{
	const struct route_table *route = route_of(proxy);
	uint32_t partition = proxy_partition_of(proxy, request);
	uint16_t owner = route->owners[partition];

	if (request->marks & PROXY_MARK_MET_RESERVATION)
		return;
	if (proxy->world.counters && request->deadline_ms != 0)
		core_count(proxy->world.counters, COUNT_TCP_TIMEOUTS);
	/* A request that was never sent says nothing about its owner. */
	if (request->deadline_ms == 0 || !request->datagram->is_sent)
		return;
	if (!proxy_is_impatient(proxy, request, partition)) {
		if (request->datagram->is_unanswered && owner != route->self)
			proxy->windows[owner % WINDOWS_MAX].given_up_ms = proxy_now_ms(proxy);
		return;
	}
	begin_probe(proxy, partition);
	/* An owner that puts a request off is alive, so its other partitions are not in doubt. */
	if (owner == route->self ||
	    (!request->datagram->is_unanswered && request->reply.status == WIRE_RETRY))
		return;
	for (uint32_t other = 0; other < route->partition_count; other++) {
		if (route->owners[other] == owner)
			begin_probe(proxy, other);
	}
}

/* Returns WIRE_EXISTS to repeat an unanswered probe, or ends the probe and returns 0. A lost
 * partition needs no probe, because its requests end at once anyway.
 */
uint8_t proxy_take_probe(struct proxy *proxy, struct proxy_request *request)
{
	if (request->outcome != PROXY_ANSWERED &&
	    !route_of(proxy)->is_lost[proxy_partition_of(proxy, request)])
		return WIRE_EXISTS;
	proxy_request_end(proxy, request);
	proxy->probe_count--;
	return 0;
}
