/* SPDX-License-Identifier: BSD-3-Clause */
/* What a session still has to tell, in order: an entry for each operation, and for what needs none. Its own files alone use it. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_ENTRY_H
#define DATAPLANE_MEMCACHED_MEMCACHED_ENTRY_H

#include "dataplane/memcached/memcached_state.h"

/* Adds the last entry; there is one free. */
struct memcached_entry *memcached_entry_add(struct memcached_session *session,
					    enum memcached_entry_kind kind,
					    const struct memcached_command *command);

/* These are answered(), tell(), settle() and close() of struct front_dialect. */
uint8_t memcached_entry_done(void *context, struct core_question *question);
enum front_awaits memcached_entries_tell(struct front_session *front, struct front_output *output);
enum front_awaits memcached_entries_settle(struct front_session *front,
					   struct front_output *output);
void memcached_entries_forget(struct front_session *front);

#endif
