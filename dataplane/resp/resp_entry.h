/* SPDX-License-Identifier: BSD-3-Clause */
/* The entries of a session: they carry out its calls, and tell the replies in order. The host has a free entry for each that is added. */
#ifndef DATAPLANE_RESP_RESP_ENTRY_H
#define DATAPLANE_RESP_RESP_ENTRY_H

#include "dataplane/resp/resp_state.h"

/* Adds an entry that only tells 'reply', and takes what that owns. */
bool resp_entry_say(struct resp_session *session, struct resp_reply reply);

/* Adds an entry that carries out the action by one operation, and tells its reply. It borrows nothing. 'permits' is of enum front_permit.
 * FRONT_TO_QUEUE: the action needs a step.
 */
enum front_asked resp_entry_ask(struct resp_session *session, struct resp_word key,
				const struct resp_action *action, uint32_t permits);

/* Adds the next entry of the session's 'batch', which is NULL after the last one. False: it has to wait. */
bool resp_entry_add_next(struct resp_session *session);

/* Adds the entry of the session's 'walk'. It begins after all earlier commands, and holds up all later ones. */
void resp_entry_add_walk(struct resp_session *session);

/* Adds an entry that deletes the key for the session's 'stale'. False: it has to wait. */
bool resp_entry_add_stale(struct resp_session *session, struct resp_word key);

/* These are answered(), begin(), tell() and settle() of struct front_dialect. */
uint8_t resp_entry_answered(void *context, struct core_question *question);
void resp_entry_begin(struct front_entry *front);
enum front_awaits resp_entries_tell(struct front_session *front, struct front_output *output);
enum front_awaits resp_entries_settle(struct front_session *front, struct front_output *output);

/* The entries' share of moved(), held_size() and leave() of struct front_dialect. */
void resp_entry_moved(struct front_entry *front);
uint64_t resp_entries_size(const struct front_session *front);
void resp_entries_leave(struct front_session *front);

/* Removes all entries of a session that ends. */
void resp_entries_forget(struct front_session *front);

/* Counts an error while its command and its user are still known. The result is not counted again when it is told. */
struct resp_reply resp_counted(struct resp_session *session, const struct resp_rule *rule,
			       struct resp_reply reply);

#endif
