/* SPDX-License-Identifier: BSD-3-Clause */
/* Detects that a partition does not answer, and probes it until it does. Meanwhile its requests
 * fail at once. This happens only with tcp.wait_ms.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#ifndef DATAPLANE_PROXY_PROXY_PROBE_H
#define DATAPLANE_PROXY_PROXY_PROBE_H

#include "dataplane/proxy/proxy_datagram.h"

/* Notes that the request has ended without an answer. If tcp.wait_ms has ended it, its partition is
 * probed, and further requests for that fail at once.
 */
void proxy_note_silence(struct proxy *proxy, const struct proxy_request *request);

static inline bool proxy_is_probe(const struct proxy *proxy, const struct proxy_request *request)
{
	return proxy->probe_count > 0 && request->caller == proxy;
}

/* Processes the outcome of a probe. Returns WIRE_EXISTS to repeat it, or 0 if the partition has
 * answered or is lost.
 */
uint8_t proxy_take_probe(struct proxy *proxy, struct proxy_request *request);

#endif
