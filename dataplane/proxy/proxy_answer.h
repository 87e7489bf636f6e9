/* SPDX-License-Identifier: BSD-3-Clause */
/* How the proxy ends requests. */
#ifndef DATAPLANE_PROXY_PROXY_ANSWER_H
#define DATAPLANE_PROXY_PROXY_ANSWER_H

#include "dataplane/proxy/proxy_datagram.h"

/* Ends the request, and tells its caller. */
void proxy_finish(struct proxy *proxy, struct proxy_request *request, enum proxy_outcome outcome);

/* A value is fetched in parts. If a datagram could have carried it, later replies leave room for such values. */
void proxy_note_value_size(struct proxy *proxy, uint32_t size);

#endif
