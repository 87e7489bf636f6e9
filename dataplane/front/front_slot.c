/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps a session's commands in order, by putting their reply slots into key queues. A command
 * takes effect only after the conflicting older ones of its queue. The session's enum front_order
 * says which keys share a queue. Keys are compared by 32 bits of their hash wherever a collision
 * only causes a needless wait.
 *
 * The slots of a queue that have started are always of one kind: reads, the writes of one command,
 * the requests of one datagram and its continuations, or the queued slots of one key. So a slot can
 * usually tell from its predecessor alone whether it may start.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/front/front_host.h"

#include "dataplane/wire/wire_opcode.h"

/* Returns the link to the youngest reply slot of the key queue, or the empty link at which a new
 * key queue is added.
 */
static inline struct front_slot **find_key_queue(const struct front_session *session, uint32_t hash)
{
	static const uint32_t masks[] = { [FRONT_ORDER_KEY] = UINT32_MAX,
					  [FRONT_ORDER_SLOT] = WIRE_SLOT_COUNT - 1,
					  [FRONT_ORDER_CONNECTION] = 0 };
	const uint32_t mask = masks[session->order];
	uint64_t mixed = ((uintptr_t)session + (hash & mask)) * UINT64_C(0x9e3779b97f4a7c15);
	struct front_slot **link = &session->host->key_queues[mixed >> (64 - FRONT_KEY_QUEUE_BITS)];

	while (*link &&
	       ((((*link)->hash ^ hash) & mask) != 0 || (*link)->request.caller != session))
		link = &(*link)->next_key_queue;
	return link;
}

/* Whether the slot's request shares a datagram with unfinished older ones that it depends on. */
static inline bool is_following(const struct front_slot *slot)
{
	return (slot->request.marks & PROXY_MARK_FOLLOWS) && slot->older;
}

static inline bool is_read(uint8_t use)
{
	return use == FRONT_USE_READ || use == FRONT_USE_QUEUED_READ;
}

static inline bool is_queued(uint8_t use)
{
	return use == FRONT_USE_QUEUED || use == FRONT_USE_QUEUED_READ;
}

/* Whether a slot may start beside 'older', the previous one in its key queue, because their order
 * does not matter.
 */
static inline bool may_go(const struct front_slot *older, uint8_t use)
{
	if (likely(!older))
		return true;
	if (older->is_waiting || is_following(older))
		return false;
	if (use == FRONT_USE_WRITE_MORE)
		return older->use == use || older->use == FRONT_USE_WRITE;
	return is_read(use) && is_read(older->use);
}

/* Whether a queued slot may start because all older ones are queued for its key, and have started.
 * The dialect then keeps their order.
 */
static bool may_join(const struct front_slot *slot)
{
	const struct front_session *session = slot->request.caller;

	for (const struct front_slot *older = slot->older; older; older = older->older) {
		if (older->is_waiting || !is_queued(older->use) || older->hash != slot->hash ||
		    !session->dialect->is_same_key(older, slot))
			return false;
		if (older->use == FRONT_USE_QUEUED)
			break;
	}
	return true;
}

/* Returns the youngest slot of the same key, from 'older' back, or NULL. */
static const struct front_slot *find_same_key(const struct front_slot *older, uint32_t hash)
{
	while (older && older->hash != hash)
		older = older->older;
	return older;
}

/* The same for a new read. In a queue of many keys, the host's filter spares most searches. */
static const struct front_slot *note_read(struct front_session *session,
					  const struct front_slot *older, uint32_t hash)
{
	struct front_host *host = session->host;
	const uint32_t bit = core_hash_bucket(hash, 8 * sizeof(host->read_keys));

	if (session->order == FRONT_ORDER_KEY)
		return older;
	if (session->order == FRONT_ORDER_CONNECTION ? !older : session->first == session->last) {
		memset(host->read_keys, 0, sizeof(host->read_keys));
		host->reader = session;
	}
	if (host->reader != session || (host->read_keys[bit / 32] >> bit % 32 & 1))
		return find_same_key(older, hash);
	host->read_keys[bit / 32] |= 1u << bit % 32;
	return NULL;
}

/* Whether a new read of the kind 'use' could pass 'read', an older one of its key, and so see an older
 * value than that. It must then follow 'read' in its datagram, or wait. A request may still be
 * repeated at its key's worker, and a queued read begins later than a request. Accepts NULL.
 */
static inline bool may_be_passed(const struct front_slot *read, uint8_t use)
{
	return read && (read->use != use ||
			(use == FRONT_USE_READ && (read->request.marks & PROXY_MARK_ANY_WORKER)));
}

/* Whether the slot, which is in its key queue, may start beside the older ones. */
static bool may_start(const struct front_slot *slot)
{
	return may_go(slot->older, slot->use) &&
	       !(slot->repeats_key &&
		 may_be_passed(find_same_key(slot->older, slot->hash), slot->use));
}

/* Adds the slot's request to the datagram that has all older requests of its key queue, or
 * continues that. Returns false if that is not possible. 'op' is NULL if proxy_keep() has copied it.
 */
static bool follow(const struct front_slot *older, struct front_slot *slot, uint32_t hash,
		   const struct wire_request_op *op)
{
	const struct front_session *session = slot->request.caller;

	for (const struct front_slot *other = older; other; other = other->older) {
		if (other->is_waiting || other->is_large || is_queued(other->use) ||
		    other->request.datagram != older->request.datagram ||
		    other->use == FRONT_USE_WRITE_MORE)
			return false;
		if (is_following(other))
			break;
	}
	return proxy_follow(session->host->proxy,
			    (struct proxy_lead){ &older->request, older->hash, hash },
			    &slot->request, op);
}

static void begin_waiting(struct front_session *session, struct front_slot *slot)
{
	slot->is_waiting = true;
	slot->request.kept_ms = front_now_ms(session->host);
	session->waiting_count++;
	session->host->waiting_count++;
}

static inline void join_key_queue(struct front_slot **link, struct front_slot *slot, uint32_t hash,
				  uint8_t use)
{
	struct front_slot *older = *link;

	slot->hash = hash;
	slot->use = use;
	slot->older = older;
	slot->younger = NULL;
	slot->next_key_queue = older ? older->next_key_queue : NULL;
	if (older)
		older->younger = slot;
	*link = slot;
}

/* Removes the session's last reply slot, for which no request was made. Returns 'result'. */
static enum front_asked take_back(struct front_session *session, enum front_asked result)
{
	struct front_slot *slot = session->last;

	session->last = slot->previous;
	*(session->last ? &session->last->next : &session->first) = NULL;
	session->slot_count--;
	slot->next = session->host->free;
	session->host->free = slot;
	session->host->free_count++;
	return result;
}

/* Whether an operation that cannot start yet would cost a round trip less as a queued slot. */
static bool gains_by_queueing(const struct front_slot *older, uint8_t use, uint32_t hash)
{
	if (older->hash == hash)
		return is_queued(older->use) || (older->is_waiting && older->use != use);
	return use == FRONT_USE_READ && older->use == FRONT_USE_QUEUED_READ && older->is_waiting;
}

enum front_asked front_slot_ask(struct front_session *session, const struct wire_request_op *op,
				uint32_t permits)
{
	struct front_host *host = session->host;
	struct front_slot *slot = session->last;
	uint8_t use = wire_opcode_rule(op->opcode)->is_write ? FRONT_USE_WRITE : FRONT_USE_READ;
	uint32_t hash = core_key_hash(host->core->shared, op->key, op->key_size);
	struct front_slot **link = find_key_queue(session, hash);
	const struct front_slot *older = *link;
	const bool is_copied_read = use == FRONT_USE_READ && host->core->route->keeps_copies;
	const struct front_slot *same_key =
		use == FRONT_USE_READ ? note_read(session, older, hash) : NULL;

	if (older && (permits & FRONT_SAME_COMMAND) && use == FRONT_USE_WRITE &&
	    session->order != FRONT_ORDER_KEY)
		use = FRONT_USE_WRITE_MORE;
	if (!older || (may_go(older, use) && !may_be_passed(same_key, use))) {
		/* If an older read is on its way to the key's worker, this one takes the same way. */
		if (unlikely(is_copied_read && !same_key
				     ? !proxy_ask_any_worker(host->proxy, hash, &slot->request, op)
				     : !proxy_ask(host->proxy, hash, &slot->request, op)))
			return take_back(session, FRONT_NOT_NOW);
		session->open_count++;
	} else if (follow(older, slot, hash, op)) {
		session->open_count++;
	} else if ((permits & FRONT_MAY_QUEUE) && gains_by_queueing(older, use, hash)) {
		return take_back(session, FRONT_TO_QUEUE);
	} else {
		if (session->waiting_count + host->waiting_count >= FRONT_WAITING_MAX ||
		    !proxy_keep(host->proxy, &slot->request, op))
			return take_back(session, FRONT_NOT_NOW);
		begin_waiting(session, slot);
	}
	slot->repeats_key = same_key != NULL;
	join_key_queue(link, slot, hash, use);
	return FRONT_ASKED;
}

bool front_slot_is_key_queue_empty(const struct front_session *session, const uint8_t *key,
				   uint32_t key_size)
{
	return !*find_key_queue(session, core_key_hash(session->host->core->shared, key, key_size));
}

bool front_slots_may_write(const struct front_session *session)
{
	for (const struct front_slot *slot = session->first; slot; slot = slot->next) {
		if (slot->use >= FRONT_USE_WRITE)
			return true;
	}
	return false;
}

bool front_slot_has_waited_in_vain(const struct front_slot *slot)
{
	const struct front_session *session = slot->request.caller;

	return proxy_has_waited_in_vain(session->host->proxy, slot->hash, slot->request.kept_ms);
}

/* Lets a queued slot start if the older ones allow that, and returns whether they do. */
static bool start_queued(struct front_session *session, struct front_slot *slot)
{
	if (!may_start(slot)) {
		if (!may_join(slot))
			return false;
		/* The slot may have joined a write, so no read of another key may start beside it. */
		slot->use = FRONT_USE_QUEUED;
	}
	slot->is_waiting = false;
	if (session->dialect->begin)
		session->dialect->begin(slot);
	return true;
}

void front_slot_queue(struct front_session *session, const uint8_t *key, uint32_t key_size,
		      enum front_use use)
{
	struct front_slot *slot = session->last;
	const uint32_t hash = core_key_hash(session->host->core->shared, key, key_size);
	struct front_slot **link = find_key_queue(session, hash);

	assert(is_queued(use));
	slot->repeats_key = is_read(use) && note_read(session, *link, hash);
	join_key_queue(link, slot, hash, use);
	slot->is_waiting = true;
	slot->request.kept_ms = front_now_ms(session->host);
	start_queued(session, slot);
}

static __rte_noinline void let_go(struct front_session *session, struct front_slot *slot)
{
	for (; slot && slot->is_waiting; slot = slot->younger) {
		if (is_queued(slot->use)) {
			if (!start_queued(session, slot))
				return;
			continue;
		}
		if (may_start(slot))
			proxy_ask_kept(session->host->proxy, &slot->request,
				       front_slot_has_waited_in_vain(slot));
		else if (!follow(slot->older, slot, slot->hash, NULL))
			return;
		slot->is_waiting = false;
		session->waiting_count--;
		session->host->waiting_count--;
		session->open_count++;
	}
}

void front_slot_put_back(struct proxy_request *request)
{
	struct front_slot *slot = (struct front_slot *)request;
	struct front_session *session = request->caller;

	begin_waiting(session, slot);
	let_go(session, slot);
	front_session_answered(session);
}

void front_slot_leave_key_queue(struct front_slot *slot)
{
	struct front_session *session = slot->request.caller;
	struct front_slot *older = slot->older;

	if (slot->use == FRONT_USE_NONE)
		return;
	slot->use = FRONT_USE_NONE;
	if (unlikely(older)) {
		older->younger = slot->younger;
		older->next_key_queue = slot->next_key_queue;
	}
	if (likely(!slot->younger)) {
		*find_key_queue(session, slot->hash) = older ? older : slot->next_key_queue;
		return;
	}
	slot->younger->older = older;
	if (slot->younger->is_waiting)
		let_go(session, slot->younger);
}

void front_slots_set_aside(struct front_session *session)
{
	for (struct front_slot *slot = session->first; slot;) {
		struct proxy_request *requests[PROXY_DATAGRAM_OPERATIONS_MAX];
		uint32_t count = 0;

		for (; slot && count < RTE_DIM(requests); slot = slot->next) {
			if (!slot->is_waiting && proxy_request_ties_datagram(&slot->request))
				requests[count++] = &slot->request;
		}
		if (count > 0)
			proxy_set_aside(session->host->proxy, requests, count);
		for (uint32_t i = 0; i < count && session->dialect->moved; i++)
			session->dialect->moved((struct front_slot *)requests[i]);
	}
}

void front_slots_abandon(struct front_session *session)
{
	front_waiter_cancel(session->host, &session->waiter);
	for (struct front_slot *slot = session->first; slot; slot = slot->next)
		slot->is_waiting = false;
	session->host->waiting_count -= session->waiting_count;
	session->waiting_count = 0;
}
