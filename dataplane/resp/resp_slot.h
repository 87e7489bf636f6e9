/* SPDX-License-Identifier: BSD-3-Clause */
/* Carries out a session's tasks through reply slots, and sends their replies in order. Callers
 * check front_slot_has_room() before they add a slot.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_SLOT_H
#define DATAPLANE_RESP_RESP_SLOT_H

#include "dataplane/resp/resp_state.h"

/* Adds a reply slot that only sends 'reply', and takes over its memory. RESP_NOTHING adds none.
 * Always returns true.
 */
bool resp_slot_say(struct resp_session *session, struct resp_reply reply);

/* Adds a slot that carries out the action by one request. Key and value are copied. 'permits' has
 * bits of enum front_permit. FRONT_TO_QUEUE means that the action needs an update.
 */
enum front_asked resp_slot_ask(struct resp_session *session, struct resp_word key,
			       const struct resp_action *action, uint32_t permits);

/* Adds the next reply slot for the tasks of 'session->batch', and clears that pointer after the
 * last slot. It skips the reads of a client that has left. Returns false if it has to wait.
 */
bool resp_slot_add_next(struct resp_session *session);

/* Adds the reply slot of the session's 'scan'. It begins after all earlier commands, and holds up
 * all later ones.
 */
void resp_slot_add_scan(struct resp_session *session);

/* Adds a reply slot that deletes the key for the session's 'invalidation'. Returns false if it has
 * to wait.
 */
bool resp_slot_add_invalidation(struct resp_session *session, struct resp_word key);

/* These are answered(), begin(), is_same_key(), send() and settle() of struct front_dialect. */
uint8_t resp_slot_answered(void *context, struct proxy_request *request);
void resp_slot_begin(struct front_slot *front);
bool resp_slot_is_same_key(const struct front_slot *a, const struct front_slot *b);
enum front_awaits resp_slots_send(struct front_session *front, struct front_output *output);
enum front_awaits resp_slots_settle(struct front_session *front, struct front_output *output);

/* These do the slots' part of moved(), held_size() and leave() of struct front_dialect. */
void resp_slot_moved(struct front_slot *front);
uint64_t resp_slots_size(const struct front_session *front);
bool resp_slots_leave(struct front_session *front);

/* Removes all reply slots of a session that ends. */
void resp_slots_forget(struct front_session *front);

/* Counts 'reply' if it is an error, while its command and user are still known. Returns the reply,
 * marked so that sending it does not count it again.
 */
struct resp_reply resp_counted(struct resp_session *session, const struct resp_rule *rule,
			       struct resp_reply reply);

#endif
