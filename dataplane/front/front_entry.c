/* SPDX-License-Identifier: BSD-3-Clause */
/* The lines of keys. Keys are told apart by 32 bits of their hash: two that share them only wait for each other without need. */
#include "dataplane/front/front_entry.h"

#include "dataplane/wire/wire_opcode.h"

/* Returns the link to the youngest entry of the line, or the empty link at which a new line is added. */
static inline struct front_entry **find_line(const struct front_session *session, uint32_t hash)
{
	uint64_t mixed = ((uintptr_t)session + hash) * UINT64_C(0x9e3779b97f4a7c15);
	struct front_entry **link = &session->host->lines[mixed >> (64 - FRONT_LINE_BITS)];

	while (*link && ((*link)->hash != hash || (*link)->question.asker != session))
		link = &(*link)->next_line;
	return link;
}

static inline bool may_go(const struct front_entry *older, uint8_t use)
{
	return likely(!older) ||
	       (!older->is_waiting && older->use == use && use != FRONT_USE_WRITE);
}

static inline void join_line(struct front_entry **link, struct front_entry *entry, uint32_t hash,
			     uint8_t use)
{
	struct front_entry *older = *link;

	entry->hash = hash;
	entry->use = use;
	entry->older = older;
	entry->younger = NULL;
	entry->next_line = older ? older->next_line : NULL;
	if (older)
		older->younger = entry;
	*link = entry;
}

/* Removes the last entry, which was never asked. Returns false. */
static bool take_back(struct front_session *session)
{
	struct front_entry *entry = session->last;
	struct front_entry **link = &session->first;

	for (session->last = NULL; *link != entry; link = &(*link)->next)
		session->last = *link;
	*link = NULL;
	session->entry_count--;
	entry->next = session->host->free;
	session->host->free = entry;
	session->host->free_count++;
	return false;
}

bool front_entry_ask(struct front_session *session, const struct wire_request_op *op)
{
	struct front_host *host = session->host;
	struct front_entry *entry = session->last;
	uint8_t use = wire_opcode_rule(op->opcode)->is_write ? FRONT_USE_WRITE : FRONT_USE_READ;
	uint32_t hash = wire_key_hash(op->key, op->key_size);
	struct front_entry **link = find_line(session, hash);

	if (may_go(*link, use)) {
		if (unlikely(!core_client_ask(host->client, hash, &entry->question, op)))
			return take_back(session);
		session->open_count++;
	} else {
		if (session->waiting_count == FRONT_SESSION_WAITING_MAX ||
		    host->waiting_count == FRONT_WAITING_MAX ||
		    !core_client_keep(host->client, &entry->question, op))
			return take_back(session);
		entry->is_waiting = true;
		session->waiting_count++;
		host->waiting_count++;
	}
	join_line(link, entry, hash, use);
	return true;
}

void front_entry_queue(struct front_session *session, const uint8_t *key, uint32_t key_size)
{
	struct front_entry *entry = session->last;
	uint32_t hash = wire_key_hash(key, key_size);

	join_line(find_line(session, hash), entry, hash, FRONT_USE_QUEUED);
	entry->is_waiting = !may_go(entry->older, entry->use);
	if (!entry->is_waiting)
		session->dialect->begin(entry);
}

static __rte_noinline void let_go(struct front_session *session, struct front_entry *entry)
{
	for (; entry && entry->is_waiting && may_go(entry->older, entry->use);
	     entry = entry->younger) {
		entry->is_waiting = false;
		if (entry->use == FRONT_USE_QUEUED) {
			session->dialect->begin(entry);
			continue;
		}
		session->waiting_count--;
		session->host->waiting_count--;
		session->open_count++;
		core_client_ask_kept(session->host->client, &entry->question);
	}
}

void front_entry_leave_line(struct front_entry *entry)
{
	struct front_session *session = entry->question.asker;
	struct front_entry *older = entry->older;

	if (entry->use == FRONT_USE_NONE)
		return;
	entry->use = FRONT_USE_NONE;
	if (unlikely(older)) {
		older->younger = entry->younger;
		older->next_line = entry->next_line;
	}
	if (likely(!entry->younger)) {
		*find_line(session, entry->hash) = older ? older : entry->next_line;
		return;
	}
	entry->younger->older = older;
	let_go(session, entry->younger);
}

void front_entries_abandon(struct front_session *session)
{
	for (struct front_entry *entry = session->first; entry; entry = entry->next)
		entry->is_waiting = false;
	session->host->waiting_count -= session->waiting_count;
	session->waiting_count = 0;
}
