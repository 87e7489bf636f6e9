/* SPDX-License-Identifier: BSD-3-Clause */
/* Declares what client_session.c and client_handshake.c need of each other. client_session.h has
 * the calls for all other files.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_HANDSHAKE_H
#define DATAPLANE_CLIENT_CLIENT_HANDSHAKE_H

#include "dataplane/client/client_session.h"

/* After this many losses or greetings in a row, the map may be at fault. */
#define CLIENT_LOSSES_SUSPECT 3u

/* Puts 'session' on the client's list of sessions that have something to do. */
void client_session_activate(struct godwit *client, struct client_session *session);

/* Repeats or gives up the handshake of 'session', if that is due. */
void client_handshake_tick(struct godwit *client, struct client_session *session);
uint64_t client_handshake_due_us(const struct godwit *client, const struct client_session *session);

#endif
