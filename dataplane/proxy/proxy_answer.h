/* SPDX-License-Identifier: BSD-3-Clause */
/* Matches a reply with its requests, and decides for each whether it is finished or sent again. A
 * caller learns each outcome once.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#ifndef DATAPLANE_PROXY_PROXY_ANSWER_H
#define DATAPLANE_PROXY_PROXY_ANSWER_H

#include "dataplane/proxy/proxy_datagram.h"

/* Ends the request, and tells its caller. */
void proxy_finish(struct proxy *proxy, struct proxy_request *request, enum proxy_outcome outcome);

/* Notes the size of a value that is fetched in parts. If it would have fitted a datagram, later
 * datagrams get fewer reads, so that their replies fit.
 */
void proxy_note_value_size(struct proxy *proxy, uint32_t size);

#endif
