/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the order of the operations that wait in a session's queue. The timely ones come first, and
 * the late ones from 'first_late' on. It runs in the thread that uses the handle.
 *
 * client_session.h declares the functions that add and remove an operation.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_QUEUE_H
#define DATAPLANE_CLIENT_CLIENT_QUEUE_H

#include "dataplane/client/client_session.h"

/* Moves the late operations at the front of the queue behind the timely ones. They keep their order,
 * and come before those that were late earlier, which have even less time.
 */
void client_queue_put_late_behind(const struct godwit *client, struct client_session *session,
				  struct client_demand timely);

/* Moves the timely writes, or else the reads, before the others. Both keep their order. More may be
 * moved than one request takes, so an operation that was passed is not passed again behind those. The
 * write that publishes a large value stays behind its parts.
 */
void client_queue_put_first(struct client_session *session, bool is_write);

#endif
