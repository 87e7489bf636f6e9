/* SPDX-License-Identifier: BSD-3-Clause */
/* What a session still has to tell, in order: a reply slot for each operation, and for what needs none. Its own files alone use it. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_SLOT_H
#define DATAPLANE_MEMCACHED_MEMCACHED_SLOT_H

#include "dataplane/memcached/memcached_state.h"

/* Adds the last slot; there is one free. */
struct memcached_slot *memcached_slot_add(struct memcached_session *session,
					  enum memcached_slot_kind kind,
					  const struct memcached_command *command);

/* These are answered(), tell(), settle() and close() of struct front_dialect. */
uint8_t memcached_slot_done(void *context, struct proxy_request *request);
enum front_awaits memcached_slots_send(struct front_session *front, struct front_output *output);
enum front_awaits memcached_slots_settle(struct front_session *front, struct front_output *output);
void memcached_slots_forget(struct front_session *front);

#endif
