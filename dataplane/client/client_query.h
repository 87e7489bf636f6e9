/* SPDX-License-Identifier: BSD-3-Clause */
/* Asks a partition's next owner whether a write was executed before its node died. The write
 * becomes a RECALL meanwhile, and is restored unchanged. It runs in the thread that uses the
 * handle.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_QUERY_H
#define DATAPLANE_CLIENT_CLIENT_QUERY_H

#include "dataplane/client/client_operation.h"
#include "dataplane/client/client_request.h"

/* Turns a write that was just taken out of 'request' into a RECALL, which asks whether it was
 * executed and is repeated like a read. Returns false and changes nothing without memory.
 */
bool client_query_begin(struct client_operation *operation, const struct client_request *request);

/* Turns an outcome query (RECALL) back into its write, and returns when that was first sent, in
 * microseconds. The operation must be in no queue and no request.
 */
uint64_t client_query_end(struct client_operation *operation);

#endif
