/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers at the admin addresses while the control thread loads a snapshot, or saves the last. */
#ifndef CONTROLPLANE_ADMIN_ADMIN_STAND_IN_H
#define CONTROLPLANE_ADMIN_ADMIN_STAND_IN_H

#include "controlplane/admin/http/admin_http.h"

/* A server on a thread of its own. GET /v1/live gets 200, so that no supervisor ends a node that
 * is busy with its file. Every other request gets 503, with the phase in error.phase.
 *
 * Thread safety: one thread calls the functions.
 */
struct admin_stand_in;

/* Makes the server, which listens, on 'base'. Returns NULL if it cannot. */
typedef struct admin_http *admin_stand_in_listen(void *context, struct event_base *base);

/* 'phase' is a constant: "starting" or "stopping". Returns NULL if there is no server or thread. */
struct admin_stand_in *admin_stand_in_start(const char *phase, admin_stand_in_listen *listen,
					    void *context);

/* The addresses are free afterwards. Accepts NULL. */
void admin_stand_in_stop(struct admin_stand_in *stand_in);

#endif
