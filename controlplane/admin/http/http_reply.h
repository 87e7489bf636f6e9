/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes a reply as HTTP, and its line of the log. */
#ifndef CONTROLPLANE_ADMIN_HTTP_REPLY_H
#define CONTROLPLANE_ADMIN_HTTP_REPLY_H

#include "controlplane/admin/http/admin_router.h"
#include "controlplane/admin/http/http_request.h"

/* Moves the reply to the end of 'output', and leaves it empty. 'is_last': the connection ends behind it. False without memory. */
bool http_reply_write(struct admin_reply *reply, const struct http_request *request, bool is_last,
		      struct evbuffer *output);

/* Logs the reply if it refuses the request, or answers a command. A command whose reply is deferred is logged with status 0. */
void http_reply_log(const struct admin_reply *reply, const struct http_request *request,
		    const struct admin_verdict *verdict, struct node_address client,
		    const struct log *log);

/* Drops what a handler has put into the reply. */
void http_reply_clear(struct admin_reply *reply);

#endif
