/* SPDX-License-Identifier: BSD-3-Clause */
/* A session's entries: their order for replies, and the order in which they take effect. */
#ifndef DATAPLANE_FRONT_FRONT_ENTRY_H
#define DATAPLANE_FRONT_FRONT_ENTRY_H

#include "dataplane/front/front_session.h"

/* Operations that may wait for their keys, in a session and in a host. Each may later take a parcel of its own. */
#define FRONT_SESSION_WAITING_MAX 64u
#define FRONT_WAITING_MAX (CORE_CLIENT_PARCELS_MAX / 4)

/* Whether the session may begin another command. 'has_begun' says that it has begun one since it last told replies.
 *
 * After each parcel's worth of commands, what this core can answer is answered and told. So only a session that waits for others gets many
 * entries. Their answers keep parcels in use, so such a session stops while parcels are scarce: its first entry may need another one.
 */
static inline bool front_entry_has_room(const struct front_session *session, bool has_begun)
{
	if (unlikely(session->host->free_count < FRONT_ENTRIES_RESERVE))
		return !session->first && session->host->free_count >= FRONT_COMMAND_ENTRIES_MAX;
	if (!has_begun && session->first && core_client_is_crowded(session->host->client))
		return false;
	return likely(session->entry_count < CORE_PARCEL_OPERATIONS_MAX) ||
	       (session->entry_count < FRONT_SESSION_ENTRIES_MAX && session->large_count == 0 &&
		(!has_begun || session->entry_count % CORE_PARCEL_OPERATIONS_MAX != 0));
}

/* Adds the session's last entry. The host has a free one. */
static inline struct front_entry *front_entry_add(struct front_session *session)
{
	struct front_host *host = session->host;
	struct front_entry *entry = host->free;

	if (unlikely(!entry))
		entry = (void *)(host->entries +
				 (size_t)(FRONT_ENTRIES_MAX - host->free_count) * FRONT_ENTRY_SIZE);
	host->free = entry->next;
	host->free_count--;
	entry->question.asker = session;
	entry->next = NULL;
	entry->use = FRONT_USE_NONE;
	entry->is_waiting = false;
	entry->is_large = false;
	entry->holds = false;
	*(session->last ? &session->last->next : &session->first) = entry;
	session->last = entry;
	session->entry_count++;
	return entry;
}

/* What a dialect allows for an operation that has an older entry in its line. */
enum front_permit {
	FRONT_MAY_QUEUE = 0x01,    /* the dialect can carry it out by front_entry_queue(), too */
	FRONT_SAME_COMMAND = 0x02, /* it needs no order with the entry before it, unless by key */
};

enum front_asked {
	FRONT_ASKED,
	FRONT_NOT_NOW,  /* there is no room for it */
	FRONT_TO_QUEUE, /* its line alternates between uses, each of which would cost a round trip */
};

/* Asks the operation for the session's last entry, as soon as the older entries of its line allow that. The operation is copied.
 * 'permits' is of enum front_permit. Unless the result is FRONT_ASKED, the entry was removed.
 */
enum front_asked front_entry_ask(struct front_session *session, const struct wire_request_op *op,
				 uint32_t permits);

/* For core_client_allow_followers(): the entry waits in its line again. */
void front_entry_put_back(struct core_question *question);

/* Whether no unfinished entry of the session stands in the line of the key. */
bool front_entry_is_line_empty(const struct front_session *session, const uint8_t *key,
			       uint32_t key_size);
/* Puts the session's last entry into the line of a key. The dialect's begin() gets it when its turn has come, perhaps at once. */
void front_entry_queue(struct front_session *session, const uint8_t *key, uint32_t key_size);

/* The entry has finished with its key, so younger entries of its line go on. */
void front_entry_leave_line(struct front_entry *entry);

/* No later command begins until the entry is removed. */
static inline void front_entry_hold(struct front_session *session, struct front_entry *entry)
{
	entry->holds = true;
	session->is_held = true;
}

/* Moves the answers that the session has not told yet out of their parcels. */
void front_entries_set_aside(struct front_session *session);

/* Dissolves the lines of a session that ends, so that removing its entries begins nothing. It also leaves its queue. */
void front_entries_abandon(struct front_session *session);

/* Frees the first entry, and its operation. */
static inline void front_entry_remove_first(struct front_session *session)
{
	struct front_entry *entry = session->first;
	struct front_host *host = session->host;

	if (unlikely(entry->use != FRONT_USE_NONE))
		front_entry_leave_line(entry);
	if (entry->question.parcel)
		core_question_end(host->client, &entry->question);
	session->first = entry->next;
	if (!session->first)
		session->last = NULL;
	if (unlikely(entry->is_large)) {
		session->large_count--;
		session->ahead_size -= entry->ahead_size;
		host->ahead_size -= entry->ahead_size;
		entry->ahead_size = 0;
	}
	session->is_held &= !entry->holds;
	session->entry_count--;
	entry->next = host->free;
	host->free = entry;
	host->free_count++;
}

#endif
