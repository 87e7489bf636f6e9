/* SPDX-License-Identifier: BSD-3-Clause */
/* A write whose node has died becomes a RECALL for a while: it asks the next owner what became of it. */
#ifndef DATAPLANE_CLIENT_CLIENT_QUERY_H
#define DATAPLANE_CLIENT_CLIENT_QUERY_H

#include "dataplane/client/client_operation.h"
#include "dataplane/client/client_request.h"

/* The write, just taken out of 'request', is routed and repeated like a read from now on. False: no memory, and nothing has changed. */
bool client_query_begin(struct client_operation *operation, const struct client_request *request);

/* It is the write again. Returns when that was first sent. The operation is in no queue and no request. */
uint64_t client_query_end(struct client_operation *operation);

#endif
