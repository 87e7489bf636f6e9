/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds denied operations back while a new secret in the login's file may still get them through.
 *
 * A node answers DENIED both for a missing right and for a secret that was removed, and executes
 * nothing then. So the handle checks the file. If that has the ticket's secret, the denial is
 * reported at once. Otherwise the operations wait for one fetch, and are sent again in new sessions.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_DENIAL_H
#define DATAPLANE_CLIENT_CLIENT_DENIAL_H

#include <stdint.h>

struct godwit;
struct client_operation;
struct client_session;

struct client_denials {
	/* The first of the waiting operations was denied at this time. It is 0 if none waits. */
	uint64_t first_us;
	/* The login had this secret_serial then. */
	uint32_t secret_serial;
};

/* Takes an operation that is in no request, after 'session' has denied it. Returns false if the
 * caller has to report the denial.
 */
[[nodiscard]] bool client_denial_hold(struct godwit *client, struct client_session *session,
				      struct client_operation *operation);

/* Sends the waiting operations again, or fails them, if the login has decided that by now. */
void client_denial_tick(struct godwit *client);

#endif
