/* SPDX-License-Identifier: BSD-3-Clause */
/* The steps of one HTTP connection, from the head of a request to its reply. http_server.h has a picture of the states. */
#ifndef CONTROLPLANE_ADMIN_HTTP_CONNECTION_H
#define CONTROLPLANE_ADMIN_HTTP_CONNECTION_H

#include "controlplane/admin/http/http_state.h"

/* Whether no reply can reach the client any more. */
bool http_connection_is_broken(const struct connection *connection);

/* Returns the client of the connection's last request, without any count. */
struct census_client http_connection_client(const struct connection *connection);

/* Sends what is in 'reply'. */
void http_connection_begin_reply(struct connection *connection);

/* Answers with 503 that nothing was done. */
void http_connection_refuse_for_memory(struct connection *connection);

/* Ends the sending side, and throws away what still arrives. */
void http_connection_linger(struct connection *connection);

/* Reads or writes once, or offers the request to its handler. The server closes a connection that is CLOSED afterwards. */
void http_connection_take_step(struct connection *connection);

#endif
