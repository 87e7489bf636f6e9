/* SPDX-License-Identifier: BSD-3-Clause */
/* Turns the answers to a session's requests into memcached's replies. Replies leave in the order of
 * the commands.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_SLOT_H
#define DATAPLANE_MEMCACHED_MEMCACHED_SLOT_H

#include "dataplane/memcached/memcached_state.h"

/* Appends a reply slot to the session. The caller has checked front_slot_has_room(). */
struct memcached_slot *memcached_slot_add(struct memcached_session *session,
					  enum memcached_slot_kind kind,
					  const struct memcached_command *command);

/* The front calls these four when a request has its outcome, to write the replies that are ready,
 * to write only the short ones, and to drop all slots. See struct front_dialect.
 */
uint8_t memcached_slot_done(void *context, struct proxy_request *request);
enum front_awaits memcached_slots_send(struct front_session *front, struct front_output *output);
enum front_awaits memcached_slots_settle(struct front_session *front, struct front_output *output);
void memcached_slots_forget(struct front_session *front);

/* Goes on with the writes of a client that has left, and removes the finished slots without a
 * reply. Returns whether no slot is left.
 */
bool memcached_slots_leave(struct front_session *front);

#endif
