/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
#ifndef DATAPLANE_RESP_RESP_CALL_H
#define DATAPLANE_RESP_RESP_CALL_H

#include "dataplane/resp/resp_state.h"

bool resp_calls_only_read(const struct resp_entry *entry);

/* Returns what an entry that has not run would have done to its key. */
enum front_write resp_calls_intent(const struct resp_entry *entry);

/* 'reply' owns nothing. */
void resp_calls_set_replies(struct resp_entry *entry, struct resp_reply reply);

/* Gives the entry's calls their replies for an operation that was not answered. In a cache without copies, an entry that only reads finds its key absent. */
void resp_calls_go_unanswered(struct resp_entry *entry, uint8_t outcome);

/* Gives them the error for a lack of memory. The rest of their batch will not wait for memory again. */
void resp_calls_lack_room(struct resp_entry *entry);

#endif
